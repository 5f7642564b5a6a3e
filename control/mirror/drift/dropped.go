package drift

import (
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// unloggedDrop is the stored detail of a drop that the stream has not shown.
const unloggedDrop = "the statement was skipped, or not logged"

// WasDropped reports whether the binlog has dropped the table or renamed it away, and no other has its name.
func (t *Table) WasDropped() bool {
	isLogged := func(r Record) bool { return r.Cause == event.DriftDrop && r.Detail != unloggedDrop }
	gone := !t.Dropped.IsZero() || t.IsShared()
	return gone && slices.ContainsFunc(t.Records, isLogged)
}

// Keeps reports whether on_drop leaves a table's keys in their topic. The ledger records the same
// under either value, so a change of it applies to earlier drops, and costs no comparison.
func (s Settings) Keeps(t *Table) bool {
	mayShowProtectedValues := !t.NewRule.IsZero() || t.Obstacle == policy.ProtectedKey
	return s.KeepDropped && t.WasDropped() && !t.Approved() && !mayShowProtectedValues
}

// isKept is Keeps for a table whose comparison has found keys.
func (t *Table) isKept(s Settings) bool {
	return s.Keeps(t) && t.Obstacle != "" && t.Obstacle != Failing && t.Obstacle != NotComparable
}

// explainDrop adds to the reason why a dropped table needs an operator.
func (t *Table) explainDrop(s Settings) string {
	switch {
	case !t.WasDropped() || t.Obstacle == NotComparable || t.Obstacle == Failing:
		return ""
	case !t.NewRule.IsZero():
		return "; its messages predate a column rule"
	case !s.KeepDropped:
		return "; auto_repair.on_drop: keep would leave them without asking"
	}
	return ""
}

// noteNewRules marks the tables whose messages may show values that a new column rule hides. It includes
// those that still exist, because they may be dropped before their repair.
func (in Configured) noteNewRules(c *change, before []Rule) {
	added := lists.Without(in.ColumnRules, before...)
	for table := range c.entries {
		covers := func(r Rule) bool { return table.IsShared() || in.MayApply(r, table) }
		if table.Sink == in.Sink && slices.ContainsFunc(added, covers) {
			c.edit(table, SaveNow).NewRule = c.now
		}
	}
}
