package kafka

import (
	"context"
	"errors"
	"strconv"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

var _ sink.Limiter = (*Sink)(nil)

// MessageLimit implements sink.Limiter. It returns the topic's max.message.bytes: as
// of its first use if the sink publishes to it, and otherwise the current value.
func (s *Sink) MessageLimit(ctx context.Context, name string) (int, error) {
	if !s.topics.has(name) && checkTopicName(name) == nil {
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
		if _, answered := errors.AsType[*Error](err); answered {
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
