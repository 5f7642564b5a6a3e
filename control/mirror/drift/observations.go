package drift

import (
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
)

// Listed gives the tables that a sink publishes and the source shows.
type Listed struct {
	Sink     string
	Began    time.Time
	Tables   []ListedTable // the ledger keeps the slice
	Settings Settings

	Selection  string // a hash of the settings that decide which rows have which keys in which topics
	FirstEpoch bool   // the sink has never changed its output settings
}

func (in Listed) apply(c *change) {
	if s := c.sinks[in.Sink]; in.Settings.AutoRepair && s.Selection.Hash != in.Selection {
		if s.Selection.Hash != "" || !in.FirstEpoch {
			s.Selection.Since = c.now
		}
		s.Selection.Hash = in.Selection
		c.setSink(in.Sink, s)
	}
	c.followSelection(in.Sink, len(in.Tables) == 0 || in.Tables[0].Caseless)
	in.reviewUnlisted(c)
	if whole := c.entries[SinkTable{Sink: in.Sink}]; whole != nil && whole.Obstacle != Missing {
		delete(c.entries, whole.SinkTable) // it has the failures of earlier listings
		for r := range c.own(whole.SinkTable) {
			r.Needs = Scan
		}
		c.save(SaveNow)
	}

	_, running := c.listed[in.Sink]
	now := listing{in.Began, in.Tables, Hash(in.Tables, c.sinks[in.Sink].Output)}
	if c.listed == nil {
		c.listed = map[string]listing{}
	}
	c.listed[in.Sink] = now
	// A full document lacks the results of some tables, and that of release 0.5 has at most 1,500.
	// Without this, a start would compare the others again. They are unchecked until the next audit.
	filled := c.sinks[in.Sink].Filled == now.hash && !running
	for _, table := range in.Tables {
		switch t := c.view(table.SinkTable, "", nil, nil); {
		case t.Dropped.After(in.Began): // the list is outdated
		case t.Obstacle == Missing: // it is back, and no statement said so
			c.void(t.SinkTable, voidAccess, true)
			c.entries[t.SinkTable].unblock()
			c.entries[t.SinkTable].Dropped = time.Time{}
		case !t.Dropped.IsZero():
			c.edit(t.SinkTable, SaveNow).Dropped = time.Time{}
		case filled && t.Topic == "" && t.Covered.IsZero() && t.NeedsFill(in.Settings):
			c.edit(t.SinkTable, SaveLater).Waived = c.now
		case in.Settings.Mirror && t.Listed.IsZero() && !t.Equal.After(t.settingsSince()):
			c.edit(t.SinkTable, SaveLater).Listed = c.now
		}
	}
}

// reviewUnlisted asks for a scan of each table that has left the list without a DROP, which may
// have been skipped. It forgets the others, because a source may keep creating and dropping tables (I9).
func (in Listed) reviewUnlisted(c *change) {
	needed := map[SinkTable]bool{{Sink: in.Sink}: true}
	for _, t := range in.Tables {
		needed[t.SinkTable] = true
	}
	for r := range c.records.all() {
		needed[r.SinkTable] = true
	}
	for name, e := range c.entries {
		recent := c.now.Sub(later(later(e.Checked, e.Covered), e.Dropped)) < time.Hour
		switch {
		case name.Sink != in.Sink || needed[name] || e.Unpublished || e.hasDenial():
		case in.Settings.Mirror && e.expectsTable():
			c.voidUnlisted(name)
		case !recent && !e.restricts(c.now):
			delete(c.entries, name)
		}
	}
}

// AccessObserved gives all tables of a sink that the source's account cannot read, or whose
// ancestor it cannot.
type AccessObserved struct {
	Sink   string
	Denied map[SinkTable]Denial
}

func (in AccessObserved) apply(c *change) {
	for name := range in.Denied {
		if e := c.entries[name]; e == nil {
			c.edit(name, Unchanged)
		}
	}
	for name, e := range c.entries {
		if name.Sink == in.Sink && e.Dropped.IsZero() && c.setDenial(e, &e.TableDenied, in.Denied[name]) {
			c.Relist = true
		}
	}
}

// setDenial reports whether a denial of the entry has changed. What happened while it lasted
// went unseen, so its end asks for a scan.
func (c *change) setDenial(e *Entry, field *Denial, d Denial) (changed bool) {
	if *field == d {
		return false
	}
	eased := d.OwnKeys && *field != Denial{}
	*field = d
	c.edit(e.SinkTable, Unchanged)
	if d == (Denial{}) || eased {
		e.Failures, e.RetryAt = 0, time.Time{}
		c.void(e.SinkTable, voidAccess, true)
	} else if d.OwnKeys {
		c.save(SaveNow)
	} else {
		c.Blocked = append(c.Blocked, e.SinkTable)
		c.forgetFill(e.Sink)
		c.save(SaveNow)
	}
	return true
}

// TopicObserved is what the broker says about a topic.
type TopicObserved struct {
	Topic    string
	Began    time.Time
	Tables   []SinkTable // that the sink publishes to it
	Settings Settings

	Exists         bool
	Start          int64  // changes when the topic loses messages other than by compaction
	End            int64  // falls only when it loses its newest ones; negative if unknown
	Shortfall      int64  // rises when it lacks messages that the broker has confirmed
	CompactCommand string // if it expires messages
	PolicyUnknown  bool   // it only may
	KeepsRows      bool   // from now on, a new Start is no loss
	Denied         Denial

	Compaction *ownership.Compaction // nil if it is unknown
}

func (in TopicObserved) apply(c *change) {
	for _, table := range in.Tables {
		e := c.edit(table, Unchanged)
		if e.Unpublished {
			continue
		}
		c.setDenial(e, &e.TopicDenied, in.Denied)
		if !in.Settings.Mirror || in.Denied != (Denial{}) {
			continue
		}
		lost := in.noteOffsets(c, e)
		e.CompactCommand = in.CompactCommand
		e.PolicyUnknown = in.PolicyUnknown
		e.topicAbsent = !in.Exists
		if in.CompactCommand == "" {
			e.losses = 0
		}
		t := c.Of(table, in.Topic)
		wasFilled := t.HasTopic && !t.NeedsFill(in.Settings) && !c.isLate(table, in.Began)
		switch {
		case t.Incomparable():
		case !in.Exists && wasFilled && !t.NeedsScan():
			c.doubt(Record{Sink: table.Sink, Cause: event.DriftTopicRecreated, Detail: "topic " + in.Topic + " is missing", Last: c.now, Topics: in.Topic})
		case lost && t.Obstacle != policy.TopicExpires:
			c.void(table, voidTopicLoss, true)
		}
	}
}

// noteOffsets reports whether the topic has lost messages since the last observation.
func (in TopicObserved) noteOffsets(c *change, e *Entry) (lost bool) {
	lost = in.Shortfall > e.shortfall
	e.shortfall = in.Shortfall
	if e.Start != nil && *e.Start != in.Start {
		keptRowsThroughout := in.KeepsRows && *e.Start == 0
		lost = lost || !keptRowsThroughout
	}
	start := in.Start
	if in.KeepsRows {
		start = 0
	}
	if e.Start == nil || *e.Start != start {
		e.Start = &start
		c.save(SaveLater)
	}
	if in.End >= 0 && in.End != e.End {
		lost = lost || in.End < e.End
		e.End = in.End
		c.save(SaveLater)
	}
	if now := in.Compaction; now != nil && *now != e.Compaction {
		lost = lost || now.LostSince(e.Compaction)
		e.Compaction = *now
		c.save(SaveLater)
	}
	return lost
}

// MayKeepMessages reports whether a topic with an unknown policy has shown no loss. It may
// have an unlimited retention, so missing rows are still worth publishing.
func (t *Table) MayKeepMessages() bool {
	return t.PolicyUnknown && t.Void.Reason != voidTopicLoss && t.Obstacle != policy.TopicExpires
}

// BasisChanged says that the settings behind a table's obstacle have changed.
type BasisChanged struct{ Table SinkTable }

func (in BasisChanged) apply(c *change) { c.reopen(in.Table) }
