package simulated

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

var errUnreachable = errcode.PulsarUnreachable.New("the broker does not answer")

// Pulsar is a broker for a sink without producer state. It drops a message whose
// sequence is not above the last one of its partition.
type Pulsar struct {
	mu        sync.Mutex
	condition Condition
	messages  []Message
	producers []*Producer
	added     map[string]int32 // partitions, by topic
	marker    string
}

// NewPulsar returns a broker on which every topic exists.
func NewPulsar() *Pulsar { return &Pulsar{added: map[string]int32{}} }

// Close implements Broker.
func (b *Pulsar) Close() {}

// Grow implements Broker.
func (b *Pulsar) Grow(topic string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.added[topic]++
	return nil
}

// Marked implements Broker.
func (b *Pulsar) Marked() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.marker != ""
}

// Set implements Broker.
func (b *Pulsar) Set(c Condition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.condition = c
	for _, p := range b.producers {
		p.send()
	}
}

// Condition implements Broker.
func (b *Pulsar) Condition() Condition {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.condition
}

// Messages implements Broker.
func (b *Pulsar) Messages() []Message {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clip(b.messages)
}

func (b *Pulsar) store(ref sink.Ref) {
	m := ref.Decode(new(sink.Message))
	for _, last := range slices.Backward(b.messages) {
		if last.Topic == m.Topic && last.Partition == m.Partition {
			if cmp.Or(cmp.Compare(m.Sequence, last.Sequence), cmp.Compare(m.SubIndex, last.SubIndex)) <= 0 {
				return
			}
			break
		}
	}
	stored := Message{Topic: m.Topic, Partition: m.Partition, Sequence: m.Sequence, SubIndex: m.SubIndex, Key: bytes.Clone(m.Key), Value: bytes.Clone(m.Value)}
	for _, h := range m.Headers {
		stored.Headers = append(stored.Headers, sink.Header{Name: h.Name, Value: bytes.Clone(h.Value)})
	}
	b.messages = append(b.messages, stored)
}

// Producer is a sink on a [Pulsar], whose lock guards it.
type Producer struct {
	sinktest.Inert // it keeps no state, and compacts nothing

	broker  *Pulsar
	process *Process
	pending []sink.Ref
	stored  int // of pending
	failure error
	counts  map[string]int32 // the partitions in use, by topic
	drained chan struct{}    // closed when pending becomes empty
}

var _ sink.Broker = (*Producer)(nil)

// Connect returns a sink of process p.
func (b *Pulsar) Connect(p *Process) *Producer {
	b.mu.Lock()
	defer b.mu.Unlock()
	producer := &Producer{broker: b, process: p, counts: map[string]int32{}}
	b.producers = append(b.producers, producer)
	return producer
}

func (p *Producer) send() {
	if p.process.Dead() || p.broker.condition == Down {
		return
	}
	for ; p.stored < len(p.pending); p.stored++ {
		p.broker.store(p.pending[p.stored])
	}
	if p.broker.condition == Up {
		p.complete(nil)
	}
}

func (p *Producer) complete(err error) {
	for _, m := range p.pending {
		m.Done(err)
	}
	if p.pending, p.stored = nil, 0; p.drained != nil {
		close(p.drained)
		p.drained = nil
	}
}

// Partitions implements sink.Sink.
func (p *Producer) Partitions(_ context.Context, topic string) (int32, error) {
	p.broker.mu.Lock()
	defer p.broker.mu.Unlock()
	p.counts[topic] = cmp.Or(p.counts[topic], partitions+p.broker.added[topic])
	return p.counts[topic], nil
}

// Recount implements sink.Broker.
func (p *Producer) Recount(_ context.Context, topics []string) (map[string]int32, error) {
	p.broker.mu.Lock()
	defer p.broker.mu.Unlock()
	counts := map[string]int32{}
	for _, topic := range topics {
		counts[topic] = partitions + p.broker.added[topic]
	}
	return counts, nil
}

// ReadMarker implements sink.Broker.
func (p *Producer) ReadMarker(context.Context) (string, error) {
	p.broker.mu.Lock()
	defer p.broker.mu.Unlock()
	return p.broker.marker, nil
}

// WriteMarker implements sink.Broker.
func (p *Producer) WriteMarker(_ context.Context, value string) error {
	p.broker.mu.Lock()
	defer p.broker.mu.Unlock()
	if p.process.Dead() || p.broker.condition == Down {
		return errUnreachable
	}
	p.broker.marker = value
	return nil
}

// Ownership makes the bridge record its sequences in the marker, as it does for a real broker.
func (p *Producer) Ownership() ownership.Broker { return cluster{} }

// cluster implements ownership.Broker for a broker that is never replaced and keeps its topics.
type cluster struct{}

func (cluster) Cluster(context.Context) (ownership.Cluster, error) {
	return ownership.Cluster{ID: "pulsar"}, nil
}

func (cluster) SavedProducer(context.Context, []byte) (ownership.Producer, error) {
	return ownership.Producer{}, nil
}

func (cluster) Producer(context.Context) (ownership.Producer, ownership.Scope) {
	return ownership.Producer{ID: "binlogmq"}, ownership.PerName
}

func (cluster) InspectTopics(context.Context, []string) (map[string]ownership.TopicState, error) {
	return nil, nil
}

func (cluster) Confirmed(string) ownership.Confirmed { return ownership.Confirmed{} }

func (cluster) EmptyTopics(context.Context, []string) (map[string]ownership.Emptiness, error) {
	return nil, nil
}

// MessageLimit implements sink.Broker.
func (p *Producer) MessageLimit(context.Context, string) (int, error) { return messageLimit, nil }

// Publish implements sink.Sink.
func (p *Producer) Publish(_ context.Context, slab *sink.Slab) (accepted int, err error) {
	p.broker.mu.Lock()
	defer p.broker.mu.Unlock()
	for ; accepted < slab.Len() && p.failure == nil; accepted++ {
		m := slab.At(accepted)
		if m.Framed() > messageLimit {
			p.failure = sink.TooLarge(m.Decode(new(sink.Message)), errcode.SinkMessageTooLarge.New("the message is too large"))
			break
		}
		p.pending = append(p.pending, m)
	}
	p.send()
	return accepted, p.failure
}

// Flush implements sink.Sink.
func (p *Producer) Flush(ctx context.Context) error {
	p.broker.mu.Lock()
	if len(p.pending) == 0 {
		p.broker.mu.Unlock()
		return nil
	}
	if p.drained == nil {
		p.drained = make(chan struct{})
	}
	drained := p.drained
	p.broker.mu.Unlock()
	select {
	case <-drained:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Reset implements sink.Sink.
func (p *Producer) Reset(context.Context) error {
	p.broker.mu.Lock()
	defer p.broker.mu.Unlock()
	p.failure = nil
	p.complete(sink.ErrReset)
	return nil
}

// Close implements sink.Sink.
func (p *Producer) Close(ctx context.Context) error {
	err := p.Reset(ctx)
	p.broker.mu.Lock()
	defer p.broker.mu.Unlock()
	p.broker.producers = slices.DeleteFunc(p.broker.producers, func(other *Producer) bool { return other == p })
	return err
}

// Status implements sink.Sink.
func (p *Producer) Status() (s sink.Status) {
	p.broker.mu.Lock()
	defer p.broker.mu.Unlock()
	if s.InFlight = int64(len(p.pending)); s.InFlight > 0 && p.broker.condition != Hung {
		s.Err = errUnreachable
	}
	return s
}

// Check implements sink.Sink.
func (p *Producer) Check(context.Context, ...string) []sink.Finding { return nil }

// Traits implements sink.Broker.
func (p *Producer) Traits() sink.Traits { return sink.Traits{Readable: true} }

// ReadBack implements sink.Broker.
func (p *Producer) ReadBack(_ context.Context, topic string, partition int32, from sink.From, visit func(*sink.Stored) error) error {
	for _, m := range p.broker.Messages() {
		if m.Topic == topic && m.Partition == partition && m.Sequence > from.After {
			if err := visit(&sink.Stored{Headers: m.Headers}); err != nil {
				return err
			}
		}
	}
	return nil
}
