package drift

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// Decision is a table's state, and what is due for it.
type Decision struct {
	State  string // see admin.TableState
	Since  time.Time
	Reason string
	Fix    Fix

	Work     Work
	At       time.Time // the timestamp from which a Scan is due
	ReadOnly bool      // the Scan may repair nothing
}

// Fix is what an operator can do about a state. At most one field is set.
type Fix struct {
	Choice  string // of recover
	Command string // its name and flags, without those that select the table
	Change  string // advice, or another tool's command
}

// Decide returns the state of a table and its next work. Every report and schedule takes
// them from here.
func Decide(t *Table, s Settings) Decision {
	d := t.state(s)
	d.Work, d.At = t.work(s)
	if d.Work != Scan && t.Void.Recheck && !t.PreventsWork() {
		// Differences that outlast the repairs have another cause, and the topic may be the last good copy.
		d.Work = Scan
		d.At = later(t.RetryAt, t.Void.At.Add(s.Delay))
		d.ReadOnly = true
	}
	return d
}

// state applies the first rule that matches.
func (t *Table) state(s Settings) Decision {
	var oldest time.Time
	for _, r := range t.Records {
		if oldest.IsZero() || r.Since.Before(oldest) {
			oldest = r.Since
		}
	}
	denied := func(d Denial) Decision {
		return Decision{State: admin.TableCannotConverge, Since: oldest, Reason: d.Problem, Fix: Fix{Change: d.Fix}}
	}
	switch {
	case t.TableDenied != Denial{} && !t.TableDenied.Parent:
		return denied(t.TableDenied)
	case t.TopicDenied != Denial{}:
		return denied(t.TopicDenied)
	case t.isKept(s):
		d := t.blocked(oldest)
		d.State = admin.TableKept
		return d
	case t.Obstacle != "":
		d := t.blocked(cmp.Or(oldest, t.Checked))
		d.Reason += t.explainDrop(s)
		return d
	case t.TableDenied != Denial{} && !t.TableDenied.OwnKeys:
		return denied(t.TableDenied)
	case t.serverLogsPartialRows():
		return t.partialState(s)
	case len(t.Records) > 0:
		return Decision{State: admin.TableRepairing, Since: oldest, Reason: string(t.Records[0].Cause) + ": " + t.Records[0].Detail}
	case t.Partial.exist():
		return t.partialState(s)
	case t.Void != Void{}:
		return t.voided()
	case !t.Unsearched.IsZero():
		return Decision{State: admin.TableUnchecked, Since: t.Unsearched, Fix: Fix{Change: UnsearchedFix},
			Reason: "no index can find the rows that move here from other tables of the topic, so it is compared at most hourly"}
	case t.TableDenied.OwnKeys:
		return Decision{State: admin.TableUnchecked, Reason: t.TableDenied.Problem, Fix: Fix{Change: t.TableDenied.Fix}}
	}
	d := Decision{State: admin.TableUnchecked}
	if t.isProven() && !s.Interrupted {
		d.State, d.Since = admin.TableEqual, t.Equal
	}
	if !t.Equal.IsZero() && t.IsReconfiguredSince(t.Equal) {
		d.Reason = "its settings have changed since it was compared"
	}
	if !t.Equal.IsZero() && t.isBrokenSince(t.Equal) {
		d.Since = t.All.Break.At
		d.Reason = "not compared since an incident: " + t.All.Break.Reason
	}
	if t.CompactCommand != "" {
		d.Reason, d.Fix.Change = "the topic expires messages, so it will lose rows", t.CompactCommand
		if t.PolicyUnknown {
			d.Reason = "the topic is not known to be compacted, so it may lose rows"
		}
	}
	return d
}

func (t *Table) isProven() bool {
	return t.Problem == "" && t.Due.IsZero() && t.Equal.After(t.settingsSince()) && !t.isBrokenSince(t.Equal)
}

func (t *Table) voided() Decision {
	d := Decision{State: admin.TableUnchecked, Since: t.Void.At}
	switch t.Void.Reason {
	case voidVerify:
		d.Reason, d.Fix.Command = "verify found differences; check that the source is right", repairCommand
		if t.Void.Recheck {
			d.Reason = "verify found differences while repairs were due, so it will be compared again"
		}
	case voidRewind:
		d.Reason = "a rewind has repeated its changes, so it will be compared"
	case voidTopicLoss:
		d.Reason, d.Fix.Change = "the topic has lost messages since it was compared", t.CompactCommand
	case voidAccess:
		d.Reason = "it was unreadable for a time, and will be compared"
	case voidUnlisted:
		d.Reason = "the source no longer lists it"
	case voidAcknowledged:
		d.Reason = "its drift was acknowledged"
	}
	return d
}

func (t *Table) blocked(since time.Time) Decision {
	r, known := remedies[t.Obstacle]
	if t.Obstacle == policy.SilentProducer && t.hasActiveProducer() {
		r = remedies[policy.ActiveProducer]
	}
	d := Decision{State: admin.TableCannotConverge, Since: since, Reason: t.Problem, Fix: r.Fix}
	if known {
		d.Reason = fmt.Sprintf(r.reason, t.Blocked)
	} else if t.Obstacle == UnreachableKeys {
		d.Reason = t.Unreachable()
	}
	if r.Choice != "" || r.Command != "" {
		d.State = admin.TableNeedsApproval
	} else if t.Fix != "" {
		d.Fix.Change = t.Fix
	}
	return d
}

// hasActiveProducer reports whether a producer of the adoptable keys has written to any of the
// sink's topics since the sink first started.
func (t *Table) hasActiveProducer() bool {
	return lists.Overlap(t.Others.Producers, t.All.ActiveProducers)
}

// work applies the first rule that matches.
func (t *Table) work(s Settings) (Work, time.Time) {
	// A scan serves all records, so the oldest one that waits for it sets the time.
	oldest := slices.IndexFunc(t.Records, func(r Record) bool {
		hadItsTurn := s.AutoRepair && r.IsShared() && t.awaitsNextRound()
		return s.Repairs(&r) && (r.Needs == Scan || !t.Due.IsZero()) && !hadItsTurn
	})
	switch {
	case t.PreventsWork() || t.Unpublished:
		return Nothing, time.Time{}
	case oldest >= 0 && t.Approved():
		return Scan, t.RetryAt
	case oldest >= 0:
		return Scan, later(t.RetryAt, t.Records[oldest].Since.Add(s.Delay))
	case t.awaitsAudit():
		return Scan, t.RetryAt
	case t.NeedsFill(s):
		return Scan, later(t.RetryAt, t.Covered.Add(s.Delay)) // the rows of a new table may still be arriving
	case t.awaitsRound() && s.AutoRepair:
		return Scan, t.RetryAt
	case t.scansForPartialRows(s):
		return Scan, later(t.RetryAt, t.Partial.Since.Add(s.Delay))
	case !t.Due.IsZero() && s.AutoRepair:
		return Scan, later(t.RetryAt, t.Checked.Add(t.lossPause()))
	case t.awaitsRecount():
		return Scan, later(t.RetryAt, t.Recount.dueAt(s))
	case t.scansForMovedRows(s):
		return Scan, later(t.RetryAt, t.Checked.Add(unsearchedPause))
	case slices.ContainsFunc(t.Records, func(r Record) bool { return r.Needs == Keys }):
		return Keys, time.Time{}
	}
	return Nothing, time.Time{}
}

func (t *Table) awaitsAudit() bool { return t.All.Auditing && t.Checked.Before(t.All.AuditStarted) }

// lossPause keeps a topic that expires messages all the time from being scanned all the time.
func (t *Table) lossPause() time.Duration {
	if t.losses == 0 {
		return 0
	}
	return doubled(time.Minute, t.losses-1)
}
