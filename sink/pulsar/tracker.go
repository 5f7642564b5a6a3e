package pulsar

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/paged"
)

// phase describes which unconfirmed messages a partition may hold.
type phase uint8

const (
	// active: this process may have messages in flight.
	active phase = iota
	// idle: every message ever sent is confirmed.
	idle
	// unresolved: an earlier process may have had messages in flight.
	unresolved
)

// partitionState is the delivery state of one topic partition. IDs are -1 when
// there is none.
type partitionState struct {
	confirmed atomic.Int64 // every message up to this ID is stored
	suspect   atomic.Int64 // a rejected message that later ones may have overtaken
	listed    atomic.Bool  // in tracker.changed
	name      string

	// snapshotAt is when the last row of a snapshot was stored, in Unix seconds. It is 0
	// unless pulsar.hold may still keep that row.
	snapshotAt atomic.Int64

	// The tracker's mutex guards the remaining fields.
	phase       phase
	highest     int64 // highest ID that earlier sessions may have stored
	sentBefore  int64 // if unresolved: when that process was gone, in Unix milliseconds
	activatedAt int64 // tracker version that must be saved before sending
	held        bool  // it may have the subscription of pulsar.hold, so it is saved even without a confirmed ID

	// emptyAt is the confirmed ID at which the broker's state was found expired
	// with nothing in flight. Until the next receipt, an empty broker state is
	// expected, as for a new topic, and means that nothing was stored.
	emptyAt int64
}

func (p *partitionState) expectsEmptyBroker() bool {
	return p.emptyAt >= 0 && p.emptyAt == p.confirmed.Load()
}

// origin describes the circumstances in which a state was restored.
type origin struct {
	expired bool // the last receipt is older than the deduplication window
	empty   bool // no state was saved
	drained bool // the previous run shut down gracefully
}

// savedLists are the lists of the saved state, by partition name.
type savedLists struct{ confirmed, suspects, phases, snapshots paged.Map[int64] }

// tracker holds the state of all partitions, which is saved with the cursor.
// It is safe for concurrent use. Callers may hold a lane's mutex.
type tracker struct {
	receiptSeen atomic.Bool  // a receipt arrived since lastReceipt was updated
	suspects    atomic.Int64 // counts calls of markSuspect

	mu          sync.Mutex
	partitions  map[string]*partitionState // by full name
	changed     []*partitionState          // since lists was updated
	lists       savedLists
	lastReceipt int64 // Unix milliseconds
	restoredAt  int64 // Unix milliseconds
	origin      origin
	savePhases  bool  // checkpoints are available, so a saved phase can be withdrawn
	version     int64 // counts phase changes
}

func newTracker() *tracker {
	return &tracker{partitions: map[string]*partitionState{}, restoredAt: time.Now().UnixMilli()}
}

// partition returns the state of a partition, creating it on first use.
func (t *tracker) partition(name string) *partitionState {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.partitionLocked(name)
}

func (t *tracker) partitionLocked(name string) *partitionState {
	if p := t.partitions[name]; p != nil {
		return p
	}
	p := &partitionState{name: name, phase: unresolved, sentBefore: t.restoredAt, highest: -1, emptyAt: -1}
	if t.origin.drained {
		p.phase = idle
	}
	p.confirmed.Store(-1)
	p.suspect.Store(-1)
	t.partitions[name] = p
	t.touchLocked(p)
	return p
}

// touch must follow each change of a partition, so that the next save has it. It takes
// the mutex only for the first change since a save.
func (t *tracker) touch(p *partitionState) {
	if !p.listed.Load() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.touchLocked(p)
	}
}

func (t *tracker) touchLocked(p *partitionState) {
	// A lane may still refer to a partition from before restore.
	if !p.listed.Swap(true) && t.partitions[p.name] == p {
		t.changed = append(t.changed, p)
	}
}

func (t *tracker) confirm(p *partitionState, id int64) {
	p.confirmed.Store(id)
	t.touch(p)
	if !t.receiptSeen.Load() {
		t.receiptSeen.Store(true)
	}
}

func (t *tracker) setHeld(name string, held bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.partitionLocked(name)
	p.held = held
	t.touchLocked(p)
}

// setSnapshotAt sets partitionState.snapshotAt, unless that has changed from old.
func (t *tracker) setSnapshotAt(p *partitionState, old, at int64) {
	if p.snapshotAt.CompareAndSwap(old, at) {
		t.touch(p)
	}
}

// markSuspect records that id counts as stored only if the topic contains it.
func (t *tracker) markSuspect(p *partitionState, id int64) {
	p.suspect.Store(id)
	t.touch(p)
	t.suspects.Add(1)
}

func (t *tracker) clearSuspect(p *partitionState) {
	p.suspect.Store(-1)
	t.touch(p)
}

func (t *tracker) restoredFrom() origin {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.origin
}

// neverUsed reports that the sink started without state and has not sent to the
// partition, so nothing that the broker remembers can be from this sink.
func (t *tracker) neverUsed(p *partitionState) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.origin.empty && p.phase != active && p.confirmed.Load() < 0
}

func (t *tracker) lastReceiptTime() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.UnixMilli(t.lastReceipt)
}

func (t *tracker) currentVersion() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.version
}

// setHighest records the highest ID that earlier sessions may have stored.
func (t *tracker) setHighest(p *partitionState, id int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p.highest = id
	t.touchLocked(p)
}

// markIdle marks a partition whose lane has nothing in flight. It refuses while
// messages of earlier sessions are unconfirmed.
func (t *tracker) markIdle(p *partitionState) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.highest > p.confirmed.Load() {
		return false
	}
	if p.phase != idle {
		p.phase = idle
		t.touchLocked(p)
		t.version++
	}
	return true
}

// markActive returns the version that must be saved before the lane sends.
// brokerEmpty means that the broker has no state for the partition.
func (t *tracker) markActive(p *partitionState, brokerEmpty bool) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	confirmed := p.confirmed.Load()
	p.emptyAt = -1
	if brokerEmpty {
		p.emptyAt = confirmed
		t.receiptSeen.Store(true) // the deduplication window starts now
	}
	// No phase is saved for a partition without a confirmed message.
	if confirmed >= 0 && (p.phase != active || brokerEmpty) {
		t.version++
		p.activatedAt = t.version
	}
	p.phase = active
	t.touchLocked(p)
	return p.activatedAt
}

// clockTolerance allows for commit times in whole seconds and for the source's
// clock. It is well below a minute, the least time after which Pulsar's default
// policies drop the state of a disconnected producer.
const clockTolerance = 10 * time.Second

// mayBeStored reports whether an earlier session may have sent the first
// unconfirmed message of a partition. A process cannot have sent a change that
// was committed after it ended. A wrong clock can cause a duplicate here, but
// never a loss, because a false result leads to sending.
func (t *tracker) mayBeStored(p *partitionState, id int64, committed time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case p.expectsEmptyBroker():
		return false
	case id <= p.highest:
		return true
	}
	return p.phase == unresolved &&
		(time.UnixMilli(p.sentBefore).Sub(committed) > clockTolerance || time.Until(committed) > clockTolerance)
}
