package recovery

import (
	"slices"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// required returns the transactions of s that a new server must have.
func (p *planner) required(s *subscription) event.GTIDSet {
	return p.progressOf(s).touched().Subtract(s.Record.Cursor.Position.Fingerprint.Errant.Forgiven())
}

// forgiven returns s with the errant transactions that the current server has, according to the
// answer to Holds. It leaves the saved state alone.
func (p *planner) forgiven(s *subscription) *subscription {
	if !p.elsewhere(s.Record.Cursor.Position) || byFile(s) {
		return s
	}
	moved := *s
	moved.Record = s.Record.Clone()
	c := &moved.Record.Cursor
	before := c.Position.Fingerprint.Errant.Forgiven()
	c.Position.Forgive(before.Subtract(p.facts.Omitted).Union(p.facts.Regained))
	omitted := before.Subtract(c.Position.Fingerprint.Errant.Forgiven())
	if !c.Open.IsZero() && omitted.Contains(c.Open) {
		c.Progress = 0
	}
	if c.Done != nil {
		parts := slices.DeleteFunc(slices.Clone(c.Done.Parts), func(part event.Part) bool { return omitted.Contains(part.GTID) })
		c.Done = &event.Done{GTIDs: c.Done.GTIDs.Subtract(omitted), Parts: parts}
	}
	// A cursor that had not come to a harmless transaction must also be able to return after its purge.
	for _, other := range p.all((*subscription).HasPosition) {
		harmless := other.Record.Cursor.Position.Fingerprint.Errant.Copy().Harmless
		if unread := harmless.Subtract(p.facts.End.GTIDs).Subtract(p.progressOf(&moved).touched()); !unread.IsEmpty() {
			e := c.Position.Fingerprint.Errant.Copy()
			e.Harmless = e.Harmless.Union(unread)
			e.Omitted = e.Omitted.Union(unread)
			c.Position.Fingerprint.Errant = e
		}
	}
	return &moved
}

// withoutErrant returns s without the errant transactions that the current server lacks. Unlike
// forgiven, it needs no answer to Holds, and so takes none back. It leaves the saved state alone.
func (p *planner) withoutErrant(s *subscription) *subscription {
	if !p.elsewhere(s.Record.Cursor.Position) {
		return s
	}
	moved := *s
	moved.Record = s.Record.Clone()
	at := &moved.Record.Cursor.Position
	at.Forgive(at.GTIDs.Intersect(p.facts.End.GTIDs))
	return &moved
}

// omittedOf returns what a cursor still knows after it was moved by hand. Its new GTIDs count as
// published, but it must be able to return to a server whose transactions it has omitted.
func omittedOf(at event.Position) *event.Errant {
	e := at.Fingerprint.Errant.Copy()
	if e.Omitted.IsEmpty() {
		return nil
	}
	e.Harmless = e.Harmless.Intersect(e.Omitted)
	e.Unread = e.Unread.Intersect(e.Omitted)
	e.Before = event.Stamp{}
	return e
}

// forgiveUnread lets another server lack these transactions of a position, whatever they have changed.
func (p *planner) forgiveUnread(at *event.Position, set event.GTIDSet) {
	e := at.Fingerprint.Errant.Copy()
	e.Unread = e.Unread.Union(set)
	e.Since = max(e.Since, p.facts.Now.UnixMicro())
	at.Fingerprint.Errant = e
}

// continueWithout offers to forgive the transactions that a new MySQL server lacks. The cursors
// do not move yet. An ordinary failover follows, with all its checks.
func (c *chooser) continueWithout() (offered bool) {
	p, end := c.p, c.p.facts.End
	w := Write{Message: "continuing without the transactions that the new server lacks; sinks without auto_repair may differ from their tables", DiscardParentKeys: true}
	w.Drift = driftOf(c.subs, event.DriftLostPosition, "the new source server lacks transactions of the former one")
	for _, s := range c.subs {
		if end == nil || !end.GTIDs.IsMySQL() || s.Err != nil || !s.HasPosition() || !p.elsewhere(s.Record.Cursor.Position) {
			continue
		}
		r := s.Record.Clone()
		at := &r.Cursor.Position
		lacking := p.required(s).Subtract(end.GTIDs)
		if lacking.IsEmpty() || at.GTIDs.Intersect(end.GTIDs).IsEmpty() {
			continue
		}
		p.forgiveUnread(at, lacking)
		at.Fingerprint.Errant.Omitted = at.Fingerprint.Errant.Omitted.Subtract(lacking)
		w.addCursor(s.ID, r)
	}
	if len(w.Cursors) == 0 || c.failure.Code != errcode.SourcePositionLost {
		return false
	}
	// If the server lacks a primary's last transactions, only a snapshot restores the rows that they changed.
	choice := Choice{Write: w, Exclusive: true, Unadvised: c.failure.Cure != errcode.Continue}
	c.add(choice, Continue, "continue on the new server, which skips nothing; the topics keep what the missing transactions have published"+c.afterGap(c.subs), admin.Effect{})
	return true
}

// SkipsErrant reports whether a destination continues by itself after err, which says that a new
// server has purged only its own transactions. Column rules forbid that, because those may have been renames.
func SkipsErrant(d *config.Destination, err error) bool {
	return errcode.CureOf(err) == errcode.Earliest && !factory.HasColumnRules(d)
}

// skipErrant adds the purged transactions to the cursors of subs, whatever on_lost_position says.
func (p *planner) skipErrant(subs []*subscription, why error) Step {
	if step := p.askEnds(why); step != nil {
		return step
	}
	w := p.resume(resumption{choice: FromEarliest, subs: subs, to: p.target(FromEarliest), code: errcode.SourceBinlogPurged, omits: true})
	w.Message = "continuing without the new source server's own purged transactions"
	w.Drift.Detail = "the new source server has purged transactions of its own"
	return w
}
