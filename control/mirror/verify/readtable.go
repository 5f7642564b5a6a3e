package verify

import (
	"context"

	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

// rowReader reads tables, and reduces each row that the sink would publish to an entry.
type rowReader struct {
	env       *environment
	selection *selection
	digester  *digester
	current   entry
}

// scan visits the rows of a table in batches.
func (r *rowReader) scan(ctx context.Context, t *table, where string, visit func(*event.Event) error) error {
	estimate, err := r.env.source.EstimateRows(ctx, t.name)
	if err != nil {
		return err
	}
	progress := r.selection.startStep(Progress{Step: "reading table " + t.result.Table, Unit: "rows", Total: estimate, Whole: true}, r.env.opts.RowRate)
	r.current.index = 0
	return r.env.source.Scan(ctx, t.name, where, progress.batch(), func(e *event.Event) error {
		if err := visit(e); err != nil {
			return err
		}
		return progress.add(ctx, int(e.Rows))
	})
}

// asInserts makes a message's sequence the index of its row in the batch. As ordinary inserts,
// the rows also pass a filter that skips snapshots.
func asInserts(rows *event.Event) *event.Event {
	inserts := *rows
	inserts.Ordinal, inserts.Txn = 0, new(event.Txn)
	return &inserts
}

// digest visits the entry of each row, which is valid during the call, with its index in the batch.
func (r *rowReader) digest(ctx context.Context, t *table, rows *event.Event, visit func(e *entry, row int64) error) error {
	f := r.env.format
	return f.preview(ctx, f.shaped, asInserts(rows), func(m *sink.Message, key *message.Key, value *message.Value) error {
		e := r.next(t, m, key)
		e.columns = r.digester.appendColumns(e.columns, value.Row)
		return visit(e, m.Sequence)
	})
}

// next returns the entry of a table's next row, without its columns.
func (r *rowReader) next(t *table, m *sink.Message, key *message.Key) *entry {
	e := &r.current
	*e = entry{phase: phaseRow, index: e.index + 1, table: t.id, partition: m.Partition, columns: e.columns[:0]}
	r.digester.setKey(e, key)
	t.keyNames = e.keyNames
	return e
}
