package bridge

import (
	"slices"
	"sort"
	"strconv"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/sink"
)

// maxPresent bounds the memory that tracks published changes, in bytes (I9).
// maxSnapshots is a separate bound for snapshot rows.
const (
	maxPresent   = 64 << 20
	maxSnapshots = 16 << 20
)

// Approximate sizes in bytes of a transaction, a sub-index and a span.
const (
	txnBytes  = 200
	subBytes  = 40
	spanBytes = 16
)

// present indexes a topic's already published changes after the cursor. One
// goroutine builds the index, and it is read-only afterwards.
type present struct {
	txns    atomic.Pointer[map[txnID]*txnRows] // nil: all is sent
	resent  *present                           // those that were sent after a gap was filled; may be nil
	reached atomic.Int64                       // how many of them the stream has reached
}

// txnID names a transaction: by its GTID, by its origin, or as a chunk of a snapshot.
type txnID struct {
	origin   event.Origin
	gtid     event.GTID
	snapshot string
	chunk    int64
}

func idOf(t *event.Txn) txnID {
	if s := t.Snapshot; s != nil {
		return txnID{snapshot: s.ID, chunk: s.Chunk}
	}
	if t.GTID.IsZero() {
		return txnID{origin: t.Origin()}
	}
	return txnID{gtid: t.GTID}
}

// txnRows lists the published messages of one transaction in a topic.
type txnRows struct {
	subs    []subRows
	reached atomic.Bool
}

// subRows lists the rows whose message with a given sub-index is published.
// Rows count from 1 within the transaction. 0 denotes the transaction's
// statement, and encode.TruncateRow a truncate.
type subRows struct {
	sub   uint16
	spans []rowSpan
}

// rowSpan is a run of rows from first to last.
type rowSpan struct{ first, last int64 }

// empty reports whether no message of the topic can be skipped.
func (p *present) empty() bool {
	if p == nil {
		return true
	}
	txns := p.txns.Load()
	return txns == nil || len(*txns) == 0
}

// release frees the index. All messages are sent from then on.
func (p *present) release() {
	p.txns.Store(nil)
	p.resent.txns.Store(nil)
}

// has reports whether a change's message is already published. A nil receiver
// is empty.
func (p *present) has(id txnID, row int64, sub uint16) bool {
	if p == nil {
		return false
	}
	txns := p.txns.Load()
	if txns == nil {
		return false
	}
	t := (*txns)[id]
	if t == nil {
		return false
	}
	for i := range t.subs {
		if t.subs[i].sub == sub {
			j := t.subs[i].after(row)
			return j > 0 && row <= t.subs[i].spans[j-1].last
		}
	}
	return false
}

// reach notes that the stream is at a row, and reports whether the topic may hold
// that change or a later one. Rows must be passed in binlog order.
func (p *present) reach(id txnID, row int64) (more bool) {
	txns := p.txns.Load()
	if txns == nil {
		return false
	}
	if t := (*txns)[id]; t != nil {
		if !t.reached.Swap(true) {
			p.reached.Add(1)
		}
		more = slices.ContainsFunc(t.subs, func(s subRows) bool { return s.spans[len(s.spans)-1].last >= row || row <= 0 })
	}
	return more || p.reached.Load() < int64(len(*txns))
}

// after returns the index of the first span that starts after a row.
func (s *subRows) after(row int64) int {
	return sort.Search(len(s.spans), func(i int) bool { return s.spans[i].first > row })
}

// add notes a message and returns how many bytes that took. Rows mostly come in order.
func (t *txnRows) add(row int64, sub uint16) (bytes int) {
	i := slices.IndexFunc(t.subs, func(s subRows) bool { return s.sub == sub })
	if i < 0 {
		i = len(t.subs)
		t.subs = append(t.subs, subRows{sub: sub})
		bytes += subBytes
	}
	s := &t.subs[i]
	j := s.after(row)
	if j > 0 && row <= s.spans[j-1].last+1 {
		s.spans[j-1].last = max(s.spans[j-1].last, row)
		return bytes
	}
	s.spans = slices.Insert(s.spans, j, rowSpan{row, row})
	return bytes + spanBytes
}

// changeID identifies a message's change, as parsed from its headers.
type changeID struct {
	id       txnID
	row      int64 // plus one; 0: a statement; encode.TruncateRow
	sub      uint16
	sequence int64 // 0 without that header
}

// addTo notes the message in an index, and returns how many bytes that took.
func (m *changeID) addTo(index map[txnID]*txnRows) (bytes int) {
	t := index[m.id]
	if t == nil {
		t, bytes = new(txnRows), txnBytes+len(m.id.snapshot)
		index[m.id] = t
	}
	return bytes + t.add(m.row, m.sub)
}

// parseChangeID parses the headers of a stored message. ok is false if they do not
// identify a change. statements is true if the topic may contain DDL. Truncates
// are recognized by the op header, which they always have.
func parseChangeID(headers []sink.Header, statements bool) (m changeID, ok bool) {
	var err error
	truncate := false
	for _, h := range headers {
		v := string(h.Value)
		switch h.Name {
		case headername.GTID:
			if m.id.gtid, err = event.ParseGTID(v); err != nil {
				return changeID{}, false
			}
		case headername.Origin:
			m.id.origin = encode.ParseOrigin(v)
		case headername.Snapshot:
			s, err := event.ParseSnapshot(v)
			if err != nil {
				return changeID{}, false
			}
			m.id.snapshot, m.id.chunk = s.ID, s.Chunk
		case headername.Row:
			if m.row, err = strconv.ParseInt(v, 10, 64); err != nil || m.row < 0 {
				return changeID{}, false
			}
			m.row++
		case headername.Seq:
			m.sequence, _ = strconv.ParseInt(v, 10, 64)
		case headername.Op:
			truncate = v == encode.TruncateOp
		case headername.Sub:
			n, err := strconv.ParseUint(v, 10, 16)
			if err != nil {
				return changeID{}, false
			}
			m.sub = uint16(n)
		}
	}
	if truncate && m.row == 0 {
		// The sub-index depends on whether the statement is also published.
		m.row, m.sub = encode.TruncateRow, 0
	}
	if m.id.chunk > 0 {
		return m, m.id.gtid.IsZero() && m.row > 0
	}
	return m, m.id != txnID{} && (m.row != 0 || statements)
}
