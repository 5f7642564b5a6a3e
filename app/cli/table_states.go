package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
)

// statesByUrgency is the order in which tables are listed.
var statesByUrgency = []string{admin.TableNeedsApproval, admin.TableCannotConverge, admin.TableRepairing, admin.TableUnchecked, admin.TableKept, admin.TableEqual}

const adoptWarning = "adopt deletes keys that another producer wrote; use it only if that producer is gone for good"

func compareUrgency(a, b admin.TableState) int {
	return cmp.Compare(slices.Index(statesByUrgency, a.State), slices.Index(statesByUrgency, b.State))
}

func stateName(state string) string { return strings.ReplaceAll(state, "_", " ") }

// differs reports whether a table is known or suspected to differ from its topic.
func differs(t admin.TableState) bool {
	return t.State != admin.TableEqual && t.State != admin.TableUnchecked
}

func tableStateText(sink string, t admin.TableState, now time.Time) string {
	text := fmt.Sprintf("sink %s: table %s: %s", sink, t.Table, stateName(t.State))
	if differs(t) && !t.Since.IsZero() {
		text += " (" + secondsText(now.Sub(t.Since).Seconds()) + ")"
	}
	if t.Reason != "" {
		text += ": " + t.Reason
	}
	if t.DeletesWaiting > 0 {
		text += fmt.Sprintf("; deletes waiting for approval: %d", t.DeletesWaiting)
	}
	if t.AbsentRows > 0 {
		text += fmt.Sprintf("; rows without a message: %d", t.AbsentRows)
	}
	if t.OtherKeys > 0 {
		text += fmt.Sprintf("; other producers' keys: %d", t.OtherKeys)
	}
	return withoutControls(text)
}

// printTableFix never calls adopt a fix, because only the operator knows whose keys it deletes.
func (a *app) printTableFix(t admin.TableState) {
	switch {
	case t.State == admin.TableKept: // its Fix would delete the keys that the operator has chosen to keep
	case t.Choice == drift.Adopt:
		a.field("  caution", adoptWarning)
		a.field("  to adopt", withoutControls(t.Fix))
	default:
		a.field("  fix", withoutControls(t.Fix))
	}
}

// inTableStates reports whether a record stands for several tables, such as those of a deleted
// topic, and needs no command. The states of a mirror's tables show which ones it concerns.
func inTableStates(d admin.Drift) bool { return d.Automatic && strings.HasSuffix(d.Table, ".*") }

// driftWithoutKept removes the records of kept tables. The server sends them, because choices apply to records.
func driftWithoutKept(records []admin.SinkDrift, tables []admin.SinkTableState) []admin.SinkDrift {
	kept := map[[3]string]bool{}
	for _, t := range tables {
		kept[[3]string{t.Destination, t.Sink, t.Table}] = t.State == admin.TableKept
	}
	return slices.DeleteFunc(records, func(d admin.SinkDrift) bool { return kept[[3]string{d.Destination, d.Sink, d.Table}] })
}
