package snapshot

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
)

// Store stores a destination's snapshot documents next to its cursors. It must
// be safe for concurrent use; saves are never concurrent.
type Store interface {
	// Destination names the destination, for errors.
	Destination() string

	// Load returns a document, or nil if there is none. It returns ErrDamaged for
	// a corrupt one.
	Load(ctx context.Context, name string) ([]byte, error)

	// Save atomically replaces a JSON document, or deletes it if given nil. On
	// success the change is durable. After an error, either the old or the new
	// document is intact.
	Save(ctx context.Context, name string, data []byte) error

	// Cursors returns the transaction-end ordinal of each saved cursor, by client
	// ID.
	Cursors(ctx context.Context) (map[string]int64, error)

	// Detached returns the old ordinal of each cursor that has left the destination's
	// numbering, by client ID. It is below the End of every chunk that the cursor has
	// not passed. Cursors omits such a cursor, so it holds no chunks. Its client is
	// owed the requests whose chunks it misses; see [Log.Rejoin].
	Detached(ctx context.Context) (map[string]int64, error)

	// SaveBinary is Save for the document that is data as a base64 JSON string. It
	// must not retain data.
	SaveBinary(ctx context.Context, name string, data []byte) error

	// Discard deletes a document. A crash may bring it back until the next Save.
	Discard(ctx context.Context, name string) error

	// Local reports whether documents are local files, for which compression costs
	// more than it saves.
	Local() bool
}

var (
	// ErrDamaged means that a saved document is corrupt.
	ErrDamaged = errors.New("corrupt")

	// ErrEnded means that the request is no longer active. Nothing was saved.
	ErrEnded = errors.New("the snapshot is no longer requested")

	// ErrQueueFull means that too many requests are waiting.
	ErrQueueFull = errcode.SnapshotQueueFull.New("the snapshot queue is full").
			WithFix("wait for a snapshot to finish, or cancel one by its ID; list them with: binlogmq snapshot status")
)

const (
	// maxQueued bounds the requests that operators can queue.
	maxQueued = 16

	// keepEnded and keepRepairs are how many ended requests are remembered.
	keepEnded   = 64
	keepRepairs = 16

	// These limits keep the state within one ZooKeeper node.
	maxEndedBytes   = 256 << 10
	maxRepairsBytes = 3 * MaxRepairBytes
)

// Log holds a destination's snapshot state: the request queue, the progress,
// and the chunks that some cursor has not passed. Changes take effect only once
// saved. It is safe for concurrent use. The document "snapshot" holds the queue
// and the number of the first chunk. A chunk's header "snapshot-N" is written
// after its pieces "snapshot-N-0" and so on, so an interrupted write is
// invisible and is cleaned up later.
type Log struct {
	store Store
	view  atomic.Pointer[view] // saved state; nil until loaded

	readings readings
	changed  atomic.Pointer[chan struct{}] // see Changed; nil if nobody waits

	mu     sync.Mutex // serializes changes to the saved state
	clean  bool       // what earlier processes left undone is done
	unsure int64      // chunk whose head may have been written despite a store error; 0 if none
	undo   bool       // a move did not start, but the store may have recorded it
	passed cursorSample
	grace  time.Duration
	buffer []byte // reused to encode chunks

	subscribing func() bool // see WatchSubscriptions; may be nil
	lastCursors atomic.Pointer[map[string]int64]

	retained atomic.Int32 // see Retain

	held  atomic.Bool            // nothing is added before Recount
	waits atomic.Pointer[string] // the client for whom chunks are kept; nil: none is known
}

// view is what readers look at. It is immutable.
type view struct {
	state
	chunks  []entry // those that count, in order; the first has the number state.First
	bytes   int64   // that they take as they are saved
	settled bool    // no change was cut short
}

// entry is a chunk's in-memory metadata.
type entry struct {
	ordinal, end int64
	counts       string
	request      string
	bytes        int64
}

func (v *view) next() int64 { return v.First + int64(len(v.chunks)) }

func (v *view) last() int64 {
	if len(v.chunks) == 0 {
		return 0
	}
	return v.chunks[len(v.chunks)-1].end
}

// Ended is a finished or canceled request.
type Ended struct {
	Request   Request   `json:"request"`
	Cancelled bool      `json:"cancelled,omitempty"`
	At        time.Time `json:"at"`
	Rows      int64     `json:"rows"`   // rows emitted
	Tables    int       `json:"tables"` // tables read to their end

	// End is the ordinal of its last chunk's end, or 0 if all cursors had passed it.
	End int64 `json:"end,omitempty"`

	// Superseded is the final [Progress.Superseded].
	Superseded int64 `json:"superseded,omitempty"`

	// Captured has the destination's table patterns at the time, if known.
	Captured []string `json:"captured,omitempty"`
}

// Status summarizes a Log.
type Status struct {
	Queue    []Request `json:"queue,omitempty"`    // the first request is running
	Progress *Progress `json:"progress,omitempty"` // of the first one
	Paused   []Paused  `json:"paused,omitempty"`   // queued requests that wait for another turn
	Ended    []Ended   `json:"ended,omitempty"`    // recently finished requests, oldest first
	Chunks   int       `json:"chunks"`             // chunks in the stream that some cursor has not passed
	Bytes    int64     `json:"bytes"`              // their stored size
	Waits    string    `json:"waits,omitempty"`    // client ID of the slowest subscription; empty if all have passed the retained chunks

	// Unacknowledged lists the ended requests whose recipients still lack rows.
	Unacknowledged []string `json:"unacknowledged,omitempty"`
}

// NewLog returns a Log that is loaded from k when it is first used. With nil everything is kept in memory only.
func NewLog(k Store) *Log {
	if k == nil {
		k = &memory{}
	}
	return &Log{store: k, grace: grace}
}

// Load reads the saved state once, without modifying it.
func (l *Log) Load(ctx context.Context) error {
	if l.view.Load() != nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	_, err := l.load(ctx)
	return err
}

// load is Load. l.mu is held.
func (l *Log) load(ctx context.Context) (*view, error) {
	if v := l.view.Load(); v != nil {
		return v, nil
	}
	// A command may read while the owner deletes chunks. The owner saves the log first,
	// so a missing chunk is corrupt only if the log is unchanged.
	var previous []byte
	for {
		data, err := l.store.Load(ctx, logDocument)
		if err != nil {
			return nil, fmt.Errorf("snapshots: %w", err)
		}
		v, err := l.loadChunks(ctx, data)
		if !errors.Is(err, ErrDamaged) || bytes.Equal(data, previous) {
			return v, err
		}
		previous = data
	}
}

// loadChunks completes the state in data. l.mu is held.
func (l *Log) loadChunks(ctx context.Context, data []byte) (*view, error) {
	v := &view{}
	if data == nil {
		v.state = newState()
		v.settled, l.clean = true, true
		l.setView(v)
		return v, nil
	}
	if err := decodeState(data, &v.state); err != nil {
		return nil, l.damaged(logDocument, err)
	}
	for {
		h, err := l.head(ctx, v.Life, v.next())
		if err != nil {
			return nil, err
		}
		if h == nil {
			break
		}
		if h.Ordinal < v.last() {
			return nil, l.damaged(headName(v.next()), fmt.Errorf("chunk starts at ordinal %d, but its predecessor ends at %d", h.Ordinal, v.last()))
		}
		v.chunks = append(v.chunks, h.entry())
		v.bytes += h.bytes()
	}
	if n := len(v.chunks); n > 0 {
		c, err := l.chunk(ctx, v.Life, v.next()-1, &v.chunks[n-1])
		if err != nil {
			return nil, err
		}
		// A save that was reported as failed may have used the same step earlier.
		if c.After.Step >= v.Progress.Step {
			v.Progress = c.After
		}
	}
	l.setView(v)
	return v, nil
}

// open returns the saved state after resolving interrupted operations.
func (l *Log) open(ctx context.Context) (*view, error) {
	if v := l.view.Load(); v != nil && v.settled {
		return v, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.settle(ctx)
}

// change calls f with l.mu held and the view settled.
func (l *Log) change(ctx context.Context, f func(*view) error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	v, err := l.settle(ctx)
	if err != nil {
		return err
	}
	return f(v)
}

// settle completes or undoes what was cut short. l.mu is held.
func (l *Log) settle(ctx context.Context) (*view, error) {
	v, err := l.load(ctx)
	if err != nil || v.settled {
		return v, err
	}
	if l.unsure != 0 { // no reader has passed its position
		if err := l.discard(ctx, l.unsure, l.remove); err != nil {
			return nil, err
		}
		l.unsure = 0
	}
	if v.Moving != nil {
		attached, err := l.cursors(ctx)
		if err != nil {
			return nil, err
		}
		if highest(attached) >= v.Moving.Above && !l.undo {
			v, err = l.completeMove(ctx, v)
		} else { // no cursor was moved
			s := v.state
			s.Moving = nil
			v, err = l.save(ctx, v, s, v.chunks)
		}
		if err != nil {
			return nil, err
		}
		l.undo = false
	}
	if !l.clean {
		if v, err = l.matchCursors(ctx, v); err != nil {
			return nil, err
		}
		if err := l.discard(ctx, v.next(), l.remove); err != nil { // pieces without a head
			return nil, err
		}
		l.clean = true
	}
	settled := *v
	settled.settled = true
	l.setView(&settled)
	return &settled, nil
}

// matchCursors adapts the state to cursors that were deleted while no process ran.
// l.mu is held.
func (l *Log) matchCursors(ctx context.Context, v *view) (*view, error) {
	if len(v.chunks)+len(v.Ended)+len(v.Paused)+len(v.Owed) == 0 && v.Progress.Request == "" {
		return v, nil
	}
	attached, detached, err := l.allCursors(ctx)
	if err != nil {
		return nil, err
	}
	s := v.state
	if len(attached)+len(detached) == 0 { // the destination and its requests restart
		s = state{Life: s.Life, From: s.From, First: v.next(), Queue: slices.Clone(s.Queue), Progress: Progress{Step: s.Progress.Step + 1}}
		for i := range s.Queue {
			s.Queue[i].Remaining = nil
		}
		return l.save(ctx, v, s, nil)
	}
	if l.closeDebts(&s, attached, detached) {
		return l.save(ctx, v, s, v.chunks)
	}
	return v, nil
}

// save saves and shows a new state. l.mu is held.
func (l *Log) save(ctx context.Context, v *view, s state, chunks []entry) (*view, error) {
	data, err := encodeState(&s)
	if err == nil {
		killpoint.Hit("snapshot.save")
		err = l.store.Save(ctx, logDocument, data)
	}
	if err != nil {
		return nil, fmt.Errorf("snapshots: %w", err)
	}
	killpoint.Hit("snapshot.saved")
	next := &view{state: s, chunks: chunks, settled: v.settled}
	for i := range chunks {
		next.bytes += chunks[i].bytes
	}
	l.setView(next)
	return next, nil
}

// saveState is save for a change that keeps the chunks.
func (l *Log) saveState(ctx context.Context, v *view, s state) error {
	_, err := l.save(ctx, v, s, v.chunks)
	return err
}

func (l *Log) setView(v *view) {
	l.view.Store(v)
	if changed := l.changed.Swap(nil); changed != nil {
		close(*changed)
	}
}

// Changed returns a channel that is closed when the log next changes.
func (l *Log) Changed() <-chan struct{} {
	for {
		if changed := l.changed.Load(); changed != nil {
			return *changed
		}
		l.changed.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

// At returns the chunk that follows the transaction end with this ordinal, or
// nil. A miss is cheap.
func (l *Log) At(ctx context.Context, ordinal int64, counts string) (*Chunk, error) {
	v, err := l.open(ctx)
	if err != nil {
		return nil, err
	}
	i, ok := v.find(ordinal)
	if !ok || v.chunks[i].counts != counts {
		return nil, nil
	}
	c, err := l.chunk(ctx, v.Life, v.First+int64(i), &v.chunks[i])
	if err != nil {
		if _, there := l.view.Load().find(ordinal); !there { // all cursors have passed it meanwhile
			return nil, nil
		}
		return nil, err
	}
	return c, nil
}

// Holds reports whether a chunk follows the transaction end with this ordinal,
// under any capture settings, or may have before an interrupted cursor move.
func (l *Log) Holds(ctx context.Context, ordinal int64) (bool, error) {
	v, err := l.open(ctx)
	if err != nil {
		return false, err
	}
	_, ok := v.find(ordinal)
	return ok || ordinal < v.Base, nil
}

func (v *view) find(ordinal int64) (int, bool) {
	return slices.BinarySearchFunc(v.chunks, ordinal, func(e entry, o int64) int { return cmp.Compare(e.ordinal, o) })
}

// Last returns the End of the last pending chunk, or 0.
func (l *Log) Last() int64 {
	if v := l.view.Load(); v != nil {
		return v.last()
	}
	return 0
}

// Pending returns the count and stored size of the chunks that some cursor has
// not passed.
func (l *Log) Pending() (chunks int, bytes int64) {
	if v := l.view.Load(); v != nil {
		return len(v.chunks), v.bytes
	}
	return 0, 0
}

// Append saves a chunk, with c.After as the new progress. It assigns the steps
// and replaces c.Snapshot by a copy with the chunk number. After ErrEnded
// nothing was saved. After other errors the outcome is unknown: the caller must
// deliver nothing after c.Ordinal until At has succeeded for that ordinal.
func (l *Log) Append(ctx context.Context, c *Chunk) error {
	return l.change(ctx, func(v *view) error {
		if !v.current(&c.After) {
			return ErrEnded
		}
		if v.hasOtherNumbering(c.Counts) { // some cursors still replay in the previous numbering
			l.held.Store(true)
			return ErrEnded
		}
		if err := c.check(v.last()); err != nil {
			return fmt.Errorf("pipeline %s: snapshot %s: %w", l.store.Destination(), c.After.Request, err)
		}
		n := v.next()
		snap := *c.Snapshot
		snap.Chunk = n
		c.Snapshot = &snap
		c.Before.Step, c.After.Step = v.Progress.Step, v.Progress.Step+1
		h, err := l.write(ctx, v.Life, n, c)
		if err != nil {
			if l.unsure != 0 {
				unsettled := *v
				unsettled.settled = false
				l.setView(&unsettled)
				_, _ = l.settle(ctx) // or later
			}
			return fmt.Errorf("snapshots: %w", err)
		}
		next := *v
		next.chunks = append(v.chunks, h.entry()) // older views do not see elements beyond their length
		next.bytes += h.bytes()
		next.Progress = c.After
		l.setView(&next)
		return nil
	})
}

// Status returns the queue and the progress. It is empty before Load.
func (l *Log) Status() Status {
	v := l.view.Load()
	if v == nil {
		return Status{}
	}
	s := Status{Queue: v.Queue, Paused: v.Paused, Ended: v.Ended, Chunks: len(v.chunks), Bytes: v.bytes}
	if len(v.Queue) > 0 {
		p := v.progress()
		s.Progress = &p
	}
	if w := l.waits.Load(); w != nil && len(v.chunks) > 0 {
		s.Waits = *w
	}
	for i := range v.Ended {
		if e := &v.Ended[i]; e.End > v.Passed && !l.acknowledged(v, &e.Request) {
			s.Unacknowledged = append(s.Unacknowledged, e.Request.ID)
		}
	}
	return s
}

// Recipients returns the client IDs of the subscriptions that may have had rows from a snapshot.
// It is nil if that is true of all. The log must be loaded.
func (l *Log) Recipients() []string {
	s := l.Status()
	requests := slices.Clone(s.Queue)
	for _, e := range s.Ended {
		requests = append(requests, e.Request)
	}
	clients := []string{}
	for _, r := range requests {
		if len(r.Clients) == 0 || len(s.Ended) >= keepEnded { // earlier ones may be forgotten
			return nil
		}
		clients = append(clients, r.Clients...)
	}
	return clients
}

// newLogID returns an ID that distinguishes documents from those saved
// before a Reset.
func newLogID() string { return rand.Text() }

// memory is a non-persistent Store without cursors.
type memory struct {
	mu   sync.Mutex
	docs map[string][]byte
}

func (m *memory) Destination() string { return "" }

func (m *memory) Load(_ context.Context, name string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.docs[name], nil
}

func (m *memory) Save(_ context.Context, name string, data []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.docs == nil {
		m.docs = map[string][]byte{}
	}
	if m.docs[name] = data; data == nil {
		delete(m.docs, name)
	}
	return nil
}

func (m *memory) SaveBinary(ctx context.Context, name string, data []byte) error {
	text, err := json.Marshal(data) // base64
	if err != nil {
		return err
	}
	return m.Save(ctx, name, text)
}

func (m *memory) Discard(ctx context.Context, name string) error { return m.Save(ctx, name, nil) }

func (m *memory) Cursors(context.Context) (map[string]int64, error) { return nil, nil }

func (m *memory) Detached(context.Context) (map[string]int64, error) { return nil, nil }

func (m *memory) Local() bool { return false }
