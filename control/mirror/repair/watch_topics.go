package repair

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// The work of one round. Kafka describes all topics with a few requests. Pulsar needs some for
// each, and so do the settings behind an obstacle.
const (
	kafkaTopicsAtOnce  = 500
	pulsarTopicsAtOnce = 50
	obstaclesAtOnce    = 20
)

// watchTopics notices lost messages, denied topics and fixes for obstacles, until ctx ends.
func (w *watcher) watchTopics(ctx context.Context) {
	var next time.Time
	var c connection
	defer c.close()
	round := 0
	w.repeat(ctx, func() {
		began := time.Now()
		if began.Before(next) || w.tables.Load() == nil {
			return
		}
		w.observeKeys(ctx)
		w.observeRound(ctx, &c, round)
		round++
		next = w.nextRound(began)
	})
}

// observeRound leaves errors to a later round, which then has a new connection.
func (w *watcher) observeRound(ctx context.Context, c *connection, round int) {
	var topics []string
	var blockedByTopic, kept []*drift.Table
	for _, t := range w.Drifts.Tables(w.sink.Name) {
		switch {
		case t.TopicDenied != drift.Denial{}:
			topics = append(topics, t.Topic)
		case !w.awaitsFix(t):
		case dependsOnTopic(t.Obstacle) && w.settings.Keeps(t):
			kept = append(kept, t)
		case dependsOnTopic(t.Obstacle):
			blockedByTopic = append(blockedByTopic, t)
		default:
			w.observeBasis(ctx, nil, t)
		}
	}
	awaitsOperator := len(topics)+len(blockedByTopic) > 0
	blockedByTopic = append(blockedByTopic, inTurn(kept, 1, round)...) // they last, and nobody waits for them
	topics = inTurn(topics, w.topicsAtOnce(), round)
	if w.settings.Mirror {
		topics = slices.Concat(topics, inTurn(w.tables.Load().topics, w.topicsAtOnce(), round))
	}
	if len(topics)+len(blockedByTopic) == 0 || c.open(w.job, nil) != nil || w.observeTopics(ctx, c.observer, topics) != nil {
		c.close()
		return
	}
	for _, t := range inTurn(blockedByTopic, obstaclesAtOnce, round) {
		w.observeBasis(ctx, c.observer, t)
	}
	if awaitsOperator { // a broker may show a new grant or limit only to a new connection
		c.close()
	}
}

// inTurn returns the part of a list that a round handles.
func inTurn[T any](all []T, atOnce, round int) []T {
	parts := max(1, (len(all)+atOnce-1)/atOnce)
	from := round % parts * atOnce
	return all[from:min(from+atOnce, len(all))]
}

func (j *job) topicsAtOnce() int {
	if j.sink.Kafka != nil {
		return kafkaTopicsAtOnce
	}
	return pulsarTopicsAtOnce
}

func (w *watcher) observeTopics(ctx context.Context, o observer, topics []string) error {
	if err := w.topicLock.LockUnless(ctx); err != nil {
		return err
	}
	defer w.topicLock.Unlock()
	byTopic, began := w.tables.Load().byTopic, w.Drifts.Now()
	// The broker's answer need not include a message that it confirms after the request.
	confirmed := map[string]ownership.Confirmed{}
	for _, topic := range topics {
		if topic != "" && byTopic[topic] != nil {
			confirmed[topic] = w.Host.Confirmed(w.sink.Name, topic)
		}
	}
	if !w.settings.AutoRepair || len(confirmed) == 0 {
		return nil
	}
	states, err := o.InspectTopics(ctx, slices.Sorted(maps.Keys(confirmed)))
	if err != nil {
		return err
	}
	var observations []drift.Input
	for topic, t := range states {
		in := drift.TopicObserved{Topic: topic, Began: began, Tables: byTopic[topic], Settings: w.settings,
			Exists: t.Exists, Start: t.Start, End: t.End(), Shortfall: confirmed[topic].Shortfall(t.Ends),
			CompactCommand: t.CompactCommand, PolicyUnknown: t.PolicyUnknown, KeepsRows: t.KeepsRows, Compaction: t.Compaction}
		if t.GrantCommand != "" {
			in.Denied = drift.Denial{Problem: "the sink may not read its topic, so it cannot compare or repair the table", Fix: t.GrantCommand}
		}
		observations = append(observations, in)
		if w.settings.Mirror && t.CompactCommand != "" && !slices.ContainsFunc(in.Tables, w.lacksKey) {
			logonce.Warn(w.log, "a mirror's topic may expire messages", "topic", topic, "hint", t.CompactCommand)
		}
	}
	w.record(observations...)
	return nil
}

// awaitsFix reports whether a table has an obstacle, and no scan is due that would notice its end.
func (j *job) awaitsFix(t *drift.Table) bool {
	// t may have inherited the obstacle of a failed listing.
	ownObstacle := t.Obstacle != "" && !t.IsShared() && j.Drifts.Of(t.SinkTable, "").Obstacle == t.Obstacle
	needsAcknowledgment := t.Obstacle == drift.UnreachableKeys // no setting ends it
	return ownObstacle && !needsAcknowledgment && !t.NeedsScan() && !t.PreventsWork()
}

// observeBasis asks for a comparison if the settings behind a table's obstacle have changed.
func (j *job) observeBasis(ctx context.Context, o observer, t *drift.Table) {
	if basis, err := j.basis(ctx, o, t.SinkTable, t.Obstacle); err == nil && basis != t.Basis {
		j.report(drift.BasisChanged{Table: t.SinkTable})
	}
}

// basis returns [drift.Verdict.Basis]. It uses o only if the obstacle depends on the topic.
func (j *job) basis(ctx context.Context, o observer, table drift.SinkTable, obstacle policy.Obstacle) (_ string, err error) {
	var topic string
	if dependsOnTopic(obstacle) {
		topic, err = o.TopicSettings(ctx, tablename.Ref{Name: table.TableName()})
	}
	return j.basisHash(topic), err
}

func dependsOnTopic(o policy.Obstacle) bool {
	return o == policy.TopicExpires || o == policy.TopicMissing || o == policy.Oversized || o == policy.DroppedTable
}
