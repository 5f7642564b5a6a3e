package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/segmentio/kafka-go/protocol/metadata"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// ErrNoTopic is wrapped by the error from Partitions if a topic is missing and
// topic creation is disabled.
var ErrNoTopic = errors.New("the topic does not exist")

// newTopicAttempts is how often a missing topic is asked for again, which takes up to
// a third of a second: brokers learn of new topics one after the other.
const newTopicAttempts = 6

// Partitions implements sink.Sink.
func (s *Sink) Partitions(ctx context.Context, name string) (int32, error) {
	t, err := s.topics.get(ctx, name)
	if err != nil {
		return 0, err
	}
	return t.partitions, nil
}

// checkTopicName applies the broker's rule (org.apache.kafka.common.internals.Topic),
// so that a bad template shows at once.
func checkTopicName(name string) error {
	ok := len(name) > 0 && len(name) <= 249 && name != "." && name != ".."
	for i := 0; ok && i < len(name); i++ {
		c := name[i]
		ok = c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-'
	}
	if !ok {
		return errcode.KafkaTopicName.Errorf("kafka: invalid topic name %q: Kafka allows up to 249 characters from a-z A-Z 0-9 . _ -", name).
			WithFix("change the sink's topic template")
	}
	return nil
}

// temporaryError marks an error after which asking again makes sense.
type temporaryError struct{ error }

func (e *temporaryError) Unwrap() error { return e.error }

func temporary(err error) error { return &temporaryError{err} }

// topicCache holds the topics in use. It looks each one up once, and has it
// created if necessary. It is safe for concurrent use.
type topicCache struct {
	o          *Options
	admin      *wire.Client
	commands   commands
	retrier    *retrier
	logs       *logAccess
	topicAdmin *topicAdmin
	sequences  *sequenceTracker // nil unless the delivery is sequenced
	ready      <-chan struct{}  // closed once sequences is restored

	mu     sync.Mutex // taken before topicAdmin's
	known  map[string]*topic
	closed bool
}

// cached returns a topic in use, or nil.
func (tc *topicCache) cached(name string) *topic {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	return tc.known[name]
}

// forget drops all topics but the cursor topic, so that they are looked up again.
func (tc *topicCache) forget() {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	maps.DeleteFunc(tc.known, func(name string, _ *topic) bool { return !tc.o.isCursorTopic(name) })
}

func (tc *topicCache) close() {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	tc.closed = true
}

// get returns a topic's metadata, fetching it if necessary.
func (tc *topicCache) get(ctx context.Context, name string) (*topic, error) {
	tc.mu.Lock()
	t, closed := tc.known[name], tc.closed
	tc.mu.Unlock()
	if closed {
		return nil, wire.ErrClosed
	}
	if t != nil {
		return t, nil
	}
	if err := checkTopicName(name); err != nil {
		return nil, err
	}
	created := false
	var tries attempts
	defer tc.retrier.reportWait(&tries, nil)
	for start := time.Now(); ; {
		t, err := tc.learn(ctx, name, &created)
		if errors.Is(err, ErrNoTopic) && tries.n < newTopicAttempts {
			err = temporary(err)
		}
		if err == nil {
			tc.mu.Lock()
			defer tc.mu.Unlock()
			if known := tc.known[name]; known != nil { // another goroutine was first
				return known, nil
			}
			tc.known[name] = t
			tc.topicAdmin.warnIfCompacted(t)
			return t, nil
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("%w (last error: %w)", context.Cause(ctx), err)
		}
		if !errors.As(err, new(*temporaryError)) || errors.Is(err, wire.ErrClosed) {
			return nil, err
		}
		normal := tc.o.slowAfter
		if errors.Is(err, errTopicPending) {
			normal = tc.o.RequestTimeout.Value() // a busy cluster takes seconds to create a topic
		}
		if time.Since(start) >= normal {
			tc.retrier.reportWait(&tries, err)
			tc.retrier.failed("open topic "+name, err)
		}
		if end := tries.wait(ctx); end != nil {
			return nil, fmt.Errorf("%w (last error: %w)", end, err)
		}
	}
}

var errTopicPending = errors.New("created, but not yet known to all brokers")

func (tc *topicCache) learn(ctx context.Context, name string, created *bool) (*topic, error) {
	res, err := fetchMetadata(ctx, tc.admin, name)
	if err != nil {
		return nil, temporary(err)
	}
	i := slices.IndexFunc(res.Topics, func(t metadata.ResponseTopic) bool { return t.Name == name })
	if i < 0 {
		return nil, temporary(topicError(name, errors.New("missing from the broker's response")))
	}
	switch m := &res.Topics[i]; {
	case m.ErrorCode == wire.CodeUnknownTopic && *created:
		return nil, temporary(topicError(name, errTopicPending))
	case m.ErrorCode == wire.CodeUnknownTopic:
		if !*tc.o.Topics.Create {
			return nil, errcode.KafkaTopicMissing.Errorf("kafka: %w: %s", ErrNoTopic, name).
				WithFixf("set kafka.topics.create: true, or run %s", tc.commands.line("kafka-topics.sh", "--create --topic "+name+tc.o.partitionsFlag(name)))
		}
		if err := tc.topicAdmin.create(ctx, res, name, tc.trackedPartitions(name)); err != nil {
			return nil, err
		}
		*created = true
		return tc.learn(ctx, name, created)
	case m.ErrorCode != wire.CodeNoError && m.ErrorCode != wire.CodeLeaderNotAvailable:
		err := tc.topicAdmin.codeError(name, m.ErrorCode)
		if wire.Retriable(m.ErrorCode) {
			return nil, temporary(err)
		}
		return nil, err
	case len(m.Partitions) == 0:
		return nil, temporary(topicError(name, errTopicPending))
	default:
		t := &topic{name: name, partitions: int32(len(m.Partitions)), batchBytes: int(tc.o.BatchBytes)}
		if tc.o.Delivery == AtLeastOnce {
			t.confirmed = make([]messageSeq, t.partitions)
		}
		if tc.sequences != nil {
			if err := tc.track(ctx, t); err != nil {
				return nil, err
			}
		}
		conf, err := tc.topicAdmin.describe(ctx, name, configMaxMessage, configCleanup)
		if _, answered := errors.AsType[*wire.Error](err); err != nil && !answered {
			return nil, temporary(err)
		}
		t.compacted.Store(compacts(conf))
		// Without permission to read the limit, rely on the broker to reject
		// oversized messages.
		if n, err := strconv.Atoi(conf[configMaxMessage]); err == nil && n > 0 {
			t.limit = n
			t.batchBytes = min(t.batchBytes, n)
		}
		return t, nil
	}
}

// trackedPartitions returns a topic's partition count in the saved state, or 0.
func (tc *topicCache) trackedPartitions(name string) int32 {
	if tc.sequences != nil {
		if t := tc.sequences.topic(name); t != nil {
			return int32(len(t.partitions))
		}
	}
	return 0
}

// track attaches the topic's sequenced state, which fixes its partition count.
func (tc *topicCache) track(ctx context.Context, t *topic) error {
	select {
	case <-tc.ready:
	default:
		return topicError(t.name, errors.New("Restore must be called first"))
	}
	if t.state = tc.sequences.topic(t.name); t.state == nil {
		partitions, err := tc.initialPartitions(ctx, t.name, t.partitions)
		if _, permanent := errors.AsType[*wire.DeliveryError](err); permanent {
			return err
		}
		if err != nil {
			return temporary(err)
		}
		t.state = tc.sequences.open(t.name, partitions)
		return nil
	}
	n := int32(len(t.state.partitions))
	switch {
	case t.partitions < n:
		return fewPartitions(t.name, n, int(t.partitions))
	case t.partitions > n && tc.o.Mirror: // a restart would not use them; the bridge warns
		t.partitions = n
	case t.partitions > n:
		tc.o.Logger.Warn("kafka: added partitions are not used yet",
			"topic", t.name, "partitions", t.partitions, "used", n, "hint", "restart gracefully to use them; keys will move between partitions")
		t.partitions = n
	}
	return nil
}

// initialPartitions returns the state of a topic's first n partitions at its
// first use. Messages start at the high watermark, unless a frozen predecessor
// with the same identity reached the topic first.
func (tc *topicCache) initialPartitions(ctx context.Context, topic string, n int32) ([]partitionState, error) {
	by, missing, err := tc.logs.leaders(ctx, map[string]int32{topic: n})
	if err != nil {
		return nil, err
	}
	if len(missing) > 0 {
		return nil, topicError(topic, &wire.Error{Code: wire.CodeUnknownTopic})
	}
	producer := tc.sequences.identity()
	out := make([]partitionState, n)
	return out, tc.logs.eachPartition(ctx, by, func(id wire.PartitionID, log wire.LogReader, end int64) error {
		out[id.Partition] = newPartitionState(end, time.Now())
		q := search{producerID: producer.producerID, epoch: producer.epoch, end: end}
		switch v, ours, err := q.last(log); {
		case errors.Is(err, wire.ErrOutOfRange), errors.Is(err, wire.ErrNotReadable):
		case err != nil:
			return topicError(topic, fmt.Errorf("read partition %d: %w", id.Partition, err))
		case ours && v.outcome != found:
			return refusal(id, v)
		case ours:
			out[id.Partition] = partitionState{}
			out[id.Partition].advance(v)
		}
		return nil
	})
}
