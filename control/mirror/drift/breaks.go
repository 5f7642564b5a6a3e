package drift

import (
	"cmp"
	"time"
)

// Break is the last incident after which a sink's stream did not simply continue. No proof from
// before it holds.
type Break struct {
	At     time.Time `json:"at"`
	Reason string    `json:"reason"`

	// Round is the break for which tables are being compared, or zero once all have been. A later
	// break waits for the end of the round, so that repeated ones cannot starve the last tables.
	Round time.Time `json:"round,omitzero"`
}

// Broken voids all proofs of a sink, and has each of its tables compared once.
type Broken struct {
	Sink   string // "" means all
	Reason string
}

func (in Broken) apply(c *change) {
	known := map[string]bool{}
	for name := range c.sinks {
		known[name] = true
	}
	for name := range c.entries { // release 0.3 may have saved only these
		known[name.Sink] = true
	}
	for name := range known {
		if in.Sink != "" && in.Sink != name {
			continue
		}
		s := c.sinks[name]
		s.Break = Break{At: c.now, Reason: shorten(in.Reason), Round: cmp.Or(s.Break.Round, c.now)}
		c.setSink(name, s)
		c.Broken = append(c.Broken, name)
		c.Relist = true
	}
}

// ServerObserved gives the source server that a sink's changes come from. A proof belongs to one
// server, because replication does not make the rows of two equal.
type ServerObserved struct {
	Sink   string
	Server string // see event.Position.ServerUUID; "" if unknown
}

func (in ServerObserved) apply(c *change) {
	s := c.sinks[in.Sink]
	former := s.Server
	if in.Server == "" || in.Server == former {
		return
	}
	s.Server = in.Server
	c.setSink(in.Sink, s)
	if former != "" {
		Broken{Sink: in.Sink, Reason: "the source server changed"}.apply(c)
	}
}

// isBrokenSince reports whether the sink's stream has had a break after a timestamp.
func (t *Table) isBrokenSince(at time.Time) bool { return t.All.Break.At.After(at) }

// awaitsRound reports whether the current round has yet to compare the table.
func (t *Table) awaitsRound() bool { return t.All.Break.Round.After(t.Checked) }

// awaitsNextRound reports whether the table has had its turn, and there was another break since.
func (t *Table) awaitsNextRound() bool {
	return !t.All.Break.Round.IsZero() && !t.awaitsRound() && t.isBrokenSince(t.Checked)
}

// finishRound begins the round for the latest break, or ends that one.
func (in Swept) finishRound(c *change) {
	s := c.sinks[in.Sink]
	if s.Break.Round.IsZero() {
		return
	}
	if c.listed[in.Sink].began.Before(s.Break.Round) { // another server may have other tables
		c.Relist = true
		return
	}
	isLast := s.Break.Round.Equal(s.Break.At)
	remains := func(t *Table) bool {
		postponed := !isLast && t.RetryAt.After(c.now) // a locked table must not hold up the next round
		return t.awaitsRound() && !t.PreventsWork() && !postponed
	}
	if !in.none(c, remains) {
		return
	}
	s.Break.Round = s.Break.At
	if isLast {
		s.Break.Round = time.Time{}
	}
	c.setSink(in.Sink, s)
}
