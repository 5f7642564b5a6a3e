package kafka

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// Settled implements sink.Transactional.
func (s *Sink) Settled(ctx context.Context, state []byte) error {
	if !isProducerState(state) {
		return nil // it is saved before anything is sent
	}
	was, err := parseProducerState(state)
	if err != nil {
		return invalidState(err)
	}
	co := newCoordinator(s)
	defer co.close()
	taken, err := s.cursors.takeOver(ctx, co)
	if err != nil || !taken.found || taken.cursor.Generation < was.Generation {
		return err
	}
	acked, committed := was.messageSeq(), taken.cursor.messageSeq()
	switch {
	case taken.cursor.Generation > was.Generation:
		return newerSeries(taken.cursor.Generation, was.Generation)
	case committed.less(acked):
		return s.cursorBehind(committed, acked)
	case committed != acked:
		return stopError(errcode.KafkaNotDrained, wire.PartitionID{}, fmt.Errorf("%w: committed up to sequence %d, acknowledged up to %d", ErrNotAcknowledged, committed.sequence, acked.sequence),
			"run with only the previous source server until a graceful shutdown (SIGTERM), then switch")
	}
	return nil
}

// restoreTransactional is Restore for transactional delivery.
func (s *Sink) restoreTransactional(ctx context.Context, state []byte, how sink.Continuation) (fresh bool, err error) {
	cluster, err := s.clusterID(ctx)
	if err != nil {
		return false, err
	}
	co := newCoordinator(s)
	defer co.close()
	taken, err := s.cursors.takeOver(ctx, co)
	if err != nil {
		return false, err
	}
	t := producerState{Version: cursorVersion, Cluster: cluster, Deployment: s.o.Deployment, Destination: s.o.Destination, Sink: s.o.Sink}
	why := ""
	var was producerState
	if !isProducerState(state) {
		why = "no saved state"
	} else if was, err = parseProducerState(state); err != nil && how != sink.Moved {
		return false, invalidState(err)
	}
	acked, committed := was.messageSeq(), messageSeq{}
	if taken.found && taken.cursor.Generation == was.Generation {
		committed = taken.cursor.messageSeq()
	}
	if committed.less(acked) && s.o.outlivesLostCommits() { // the session's takeover warns
		committed = acked
	}
	switch {
	case why != "":
	case err != nil:
		why = "cursor moved and saved state unreadable"
	case was.Cluster != cluster:
		why = fmt.Sprintf("saved state belongs to cluster %q", was.Cluster)
	case was.Deployment != t.Deployment || was.Destination != t.Destination || was.Sink != t.Sink:
		why = fmt.Sprintf("saved state belongs to %s/%s/%s", was.Deployment, was.Destination, was.Sink)
	case how == sink.Moved:
		why = "cursor moved"
	case taken.found && taken.cursor.Generation > was.Generation:
		return false, newerSeries(taken.cursor.Generation, was.Generation)
	case committed.less(acked):
		return false, s.cursorBehind(committed, acked)
	case how == sink.Changed && committed != acked:
		return false, stopError(errcode.KafkaNotDrained, wire.PartitionID{}, fmt.Errorf("%w: committed up to sequence %d, acknowledged up to %d", ErrNotDrained, committed.sequence, acked.sequence), drainRemedy)
	case how == sink.Changed:
		why = "configuration changed"
	}
	t.Generation = was.Generation
	if why != "" {
		fresh = true
		acked, committed = messageSeq{}, messageSeq{}
		t.Generation = max(was.Generation, taken.cursor.Generation) + 1
		s.o.Logger.Info("kafka: new sequence generation", "reason", why, "generation", t.Generation, "transactional_id", s.o.transactionalID(), "cluster", cluster)
	}
	s.restoreEnds(state, cluster)
	return fresh, s.install(ctx, func() { s.commits.begin(t, acked, committed, taken) })
}

func newerSeries(there, saved int64) error {
	return stopError(errcode.KafkaFenced, wire.PartitionID{}, fmt.Errorf("%w: the cursor in Kafka has generation %d, and the saved cursor has %d", ErrSuperseded, there, saved),
		"stop the other process if there is one; then restore the newer cursor")
}

// outlivesLostCommits reports whether the sink continues after its last known commit if the cursor topic
// has lost that. Later commits may be repeated then, in order, which leaves a mirror's rows as they are.
func (o *Options) outlivesLostCommits() bool { return o.Mirror && o.OnLost != nil }

func (s *Sink) cursorBehind(committed, acked messageSeq) error {
	return stopError(errcode.KafkaCommitLost, wire.PartitionID{Topic: s.o.cursorTopic(), Partition: 0}, fmt.Errorf("%w: sequence %d instead of %d", ErrCursorBehind, committed.sequence, acked.sequence),
		"")
}
