package verify

import (
	"context"
	"encoding/binary"
	"math/bits"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
)

// suspects is the keySource of the keys that a screening has not proven equal. To bound its
// memory, it has one verdict for each group of keys whose digests start with the same bits.
// The screening has counted the keys of the equal groups, and no others.
type suspects struct {
	bits     int
	verdicts []policy.Message
	counted  map[*table]bool // their rows with a verdict
	rows     suspectRows     // nil unless they are all that must be inspected
}

// everyKey returns the suspects of a comparison without a screening.
func everyKey() *suspects {
	return &suspects{bits: 1, verdicts: []policy.Message{unproven, unproven}, counted: map[*table]bool{}}
}

// source returns the cheapest way to inspect the keys.
func (s *suspects) source() keySource {
	if s.rows != nil {
		return s.rows
	}
	return s
}

// groupBits gives a group to about every eighth key, with at most 16 MiB for all. No group
// belongs to two passes.
func groupBits(briefs int64) int { return min(max(bits.Len64(uint64(briefs)*4), rangeBits), 24) }

func (s *suspects) verdict(e *entry) policy.Message {
	return s.verdicts[binary.BigEndian.Uint64(e.key[:])>>(64-s.bits)]
}

func (s *suspects) admits(e *entry) bool { return s.verdict(e) == unproven }

func (*suspects) begin(context.Context, *inspection) error { return nil }

func (*suspects) noteRow([]*table, *entry, *message.Key, []message.Field) {}

func (s *suspects) readTable(ctx context.Context, c *inspection, t *table) error {
	defer func() { s.counted[t] = true }()
	return c.scanTable(ctx, t, s.adder(c, t))
}

// adder returns what to do with the entries of a table's rows. One with a verdict needs no
// sorting, so a table whose rows all differ takes no more disk than the plan for their repair.
func (s *suspects) adder(c *inspection, t *table) func(*entry) error {
	h, counted := &history{table: t, screened: true}, s.counted[t]
	return func(e *entry) error {
		if h.row, h.best = e, s.verdict(e); h.best == policy.Equal || h.best == unproven || counted {
			return c.add(e)
		}
		return c.countRow(h)
	}
}

// suspectGroup collects the verdicts of one group's keys.
type suspectGroup struct {
	*screening
	bits    int
	number  uint64
	verdict policy.Message
	rows    []*table // one for each row

	onlyRows  []suspectRow // of its keys with exactly one
	needsScan bool         // they do not stand for all keys that an inspection must judge or count
}

// add takes the proof of the next key.
func (g *suspectGroup) add(key uint64, proof *keyProof) {
	if number := key >> (64 - g.bits); number != g.number {
		g.finish()
		g.number = number
	}
	row, rowsBefore := proof.onlyRow(), len(g.rows)
	if row != nil {
		g.onlyRows = append(g.onlyRows, suspectRow{key: key, table: g.tableOf(&row.entry), index: row.index})
	}
	proven := proof.finish(g.addRow)
	if !proven {
		g.verdict = unproven
	}
	if !proven && row != nil {
		g.unprovenRows++
	}
	isGone := proven && len(g.rows) == rowsBefore
	if row == nil && !isGone {
		g.needsScan = true
	}
}

func (g *suspectGroup) addRow(t *table, verdict policy.Message) {
	mixed := g.verdict != verdict && (len(g.rows) > 0 || g.verdict == unproven)
	if mixed || verdict != policy.Equal && g.needsDetails(t, verdict) {
		verdict = unproven
	}
	g.verdict, g.rows = verdict, append(g.rows, t)
}

func (g *suspectGroup) needsDetails(t *table, verdict policy.Message) bool {
	t.screened[verdict]++
	mayNeedNoMessage := verdict == policy.Absent && g.env.marksSelected(t)
	mayBeContested := verdict != policy.Absent && g.producers.hasPeer // a brief has no producer
	return t.screened[verdict] <= g.env.opts.inspectedKeys || mayNeedNoMessage || mayBeContested
}

func (g *suspectGroup) finish() {
	if g.verdict == policy.Equal {
		for _, t := range g.rows {
			t.rows, t.equal = t.rows+1, t.equal+1
		}
	} else {
		if g.suspects == nil {
			g.suspects = &suspects{bits: g.bits, verdicts: make([]policy.Message, 1<<g.bits), counted: map[*table]bool{}, rows: suspectRows{}}
		}
		g.suspects.verdicts[g.number] = g.verdict
		g.keepRows()
	}
	g.verdict, g.rows = policy.Equal, g.rows[:0]
	g.onlyRows, g.needsScan = g.onlyRows[:0], false
}

// keepRows adds the group's rows to those that can be looked up, or gives up on lookups.
func (g *suspectGroup) keepRows() {
	s := g.suspects
	tooMany := g.verdict != unproven || len(s.rows)+len(g.onlyRows) > g.env.opts.inspectedKeys
	if s.rows == nil || tooMany || g.needsScan {
		s.rows = nil
		return
	}
	for _, row := range g.onlyRows {
		s.rows[row.key] = &row
	}
}
