package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// A broker can lose messages that it has confirmed, through an unclean leader election or a restore.
// No request fails for long because of that, so the sink remembers where each partition must end.
//
// For example, the broker has confirmed the offsets up to 360, and a new leader has only those up to 292.
//
//   - If the table stays quiet, checkEnds gets 292 as the partition's end.
//   - If a batch is stored first, it gets the offset 292, which noteConfirmed sees.
//   - In sequenced delivery, the lane's search finds the partition truncated before it sends.
//
// Each calls Options.OnLost before the sink accepts the lower end, so a crash or a retry keeps
// the evidence (I17: a drift record is saved before a cursor passes its event).

// endsPatience limits one look at the partitions' ends, so that a frozen broker does not delay a start for long.
const endsPatience = 10 * time.Second

func (v clusterView) Confirmed(topic string) ownership.Confirmed { return v.s.confirmations.Of(topic) }

// noteConfirmed records where the broker has stored a batch. Caller holds mu.
func (l *lane) noteConfirmed(bt *producerBatch, a *wire.ProduceResult) {
	s := l.ses.s
	l.t.written.Store(true)
	bt.offset = a.Offset
	overtaken := bt.first < l.confirmedUpTo // a later batch was confirmed during its retry
	if a.Code != wire.CodeNoError || a.Offset < 0 || overtaken || s.o.isCursorTopic(l.t.name) {
		return
	}
	l.confirmedUpTo = bt.first + int64(len(bt.entries))
	l.confirmedEnd = a.Offset + int64(len(bt.entries))
	switch {
	case l.seq != nil: // lane.confirm has compared the offset
	case a.Offset >= s.confirmations.End(l.t.name, l.partition):
	case a.Offset == 0 && s.o.Topics.Recreate:
		l.warnRecreated()
	default:
		bt.overwrites = true
	}
	if !bt.overwrites {
		s.addConfirmed(bt)
	}
}

func (s *Sink) addConfirmed(bt *producerBatch) {
	first := bt.offset
	if bt.l.seq != nil { // the broker may have recognized a batch of an earlier run
		first = ownership.Unordered
	}
	s.confirmations.Add(bt.l.t.name, bt.l.partition, first, bt.offset+int64(len(bt.entries)))
}

// reportOverwritten reports a batch that took the offsets of confirmed messages. The caller must not hold mu.
func (ses *session) reportOverwritten(bt *producerBatch) {
	if err := ses.s.reportLoss(ses.ctx, bt.l.t.name); err != nil {
		ses.fail(err)
		return
	}
	ses.s.addConfirmed(bt)
}

// sequenceGap is the broker's refusal of the batch that follows the last confirmed one.
// In transactional delivery, it may be the only evidence of a loss: the markers of transactions
// take offsets too, and can fill those of a few lost messages.
type sequenceGap struct {
	error
	topic string
}

func (e *sequenceGap) Unwrap() error { return e.error }

// markGap returns the error that a response ends the session with, as a *sequenceGap if it is one. Caller holds mu.
func (l *lane) markGap(bt *producerBatch, code int16, err error) error {
	followsConfirmed := bt.first > 0 && bt.first == l.confirmedUpTo
	isGap := l.ses.txn != nil && code == wire.CodeOutOfOrder && followsConfirmed
	// checkEnds lowers the end once it has reported the loss. Another report would outdate the repair.
	reported := l.ses.s.confirmations.End(l.t.name, l.partition) < l.confirmedEnd
	if isGap && !reported {
		return &sequenceGap{err, l.t.name}
	}
	return err
}

// reportGap precedes the end of a session, whose successor starts its sequences again. The caller must not hold mu.
func (ses *session) reportGap(err error) error {
	if gap, ok := errors.AsType[*sequenceGap](err); ok {
		return cmp.Or(ses.s.reportLoss(ses.ctx, gap.topic), err)
	}
	return err
}

func (s *Sink) reportLoss(ctx context.Context, topic string) error {
	if s.o.OnLost == nil {
		return nil
	}
	if err := s.o.OnLost(ctx, topic); err != nil {
		return fmt.Errorf("record the lost messages of topic %s: %w", topic, err)
	}
	return nil
}

// watchEnds looks for lost messages until the session ends.
func (ses *session) watchEnds() {
	s := ses.s
	for {
		// The time outlives the session, or sessions that keep failing would never get to look.
		due := time.UnixMilli(s.endsCheckedAt.Load()).Add(s.o.endsEvery)
		select {
		case <-time.After(time.Until(due)):
			s.checkEnds(ses.ctx)
		case <-ses.lossFound:
		case <-ses.ctx.Done():
			return
		}
		if err := ses.renewIfDue(); err != nil {
			ses.fail(err)
			return
		}
	}
}

// checkEnds reports the topics that end before their confirmed messages. It leaves
// a broker that does not answer, and a report that fails, to the next call.
func (s *Sink) checkEnds(ctx context.Context) {
	if s.o.OnLost == nil {
		return
	}
	s.endsCheckedAt.Store(time.Now().UnixMilli())
	short := s.findShort(ctx, s.confirmations.Topics())
	// A new leader can briefly report an old high watermark.
	if len(short) == 0 || retry.Sleep(ctx, s.o.slowAfter) != nil {
		return
	}
	for topic, partitions := range s.findShort(ctx, slices.Sorted(maps.Keys(short))) {
		if err := s.reportLoss(ctx, topic); err != nil {
			s.o.Logger.Debug("kafka: cannot record lost messages; retrying", "error", err)
			continue
		}
		for _, p := range partitions {
			s.confirmations.Lower(topic, p.partition, p.confirmed, p.end)
		}
		if s.sequences != nil {
			s.renewal.reported.Store(topic, true)
			s.renewal.due.Store(true)
		}
	}
}

// shortPartition ends before its confirmed messages.
type shortPartition struct {
	partition      int32
	confirmed, end int64
}

// findShort returns such partitions by topic, as far as their leaders answer. It takes one
// Metadata request, and one ListOffsets request for each leader.
func (s *Sink) findShort(ctx context.Context, topics []string) map[string][]shortPartition {
	if len(topics) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, endsPatience)
	defer cancel()
	// The broker's answer need not include a message that it confirms after the request.
	confirmed := map[string]ownership.Confirmed{}
	for _, topic := range topics {
		confirmed[topic] = s.confirmations.Of(topic)
	}
	var ends map[string][]int64
	res, err := fetchMetadata(ctx, s.admin, topics...)
	if err == nil {
		ends, err = clusterView{s}.endOffsets(ctx, res)
	}
	if err != nil && !errors.Is(err, context.Canceled) { // the session reports an outage itself
		s.o.Logger.Debug("kafka: cannot look for lost messages; retrying", "error", err)
	}
	short := map[string][]shortPartition{}
	for topic, partitions := range ends {
		hasMessages := slices.ContainsFunc(partitions, func(end int64) bool { return end > 0 })
		if s.o.Topics.Recreate && !hasMessages {
			continue // EmptyTopics reports it as recreated
		}
		for i, end := range partitions {
			if want := confirmed[topic].End(int32(i)); end >= 0 && end < want {
				short[topic] = append(short[topic], shortPartition{int32(i), want, end})
			}
		}
	}
	return short
}
