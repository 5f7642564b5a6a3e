package verify

import (
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
)

// copiesProducer is the stored producer name of all copies of this sink's messages.
const copiesProducer = "(copies)"

// copies recognizes the messages that a tool has copied from the sink's previous cluster. They have
// that tool's producer ID whoever wrote them first, so only times and sequences tell them apart.
type copies struct {
	moved     int64 // when the sink last changed its cluster, in Unix milliseconds
	republish bool

	sequenced                       bool // the sink's messages have the header
	firstOffset, lastOffset, stride int64
	lastOrdinal                     int64
}

func newCopies(s *environment) copies {
	born, secondOffset := s.saved.Origin()
	firstOffset := bridge.NewState(born).Offset
	return copies{
		moved:       s.opts.Drift.Sink(s.sink.Name).Moved.UnixMilli(),
		republish:   s.opts.Automatic != nil && !s.atLeastOnce(),
		sequenced:   s.sink.Headers == nil || slices.Contains(*s.sink.Headers, headername.Seq),
		firstOffset: firstOffset,
		lastOffset:  s.saved.Offset,
		stride:      secondOffset - firstOffset,
		lastOrdinal: s.lastOrdinal,
	}
}

// includes reports whether a message was in this cluster before the sink.
func (c *copies) includes(m *entry) bool { return !m.is(flagOwn) && m.time <= c.moved }

// resemblesOwn reports whether this sink could have given a message its sequence.
func (c *copies) resemblesOwn(m *entry) bool {
	if m.sequence == 0 {
		return !c.sequenced
	}
	inRange := m.sequence >= c.firstOffset && m.sequence <= c.lastOffset+c.lastOrdinal
	return inRange && (m.sequence-c.firstOffset)%c.stride <= c.lastOrdinal
}

// bestVerdict returns how close to equal a message can be. The sink must publish the row of a
// copy again, or no repair could ever delete its key.
func (c *copies) bestVerdict(m *entry) policy.Message {
	if c.republish && c.includes(m) {
		return policy.Copied
	}
	return policy.Equal
}
