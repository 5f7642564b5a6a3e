package kafka

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// session holds the lanes and connections between two resets. fail ends it.
type session struct {
	s       *Sink
	ctx     context.Context
	cancel  context.CancelCauseFunc
	wg      sync.WaitGroup
	ctl     *wire.Client
	wake    chan struct{} // to the manager
	space   chan struct{} // to Publish: something is done
	retries *atomic.Int64
	txn     *transactor // transactional delivery; nil with other kinds

	identified chan struct{} // closed once started is set
	lossFound  chan struct{} // to watchEnds: a renewal is due

	mu          sync.Mutex
	err         error // why it ended; nil while active
	msgs        int64 // accepted and not done
	bytes       int64 // their payload
	started     bool  // producerID and epoch are valid
	renewing    bool  // no lane may send or search, because those two are about to change; see renewal.go
	producerID  int64
	epoch       int16
	recoveredAt int64 // see sequencedState
	opened      bool  // something was published; of the publishing goroutine
	topics      map[string]*topicLanes
	brokers     map[int32]*broker
	refresh     map[string]struct{} // topics whose leaders are to be looked up
	idle        chan struct{}       // closed when msgs reaches 0; nil without waiters
	free        []*producerBatch
	troubled    int   // lanes, brokers and manager with an error
	lastErr     error // the youngest of those errors
}

type topicLanes struct {
	t     *topic
	lanes []*lane // by partition; nil: not in use

	reportedUnkept bool // see Env.OnUnkept
}

func newSession(s *Sink) *session {
	ses := &session{
		s:       s,
		ctl:     wire.NewClient(s.dial, s.brokers, min(s.o.RequestTimeout.Value(), 3*time.Second)),
		wake:    make(chan struct{}, 1),
		space:   make(chan struct{}, 1),
		retries: &s.retrier.count,
		topics:  map[string]*topicLanes{},
		brokers: map[int32]*broker{},
		refresh: map[string]struct{}{},

		identified: make(chan struct{}),
		lossFound:  make(chan struct{}, 1),
	}
	ses.ctx, ses.cancel = context.WithCancelCause(context.Background())
	if s.commits != nil {
		ses.txn = newTransactor(ses)
	}
	ses.wg.Go(ses.manage)
	return ses
}

// setTrouble counts an error that is being retried in (err set) or out. Caller holds mu.
func (ses *session) setTrouble(had bool, err error) {
	if err != nil {
		ses.lastErr = err
	}
	switch has := err != nil; {
	case has && !had:
		ses.troubled++
	case had && !has:
		ses.troubled--
	}
	if ses.err == nil {
		ses.s.retrier.sessionTroubled.Store(ses.troubled > 0)
		ses.s.retrier.succeeded()
	}
}

// fail ends the session and stops the senders and the manager. Unsent messages
// fail with err immediately, and in-flight ones when their sender stops. Only
// the first call has an effect.
func (ses *session) fail(err error) {
	ses.mu.Lock()
	if ses.err != nil {
		ses.mu.Unlock()
		return
	}
	ses.err = err
	ses.lastErr = err
	ses.s.retrier.sessionTroubled.Store(false)
	var rest []wire.Entry
	for l := range ses.eachLane {
		if l.waiting != nil {
			l.waiting.Stop()
			l.waiting = nil
		}
		rest = l.drain(rest)
	}
	if ses.txn != nil {
		rest = ses.txn.drain(rest)
	}
	ses.cancel(err)
	ses.mu.Unlock()
	ses.done(rest, err)
}

// done reports the fate of messages. Caller does not hold mu.
func (ses *session) done(entries []wire.Entry, err error) {
	if len(entries) == 0 {
		return
	}
	n, size := int64(len(entries)), int64(0)
	done := sink.Completion{Err: err}
	for _, e := range entries {
		if !e.Message.HasOwner() { // cursor records are not counted
			n--
			continue
		}
		size += int64(e.Payload)
		done.Add(e.Message)
	}
	done.Flush()
	ses.mu.Lock()
	ses.msgs -= n
	ses.bytes -= size
	if ses.idle != nil && ses.msgs == 0 {
		close(ses.idle)
		ses.idle = nil
	}
	ses.mu.Unlock()
	notify(ses.space)
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// newBatch returns an empty batch. Caller holds mu.
func (ses *session) newBatch(l *lane) *producerBatch {
	if n := len(ses.free); n > 0 {
		b := ses.free[n-1]
		ses.free = ses.free[:n-1]
		b.l = l
		return b
	}
	return &producerBatch{l: l}
}

// recycle keeps a batch that is done for another use. Caller holds mu.
func (ses *session) recycle(b *producerBatch) {
	clear(b.entries)
	*b = producerBatch{entries: b.entries[:0]}
	if len(ses.free) < 256 && cap(b.entries) <= 1<<15 {
		ses.free = append(ses.free, b)
	}
}

// lane returns the lane of a partition of a known topic, or nil if the topic has
// no lane yet. Caller holds mu.
func (ses *session) lane(t *topicLanes, partition int32) (*lane, error) {
	if partition < 0 || int(partition) >= len(t.lanes) {
		return nil, topicError(t.t.name, fmt.Errorf("partition %d does not exist; the topic has %d", partition, len(t.lanes)))
	}
	l := t.lanes[partition]
	if l == nil {
		l = &lane{ses: ses, t: t.t, partition: partition}
		if t.t.confirmed != nil {
			l.stored = t.t.confirmed[partition]
		}
		if ses.txn != nil {
			l.stored, l.first = ses.txn.resume, -1
		}
		if ses.s.sequences != nil {
			l.seq = &laneSync{c: &t.t.state.partitions[partition]}
			l.withState(func(p *partitionState) { l.number, ses.recoveredAt = p.acked, ses.s.sequences.recoveredAt })
		}
		t.lanes[partition] = l
		ses.lookUp(t.t.name)
	}
	return l, nil
}

// addTopic makes room for the lanes of a topic. Caller holds mu.
func (ses *session) addTopic(t *topic) *topicLanes {
	tl := ses.topics[t.name]
	if tl == nil {
		tl = &topicLanes{t: t, lanes: make([]*lane, t.partitions)}
		ses.topics[t.name] = tl
	}
	return tl
}

// start gets a producer id. It retries until the session ends.
func (ses *session) start() error {
	if ses.s.ready != nil {
		select {
		case <-ses.s.ready:
		case <-ses.ctx.Done():
			return context.Cause(ses.ctx)
		}
	}
	if ses.txn != nil {
		return ses.takeOver()
	}
	if tracker := ses.s.sequences; tracker != nil {
		ses.mu.Lock()
		defer ses.mu.Unlock()
		id := tracker.identity()
		ses.producerID, ses.epoch, ses.started = id.producerID, id.epoch, true
		if ses.s.checkpoint.store != nil {
			ses.wg.Go(ses.checkpointIdle)
		}
		return nil
	}
	id, epoch, err := ses.s.newProducerID(ses.ctx, ses.ctl)
	if err != nil {
		return err
	}
	ses.s.o.Logger.Debug("kafka: session started", "producer_id", id, "epoch", epoch)
	ses.mu.Lock()
	defer ses.mu.Unlock()
	ses.producerID, ses.epoch, ses.started = id, epoch, true
	return nil
}

// end ends the session and waits for its goroutines.
func (ses *session) end(ctx context.Context) error {
	ses.fail(sink.ErrReset)
	done := make(chan struct{})
	go func() {
		ses.wg.Wait()
		if ses.txn != nil {
			ses.txn.closed.Do(ses.txn.co.close) // the manager has used it first, then the transactor; end may be called again
		}
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
