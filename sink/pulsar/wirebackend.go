package pulsar

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// Values of pulsar.producer.
const (
	ProducerClient = "client" // pulsar-client-go
	ProducerWire   = "wire"   // the built-in producer
)

// wireBackend is the backend that uses the built-in producer.
type wireBackend struct {
	inspector
	s *Sink
}

func newWireBackend(s *Sink) (backend, error) {
	c, err := s.opt.wireClient()
	if err != nil {
		return nil, err
	}
	return &wireBackend{s: s, inspector: inspector{c, s.opt.producerName()}}, nil
}

func (o *Options) wireClient() (*wire.Client, error) {
	c, err := wire.New(wire.Options{URL: o.URL, Tokens: o.tokens(), TLS: o.TLSConfig, CAFile: o.TLS.CAFile(),
		ConnectTimeout: o.timeout(), OperationTimeout: o.timeout(), Logger: o.Logger})
	if err != nil {
		return nil, errcode.PulsarOptions.Errorf("pulsar: %w", err)
	}
	return c, nil
}

// prepare implements backend. The producer encodes a message only when it sends it.
func (b *wireBackend) prepare(*entry) {}

func (b *wireBackend) open(ctx context.Context, topic string, r wire.Receiver) (producer, int64, error) {
	o := b.s.exclusive(topic)
	o.Batching, o.Compression = b.s.opt.Batching, b.s.opt.Compression
	var schema sink.Schema
	if l, ok := r.(*lane); ok {
		schema = l.firstSchema()
	}
	var p *wire.Producer
	err := b.withSchema(ctx, topic, schema, func(s sink.Schema) (err error) {
		o.Schema, o.SchemaType = s.Definition, s.Type
		o.KeySchema = s.Key
		p, err = b.wire.Open(ctx, o, r)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	b.s.opened.Store(topic, true)
	return &wireProducer{p: p}, p.LastSequenceID(), nil
}

// exclusive are the options of the one producer of a topic.
func (s *Sink) exclusive(topic string) wire.ProducerOptions {
	var requires string
	if s.opt.Mirror {
		requires = topicOf(topic).full
	}
	return wire.ProducerOptions{
		Topic: topic, Name: s.opt.producerName(), Access: wire.Exclusive, Requires: requires,
		Owner: s.opt.Owner,
		// I8: At startup this process is the owner. Later, a producer with the same
		// name may be its successor.
		Takeover: func() bool {
			_, before := s.opened.Load(topic)
			return !before || s.opt.Owner != nil
		},
		OnlyReplicators: func(ctx context.Context) bool { return s.onlyReplicators(ctx, topic) },
		Deduplicates:    s.reliesOnDeduplication(topic),
	}
}

type wireProducer struct {
	p    *wire.Producer
	msgs []wire.Message // reused by send
}

func (p *wireProducer) send(entries []entry) {
	p.msgs = p.msgs[:0]
	for i := range entries {
		e := &entries[i]
		p.msgs = append(p.msgs, wire.Message{ID: e.id, Source: e.m, Size: e.wire, SchemaVersion: e.version})
	}
	p.p.Send(p.msgs...)
	clear(p.msgs)
}

func (p *wireProducer) stop() { p.p.Stop() }

func (p *wireProducer) expect(id int64) { p.p.Expect(id) }

func (p *wireProducer) close() { p.p.Close() }

// deduplicates implements backend: the broker must remember an id for the name.
func (b *wireBackend) deduplicates(ctx context.Context, topic string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, b.s.opt.timeout())
	defer cancel()
	o := wire.ProducerOptions{Topic: topic, Name: b.s.opt.producerName(), Access: wire.Shared} // other sinks test here too
	receipt := make(wire.Outcome, 1)
	p, err := b.wire.Open(ctx, o, receipt)
	if err != nil {
		return false, err
	}
	id := max(time.Now().UnixMilli(), p.LastSequenceID()+1)
	p.Send(wire.NewMessage(id, []byte("binlogmq")))
	select {
	case err = <-receipt:
	case <-ctx.Done():
		err = fmt.Errorf("no receipt: %w", ctx.Err())
	}
	p.Close()
	if err != nil && !errors.Is(err, wire.ErrDeduplicated) {
		return false, err
	}
	p, err = b.wire.Open(ctx, o, receipt)
	if err != nil {
		return false, err
	}
	defer p.Close()
	return p.LastSequenceID() == id, nil
}

func (b *wireBackend) lastError() error { return b.wire.Complaint() }

func (b *wireBackend) close() { b.wire.Close() }

// window is how many messages of a lane may be on the wire.
func (o *Options) window() int {
	if o.Producer == ProducerWire {
		return int(o.maxMessages) // it queues without reserving
	}
	return laneMessages
}
