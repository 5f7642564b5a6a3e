package kafka

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/segmentio/kafka-go/protocol/initproducerid"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// Notes implements sink.Broker. The state changes only with an acknowledgement or a checkpoint.
func (s *Sink) Notes() int64 { return 0 }

// Mark implements sink.Broker. The state of at_least_once follows the broker's responses, and needs no marks.
func (s *Sink) Mark() int64 {
	switch s.o.Delivery {
	case Transactional:
		return s.commits.mark()
	case Sequenced:
		return s.sequences.mark()
	}
	return 0
}

// Acknowledge implements sink.Broker.
func (s *Sink) Acknowledge(mark int64) {
	switch s.o.Delivery {
	case Transactional:
		s.commits.acknowledge(mark)
	case Sequenced:
		s.sequences.acknowledge(mark)
	}
}

// AppendState implements sink.Broker.
func (s *Sink) AppendState(dst []byte) []byte {
	switch s.o.Delivery {
	case Transactional:
		return s.addEnds(s.commits.append(dst))
	case Sequenced:
		return s.sequences.append(dst)
	}
	return s.appendAtLeastOnce(dst)
}

// Restore implements sink.Broker. It resumes with the saved producer identity
// if the replay will be the same, and starts a new one otherwise. After a
// configuration change, that requires that nothing after the cursor is stored.
func (s *Sink) Restore(ctx context.Context, state []byte, how sink.Continuation) (fresh bool, err error) {
	switch s.o.Delivery {
	case Transactional:
		return s.restoreTransactional(ctx, state, how)
	case AtLeastOnce:
		return s.restoreAtLeastOnce(ctx, state)
	}
	cluster, err := s.clusterID(ctx)
	if err != nil {
		return false, err
	}
	next, reason, err := s.chooseState(ctx, cluster, state, how)
	if err != nil {
		return false, err
	}
	if id := &next.id; reason != "" {
		if err := s.supersede(ctx, id); err != nil {
			return false, err
		}
		s.o.Logger.Info("kafka: new producer identity", "reason", reason, "producer_id", id.producerID, "producer_epoch", id.epoch, "cluster", cluster)
	}
	s.checkpoint.drained = false
	return reason != "", s.install(ctx, func() { s.sequences.begin(next) })
}

// chooseState returns the state to resume with. If that needs a new producer
// identity, it gives the reason and the identity to supersede.
func (s *Sink) chooseState(ctx context.Context, cluster string, state []byte, how sink.Continuation) (next sequencedState, reason string, err error) {
	next.id = producerIdentity{cluster: cluster, deployment: s.o.Deployment, destination: s.o.Destination, sink: s.o.Sink, epoch: math.MaxInt16}
	if len(state) == 0 || isProducerState(state) {
		return next, "no saved state", nil
	}
	saved, err := parseState(state)
	saved.resume(s.checkpoint.drained, s.checkpoint.store != nil, time.Now())
	switch was := saved.id; {
	case err != nil && how != sink.Moved:
		return next, "", invalidState(err)
	case err != nil:
		return next, "cursor moved and saved state unreadable", nil
	case was.cluster != cluster:
		return next, fmt.Sprintf("saved state belongs to cluster %q", was.cluster), nil
	case was.deployment != s.o.Deployment || was.destination != s.o.Destination || was.sink != s.o.Sink:
		return next, fmt.Sprintf("saved state belongs to %s/%s/%s", was.deployment, was.destination, was.sink), nil
	case how == sink.Same:
		s.restoreConfirmations(&saved)
		return saved, "", nil
	case how == sink.Changed:
		return sequencedState{id: was}, "configuration changed", s.verifyDrained(ctx, &saved)
	default:
		return sequencedState{id: was}, "cursor moved", nil
	}
}

// install calls replace while no session uses the state, then starts a session.
// The first call also looks for messages that were lost while the sink was stopped.
func (s *Sink) install(ctx context.Context, replace func()) error {
	ses, err := s.session()
	if err == nil && s.restored {
		err = ses.end(ctx)
	}
	if err != nil {
		return err
	}
	replace()
	s.topics.forget()
	if s.restored {
		return s.Reset(ctx)
	}
	s.restored = true
	s.checkEnds(ctx)
	close(s.ready)
	return nil
}

// clusterID also rejects brokers that cannot serve the reads of crash recovery,
// so that this shows at the first start and not after the first crash.
func (s *Sink) clusterID(ctx context.Context) (id string, err error) {
	err = s.retrier.do(ctx, "get cluster ID", func() error {
		res, err := fetchMetadata(ctx, s.admin)
		if err != nil {
			return err
		}
		id = res.ClusterID
		return s.admin.Supports(ctx, wire.FetchKey, wire.FetchVersion)
	})
	return id, err
}

func (s *Sink) newProducerID(ctx context.Context, ctl *wire.Client) (id int64, epoch int16, err error) {
	err = s.retrier.do(ctx, "get producer ID", func() error {
		res, err := wire.Ask[*initproducerid.Response](ctx, ctl, &initproducerid.Request{TransactionTimeoutMs: 60_000, ProducerID: -1, ProducerEpoch: -1})
		if err != nil {
			return err
		}
		if err := producerIDError(s.commands, res.ErrorCode); err != nil {
			return err
		}
		id, epoch = res.ProducerID, res.ProducerEpoch
		return nil
	})
	return id, epoch, err
}
