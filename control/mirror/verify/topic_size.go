package verify

import (
	"context"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
)

// maxEstimatedTables limits the statements for the size of a topic that many tables share.
const maxEstimatedTables = 20

// sizeEstimator returns a meter's estimate for a read from the start, and otherwise nil.
// The size is only shown, so a failed lookup leaves it unknown.
func (c *topicReader) sizeEstimator(ctx context.Context, partitions []*partition) func(done int64) int64 {
	if slices.ContainsFunc(partitions, func(p *partition) bool { return p.Segment > 0 || p.Offset > 0 }) {
		return nil
	}
	if c.env.sink.Kafka == nil { // Pulsar's positions do not count messages
		rows := sync.OnceValue(func() int64 { return c.estimateRows(ctx) })
		return func(int64) int64 { return rows() }
	}
	bounds := sync.OnceValue(func() ownership.TopicState {
		states, _ := Observer{env: c.env}.InspectTopics(ctx, []string{c.topic.name})
		return states[c.topic.name]
	})
	return func(done int64) int64 { return extrapolate(done, partitions, bounds()) }
}

// extrapolate assumes that compaction has thinned the unread offsets like those that were read.
func extrapolate(done int64, partitions []*partition, bounds ownership.TopicState) int64 {
	if len(bounds.Ends) != len(partitions) {
		return 0
	}
	meanStart := bounds.Start / int64(len(partitions))
	var passed, unread int64
	for i, p := range partitions {
		at := max(p.Offset, meanStart)
		passed += at - meanStart
		unread += max(0, bounds.Ends[i]-at)
	}
	return done + int64(float64(unread)*float64(done)/float64(max(passed, done)))
}

func (c *topicReader) estimateRows(ctx context.Context) (rows int64) {
	sample := c.topic.tables[:min(len(c.topic.tables), maxEstimatedTables)]
	for _, t := range sample {
		n, err := c.env.source.EstimateRows(ctx, t.name)
		if err != nil {
			return 0
		}
		rows += n * int64(len(c.topic.tables)) / int64(len(sample))
	}
	return rows
}
