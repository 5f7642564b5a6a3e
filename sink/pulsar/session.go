package pulsar

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	maxConcurrentOpens  = 16
	maxConcurrentCloses = 32

	// grace is how long Reset and Close wait for outstanding receipts.
	grace = 2 * time.Second

	// staleConnectionTimeout is how long a broker keeps a dead connection by
	// default: twice its keepAliveIntervalSeconds.
	staleConnectionTimeout = 60 * time.Second
)

type laneKey struct {
	topic     string
	partition int32
}

// session lasts from one Reset to the next. It owns a backend, its lanes and
// their goroutines, the watchdog and the broker probe.
type session struct {
	sink     *Sink
	backend  backend
	previous <-chan struct{} // closed when the previous session has closed its producers
	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	window   int           // limit of in-flight messages per lane
	closing  atomic.Bool   // Reset or Close is in progress, so errors are expected
	ended    chan struct{} // closed when the session stops accepting messages
	gone     chan struct{} // closed when all resources are released

	producers atomic.Int64 // number of open producers

	opening, closers, scans chan struct{} // semaphores

	mu     sync.Mutex
	lanes  map[laneKey]*lane
	err    error // why the session stopped accepting messages
	failed bool  // all pending messages were failed with err

	// The most recently used lane. Only the publishing goroutine uses these.
	last    *lane
	lastKey laneKey

	receiptAt  atomic.Int64 // Unix nanoseconds at which the watchdog last saw receipts
	saving     atomic.Bool  // saveIdleMarks is running
	probing    atomic.Bool  // probeTopic is running
	aliveSince atomic.Int64 // Unix nanoseconds since which probeTopic has succeeded, or 0
	progressed atomic.Bool  // receipts arrived since the last broker probe
}

func (s *Sink) newSession(previous <-chan struct{}) (*session, error) {
	back, err := s.connect()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	n := &session{
		sink: s, backend: back, previous: previous, ctx: ctx, cancel: cancel, window: s.opt.window(),
		opening: make(chan struct{}, maxConcurrentOpens), ended: make(chan struct{}), gone: make(chan struct{}),
		closers: make(chan struct{}, maxConcurrentCloses), scans: make(chan struct{}, maxConcurrentScans),
		lanes: map[laneKey]*lane{},
	}
	n.wg.Go(n.watch)
	n.wg.Go(n.probeBroker)
	n.wg.Go(n.watchThrottle)
	n.wg.Go(func() { topicSubscriber{s, map[topicName]bool{}}.run(ctx) })
	n.wg.Go(func() { s.holds.run(ctx) })
	n.wg.Go(func() { s.holds.endUnused(ctx) })
	n.wg.Go(func() { s.compactor.run(ctx) })
	if s.admin != nil {
		n.wg.Go(func() { s.checkPostponed(ctx) })
	}
	return n, nil
}

// lane returns the lane of a topic partition, made on first use.
func (n *session) lane(topic string, partition int32) (*lane, error) {
	key := laneKey{topic, partition}
	if n.last != nil && n.lastKey == key {
		return n.last, nil
	}
	l := n.lanes[key] // needs no lock, because only this goroutine adds lanes
	if l == nil {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.err != nil {
			return nil, n.err
		}
		l = &lane{s: n, topic: topic, partition: partition, where: fmt.Sprintf("%s partition %d", topic, partition),
			stagedID: -1, lastID: -1, suspect: -1, asleep: true, wake: make(chan struct{}, 1)}
		n.lanes[key] = l
	}
	n.last, n.lastKey = l, key
	return l, nil
}

// goLane starts the goroutine of a lane that is not direct any more. l.mu is held.
func (n *session) goLane(l *lane) { n.wg.Go(l.run) }

// begin runs f in a goroutine of the session, unless that ends.
func (n *session) begin(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.closing.Load() { // end says so before it takes n.mu, and waits for goroutines after it
		n.wg.Go(f)
	}
}

// refuse stops accepting messages. Pending ones are still sent.
func (n *session) refuse(err error) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err == nil {
		n.err = err
		close(n.ended)
	}
	return n.err
}

// fail ends the session and fails all pending messages. The first error affects
// every lane, because the stored state is then unknown.
func (n *session) fail(err error) {
	n.refuse(err)
	n.mu.Lock()
	if n.failed {
		n.mu.Unlock()
		return
	}
	n.failed = true
	n.err = err
	n.mu.Unlock()
	n.cancel()
	n.sink.tries.Failed(n.sink.opt.Logger, "pulsar: session failed", err)
	for _, l := range n.all() { // with n.err set, no lane is added
		l.abandon(err)
	}
}

// all returns the current lanes.
func (n *session) all() []*lane {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Collect(maps.Values(n.lanes))
}

// end ends the session. On return all messages are done and no completions
// follow. Cleanup continues until gone is closed.
func (n *session) end(ctx context.Context) {
	n.closing.Store(true)
	n.refuse(sink.ErrReset)
	n.cancel()
	go n.free()
	if msgs, _ := n.sink.limiter.held(); msgs > 0 {
		// A producer that closes in order gets the receipts of what the broker has.
		select {
		case <-n.gone:
		case <-time.After(grace):
		case <-ctx.Done():
		}
	}
	for _, l := range n.all() {
		l.abandon(sink.ErrReset)
	}
	// Only running completions remain, and owners do not block.
	_ = n.sink.limiter.wait(context.Background())
}

// free closes producers and client once no goroutine of ours uses them.
func (n *session) free() {
	defer close(n.gone)
	n.wg.Wait()
	lanes := n.all()
	var wg sync.WaitGroup
	next := atomic.Int64{}
	for range min(maxConcurrentCloses, len(lanes)) {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(lanes)); i = next.Add(1) - 1 {
				if p := lanes[i].prod; p != nil {
					p.close()
				}
			}
		})
	}
	wg.Wait()
	n.backend.close()
	if n.previous != nil {
		<-n.previous
	}
}

func newBackoff() retry.Backoff {
	return retry.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
}
