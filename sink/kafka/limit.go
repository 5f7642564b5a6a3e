package kafka

import (
	"context"

	"github.com/binlogmq/binlogmq/sink"
)

var _ sink.Limiter = (*Sink)(nil)

// MessageLimit implements sink.Limiter. It returns the topic's max.message.bytes
// as of its first use.
func (s *Sink) MessageLimit(ctx context.Context, name string) (int, error) {
	t, err := s.topics.get(ctx, name)
	if err != nil {
		return 0, err
	}
	return min(t.limit, maxBatchBytes), nil
}
