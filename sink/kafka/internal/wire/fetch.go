package wire

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/bits"
	"strings"
	"time"

	"github.com/segmentio/kafka-go/protocol/describeconfigs"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// Fetch version 11 is the last one without the "flexible" encoding.
const (
	FetchKey     = 1
	FetchVersion = 11

	LatestOffset   = -1 // ListOffsets: the high watermark
	EarliestOffset = -2 // ListOffsets: the log's start

	ResourceTopic = 2 // in DescribeConfigs

	ReadUncommitted = 0
	ReadCommitted   = 1

	maxUnpacked = 256 << 20 // what a batch may decompress to when its last record is looked at
)

// PartitionLog implements LogReader over a connection to the partition leader.
// It does not own the connection.
type PartitionLog struct {
	ctx       context.Context
	c         *Conn
	log       *slog.Logger
	Topic     string
	Partition int32
	Isolation int8
	Transient bool // batches are valid only until the next Fetch, which reuses their memory

	// From the last Fetch.
	frame    []byte // if Transient
	high     int64
	readable int64 // the high watermark, or with ReadCommitted the last stable offset
	LogStart int64
	aborted  []abortedTransaction // with ReadCommitted only
}

// OpenLog returns a reader for a partition that c's broker leads.
func (c *Conn) OpenLog(ctx context.Context, id PartitionID, log *slog.Logger) *PartitionLog {
	return &PartitionLog{ctx: ctx, c: c, log: log, Topic: id.Topic, Partition: id.Partition}
}

// Start implements LogReader.
func (l *PartitionLog) Start() (int64, error) { return l.Offset(EarliestOffset) }

// Offset returns the first offset at or after a timestamp, or a special one such
// as LatestOffset.
func (l *PartitionLog) Offset(timestamp int64) (offset int64, err error) {
	var code int16
	err = l.c.EndOffsets(l.ctx, timestamp, []PartitionID{{l.Topic, l.Partition}}, func(_ int, o int64, c int16) { offset, code = o, c })
	if err == nil && code != CodeNoError {
		err = &Error{Code: code}
	}
	return offset, err
}

// HighWatermark implements LogReader.
func (l *PartitionLog) HighWatermark() int64 { return l.high }

// throttledError is an empty Fetch response from a broker that enforces a quota.
type throttledError struct{ delay time.Duration }

func (e *throttledError) Error() string { return "fetch throttled for " + e.delay.String() }

// gapAttempts is how many empty responses suggest that compaction removed the
// end of a partition.
const gapAttempts = 3

// Fetch implements LogReader. A broker also responds without records and without an
// error when a read from tiered storage times out, so only a compacted topic may
// have none below the high watermark.
func (l *PartitionLog) Fetch(offset int64, maxBytes int32) ([]BatchHeader, error) {
	backoff := retry.Backoff{Min: 10 * time.Millisecond, Max: time.Second}
	for attempt, begin := 1, time.Now(); ; attempt++ {
		batches, err := l.fetchWithinQuota(offset, maxBytes)
		if err != nil || len(batches) > 0 || offset >= l.readable {
			return batches, err
		}
		if attempt == gapAttempts {
			if compacted, err := l.compacted(); compacted || err != nil {
				return nil, err
			}
		}
		if attempt >= gapAttempts && time.Since(begin) >= l.c.timeout {
			gap := &Error{CodeRequestTimedOut, fmt.Sprintf("no records at offset %d, below the high watermark %d", offset, l.high)}
			return nil, errcode.Errorf("%w", gap).WithFix("with tiered storage, raise the brokers' remote.fetch.max.wait.ms; on a compacted topic, grant DescribeConfigs")
		}
		if err := retry.Sleep(l.ctx, backoff.Next()); err != nil {
			return nil, err
		}
	}
}

// compacted is false if the topic's settings cannot be read.
func (l *PartitionLog) compacted() (bool, error) {
	const policy = "cleanup.policy"
	res, err := l.c.RoundTrip(l.ctx, &describeconfigs.Request{
		Resources: []describeconfigs.RequestResource{{ResourceType: ResourceTopic, ResourceName: l.Topic, ConfigNames: []string{policy}}},
	})
	if err != nil {
		return false, err
	}
	for _, r := range res.(*describeconfigs.Response).Resources {
		for _, e := range r.ConfigEntries {
			if e.ConfigName == policy && strings.Contains(e.ConfigValue, "compact") {
				return true, nil
			}
		}
	}
	return false, nil
}

// fetchWithinQuota waits while a read quota is exceeded.
func (l *PartitionLog) fetchWithinQuota(offset int64, maxBytes int32) ([]BatchHeader, error) {
	for {
		batches, err := l.fetchOnce(offset, maxBytes)
		var throttled *throttledError
		if !errors.As(err, &throttled) {
			return batches, err
		}
		if l.c.throttled++; bits.OnesCount(uint(l.c.throttled)) == 1 { // log the first, second, fourth and so on
			l.log.Warn("kafka: read quota exceeded; waiting", "topic", l.Topic, "partition", l.Partition, "delay", throttled.delay,
				"hint", "raise consumer_byte_rate or request_percentage for the sink's user to start faster")
		}
		if err := retry.Sleep(l.ctx, throttled.delay); err != nil {
			return nil, err
		}
	}
}

func (l *PartitionLog) fetchOnce(offset int64, maxBytes int32) ([]BatchHeader, error) {
	frame, err := l.c.rawExchange(l.ctx, FetchKey, FetchVersion, l.frame, func(dst []byte) []byte {
		return appendFetch(dst, l.Topic, l.Partition, l.Isolation, offset, maxBytes, l.c.timeout/2)
	})
	if err != nil {
		return nil, err
	}
	if l.Transient {
		l.frame = frame
	}
	batches, high, code, err := l.parseFetch(frame[8:])
	l.high = high
	switch {
	case err != nil:
		return nil, err
	case code == CodeOffsetOutOfRange:
		return nil, ErrOutOfRange
	case code == CodeTopicNotAuthorized:
		return nil, ErrNotReadable
	case code != CodeNoError:
		return nil, &Error{Code: code}
	}
	return batches, nil
}

// appendFetch appends the body of a Fetch request for one partition. It asks for
// no minimum size, so the broker waits only for tiered storage.
func appendFetch(dst []byte, topic string, partition int32, isolation int8, offset int64, maxBytes int32, wait time.Duration) []byte {
	be := binary.BigEndian
	dst = be.AppendUint32(dst, 0xffffffff) // replica: none
	dst = be.AppendUint32(dst, uint32(wait.Milliseconds()))
	dst = be.AppendUint32(dst, 0) // minimum size
	dst = be.AppendUint32(dst, maxResponse/2)
	dst = append(dst, byte(isolation))
	dst = be.AppendUint32(dst, 0)          // session id
	dst = be.AppendUint32(dst, 0xffffffff) // session epoch: none
	dst = be.AppendUint32(dst, 1)
	dst = be.AppendUint16(dst, uint16(len(topic)))
	dst = append(dst, topic...)
	dst = be.AppendUint32(dst, 1)
	dst = be.AppendUint32(dst, uint32(partition))
	dst = be.AppendUint32(dst, 0xffffffff) // leader epoch: not known
	dst = be.AppendUint64(dst, uint64(offset))
	dst = be.AppendUint64(dst, 0xffffffffffffffff) // our log start: none
	dst = be.AppendUint32(dst, uint32(maxBytes))
	dst = be.AppendUint32(dst, 0) // forgotten topics
	return be.AppendUint16(dst, 0)
}

// parseFetch reads a Fetch response for one partition. The batches alias b.
func (l *PartitionLog) parseFetch(b []byte) (batches []BatchHeader, high int64, code int16, err error) {
	r := reader{b: b}
	throttle := time.Duration(r.int32()) * time.Millisecond
	code = r.int16()
	r.int32() // session id
	if r.err == nil && code != CodeNoError {
		return nil, high, code, nil
	}
	topics := r.count(6)
	if topics == 0 && throttle > 0 && r.err == nil {
		return nil, 0, 0, &throttledError{throttle}
	}
	if topics != 1 {
		return nil, 0, 0, cmp.Or(r.err, errors.New("kafka: invalid Fetch response: expected one topic"))
	}
	name := r.string()
	if n := r.count(42); n != 1 {
		return nil, 0, 0, cmp.Or(r.err, errors.New("kafka: invalid Fetch response: expected one partition"))
	}
	p := r.int32()
	code = r.int16()
	high = r.int64()
	if l.readable = r.int64(); l.Isolation != ReadCommitted {
		l.readable = high
	}
	l.LogStart, l.aborted = r.int64(), l.aborted[:0]
	for n := r.count(16); n > 0; n-- {
		l.aborted = append(l.aborted, abortedTransaction{r.int64(), r.int64()})
	}
	r.int32() // preferred replica
	records := r.take(int(max(r.int32(), 0)))
	if r.err != nil {
		return nil, 0, 0, r.err
	}
	if string(name) != l.Topic || p != l.Partition {
		return nil, 0, 0, fmt.Errorf("kafka: unexpected partition %s/%d in a Fetch response", name, p)
	}
	if code != CodeNoError {
		return nil, high, code, nil
	}
	batches, err = parseBatches(records)
	return batches, high, code, err
}
