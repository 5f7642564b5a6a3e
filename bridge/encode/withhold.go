package encode

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

// Selection records that a replay left out the rows that newer settings no
// longer select. It is saved before any is left out, so that a replay after
// another crash leaves out the same rows, whatever the settings are by then.
type Selection struct {
	Tables  []string
	Filter  string
	Filters []transform.FilterRule
	ByName  bool  // see transform.Rules
	Until   int64 // the last ordinal that it applies to

	// Stored has the message counts of partitions, by topic, for a broker that
	// deduplicates by count. Messages below the count were already published.
	// They still go to the sink, which counts and discards them.
	Stored map[string][]int64
}

// selection is a compiled Selection.
type selection struct {
	Selection
	tables  tableSelection
	filters *transform.Program
	current bool // it is the successor's, so it applies to every ordinal

	// sameFilters means that the replay has these filters too, but may not apply them to copies.
	sameFilters bool
}

// withholding is the state of a session that leaves out rows.
type withholding struct {
	selections []*selection
	countErr   error // why the current selection has no stored counts
	until      int64 // of the current selection as saved; owned by the planner

	counts map[string][]int64 // messages so far; owned by the session's only writer
}

// newWithholding returns nil if a session publishes all its rows.
func newWithholding(ctx context.Context, o *Options, saved []Selection) (*withholding, error) {
	w := new(withholding)
	for _, s := range saved {
		w.selections = append(w.selections, &selection{Selection: s})
	}
	broker, counts := o.Sink.(sink.Broker)
	if next := o.Successor; next != nil {
		s := &selection{Tables: next.Tables, Filter: next.Filter, current: true}
		s.sameFilters = reflect.DeepEqual(next.Rules.Filters, o.Rules.Filters)
		if o.Rules.ByName || !s.sameFilters {
			s.Filters = next.Rules.Filters
		}
		if o.Rules.ByName || len(s.Filters) > 0 || s.Filter != o.Filter || !slices.Equal(s.Tables, o.Tables) {
			if w.selections = append(w.selections, s); counts {
				s.Stored, w.countErr = broker.StoredCounts(ctx)
			}
		}
	}
	if len(w.selections) == 0 {
		return nil, nil
	}
	if counts {
		w.counts = broker.AcknowledgedCounts()
	}
	for _, s := range w.selections {
		rules := transform.Rules{Filters: s.Filters, ByName: s.ByName}
		if s.current {
			rules.Line = o.Successor.Rules.Line
		}
		var err error
		if s.tables, err = selectTables(s.Tables, s.Filter); err == nil {
			s.filters, err = transform.Compile(rules)
		}
		if err != nil {
			return nil, replayConflict(&StopError{Err: err})
		}
	}
	return w, nil
}

// extend records that the current selection applies up to an ordinal.
func (w *withholding) extend(topics Topics, ordinal int64) {
	s := w.selections[len(w.selections)-1]
	if !s.current || ordinal <= w.until {
		return
	}
	record := s.Selection
	record.Until = ordinal
	topics.Withhold(record, w.until == 0)
	w.until = ordinal
}

// selectionCheck is a selection bound to a table that it restricts.
type selectionCheck struct {
	*selection
	filter *transform.Filter // nil if the whole table is withheld
}

// bind returns the checks for a table's rows. w may be nil.
//
// Errors of saved selections are ignored, here and for rows: the run that saved
// one stopped at the error, so it withheld nothing there.
func (w *withholding) bind(t *event.Table, earlier transform.EarlierFilters) (checks []selectionCheck, err error) {
	if w == nil {
		return nil, nil
	}
	for _, s := range w.selections {
		check := selectionCheck{selection: s}
		if s.tables.publishes(t, s.filters) {
			if s.sameFilters && !s.filters.InheritsFilter(t) {
				continue // a check would withhold nothing, but cost a new epoch
			}
			if check.filter, err = s.filters.Filter(t, earlier); err != nil && s.current {
				return nil, err
			}
			if check.filter == nil {
				continue
			}
		}
		if s.current && w.countErr != nil {
			return nil, fmt.Errorf("count the published messages: %w", w.countErr)
		}
		checks = append(checks, check)
	}
	return checks, nil
}

// applySelections notes which selections reject o. It turns an update into an
// insert or a delete if the row crosses the current filter.
func (x *Writer) applySelections(o *outgoing) error {
	for _, check := range o.p.replay.checks {
		if !check.current && o.r.Ordinal > check.Until {
			continue
		}
		var row *event.Row
		var err error
		if check.filter != nil {
			row, err = check.filter.Apply(o.r, &x.buffers.replayFilter)
		}
		switch {
		case err == nil && row == nil:
			o.rejectedBy = append(o.rejectedBy, check.selection)
		case !check.current:
		case err != nil:
			return err
		default:
			o.r, o.op = row, operation(row)
		}
	}
	return nil
}

// withholds reports whether m is left out, and otherwise counts it. Messages
// must be passed in binlog order.
func (w *withholding) withholds(m *sink.Message, rejectedBy []*selection) bool {
	counts, i := w.counts[m.Topic], int(m.Partition)
	if i < 0 || i >= len(counts) {
		return len(rejectedBy) > 0
	}
	for _, s := range rejectedBy {
		if stored := s.Stored[m.Topic]; i >= len(stored) || counts[i] >= stored[i] {
			return true
		}
	}
	counts[i]++
	return false
}
