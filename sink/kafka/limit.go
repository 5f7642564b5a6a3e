package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// MessageLimit implements sink.Broker. It returns the topic's max.message.bytes: as
// of its first use if the sink publishes to it, and otherwise the current value.
func (s *Sink) MessageLimit(ctx context.Context, name string) (int, error) {
	if s.topics.cached(name) == nil && checkTopicName(name) == nil {
		limit, exists, err := s.currentLimit(ctx, name)
		if err != nil || exists || !s.mayPublish() {
			return min(limit, maxBatchBytes), err
		}
	}
	t, err := s.topics.get(ctx, name)
	if err != nil {
		return 0, err
	}
	return min(t.limit, maxBatchBytes), nil
}

// currentLimit returns 0 if the broker withholds the limit.
func (s *Sink) currentLimit(ctx context.Context, name string) (limit int, exists bool, err error) {
	err = s.retrier.do(ctx, "read the size limit of topic "+name, func() error {
		configs, err := s.topicAdmin.describe(ctx, name, configMaxMessage)
		limit, _ = strconv.Atoi(configs[configMaxMessage])
		exists = !hasCode(err, wire.CodeUnknownTopic)
		if _, answered := errors.AsType[*wire.Error](err); answered {
			return nil
		}
		return err
	})
	return limit, exists, err
}

// mayPublish is false while a sink that keeps state has not been restored.
func (s *Sink) mayPublish() bool {
	select {
	case <-s.ready:
		return true
	default:
		return s.ready == nil
	}
}

// recordTooLarge returns the error for a batch of one message that has size bytes as sent.
func (ses *session) recordTooLarge(bt *producerBatch, size int) error {
	l, m := bt.l, bt.entries[0].Message.Info()
	excess := &sink.Excess{Size: size, Rejects: atLeastAsLarge(l.id(), size, ses.s.compressorsFor(bt))}
	limit := "max.message.bytes is unknown without the DescribeConfigs permission"
	needed := size
	if bt.gzip { // the broker may have unpacked it
		needed = bt.size()
	}
	remedy := "run `" + ses.s.commands.alter(l.t.name, fmt.Sprintf("%s=%d", configMaxMessage, roundUp(needed))) + "` and raise the consumers' fetch limits"
	switch was := l.t.limit; {
	case size > maxBatchBytes:
		limit, excess.Limit = fmt.Sprintf("a request is limited to %d", maxBatchBytes), maxBatchBytes
		remedy = "set oversize with a lower max_message_bytes"
	case was >= size:
		limit = fmt.Sprintf("max.message.bytes has been lowered from %d", was)
	case was > 0:
		limit, excess.Limit = fmt.Sprintf("max.message.bytes is %d", was), was
	}
	if ses.s.o.Compression == "none" && !ses.s.o.GzipLarge {
		remedy += ", or enable compression"
	}
	err := errcode.KafkaMessageTooLarge.Errorf("%w (%d bytes; %s), topic %s", ErrRecordTooLarge, size, limit, l.t.name).WithFix(remedy)
	return &sink.TooLargeError{Sequence: m.Sequence, SubIndex: m.SubIndex, Err: err, Excess: excess}
}

// atLeastAsLarge returns sink.Excess.Rejects. It covers only the rejected message's
// partition, because others may have stored later messages under an earlier limit.
func atLeastAsLarge(id wire.PartitionID, rejected int, compressors *wire.Compressors) func(sink.Ref) (int, bool) {
	return func(m sink.Ref) (int, bool) {
		if m.Info().Partition != id.Partition || m.Topic() != id.Topic || m.Framed() < rejected {
			return 0, false
		}
		if m.Size() > wire.MaxPayload {
			return m.Size(), true
		}
		encoded, err := compressors.AppendBatch(nil, wire.BatchParams{}, []wire.Entry{wire.NewEntry(m, m.Size())})
		return len(encoded), err == nil && len(encoded) >= rejected
	}
}
