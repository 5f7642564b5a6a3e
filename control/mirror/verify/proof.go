package verify

import (
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
)

// unproven is the verdict about a key that only an inspection can judge.
const unproven = policy.Orphan

// keyProof judges the briefs of one key. It knows only the plain case, in which each table has
// at most one row, and all its messages have that row's slot. There it agrees with keyJudge.
type keyProof struct {
	*topicReader
	parts   []tableProof
	deletes bool // one of the messages is a delete
	unclear bool // it is not the plain case
}

// tableProof is the part of a keyProof for one table, anyTable or otherTable.
type tableProof struct {
	first    brief          // its row, if it has one; else its first message
	best     policy.Message // of its last earlier message, and all later ones
	touched  bool           // it has later ones
	keyNames uint32
	flags    uint32 // of all messages together
}

func (t *tableProof) hasRow() bool { return t.first.phase == phaseRow }

// extend adds the key's next brief: first its rows, then its messages in order.
func (p *keyProof) extend(b *brief) {
	p.deletes = p.deletes || b.is(flagDeleted)
	i := len(p.parts) - 1
	for i >= 0 && p.parts[i].first.table != b.table {
		i--
	}
	if namesNoTable := b.is(flagTombstone) || b.table == anyTable; namesNoTable && len(p.parts) > 0 {
		i, p.unclear = 0, p.unclear || len(p.parts) > 1
	}
	switch {
	case i < 0 && b.is(flagTombstone): // it deletes nothing
		return
	case i < 0:
		i = p.addTable(b)
	case b.phase == phaseRow, !b.sharesSlot(&p.parts[i].first.entry):
		p.unclear = true
		return
	}
	if b.phase != phaseRow {
		p.addMessage(&p.parts[i], b)
	}
}

func (p *keyProof) addTable(b *brief) (index int) {
	index = len(p.parts)
	p.parts = slices.Grow(p.parts, 1)[:index+1]
	t := &p.parts[index]
	older := append(t.first.older[:0], b.older...)
	*t = tableProof{first: *b}
	if t.first.older = older; b.phase == phaseRow {
		t.best, p.unclear = policy.Absent, p.unclear || b.is(flagUnreadable)
	}
	return index
}

func (p *keyProof) addMessage(t *tableProof, m *brief) {
	verdict := unproven
	switch t.first.partition = m.partition; { // a row's may be unknown
	case t.hasRow():
		table := p.tableOf(&t.first.entry)
		if m.is(flagTombstone) {
			m.snapshot = 0
		}
		table.observe(&t.first.entry, &m.entry)
		verdict = p.judge(table, &t.first, m)
	case p.lingers(&m.entry): // unless a tombstone follows
		t.keyNames = uint32(m.value)
	case m.is(flagDeleted):
		verdict, t.keyNames = policy.Equal, uint32(m.value)
	case t.first.table == otherTable && m.table == otherTable:
		verdict = policy.Equal
	}
	if !m.is(flagTombstone) {
		t.flags |= m.flags
	}
	if m.phase == phaseEarlier {
		t.best = verdict
	} else {
		t.touched, t.best = true, min(t.best, verdict)
	}
}

// judge compares a row with a message.
func (p *keyProof) judge(t *table, row, m *brief) policy.Message {
	truncate := t.truncations[phaseEarlier]
	mayBeTruncated := truncate != nil && (truncate.sequence == 0 || m.sequence < truncate.sequence)
	switch {
	case m.is(flagDeleted):
		return policy.Deleted
	case m.is(flagOversized|flagUnreadable) || mayBeTruncated || p.columnsOf(&m.entry) != t.columns:
		return unproven
	case m.value == row.value && m.shape&extraColumns == 0: // the columns that it lacks are NULL
		if m.shape&copied != 0 {
			return policy.Copied
		}
		return policy.Equal
	}
	switch equal, known := row.equalsInShape(m); {
	case equal:
		return policy.OlderColumns
	case known && !t.masks(): // an older message may have the values without their masks
		return policy.OtherValues
	}
	return unproven
}

// onlyRow returns the key's row, if it has exactly one, and all its messages are in that row's slot.
func (p *keyProof) onlyRow() *brief {
	if p.unclear || len(p.parts) != 1 || !p.parts[0].hasRow() {
		return nil
	}
	return &p.parts[0].first
}

// finish visits the verdict about each row of the key, and starts the next key. It reports
// false, without visits, if the key needs an inspection.
func (p *keyProof) finish(visit func(*table, policy.Message)) (proven bool) {
	parts, shared := p.parts, len(p.parts) > 1
	proven = !p.unclear && !(shared && p.deletes) // those affect the messages of all tables
	p.parts, p.deletes, p.unclear = p.parts[:0], false, false
	for i := range parts {
		t := &parts[i]
		mayHideRow := shared && !t.hasRow() && t.first.table != otherTable
		mayShareSlot := shared && p.env.sink.Mirror && slices.ContainsFunc(parts[:i], func(other tableProof) bool {
			return other.hasRow() && other.first.sharesSlot(&t.first.entry)
		})
		plainlyDiffers := t.hasRow() && !shared && !t.touched && t.best != unproven
		proven = proven && !mayHideRow && !mayShareSlot && (t.best == policy.Equal || plainlyDiffers)
	}
	for i := 0; proven && i < len(parts); i++ {
		if t := &parts[i]; t.hasRow() {
			visit(p.tableOf(&t.first.entry), t.best)
		} else if t.first.table != otherTable {
			p.observeGone(t)
		}
	}
	return proven
}

// observeGone adds a key without a row to the coverage of its table.
func (p *keyProof) observeGone(t *tableProof) {
	m := &t.first.entry
	m.keyNames, m.flags = t.keyNames, t.flags
	switch table := p.tableOf(m); {
	case m.keyNames == 0 || table.hasKeyLike(m): // without a delete, it is newer than the scan
		table.observe(nil, m)
	case m.table != anyTable:
		table.observeOtherKey(m)
	}
}
