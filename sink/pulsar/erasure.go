package pulsar

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// A replaced message has two copies. The one in the compacted view goes with the next compaction.
// The other goes with its ledger, once that is closed, and no subscription or retention keeps any of
// its messages. The broker closes a ledger after four hours by default, also on an idle topic.

// compactionAge is the age of the oldest uncompacted message at which a compaction is due. A
// compaction rewrites the whole view, so it should be rare.
func (o *Options) compactionAge() time.Duration { return o.EraseWithin / 2 }

// longestKeep is how long anything may keep a message. The rest of the deadline is for the ledger.
func (o *Options) longestKeep() time.Duration { return o.EraseWithin - o.EraseWithin/4 }

// InspectErasure implements sink.Broker.
func (s *Sink) InspectErasure(ctx context.Context, topics []string) (map[string]sink.Erasure, error) {
	all := map[string]sink.Erasure{}
	for _, topic := range topics {
		name, err := parseTopic(topic)
		if err != nil {
			continue // its first message reports that
		}
		var e sink.Erasure
		err = s.inspectErasure(ctx, name, &e)
		switch {
		case isDenied(err):
			e.Problem = "the sink may not read the topic's policies, or may not compact it"
			e.Fix = "make the sink's role an admin of the tenant; or set erase_within: 0, and regularly run pulsar-admin topics compact " + errcode.ShellWord(name.full)
		case unlessWithheld(err) != nil:
			return nil, err
		}
		all[topic] = e
		silence.Progress(ctx)
	}
	return all, nil
}

// inspectErasure fills in e. A problem does not rule out a compaction, because late is better than never.
func (s *Sink) inspectErasure(ctx context.Context, n topicName, e *sink.Erasure) error {
	if hold := s.opt.Hold; hold != nil && hold.Time.Value() > s.opt.longestKeep() {
		e.Problem = fmt.Sprintf("pulsar.hold keeps messages for %v", hold.Time.Value())
		e.Fix = fmt.Sprintf("set pulsar.hold.time to at most %v, or raise erase_within", s.opt.longestKeep())
	}
	if s.admin == nil {
		e.Problem = "the sink cannot start a compaction"
		e.Fix = "set pulsar.admin_url"
		return nil
	}
	exists, partitions, err := s.admin.lookup(ctx, n)
	if err != nil || !exists {
		return err
	}
	if allowed, err := s.mayCompact(ctx, n); !allowed {
		return err
	}
	all := n.partitions(int32(partitions))
	if err := s.inspectBacklogs(ctx, all, e); err != nil {
		return err
	}
	// Reading the status of a compaction needs the same permission as starting one.
	err = s.admin.get(ctx, partitionPath(all[0])+"/compaction", nil)
	if isDenied(err) {
		e.Compact = nil
		return err
	}
	return nil
}

// inspectBacklogs finds the partitions that need a compaction, and the subscriptions that keep old messages.
func (s *Sink) inspectBacklogs(ctx context.Context, partitions []string, e *sink.Erasure) error {
	var due []string
	for _, where := range partitions {
		ages, err := s.admin.backlogAges(ctx, where)
		if err != nil && !isStatus(err, http.StatusNotFound) {
			return err
		}
		if ages[compactionSubscription] >= s.opt.compactionAge() {
			due = append(due, where)
		}
		for _, name := range slices.Sorted(maps.Keys(ages)) {
			switch {
			case ages[name] <= s.opt.longestKeep() || name == wire.HoldSubscription:
			case name == compactionSubscription:
				e.Problem = "its compaction is overdue"
				e.Fix = "keep binlogmq running; if this persists, run pulsar-admin topics compaction-status " + errcode.ShellWord(where)
			default:
				e.Problem = "subscription " + name + " has not acknowledged old messages"
				e.Fix = "let its consumer catch up; if nobody needs it, run pulsar-admin topics unsubscribe --subscription " +
					errcode.ShellWord(name) + " " + errcode.ShellWord(topicOf(where).full)
			}
		}
		silence.Progress(ctx)
	}
	if len(due) > 0 {
		e.Compact = func(ctx context.Context) error { return s.admin.startCompactions(ctx, due) }
	}
	return nil
}

// backlogAges returns the age of the oldest unacknowledged message of each durable subscription that has one.
func (a *admin) backlogAges(ctx context.Context, partition string) (map[string]time.Duration, error) {
	var stats partitionStats
	err := a.get(ctx, partitionPath(partition)+"/stats?subscriptionBacklogSize=true&getEarliestTimeInBacklog=true", &stats)
	ages := map[string]time.Duration{}
	for name, s := range stats.Subscriptions {
		if s.IsDurable && s.BacklogSize > 0 && s.EarliestMsgPublishTimeInBacklog > 0 {
			ages[name] = time.Since(time.UnixMilli(s.EarliestMsgPublishTimeInBacklog))
		}
	}
	return ages, err
}

func (a *admin) startCompactions(ctx context.Context, partitions []string) error {
	for _, where := range partitions {
		err := a.do(ctx, http.MethodPut, partitionPath(where)+"/compaction", nil, nil)
		if err != nil && !isStatus(err, http.StatusConflict) { // that means that one is running
			return err
		}
		silence.Progress(ctx)
	}
	return nil
}
