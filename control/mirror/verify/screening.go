package verify

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
)

// screening is the first stage of a full comparison. It proves nearly all keys equal from their
// briefs, and counts those. It leaves the others to an inspection.
type screening struct {
	*topicReader
	rows     rowReader
	briefs   *passes
	suspects *suspects // nil if all keys are equal

	mayBeVerbatim bool // the first message with a row decides; see verbatim.go
	unprovenRows  int  // of keys that have one row, and all messages in its slot

	current brief // scratch space
	record  []byte
	columns digests
}

func newScreening(r *topicReader) *screening {
	return &screening{topicReader: r, rows: rowReader{env: r.env, selection: r.selection, digester: r.digester}, briefs: r.env.opts.newPasses(briefKeyBytes, unlimited)}
}

func (s *screening) readMessages(ctx context.Context, when phase) error {
	return s.readTopic(ctx, when, s)
}

func (s *screening) add(b *brief) error {
	s.record = b.append(s.record[:0])
	return s.briefs.add(&b.key, s.record)
}

func (s *screening) needs(e *entry) bool { return s.briefs.includes(&e.key) }

func (s *screening) addMessage(m *decodedMessage) error {
	b := &s.current
	b.entry, b.value, b.shape = m.entry, uint64(m.keyNames), unlisted|extraColumns
	if mayTruncate := s.env.format.Connect && !s.env.sink.Mirror; !mayTruncate {
		b.sequence = 0 // it only tells the messages before a TRUNCATE from those after it
	}
	if m.upsert && s.briefs.includes(&m.key) {
		s.summarize(b, m)
	}
	if s.producers.copies.bestVerdict(&m.entry) == policy.Copied {
		b.shape |= copied
	}
	return s.add(b)
}

// summarize sets the value and the shape of a message.
func (s *screening) summarize(b *brief, m *decodedMessage) {
	set := s.columnsOf(&m.entry)
	if s.mayBeVerbatim {
		s.mayBeVerbatim = false
		s.verbatim = m.text != nil && slices.Equal(s.digester.updateIDs(nil, m.row), set.ids)
	}
	if s.verbatim {
		b.value, b.shape = s.digester.sumText(m.text), unlisted
		return
	}
	s.columns = s.digester.appendColumns(s.columns[:0], m.row)
	var common int
	switch b.value, common = set.sum(s.columns); {
	case common == 0:
		return
	case common == len(set.ids):
		b.shape = allColumns
	case s.env.format.omitsNulls: // an absent column may be NULL, or newer than the message
		b.shape = unlisted
	default:
		b.shape = set.listShape(s.columns)
	}
	if common < s.columns.len() {
		b.shape |= extraColumns
	}
}

// columnsOf returns the columns that a message's brief refers to.
func (c *topicReader) columnsOf(m *entry) *columnSet {
	if m.table == anyTable {
		return c.topic.tables[0].columns
	}
	return c.selection.tables[m.table].columns
}

func (s *screening) readTables(ctx context.Context) error {
	s.mayBeVerbatim = false // later messages must be digested like the rows
	for _, t := range s.topic.tables {
		if err := s.rows.scan(ctx, t, "", func(rows *event.Event) error { return s.addRows(ctx, t, rows) }); err != nil {
			return err
		}
	}
	return nil
}

func (s *screening) addRows(ctx context.Context, t *table, rows *event.Event) error {
	if s.verbatim {
		return s.addVerbatimRows(ctx, t, rows)
	}
	b := &s.current
	return s.rows.digest(ctx, t, rows, func(e *entry, _ int64) error {
		var common int
		b.entry, b.older = *e, t.columns.appendOlder(b.older[:0], e.columns)
		if b.value, common = t.columns.sum(e.columns); common != len(t.columns.ids) || common != e.columns.len() {
			b.flags |= flagUnreadable // shapes would not apply to it
		}
		return s.add(b)
	})
}

func (s *screening) judgeAll(ctx context.Context) (again bool, err error) {
	group := suspectGroup{screening: s, bits: groupBits(s.briefs.records * allKeys / (s.briefs.to - s.briefs.from))}
	if s.suspects != nil {
		group.bits = s.suspects.bits
	}
	err = s.eachKey(ctx, group.add)
	group.finish()
	return false, err
}

// eachKey visits the proofs of all keys in order, and discards their briefs. visit must finish each.
func (s *screening) eachKey(ctx context.Context, visit func(key uint64, proof *keyProof)) error {
	proof := keyProof{topicReader: s.topicReader}
	var key uint64
	var b brief
	err := s.briefs.drain(ctx, s.selection, s.topic.name, func(record []byte) error {
		if next := briefKey(record); next != key {
			visit(key, &proof)
			key = next
		}
		b.decode(record)
		proof.extend(&b)
		return nil
	})
	visit(key, &proof)
	return err
}
