package pulsarclient

import (
	"context"
	"strings"
	"time"

	official "github.com/apache/pulsar-client-go/pulsar"
	"github.com/apache/pulsar-client-go/pulsar/backoff"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

var compressions = map[string]official.CompressionType{
	"none": official.NoCompression, "lz4": official.LZ4, "zlib": official.ZLib,
	"zstd": official.ZSTD, "snappy": official.SNAPPY,
}

func (c *client) options(topic string) official.ProducerOptions {
	return official.ProducerOptions{
		Topic:                           topic,
		Name:                            c.opt.Name,
		DisableBatching:                 true, // the broker judges an entry by its first id only
		SendTimeout:                     -1,   // a timeout would fail messages that may still be stored; the watchdog decides
		MaxPendingMessages:              c.opt.MaxPending,
		CompressionType:                 compressions[c.opt.Compression],
		CompressionLevel:                official.Faster,
		PartitionsAutoDiscoveryInterval: 1000 * time.Hour, // cannot be disabled, and does not apply to a single partition
		// I8: Other modes would let a stale process with the same name write
		// concurrently.
		ProducerAccessMode: official.ProducerAccessModeExclusive,
	}
}

// producer implements pulsar.LibraryProducer.
type producer struct {
	official.Producer
	callback func(official.MessageID, *official.ProducerMessage, error)
}

func (c *client) NewProducer(topic string, reconnecting func() pulsar.Backoff, done pulsar.Receipt) (pulsar.LibraryProducer, error) {
	o := c.options(topic)
	o.BackOffPolicyFunc = func() backoff.Policy { return reconnecting() }
	p, err := c.CreateProducer(o)
	if err != nil {
		return nil, err
	}
	return &producer{p, func(id official.MessageID, pm *official.ProducerMessage, err error) {
		at := wire.Position{Ledger: -1, Entry: -1}
		if id != nil {
			at = wire.Position{Ledger: id.LedgerID(), Entry: id.EntryID()}
		}
		done(*pm.SequenceID, at, err == nil && isDuplicate(id), err)
	}}, nil
}

func (p *producer) Send(message any) {
	p.SendAsync(context.Background(), message.(*official.ProducerMessage), p.callback)
}

// isDuplicate reports whether a receipt has no entry (-1:-1).
func isDuplicate(id official.MessageID) bool {
	return id != nil && id.LedgerID() == -1 && id.EntryID() == -1
}

func (c *client) Deduplicates(ctx context.Context, topic string) (bool, error) {
	o := c.options(topic)
	o.ProducerAccessMode = official.ProducerAccessModeShared // other sinks test here too
	p, err := c.CreateProducer(o)
	if err != nil {
		return false, err
	}
	defer p.Close()
	ctx, cancel := context.WithTimeout(ctx, c.opt.Timeout)
	defer cancel()
	id := time.Now().UnixMilli() // rises over restarts; if not, both are duplicates
	var second official.MessageID
	for range 2 {
		if second, err = p.Send(ctx, &official.ProducerMessage{Payload: []byte("binlogmq"), SequenceID: &id}); err != nil {
			return false, err
		}
	}
	return isDuplicate(second), nil
}

// newMessage copies m. One string holds the key and all header values.
func newMessage(m *sink.Message, id *int64) any {
	pm := &official.ProducerMessage{SequenceID: id}
	n := len(m.Key)
	for i := range m.Headers {
		n += len(m.Headers[i].Value)
	}
	var b strings.Builder
	b.Grow(n)
	b.Write(m.Key)
	for i := range m.Headers {
		b.Write(m.Headers[i].Value)
	}
	text := b.String()
	pm.Key = text[:len(m.Key)]
	if len(m.Headers) > 0 {
		pm.Properties = make(map[string]string, len(m.Headers))
		at := len(m.Key)
		for i := range m.Headers {
			next := at + len(m.Headers[i].Value)
			pm.Properties[m.Headers[i].Name] = text[at:next]
			at = next
		}
	}
	if m.Value != nil { // a nil payload is sent as null value: a tombstone
		// The client reads the payload after send has returned, maybe after the message is
		// done with an error and its buffer used for another.
		pm.Payload = append(make([]byte, 0, len(m.Value)), m.Value...)
	}
	if m.Time > 0 {
		pm.EventTime = time.UnixMilli(m.Time)
	}
	return pm
}
