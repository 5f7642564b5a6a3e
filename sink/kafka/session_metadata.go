package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/segmentio/kafka-go/protocol/metadata"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// lookUp has the manager ask for the leaders of a topic. Caller holds mu.
func (ses *session) lookUp(topic string) {
	ses.refresh[topic] = struct{}{}
	notify(ses.wake)
}

// manage starts the session, then keeps the lanes' leaders up to date.
func (ses *session) manage() {
	defer ses.ctl.Close()
	err := ses.start()
	if err == nil {
		err = ses.renewIfDue()
	}
	if err != nil {
		ses.fail(err)
		return
	}
	close(ses.identified)
	if ses.s.o.OnLost != nil {
		ses.wg.Go(ses.watchEnds)
	}
	slow := time.Tick(ses.s.o.slowAfter / 2)
	all := time.Tick(ses.s.o.metadataEvery)
	probe := time.Tick(ses.s.o.probeEvery)
	for {
		select {
		case <-ses.wake:
		case <-slow:
			ses.lookUpSlow()
		case <-probe:
			// An idle sink would not notice an outage otherwise. One failure is
			// tolerated: only the refresh that follows it affects health.
			if ses.refreshLeaders(nil) != nil {
				ses.refreshUntilResolved()
			}
		case <-all:
			ses.mu.Lock()
			for name := range ses.topics {
				ses.refresh[name] = struct{}{}
			}
			ses.mu.Unlock()
		case <-ses.ctx.Done():
			return
		}
		ses.mu.Lock()
		requested := len(ses.refresh) > 0
		ses.mu.Unlock()
		if requested {
			ses.refreshUntilResolved()
		}
	}
}

// refreshUntilResolved looks up the requested topics, and any that are added
// meanwhile, until that succeeds or the session ends.
func (ses *session) refreshUntilResolved() {
	var tries attempts
	topics := map[string]struct{}{}
	for {
		ses.mu.Lock()
		maps.Copy(topics, ses.refresh)
		clear(ses.refresh)
		ses.mu.Unlock()
		err := ses.refreshLeaders(slices.Sorted(maps.Keys(topics)))
		if ses.ctx.Err() != nil {
			return
		}
		ses.mu.Lock()
		ses.setTrouble(tries.n > 0, err)
		ses.mu.Unlock()
		if err == nil {
			return
		}
		ses.s.retrier.failed("refresh metadata", err)
		if tries.wait(ses.ctx) != nil {
			return
		}
	}
}

// lookUpSlow requests the leaders of batches that have been in flight for long.
func (ses *session) lookUpSlow() {
	ses.mu.Lock()
	defer ses.mu.Unlock()
	for _, b := range ses.brokers {
		if !b.slow() {
			continue
		}
		if b.unresponsive() {
			b.setErr(errcode.KafkaUnreachable.Errorf("kafka: broker %d (%s) has not responded for %v", b.id, b.addr, b.pipe.silence().Round(time.Second)).
				WithFix("check the broker's load and the network"))
			ses.s.retrier.failed("produce", b.err)
		}
		for _, r := range b.pipe.sent {
			for _, bt := range r.batches {
				ses.refresh[bt.l.t.name] = struct{}{}
			}
		}
	}
}

// refreshLeaders assigns the topics' lanes to their leaders. An error means
// that some leader is still unknown.
func (ses *session) refreshLeaders(topics []string) error {
	res, err := fetchMetadata(ses.ctx, ses.ctl, topics...)
	if err != nil {
		return err
	}
	ses.mu.Lock()
	deleted, unresolved, fatal := ses.assign(res)
	ses.mu.Unlock()
	if fatal != nil {
		ses.fail(fatal)
		return fatal
	}
	for _, t := range deleted {
		if ses.s.o.Topics.Recreate && !ses.s.o.isCursorTopic(t.name) {
			unresolved = cmp.Or(ses.s.topicAdmin.create(ses.ctx, res, t.name, t.partitions), unresolved)
		}
	}
	return unresolved
}

// assign applies a metadata response. It returns the missing topics that
// messages are waiting for. Caller holds mu.
func (ses *session) assign(res *metadata.Response) (deleted []*topic, unresolved, fatal error) {
	if ses.err != nil {
		return nil, nil, nil
	}
	if tracker := ses.s.sequences; tracker != nil {
		if was := tracker.identity().cluster; res.ClusterID != was {
			return nil, nil, stopError(errcode.KafkaClusterChanged, wire.PartitionID{}, fmt.Errorf("%w: %q instead of %q", ErrOtherCluster, res.ClusterID, was),
				"if the cluster was recreated or replaced on purpose, run `binlogmq recover --choice retry`; otherwise correct kafka.brokers")
		}
	}
	addrs := make(map[int32]string, len(res.Brokers))
	for _, b := range res.Brokers {
		addrs[b.NodeID] = wire.BrokerAddr(b)
		if known := ses.brokers[b.NodeID]; known != nil {
			known.addr = addrs[b.NodeID]
		}
	}
	for i := range res.Topics {
		mt := &res.Topics[i]
		switch t := ses.topics[mt.Name]; {
		case t == nil:
		case mt.ErrorCode == wire.CodeNoError || mt.ErrorCode == wire.CodeLeaderNotAvailable:
			if err := ses.checkPartitionCount(t.t, len(mt.Partitions)); err != nil {
				return nil, nil, err
			}
			for _, p := range mt.Partitions {
				if n := int(p.PartitionIndex); n >= 0 && n < len(t.lanes) && t.lanes[n] != nil {
					unresolved = cmp.Or(ses.assignLane(t.lanes[n], p.LeaderID, addrs[p.LeaderID]), unresolved)
				}
			}
		case !slices.ContainsFunc(t.lanes, func(l *lane) bool { return l != nil && l.pending() }):
		// For example the topic of a dropped table. It matters again with its next message.
		case mt.ErrorCode == wire.CodeUnknownTopic:
			deleted = append(deleted, t.t)
			unresolved = ses.s.topicAdmin.deletedError(t.t.name)
		case wire.Retriable(mt.ErrorCode):
			unresolved = ses.s.topicAdmin.codeError(mt.Name, mt.ErrorCode)
		default:
			return nil, nil, ses.s.topicAdmin.codeError(mt.Name, mt.ErrorCode)
		}
	}
	return deleted, unresolved, nil
}

// checkPartitionCount keeps keys from moving to other partitions (I5).
// Sequenced delivery and mirrors ignore added partitions.
func (ses *session) checkPartitionCount(t *topic, n int) error {
	switch {
	case n == 0 || n == int(t.partitions):
	case n > int(t.partitions) && ses.s.o.Mirror:
	case ses.s.sequences == nil:
		return errcode.KafkaPartitionsChanged.Errorf("kafka: %w from %d to %d, topic %s", ErrPartitionsChanged, t.partitions, n, t.name).
			WithFix("let consumers catch up, because keys will move, then restart binlogmq")
	case n < int(t.partitions):
		return fewPartitions(t.name, t.partitions, n)
	}
	return nil
}

// assignLane moves a lane to its leader. addr is "" if there is none. Caller holds mu.
func (ses *session) assignLane(l *lane, leader int32, addr string) error {
	if l.inflight > 0 {
		if addr != "" && l.broker.id != leader && l.broker.slow() {
			l.broker.pipe.fail(errors.New("it is unresponsive and no longer the leader"))
			l.broker.pipe.conn.Close()
		}
		return nil
	}
	if addr == "" {
		l.lead(nil)
		return errcode.KafkaReplicasUnavailable.Errorf("kafka: topic %s partition %d %w", l.t.name, l.partition, errNoLeader).
			WithFix("start the brokers that hold its replicas")
	}
	b := ses.brokers[leader]
	if b == nil {
		b = &broker{ses: ses, id: leader, addr: addr, wake: make(chan struct{}, 1), search: make(chan struct{}, 1)}
		ses.brokers[leader] = b
		ses.wg.Go(b.run)
	}
	l.lead(b)
	return nil
}
