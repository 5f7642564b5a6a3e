package bridge

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/store"
)

// session spans the time between two sink resets. Its state is then discarded,
// so results of a failed attempt cannot count toward the next one.
type session struct {
	b        *Bridge
	encoding *encode.Encoding // set by startEncoding
	offset   int64            // sequence = ordinal + offset

	// See finishUpgrade.
	upgrading  bool
	sentBefore int64 // the last ordinal that earlier sessions of this run sent

	publishing sync.Mutex                // serializes Sink.Publish, which heartbeats may share
	counts     *encode.TransactionCounts // after the last acknowledged batch; guarded by savedState.ackMu

	order chan *task // encoding tasks in the order of their messages
	work  chan *task // the same tasks, for idle workers

	failed chan struct{} // closed with the first failure
	once   sync.Once
	cause  error // set before failed is closed

	rejected atomic.Pointer[encode.Rejection] // see noteRejection

	sent           atomic.Bool   // something was published
	lost           atomic.Bool   // a message may be stored without being confirmed
	tasks          sync.Pool     // per session, because its workers may still reference recycled tasks
	encoded        atomic.Int64  // bytes of slabs that are not done
	outstanding    atomic.Int64  // slabs published and not done
	unpublished    atomic.Int64  // tasks queued and not fully published
	fetching       atomic.Bool   // the intake is waiting for a batch
	midTransaction atomic.Bool   // that batch continues a transaction
	idle           chan struct{} // signalled when outstanding falls to 0
	room           chan struct{} // signalled when the window may have room
	acks           chan struct{} // signalled when the batch tracker may have a ready batch

	account    *store.Account // of the window; set by run
	unfinished int            // how many of the latest batches hold the open transaction; of the goroutine that pulls

	mu       sync.Mutex // guards the fields below
	tracker  batchTracker
	observed []observedBatch // one per open batch of the batch tracker
	dropped  []droppedRows   // of those batches, in binlog order
}

func newSession(b *Bridge) *session {
	queue := 4 * (b.o.Workers + 1)
	s := &session{
		b:     b,
		order: make(chan *task, queue), work: make(chan *task, queue),
		failed: make(chan struct{}), idle: make(chan struct{}, 1), room: make(chan struct{}, 1), acks: make(chan struct{}, 1),
	}
	s.tasks.New = func() any {
		c := &task{session: s, out: make(chan *slab, taskSlabs)}
		c.claimed.Store(true)
		return c
	}
	return s
}

// startEncoding lets the session continue from the current state.
func (s *session) startEncoding(ctx context.Context) (err error) {
	b := s.b
	start := encode.Start{Rejected: b.rejected, Omissions: &b.omissions}
	start.Merges, _ = b.o.Drift.(encode.Merges)
	b.saved.read(func(st *State) {
		start.Epoch, start.Offset, start.Transaction = st.Epoch, st.Offset, st.Transaction
		start.UniqueKeys, start.Origins = KeyRule(b.o.KeyRule).For(st) == UniqueKeys, st.Origins
		start.EarlierBefore, start.OmitAbove = st.EarlierBefore, st.SizeRule.Limit
		start.EarlierFilters = st.EarlierFilters
		start.Safeguards = st.Safeguards
		b.omissions.any.Store(len(st.Omitted) > 0)
		for _, w := range st.withheldAfter(b.stats.acked.Load()) {
			start.Withheld = append(start.Withheld, w.restore())
		}
	})
	s.upgrading = start.EarlierBefore == unbounded || start.Safeguards.From == unbounded
	s.sentBefore = b.replay.farthest
	s.offset, s.counts = start.Offset, start.Transaction
	s.encoding, err = b.encoder.NewEncoding(ctx, b.topics, start)
	return err
}

// fail ends the session with its first failure.
func (s *session) fail(err error) {
	s.once.Do(func() {
		s.cause = err
		close(s.failed)
	})
}

// messageFailed fails the session, because one failed message fails its batch.
func (s *session) messageFailed(m sink.Ref, err error) {
	s.lost.Store(true)
	s.noteRejection(err)
	select {
	case <-s.failed:
		return
	default:
	}
	r := m.Info()
	s.fail(fmt.Errorf("message %d.%d to topic %s, partition %d: %w", r.Sequence, r.SubIndex, m.Topic(), r.Partition, err))
}

// run publishes until soft ends (then it drains and returns nil), hard ends, or something fails.
// All goroutines that it starts have ended when it returns.
func (s *session) run(soft, hard context.Context) error {
	ctx, cancel := context.WithCancel(hard)
	defer cancel()
	intake, stopIntake := context.WithCancel(ctx)
	defer stopIntake()
	defer context.AfterFunc(soft, stopIntake)()

	s.account = s.b.o.Budget.Open()
	defer s.closeAccount()

	var wg sync.WaitGroup
	wg.Go(func() { // a failure anywhere ends all
		select {
		case <-s.failed:
			cancel()
		case <-ctx.Done():
		}
	})
	for range s.b.o.Workers {
		wg.Go(func() { s.encodeWork(ctx) })
	}
	wg.Go(func() {
		defer close(s.order)
		s.pull(intake, ctx)
	})
	wg.Go(func() { s.acknowledgeReady(ctx) })
	if s.b.o.Heartbeat != nil {
		wg.Go(func() { s.sendHeartbeats(intake) })
	}
	if s.b.identity != nil {
		wg.Go(func() { s.watchMarker(ctx) })
	}
	if s.b.broker != nil {
		wg.Go(func() { s.b.watchPartitions(intake) })
	}
	if s.b.o.Ownership != nil {
		wg.Go(func() { s.b.topics.watchDeletions(intake) })
	}
	if s.b.transactional != nil {
		wg.Go(func() { s.yieldToRing(ctx) })
	}

	err := s.publish(ctx)
	if err == nil {
		// Intake has ended, all is published.
		err = s.finish(ctx)
	}
	cancel()
	wg.Wait()
	select {
	case <-s.failed:
		// What failed first is the reason; the rest are its consequences.
		err = s.cause
	default:
	}
	s.observeRollback(err)
	return err
}

// saveChanges saves the state if a topic was pinned.
func (s *session) saveChanges(ctx context.Context) error {
	if s.b.saved.isDurable() {
		return nil
	}
	if drift := s.b.o.Drift; drift != nil { // first, because a saved change may not be reported again
		if err := drift.Save(ctx); err != nil {
			return err
		}
	}
	s.b.saved.ackMu.Lock() // no acknowledgement with an older state meanwhile
	defer s.b.saved.ackMu.Unlock()
	killpoint.Hit("bridge.pin")
	return s.b.saved.saveChanges(ctx)
}
