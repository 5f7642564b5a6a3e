package verify

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/control/mirror/verify/extsort"
)

// A repair reads the messages that follow its comparison once, for two purposes. It drops the removals of
// keys that have been written again, and afterwards it checks its own work.
//
// Suppose that a comparison found no row for key 7, and the value V in row 8. If the last messages of those
// keys are now a tombstone and V, then the topic has what the table had when it was compared. No second
// lookup is needed for that: the stream has looked both rows up again before it published them, and the
// result keeps the time of the comparison, so it clears no newer doubt. Any other last message proves
// nothing, and leaves the plan to a second comparison.

// laterMessages describes the messages since a comparison judged any key.
type laterMessages struct {
	live *slotSet // the keys that have got a row; nil unless removals are checked against them

	// states has a slotState for each message, and belongs to the plan. It is nil if the plan cannot
	// be confirmed by them.
	states *extsort.Sorter
	record []byte // scratch space
}

// slotState is what a message has put in its slot, or what a plan wants there.
type slotState struct {
	keyBytes  uint64
	partition int32
	content   slotContent
	planned   bool
	values    uint64 // of a row; see planHeader
}

type slotContent uint8

const (
	otherContent slotContent = iota // it needs a comparison
	noRow
	wholeRow
)

// slotKeyBytes is the part of an encoded slotState that sorts it.
const slotKeyBytes = 8

func (s *slotState) append(dst []byte) []byte {
	be := binary.BigEndian
	dst = be.AppendUint64(be.AppendUint64(dst, s.keyBytes), s.values)
	dst = append(be.AppendUint32(dst, uint32(s.partition)), byte(s.content))
	if s.planned {
		dst = append(dst, 1)
	}
	return dst
}

func decodeSlotState(record []byte) slotState {
	be := binary.BigEndian
	return slotState{keyBytes: be.Uint64(record), values: be.Uint64(record[8:]), partition: int32(be.Uint32(record[16:])),
		content: slotContent(record[20]), planned: len(record) > 21}
}

// keep adds a state. Without disk space, it gives up on all of them.
func (l *laterMessages) keep(s *slotState) error {
	if l.states == nil {
		return nil
	}
	l.record = s.append(l.record[:0])
	err := l.states.Add(l.record)
	if errors.Is(err, extsort.ErrFull) {
		l.states.Clear()
		l.states = nil
		return nil
	}
	return tempFileError(err)
}

// checkedEnds returns the segment and offset of each partition up to which removals have been checked.
func (c *comparison) checkedEnds() [][2]int64 {
	if c.later == nil {
		return c.ends
	}
	var ends [][2]int64
	for _, p := range c.topicReader.partitions {
		ends = append(ends, [2]int64{p.Segment, p.Offset})
	}
	return ends
}

// keysWrittenSince returns the keys that have got a row since the comparison judged any.
func (c *comparison) keysWrittenSince(ctx context.Context) (*slotSet, error) {
	if c.later == nil {
		c.beginLaterMessages()
		c.later.live = new(slotSet)
	}
	return c.later.live, c.readLaterMessages(ctx)
}

func (c *comparison) beginLaterMessages() {
	c.later = new(laterMessages)
	if c.hasPlainPlan() {
		c.later.states = c.selection.plan.results
	}
	for i, p := range c.topicReader.partitions {
		p.Segment, p.Offset = 0, 0
		if i < len(c.ends) {
			p.Segment, p.Offset = c.ends[i][0], c.ends[i][1]
		}
	}
}

// readLaterMessages continues where its last call has ended.
func (c *comparison) readLaterMessages(ctx context.Context) error {
	r := c.topicReader
	if err := r.awaitSink(ctx); err != nil {
		return err
	}
	var columns digests
	return r.readTopic(ctx, phaseLater, everyMessage(func(m *decodedMessage) error {
		if c.later.live != nil && !m.is(flagDeleted) {
			c.later.live.add(m.keyBytes, m.partition)
		}
		state := slotState{keyBytes: m.keyBytes, partition: m.partition}
		switch {
		case c.later.states == nil:
			return nil
		case !m.is(flagOwn) || m.is(flagOversized|flagUnreadable):
		case m.is(flagTombstone), m.is(flagDeleted) && !r.needsTombstones:
			state.content = noRow
		case m.upsert:
			columns = r.digester.appendColumns(columns[:0], m.row)
			state.content = wholeRow
			state.values = columns.sumWithout(c.topic.tables[0].keyColumns)
		}
		return c.later.keep(&state)
	}))
}

// hasPlainPlan reports whether the plan has all that the policy did not ignore, and one message for each key
// in its present slot completes it. The rows of a full comparison are left to confirmRows, which tolerates
// their changing during a long repair. An operator's repair is confirmed in full, because any time may
// have passed since its comparison.
func (c *comparison) hasPlainPlan() bool {
	s := c.selection
	if c.env.opts.Automatic == nil || c.overtaken || len(s.tables) != 1 || c.topic.anonymous {
		return false
	}
	needsComparison := func(b *bucket) bool {
		removes := b.Remove && !b.NeedsTombstone && b.repairs == Repairs{Deletes: b.keys}
		publishes := !b.Remove && s.nominees != nil && b.repairs == Repairs{Rows: b.keys}
		planned := b.applied() && (removes || publishes)
		return !planned && b.decision.Action != policy.Ignore
	}
	t := s.tables[0]
	return t.result.Err == nil && !t.result.Snapshot && !slices.ContainsFunc(t.buckets, needsComparison)
}

// confirmMessages reports whether the last message of each planned key is the planned one, and then
// updates the results.
func (c *comparison) confirmMessages(ctx context.Context) (confirmed bool, err error) {
	// Only a second comparison would clear the newer records. Each cascade clears its own.
	hasNews := c.selection.nominees == nil && c.env.driftOf(c.topic.tables[0], c.topic.name).HasNewsAfter(c.scanned)
	if hasNews || !c.hasPlainPlan() {
		return false, nil
	}
	if c.later == nil {
		c.beginLaterMessages()
	}
	if err := c.readLaterMessages(ctx); err != nil {
		return false, err
	}
	if err := c.selection.plan.each(c.keepPlanned); err != nil || c.later.states == nil || c.topicReader.isOvertaken() {
		return false, err
	}
	if confirmed, err = fulfillsPlan(c.later.states); confirmed {
		c.countRepairs()
	}
	return confirmed, err
}

func (c *comparison) keepPlanned(h *planHeader, _ []byte) error {
	if !c.selection.tables[h.Table].buckets[h.Bucket].applied() {
		return nil
	}
	state := slotState{keyBytes: h.KeyBytes, partition: h.Partition, content: noRow, planned: true}
	if h.Step == stepRow {
		state.content = wholeRow
		state.values = h.Values
	}
	return c.later.keep(&state)
}

// fulfillsPlan reports whether each planned state equals the last message in its slot. A key's
// planned states follow its messages.
func fulfillsPlan(states *extsort.Sorter) (bool, error) {
	var last []slotState // of one key, in each partition
	for record, err := range states.All() {
		if err != nil {
			return false, tempFileError(err)
		}
		s := decodeSlotState(record)
		if len(last) > 0 && last[0].keyBytes != s.keyBytes {
			last = last[:0]
		}
		i := slices.IndexFunc(last, func(m slotState) bool { return m.partition == s.partition })
		if partitionIsUnknown := s.partition < 0; partitionIsUnknown && len(last) == 1 {
			i = 0
		}
		switch {
		case s.planned && (i < 0 || last[i].content != s.content || last[i].values != s.values):
			return false, nil
		case s.planned:
		case i < 0:
			last = append(last, s)
		default:
			last[i] = s
		}
	}
	return true, nil
}
