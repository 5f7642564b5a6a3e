package event

import (
	"slices"
	"uuid"
)

// Errant lists the MySQL transactions that a replica wrote by itself, and that another server need
// not have. A position includes such a GTID only on a server that has that very transaction.
// [Position.Forgive] keeps it so. An Errant is immutable.
type Errant struct {
	// Harmless were read, and changed no captured row or definition. Only the last unbroken range
	// of each server is kept, so that the set does not grow.
	Harmless GTIDSet `json:"harmless,omitzero"`

	// Unread may have changed anything, but were committed by Since, in Unix microseconds. They
	// precede the first start or a change of the captured tables, or an operator has accepted them.
	Unread GTIDSet `json:"unread,omitzero"`
	Since  int64   `json:"since,omitempty"`

	// Omitted were taken out of the position, because a server lacked them. One that is in the
	// position again was sent by that server, and counts as published.
	Omitted GTIDSet `json:"omitted,omitzero"`

	// Before replaces Fingerprint.Last on another server, if that is errant.
	Before Stamp `json:"before,omitzero"`
}

// Copy returns a copy of e, which may be nil. Its sets must be replaced, not modified.
func (e *Errant) Copy() *Errant {
	if e == nil {
		return new(Errant)
	}
	return new(*e)
}

// Forgiven returns the GTIDs of the position that another server need not have. e may be nil.
func (e *Errant) Forgiven() GTIDSet {
	if e == nil {
		return GTIDSet{}
	}
	return e.Harmless.Union(e.Unread).Subtract(e.Omitted)
}

// NoteHarmless records a transaction with Evidence.Harmless. [Position.Advance] calls it.
func (f *Fingerprint) NoteHarmless(g GTID) {
	e := f.Errant.Copy()
	if last := f.Last.GTID; !f.Last.IsZero() && !e.Harmless.Contains(last) && !e.Unread.Contains(last) {
		e.Before = f.Elsewhere().Last
	}
	e.Harmless = e.Harmless.Clone()
	if i, found := e.Harmless.find(g.SID, g.Tag); found && e.Harmless.mysql[i].end() < g.Seq {
		e.Harmless.mysql = slices.Delete(e.Harmless.mysql, i, i+1)
	}
	e.Harmless.Add(g)
	f.Errant = e
}

// Forgive prepares p for another server, which has these of its errant transactions. It omits
// the others, and takes back the omitted ones that the server has.
func (p *Position) Forgive(has GTIDSet) {
	f := &p.Fingerprint
	forgiven := f.Errant.Forgiven()
	lacking := forgiven.Subtract(has)
	rest := p.GTIDs.Subtract(lacking)
	if f.Errant == nil || rest.IsEmpty() { // an empty set is not a position
		return
	}
	e := f.Errant.Copy()
	regained := e.Omitted.Intersect(has).Subtract(p.GTIDs)
	e.Omitted = e.Omitted.Union(lacking).Subtract(regained)
	// I15: the server may have an empty transaction in its place, which proves nothing.
	last := f.Last.GTID
	replaceable := forgiven.Contains(last) && !e.Before.IsZero()
	if !last.IsZero() && (lacking.Contains(last) || replaceable) {
		f.Last = e.Before
	}
	p.GTIDs = rest.Union(regained)
	f.Errant = e
}

// From returns the transactions that originated on the MySQL server with that UUID.
func (s GTIDSet) From(server string) GTIDSet {
	own := s.Clone().mysql
	return GTIDSet{mysql: slices.DeleteFunc(own, func(m sidSet) bool { return uuid.UUID(m.sid).String() != server })}
}
