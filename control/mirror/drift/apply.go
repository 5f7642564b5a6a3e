package drift

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// Input is something that has happened. The package's overview lists all kinds.
type Input interface{ apply(*change) }

// Urgency says when a change must be saved.
type Urgency uint8

// The urgencies.
const (
	Unchanged Urgency = iota
	SaveLater         // losing it costs only work
	SaveNow           // before a cursor moves or a repair is published
)

// Effect is what the caller of [Apply] must do.
type Effect struct {
	Save    Urgency
	Added   []Record    // new records, to log
	Gaps    []Record    // new records of outboxes, to log
	Held    []HeldBack  // newly held-back tables, to log
	Blocked []SinkTable // tables with a new obstacle or denial, to log
	Broken  []string    // sinks whose proofs have become void, to log
	Relist  bool        // the source's list of tables may have changed
	Err     error       // the input was refused, and nothing has changed
}

// Apply changes a ledger for an input. now is its timestamp.
func Apply(l *Ledger, input Input, now time.Time) Effect {
	c := change{Ledger: l, now: now}
	input.apply(&c)
	return c.Effect
}

// change is one call of Apply. Its methods are the steps that transitions share.
type change struct {
	*Ledger
	Effect
	now time.Time
}

func (c *change) save(u Urgency) { c.Save = max(c.Save, u) }

// edit returns the entry of a table, which it adds if necessary. Each input must call it for the
// entries whose saved fields it changes, or [Encode] keeps their old text.
func (c *change) edit(name SinkTable, u Urgency) *Entry {
	c.save(u)
	if c.entries == nil {
		c.entries = map[SinkTable]*Entry{}
	}
	if c.entries[name] == nil {
		c.entries[name] = &Entry{SinkTable: name}
		c.byName = nil
	}
	c.entries[name].text = nil
	return c.entries[name]
}

func (c *change) setSink(name string, s Sink) {
	c.save(SaveNow)
	if c.sinks == nil {
		c.sinks = map[string]Sink{}
	}
	c.sinks[name] = s
}

// where yields the selected records. It looks at all, unlike ownWhere.
func (c *change) where(selected func(*Record) bool) iter.Seq[*Record] {
	return editRecords(c.records.byAge, selected)
}

// ownWhere yields the selected records of exactly this name.
func (c *change) ownWhere(table SinkTable, selected func(*Record) bool) iter.Seq[*Record] {
	return editRecords(c.records.byTable[table], selected)
}

func (c *change) own(table SinkTable) iter.Seq[*Record] {
	return c.ownWhere(table, func(*Record) bool { return true })
}

func (c *change) withCause(table SinkTable, cause event.DriftCause) iter.Seq[*Record] {
	return c.ownWhere(table, func(r *Record) bool { return r.Cause == cause })
}

func (c *change) hasRecords(table SinkTable) bool { return len(c.records.byTable[table]) > 0 }

func (c *change) find(table SinkTable, cause event.DriftCause) *Record {
	for r := range c.withCause(table, cause) {
		return r
	}
	return nil
}

func (c *change) deleteRecords(records iter.Seq[*Record]) {
	for _, r := range slices.Collect(records) {
		c.records.remove(r)
		c.save(SaveNow)
	}
}

// doubt adds the event at e.Last to the record of its table and cause.
func (c *change) doubt(e Record) {
	r := c.find(e.SinkTable, e.Cause)
	if r == nil && c.records.count >= maxRecords {
		e.Schema, e.Table = "", ""
		r = c.find(e.SinkTable, e.Cause)
	}
	if e.IsShared() {
		e.Needs = Scan
		e.Swapped = false // it must not exempt the deletes of other tables from their limit
	}
	if e.Definition != "" && (e.IsShared() || !c.hasRoomFor(e.Definition)) {
		e.Definition = ""
	}
	e.Detail = shorten(e.Detail)
	if r != nil {
		c.merge(r, &e)
		return
	}
	e.Since = e.Last
	c.records.add(e)
	c.Added = append(c.Added, e)
	c.save(SaveNow)
}

func (c *change) merge(r, e *Record) {
	was := *r
	earlier := e
	if e.Last.After(r.Last) {
		earlier = &was
		r.Last = e.Last
		r.Needs = e.Needs
		r.Detail = e.Detail
	}
	switch {
	case earlier.Needs != Scan || r.Needs == Scan:
	case r.IsShared():
		r.Needs = Scan
	default:
		c.setDue(r.SinkTable, earlier.Last)
	}
	switch {
	case r.Topics == "" || slices.Contains(strings.Fields(r.Topics), e.Topics):
	case e.Topics == "" || len(r.Topics) >= maxTopicsBytes:
		r.Topics = ""
	default:
		r.Topics += " " + e.Topics
	}
	for _, column := range e.Columns {
		if !slices.Contains(r.Columns, column) {
			r.Columns = append(slices.Clip(r.Columns), column)
		}
	}
	if r.Cause == event.DriftAlter && !(was.onlyAddsColumns() && e.onlyAddsColumns()) {
		r.Columns = nil
	}
	r.Definition, r.Requested = cmp.Or(e.Definition, r.Definition), r.Requested || e.Requested
	r.Swapped = r.Swapped && e.Swapped

	// Most events only repeat the last one, and cost no write.
	needsMore := r.Needs > was.Needs && (was.Needs == Nothing || c.dueOf(r.SinkTable).IsZero())
	saysMore := r.Topics != was.Topics || len(r.Columns) != len(was.Columns) || r.Definition != was.Definition || r.Requested != was.Requested
	movedAgain := r.Cause == event.DriftCluster && r.IsShared() && r.Detail != was.Detail
	if movedAgain {
		c.Added = append(c.Added, *r)
	}
	if needsMore || saysMore || movedAgain || r.Swapped != was.Swapped {
		c.save(SaveNow)
	}
}

func (c *change) hasRoomFor(definition string) bool {
	total := len(definition)
	for r := range c.records.all() {
		total += len(r.Definition)
	}
	return len(definition) <= maxDefinitionBytes && total <= maxDefinitionsBytes
}

func shorten(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxDetailBytes)], "")
}

func (l *Ledger) dueOf(table SinkTable) time.Time {
	if e := l.entries[table]; e != nil {
		return e.Due
	}
	return time.Time{}
}

// setDue asks for a scan that begins after a timestamp. A loaded entry stands for any timestamp up
// to the load, so only the first needs a write.
func (c *change) setDue(table SinkTable, at time.Time) {
	e := c.edit(table, Unchanged)
	if e.Due.IsZero() {
		c.save(SaveNow)
	}
	e.Due = later(e.Due, at)
}

// reopen asks for a scan that weighs all records of the table again.
func (c *change) reopen(table SinkTable) {
	c.setDue(table, c.now)
	for r := range c.own(table) {
		// A removal that was dealt with must not exempt later deletes from their limit.
		spent := !r.Approved && r.isRemoval()
		if r.Needs == Nothing && !spent {
			r.Needs = Scan
			c.save(SaveNow)
		}
	}
}

// void ends a table's proof, and with rescan asks for a new one.
func (c *change) void(table SinkTable, reason VoidReason, rescan bool) {
	c.edit(table, SaveNow).Void = Void{At: c.now, Reason: reason}
	if rescan {
		c.reopen(table)
		c.forgetFill(table.Sink)
	}
}

// voidUnlisted notes when the source first failed to list a table.
func (c *change) voidUnlisted(table SinkTable) {
	if !c.edit(table, Unchanged).isUnlisted() {
		c.void(table, voidUnlisted, true)
	}
}

// forgetFill makes sure that a mirror compares a table whose entry does not fit the document.
func (c *change) forgetFill(sink string) {
	if s := c.sinks[sink]; s.Filled != "" {
		s.Filled = ""
		c.setSink(sink, s)
	}
}

// resolve clears the events of some records that were read up to a timestamp. A record with later
// events remains, but its approval ends. One with unreachable keys stays as it is.
func (c *change) resolve(records iter.Seq[*Record], upTo time.Time) {
	for _, r := range slices.Collect(records) {
		switch {
		case r.isUnreachable():
		case !r.Last.After(upTo):
			c.records.remove(r)
			c.save(SaveNow)
		case !r.Since.After(upTo):
			r.Since = upTo
			r.Waiting = 0
			r.Approved = false
			c.forgetAddedColumns(r)
			c.save(SaveNow)
		}
	}
}

// isLate reports whether a result that began at a timestamp must be ignored, because a later scan or
// choice has already judged the table. Other results change only what is older than they are.
func (c *change) isLate(table SinkTable, began time.Time) bool {
	e := c.entries[table]
	return e != nil && e.Checked.After(began)
}

// settle clears all doubts about a table up to a timestamp, and its obstacle.
func (c *change) settle(table SinkTable, upTo time.Time) {
	c.resolve(c.own(table), upTo)
	e := c.edit(table, SaveLater)
	e.unblock()
	c.scanned(e, upTo)
	if e.worsened.After(upTo) { // only the obstacle stood for those keys
		c.setDue(table, e.worsened)
	}
}

// settleScan is settle for a scan that left no difference. It also clears the later cascades that
// were repaired meanwhile.
func (c *change) settleScan(table SinkTable, began time.Time) {
	c.settle(table, began)
	if e := c.entries[table]; began.After(e.NewRule) {
		e.NewRule = time.Time{}
	}
	if c.dueOf(table).IsZero() {
		c.deleteRecords(c.ownWhere(table, func(r *Record) bool { return r.Needs == Nothing && !r.isUnreachable() }))
	}
	c.keepUnreachable(table, began)
}

// scanned notes that the table was looked at as a whole, as it was at a timestamp.
func (c *change) scanned(e *Entry, began time.Time) {
	e.Checked = later(e.Checked, began)
	if !e.Due.After(began) {
		e.Due = time.Time{}
	}
	if !e.Void.At.After(began) {
		e.Void = Void{}
	}
	if !e.Unsearched.After(began) {
		e.Unsearched = time.Time{}
	}
	if e.Partial.Last.After(began) {
		e.Partial.Since = later(e.Partial.Since, began)
	} else {
		e.Partial = PartialRows{}
	}
}

// block gives a table an obstacle. Its records remain, but the events up to a timestamp need no
// further scan. The first record has the deletes that wait.
func (c *change) block(table SinkTable, upTo time.Time, v Verdict, waiting int64) {
	before := c.Of(table, "")
	e := c.edit(table, SaveNow)
	e.Problem = shorten(v.Problem)
	e.Obstacle = v.Obstacle
	e.Blocked = v.Blocked
	e.Fix = v.Fix
	e.Basis = v.Basis
	c.scanned(e, upTo)

	// An approval that came too late for this comparison stays, but must not cover more keys.
	tooLate := before.Approved() && before.NeedsScanAfter(upTo)
	covered := waiting > 0 && (waiting <= before.Waiting() || before.Waiting() == 0)
	approved := tooLate && covered
	for r := range c.own(table) {
		r.Waiting, r.Approved = waiting, approved
		waiting, approved = 0, false
		if !r.Last.After(upTo) {
			r.Needs = Nothing
		}
	}
	if v.Obstacle != before.Obstacle && len(before.Records) > 0 {
		c.Blocked = append(c.Blocked, table)
	}
}

// explain makes sure that a table which differs has records of its own. It copies those for
// several tables, or else adds e.
func (c *change) explain(t *Table, e Record) {
	e.SinkTable, e.Needs = t.SinkTable, Scan
	for _, r := range t.Records {
		if r.IsShared() {
			c.doubt(Record{SinkTable: t.SinkTable, Cause: r.Cause, Detail: e.Detail, Last: e.Last, Needs: Scan, Columns: r.Columns, Requested: r.Requested})
		}
	}
	if !t.ExplainsDifferences() {
		c.doubt(e)
	}
}

// Forgotten deletes all that is known about a sink.
type Forgotten struct{ Sink string }

func (f Forgotten) apply(c *change) {
	c.deleteRecords(c.where(func(r *Record) bool { return r.Sink == f.Sink }))
	c.resolveOutboxes(func(t SinkTable) bool { return t.Sink == f.Sink }, c.now)
	c.deleteHeldBack(func(h HeldBack) bool { return h.Sink == f.Sink })
	before := len(c.entries) + len(c.sinks)
	maps.DeleteFunc(c.entries, func(t SinkTable, _ *Entry) bool { return t.Sink == f.Sink })
	delete(c.sinks, f.Sink)
	delete(c.listed, f.Sink)
	delete(c.selectors, f.Sink)
	if len(c.entries)+len(c.sinks) < before {
		c.save(SaveNow)
	}
}
