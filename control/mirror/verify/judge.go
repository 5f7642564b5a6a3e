package verify

import (
	"bytes"
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
)

// keyJudge finds the differences among the detailed entries of one key after another.
type keyJudge struct {
	*topicReader
	keep       func(*entry) error // for the second scan
	rechecking bool               // only keys with flagRecheck are judged

	// For rehearseDelete.
	deletes *previews // nil until a round of judging needs it
	deleted event.Event
}

// keyGroup collects the entries of one message key. Tables that share a topic
// may share keys, so each has its own history.
type keyGroup struct {
	key       keyDigest
	histories []*history
	slots     []*entry // the last message for each key as the broker sees it: some bytes in one partition

	// Most keys have only a few entries, which then need no allocation.
	reusable [8]decodedEntry
	used     int
}

type decodedEntry struct {
	entry
	record []byte
}

// reset starts the next key. It invalidates the entries and histories of the previous one.
func (g *keyGroup) reset(key keyDigest) {
	g.key, g.histories, g.slots, g.used = key, g.histories[:0], g.slots[:0], 0
}

// decode copies an entry out of a sorter's record.
func (g *keyGroup) decode(record []byte) *entry {
	var e *decodedEntry
	if g.used < len(g.reusable) {
		e = &g.reusable[g.used]
		g.used++
	} else {
		e = new(decodedEntry)
	}
	e.record = append(e.record[:0], record...)
	e.decode(e.record)
	return &e.entry
}

// history is what is known about one key of one table. Its size does not depend
// on the number of messages.
type history struct {
	table    *table
	row      *entry   // nil if the scan found none
	last     []*entry // the last message in each slot
	twin     *entry   // another row to which the messages may belong
	filtered bool     // the row exists outside the sink's filter
	selected bool     // snapshot.where selects it
	recheck  bool
	resent   bool // a repair republishes the row
	screened bool // a screening has judged it, so its messages are unknown

	displaced bool // it has no row, and another table's message has replaced its last one, which was live

	touched bool           // messages arrived during the scan
	best    policy.Message // if touched, of all states that the scan can have seen
}

func (g *keyGroup) of(t *table) *history {
	for _, h := range g.histories {
		if h.table == t {
			return h
		}
	}
	n := len(g.histories)
	if g.histories = slices.Grow(g.histories, 1)[:n+1]; g.histories[n] == nil {
		g.histories[n] = new(history)
	}
	h := g.histories[n]
	*h = history{table: t, last: h.last[:0]}
	return h
}

// extend adds a key's next entry: first its rows, then its messages in order.
func (c *keyJudge) extend(g *keyGroup, e *entry) {
	if e.phase != phaseRow {
		c.fillSlot(g, e)
	}
	switch {
	case e.table == otherTable || e.is(flagTombstone):
		return
	case e.table == anyTable:
		c.applyToAny(g, e)
		return
	}
	switch t := c.selection.tables[e.table]; {
	case e.is(flagRecheck):
		g.of(t).recheck = true
	case !t.hasKeyLike(e):
		t.observeOtherKey(e)
	case e.is(flagFiltered):
		g.of(t).filtered = true
	case e.is(flagSelected):
		g.of(t).selected = true
	case e.phase == phaseRow:
		c.addRow(g, g.of(t), e)
	default:
		h := g.of(t)
		h.displaced = false
		c.apply(h, e)
	}
}

// applyToAny gives a message that does not name its table to those with a row of that key,
// or else to one table that could have it.
func (c *keyJudge) applyToAny(g *keyGroup, m *entry) {
	var row *entry
	for _, h := range g.histories {
		if h.row != nil && h.table.hasKeyLike(m) {
			if c.topic.anonymous && row != nil {
				h.twin = row
			}
			row = h.row
			c.apply(h, m)
		}
	}
	if row != nil {
		return
	}
	if i := slices.IndexFunc(g.histories, func(h *history) bool { return h.table.hasKeyLike(m) }); i >= 0 {
		c.apply(g.histories[i], m)
	} else if t := c.tableOf(m); t.hasKeyLike(m) {
		c.apply(g.of(t), m)
	}
}

// hasKeyLike reports whether e's key has the fields of the table's current key.
func (t *table) hasKeyLike(e *entry) bool { return t.keyNames == 0 || t.keyNames == e.keyNames }

func (c *keyJudge) apply(h *history, m *entry) {
	if m.phase == phaseLater {
		if !h.touched {
			h.touched, h.best = true, c.judge(h, h.latest(), nil)
		}
		h.best = min(h.best, c.judge(h, m, nil))
	}
	h.recheck = h.recheck || m.is(flagRecheck)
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
func (c *keyJudge) judge(h *history, m *entry, differing *[]string) policy.Message {
	gone := m == nil || m.is(flagDeleted) || h.table.truncations[phaseEarlier].follows(m)
	switch {
	case h.row == nil && (gone || h.table.truncations[phaseLater].follows(m)):
		return policy.Equal
	case h.row == nil:
		return policy.Orphan
	case m == nil:
		return policy.Absent
	case gone:
		return policy.Deleted
	case m.is(flagOversized) && m.columns.len() == 0:
		return max(stubVerdict(m), c.producers.copies.bestVerdict(m))
	case m.is(flagUnreadable):
		return policy.Undecodable
	}
	return max(c.judgeColumns(h, m, differing), c.producers.copies.bestVerdict(m))
}

func (c *keyJudge) judgeColumns(h *history, m *entry, differing *[]string) policy.Message {
	result, common := policy.Equal, 0
	if m.is(flagOversized) {
		result = stubVerdict(m)
	}
	if len(m.columns) > 0 && bytes.Equal(m.columns, h.row.columns) {
		return result
	}
	for i := range h.row.columns.len() {
		column, want := h.row.columns.at(i)
		got, found := m.columns.find(column, i)
		if found {
			common++
		}
		leftOutOfStub := m.is(flagOversized) && want&longValue != 0 && (got == nullDigest || got&longValue != 0)
		if got == want || leftOutOfStub {
			continue
		}
		// Where NULLs are omitted, an absent column is NULL if it existed at the time.
		since := h.table.columnSince[column]
		added := !found && (since == 0 || m.sequence < since)
		if unmasked, ok := h.row.unmasked.find(column, i); added || ok && got == unmasked {
			result = max(result, policy.OlderColumns)
			continue
		}
		if result = policy.OtherValues; differing != nil {
			*differing = append(*differing, c.digester.columns[column].name)
		}
	}
	switch {
	case common == 0:
		return policy.Undecodable
	case common < m.columns.len():
		return max(result, policy.OlderColumns)
	}
	return result
}

// differs reports whether a message is provably not the row's current one.
func differs(m policy.Message) bool { return m >= policy.Absent }

// settle records the differences of a complete group.
func (c *keyJudge) settle(ctx context.Context, g *keyGroup) (err error) {
	for _, h := range g.histories {
		if c.rechecking && !h.recheck {
			continue
		}
		if h.filtered = h.filtered && h.row == nil; !h.touched {
			h.best = c.judge(h, h.latest(), nil)
		}
		h.table.hasCollided = h.table.hasCollided || h.displaced
		// A row may have handed its key to another during one scan.
		mayBeHandover := h.twin != nil && h.touched && !c.rechecking
		if h.twin != nil && !mayBeHandover {
			h.table.noteSharedKey(c.sharedKeyError(h.twin, h.row))
		}
		switch g.judgeSharedSlots(h); {
		case mayBeHandover, h.touched && differs(h.best) && !c.rechecking:
			err = c.postpone(g.key, h)
		case h.row != nil:
			err = c.countRow(h)
		case h.best != policy.Equal:
			err = c.countOrphan(ctx, h)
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
// read may have removed the difference. The mark is an entry of its own, because
// messages can also reach the rows of other tables, which are counted already.
func (c *keyJudge) postpone(key keyDigest, h *history) error {
	h.table.unsettled = true
	if err := c.keep(&entry{key: key, phase: phaseRow, table: h.table.id, flags: flagRecheck}); err != nil {
		return err
	}
	for _, last := range h.last {
		m := *last
		m.phase = phaseEarlier
		// The table was a guess, and none has counted a row, so the mark follows the message.
		if h.row == nil && m.table == anyTable && c.topic.anonymous {
			m.flags |= flagRecheck
		}
		if err := c.keep(&m); err != nil {
			return err
		}
	}
	return nil
}
