package pulsar

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/paged"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/internal/statecodec"
)

// The saved state is a version byte, the time of the last receipt, and three lists:
// confirmed IDs, suspect IDs and phases. Versions 1 and 2, which are only read, end
// after that many lists. Version 4 is version 3, and means that partitions
// may have the subscription of pulsar.hold. Such a partition keeps an entry with the
// confirmed ID -1 when the cursor moves, so that later runs still release its messages.
// Version 5 is version 4 with a fourth list, of partitionState.snapshotAt. It is written only
// while that list has entries.
//
// A list is a count followed by entries sorted by partition name. An entry is
// the length of the prefix shared with the previous name, the length of the
// remainder, the remainder, and the value plus one. All numbers are uvarints.
const (
	stateVersion    = 1
	suspectsVersion = 2
	phasesVersion   = 3
	holdVersion     = 4
	snapshotVersion = 5

	maxSavedPartitions = 1 << 24
)

// Values in the list of phases. Any higher value is the sentBefore time of an
// unresolved partition. Other active partitions are not listed.
const (
	savedIdle      = 0
	savedReplaying = 1 // active, with unconfirmed messages from earlier sessions
	savedEmpty     = 2 // active, and the broker's state is expected to be empty
)

// savedState is a decoded state. Its maps are keyed by full partition name.
type savedState struct {
	lastReceipt int64 // Unix milliseconds
	confirmed   map[string]int64
	suspects    map[string]int64
	phases      map[string]int64
	snapshots   map[string]int64
	held        bool
}

// append appends the encoded state to dst.
func (t *tracker) append(dst []byte, held bool) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.receiptSeen.Swap(false) {
		t.lastReceipt = time.Now().UnixMilli()
	}
	t.updateLists()
	version := byte(phasesVersion)
	lists := []*paged.Map[int64]{&t.lists.confirmed, &t.lists.suspects, &t.lists.phases, &t.lists.snapshots}
	switch {
	case t.lists.snapshots.Len() > 0:
		version = snapshotVersion
	case held:
		version = holdVersion
	}
	if version < snapshotVersion {
		lists = lists[:3]
	}
	dst = binary.AppendUvarint(append(dst, version), uint64(t.lastReceipt))
	for _, list := range lists {
		dst = list.Append(binary.AppendUvarint(dst, uint64(list.Len())), appendEntry)
	}
	return dst
}

// updateLists copies the changed partitions into the lists. t.mu is held.
func (t *tracker) updateLists() {
	set := func(list *paged.Map[int64], name string, value int64) {
		if value >= 0 {
			list.Set(name, value)
		} else {
			list.Delete(name)
		}
	}
	for _, p := range t.changed {
		p.listed.Store(false) // first, so that a concurrent receipt lists it again
		set(&t.lists.confirmed, p.name, p.confirmed.Load())
		if p.held {
			t.lists.confirmed.Set(p.name, p.confirmed.Load())
		}
		set(&t.lists.suspects, p.name, p.suspect.Load())
		set(&t.lists.phases, p.name, t.savedPhase(p))
		set(&t.lists.snapshots, p.name, cmp.Or(p.snapshotAt.Load(), -1))
	}
	t.changed = t.changed[:0]
}

// savedPhase returns p's value in the list of phases, or -1. t.mu is held.
func (t *tracker) savedPhase(p *partitionState) int64 {
	switch confirmed := p.confirmed.Load(); {
	case !t.savePhases || confirmed < 0:
		return -1
	case p.phase != idle && p.expectsEmptyBroker():
		return savedEmpty
	case p.highest > confirmed:
		return savedReplaying
	case p.phase == idle:
		return savedIdle
	case p.phase == unresolved:
		return p.sentBefore
	}
	return -1
}

func appendEntry(dst []byte, previous, name string, value int64) []byte {
	shared := 0
	for shared < min(len(previous), len(name)) && previous[shared] == name[shared] {
		shared++
	}
	dst = binary.AppendUvarint(dst, uint64(shared))
	dst = binary.AppendUvarint(dst, uint64(len(name)-shared))
	dst = append(dst, name[shared:]...)
	return binary.AppendUvarint(dst, uint64(value+1))
}

func parseState(b []byte) (savedState, error) {
	if len(b) == 0 {
		return savedState{}, ErrBadState
	}
	version, r := b[0], statecodec.NewReader(b[1:])
	s := savedState{lastReceipt: int64(r.Number(math.MaxInt64)), held: version >= holdVersion}
	s.confirmed = readList(r)
	if version >= suspectsVersion {
		s.suspects = readList(r)
	}
	if version >= phasesVersion {
		s.phases = readList(r)
	}
	if version >= snapshotVersion {
		s.snapshots = readList(r)
	}
	if version < stateVersion || version > snapshotVersion || !r.Done() {
		return savedState{}, fmt.Errorf("%w (version %d, %d bytes)", ErrBadState, version, len(b))
	}
	return s, nil
}

func readList(r *statecodec.Reader) map[string]int64 {
	n := r.Number(maxSavedPartitions)
	values := map[string]int64{}
	name := ""
	for range n {
		shared := r.Number(uint64(len(name)))
		name = name[:shared] + r.Text()
		if r.Failed() {
			break
		}
		values[name] = int64(r.Number(math.MaxInt64)) - 1
	}
	if len(values) != int(n) {
		r.Fail()
	}
	return values
}

// restore replaces the tracker's content.
func (t *tracker) restore(from savedState, o origin) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.partitions, t.changed, t.lists = map[string]*partitionState{}, nil, savedLists{}
	t.lastReceipt, t.restoredAt, t.origin = from.lastReceipt, time.Now().UnixMilli(), o
	for name, id := range from.confirmed {
		t.partitionLocked(name).confirmed.Store(id)
	}
	for name, id := range from.suspects {
		t.partitionLocked(name).suspect.Store(id)
	}
	if !t.savePhases {
		return
	}
	for name, value := range from.phases {
		p := t.partitionLocked(name)
		switch {
		case value == savedIdle:
			p.phase = idle
		case value == savedEmpty && !o.expired:
			p.phase, p.emptyAt = unresolved, p.confirmed.Load()
		case value > savedEmpty:
			p.phase, p.sentBefore = unresolved, value
		default:
			p.phase = unresolved
		}
	}
}

// Traits implements sink.Broker.
func (s *Sink) Traits() sink.Traits {
	return sink.Traits{Stateful: true, Forgetful: true, Readable: true}
}

// Replayed implements sink.Broker. The state says nothing about unconfirmed messages.
func (s *Sink) Replayed(context.Context) (func() bool, error) { return nil, nil }

// AcknowledgedCounts implements sink.Broker. Pulsar detects duplicates by sequence, not by count.
func (s *Sink) AcknowledgedCounts() map[string][]int64 { return nil }

// StoredCounts implements sink.Broker, like AcknowledgedCounts.
func (s *Sink) StoredCounts(context.Context) (map[string][]int64, error) { return nil, nil }

// Mark implements sink.Broker.
func (s *Sink) Mark() int64 { return s.accepted }

// Acknowledge implements sink.Broker. It does nothing, because the state
// follows the broker's receipts and not the cursor.
func (s *Sink) Acknowledge(int64) {}

// Notes implements sink.Broker.
func (s *Sink) Notes() int64 { return s.tracker.suspects.Load() }

// AppendState implements sink.Broker.
func (s *Sink) AppendState(dst []byte) []byte { return s.tracker.append(dst, s.holds.used.Load()) }

// Restore implements sink.Broker. It does not wait for the broker: each
// partition is recovered when it is opened. From now on, the sink probes the
// broker while idle and reports an outage in Status.
func (s *Sink) Restore(ctx context.Context, state []byte, how sink.Continuation) (fresh bool, err error) {
	from := savedState{lastReceipt: time.Now().UnixMilli()}
	first := !s.restored.Load()
	o := origin{drained: first && s.drained}
	switch {
	case how == sink.Moved:
		// Earlier receipts say nothing about the messages after a moved cursor.
	case len(state) == 0:
		o.empty = true
	default:
		if from, err = parseState(state); err != nil {
			return false, &DeliveryError{Code: errcode.PulsarStateCorrupt, Err: err, Fix: "restore the saved position from a backup"}
		}
		o.expired = time.Since(time.UnixMilli(from.lastReceipt)) > s.opt.DeduplicationWindow.Value()
	}
	for name := range from.confirmed {
		s.compactor.partition(name) // its backlog ages without new messages
	}
	s.tracker.restore(from, o)
	saved, err := parseState(state) // also after a move
	for name := range saved.confirmed {
		s.used.Store(topicOf(name).full, true)
	}
	if err == nil && (saved.held || s.opt.Hold != nil) {
		s.holds.used.Store(true)
		// The state has the time of the last message only for the whole sink.
		sinceReceipt := time.Since(time.UnixMilli(saved.lastReceipt))
		recent := s.opt.Hold != nil && sinceReceipt < s.opt.Hold.Time.Value()
		mayHold := saved.held && recent && how != sink.Moved // a move may lead to another cluster
		for name := range saved.confirmed {
			s.tracker.setHeld(name, true)
			s.holds.inherit(name, mayHold)
			if s.opt.holdsSnapshots() {
				s.tracker.setSnapshotAt(s.tracker.partition(name), 0, saved.snapshots[name])
			}
		}
	}
	s.opt.Logger.Debug("pulsar: state restored", "partitions", len(from.confirmed), "drained", o.drained,
		"last_receipt", time.UnixMilli(from.lastReceipt).UTC())
	s.mu.Lock()
	s.topics = map[string]*topicInfo{} // the caller reloads partition counts too
	s.mu.Unlock()
	s.restored.Store(true)
	if first {
		return false, nil
	}
	return false, s.Reset(ctx)
}
