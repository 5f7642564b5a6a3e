package drift

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
)

// A repair learns the keys of removed rows from the topic. If a key is not there, the comparison
// finds no difference, although a consumer still has the row. So a clean comparison does not
// clear a record that has [Record.Unreachable]. Only an operator does.

// UnreachableKeys is the obstacle of a table that has such a record, and no other obstacle.
const UnreachableKeys policy.Obstacle = "unreachable_keys"

// The values of [Record.Unreachable].
const (
	KeysLost    = "the topic may have lost the keys of the removed rows, so consumers may have got no delete for them"
	KeysCollide = "another table of the topic has the keys of some removed rows, so consumers have got no delete for them"
)

// KeysUnreachable says that no repair can be sure to delete the removed rows of some tables.
type KeysUnreachable struct {
	Scope
	Reason string
}

func (in KeysUnreachable) apply(c *change) {
	isNew := func(r *Record) bool { return r.leavesKeys() && r.Unreachable == "" && in.Selects(r.SinkTable) }
	for r := range c.where(isNew) {
		r.Unreachable = shorten(in.Reason)
		c.save(SaveNow)
		if in.Sinks[r.Sink].AutoRepair && c.edit(r.SinkTable, SaveNow).Obstacle == "" {
			c.entries[r.SinkTable].Obstacle = UnreachableKeys
			c.Blocked = append(c.Blocked, r.SinkTable)
		}
	}
}

func (r *Record) leavesKeys() bool { return HasTrait(r.Cause, LeavesKeys) && !r.IsShared() }

func (r *Record) isUnreachable() bool { return r.Unreachable != "" }

// OldestRemoval returns the table's oldest record of removed rows, or nil.
func (t *Table) OldestRemoval() (oldest *Record) {
	for i := range t.Records {
		if r := &t.Records[i]; r.leavesKeys() && (oldest == nil || r.Since.Before(oldest.Since)) {
			oldest = r
		}
	}
	return oldest
}

// Unreachable returns why a record of the table outlasts comparisons, or "".
func (t *Table) Unreachable() string {
	if i := slices.IndexFunc(t.Records, func(r Record) bool { return r.isUnreachable() }); i >= 0 {
		return t.Records[i].Unreachable
	}
	return ""
}

// keepUnreachable follows a clean scan. The records that it could not clear need no further one.
func (c *change) keepUnreachable(table SinkTable, began time.Time) {
	for r := range c.ownWhere(table, (*Record).isUnreachable) {
		r.Waiting = 0
		r.Approved = false
		if !r.Last.After(began) {
			r.Needs = Nothing
		}
		c.edit(table, SaveNow).Obstacle = UnreachableKeys
	}
}

// acceptUnreachable lets an operator's acknowledgment clear such records.
func (c *change) acceptUnreachable(scope Scope, upTo time.Time) {
	wasShown := func(r *Record) bool { return r.isUnreachable() && scope.Selects(r.SinkTable) && !r.Since.After(upTo) }
	for r := range c.where(wasShown) {
		r.Unreachable = ""
		c.save(SaveNow)
	}
}

// UnreachableFix says how such a record ends.
func (w Describer) UnreachableFix(table SinkTable) string {
	return "if a consumer keeps a copy, remove those rows from it, or empty it and snapshot the table again; then run: " + w.choice(table, Acknowledge)
}
