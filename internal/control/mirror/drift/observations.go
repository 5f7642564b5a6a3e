package drift

import (
	"encoding/json"
	"hash/fnv"
	"slices"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/mirror/policy"
)

// Hash returns the short hash of plain data that the document stores.
func Hash(parts ...any) string {
	h := fnv.New64a()
	_ = json.NewEncoder(h).Encode(parts) // plain data
	return strconv.FormatUint(h.Sum64(), 36)
}

// Configured gives the settings with which a sink is about to run.
type Configured struct {
	Sink   string
	Digest string // see Sink
	Mirror bool

	// Release 0.4 saved no digest. If its hash of the settings is still LegacyHash, its
	// proofs rest on LegacyDigest, the digest of the settings in the sink's cursor.
	LegacyHash, LegacyDigest string
}

func (in Configured) apply(c *change) {
	for _, e := range c.entries {
		if e.Sink == in.Sink { // a reload retries at once
			e.Failures, e.RetryAt = 0, time.Time{}
		}
	}
	s := c.sinks[in.Sink]
	if s.Digest == "" && in.LegacyHash != "" && s.Output.Hash == in.LegacyHash {
		s.Digest = in.LegacyDigest
		c.setSink(in.Sink, s)
	}
	tracked := s.Output.Hash != ""
	if s.Digest == in.Digest && tracked == (in.Digest != "") {
		return
	}
	// Release 0.3 tracked no settings. Its proofs stand, unless the sink becomes a mirror.
	if s.Output != (SettingsHash{}) || in.Mirror {
		s.Output.Since = c.now
	}
	s.Digest, s.Output.Hash = in.Digest, in.Digest
	c.setSink(in.Sink, s)
}

// Listed gives the tables that a sink publishes and the source shows.
type Listed struct {
	Sink     string
	Began    time.Time
	Tables   []ListedTable        // the ledger keeps the slice
	Selected func(SinkTable) bool // by the sink's patterns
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
	in.forgetUnselected(c)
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
	// The document has no room for the results of very many tables. Without this, each start
	// would compare them again. They are unchecked until the next audit.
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
		}
	}
}

// forgetUnselected drops the drift of the tables that the sink's patterns no longer select.
func (in Listed) forgetUnselected(c *change) {
	removed := func(t SinkTable) bool { return t.Sink == in.Sink && !t.IsShared() && !in.Selected(t) }
	for _, t := range c.listed[in.Sink].tables {
		if removed(t.SinkTable) {
			c.edit(t.SinkTable, Unchanged).Topic = t.Topic
		}
	}
	for name, e := range c.entries {
		if name.Sink == in.Sink && removed(name) != e.Unpublished {
			*e = Entry{SinkTable: name, Topic: e.Topic, Rights: Rights{Charged: e.Charged, Unpublished: !e.Unpublished}}
			c.save(SaveNow)
		}
	}
	c.deleteRecords(func(r Record) bool { return removed(r.SinkTable) })
}

// reviewUnlisted asks for a scan of each table that has left the list without a DROP, which may
// have been skipped. It forgets the others, because a source may keep creating and dropping tables (I9).
func (in Listed) reviewUnlisted(c *change) {
	needed := map[SinkTable]bool{{Sink: in.Sink}: true}
	for _, t := range in.Tables {
		needed[t.SinkTable] = true
	}
	for _, r := range c.records {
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
	if *field = d; d == (Denial{}) {
		e.Failures, e.RetryAt = 0, time.Time{}
		c.void(e.SinkTable, voidAccess, true)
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
	Tables   []SinkTable // that the sink publishes to it
	Settings Settings

	Exists         bool
	Start          int64  // changes when the topic loses messages other than by compaction
	CompactCommand string // if it expires messages
	Denied         Denial
}

func (in TopicObserved) apply(c *change) {
	for _, table := range in.Tables {
		e := c.edit(table, Unchanged)
		c.setDenial(e, &e.TopicDenied, in.Denied)
		if !in.Settings.Mirror || in.Denied != (Denial{}) {
			continue
		}
		t, moved := c.Of(table, in.Topic), e.Start != nil && *e.Start != in.Start
		if e.Start == nil || moved {
			e.Start = new(in.Start)
			c.save(SaveLater)
		}
		if e.CompactCommand = in.CompactCommand; in.CompactCommand == "" {
			e.losses = 0
		}
		switch wasFilled := !t.NeedsFill(in.Settings) && !t.Incomparable(); {
		case !in.Exists && wasFilled && t.HasTopic && !t.NeedsScan():
			c.doubt(Record{SinkTable: SinkTable{Sink: table.Sink}, Cause: event.DriftTopicRecreated, Detail: "topic " + in.Topic + " is missing", Last: c.now, Topics: in.Topic})
		case moved && !t.Incomparable() && t.Obstacle != policy.TopicExpires:
			if e.Void.Reason != voidTopicLoss {
				e.losses++
			}
			c.void(table, voidTopicLoss, true)
		}
	}
}

// BasisChanged says that the settings behind a table's obstacle have changed.
type BasisChanged struct{ Table SinkTable }

func (in BasisChanged) apply(c *change) { c.reopen(in.Table) }

// Tick begins an audit if one is due.
type Tick struct {
	Sink     string
	Settings Settings
}

func (in Tick) apply(c *change) {
	if s := c.sinks[in.Sink]; !s.Auditing && in.Settings.Every > 0 && c.now.Sub(s.AuditStarted) >= in.Settings.Every {
		first := s.AuditStarted.IsZero() // only the interval begins
		s.AuditStarted, s.Auditing = c.now, !first
		c.setSink(in.Sink, s)
	}
}

// Swept ends the audit, the fill and the records for several tables, as far as their tables
// have been compared.
type Swept struct {
	Sink     string
	Settings Settings
}

func (in Swept) apply(c *change) {
	s, listed := c.sinks[in.Sink], c.listed[in.Sink]
	none := func(remains func(*Table) bool) bool {
		return !slices.ContainsFunc(listed.tables, func(t ListedTable) bool { return remains(c.Of(t.SinkTable, t.Topic)) })
	}
	// A table with doubts or a denial gets its scan anyway.
	if s.Auditing && none(func(t *Table) bool { return t.awaitsAudit() && !t.NeedsScan() && !t.PreventsWork() }) {
		s.Auditing = false
		c.setSink(in.Sink, s)
	}
	unfilled := func(t *Table) bool {
		return t.NeedsFill(in.Settings) || t.hasDenial() || t.Void.At.After(t.Checked) && !t.Due.IsZero()
	}
	if in.Settings.Mirror && s.Filled != listed.hash && none(unfilled) {
		s.Filled = listed.hash
		c.setSink(in.Sink, s)
	}
	for _, r := range c.Records(in.Sink) {
		if r.IsShared() && r.Needs == Scan && in.Settings.Repairs(&r) {
			in.finishShared(c, &r)
		}
	}
}

// finishShared clears a record for several tables as far as they have been compared.
// Those that still differ have their own records by then.
func (in Swept) finishShared(c *change, r *Record) {
	c.Relist = c.Relist || c.listed[in.Sink].began.Before(r.Last)
	upTo := c.listed[in.Sink].began
	for _, table := range c.listed[in.Sink].tables {
		if t := c.view(table.SinkTable, "", nil, nil); r.Includes(t.SinkTable, table.Topic) && !t.PreventsWork() && t.Checked.Before(upTo) {
			upTo = t.Checked
		}
	}
	switch {
	case r.Cause == event.DriftDrop && upTo.After(r.Last):
		c.block(r.SinkTable, upTo, Verdict{Obstacle: Missing, Problem: "tables were dropped whose definitions are unknown, so their keys remain"}, 0)
	case r.Cause != event.DriftDrop && upTo.After(r.Since):
		c.resolve(func(other *Record) bool { return other.SinkTable == r.SinkTable && other.Cause == r.Cause }, upTo)
	}
}
