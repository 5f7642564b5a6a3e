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

// After a crash, a sink replays under its saved settings, although the user may have excluded a
// table or added a filter since. This file guarantees two things for such a replay:
//
//   - A row that the newer settings reject is not published, unless the broker already has it.
//   - A later replay leaves out the same messages, whatever the settings are by then (I5: a replay
//     gives each message the same sequence).
//
// Both are harder for a broker that recognizes duplicates by counting, as Kafka does. Suppose that
// the cursor covers 100 messages of a partition, and the broker holds 102. A new filter rejects A and C:
//
//	Row  Count before it  Action
//	A    100              goes to the sink, which discards it: the broker has it, and counts it
//	B    101              likewise
//	C    102              withheld, so it is not counted
//	D    102              published
//
// If A were withheld, D would get the count 101, and be discarded as a duplicate. So a rejected
// message is withheld only from the stored count on. If the process now crashes and the user removes
// the filter, C would take the count of D, so that C is lost and D is duplicated. So the newer
// settings and the stored counts are saved as a Withheld before C is left out. Each later replay applies
// that record to the same ordinals, and so arrives at the same counts.
//
// Each piece of state has one owner:
//
//	planner.withholding    nobody changes it after newWithholding
//	planner.withheldUntil  the goroutine that plans; see recordWithheld
//	Encoding.counts        the only writer, since an encoding with a withholding is serial

// Withheld records that a replay left out the rows that some newer settings reject.
type Withheld struct {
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

// newerSettings decide which rows a replay may publish. They are the current settings
// (Options.Successor), or those that an earlier replay has recorded.
type newerSettings struct {
	Withheld
	tables  tableSelection     // compiled from Tables and Filter
	filters *transform.Program // compiled from Filters

	// Only the current settings have these.
	current     bool  // they apply to every ordinal, so Until is not set
	sameFilters bool  // the replay has these filters too, but may not apply them to copies
	countErr    error // why Stored is unknown
}

// withholding has the recorded settings, oldest first, and then the current ones if they may
// reject a row. It is nil if an encoding publishes all its rows.
type withholding []*newerSettings

// newWithholding compiles the settings, and may ask the broker for its message counts.
func newWithholding(ctx context.Context, o *Options, recorded []Withheld) (w withholding, err error) {
	for _, r := range recorded {
		w = append(w, &newerSettings{Withheld: r})
	}
	if next := o.Successor; next != nil {
		s := &newerSettings{Tables: next.Tables, Filter: next.Filter, current: true}
		s.sameFilters = reflect.DeepEqual(next.Rules.Filters, o.Rules.Filters)
		// Under ByName, the replay's own rules do not follow copies, so even equal ones may reject more.
		if o.Rules.ByName || !s.sameFilters {
			s.Filters = next.Rules.Filters
		}
		otherTables := s.Filter != o.Filter || !slices.Equal(s.Tables, o.Tables)
		if o.Rules.ByName || len(s.Filters) > 0 || otherTables {
			w = append(w, s)
			if broker, ok := o.Sink.(sink.Broker); ok {
				s.Stored, s.countErr = broker.StoredCounts(ctx)
			}
		}
	}
	for _, s := range w {
		rules := transform.Rules{Filters: s.Filters, ByName: s.ByName}
		if s.current {
			rules.Line = o.Successor.Rules.Line
		}
		s.tables, err = selectTables(s.Tables, s.Filter)
		if err == nil {
			s.filters, err = transform.Compile(rules)
		}
		if err != nil {
			return nil, replayConflict(&StopError{Err: err})
		}
	}
	return w, nil
}

// recordWithheld records that the current settings apply up to an ordinal. It must precede the
// encoding of each row that has a tableCheck.
func (p *planner) recordWithheld(ordinal int64) {
	s := p.withholding[len(p.withholding)-1]
	if !s.current || ordinal <= p.withheldUntil {
		return
	}
	record := s.Withheld
	record.Until = ordinal
	p.topics.Withhold(record, p.withheldUntil == 0)
	p.withheldUntil = ordinal
}

// tableCheck is what some newer settings reject of one table.
type tableCheck struct {
	*newerSettings
	filter *transform.Filter // nil if they reject the whole table
}

// checksFor returns a check for each of the settings that may reject a row of t.
//
// Errors of recorded settings are ignored, here and for rows: the run that recorded
// them stopped at the error, so it withheld nothing there.
func (w withholding) checksFor(t *event.Table, earlier transform.EarlierFilters) (checks []tableCheck, err error) {
	for _, s := range w {
		check := tableCheck{newerSettings: s}
		if s.tables.publishes(t, s.filters) {
			if s.sameFilters && !s.filters.InheritsFilter(t) {
				continue // a check would withhold nothing, but cost a new epoch
			}
			check.filter, err = s.filters.Filter(t, earlier)
			if err != nil && s.current {
				return nil, err
			}
			if check.filter == nil {
				continue // they accept every row
			}
		}
		if s.countErr != nil { // without the counts, withholding a row could lose another
			return nil, fmt.Errorf("count the published messages: %w", s.countErr)
		}
		checks = append(checks, check)
	}
	return checks, nil
}

// applyChecks notes which settings reject the row of o. It turns an update into an
// insert or a delete if the row crosses the current filter.
func (x *Writer) applyChecks(o *outgoing) error {
	for _, check := range o.p.replay.checks {
		if !check.current && o.r.Ordinal > check.Until {
			continue
		}
		var accepted *event.Row
		var err error
		if check.filter != nil {
			accepted, err = check.filter.Apply(o.r, &x.buffers.replayFilter)
		}
		if err == nil && accepted == nil {
			o.rejectedBy = append(o.rejectedBy, check.newerSettings)
		} else if check.current {
			if err != nil {
				return err
			}
			o.r = accepted
			o.op = operation(accepted)
		}
	}
	return nil
}

// messageCounts has, by topic and partition, how many messages precede the next one. It starts
// at the cursor. It is nil unless the broker deduplicates by count.
type messageCounts map[string][]int64

// withholds reports whether m is left out, and otherwise counts it. Messages
// must be passed in binlog order.
func (c messageCounts) withholds(m sink.Ref, rejectedBy []*newerSettings) bool {
	counts, partition := c[m.Topic()], int(m.Info().Partition)
	if partition < 0 || partition >= len(counts) {
		return len(rejectedBy) > 0 // there is no count to keep in step
	}
	for _, s := range rejectedBy {
		stored := s.Stored[m.Topic()]
		published := partition < len(stored) && counts[partition] < stored[partition]
		if !published {
			return true
		}
	}
	counts[partition]++
	return false
}
