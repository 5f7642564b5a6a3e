package sink

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
)

// ScanFunc is the signature of [Broker.Scan].
type ScanFunc func(ctx context.Context, c *ScanCursor, visit func(*Record) error) error

// ScanCursor is the progress of reading one partition.
type ScanCursor struct {
	Topic     string
	Partition int32
	State     []byte // the sink's saved state, which identifies its messages

	// Claim is the field of that name in the bridge's state. It adds the sink's earlier producers.
	Claim ownership.Claim

	// History asks for replaced messages too, if the sink holds them despite compaction.
	History bool

	// Retained asks for every message that the broker still has, whatever keeps it.
	Retained bool
	// Latest lets a new cursor skip all but the partition's last few messages.
	Latest bool

	// Scan sets the remaining fields.
	Segment, Offset int64 // the next message's position; zero is the start
	Untrimmed       bool  // the broker proves that retention has removed nothing
	Overtaken       bool  // retention or compaction may have removed messages that followed those already read

	ViewEnd [2]int64  // Pulsar: the segment and offset before which the compacted view is read
	Since   time.Time // Kafka: the tombstones that the cursor still needs were first compacted after it
}

// Record is a message in a topic. Its slices are valid during the visit only.
type Record struct {
	Key           []byte
	Value         []byte // empty for a tombstone
	Headers       []Header
	Time          int64  // of publication, in Unix milliseconds
	SchemaVersion []byte // if the broker stores schemas
	Own           bool   // the broker attributes the message to one of this sink's producers, current or earlier

	Producer string // the broker's name or ID for the producer; "" if it has none
	Peer     bool   // the producer is another sink that is still in use
	FromSink bool   // the producer is known to be some sink, whether or not that is still in use

	Segment, Offset int64 // a ScanCursor that has passed the message is greater
}
