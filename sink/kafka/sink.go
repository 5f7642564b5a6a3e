package kafka

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/segmentio/kafka-go/sasl"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// Sink publishes to one Kafka cluster. See sink.Sink for its concurrency rules.
type Sink struct {
	o     Options
	dial  *wire.Dialer
	admin *wire.Client // for requests outside a session

	brokers     *wire.Brokers
	compressors *wire.Compressors
	commands    commands
	retrier     *retrier
	logs        *logAccess
	topicAdmin  *topicAdmin
	topics      *topicCache
	marker      *markerClient
	cursors     *cursorLog // used by transactional delivery only

	// See losses.go.
	confirmations ownership.Confirmations
	savedEnds     savedEnds
	endsCheckedAt atomic.Int64 // Unix milliseconds
	renewal       renewal

	restored bool // owned by the goroutine that calls Restore

	// Sequenced delivery only.
	sequences  *sequenceTracker // nil with other kinds
	ready      chan struct{}    // closed by the first Restore; also in transactional delivery
	runs       []run            // of the current Publish
	checkpoint checkpoint

	commits *commitTracker // transactional delivery; nil with other kinds
	counts  transactionCounts

	throttled throttleClock
	searches  atomic.Int32 // of partitions, in progress

	mu     sync.Mutex
	ses    *session
	closed bool
}

var _ sink.Transactional = (*Sink)(nil)

// Traits implements sink.Broker. Transactional delivery does not read back, because its
// cursor topic records what is committed.
func (s *Sink) Traits() sink.Traits {
	transactional := s.o.Delivery == Transactional
	return sink.Traits{Stateful: true, Forgetful: s.o.Delivery == AtLeastOnce, Readable: !transactional, Transactional: transactional}
}

// New returns a sink. It does not wait for a broker: the sink connects and retries in the background.
func New(o Options) (*Sink, error) {
	mech, err := o.mechanism()
	if err != nil {
		return nil, errcode.KafkaOptionsInvalid.Wrap(err)
	}
	s := assemble(o, mech)
	s.ses = newSession(s)
	return s, nil
}

// assemble returns a sink without a session.
func assemble(options Options, mech sasl.Mechanism) *Sink {
	s := &Sink{o: options, compressors: wire.SharedCompressors(options.Compression)}
	o := &s.o
	o.derive()
	switch o.Delivery {
	case Sequenced:
		s.sequences, s.ready = &sequenceTracker{}, make(chan struct{})
	case Transactional:
		s.commits, s.ready = newCommitTracker(), make(chan struct{})
	}
	s.dial = &wire.Dialer{
		Seeds: o.Brokers, ClientID: o.ClientID, TLS: o.TLSConfig, CAFile: o.TLS.CAFile(), Mechanism: mech, Connect: o.Dial,
		Timeout: min(o.RequestTimeout.Value(), 10*time.Second), RequestTimeout: o.clientTimeout(),
	}
	s.brokers = o.knownBrokers()
	s.admin = wire.NewClient(s.dial, s.brokers, o.RequestTimeout.Value())
	s.commands = commands{broker: o.Brokers[0], principal: o.principal(), iam: o.SASL != nil && o.SASL.AWSIAM != nil}
	s.retrier = &retrier{log: o.Logger, waits: map[*attempts]error{}}
	s.logs = &logAccess{log: o.Logger, conns: wire.NewPool(s.dial), admin: s.admin}
	s.topicAdmin = &topicAdmin{o: o, conns: s.logs.conns, admin: s.admin, commands: s.commands, keepAll: map[string]bool{}, keyless: map[string][]string{}}
	s.topics = &topicCache{
		o: o, admin: s.admin, commands: s.commands, retrier: s.retrier, logs: s.logs, topicAdmin: s.topicAdmin,
		sequences: s.sequences, ready: s.ready, known: map[string]*topic{},
	}
	s.marker = &markerClient{o: o, dial: s.dial, admin: s.admin, commands: s.commands, logs: s.logs, topicAdmin: s.topicAdmin, busy: make(chan struct{}, 1)}
	s.cursors = &cursorLog{o: o, commands: s.commands, retrier: s.retrier, logs: s.logs, topicAdmin: s.topicAdmin, topics: s.topics}
	return s
}

func (s *Sink) session() (*session, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, wire.ErrClosed
	}
	return s.ses, nil
}

// Publish implements sink.Sink. It looks up topics that Partitions has not seen,
// which blocks while the cluster is unreachable. A message for a partition that
// does not exist ends the session.
func (s *Sink) Publish(ctx context.Context, slab *sink.Slab) (int, error) {
	ses, err := s.session()
	if err != nil {
		return 0, err
	}
	if s.sequences != nil {
		return s.publishSequenced(ctx, ses, slab)
	}
	if s.commits != nil {
		return s.publishGrouped(ctx, ses, slab)
	}
	return s.publish(ctx, ses, slab, nil)
}

// publish implements Publish within a session. If set, number is called for
// each accepted message with the session's mu held. It returns true to take
// ownership of the message.
func (s *Sink) publish(ctx context.Context, ses *session, slab *sink.Slab, number func(*lane, sink.Ref) (bool, error)) (int, error) {
	var t *topicLanes
	count := slab.Len()
	ses.mu.Lock()
	for i := range count {
		m := slab.At(i)
		r := m.Info()
		topic := m.Topic()
		size := m.Size()
		if i&255 == 255 { // let the senders in
			ses.mu.Unlock()
			ses.mu.Lock()
		}
		for ses.err == nil && !ses.fits(size) {
			if ses.txn != nil {
				ses.txn.requestRoom()
			}
			ses.wakeForBacklog()
			ses.mu.Unlock()
			select {
			case <-ses.space:
			case <-ses.ctx.Done():
			case <-ctx.Done():
				return i, context.Cause(ctx)
			}
			ses.mu.Lock()
		}
		if t == nil || t.t.name != topic {
			t = ses.topics[topic]
			if t == nil {
				ses.mu.Unlock()
				known, err := s.topics.get(ctx, topic)
				if err != nil {
					if ctx.Err() == nil {
						ses.fail(err)
					}
					return i, err
				}
				ses.mu.Lock()
				t = ses.addTopic(known)
			}
		}
		if t.t.compacted.Load() && !m.HasKey() && s.topicAdmin.allowsEmptyKeys(topic) {
			if err := ses.reportUnkept(ctx, t); err != nil {
				ses.mu.Unlock()
				if ctx.Err() == nil {
					ses.fail(err)
				}
				return i, err
			}
			m.SetEmptyKey()
		}
		l, err := ses.lane(t, r.Partition)
		taken := false
		if err == nil && size > wire.MaxPayload {
			err = sink.TooLarge(m.Decode(new(sink.Message)), errcode.KafkaMessageTooLarge.Errorf("kafka: %w (%d bytes, more than any broker accepts), topic %s", ErrRecordTooLarge, size, topic).
				WithFix("set the sink's oversize policy"))
		}
		if err == nil && number != nil && ses.err == nil {
			taken, err = number(l, m)
		}
		if err != nil {
			ses.mu.Unlock()
			ses.fail(err)
			ses.mu.Lock()
		}
		if ses.err != nil {
			err := ses.err
			ses.mu.Unlock()
			return i, err
		}
		if taken {
			continue
		}
		if l.stored.covers(r) {
			ses.mu.Unlock()
			m.Done(nil)
			ses.mu.Lock()
			continue
		}
		ses.msgs++
		ses.bytes += int64(size)
		if ses.txn != nil {
			ses.txn.accept(l, wire.NewEntry(m, size), r.More)
			continue
		}
		l.enqueue(wire.NewEntry(m, size))
		if !l.listed {
			l.poke()
		}
	}
	ses.wakeForBacklog()
	ses.mu.Unlock()
	return count, nil
}

// fits says whether a message of size bytes may be accepted now (I9). Caller holds mu.
func (ses *session) fits(size int) bool {
	hasRoom := ses.msgs < ses.s.o.maxMessages && ses.bytes+int64(size) <= ses.s.o.Window
	return ses.msgs == 0 || hasRoom
}

// Flush implements sink.Sink. In transactional delivery it commits all published
// messages, even in the middle of a source transaction.
func (s *Sink) Flush(ctx context.Context) error {
	if t := s.transactor(); t != nil {
		t.ses.mu.Lock()
		t.flushing = true
		t.settle()
		t.ses.mu.Unlock()
	}
	return s.awaitIdle(ctx)
}

// awaitIdle waits until all that was accepted is done.
func (s *Sink) awaitIdle(ctx context.Context) error {
	ses, err := s.session()
	if err != nil {
		return err
	}
	for {
		ses.mu.Lock()
		if ses.msgs == 0 {
			ses.mu.Unlock()
			return nil
		}
		if ses.idle == nil {
			ses.idle = make(chan struct{})
		}
		idle := ses.idle
		ses.mu.Unlock()
		select {
		case <-idle:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Reset implements sink.Sink. If ctx ends first, the old session may still
// complete messages, and Reset must be called again.
func (s *Sink) Reset(ctx context.Context) error {
	ses, err := s.session()
	if err != nil {
		return err
	}
	if err := ses.end(ctx); err != nil {
		return err
	}
	s.mu.Lock()
	s.ses = newSession(s)
	s.mu.Unlock()
	return nil
}

// Close implements sink.Sink.
func (s *Sink) Close(ctx context.Context) error {
	ses, err := s.session()
	if err != nil {
		return nil // closed before
	}
	if err := ses.end(ctx); err != nil {
		return err
	}
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.topics.close()
	s.admin.Close()
	s.logs.conns.Close()
	s.marker.close()
	return nil
}

// Status implements sink.Sink.
func (s *Sink) Status() sink.Status {
	ses, err := s.session()
	if err != nil {
		return sink.Status{Err: err}
	}
	st := sink.Status{
		Retries: s.retrier.count.Load(),
		Commits: s.counts.commits.Load(),
		Spread:  s.counts.spread.Load(),
		Hanging: s.counts.hanging.Load(),

		Waiting:      s.searches.Load() > 0,
		Throttled:    s.throttled.active(),
		ThrottledFor: time.Duration(s.throttled.total.Load()),
	}
	ses.mu.Lock()
	st.InFlight, st.Bytes = ses.msgs, ses.bytes
	if ses.err != nil || ses.troubled > 0 {
		st.Err = ses.lastErr
	}
	ses.mu.Unlock()
	st.Err = cmp.Or(st.Err, s.retrier.err())
	return st
}
