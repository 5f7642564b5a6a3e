package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/segmentio/kafka-go/protocol/metadata"

	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

var errNoLeader = errors.New("has no leader")

// leaders groups partitions by the address of their leader. Topics that do not exist are left out and returned.
func (s *Sink) leaders(ctx context.Context, topics map[string]int32) (by map[string][]wire.PartitionID, missing []string, err error) {
	names := make([]string, 0, len(topics))
	for name := range topics {
		names = append(names, name)
	}
	slices.Sort(names)
	res, err := wire.Ask[*metadata.Response](ctx, s.admin, &metadata.Request{TopicNames: names})
	if err != nil {
		return nil, nil, err
	}
	addrs := make(map[int32]string, len(res.Brokers))
	for _, b := range res.Brokers {
		addrs[b.NodeID] = wire.BrokerAddr(b)
	}
	by = map[string][]wire.PartitionID{}
	for i := range res.Topics {
		t := &res.Topics[i]
		n, known := topics[t.Name]
		if !known {
			continue
		}
		switch {
		case t.ErrorCode == wire.CodeUnknownTopic:
			missing = append(missing, t.Name)
			continue
		case t.ErrorCode != wire.CodeNoError && t.ErrorCode != wire.CodeLeaderNotAvailable:
			return nil, nil, topicError(t.Name, &Error{Code: t.ErrorCode})
		case len(t.Partitions) < int(n):
			return nil, nil, fewPartitions(t.Name, n, len(t.Partitions))
		}
		for _, p := range t.Partitions {
			if p.PartitionIndex >= n {
				continue
			}
			addr, ok := addrs[p.LeaderID]
			if !ok {
				return nil, nil, topicError(t.Name, fmt.Errorf("partition %d %w", p.PartitionIndex, errNoLeader))
			}
			by[addr] = append(by[addr], wire.PartitionID{Topic: t.Name, Partition: p.PartitionIndex})
		}
	}
	return by, missing, nil
}

// atLeader calls f with a temporary connection.
func (s *Sink) atLeader(ctx context.Context, addr string, f func(*wire.Conn) error) error {
	c, err := s.dial.Dial(ctx, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	c.Renewer = s.dial // reading a partition can outlast a token
	return f(c)
}

// eachPartition visits the partitions that leaders returned, with their high watermarks.
func (s *Sink) eachPartition(ctx context.Context, byLeader map[string][]wire.PartitionID, visit func(id wire.PartitionID, log wire.LogReader, end int64) error) error {
	for addr, all := range byLeader {
		for ids := range slices.Chunk(all, searchAtOnce) {
			err := s.atLeader(ctx, addr, func(c *wire.Conn) error {
				ends, err := c.HighWatermarks(ctx, ids)
				for i := 0; err == nil && i < len(ids); i++ {
					err = visit(ids[i], s.openLog(ctx, c, ids[i]), ends[i])
				}
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Sink) openLog(ctx context.Context, c *wire.Conn, id wire.PartitionID) *wire.PartitionLog {
	return c.OpenLog(ctx, id, s.o.Logger)
}
