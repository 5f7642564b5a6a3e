package pulsar

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// Library is pulsar-client-go. Package engine/pulsarclient sets the fields when a program imports it.
// This package must not import that library, because its logins link Kubernetes and gRPC.
var Library struct {
	NewClient func(LibraryOptions) (LibraryClient, error)

	// NewMessage copies m for [LibraryProducer.Send].
	NewMessage func(m *sink.Message, id *int64) any

	ErrTooLarge error // the library has refused a message for its size
	ErrClosed   error // the producer has closed itself
}

// UsesLibrary reports whether a sink publishes with [Library]. With zlib it never does, because
// the library compresses empty tombstones, which Python consumers discard.
func UsesLibrary(p *config.Pulsar) bool { return p.Producer != ProducerWire && p.Compression != "zlib" }

// LibraryOptions configure a [LibraryClient].
type LibraryOptions struct {
	*Options
	Name         string           // of all producers
	Tokens       wire.TokenSource // may be nil
	Timeout      time.Duration    // of one request to a broker
	TokenTimeout time.Duration
	MaxPending   int // messages per producer
}

// LibraryClient is a client of [Library]. It is safe for concurrent use.
type LibraryClient interface {
	// NewProducer opens the Exclusive producer of a partition. When that has lost its connection, it
	// calls reconnecting, and connects again only after the call has returned.
	NewProducer(topic string, reconnecting func() Backoff, done Receipt) (LibraryProducer, error)

	// Deduplicates sends a test message twice, and reports whether the broker dropped the second.
	Deduplicates(ctx context.Context, topic string) (bool, error)

	// Warnf adds to the library's log, and LastError returns a recent warning from there, or nil.
	// The format is that of fmt.Errorf.
	Warnf(string, ...any)
	LastError() error

	Close()
}

// LibraryProducer is a producer of [Library].
type LibraryProducer interface {
	// Send does not wait for the broker. It may panic while the producer closes itself.
	Send(message any)
	Close()
}

// Receipt gets the result of each message. The position is -1:-1 unless the broker has just stored it.
type Receipt func(id int64, at wire.Position, duplicate bool, err error)

// Backoff is the library's backoff.Policy.
type Backoff interface {
	Next() time.Duration
	IsMaxBackoffReached() bool
	Reset()
}
