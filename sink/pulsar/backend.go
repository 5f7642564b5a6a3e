package pulsar

import (
	"context"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// backend is a connection to a cluster. It is safe for concurrent use.
type backend interface {
	// partitions returns the partition count, or 0 for a non-partitioned topic. The
	// broker may auto-create the topic.
	partitions(ctx context.Context, topic string) (int, error)

	// existingPartitions is like partitions, but does not create the topic.
	existingPartitions(ctx context.Context, topic string) (int, error)

	// ping checks that the cluster serves requests. The topic need not exist.
	ping(ctx context.Context, topic string) error

	// prepare copies what the backend needs of e.m after the message is done. Only Publish calls it.
	prepare(e *entry)

	// open creates the Exclusive producer of a partition. last is the broker's last
	// sequence ID for the producer name, or -1.
	open(ctx context.Context, topic string, r wire.Receiver) (p producer, last int64, err error)

	// tail returns the highest ID of this sink's messages in a partition, or -1.
	tail(ctx context.Context, topic string) (int64, error)

	// scan is wire.Client.Scan.
	scan(ctx context.Context, topic string, from wire.From, visit func(*wire.Stored) error) error

	// deduplicates sends test messages and reports whether the topic deduplicates.
	deduplicates(ctx context.Context, topic string) (bool, error)

	// keepTestTopic leaves a subscription without a backlog, so that the broker does
	// not delete the topic as inactive.
	keepTestTopic(ctx context.Context, topic string)

	// lastError returns the most recent background error, or nil.
	lastError() error

	// close frees everything. It may take long and is called once, after all
	// producers are closed.
	close()
}

// inspector implements the backend methods that pulsar-client-go cannot provide.
type inspector struct {
	wire         *wire.Client
	producerName string
}

func (i inspector) partitions(ctx context.Context, topic string) (int, error) {
	return i.wire.Partitions(ctx, topic)
}

func (i inspector) existingPartitions(ctx context.Context, topic string) (int, error) {
	return i.wire.ExistingPartitions(ctx, topic)
}

func (i inspector) ping(ctx context.Context, topic string) error { return i.wire.Ping(ctx, topic) }

func (i inspector) tail(ctx context.Context, topic string) (int64, error) {
	return i.wire.Tail(ctx, topic, i.producerName)
}

func (i inspector) scan(ctx context.Context, topic string, from wire.From, visit func(*wire.Stored) error) error {
	_, err := i.wire.Scan(ctx, topic, from, visit)
	return err
}

// producer sends the entries of one lane.
type producer interface {
	// send hands entries to the broker, without waiting for it or keeping the slice. It is
	// called by one goroutine at a time, and may call the receiver before it returns.
	send(entries []entry)

	// stop returns when the producer no longer reads the messages that it was or will be
	// given. It may be called from any goroutine.
	stop()

	// expect sets the highest confirmed ID, before the first send. The producer
	// fails if the broker's last ID is lower after a reconnect.
	expect(id int64)

	// close lets the broker release the name. It may take long.
	close()
}

// entry is an accepted message that is not yet done.
type entry struct {
	id   int64 // the broker's sequence id
	m    sink.Ref
	size int64 // payload bytes, as counted by the limiter
	wire int   // bytes of the entry that grow with the message; see wire.Size

	message any                 // filled by the client's prepare
	version *wire.SchemaVersion // see schemaVersions.stamp
}
