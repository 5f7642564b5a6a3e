package pulsar

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink"
)

// The broker's sequence id is Sequence<<subIndexBits | SubIndex.
const (
	subIndexBits = 10
	maxSubIndex  = 1<<subIndexBits - 1
	maxSequence  = 1<<(63-subIndexBits) - 1
	metadataRoom = 64 // magic, checksum, lengths, times, codec; the producer's name comes on top
)

// Sink publishes to one Pulsar cluster. See sink.Sink for its concurrency rules.
type Sink struct {
	opt     Options
	connect func() (backend, error)
	admin   *admin // nil without AdminURL
	limiter inFlightLimiter
	tracker *tracker
	marker  markerClient
	claims  claimCache
	holds   holdManager

	entryOverhead int // see entrySize

	compactor     compactor
	keyless       keylessTopics
	throttle      throttle
	confirmations ownership.Confirmations // of a mirror

	tries      outage.Retry // see setHealth
	retries    atomic.Int64
	duplicates atomic.Int64 // messages that were already stored; tests prove replays with it
	restored   atomic.Bool

	mu       sync.Mutex
	current  *session // never nil
	closed   bool
	topics   map[string]*topicInfo // pinned partition counts
	checked  map[string]bool       // whether deduplication is on, by namespace
	problems map[any]error         // see setHealth

	// SetCheckpoint sets save and drained before restored becomes true.
	save         func(context.Context) error
	drained      bool
	saving       chan struct{} // held during a save
	savedVersion atomic.Int64  // highest tracker version that is saved

	checking  sync.Mutex // serializes deduplication tests
	restoring sync.Mutex // keeps a lane from taking a partition of a restored topic for an orphan
	opened    sync.Map   // partitions on which this sink has opened a producer
	keeps     sync.Map   // the results of mustKeep, by namespace
	keepAll   sync.Map   // full topic names; see KeepAllMessages
	used      sync.Map   // full names of the topics that this run has opened, or an earlier one has published to
	postponed sync.Map   // values of topicName; see postpone

	warnUnreadable, warnLimitDenied, warnOtherSchema sync.Once

	// Only the publishing goroutine uses these.
	accepted int64
	stage    stage
}

var _ sink.SchemaStore = (*Sink)(nil)

// New returns a sink, which connects on first use.
func New(o Options) (*Sink, error) {
	o.derive()
	s := &Sink{opt: o}
	s.connect = func() (backend, error) {
		if o.Producer == ProducerWire {
			return newWireBackend(s)
		}
		return newClient(s)
	}
	if o.AdminURL != "" {
		s.admin = newAdmin(&o)
	}
	return s, s.start()
}

func (s *Sink) start() error {
	s.entryOverhead = metadataRoom + len(s.opt.producerName())
	s.limiter = inFlightLimiter{maxMsgs: s.opt.maxMessages, maxBytes: s.opt.Window}
	s.topics, s.checked = map[string]*topicInfo{}, map[string]bool{}
	s.tracker = newTracker()
	s.problems = map[any]error{}
	s.saving = make(chan struct{}, 1)
	var err error
	if s.marker.client, err = s.opt.wireClient(); err != nil {
		return err
	}
	s.holds = holdManager{opt: &s.opt, client: s.marker.client, admin: s.admin, tries: &s.tries, mustKeep: s.mustKeep, tracker: s.tracker, partitions: map[string]*heldPartition{}}
	s.holds.expiries = map[string]knownExpiry{}
	s.holds.used.Store(s.opt.Hold != nil)
	s.compactor.sink = s
	s.keyless.topics = map[topicName]*keylessTopic{}
	s.current, err = s.newSession(nil)
	return err
}

func (s *Sink) session() (*session, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, errClosed
	}
	return s.current, nil
}

// Flush implements sink.Sink.
func (s *Sink) Flush(ctx context.Context) error { return s.limiter.wait(ctx) }

// Reset implements sink.Sink. It waits up to two seconds for receipts and fails
// the remaining messages with sink.ErrReset.
func (s *Sink) Reset(ctx context.Context) error {
	n, err := s.session()
	if err != nil {
		return err
	}
	n.end(ctx)
	next, err := s.newSession(n.gone)
	if err != nil {
		return err
	}
	s.retries.Add(1)
	s.mu.Lock()
	s.current = next
	s.mu.Unlock()
	return nil
}

// Close implements sink.Sink. If ctx ends before the producers are closed they are
// closed in the background; another Close waits for them again.
func (s *Sink) Close(ctx context.Context) error {
	s.mu.Lock()
	n := s.current
	first := !s.closed
	s.closed = true
	s.mu.Unlock()
	if first {
		n.end(ctx)
		s.marker.close()
	}
	select {
	case <-n.gone:
		if s.admin != nil {
			s.admin.close()
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("pulsar: closing the producers: %w", ctx.Err())
	}
}
