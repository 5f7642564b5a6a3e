package verify

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

// LiveWorld is a source, a sink and a broker for a whole Verifier. It is as slow as it may be: a
// change is committed, and is published, only once somebody waits for that. Its tables a and b
// begin with the rows 0 to 9, in topics of their own.
type LiveWorld struct {
	*world
	binlog               [][2]*row // before and after
	committed, published int
	topics               map[string]*[worldPartitions][]sink.Record
	columns              map[string]int // see row

	fetched int // messages

	beforeMessages func(*sink.ScanCursor)
	beforeRows     func(table string) error
	options        Options
}

const (
	firstValue = 0b010101
	nextValue  = 0b101010
)

func rowOf(table string, id, value int) *row { return &row{table, id, value, len(columnHistory) - 1} }

// NewLiveWorld makes New connect to it, so the test must not be parallel.
func NewLiveWorld(t *testing.T, settings string) *LiveWorld {
	w := &LiveWorld{topics: map[string]*[worldPartitions][]sink.Record{}, columns: map[string]int{}}
	w.world = newWorld(t, 1, "codec: flat, mirror: true, routes: [{table: 'shop.*', topic: '{table}'}], "+settings, "a", "b")
	w.beforeMessages = func(*sink.ScanCursor) {}
	w.beforeRows = func(string) error { return nil }
	w.options = Options{Wait: time.Minute, Repair: true, DeleteExtra: true, Drift: new(state.DriftLog), Progress: func(Progress) {},
		Automatic: w.cfg.Destinations[0].Sinks[0].AutoRepair}
	for _, name := range w.names {
		w.topics[name] = new([worldPartitions][]sink.Record)
		w.columns[name] = len(columnHistory) - 1
		for id := range 10 {
			w.Insert(name, id)
		}
	}
	w.runSink()
	original := connect
	t.Cleanup(func() { connect = original })
	connect = func(s *services) error {
		s.source = w
		s.store = w.cursors
		s.broker = liveBroker{world: w}
		return nil
	}
	return w
}

func (w *LiveWorld) Settings() (*config.Config, *config.Destination) {
	return w.cfg, &w.cfg.Destinations[0]
}

func (w *LiveWorld) newVerifier() *Verifier {
	cfg, d := w.Settings()
	v, err := New(cfg, d, &d.Sinks[0], nil, w.options, slog.New(slog.DiscardHandler))
	w.must(err)
	w.t.Cleanup(v.Close)
	return v
}

func (w *LiveWorld) write(before, after *row) { w.binlog = append(w.binlog, [2]*row{before, after}) }

// Insert logs and commits a row.
func (w *LiveWorld) Insert(table string, id int) {
	w.write(nil, rowOf(table, id, firstValue))
	w.commit()
}

// Remove deletes a row without a row event.
func (w *LiveWorld) Remove(table string, id int) {
	w.rows[table] = slices.DeleteFunc(w.rows[table], func(e *event.Event) bool { return idOf(e.Raw) == id })
}

// replace writes a row without a row event.
func (w *LiveWorld) replace(r *row) {
	w.Remove(r.table, r.id)
	w.store(r)
}

func (w *LiveWorld) commit() {
	for _, change := range w.binlog[w.committed:] {
		if before, after := change[0], change[1]; after == nil {
			w.Remove(before.table, before.id)
		} else {
			w.replace(after)
		}
	}
	w.committed = len(w.binlog)
}

func (w *LiveWorld) runSink() {
	for _, change := range w.binlog[w.published:] {
		topic := w.topics[cmp.Or(change[0], change[1]).table]
		w.publish(phaseEarlier, w.encoder, change[0], change[1], func(r *sink.Record, partition *int32) {
			topic[*partition] = append(topic[*partition], *r)
		})
	}
	w.published = len(w.binlog)
	w.acknowledge(w.published)
}

// Delete carries out the deletes of a request, and returns their IDs.
func (w *LiveWorld) Delete(r *Request) (ids []int) {
	for _, image := range r.Deletes {
		ids = append(ids, idOf(image))
		w.write(rowOf(r.Table.Table, idOf(image), firstValue), nil)
	}
	return ids
}

func (w *LiveWorld) WaitVisible(context.Context) error {
	w.commit()
	return nil
}

func (w *LiveWorld) End(context.Context, string) (event.Position, error) {
	return positionAfter(len(w.binlog)), nil
}

func (w *LiveWorld) Unchanged(_ context.Context, _, _ event.Position, match func(schema, table string) bool) (bool, error) {
	matters := func(change [2]*row) bool { return match("shop", cmp.Or(change[0], change[1]).table) }
	if !slices.ContainsFunc(w.binlog[w.published:], matters) {
		return true, nil
	}
	w.runSink()
	return false, nil
}

func (w *LiveWorld) Tables(context.Context, int) (names []tablename.Ref, _ error) {
	for _, name := range w.names {
		names = append(names, tablename.Ref{Schema: "shop", Table: name})
	}
	return names, nil
}

func (w *LiveWorld) Table(_ context.Context, name tablename.Ref) (*event.Table, error) {
	return w.definition(name.Table, w.columns[name.Table]), nil
}

func (w *LiveWorld) DescribeAll(_ context.Context, names []tablename.Ref) (map[tablename.Ref]connector.DescribedTable, error) {
	tables := map[tablename.Ref]connector.DescribedTable{}
	for _, name := range names {
		readAll := func(ctx context.Context, maxRows int) (*event.Event, error) {
			all := w.rowEvent(rowOf(name.Table, 0, 0))
			all.Raw, all.Rows = nil, 0
			err := w.Scan(ctx, name, "", 0, func(e *event.Event) error {
				all.Raw = append(all.Raw, e.Raw...)
				all.Rows++
				return nil
			})
			if int(all.Rows) >= maxRows {
				return nil, err
			}
			return all, err
		}
		tables[name] = connector.DescribedTable{Table: w.definition(name.Table, w.columns[name.Table]), ReadAll: readAll}
	}
	return tables, nil
}

func (w *LiveWorld) Scan(ctx context.Context, name tablename.Ref, where string, maxRows int, visit func(*event.Event) error) error {
	if err := w.beforeRows(name.Table); err != nil {
		return err
	}
	return w.world.Scan(ctx, name, where, maxRows, visit)
}

func (*LiveWorld) Close() {}

type liveBroker struct {
	compactedBroker
	world *LiveWorld
}

func (liveBroker) Close(context.Context) error { return nil }

func (b liveBroker) Scan(_ context.Context, c *sink.ScanCursor, visit func(*sink.Record) error) error {
	b.world.beforeMessages(c)
	c.Untrimmed = true
	for _, r := range b.world.topics[c.Topic][c.Partition][c.Offset:] {
		r.Offset = c.Offset
		b.world.fetched++
		if err := visit(&r); err != nil {
			return err
		}
		c.Offset++
	}
	return nil
}
