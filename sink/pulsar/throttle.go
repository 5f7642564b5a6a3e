package pulsar

import (
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	throttleTick    = 500 * time.Millisecond
	throttleRecheck = 3 * time.Second
	throttleMemory  = 12 * time.Second // outlasts a request that was sent during the pause

	// maxThrottle is the longest time without a receipt that counts as throttling.
	maxThrottle = 2 * time.Minute
)

// throttle tracks the delays of a publish limit. It is safe for concurrent use.
type throttle struct {
	seenAt   atomic.Int64 // Unix nanoseconds of the last evidence
	total    atomic.Int64 // nanoseconds
	requests atomic.Int64 // calls that wait for the broker, apart from messages
}

func since(unixNano *atomic.Int64) time.Duration { return time.Since(time.Unix(0, unixNano.Load())) }

func (t *throttle) active() bool { return since(&t.seenAt) < throttleMemory }

// explains reports whether an error is only a timeout on the paused connection.
func (t *throttle) explains(err error) bool {
	code := errcode.Of(err)
	return t.active() && (code == errcode.PulsarNoReceipt || code == errcode.PulsarUnreachable)
}

// watchThrottle recognizes a publish limit. The broker does not announce one, but stops
// reading the connection. It also does that when its bookies stall, so a test message
// on another connection must be stored meanwhile. A lost connection passes that test too,
// so the first pause does not count: see [wire.Client.PausedDuring].
func (n *session) watchThrottle() {
	s, t := n.sink, &n.sink.throttle
	back, ownConnections := n.backend.(*wireBackend)
	for last := time.Now(); ownConnections && retry.Sleep(n.ctx, throttleTick) == nil; {
		elapsed := time.Since(last)
		last = time.Now()
		messages, bytes := s.limiter.held()
		if messages+t.requests.Load() == 0 {
			continue
		}
		if t.active() {
			t.total.Add(int64(elapsed))
		}
		quiet := since(&n.receiptAt)
		transfer := time.Duration(bytes/max(messages, 1)) * time.Second / slowLink
		due := quiet > throttleTick+transfer && quiet < maxThrottle && since(&t.seenAt) > throttleRecheck
		if due && back.wire.PausedDuring(n.ctx, n.storesTestMessage) {
			if !t.active() {
				logonce.Warn(s.opt.Logger, "pulsar: the broker throttles the sink; waiting", "hint", "to publish faster, raise the publish rate of the topic, namespace or broker")
			}
			t.seenAt.Store(time.Now().UnixNano())
		}
	}
}

func (n *session) storesTestMessage() bool {
	lanes := n.all()
	if len(lanes) == 0 {
		return false
	}
	name, err := parseTopic(lanes[0].topic)
	return err == nil && n.sink.onNewConnection(func(back backend) error {
		_, err := n.sink.testDeduplication(n.ctx, back, name.namespace)
		return err
	}) == nil
}

// onNewConnection lends use a backend that no publish limit has paused.
func (s *Sink) onNewConnection(use func(backend) error) error {
	back, err := s.connect()
	if err != nil {
		return err
	}
	defer back.close()
	return use(back)
}
