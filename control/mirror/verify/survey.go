package verify

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/sink"
)

// maxSurveyAge makes a long read ask again, because compaction can replace a message with one after an old end.
const maxSurveyAge = time.Second

// survey returns a readPartition that ends where the partitions end now, and saves most of
// their requests. It leaves errors of the broker to readPartition.
func (c *topicReader) survey(ctx context.Context) func(context.Context, *partition, func(*sink.Record) error) error {
	scan, err := c.env.broker.Survey(ctx, map[string]int32{c.topic.name: int32(len(c.partitions))})
	if scan == nil || err != nil {
		return c.readPartition
	}
	asked := time.Now()
	return func(ctx context.Context, p *partition, visit func(*sink.Record) error) (failed error) {
		if time.Since(asked) > maxSurveyAge {
			return c.readPartition(ctx, p, visit)
		}
		err := scan(ctx, &p.ScanCursor, func(r *sink.Record) error {
			failed = visit(r)
			return failed
		})
		if err == nil || failed != nil {
			return failed
		}
		return c.readPartition(ctx, p, visit)
	}
}
