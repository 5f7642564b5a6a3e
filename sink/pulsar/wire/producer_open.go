package wire

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/sink"
)

// openAtBroker opens the producer at the broker that serves the topic.
func (p *Producer) openAtBroker(ctx context.Context) error {
	if err := p.owner(); err != nil {
		return err
	}
	ctx, cancel := p.c.bound(ctx)
	defer cancel()
	n, err := p.c.lookup(ctx, p.o.Topic)
	if err != nil {
		return err
	}
	id := p.c.ids.Add(1)
	if err := n.register(id, p); err != nil {
		return err
	}
	killpoint.Hit("wire.open")
	a, err := p.create(ctx, n, id, p.o.Access)
	if p.o.Access == Exclusive && p.mayFence(ctx, err) {
		// Fencing raises the epoch, also if this attempt then fails. The old one would make
		// the next attempt take that for a successor.
		p.known = false
		a, err = p.create(ctx, n, id, exclusiveWithFencing)
	}
	if err == nil && !a.ready {
		err = n.localError("opening a producer on", p.o.Topic, "the broker queued the producer")
	}
	if err != nil {
		n.unregister(id)
		if Code(err) < 0 {
			// The producer may be open. Close it so that it cannot block the next
			// one.
			n.send(cmdCloseProducer, closeBody(id, p.c.ids.Add(1)))
		}
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.o.Deduplicates && a.lastSequenceID < p.confirmed {
		// I3: never silent.
		p.abandon(n, id)
		e := Forgot(p.o.Topic, p.o.Name, a.lastSequenceID, p.confirmed)
		e.Broker = n.addr.broker
		return e
	}
	if p.refused >= 0 && a.lastSequenceID >= p.refused {
		// I3: the id is spent, so the message would be called a duplicate.
		p.abandon(n, id)
		return n.localError("sending to", p.o.Topic, fmt.Sprintf("the broker rejected the message with ID %d and stored later ones (up to %d); %s", p.refused, a.lastSequenceID, overtakenSuffix))
	}
	p.refused = -1
	if p.state != opening {
		p.abandon(n, id)
		return ErrClosed
	}
	if n.producer(id) != p {
		// Dead, or closed by the broker, before it was ours.
		return n.localError("opening a producer on", p.o.Topic, "the broker closed the producer immediately")
	}
	p.state = open
	p.conn = n
	p.id = id
	p.last = a.lastSequenceID
	if a.hasTopicEpoch {
		p.topicEpoch = uint64(a.topicEpoch)
		p.known = true
	}
	p.border = p.o.Batching
	p.wakeWriter()
	return nil
}

func (p *Producer) owner() error {
	if p.o.Owner == nil {
		return nil
	}
	return p.o.Owner()
}

// mayFence reports whether to remove the producers that have caused a refusal.
func (p *Producer) mayFence(ctx context.Context, refusal error) bool {
	if Code(refusal) != CodeProducerFenced || p.o.Takeover == nil || !p.o.Takeover() {
		return false
	}
	shared := strings.Contains(refusal.Error(), "existing shared producers")
	replicators := shared && p.o.OnlyReplicators != nil && p.o.OnlyReplicators(ctx)
	// I8: A former owner must not write, and the lease may have ended during that request.
	return (replicators || p.heldBySameName(refusal)) && p.owner() == nil
}

// heldBySameName reports that a producer with the same name holds the topic.
func (p *Producer) heldBySameName(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Code == CodeProducerFenced && strings.HasSuffix(strings.TrimSpace(e.Message), heldBy+p.o.Name)
}

func (p *Producer) create(ctx context.Context, n *conn, id uint64, access Access) (answer, error) {
	request := p.c.ids.Add(1)
	b := appendText(nil, producerTopic, p.o.Topic)
	b = appendNum(b, producerProducerID, id)
	b = appendNum(b, producerRequestID, request)
	b = appendText(b, producerProducerName, p.o.Name)
	if s := (sink.Schema{Definition: p.o.Schema, Type: p.o.SchemaType, Key: p.o.KeySchema}); s != (sink.Schema{}) {
		b = appendData(b, producerSchema, encodeSchema(s))
	}
	b = appendBool(b, producerUserProvidedProducerName, true)
	b = appendNum(b, producerProducerAccessMode, uint64(access))
	// I8: by our topic epoch the broker knows that another producer was there since, and refuses. Not when fencing:
	// there it would refuse too, but close the other one's producer first.
	if p.known && access == Exclusive {
		b = appendNum(b, producerTopicEpoch, p.topicEpoch)
	}
	a, err := n.request(ctx, "opening a producer on", p.o.Topic, cmdProducer, request, b)
	if err == nil && a.typ != cmdProducerSuccess {
		err = n.localError("opening a producer on", p.o.Topic, "invalid response")
	}
	return a, err
}

// abandon gives up a producer ID on a connection, without waiting for the broker.
func (p *Producer) abandon(n *conn, id uint64) {
	n.unregister(id)
	n.send(cmdCloseProducer, closeBody(id, p.c.ids.Add(1)))
}
