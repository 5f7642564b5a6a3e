package pulsar

import (
	"context"
	"fmt"
	"path"

	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// compactionSubscription is the broker's subscription that keeps messages until they are
// compacted. Skipping, clearing or deleting it loses them for the compacted view.
const compactionSubscription = "__compaction"

// partitionPath returns the admin path for the full name of a partition or non-partitioned topic.
func partitionPath(partition string) string {
	return newTopicName(namespaceOf(partition), path.Base(partition)).path()
}

type partitionStats struct {
	StorageSize   int64
	Subscriptions map[string]struct {
		BacklogSize int64 // unlike msgBacklog, it does not drift
		IsDurable   bool
		Type        string

		EarliestMsgPublishTimeInBacklog int64 // in Unix milliseconds; only on request
	}
	Publishers  []struct{ ProducerName string }               // without replicators
	Replication map[string]struct{ InboundConnection string } // by cluster

	DeduplicationStatus string
}

// stats needs only the permission to produce or consume. a may be nil.
func (a *admin) stats(ctx context.Context, partition string) (stats partitionStats, err error) {
	if a == nil {
		return stats, errNoAdmin
	}
	err = a.get(ctx, partitionPath(partition)+"/stats?subscriptionBacklogSize=true", &stats)
	return stats, err
}

// consumerIsSlowest reports whether a durable subscription keeps at least the messages
// of a partition that the sink holds. It is false if the broker withholds that.
func (a *admin) consumerIsSlowest(ctx context.Context, partition string) (bool, error) {
	stats, err := a.stats(ctx, partition)
	held := stats.Subscriptions[wire.HoldSubscription].BacklogSize
	for name, s := range stats.Subscriptions {
		if name != wire.HoldSubscription && s.IsDurable && s.BacklogSize >= held {
			return true, nil
		}
	}
	return false, unlessWithheld(err)
}

type internalStats struct {
	Cursors map[string]struct {
		MarkDeletePosition string
		Properties         struct{ CompactedTopicLedger *int64 }
	}
	Ledgers         []struct{ LedgerID, Entries int64 }
	CompactedLedger struct{ LedgerID int64 } // not positive before the first compaction
}

func (a *admin) internalStats(ctx context.Context, partition string) (stats internalStats, err error) {
	err = a.get(ctx, partitionPath(partition)+"/internalStats", &stats)
	return stats, err
}

// firstUnacknowledged returns the start of a subscription's backlog, or zero if that is unknown.
func (s internalStats) firstUnacknowledged(subscription string) (p wire.Position) {
	if _, err := fmt.Sscanf(s.Cursors[subscription].MarkDeletePosition, "%d:%d", &p.Ledger, &p.Entry); err != nil {
		return wire.Position{}
	}
	p.Entry++
	return p
}

// wasCompacted reports whether a partition is known to have a compacted view, even an
// empty one. Such a partition may lack messages without having been recreated.
func (s *Sink) wasCompacted(ctx context.Context, partition string) (bool, error) {
	if s.admin == nil {
		return false, nil
	}
	stats, err := s.admin.internalStats(ctx, partition)
	return stats.CompactedLedger.LedgerID > 0, unlessWithheld(err)
}
