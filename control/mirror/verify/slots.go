package verify

import (
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
)

// fillSlot puts a message in its slot. For the tables that it does not belong to, a
// delete removes their message, and an upsert replaces one that has no row.
func (c *keyJudge) fillSlot(g *keyGroup, m *entry) {
	// An update of the key ends the old key in every partition, also in one that is read after its own.
	for _, other := range g.slots {
		if m.keyBytes == 0 {
			other.flags |= flagSuperseded
		} else if other.keyBytes == 0 && other.follows(m) {
			m.flags |= flagSuperseded
		}
	}
	if i := slices.IndexFunc(g.slots, m.sharesSlot); i >= 0 {
		g.slots[i] = m
	} else {
		g.slots = append(g.slots, m)
	}
	for _, h := range g.histories {
		belongs := !m.is(flagTombstone) && (m.table == anyTable || m.table == h.table.id)
		uses := slices.ContainsFunc(h.last, m.sharesSlot) || h.row != nil && h.row.sharesSlot(m)
		if !belongs && uses && (m.is(flagDeleted) || h.row == nil) {
			h.displaced = h.displaced || h.isDisplacedBy(m)
			gone := *m
			gone.table = h.table.id
			gone.snapshot = 0
			gone.flags = m.flags&^flagTombstone | flagDeleted
			c.apply(h, &gone)
		}
	}
}

// isDisplacedBy reports whether another table's message replaces one that no delete has followed.
func (h *history) isDisplacedBy(m *entry) bool {
	isLive := func(last *entry) bool {
		truncated := h.table.truncations[phaseEarlier].follows(last) || h.table.truncations[phaseLater].follows(last)
		return last.sharesSlot(m) && !last.is(flagDeleted) && !truncated
	}
	return h.row == nil && !m.is(flagTombstone) && slices.ContainsFunc(h.last, isLive)
}

// judgeSharedSlots corrects the result if a gone row's message hides another table's
// row. Deleting that key would delete the live row, so the row is republished instead.
func (g *keyGroup) judgeSharedSlots(h *history) {
	hides := func(gone, live *history) bool {
		m := gone.latest()
		return gone.row == nil && live.row != nil && m != nil && !m.is(flagDeleted) && live.row.sharesSlot(m)
	}
	for _, other := range g.histories {
		if hides(h, other) {
			h.best = policy.Equal
		} else if hides(other, h) && !h.touched && other.latest().table != anyTable {
			h.best = policy.OtherValues
		}
	}
}

// settleSlots counts the live messages and lingering deletes that no change of a row will ever
// replace. The histories have judged all others.
func (c *keyJudge) settleSlots(g *keyGroup) error {
	for _, m := range g.slots {
		wasLive := !m.is(flagDeleted|flagSuperseded) && m.phase != phaseLater
		lingers := c.lingers(m)
		if !(wasLive || lingers) || m.table == otherTable || g.hasJudged(m) {
			continue
		}
		t := c.tableOf(m)
		truncated := t.truncations[phaseEarlier].follows(m) || t.truncations[phaseLater].follows(m)
		mayBeForeign := m.is(flagUnreadable) && (c.topic.partial || !m.is(flagOwn))
		if truncated || mayBeForeign {
			continue
		}
		h := &history{table: t}
		if i := slices.IndexFunc(g.histories, func(h *history) bool { return h.table == t }); i >= 0 {
			h = g.histories[i]
		}
		d := difference{mismatch: otherBytes, rowKnown: true}
		d.AlreadyDeleted = lingers
		d.RowElsewhere = h.row != nil && h.row.partition >= 0 && h.row.partition != m.partition
		switch {
		case !t.hasKeyLike(m):
			d.mismatch, d.rowKnown = otherFields, t.keyForms[m.keyNames] != otherColumns
			if !d.rowKnown {
				h = &history{table: t} // a row with the same values is a coincidence
			}
		case h.touched && (h.row == nil || h.row.keyBytes == m.keyBytes):
			continue // the row may be moving
		case lingers && h.row == nil && t.hasEarlierDates(m):
			d.mismatch, d.rowKnown = otherDates, false
		case d.RowElsewhere && h.row.keyBytes == m.keyBytes && c.env.sink.KeyChange == "update":
			continue // that setting leaves it
		case d.RowElsewhere, slices.ContainsFunc(g.slots, func(other *entry) bool { return other != m && other.keyBytes == m.keyBytes }):
			d.mismatch = otherPartition
		}
		if err := c.countRemoval(h, m, d); err != nil {
			return err
		}
	}
	return nil
}

// hasJudged reports whether a message is in the slot of a row, or is the last and live one of a key without a row.
func (g *keyGroup) hasJudged(m *entry) bool {
	return slices.ContainsFunc(g.histories, func(h *history) bool {
		if h.row != nil {
			return h.row.sharesSlot(m)
		}
		return h.latest() == m && !m.is(flagDeleted)
	})
}

// tableOf returns the table of a message, or for anyTable one that could have it.
func (c *topicReader) tableOf(m *entry) *table {
	if m.table != anyTable {
		return c.selection.tables[m.table]
	}
	return c.topic.tables[max(0, slices.IndexFunc(c.topic.tables, func(t *table) bool { return t.hasKeyLike(m) }))]
}
