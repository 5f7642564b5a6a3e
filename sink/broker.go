package sink

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
)

// Traits say what a [Broker] does in its current configuration. They never change.
type Traits struct {
	// Stateful means that the sink remembers what the broker has stored, to detect duplicates
	// and losses across restarts. Its owner stores the sink's state in the cursor, in the
	// same write as the position (I2).
	Stateful bool

	// Forgetful means that the state records confirmed messages, but nothing about later
	// ones. The owner then handles a change of the configuration as for a sink without state.
	Forgetful bool

	Readable      bool // ReadBack may be called
	Transactional bool // the sink is a [Transactional] one that keeps source transactions whole
}

// Continuation describes how the messages published after a restart relate to
// those published before it.
type Continuation uint8

const (
	// Same means that the same messages follow the state, in the same order.
	Same Continuation = iota
	// Changed means that the configuration changed, so the messages may differ.
	Changed
	// Moved means that the user deliberately moved the cursor. The new messages
	// are unrelated to those sent before.
	Moved
)

// ErrMarkerUnavailable means that the broker's ACLs or policies do not allow
// an identity marker. The sink can still publish.
var ErrMarkerUnavailable = errors.New("the broker does not allow an identity marker")

// Forever is a result of [Broker.KeepsKeysFor].
const Forever = time.Duration(math.MaxInt64)

// Broker is a sink whose messages stay in topics: Kafka or Pulsar. Its methods are the
// safeguards against loss and duplicates, so a kind of sink cannot leave one out.
//
// Unless a method says otherwise, any goroutine may call it.
type Broker interface {
	Sink

	Traits() Traits

	// The methods from here to Notes are called only with Traits.Stateful. One goroutine
	// at a time calls Restore, Mark and Publish. Another calls Acknowledge and AppendState.
	// Partitions may add a topic to the state, which must then be saved before publishing to it.

	// SetCheckpoint is called once, before the first Restore. It lets the sink record which
	// partitions have no messages in flight. After a restart it needs no evidence from the
	// broker for those, so retention and other writers cannot mislead it.
	//
	// save durably stores the current result of AppendState with the cursor. Any
	// goroutine may call it after Restore, unless it holds a lock that AppendState
	// or Acknowledge needs. After an error, the state may or may not be stored.
	//
	// drained reports that the previous run shut down gracefully: every message
	// that it gave to the sink was acknowledged. It applies to the first Restore
	// only, and says nothing about an earlier run that crashed.
	SetCheckpoint(save func(context.Context) error, drained bool)

	// Restore loads the state saved with the cursor, which is empty if there is
	// none. It is called before the first Publish, and may be called again right
	// after Reset. It blocks while the broker is unreachable, until ctx ends. If
	// fresh is true, the state is new and must be saved before publishing.
	// Restore returns a permanent error if it cannot safely resume.
	Restore(ctx context.Context, state []byte, c Continuation) (fresh bool, err error)

	// Mark returns a counter that covers everything published so far. It
	// increases by one per accepted message, across all sessions. With Traits.Forgetful, it may stay 0.
	Mark() int64

	// Acknowledge records that the cursor has passed all messages up to the mark.
	// After Reset, Publish resumes from the last acknowledged mark.
	Acknowledge(mark int64)

	// AppendState appends the state that belongs to the last mark acknowledged.
	AppendState(dst []byte) []byte

	// Notes counts the facts that must persist without an acknowledgement, such as a message that
	// the broker may have rejected. The owner saves the state after a failed session if it has changed.
	Notes() int64

	// Replayed inspects the stored messages after the owner has started from a
	// saved state. It returns a function that reports whether all of them are
	// acknowledged, or nil if the sink cannot determine that. It retries until
	// ctx ends.
	Replayed(ctx context.Context) (passed func() bool, err error)

	// AcknowledgedCounts returns each partition's number of acknowledged messages, by topic.
	// It returns nil unless the broker detects duplicates by these counts.
	AcknowledgedCounts() map[string][]int64

	// StoredCounts is like AcknowledgedCounts, but asks the broker what it holds.
	// It leaves out topics without unacknowledged messages. Call it after Restore.
	StoredCounts(ctx context.Context) (map[string][]int64, error)

	// ReadMarker returns the value written last, or "" if there is no marker. It creates
	// nothing at the broker.
	//
	// The marker records the sink's identity at the broker, outside the messages. A marker without
	// a cursor shows that the state was lost. Reading and writing it make one attempt, before
	// or after Restore. An error other than ErrMarkerUnavailable is temporary.
	ReadMarker(ctx context.Context) (value string, err error)

	// WriteMarker durably replaces the marker.
	WriteMarker(ctx context.Context, value string) error

	// Ownership describes the sink's cluster, producer and topics.
	Ownership() ownership.Broker

	// ReadBack calls visit for each message of a partition in order, up to the
	// last one present when the call starts. It may omit messages sent under the
	// restored state. It retries until ctx ends, and may then visit messages
	// again. An error from visit stops it. A permanent error means that reading
	// is impossible.
	ReadBack(ctx context.Context, topic string, partition int32, from From, visit func(*Stored) error) error

	// Scan visits the committed messages that follow c, up to the partition's
	// current end, and advances c. It creates nothing at the broker and makes one
	// attempt: after a broker error, call it again to resume. An error from visit
	// ends it.
	Scan(ctx context.Context, c *ScanCursor, visit func(*Record) error) error

	// Survey asks for the ends of many partitions together, given each topic's partition count.
	// It returns a faster Scan that stops at those ends, or nil if the broker has no such request.
	Survey(ctx context.Context, partitions map[string]int32) (ScanFunc, error)

	// Recount returns the current partition counts, whereas Partitions returns those in use.
	// Missing topics are omitted and not created. It retries until ctx ends.
	Recount(ctx context.Context, topics []string) (map[string]int32, error)

	// MessageLimit returns the largest Message.Framed that the topic currently accepts
	// as a single uncompressed message, or 0 if unknown. It retries until ctx ends.
	MessageLimit(ctx context.Context, topic string) (int, error)

	// KeepAllMessages declares that compaction would reject or discard messages of a topic,
	// because they have no key or share one. Call it before Partitions.
	KeepAllMessages(topic string)

	// SetKeyless declares whether a table of a topic currently lacks a key. Call it before Partitions.
	SetKeyless(topic, table string, keyless bool)

	// CheckCompaction reports conflicts between compaction and topics that must
	// keep all messages. contents maps each such topic to a description of those
	// messages, for example "DDL statements". It changes nothing.
	CheckCompaction(ctx context.Context, contents map[string]string) []Finding

	// CompactedTopics returns those of the topics that are known to be compacted.
	CompactedTopics(ctx context.Context, topics []string) []string

	// CompactCommand returns the command after which a topic keeps the last message of each key.
	// It is "" if the topic does so already, or does not exist. It makes one attempt and creates nothing.
	CompactCommand(ctx context.Context, topic string) (string, error)

	// KeepsKeysFor returns how long an existing topic is known to keep the last message of each key. It
	// may be 0 instead of a limited time if Scan sets Untrimmed. It makes one attempt.
	KeepsKeysFor(ctx context.Context, topic string) (time.Duration, error)

	// MirrorCommands returns the commands that give existing topics the settings of a mirror's new ones,
	// in their order. It omits the topics that need none. It makes one attempt and changes nothing.
	MirrorCommands(ctx context.Context, topics []string) (map[string][]string, error)

	// InspectErasure judges topics by Env.EraseWithin, which must be positive. They need not exist.
	// It leaves out the problems that MirrorCommands fixes.
	// It makes one attempt and changes nothing.
	InspectErasure(ctx context.Context, topics []string) (map[string]Erasure, error)
}
