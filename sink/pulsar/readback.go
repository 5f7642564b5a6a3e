package pulsar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// ReadBack implements sink.Broker. It includes the sink's own messages, needs
// the consume permission, and leaves no subscription.
//
// It never seeks an open consumer, which reconnects and can miss messages.
func (s *Sink) ReadBack(ctx context.Context, topic string, partition int32, from sink.From, visit func(*sink.Stored) error) error {
	var next wire.From // survives retries
	var decoder wire.Decoder
	var visitErr error
	visitEntry := func(e *wire.Stored) error {
		position := fmt.Sprintf("message %d:%d", e.Ledger, e.Entry)
		err := decoder.Decode(e, func(m *sink.Record) error {
			if m.Time >= from.Since.UnixMilli() {
				visitErr = visit(&sink.Stored{Place: position, Headers: m.Headers})
			}
			return visitErr
		})
		if err != nil && visitErr == nil { // another producer's entry, perhaps encrypted
			visitErr = visit(&sink.Stored{Place: position})
		}
		next = wire.From{Ledger: e.Ledger, Entry: e.Entry + 1}
		return visitErr
	}
	err := s.retryOutage(ctx, "cannot read topic "+topic, func(back backend) error {
		info, err := s.resolve(ctx, back, topic)
		if err != nil {
			return err
		}
		name := info.name.full
		if info.partitions > 0 {
			name = info.name.partition(max(partition, 0))
		}
		if next == (wire.From{}) {
			next = findStart(ctx, back, name, from)
		}
		if err = back.scan(ctx, name, next, visitEntry); visitErr != nil || isMissing(err) {
			return nil // not retried
		}
		return err
	})
	return cmp.Or(visitErr, err)
}

// lookbackSteps are tried in order to find an entry before the wanted ones.
var lookbackSteps = []time.Duration{2 * time.Minute, time.Hour, 24 * time.Hour}

const recentEntries = 100

var errProbed = errors.New("first message read")

// findStart returns the position of an entry that precedes the wanted messages,
// or else the start of the topic. It reads each candidate, so a wrong clock or a
// failed probe only costs time.
func findStart(ctx context.Context, back backend, topic string, from sink.From) wire.From {
	if from.Since.IsZero() && from.After <= 0 {
		return wire.From{}
	}
	var decoder wire.Decoder
	candidate := wire.From{Entries: recentEntries}
	for step := 0; ; step++ {
		var found wire.From
		var published time.Time
		err := back.scan(ctx, topic, candidate, func(e *wire.Stored) error {
			return decoder.Decode(e, func(m *sink.Record) error {
				if published = time.UnixMilli(m.Time); precedes(m, from) {
					found = wire.From{Ledger: e.Ledger, Entry: e.Entry}
				}
				return errProbed
			})
		})
		if found != (wire.From{}) || !errors.Is(err, errProbed) || step == len(lookbackSteps) {
			return found
		}
		// Count back from a stored message. A scan that starts after the last one would wait.
		candidate = wire.From{Back: max(0, time.Since(cmp.Or(from.Since, published))) + lookbackSteps[step]}
	}
}

// precedes reports whether m and all earlier messages may be skipped.
func precedes(m *sink.Record, from sink.From) bool {
	if !from.Since.IsZero() {
		return m.Time < from.Since.UnixMilli()
	}
	sequence, ok := sink.SequenceOf(m.Headers)
	return ok && sequence <= from.After
}
