package position

import (
	"bytes"
	"context"
	"math"
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Unchanged reports whether the binlog between two positions provably changes no rows of
// the matching tables. It does not use the session.
func (b *Binlog) Unchanged(ctx context.Context, from, to event.Position, match func(schema, table string) bool) (bool, error) {
	if from.File == "" || from.Offset > math.MaxUint32 || from.ServerUUID != b.sv.UUID || to.ServerUUID != b.sv.UUID {
		return false, nil
	}
	changed := false
	scan := b.scan(event.Position{File: from.File, Offset: from.Offset, ByFile: true})
	scan.Configure = func(o *binlog.Options) {
		o.MaxEvent = 0 // a limit would hide the rest of a compressed transaction
		o.Match = func(schema, table string) bool {
			changed = changed || match(schema, table)
			return false // the rows are not needed
		}
	}
	truncates := func(e *event.Event) bool {
		if e.Kind != event.DDL {
			return false
		}
		first := e.Stmt.First()
		return first.Action == event.ActionTruncate && match(first.Schema, first.Name)
	}
	if at := (event.Position{File: from.File, Offset: from.Offset, ServerUUID: b.sv.UUID}); at.Reached(&to) {
		return true, nil
	}
	for step, err := range b.Dumps.Events(ctx, scan) {
		if err != nil || changed || step.Truncated() || commitsXA(&step.Raw) || slices.ContainsFunc(step.Emitted, truncates) {
			return false, err
		}
		if step.After.Reached(&to) {
			return true, nil
		}
	}
	return false, nil
}

// commitsXA reports whether an event publishes rows that were logged earlier.
func commitsXA(raw *binlog.Raw) bool {
	if raw.Type != binlog.TypeQuery {
		return false
	}
	q, err := binlog.ParseQuery(raw.Type, raw.Body())
	return err == nil && bytes.HasPrefix(q.Statement, []byte("XA COMMIT"))
}

// changeWatch follows which transactions of a scan may change captured tables.
type changeWatch struct {
	tables  *tablefilter.Filter
	touched bool // by the open transaction
}

// ended must see every step. It returns the transaction that the step completes, if that
// changes anything.
func (w *changeWatch) ended(s *dump.Step) (t event.Stamp, captured bool) {
	w.touched = w.touched || w.touches(s)
	if s.End() == nil {
		return t, false
	}
	captured, w.touched = w.touched, false
	return s.Stamp(), captured
}

func (w *changeWatch) touchesRows(s *dump.Step) bool {
	if s.Raw.Type == binlog.TypeTableMap {
		t, err := binlog.ParseTableMap(s.Raw.Body())
		return err != nil || w.tables.Match(string(t.Schema), string(t.Table))
	}
	return s.Raw.Type == binlog.TypePayload || commitsXA(&s.Raw) // a compressed transaction hides its tables
}

func (w *changeWatch) touches(s *dump.Step) bool {
	// Account statements change no table.
	return w.touchesRows(s) || slices.ContainsFunc(s.Emitted, func(e *event.Event) bool {
		return e.Kind == event.DDL && e.Stmt != nil && len(e.Stmt.Changes) > 0 && e.Stmt.Concerns(w.tables.Match, w.tables.MatchSchema)
	})
}
