package verify

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/verify/message"
)

// slot is one key as the broker sees it: some bytes in one partition. A keyGroup has
// several after a migration, and tables that share a topic can share one.
type slot struct {
	last    *entry
	foreign bool // some message is not provably this sink's
}

func (g *keyGroup) slotOf(m *entry) *slot {
	i := slices.IndexFunc(g.slots, func(s slot) bool { return s.last.sharesSlot(m) })
	if i < 0 {
		i, g.slots = len(g.slots), append(g.slots, slot{last: m})
	}
	return &g.slots[i]
}

// fillSlot puts a message in its slot. For the tables that it does not belong to, a
// delete removes their message, and an upsert replaces one that has no row.
func (c *comparison) fillSlot(g *keyGroup, m *entry) {
	for i := 0; m.keyBytes == 0 && i < len(g.slots); i++ {
		g.slots[i].last.flags |= flagSuperseded
	}
	s := g.slotOf(m)
	s.last, s.foreign = m, s.foreign || !m.is(flagOwn)
	for _, h := range g.histories {
		belongs := !m.is(flagTombstone) && (m.table == anyTable || m.table == h.table.id)
		uses := slices.ContainsFunc(h.last, m.sharesSlot) || h.row != nil && h.row.sharesSlot(m)
		if !belongs && uses && (m.is(flagDeleted) || h.row == nil) {
			gone := *m
			gone.table, gone.snapshot, gone.flags = h.table.id, 0, m.flags&^flagTombstone|flagDeleted
			c.apply(h, &gone)
		}
	}
}

// judgeSharedSlots corrects the verdict if a gone row's message hides another table's
// row. Deleting that key would delete the live row, so the row is republished instead.
func (g *keyGroup) judgeSharedSlots(h *history) {
	hides := func(gone, live *history) bool {
		m := gone.latest()
		return gone.row == nil && live.row != nil && m != nil && !m.is(flagDeleted) && live.row.sharesSlot(m)
	}
	for _, other := range g.histories {
		if hides(h, other) {
			h.best = equal
		} else if hides(other, h) && !h.touched && other.latest().table != anyTable {
			h.best = valuesDiffer
		}
	}
}

// settleSlots counts the live messages of this sink that no change of a row will ever
// replace. The histories have judged all others.
func (c *comparison) settleSlots(g *keyGroup) error {
	for _, s := range g.slots {
		m := s.last
		if s.foreign || m.is(flagDeleted|flagSuperseded) || m.table == otherTable || m.phase == phaseLater ||
			slices.ContainsFunc(g.histories, func(h *history) bool { return h.row != nil && h.row.sharesSlot(m) || h.row == nil && h.latest() == m }) {
			continue
		}
		t := c.tableOf(m)
		if t.truncations[phaseEarlier].follows(m) || t.truncations[phaseLater].follows(m) || m.is(flagUnreadable) && c.topic.partial {
			continue
		}
		h := &history{table: t}
		if i := slices.IndexFunc(g.histories, func(h *history) bool { return h.table == t }); i >= 0 {
			h = g.histories[i]
		}
		v := outdatedKey
		switch moved := h.row != nil && h.row.partition >= 0 && h.row.partition != m.partition; {
		case !t.hasKeyLike(m):
			v = otherKeyFields
		case h.touched && (h.row == nil || h.row.keyBytes == m.keyBytes):
			continue // the row may be moving
		case moved && h.row.keyBytes == m.keyBytes && c.sink.KeyChange == "update":
			continue // that setting leaves it
		case moved:
			v = movedKey
		}
		if err := c.countStored(h, m, v); err != nil {
			return err
		}
	}
	return nil
}

func (c *comparison) tableOf(m *entry) *table {
	if m.table != anyTable {
		return c.tables[m.table]
	}
	return c.topic.tables[max(0, slices.IndexFunc(c.topic.tables, func(t *table) bool { return t.hasKeyLike(m) }))]
}

// keepKey adds what a tombstone for a message needs.
func (c *comparison) keepKey(m *entry, key *message.Key, stored []byte) {
	if !m.is(flagOwn) {
		return
	}
	if c.tableOf(m).mayProtect(key) {
		m.flags |= flagProtected
	} else if c.opts.DeleteExtra && len(stored)+snapshot.TombstoneOverhead <= snapshot.MaxRepairBytes {
		m.stored = stored
	}
}

// mayProtect reports whether column rules may hide a part of a key.
func (t *table) mayProtect(key *message.Key) bool {
	if !t.hides {
		return false
	}
	named := false
	for _, f := range key.Fields {
		name := string(f.Name)
		if name == "" || name == t.layout.KeyField {
			continue
		}
		truncated := slices.ContainsFunc(t.layout.Value.Columns, func(c event.Column) bool { return c.TruncatedTo > 0 && strings.EqualFold(c.Name, name) })
		if named = true; truncated || !slices.ContainsFunc(t.revealed, func(field string) bool { return strings.EqualFold(field, name) }) {
			return true
		}
	}
	return !named
}
