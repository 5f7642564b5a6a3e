package client

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// NoBatch is the ID of a message without entries.
const NoBatch int64 = -1

// maxSize is the largest size a get can request (CanalProtocol.proto,
// Get.fetch_size).
const maxSize = math.MaxInt32

// Message is a batch: acknowledged or rolled back as a whole.
type Message struct {
	ID      int64    // NoBatch if the message is empty
	Entries [][]byte // decode each with [ParseEntry]
}

// Wait specifies how long a get waits for a full batch.
type Wait time.Duration

// Special Wait values. A positive value is a timeout.
const (
	NoWait   Wait = -1 // returns the available entries immediately
	WaitFull Wait = 0  // waits until the batch is full
)

// Sentinel errors. Returned errors wrap them, so use errors.Is.
var (
	// ErrRefused means that the server rejected the request. A retry will also be
	// rejected.
	ErrRefused = errors.New("client: refused by the server")
	// ErrNotConnected means that Connect was not called or the connection was
	// lost. Call Connect again.
	ErrNotConnected = errors.New("client: not connected")
)

// Connector is one client's subscription. It is not safe for concurrent use.
// Canceling a waiting call's context closes the connection, because the
// response may still be in flight.
type Connector interface {
	// Connect connects, rolls back batches that an earlier connection left
	// unacknowledged, and repeats the last Subscribe, if any.
	Connect(ctx context.Context) error

	// Disconnect rolls back unacknowledged batches and releases the subscription.
	// The cursor is kept. Disconnect is idempotent.
	Disconnect(ctx context.Context) error

	// Subscribe creates the subscription or replaces its filter for undelivered
	// events. The filter is a comma-separated list of regular expressions that
	// must match all of schema.table. An empty filter matches every table.
	Subscribe(ctx context.Context, filter string) error

	// Unsubscribe deletes the subscription and its cursor.
	Unsubscribe(ctx context.Context) error

	// GetWithoutAck returns the next batch. size is in KiB of entries, unless the
	// server is configured to count events; 0 uses the server's default. Several
	// batches may be outstanding.
	GetWithoutAck(ctx context.Context, size int, wait Wait) (*Message, error)

	// Get is GetWithoutAck and Ack in one.
	Get(ctx context.Context, size int, wait Wait) (*Message, error)

	// Ack acknowledges a batch, which must be the oldest outstanding one. It does
	// nothing for NoBatch.
	Ack(ctx context.Context, id int64) error

	// Rollback discards all outstanding batches. They are redelivered with new
	// IDs.
	Rollback(ctx context.Context) error

	// RollbackTo rolls back the given batch and all later ones. Earlier batches
	// stay outstanding. It does nothing for NoBatch.
	RollbackTo(ctx context.Context, id int64) error

	// List returns the IDs of this connector's outstanding batches, oldest first.
	List(ctx context.Context) ([]int64, error)
}

// outstanding holds the IDs of unacknowledged batches in ascending order.
type outstanding []int64

func (o *outstanding) add(m *Message) {
	if m.ID != NoBatch {
		*o = append(*o, m.ID)
	}
}

func (o *outstanding) acknowledged(id int64) {
	*o = lists.Delete(*o, id)
}

func (o *outstanding) rolledBack(from int64) {
	*o = slices.DeleteFunc(*o, func(x int64) bool { return x >= from })
}

// getAndAck is Get by means of the other calls.
func getAndAck(ctx context.Context, c Connector, size int, wait Wait) (*Message, error) {
	m, err := c.GetWithoutAck(ctx, size, wait)
	if err != nil || m.ID == NoBatch {
		return m, err
	}
	return m, c.Ack(ctx, m.ID)
}
