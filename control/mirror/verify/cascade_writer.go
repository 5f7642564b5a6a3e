package verify

import (
	"context"

	"github.com/binlogmq/binlogmq/control/mirror/index"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/sink"
)

// Messages are indexed in batches, because hashing text takes a query.
const (
	indexBatch      = 2000
	indexBatchBytes = 1 << 20
)

// indexWriter has the messages that were read, but are not yet in their tables.
type indexWriter struct {
	deleteUnowned func(partition int32, key []byte) error

	pending []pendingMessage
	hashes  parentHashes

	// The pending messages have parts of these.
	text    []byte
	headers []sink.Header
	tuples  []foreignkey.Tuple
	parents []index.Parent
}

type pendingMessage struct {
	index.Entry
	table   *indexedTable // nil if it belongs to none
	live    bool          // it has a row
	parents []foreignkey.Tuple
}

func (w *indexWriter) isFull() bool {
	return len(w.pending) >= indexBatch || len(w.text) >= indexBatchBytes
}

// clone returns a copy that is valid until the next flush.
func (w *indexWriter) clone(b []byte) []byte {
	w.text = append(w.text, b...)
	return w.text[len(w.text)-len(b):]
}

// release frees the buffers after a flush, because a sink can have thousands of indexes.
func (w *indexWriter) release() { *w = indexWriter{deleteUnowned: w.deleteUnowned} }

// addDelete adds a message that is no live row of an indexed table.
func (w *indexWriter) addDelete(owners []*indexedTable, partition int32, key []byte) {
	m := pendingMessage{Partition: partition, Key: w.clone(key)}
	if len(owners) == 1 {
		m.table = owners[0]
	}
	w.pending = append(w.pending, m)
}

func (w *indexWriter) addRow(owners []*indexedTable, e index.Entry, key *message.Key, row []message.Field, omitsNulls bool) {
	e.Ambiguous = len(owners) > 1
	for _, t := range owners {
		start := len(w.tuples)
		w.tuples = t.appendValues(w.tuples, key, row, omitsNulls)
		referring, referenced := w.tuples[start:][:len(t.referring)], w.tuples[start+len(t.referring):]
		w.parents = append(w.parents, make([]index.Parent, len(referring))...)
		e.Parents = w.parents[len(w.parents)-len(referring):]
		e.Referenced = w.clone([]byte(foreignkey.NewTuple(referenced)))
		w.pending = append(w.pending, pendingMessage{Entry: e, table: t, live: true, parents: referring})
	}
}

// copyRecord copies what a comparison needs of a message.
func (w *indexWriter) copyRecord(r *sink.Record, whole bool) sink.Record {
	out := *r
	out.Key = w.clone(r.Key)
	out.Value = w.clone(r.Value)
	out.SchemaVersion = w.clone(r.SchemaVersion)
	start := len(w.headers)
	for _, h := range r.Headers {
		lacksParts := h.Name == headername.Part && !whole
		if h.Name == headername.Seq || h.Name == headername.Stub || lacksParts {
			w.headers = append(w.headers, sink.Header{Name: h.Name, Value: w.clone(h.Value)})
		}
	}
	out.Headers = w.headers[start:]
	return out
}

// flush stores the messages. It keeps them if the source fails.
func (w *indexWriter) flush(ctx context.Context, source source) error {
	bySignature := map[string][]*pendingMessage{} // tables that are alike share their queries
	for i := range w.pending {
		if m := &w.pending[i]; m.live {
			bySignature[m.table.signature] = append(bySignature[m.table.signature], m)
		}
	}
	for _, alike := range bySignature {
		if err := w.hashParents(ctx, source, alike); err != nil {
			return err
		}
	}
	pending := w.pending
	w.pending = pending[:0]
	w.text = w.text[:0]
	w.headers = w.headers[:0]
	w.tuples = w.tuples[:0]
	w.parents = w.parents[:0]
	for i := range pending {
		if err := w.store(&pending[i]); err != nil {
			return err
		}
	}
	return nil
}

func (w *indexWriter) hashParents(ctx context.Context, source source, alike []*pendingMessage) error {
	tuples := make([]foreignkey.Tuple, len(alike))
	for k, columns := range alike[0].table.referring {
		for i, m := range alike {
			tuples[i] = m.parents[k]
		}
		parents, err := w.hashes.of(ctx, source, &columns, tuples)
		if err != nil {
			return err
		}
		for i, m := range alike {
			m.Parents[k] = parents[i]
		}
	}
	return nil
}

func (w *indexWriter) store(m *pendingMessage) error {
	switch {
	case m.table == nil:
		return w.deleteUnowned(m.Partition, m.Key)
	case !m.live:
		return m.table.messages.Delete(m.Partition, m.Key)
	}
	return m.table.messages.Put(&m.Entry)
}
