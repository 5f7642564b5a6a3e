package drift

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/event"
)

// maxHeldBack bounds the held-back tables of a ledger (I9). Further ones are only logged, unless
// they have rows and can take the place of an empty one.
const maxHeldBack = 1000

// HeldBack says that a sink does not publish a captured table, because of the table that it was
// made from. No repair applies, so a ledger keeps these records apart from all others. One lasts
// until an input without a Reason says that the table is released, excluded or gone.
//
// If a table is dropped with rows, those were never published and no longer can be. Only an operator ends that record.
type HeldBack struct {
	SinkTable
	Reason   string    `json:"reason"`
	Fix      string    `json:"fix"`
	Since    time.Time `json:"since"`
	Columns  []string  `json:"columns,omitempty"` // of the table, if the schema history lacks them
	Original string    `json:"original,omitempty"`
	HasRows  bool      `json:"has_rows,omitempty"` // it has had some, or may have
	Dropped  bool      `json:"dropped,omitempty"`
}

func (in HeldBack) apply(c *change) {
	i := slices.IndexFunc(c.heldBack, func(h HeldBack) bool { return h.SinkTable == in.SinkTable })
	if i < 0 {
		in.add(c)
		return
	}
	old := c.heldBack[i]
	in.HasRows = in.HasRows || old.HasRows
	in.Since = old.Since
	sameText := in.Reason == old.Reason && in.Fix == old.Fix
	switch {
	case in.Reason == "" && old.Dropped:
		return
	case in.Reason == "" && in.Dropped && in.HasRows:
		c.heldBack[i].Dropped = true
	case in.Reason == "":
		c.heldBack = slices.Delete(c.heldBack, i, i+1)
	case sameText && in.HasRows == old.HasRows && !old.Dropped:
		return
	default:
		c.heldBack[i] = in
	}
	c.save(SaveNow)
}

func (in HeldBack) add(c *change) {
	if in.Reason == "" {
		return
	}
	in.Since = c.now
	c.Held = append(c.Held, in)
	if in.HasRows && len(c.heldBack) >= maxHeldBack {
		if i := slices.IndexFunc(c.heldBack, func(h HeldBack) bool { return !h.HasRows }); i >= 0 {
			c.heldBack = slices.Delete(c.heldBack, i, i+1)
		}
	}
	if len(c.heldBack) < maxHeldBack {
		c.heldBack = append(c.heldBack, in)
	}
	c.save(SaveNow)
}

func (c *change) deleteHeldBack(selected func(HeldBack) bool) {
	before := len(c.heldBack)
	c.heldBack = slices.DeleteFunc(c.heldBack, selected)
	if len(c.heldBack) < before {
		c.save(SaveNow)
	}
}

// HeldBack returns the records of a sink's held-back tables, or for "" of all, oldest first.
func (l *Ledger) HeldBack(sink string) []HeldBack {
	return slices.DeleteFunc(slices.Clone(l.heldBack), func(h HeldBack) bool { return sink != "" && h.Sink != sink })
}

// HeldBack describes the record of a held-back table.
func (w Describer) HeldBack(h HeldBack) admin.Drift {
	d := admin.Drift{
		Table: h.Name(), Cause: string(event.DriftHeldBack), Detail: h.Reason, Since: h.Since, Last: h.Since, Fix: h.Fix,
		Original: h.Original, HasRows: h.HasRows, Dropped: h.Dropped,
	}
	if h.Dropped {
		d.Detail = "it was dropped, and its rows were never published: " + h.Reason
		d.Fix = w.choice(h.SinkTable, Acknowledge)
	}
	return d
}

// HeldBackRows says that a query has found rows in a held-back table, or could not read it.
type HeldBackRows struct{ Table SinkTable }

func (in HeldBackRows) apply(c *change) {
	i := slices.IndexFunc(c.heldBack, func(h HeldBack) bool { return h.SinkTable == in.Table })
	if i >= 0 && !c.heldBack[i].HasRows {
		c.heldBack[i].HasRows = true
		c.save(SaveNow)
	}
}
