package sink

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
)

// Header is a Kafka record header or a Pulsar property. Value is UTF-8 text.
type Header struct {
	Name  string
	Value []byte
}

// SequenceOf returns the sequence in a message's headers. ok is false if they have none that is valid.
func SequenceOf(headers []Header) (sequence int64, ok bool) {
	for _, h := range slices.Backward(headers) {
		if h.Name == headername.Seq {
			sequence, err := strconv.ParseInt(string(h.Value), 10, 64)
			return sequence, err == nil
		}
	}
	return 0, false
}

// Message is the decoded form of a message; see [Ref.Decode] and [NewSlab].
type Message struct {
	Topic     string
	Partition int32  // -1 where the sink has no partitions
	SubIndex  uint16 // numbers the messages that one change yields
	Sequence  int64  // the change's sequence in this sink; increases within a lane, stable across replays
	Time      int64  // commit time of the change in milliseconds since 1970 UTC
	Key       []byte // nil: none
	Value     []byte // nil: tombstone
	Headers   []Header
	Schema    *Schema // of Value, for a SchemaStore; may be nil
	Owner     Owner   // see NewSlab
	More      bool    // messages of the same source transaction may follow; only a Transactional sink looks at it
	JSON      bool    // Value is known to be valid JSON on one line
	UTF8      bool    // Value is known to be valid UTF-8
	Snapshot  bool    // it has a row of a snapshot that is no repair

	// NullHeaders makes nil header values null instead of empty, on Kafka.
	NullHeaders bool
}

// Owner receives the outcomes of messages one by one, under the rules of Slab.OnDone.
type Owner interface {
	MessageDone(m *Message, err error)
}

// Size is the number of payload bytes of m: key, value and headers.
func (m *Message) Size() int {
	n := len(m.Key) + len(m.Value)
	for i := range m.Headers {
		n += len(m.Headers[i].Name) + len(m.Headers[i].Value)
	}
	return n
}

// ErrReset is the outcome of messages that were in flight when the sink was
// reset or closed.
var ErrReset = errors.New("sink: reset while the message was in flight")

// Status describes a sink for health checks and metrics.
type Status struct {
	Err      error // the error that the sink is currently retrying; nil when healthy
	InFlight int64 // messages accepted and not done
	Bytes    int64 // their payload bytes
	Retries  int64 // sends repeated since start

	Throttled    bool          // a broker's quota is delaying messages
	ThrottledFor time.Duration // the sum of such delays since start

	// Waiting means that messages are held up by something that may take long without being
	// an error: a search of a partition, or the reader of a pipe.
	Waiting bool

	// Set only by a Transactional sink.
	Commits int64 // transactions committed since start
	Spread  int64 // source transactions split across commits, and so not visible atomically
	Hanging int64 // partitions where a hanging transaction blocks read_committed consumers
}

// Sink publishes messages to one broker system.
//
// Publish, Reset and Close are called by one goroutine at a time; Partitions,
// Status and Check may be called from any.
type Sink interface {
	// Partitions returns the topic's partition count, as used for key hashing. It
	// creates the topic if configured to, and retries while the broker is
	// unreachable, until ctx ends. The count is fixed for the lifetime of the
	// sink.
	Partitions(ctx context.Context, topic string) (int32, error)

	// Publish accepts a slab's messages in order without waiting for the broker. It blocks
	// while the limit on in-flight messages or bytes is reached. Slab.OnDone reports every
	// accepted message exactly once. After the last one, the sink must not read the slab.
	//
	// The sink retries broker outages indefinitely. OnDone with an error means that
	// the session has failed: the sink fails its pending messages and accepts no
	// more until Reset.
	//
	// Publish returns an error only if ctx ended or the session failed. accepted
	// is then the number of messages that were or will be reported.
	Publish(ctx context.Context, slab *Slab) (accepted int, err error)

	// Flush returns when every accepted message is done, or ctx ends.
	Flush(ctx context.Context) error

	// Reset ends the session and starts a new one. In-flight messages complete
	// with ErrReset unless their outcome is known. The old session reports no
	// completions after Reset returns.
	Reset(ctx context.Context) error

	// Close ends the session as Reset does and frees everything. The sink cannot be used again.
	Close(ctx context.Context) error

	// Status returns a snapshot.
	Status() Status

	// Check reports what would keep the sink from publishing, to the given topics
	// or at all. They need not exist yet. It may run concurrently with any method but Close.
	Check(ctx context.Context, topics ...string) []Finding
}
