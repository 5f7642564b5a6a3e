package cli

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// adopt shows how many keys of other producers the selected tables have, and asks
// the sinks to delete those.
func (r *recoverRun) adopt(ctx context.Context) error {
	if err := r.listSelected(ctx); err != nil {
		return err
	}
	out := &r.output
	out.Tables = slices.DeleteFunc(out.Tables, func(t admin.SinkTableState) bool { return t.OtherKeys == 0 })
	var keys int64
	for _, t := range out.Tables {
		keys += t.AdoptableKeys
	}
	if keys > 0 {
		r.printAdoptable()
		if err := r.confirm(ctx); err != nil {
			return err
		}
	}
	adopted := false
	// Without adoptable keys, the answer to the request says why there are none.
	for _, d := range r.selected {
		if counted, found := lastCounted(out.Tables, d.Name); found {
			request := admin.RecoverRequest{Sink: r.sink, Choice: drift.Adopt, Tables: tablefilter.SplitList(r.tables), UpTo: counted}
			result, _, err := r.operator.Recover(ctx, d, request)
			if err != nil {
				return err
			}
			adopted = adopted || slices.ContainsFunc(result.Tables, func(t admin.SinkTableState) bool { return t.AdoptableKeys > 0 })
		}
	}
	switch {
	case r.json:
		return r.printJSON(out)
	case !adopted:
		r.printf("nothing to adopt (%s)", targetText(out.Target))
	default:
		r.printf("Applied. The next repair deletes these keys.")
	}
	return nil
}

func (r *recoverRun) printAdoptable() {
	if r.json {
		return
	}
	r.printf("Other producers' keys that have no row:")
	for _, t := range r.output.Tables {
		r.printf("  sink %s/%s: table %s: DELETES %d of %d keys", t.Destination, t.Sink, withoutControls(t.Table), t.AdoptableKeys, t.OtherKeys)
	}
	r.printf("\nCaution: %s.\n\nApplying: %s", adoptWarning, drift.Adopt)
}

// lastCounted returns the time of a destination's newest count.
func lastCounted(tables []admin.SinkTableState, destination string) (last time.Time, found bool) {
	last = time.Unix(0, 0).UTC() // the zero time would mean no limit
	for _, t := range tables {
		if t.Destination != destination {
			continue
		}
		found = true
		if t.Counted.After(last) {
			last = t.Counted
		}
	}
	return last, found
}
