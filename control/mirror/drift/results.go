package drift

import (
	"cmp"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
)

const (
	// MaxFailures is the number of failures in a row after which no repair is promised.
	// The attempts continue.
	MaxFailures = 3
	maxBackoff  = time.Hour

	// lockPause keeps the waits for a locked table from slowing the scans of the others.
	lockPause = 15 * time.Second

	// MaxLag is how far behind a sink may be when a scan begins.
	MaxLag = 10 * time.Second
)

// Attempt identifies one scan of a table.
type Attempt struct {
	Table    SinkTable
	Topic    string
	Began    time.Time // it has seen everything that happened before this timestamp
	Started  time.Time // it has the settings that applied at this timestamp
	ReadOnly bool      // see Decision
	Settings Settings
}

// HasNewsAfter reports whether a scan that began at a timestamp would leave a doubt that a later one clears.
func (t *Table) HasNewsAfter(began time.Time) bool {
	return t.NeedsScanAfter(began) || t.Void.At.After(began) || t.Partial.Last.After(began) || t.Checked.After(began)
}

// outdated reports whether the scan is late, or started under earlier settings or before a break.
// It then proves nothing.
func (a *Attempt) outdated(c *change) bool {
	t := c.view(a.Table, "", nil, nil)
	return c.isLate(a.Table, a.Began) || t.IsReconfiguredSince(a.Started) || t.isBrokenSince(a.Started)
}

// explain gives the table a record for the differences that the scan has found.
func (a *Attempt) explain(c *change, cause event.DriftCause, detail string) {
	t := c.Of(a.Table, a.Topic)
	if t.NeedsFill(a.Settings) {
		cause = event.DriftFill
	} else if cause == event.DriftAudit && t.Partial.exist() {
		cause = event.DriftPartialRow
	}
	c.explain(t, Record{Cause: cause, Detail: detail, Last: a.Began, Requested: !a.Settings.AutoRepair})
}

// finish lets the delay pass again before the scan for newer doubts.
func (a *Attempt) finish(c *change) {
	t, e := c.Of(a.Table, a.Topic), c.edit(a.Table, SaveLater)
	e.Failures, e.RetryAt = 0, time.Time{}
	if !t.Approved() && (t.NeedsScan() || t.Has(event.DriftCascade) || t.Partial.exist()) {
		e.RetryAt = c.now.Add(a.Settings.Delay)
	}
}

// Differs says that a scan has found differences, which it is about to repair.
type Differs struct {
	Attempt
	Problem   string
	TopicLost bool
}

func (in Differs) apply(c *change) {
	switch {
	case in.outdated(c):
	case in.ReadOnly:
		if !c.Of(in.Table, "").Void.At.After(in.Began) {
			c.void(in.Table, voidVerify, false)
		}
	case in.TopicLost:
		in.explain(c, event.DriftTopicRecreated, in.Problem)
	default:
		in.explain(c, event.DriftAudit, in.Problem)
	}
}

// Published counts a repair request. It must be saved first, so that a crash cannot lift the limit.
type Published struct {
	Table         SinkTable
	Rows, Deletes int64
	Charged       int64 // the deletes that count against max_deletes
}

func (in Published) apply(c *change) {
	e := c.edit(in.Table, SaveLater)
	e.Rows, e.Deletes = e.Rows+in.Rows, e.Deletes+in.Deletes
	c.forgetAddedColumns(c.find(in.Table, event.DriftAlter)) // so that a restart does not publish all rows again
	if in.Charged > 0 {
		e.charge(in.Charged, c.now)
		c.save(SaveNow)
	}
}

// Compared is what is left after a scan and its repairs. Without an obstacle, the table's
// doubts end. It is then equal, unless there is a problem.
type Compared struct {
	Attempt
	Verdict

	DeletesWaiting  int64
	Absent          int64 // see Proof
	HasTopic        bool
	Dropped         bool // the table was compared as an empty one
	ActiveProducers []string
}

func (in Compared) apply(c *change) {
	if in.outdated(c) {
		return
	}
	in.noteProducers(c)
	before := c.Of(in.Table, in.Topic)
	if in.Obstacle == "" {
		c.settleScan(in.Table, in.Began)
	} else {
		in.explain(c, event.DriftAudit, in.Problem) // an approval needs a record
		c.block(in.Table, in.Began, in.Verdict, in.DeletesWaiting)
		c.entries[in.Table].Recount.scanned(in.Obstacle, in.Began, c.now)
	}
	e := c.entries[in.Table]
	e.Topic = in.Topic
	e.HasTopic = in.HasTopic
	e.Absent = in.Absent
	e.Problem = shorten(in.Problem)
	e.repaired = c.now
	if before.Void.Reason == voidTopicLoss && e.CompactCommand != "" {
		e.losses++
	}
	if !in.keepsAdoption(&e.Others) {
		e.Others = in.recounted(&e.Others)
	}
	if in.Obstacle == "" && in.Problem == "" {
		e.Equal = later(e.Equal, in.Began)
		e.Listed = time.Time{}
		if in.Absent == 0 && !e.Covered.After(in.Began) {
			e.WasExcluded = e.WasExcluded && in.Dropped // a copy of it may still take the name
			e.Complete = in.Began
		}
	}
	stillArriving := !in.Dropped && before.Has(event.DriftDrop) && in.DeletesWaiting > 0 && in.Blocked != before.Blocked
	if stillArriving { // the rows of a table that was created again
		c.reopen(in.Table)
	}
	in.finish(c)
}

func (in *Compared) noteProducers(c *change) {
	for _, name := range in.ActiveProducers {
		s := c.sinks[in.Table.Sink]
		if more := withProducer(s.ActiveProducers, name); len(more) > len(s.ActiveProducers) {
			s.ActiveProducers = more
			c.setSink(in.Table.Sink, s)
		}
	}
}

// keepsAdoption reports whether an adoption has yet to be carried out, and covers no further keys.
func (in *Compared) keepsAdoption(old *OtherKeys) bool {
	cameTooLate := in.Others.Adoptable == old.Adoptable
	awaitsApproval := in.Others.Adoptable == 0 && in.DeletesWaiting > 0
	return old.Adopted && in.Others.Keys > 0 && (cameTooLate || awaitsApproval)
}

func (in *Compared) recounted(old *OtherKeys) OtherKeys {
	others := in.Others
	others.Counted = old.Counted
	if others.Adoptable != old.Adoptable {
		others.Counted = in.Began
	}
	return others
}

// Refused says that a table, or for a shared name the whole sink, cannot be compared.
type Refused struct {
	Attempt
	Problem, Fix, Basis string
}

func (in Refused) apply(c *change) {
	switch {
	case in.outdated(c):
	case in.Table.IsShared():
		c.edit(in.Table, SaveNow).Verdict = Verdict{Obstacle: NotComparable, Problem: shorten(in.Problem), Fix: in.Fix}
	default:
		c.block(in.Table, in.Began, Verdict{Obstacle: NotComparable, Problem: in.Problem, Fix: in.Fix, Basis: in.Basis}, 0)
		in.finish(c)
	}
}

const missingProblem = "the table does not exist, and its keys cannot be deleted without a definition that has a key"

// Gone says that the source does not list a table, and that it cannot be compared as an empty
// one. An AccessObserved must precede it, because the source also hides unreadable tables.
type Gone struct {
	Attempt
	HasTopic bool
	Basis    string
}

func (in Gone) apply(c *change) {
	t := c.Of(in.Table, "")
	if in.outdated(c) || t.PreventsWork() {
		return
	}
	if in.HasTopic && in.isUnexplained(c, t) {
		// The stream gets time to deliver a DROP that the source has already applied.
		c.voidUnlisted(in.Table)
		e := c.entries[in.Table]
		e.RetryAt = e.Void.At.Add(MaxLag)
		if in.Began.Before(e.RetryAt) {
			return
		}
		c.doubt(Record{SinkTable: in.Table, Cause: event.DriftDrop, Detail: unloggedDrop, Last: in.Began, Needs: Scan})
	}
	if in.HasTopic && c.hasRecords(in.Table) {
		c.block(in.Table, in.Began, Verdict{Obstacle: Missing, Problem: missingProblem, Basis: in.Basis}, 0)
		c.Relist = true // that lifts the obstacle if the table was hidden only for a moment
	} else {
		c.settleScan(in.Table, in.Began)
		c.entries[in.Table].HasTopic, c.entries[in.Table].Equal = false, time.Time{}
	}
	if e := c.entries[in.Table]; !e.Covered.After(in.Began) { // unless it was created meanwhile
		e.Dropped = c.now
	}
	in.finish(c)
}

// isUnexplained reports that no event accounts for the absence of a mirror's table.
func (in Gone) isUnexplained(c *change, t *Table) bool {
	dropsIt := func(r Record) bool {
		return r.IsShared() && r.Cause == event.DriftDrop && r.Includes(in.Table, t.Topic)
	}
	return in.Settings.Mirror && t.expectsTable() && !t.Covered.After(in.Began) && !slices.ContainsFunc(c.sharedRecords(in.Table), dropsIt)
}

// Failed says that a scan, or for a shared name the listing, ended with an error.
type Failed struct {
	Attempt
	Problem, Fix string
	Outage       bool // it has its own report, and says nothing about the table
	Locked       bool // likewise
}

func (in Failed) apply(c *change) {
	t, e := c.Of(in.Table, in.Topic), c.edit(in.Table, Unchanged)
	pause := max(in.Settings.Delay, time.Second)
	if in.Locked {
		pause = max(pause, lockPause)
	}
	e.RetryAt = c.now.Add(pause)
	if in.Outage || in.Locked || in.outdated(c) || t.PreventsWork() {
		return
	}
	e.RetryAt = c.now.Add(max(pause, min(pause<<min(e.Failures, 12), maxBackoff)))
	e.Failures++
	if e.Failures < MaxFailures {
		return
	}
	if in.ReadOnly { // a record would start a repair
		c.void(in.Table, voidVerify, false)
		return
	}
	if !in.Table.IsShared() { // the record keeps the attempts going after the sweep has ended
		c.explain(t, Record{Cause: event.DriftAudit, Detail: in.Problem, Last: c.now, Requested: !in.Settings.AutoRepair})
		c.setDue(in.Table, c.now) // the records of an earlier obstacle need no scan
	}
	e.Checked = c.now
	e.Obstacle = Failing
	e.Problem = shorten(in.Problem)
	e.Fix = cmp.Or(in.Fix, "remove the cause; binlogmq keeps trying, and a reload retries at once")
	c.save(SaveNow)
}

// KeysRepaired clears a table's cascades up to a timestamp, after their parent keys were repaired.
type KeysRepaired struct {
	Table SinkTable
	UpTo  time.Time
}

func (in KeysRepaired) apply(c *change) {
	r, t := c.find(in.Table, event.DriftCascade), c.view(in.Table, "", nil, nil)
	if e := c.entries[in.Table]; e != nil {
		e.repaired = c.now
	}
	switch {
	case r == nil || r.Needs == Scan:
	case t.Obstacle == "" && t.Due.IsZero():
		c.resolve(c.withCause(in.Table, event.DriftCascade), in.UpTo)
	case r.Needs == Keys && !r.Last.After(in.UpTo): // the record stays, because the table may still differ
		r.Needs = Nothing
		c.save(SaveNow)
	}
}

// KeysDiffer is what a repair of some keys has left. That can only worsen a state.
type KeysDiffer struct {
	Table    SinkTable
	Topic    string
	Settings Settings
	Problem  string

	Unfinished     bool // more could be repaired, or the comparison failed
	Obstacle       policy.Obstacle
	Blocked        int64
	DeletesWaiting int64
}

func (in KeysDiffer) apply(c *change) {
	t := c.Of(in.Table, in.Topic)
	c.explain(t, Record{Cause: event.DriftCascade, Detail: in.Problem, Last: c.now, Requested: !in.Settings.AutoRepair})
	stateSaysSo := t.Obstacle != "" && (in.DeletesWaiting == 0 || t.Waiting() > 0)
	if in.Unfinished || !stateSaysSo {
		c.reopen(in.Table) // a state has the numbers of the whole table
		return
	}
	c.edit(in.Table, Unchanged).worsened = c.now
	if in.Obstacle == t.Obstacle && in.Obstacle != policy.SilentProducer { // only a scan counts keys to adopt
		c.edit(in.Table, SaveLater).Blocked += in.Blocked
	}
	for r := range c.own(in.Table) {
		if r.needsApproval() {
			r.Waiting += in.DeletesWaiting
			c.save(SaveNow)
		}
	}
}
