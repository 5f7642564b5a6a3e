package verify

import (
	"context"
	"slices"
)

// keyGroup collects the entries of one message key. Tables that share a topic
// may share keys, so each has its own history.
type keyGroup struct {
	key       keyDigest
	histories []*history
	slots     []slot
}

// history is what is known about one key of one table. Its size does not depend
// on the number of messages.
type history struct {
	table   *table
	row     *entry   // nil if the scan found none
	last    []*entry // the last message in each slot
	shared  bool     // the messages may belong to several rows
	foreign bool     // some message is not provably this sink's
	recheck bool
	resent  bool // a repair republishes the row

	touched bool    // messages arrived during the scan
	best    verdict // if touched, of all states that the scan can have seen
}

func (g *keyGroup) of(t *table) *history {
	for _, h := range g.histories {
		if h.table == t {
			return h
		}
	}
	g.histories = append(g.histories, &history{table: t})
	return g.histories[len(g.histories)-1]
}

// extend adds a key's next entry: first its rows, then its messages in order.
func (c *comparison) extend(g *keyGroup, e *entry) {
	if e.phase != phaseRow {
		c.fillSlot(g, e)
	}
	switch {
	case e.table == otherTable || e.is(flagTombstone):
		return
	case e.table == anyTable:
		if len(g.histories) == 0 {
			if i := slices.IndexFunc(c.topic.tables, func(t *table) bool { return t.hasKeyLike(e) }); i >= 0 {
				g.of(c.topic.tables[i])
			}
		}
		for _, h := range g.histories {
			h.shared = h.shared || c.topic.anonymous && len(g.histories) > 1
			c.apply(h, e)
		}
		return
	}
	switch t := c.tables[e.table]; {
	case !t.hasKeyLike(e):
		t.rekeyed = t.rekeyed || e.is(flagOwn) || e.sequence > 0
	case e.phase == phaseRow:
		h := g.of(t)
		h.row, h.shared = e, h.row != nil && !t.keyIsUnique()
	default:
		c.apply(g.of(t), e)
	}
}

// hasKeyLike reports whether e's key has the fields of the table's current key.
func (t *table) hasKeyLike(e *entry) bool { return t.keyNames == 0 || t.keyNames == e.keyNames }

func (c *comparison) apply(h *history, m *entry) {
	if m.phase == phaseLater {
		if !h.touched {
			h.touched, h.best = true, c.judge(h, h.latest(), nil)
		}
		h.best = min(h.best, c.judge(h, m, nil))
	}
	h.recheck, h.foreign = h.recheck || m.is(flagRecheck), h.foreign || !m.is(flagOwn)
	if i := slices.IndexFunc(h.last, m.sharesSlot); i >= 0 {
		h.last[i] = m
	} else {
		h.last = append(h.last, m)
	}
	h.table.observe(h.row, m)
}

// latest returns the key's last message, or nil. A key is in several slots after its
// form, its partition column or the partition count has changed.
func (h *history) latest() (latest *entry) {
	for _, m := range h.last {
		// Send times do not order partitions reliably, but a row's last message is
		// normally in its current partition.
		if m.sequence == 0 && h.row != nil && m.partition == h.row.partition && m.keyBytes == h.row.keyBytes {
			return m
		}
		// The two halves of a move have the same sequence.
		if latest == nil || m.follows(latest) || !latest.follows(m) && latest.is(flagDeleted) {
			latest = m
		}
	}
	return latest
}

// follows orders messages of different partitions. e may be nil.
func (e *entry) follows(other *entry) bool {
	if e != nil && e.sequence > 0 && other.sequence > 0 {
		return e.sequence > other.sequence
	}
	return e != nil && e.time > other.time
}

// judge compares the key's row with a message. Both may be absent. differing, if
// not nil, receives the names of the columns that are not equal.
func (c *comparison) judge(h *history, m *entry, differing *[]string) verdict {
	gone := m == nil || m.is(flagDeleted) || h.table.truncations[phaseEarlier].follows(m)
	switch {
	case h.row == nil && (gone || h.table.truncations[phaseLater].follows(m)):
		return equal
	case h.row == nil:
		return noRow
	case m == nil:
		return noMessage
	case gone:
		return deletedInTopic
	case m.is(flagOversized):
		return oversized
	case m.is(flagUnreadable):
		return unreadable
	}
	return c.judgeColumns(h, m, differing)
}

func (c *comparison) judgeColumns(h *history, m *entry, differing *[]string) verdict {
	result, common := equal, 0
	for i := range h.row.columns.len() {
		column, want := h.row.columns.at(i)
		got, found := m.columns.find(column, i)
		if found {
			common++
		}
		if got == want {
			continue
		}
		// Where NULLs are omitted, an absent column is NULL if it existed at the time.
		since := h.table.columnSince[column]
		added := !found && (since == 0 || m.sequence < since)
		if unmasked, ok := h.row.unmasked.find(column, i); added || ok && got == unmasked {
			result = max(result, olderColumns)
			continue
		}
		if result = valuesDiffer; differing != nil {
			*differing = append(*differing, c.digester.columns[column].name)
		}
	}
	switch {
	case common == 0:
		return unreadable
	case common < m.columns.len():
		return max(result, olderColumns)
	}
	return result
}

// settle records the verdicts of a complete group.
func (c *comparison) settle(ctx context.Context, g *keyGroup) error {
	for _, h := range g.histories {
		if c.rechecking && !h.recheck {
			continue
		}
		if !h.touched {
			h.best = c.judge(h, h.latest(), nil)
			h.table.sharesKeys = h.table.sharesKeys || h.shared
		}
		g.judgeSharedSlots(h)
		var err error
		if h.touched && h.best.differs() && !c.rechecking {
			err = c.postpone(h)
		} else {
			err = c.count(h, c.qualify(ctx, g, h))
		}
		if err != nil {
			return err
		}
	}
	if c.rechecking {
		return nil
	}
	return c.settleSlots(g)
}

// postpone keeps a key for the second scan, because a message that followed the
// read may have removed the difference.
func (c *comparison) postpone(h *history) error {
	h.table.unsettled = true
	for _, last := range h.last {
		m := *last
		if m.phase, m.flags = phaseEarlier, m.flags|flagRecheck; h.foreign {
			m.flags &^= flagOwn
		}
		if err := c.add(&m); err != nil {
			return err
		}
	}
	return nil
}

// qualify turns a difference into unknown if the evidence is incomplete, and
// decides whether an extra key may be deleted.
func (c *comparison) qualify(ctx context.Context, g *keyGroup, h *history) verdict {
	switch {
	case !h.best.differs():
		return h.best
	case h.touched:
		return changing
	case slices.ContainsFunc(c.partitions, func(p *partition) bool { return p.Overtaken }):
		return expired
	case h.best != noRow:
		return h.best
	case h.foreign || g.slotOf(h.latest()).foreign:
		return foreignKey
	case c.opts.DeleteExtra:
		return c.rehearseDelete(ctx, h)
	}
	return noRow
}
