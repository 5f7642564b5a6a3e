package repair

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/control/verify"
	"github.com/binlogmq/binlogmq/internal/control/verify/policy"
)

// Bounds for the interval of watchTopics, which otherwise is the delay.
const (
	minWatchInterval = 2 * time.Second
	maxWatchInterval = 30 * time.Second
)

// watch is the state of looking for changes that the stream does not show.
type watch struct {
	notBefore time.Time
	retry     map[state.SinkTable]time.Time // when the settings behind a table's obstacle were found changed
}

// watchTopics notices fixes for obstacles, and the deleted topics of a mirror. It reads
// only metadata, and leaves errors to its next run.
func (s *schedule) watchTopics(ctx context.Context) {
	began := time.Now()
	if began.Before(s.watch.notBefore) {
		return
	}
	s.watch.retry = map[state.SinkTable]time.Time{}
	filled := map[string]bool{}
	for _, t := range s.Drifts.Tables(s.sink.Name) {
		if t.Table == "" || slices.ContainsFunc(t.Records, func(r state.DriftRecord) bool { return r.NeedsScan() }) {
			continue
		}
		if t.Obstacle != "" && s.basisChanged(ctx, t) {
			s.watch.retry[t.SinkTable] = began
			s.Drifts.RequireScan(t.SinkTable)
		}
		if s.sink.Mirror && !s.needsFill(t) && t.HasTopic && !t.Uncovered && s.tables.topicOf[t.SinkTable] != "" {
			filled[t.Topic] = true
		}
	}
	s.findDeletedTopics(ctx, slices.Collect(maps.Keys(filled)))
	s.watch.notBefore = idleUntil(began, min(max(s.limits.Delay.Value(), minWatchInterval), maxWatchInterval))
}

func (s *schedule) basisChanged(ctx context.Context, t *state.TableDrift) bool {
	v, err := s.open(ctx)
	if err != nil {
		return false
	}
	basis, err := s.basis(ctx, v, t.SinkTable, t.Obstacle)
	return err == nil && basis != t.Basis
}

// basis returns state.CheckedTable.Basis.
func (j *job) basis(ctx context.Context, v *verify.Verifier, table state.SinkTable, o policy.Obstacle) (_ string, err error) {
	var topic string
	if o == policy.TopicExpires || o == policy.TopicMissing || o == policy.Oversized || o == policy.DroppedTable {
		topic, err = v.TopicSettings(ctx, connector.TableName{Schema: table.Schema, Table: table.Table})
	}
	return j.basisHash(topic), err
}

func (s *schedule) findDeletedTopics(ctx context.Context, topics []string) {
	if len(topics) == 0 || !s.Host.Ready(s.sink.Name) {
		return
	}
	v, err := s.open(ctx)
	if err != nil {
		return
	}
	counts, err := v.Partitions(ctx, topics...)
	for _, topic := range topics {
		if err == nil && counts[topic] == 0 {
			s.report(state.DriftRecord{SinkTable: state.SinkTable{Sink: s.sink.Name}, Cause: event.DriftTopicRecreated, Detail: "topic " + topic + " is missing", Topics: topic})
		}
	}
}
