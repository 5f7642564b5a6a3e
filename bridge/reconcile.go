package bridge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
)

// When a replay cannot be proven to reproduce every sequence, the bridge
// reconciles. It reads the topics and identifies published changes by GTID, origin
// or snapshot chunk, and by row. It skips those and sends the rest in a new epoch,
// with unused sequences. Reconciliation ends when the cursor passes the binlog
// end recorded at its start, because no previously stored message can belong to
// a later transaction.

// Reconcile records in a State that the sink is comparing replayed changes with
// the contents of its topics.
type Reconcile struct {
	State []byte `json:"state,omitempty"` // previous sink state; reading starts there unless Since is set
	After int64  `json:"after,omitempty"` // sequences up to it are before the cursor
	Since int64  `json:"since,omitempty"` // Unix milliseconds; messages stored earlier are ignored
	End   *End   `json:"end,omitempty"`   // where reconciliation ends; nil until it starts
	Auto  bool   `json:"auto,omitempty"`  // started automatically: unidentifiable messages count as another producer's

	KeepOrder bool             `json:"keep_order,omitempty"` // republish the later messages of a key after filling a gap
	Gaps      map[uint64]int64 `json:"gaps,omitempty"`       // the gaps filled so far; opaque
}

// End is an event.Position as it is kept in a State.
type End struct {
	File       string        `json:"file,omitempty"`
	Offset     uint64        `json:"offset,omitempty"`
	GTIDs      event.GTIDSet `json:"gtids"`
	ServerUUID string        `json:"server_uuid,omitempty"`
}

func (e *End) position() *event.Position {
	return &event.Position{File: e.File, Offset: e.Offset, GTIDs: e.GTIDs, ServerUUID: e.ServerUUID}
}

func endOf(p event.Position) *End { return &End{p.File, p.Offset, p.GTIDs, p.ServerUUID} }

// Reconcile makes the sink start a new epoch at its cursor and skip changes
// already in its topics. The search covers messages stored from since onward.
// If since is zero, it starts after the acknowledged position in the sink's
// state, or at the beginning if there is no such state. An unfinished
// reconciliation keeps its start.
func (s *State) Reconcile(since time.Time) {
	r := &Reconcile{State: s.Sink}
	if earlier := s.Reconciling; earlier != nil { // it is unfinished, so its messages still matter
		r.State, r.Since, r.Gaps = earlier.State, earlier.Since, earlier.Gaps
	}
	if !since.IsZero() {
		r.State, r.Since = nil, max(1, since.UnixMilli())
	}
	s.Moved()
	s.Reconciling = r
}

// Elsewhere records that the cursor was repositioned because the source server
// changed. The new server may order later transactions differently, so a replay
// may not match (I5). last is the last acknowledged ordinal, exact reports
// whether the broker deduplicates by sequence, and reads reports whether topics
// can be read back.
//
// Changes that the cursor marks as done are not redelivered. Messages sent
// after the cursor are either looked up in the topics or resent in a new epoch.
// A sink that supports neither is asked whether any exist.
func (s *State) Elsewhere(last int64, exact, reads bool) {
	r := s.Reconciling
	switch {
	case s.Clean, s.Fingerprint == MovedFingerprint && r == nil:
		return // nothing is stored beyond the cursor, or nothing is sent yet
	case exact && !reads:
		s.Fingerprint, s.Recipe = elsewhereFingerprint, nil
		return
	case exact && r == nil:
		r = &Reconcile{State: s.Sink, After: last + s.Offset, Auto: true}
	case r != nil:
		r.End = nil // it referred to the previous server
	}
	s.Moved()
	s.Reconciling = r
}

var (
	// ErrNoHeaders is wrapped by the error for a topic whose messages do not
	// identify their changes.
	ErrNoHeaders = errors.New("cannot reconcile messages without the headers gtid and row")
	// ErrTooMuch is wrapped by the error for topics with too many changes to
	// track in memory.
	ErrTooMuch = errors.New("too many published transactions after the saved position to reconcile")
)

// reconciler reads the topics during a reconciliation.
type reconciler struct {
	o        *Options
	saved    *savedState
	ddlTopic string

	lost       *Reconcile   // for a cursor without state; owned by Run
	sequential atomic.Bool  // one goroutine encodes, because gaps are tracked in order
	skipped    atomic.Int64 // messages that were already published
	gapWarning sync.Once

	mu      sync.Mutex
	current *reconciliation // nil unless messages are compared with the topic contents
}

// active reports whether a reconciliation is unfinished.
func (rc *reconciler) active() bool { return rc.running() != nil }

func (rc *reconciler) running() *reconciliation {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	return rc.current
}

// set starts a reconciliation, or ends it if r is nil.
func (rc *reconciler) set(r *reconciliation) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	rc.current = r
	rc.sequential.Store(r != nil && r.KeepOrder)
}

// reconciledTopic implements encode.Published.
type reconciledTopic struct {
	reconciler *reconciler
	present    *present
}

// Skip implements encode.Published.
func (t reconciledTopic) Skip(m sink.Ref, txn *event.Txn, row int64) bool {
	// A message after all that the topic holds fills no gap.
	if t.present.empty() || t.reconciler.sequential.Load() && !t.present.reach(idOf(txn), row) {
		return false
	}
	sub, truncate := m.Info().SubIndex, row == encode.TruncateRow
	if truncate {
		sub = 0 // see parseChangeID
	}
	if !t.present.resent.has(idOf(txn), row, sub) && t.reconciler.mustSend(m, t.present.has(idOf(txn), row, sub), truncate) {
		return false
	}
	t.reconciler.skipped.Add(1)
	return true
}

// reconciliation is the runtime state of an unfinished Reconcile.
type reconciliation struct {
	Reconcile
	end     *event.Position
	before  event.GTIDSet       // transactions before the cursor, which need no tracking
	read    event.Fingerprint   // the same without GTIDs
	omitted []event.TxnID       // nor do those that the sink skips
	topics  map[string]*present // that have been read
	bytes   int                 // of transactions
	chunks  int                 // bytes of chunks of snapshots
	asked   bool                // requested by the user: an unidentifiable message stops the sink
}

// passed reports whether a transaction will not be delivered.
func (r *reconciliation) passed(id txnID) bool {
	if id.gtid.IsZero() {
		return r.read.Covers(id.origin)
	}
	return r.before.Contains(id.gtid) || slices.ContainsFunc(r.omitted, event.TxnID{GTID: id.gtid}.Same)
}

// find reads and indexes a topic, once.
func (rc *reconciler) find(ctx context.Context, topic string, partitions int32) (*present, error) {
	rc.mu.Lock()
	r := rc.current
	var known *present
	if r != nil {
		known = r.topics[topic]
	}
	rc.mu.Unlock()
	if r == nil || known != nil {
		return known, nil
	}
	reader := rc.o.Sink.(sink.Broker) // checked by PlanEpoch
	from := sink.From{State: r.State, After: r.After}
	if r.Since > 0 {
		from.Since = time.UnixMilli(r.Since)
	}
	begin, forgotten := time.Now(), false
	txns, chunks, resent := map[txnID]*txnRows{}, map[txnID]*txnRows{}, map[txnID]*txnRows{}
	var afterGap func(int64) bool
	rc.saved.read(func(st *State) { afterGap = cmp.Or(st.Reconciling, &Reconcile{}).afterFirstGap() })
	found, before, bytes, chunkBytes := 0, r.bytes, 0, 0
	room := (maxSnapshots - r.chunks) / 2 // leave half for the remaining topics
	for part := range max(partitions, 1) {
		if partitions == 0 {
			part = -1
		}
		err := reader.ReadBack(ctx, topic, part, from, func(s *sink.Stored) error {
			m, ok := parseChangeID(s.Headers, topic == rc.ddlTopic)
			if !ok {
				if !r.asked {
					return nil // presumably from another producer
				}
				return stop(errcode.SinkReconcileImpossible, fmt.Errorf("topic %s, partition %d, %s: %w", topic, part, s.Place, ErrNoHeaders), "")
			}
			all, size := txns, &bytes
			if m.id.chunk > 0 {
				all, size = chunks, &chunkBytes
			} else if r.passed(m.id) {
				return nil
			}
			// Resent snapshot rows are never forgotten: repeating one would undo the later changes that are skipped.
			if *size += m.addTo(all); afterGap(m.sequence) {
				bytes += m.addTo(resent)
			}
			found++
			if chunkBytes > room {
				// It is unknown which chunks precede the cursor, but the topic's first
				// ones most likely do. Dropping any other chunk only resends identical
				// rows.
				chunks, chunkBytes, forgotten = map[txnID]*txnRows{}, 0, true
			}
			if before+bytes > maxPresent {
				return stop(errcode.SinkReconcileLimit, fmt.Errorf("topic %s: %w: %d MiB", topic, ErrTooMuch, maxPresent>>20), "")
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("read back topic %s: %w", topic, err)
		}
	}
	maps.Copy(txns, chunks)
	p := &present{resent: new(present)}
	p.txns.Store(&txns)
	p.resent.txns.Store(&resent)
	rc.mu.Lock()
	r.topics[topic] = p
	r.bytes, r.chunks = before+bytes, r.chunks+chunkBytes
	ended := rc.current != r
	rc.mu.Unlock()
	if ended {
		p.release()
	}
	if forgotten {
		rc.o.Logger.Warn("too many snapshot rows to reconcile; some may be duplicated", "topic", topic)
	}
	rc.o.Logger.Info("topic read for reconciliation", "topic", topic, "messages", found, "transactions", len(txns), "took", time.Since(begin).Round(time.Millisecond))
	return p, nil
}

// prepare starts a reconciliation if one is planned. It modifies
// st.Reconciling, which the caller must save.
func (rc *reconciler) prepare(ctx context.Context, st *State, cursor *event.Cursor, planned bool) error {
	rc.set(nil)
	rc.lost = nil
	if !planned {
		return nil
	}
	asked := st != nil
	if !asked || st.Reconciling.End == nil {
		end, err := rc.o.SourceEnd(ctx)
		switch {
		case err != nil:
			return fmt.Errorf("read the end of the binlog: %w", err)
		case asked:
			st.Reconciling.End = endOf(end)
			// A failover leaves no gaps, but reorders unrelated transactions.
			st.Reconciling.KeepOrder = st.Reconciling.KeepOrder || !st.Reconciling.Auto
		default:
			rc.lost = &Reconcile{End: endOf(end), Auto: true, KeepOrder: true}
		}
	}
	r := rc.lost
	if st != nil {
		r = st.Reconciling
	}
	c := &reconciliation{Reconcile: *r, end: r.End.position(), before: cursor.Position.GTIDs.Clone(), topics: map[string]*present{}, asked: !r.Auto}
	if cursor.Done != nil {
		c.before = c.before.Union(cursor.Done.GTIDs)
	}
	c.omitted, c.read = cursor.Omit, cursor.Position.Fingerprint
	if cursor.Progress == 0 && cursor.Position.Reached(c.end) {
		if st != nil {
			st.Reconciling = nil
		}
		rc.lost = nil
		return nil
	}
	rc.set(c)
	return nil
}

// reconcilePeriod is the interval between checks for the end of reconciliation.
const reconcilePeriod = 200 * time.Millisecond

// finishIfDone ends the reconciliation once the cursor reaches its end position.
func (rc *reconciler) finishIfDone(ctx context.Context) {
	rc.saved.ackMu.Lock()
	defer rc.saved.ackMu.Unlock()
	r := rc.running()
	if r == nil {
		return
	}
	cursor, err := rc.o.Client.Cursor(ctx)
	if err != nil || !cursor.Position.Reached(r.end) {
		return
	}
	rc.saved.update(func(st *State) bool { st.Reconciling = nil; return true })
	rc.set(nil)
	rc.mu.Lock()
	for _, p := range r.topics {
		p.release()
	}
	rc.mu.Unlock()
	if err := rc.saved.saveChanges(ctx); err != nil { // tried again with the next acknowledgement
		rc.o.Logger.Warn("cannot save the end of reconciliation; retrying", "error", err)
	}
	rc.o.Logger.Info("reconciliation complete", "already_there", rc.skipped.Load())
}
