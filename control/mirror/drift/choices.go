package drift

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// The choices of a recovery request that apply to drift.
const (
	Acknowledge   = "acknowledge"
	ApproveDelete = "delete"
	Adopt         = "adopt"
	Differ        = "differ" // only verify sends it
)

// IsChoice reports whether a recovery choice applies to drift instead of a stop.
func IsChoice(choice string) bool {
	return choice == Acknowledge || choice == ApproveDelete || choice == Adopt || choice == Differ
}

// Scope is the tables to which an operator's choice, or a result of verify, applies.
type Scope struct {
	Sinks   map[string]Settings // all those of the destination
	Selects func(SinkTable) bool
}

// Records returns the records in the scope.
func (s Scope) Records(l *Ledger) []Record {
	return slices.DeleteFunc(l.Records(""), func(r Record) bool { return !s.Selects(r.SinkTable) })
}

// Notable returns those of a sink's tables in the scope that need attention.
func (s Scope) Notable(l *Ledger, sink string) []*Table {
	settings := s.Sinks[sink]
	return slices.DeleteFunc(l.Tables(sink), func(t *Table) bool {
		repairing := settings.AutoRepair && settings.HasTopics && (len(t.Records) > 0 || t.Partial.exist())
		blocked := t.Obstacle != "" || t.Others.Keys > 0 || t.hasDenial()
		refuted := t.Void.Reason == voidVerify || t.Void.Reason == voidTopicLoss
		return !(repairing || blocked || refuted) || !s.Selects(t.SinkTable)
	})
}

func (s Scope) tables(l *Ledger) (tables []*Table) {
	for sink := range s.Sinks {
		tables = append(tables, l.Tables(sink)...)
	}
	return slices.DeleteFunc(tables, func(t *Table) bool { return !s.Selects(t.SinkTable) })
}

// hasState is false for a table about which only its records need to be kept.
func (s Scope) hasState(t *Table) bool {
	return s.Sinks[t.Sink].AutoRepair || t.Obstacle != "" || t.Others.Keys > 0
}

func (t *Table) hadRecordsAt(at time.Time) bool {
	return slices.ContainsFunc(t.Records, func(r Record) bool { return !r.Since.After(at) })
}

// clamp returns the current timestamp in place of a client's that is missing or in the future.
func (c *change) clamp(at time.Time) time.Time {
	if at.IsZero() || at.After(c.now) {
		return c.now
	}
	return at
}

// Acknowledged clears the doubts up to a timestamp, and leaves their tables unchecked.
type Acknowledged struct {
	Scope
	UpTo       time.Time
	ByOperator bool // it also clears the records that no comparison can: those of outboxes, unreachable keys and dropped held-back tables
}

func (in Acknowledged) apply(c *change) {
	upTo := c.clamp(in.UpTo)
	if in.ByOperator {
		c.resolveOutboxes(in.Selects, upTo)
		c.acceptUnreachable(in.Scope, upTo)
		c.deleteHeldBack(func(h HeldBack) bool { return h.Dropped && in.Selects(h.SinkTable) && !h.Since.After(upTo) })
	}
	tables := in.tables(c.Ledger)
	for name, e := range c.entries { // a record for several tables also concerns those that are not listed yet
		if in.Selects(name) && !e.Equal.IsZero() && e.Dropped.IsZero() {
			tables = append(tables, c.Of(name, e.Topic))
		}
	}
	c.resolve(c.where(func(r *Record) bool { return in.Selects(r.SinkTable) }), upTo)
	for _, t := range tables {
		if !t.hadRecordsAt(upTo) || !in.hasState(t) {
			continue
		}
		e := c.edit(t.SinkTable, SaveNow)
		if !e.Incomparable() || t.IsShared() {
			c.settle(t.SinkTable, upTo)
			e.Problem = "its drift was acknowledged"
			e.Others = OtherKeys{}
			e.Waived = c.now
			e.Void = cmp.Or(e.Void, Void{At: upTo, Reason: voidAcknowledged})
		} else if !e.Due.After(upTo) {
			e.Due = time.Time{}
		}
		ScanNeeded{t.SinkTable}.apply(c) // for records that are newer than the request
	}
}

// Approved lets the next repair of each table delete the keys that were shown, plus its limit.
type Approved struct {
	Scope
	Shown map[[2]string]int64 // by sink and table name; nil means all that wait
	Named bool                // the operator has selected the tables, so kept ones count too
}

// Records returns the records whose deletes the approval covers.
func (in Approved) Records(l *Ledger) []Record {
	return slices.DeleteFunc(in.Scope.Records(l), func(r Record) bool {
		if in.Sinks[r.Sink].Keeps(l.Of(r.SinkTable, "")) {
			_, listed := in.Shown[[2]string{r.Sink, r.Name()}] // without a number, because no deletes wait
			chosen := in.Named && (listed || in.Shown == nil)
			return !r.approvable() || !chosen
		}
		return !r.approvable() || !in.wasShown(&r)
	})
}

func (in Approved) wasShown(r *Record) bool {
	if in.Shown == nil {
		return true
	}
	keys, listed := in.Shown[[2]string{r.Sink, r.Name()}]
	// Only a dropped table can be shown before its keys are counted.
	return listed && (keys > 0 || r.Definition != "" || r.Waiting == 0)
}

func (in Approved) apply(c *change) {
	for _, shown := range in.Records(c.Ledger) {
		table := shown.SinkTable
		if c.Of(table, "").Approved() && !c.find(table, shown.Cause).approvable() {
			continue // with an earlier record
		}
		keys := cmp.Or(in.Shown[[2]string{table.Sink, table.Name()}], c.Of(table, "").Waiting())
		for r := range c.own(table) {
			if r.approvable() {
				r.Approved = true
				r.Waiting = keys
				keys = 0
			}
		}
		e := c.edit(table, SaveNow)
		e.Charged = nil
		e.RetryAt = time.Time{}
		if remedies[e.Obstacle].Choice == ApproveDelete {
			e.unblock()
		}
		c.reopen(table)
	}
}

// ErrRecounted refuses an adoption whose number of keys is outdated.
var ErrRecounted = errcode.New("the number of keys has changed").WithFix("run the command again")

// Adopted lets the next repair delete the other producers' keys that were counted. It
// changes all tables or none.
type Adopted struct {
	Scope
	Counted time.Time // the latest OtherKeys.Counted that was shown; zero means any
}

func (in Adopted) apply(c *change) {
	tables := slices.DeleteFunc(in.tables(c.Ledger), func(t *Table) bool { return t.Others.Keys == 0 })
	for _, t := range tables {
		if err := in.check(t); err != nil {
			c.Err = fmt.Errorf("sink %s, table %s: %w", t.Sink, t.Name(), err)
			return
		}
	}
	for _, t := range tables {
		e := c.edit(t.SinkTable, SaveNow)
		e.Others.Adopted = true
		if e.Obstacle == policy.SilentProducer {
			e.unblock()
		}
		ScanNeeded{t.SinkTable}.apply(c)
	}
}

func (in Adopted) check(t *Table) error {
	switch {
	case t.Others.Adoptable == 0 || t.hasActiveProducer():
		r := remedies[policy.ActiveProducer]
		reason := "their producer is a running sink, or has written since this sink first started"
		if t.Obstacle == policy.AtLeastOnce || t.Obstacle == policy.ProtectedKey {
			r, reason = remedies[t.Obstacle], "the sink's settings do not allow it to delete them"
		}
		return errcode.Errorf("cannot adopt %d keys, because %s", t.Others.Keys, reason).WithFix(r.Change)
	case !in.Counted.IsZero() && t.Others.Counted.After(in.Counted):
		return ErrRecounted
	}
	return nil
}
