package pulsar

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/bytetable"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// stage groups accepted messages by lane, so that the locks of the limiter, a lane and its producer
// are taken once for many of them. Publish flushes it before it waits for room, and before it returns.
type stage struct {
	groups []laneGroup
	load   load // of all groups
	room   load // the most that load may reach before the limiter is asked again
}

type laneGroup struct {
	lane    *lane
	entries []entry
}

func (st *stage) fits(size int64) bool {
	return st.load.msgs < st.room.msgs && st.load.bytes+size <= st.room.bytes
}

// add returns the stage's copy of e.
func (st *stage) add(l *lane, e *entry) *entry {
	if l.group == 0 {
		l.group = len(st.groups) + 1
		st.groups = slices.Grow(st.groups, 1)[:l.group] // keeps the buffer of an earlier group
		st.groups[l.group-1].lane = l
	}
	g := &st.groups[l.group-1]
	g.entries = append(g.entries, *e)
	l.stagedID = e.id
	st.load.add(e)
	return &g.entries[len(g.entries)-1]
}

// flushStage passes the staged messages to their lanes.
func (s *Sink) flushStage() {
	st := &s.stage
	if len(st.groups) == 0 {
		return
	}
	s.limiter.enter(st.load)
	for i, g := range st.groups {
		g.lane.group = 0
		g.lane.push(g.entries)
		clear(g.entries)
		st.groups[i] = laneGroup{entries: g.entries[:0]}
	}
	*st = stage{groups: st.groups[:0]}
}

// Publish implements sink.Sink. After an invalid or oversized message the
// session accepts no more, but still delivers earlier messages.
func (s *Sink) Publish(ctx context.Context, msgs []sink.Message) (int, error) {
	n, err := s.session()
	if err != nil {
		return 0, err
	}
	if err := s.protectKeyless(ctx); err != nil {
		return 0, err
	}
	defer s.flushStage()
	for i := range msgs {
		if err := ctx.Err(); err != nil {
			return i, err
		}
		if err := s.accept(ctx, n, &msgs[i]); err != nil {
			return i, err
		}
		s.accepted++
	}
	return len(msgs), nil
}

// accept stages m.
func (s *Sink) accept(ctx context.Context, n *session, m *sink.Message) error {
	select {
	case <-n.ended:
		return n.refuse(errEnded)
	default:
	}
	l, err := n.lane(m.Topic, m.Partition)
	if err != nil {
		return err
	}
	id := m.Sequence<<subIndexBits | int64(m.SubIndex)
	e := entry{id: id, m: m, size: int64(m.Size()), wire: wire.Size(m, id)}
	if err := l.check(&e); err != nil {
		return n.refuse(err)
	}
	if err := s.compactor.admit(ctx, l, s.entrySize(e.wire)); err != nil {
		return err
	}
	if !s.stage.fits(e.size) {
		s.flushStage()
		s.stage.room, err = s.limiter.awaitRoom(ctx, n.ended, e.size)
		if err == errEnded {
			return n.refuse(err)
		}
		if err != nil {
			return err
		}
	}
	n.backend.prepare(s.stage.add(l, &e))
	return nil
}

// check validates m before its ID is used. A message that the broker rejects
// cannot be resent once a later one is stored.
func (l *lane) check(e *entry) error {
	m, id := e.m, e.id
	bad := func(fix, format string, args ...any) error {
		return errcode.PulsarInvalidMessage.Errorf("%s, topic %s, sequence %d", fmt.Sprintf(format, args...), m.Topic, m.Sequence).WithFix(fix)
	}
	s := l.s.sink
	policy := l.limitFor(e.wire)
	switch {
	case e.size > int64(s.opt.MaxMessageBytes):
		return s.exceedsSinkLimit(m, id)
	case policy > 0 && s.entrySize(e.wire) > policy:
		return s.exceedsTopicLimit(m, id, policy)
	case m.Sequence < 0 || m.Sequence > maxSequence:
		return bad("use sequences in that range", "the sequence is not between 0 and %d", int64(maxSequence))
	case m.SubIndex > maxSubIndex:
		return bad("raise max_message_bytes", "one change yields more than %d messages", maxSubIndex+1)
	case id <= l.stagedID:
		// I4: the broker would drop it as a duplicate.
		return bad("publish in sequence order", "the sequence does not increase: the previous one is %d", l.stagedID>>subIndexBits)
	case hasOnlyASCIIMetadata(m):
		return nil
	case !utf8.Valid(m.Key):
		return bad("choose a codec with text keys", "the key is not UTF-8")
	}
	for i := range m.Headers {
		if h := &m.Headers[i]; !utf8.Valid(h.Value) || !utf8.ValidString(h.Name) {
			return bad("use text headers", "header %q is not UTF-8", h.Name)
		}
	}
	return nil
}

// hasOnlyASCIIMetadata reports whether the key and the headers are ASCII. For such short
// texts, that is much faster than to validate each as UTF-8.
func hasOnlyASCIIMetadata(m *sink.Message) bool {
	bits := orBytes(m.Key)
	for i := range m.Headers {
		h := &m.Headers[i]
		bits |= orBytes(h.Value)
		for j := range len(h.Name) {
			bits |= uint64(h.Name[j])
		}
	}
	return bits&bytetable.HighBits == 0
}

// orBytes returns a word into one of whose bytes each byte of b is ORed.
func orBytes(b []byte) (bits uint64) {
	if len(b) < 8 {
		for _, c := range b {
			bits |= uint64(c)
		}
		return bits
	}
	bits = binary.LittleEndian.Uint64(b[len(b)-8:])
	for ; len(b) > 8; b = b[8:] {
		bits |= binary.LittleEndian.Uint64(b)
	}
	return bits
}
