package drift

import (
	"time"

	"github.com/binlogmq/binlogmq/admin"
)

// The values of admin.TableState.Awaits.
const (
	AwaitsRepair   = "repair" // or a fill
	AwaitsOperator = "operator"
)

// awaits returns what a table's topic needs before a copy of it is complete, or "". With
// AwaitsRepair, the events up to the returned timestamp are repaired. That timestamp also advances for a
// table that constant cascades keep at "repairing".
//
// An audit or a scan after a break does not count, because no difference is known.
func (t *Table) awaits(d Decision, s Settings) (what string, repairedUpTo time.Time) {
	keyless := t.LacksKey()
	exempt := t.Obstacle == NotComparable && (keyless || len(t.Records) == 0)
	blocked := d.State == admin.TableCannotConverge && !exempt
	scanFollows := d.Work == Scan && (t.NeedsScan() || t.NeedsFill(s) || d.ReadOnly)
	switch {
	case !t.Dropped.IsZero():
	case d.State == admin.TableNeedsApproval, t.Obstacle == Failing:
		what = AwaitsOperator
	case scanFollows && blocked: // a migration may have removed the obstacle
		what = AwaitsRepair
	case scanFollows:
		return AwaitsRepair, t.Checked
	case blocked, t.Void.Reason == voidVerify:
		what = AwaitsOperator
	case d.State == admin.TableRepairing:
		return AwaitsRepair, d.Since
	}
	return what, time.Time{}
}
