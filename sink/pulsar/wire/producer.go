package wire

import (
	"context"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/internal/queue"
)

// Access is the access mode of a producer (ProducerAccessMode).
type Access int

// Supported access modes.
const (
	Shared               Access = 0
	Exclusive            Access = 1
	exclusiveWithFencing Access = 3
)

const (
	batchMessages  = 1000
	batchBytes     = 128 << 10
	firstBatch     = 4 << 10 // before a receipt has shown that larger ones pass
	smallInFlight  = 4       // in-flight batches before the next one waits to fill
	turnBytes      = 64 << 10
	turnMessages   = 1000
	firstProbeWait = 10 * time.Millisecond
	maxProbeWait   = time.Second
)

// ProducerOptions configure a Producer.
type ProducerOptions struct {
	Topic string // full name, of one partition where the topic has partitions
	Name  string // the name by which the broker remembers ids

	Access Access

	// Requires, if set, is a topic that must exist for the producer to reconnect. Otherwise
	// it fails, because reconnecting would auto-create a deleted topic or a lone partition.
	Requires string

	// The schema to open with. The zero values mean none.
	Schema     string
	SchemaType sink.SchemaType
	KeySchema  sink.KeySchema

	// Owner, if set, is called before each attempt to open the producer or to fence
	// another. An error means that this process must not send. It must not block.
	Owner func() error

	// Takeover, if set, decides whether to fence a producer with the same name. The
	// broker cannot distinguish a stale connection from a successor, so only the
	// lease holder may return true.
	Takeover func() bool

	// OnlyReplicators, if set, reports whether the Shared producers that hold the topic
	// are all replicators. Takeover then applies to them too.
	OnlyReplicators func(context.Context) bool

	// Deduplicates means that deduplication is on. A last sequence ID below the
	// confirmed one is then an error.
	Deduplicates bool

	// Batching packs several messages into an entry.
	Batching    bool
	Compression string // none, lz4, zlib, zstd, snappy; of the payload, a batch as a whole
}

// Receiver gets the results of a producer. It must not block or close the producer.
type Receiver interface {
	// Receipt reports that messages are persisted. Receipts come in send order, from
	// one goroutine at a time. ids is not empty, and is valid only during the call.
	Receipt(ids []int64, duplicate bool)

	// Failure is final for the producer, and may come from any goroutine. id is the failed message, or -1.
	Failure(id int64, err error)
}

type state int

const (
	opening state = iota
	open
	failed
	closed
)

// Producer sends to one topic. Calls of Send and Close must not overlap.
//
// Its queue holds the unconfirmed messages in ID order: first those that the
// broker already had (skipped), then those in flight, then those not yet sent.
// A reconnect makes all of them unsent again.
type Producer struct {
	c           *Client
	o           ProducerOptions
	r           Receiver
	fixedFields []byte // of MessageMetadata, the same in every entry
	compression int
	ctx         context.Context // of opening it again
	cancel      context.CancelFunc
	wg          sync.WaitGroup

	composing sync.Mutex // held while a writer may read the sources of messages; taken before mu

	mu         sync.Mutex
	state      state
	conn       *conn // nil unless open
	id         uint64
	topicEpoch uint64
	known      bool  // topicEpoch is set
	last       int64 // last_sequence_id at the last opening
	queue      queue.Queue[Message]
	entries    queue.Queue[entry] // on the wire
	skipped    int                // at the head of queue
	sent       int                // skipped and on the wire
	probe      int64              // id of the message sent once more to learn whether it is persisted; -1: none
	border     bool               // batching: no receipt yet since the last opening
	alone      bool               // the entry on the wire is larger than any before, or the border's
	ready      bool               // in the connection's list
	stopped    bool               // see Stop
	turnFrom   int64              // lowest id of the writer's latest turn

	confirmed int64 // highest id with a receipt; -1
	largest   int   // entry that a receipt has shown to pass, uncompressed bytes
	batchCap  int   // of an entry of several messages
	batchRoom int   // bytes that the next batch lacks, if the writer has found it too small
	checksums int   // errors of checksum in a row
	reopens   int   // openings since the last receipt
	refused   int64 // id of an entry that the broker has not stored, though what followed it may be; -1: none

	probeWait  retry.Backoff
	probeTimer *time.Timer
}

// entry is a SEND on the wire.
type entry struct {
	first, last int64
	n, size     int
}

// Open makes one attempt to create a producer. Once open, the producer
// reconnects by itself.
func (c *Client) Open(ctx context.Context, o ProducerOptions, r Receiver) (*Producer, error) {
	typ, err := compression(o.Compression)
	if err != nil {
		return nil, err
	}
	p := &Producer{c: c, o: o, r: r, fixedFields: fixedFields(&o), compression: typ, last: -1, probe: -1, confirmed: -1, refused: -1, batchCap: batchBytes}
	p.probeWait = retry.Backoff{Min: firstProbeWait, Max: maxProbeWait}
	p.ctx, p.cancel = context.WithCancel(c.ctx)
	if err := p.openAtBroker(ctx); err != nil {
		p.cancel()
		return nil, err
	}
	return p, nil
}

// LastSequenceID returns the broker's last sequence ID at the latest connect.
// It is -1 for an unknown producer name or without deduplication.
func (p *Producer) LastSequenceID() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last
}

// Expect sets the highest confirmed ID. The producer fails if the broker's last
// ID is lower after a reconnect; see [Forgotten].
func (p *Producer) Expect(id int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.confirmed = max(p.confirmed, id)
}

// closeBody encodes a CommandCloseProducer. CommandCloseConsumer and CommandUnsubscribe have the same layout.
func closeBody(id, request uint64) []byte {
	b := appendNum(nil, closeProducerID, id)
	return appendNum(b, closeRequestID, request)
}

// Send queues messages, whose IDs must increase, and returns. After a failure, Stop or Close
// it does nothing.
func (p *Producer) Send(msgs ...Message) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped || p.state == failed || p.state == closed {
		return
	}
	for _, m := range msgs {
		m.Size = m.batchedSize()
		p.batchRoom -= m.Size
		p.queue.Push(m)
	}
	p.wakeWriter()
}

// Stop ends all sending, also after a reconnect. When it returns, the producer no longer reads
// the source of any message. It may be called from any goroutine, including by the Receiver.
func (p *Producer) Stop() {
	p.mu.Lock()
	p.stopped = true
	p.mu.Unlock()
	p.awaitTurn()
}

// fail ends the producer with an error. It may be called more than once.
func (p *Producer) fail(id int64, err error) {
	p.mu.Lock()
	if p.state == failed || p.state == closed {
		p.mu.Unlock()
		return
	}
	n, pid := p.conn, p.id
	p.state = failed
	p.dropConnection()
	p.queue.Clear()
	p.cancel()
	p.mu.Unlock()
	if n != nil {
		p.abandon(n, pid)
	}
	p.r.Failure(id, err)
}

// Close releases the producer name. It drops unsent messages and waits for
// outstanding receipts, at most for the operation timeout.
func (p *Producer) Close() {
	p.mu.Lock()
	n, id, was := p.conn, p.id, p.state
	if was == open {
		// Stop sending, but keep processing receipts.
		for p.queue.Len() > p.sent {
			p.queue.PopBack()
		}
	} else {
		p.state = closed
	}
	p.mu.Unlock()
	if was == open {
		ctx, cancel := p.c.bound(context.Background())
		request := p.c.ids.Add(1)
		_, err := n.request(ctx, "closing a producer on", p.o.Topic, cmdCloseProducer, request, closeBody(id, request))
		cancel()
		if err != nil {
			p.c.recordError(err)
		}
		n.unregister(id)
	}
	p.cancel()
	p.mu.Lock()
	p.state = closed
	p.dropConnection()
	p.queue.Clear()
	p.mu.Unlock()
	p.awaitTurn()
	p.wg.Wait()
}
