package repair

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/control/mirror/drift"
	"github.com/binlogmq/binlogmq/internal/control/mirror/policy"
	"github.com/binlogmq/binlogmq/internal/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
)

const (
	// Bounds for the interval of observe, which otherwise is the delay.
	minWatchInterval = 2 * time.Second
	maxWatchInterval = 15 * time.Second

	// accessInterval applies while nothing is denied, because each look costs a connection.
	accessInterval = time.Minute

	// The topics of one round. Kafka describes all with three requests; Pulsar needs some for each.
	kafkaTopicsAtOnce  = 500
	pulsarTopicsAtOnce = 50
)

// watch is the state of looking for changes that the stream does not show.
type watch struct {
	notBefore time.Time
	nextTopic int // index in tableList.topics

	accessSeen time.Time
	statements int64 // see state.DriftLog.Statements; as of accessSeen
}

// observe notices changed privileges, topics that have lost messages, and fixes for obstacles.
// It reads only metadata, and leaves errors to its next run.
func (s *schedule) observe(ctx context.Context) {
	began := time.Now()
	if began.Before(s.watch.notBefore) {
		return
	}
	var topics []string
	denied := false
	for _, t := range s.Drifts.Tables(s.sink.Name) {
		denied = denied || t.TableDenied != drift.Denial{}
		if t.TopicDenied != (drift.Denial{}) && len(topics) < s.topicsAtOnce() {
			topics = append(topics, t.Topic)
		}
		s.observeBasis(ctx, t)
	}
	if denied || s.watch.statements != s.Drifts.Statements() || began.Sub(s.watch.accessSeen) >= accessInterval {
		_ = s.observeAccess(ctx)
	}
	if s.settings.Mirror {
		topics = append(topics, s.nextTopics()...)
	}
	if s.Host.Ready(s.sink.Name) {
		_ = s.observeTopics(ctx, topics)
	}
	s.watch.notBefore = idleUntil(began, min(max(s.settings.Delay, minWatchInterval), maxWatchInterval))
}

// observeAll is like observe, but leaves nothing to a later run.
func (s *schedule) observeAll(ctx context.Context) error {
	if err := s.observeAccess(ctx); err != nil {
		return err
	}
	var topics []string
	for _, t := range s.Drifts.Tables(s.sink.Name) {
		if s.observeBasis(ctx, t); s.settings.Mirror || t.TopicDenied != (drift.Denial{}) {
			topics = append(topics, t.Topic)
		}
	}
	return s.observeTopics(ctx, topics)
}

// observeGroup precedes a comparison, whose proof rests on the topic as it is now. It removes
// the tables that cannot be compared after all.
func (s *schedule) observeGroup(ctx context.Context, g *group) {
	_ = s.observeTopics(ctx, []string{g.topic}) // the comparison reports a broker that fails
	maps.DeleteFunc(g.tables, func(t drift.SinkTable, _ bool) bool { return s.Drifts.Of(t, "").PreventsWork() })
}

func (s *schedule) observeAccess(ctx context.Context) error {
	if !s.settings.AutoRepair {
		return nil
	}
	began, statements := time.Now(), s.Drifts.Statements()
	denied, err := s.Drifts.FindDenied(ctx, s.Host, s.destination, s.sink, s.Host.Published(s.sink.Name, s.watch.accessSeen))
	if err == nil {
		s.watch.accessSeen, s.watch.statements = began, statements
		s.report(drift.AccessObserved{Sink: s.sink.Name, Denied: denied})
	}
	return err
}

func (s *schedule) topicsAtOnce() int {
	if s.sink.Kafka != nil {
		return kafkaTopicsAtOnce
	}
	return pulsarTopicsAtOnce
}

// nextTopics returns the next part of the topics, in turn.
func (s *schedule) nextTopics() []string {
	all, from := s.tables.topics, s.watch.nextTopic
	if from >= len(all) {
		from = 0
	}
	s.watch.nextTopic = min(from+s.topicsAtOnce(), len(all))
	return all[from:s.watch.nextTopic]
}

func (s *schedule) observeTopics(ctx context.Context, topics []string) error {
	slices.Sort(topics)
	topics = slices.DeleteFunc(slices.Compact(topics), func(topic string) bool { return topic == "" || s.tables.byTopic[topic] == nil })
	if !s.settings.AutoRepair || len(topics) == 0 {
		return nil
	}
	v, err := s.open(ctx)
	if err != nil {
		return err
	}
	for part := range slices.Chunk(topics, s.topicsAtOnce()) {
		states, err := v.Observer().InspectTopics(ctx, part)
		if err != nil {
			return err
		}
		s.Pacer.steps.Add(1)
		for topic, t := range states {
			in := drift.TopicObserved{Topic: topic, Tables: s.tables.byTopic[topic], Settings: s.settings, Exists: t.Exists, Start: t.Start, CompactCommand: t.CompactCommand}
			if t.GrantCommand != "" {
				in.Denied = drift.Denial{Problem: "the sink may not read its topic, so it cannot compare or repair the table", Fix: t.GrantCommand}
			}
			if s.report(in); s.settings.Mirror && t.CompactCommand != "" {
				logonce.Warn(s.log, "a mirror's topic expires messages", "topic", topic, "hint", t.CompactCommand)
			}
		}
	}
	return nil
}

// observeBasis asks for a comparison if the settings behind a table's obstacle have changed.
func (s *schedule) observeBasis(ctx context.Context, t *drift.Table) {
	ownObstacle := t.Obstacle != "" && !t.IsShared() && !s.cannotList() // a failed listing blocks all tables
	if !ownObstacle || t.NeedsScan() || t.PreventsWork() {
		return
	}
	v, err := s.open(ctx)
	if err != nil {
		return
	}
	if basis, err := s.basis(ctx, v, t.SinkTable, t.Obstacle); err == nil && basis != t.Basis {
		s.report(drift.BasisChanged{Table: t.SinkTable})
	}
}

// basis returns [drift.Verdict.Basis].
func (j *job) basis(ctx context.Context, v *verify.Verifier, table drift.SinkTable, o policy.Obstacle) (_ string, err error) {
	var topic string
	if o == policy.TopicExpires || o == policy.TopicMissing || o == policy.Oversized || o == policy.DroppedTable {
		topic, err = v.Observer().TopicSettings(ctx, connector.TableName{Schema: table.Schema, Table: table.Table})
	}
	return j.basisHash(topic), err
}
