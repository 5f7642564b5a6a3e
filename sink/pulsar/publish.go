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
func (s *Sink) Publish(ctx context.Context, slab *sink.Slab) (int, error) {
	n, err := s.session()
	if err != nil {
		return 0, err
	}
	if err := s.protectKeyless(ctx); err != nil {
		return 0, err
	}
	defer s.flushStage()
	count := slab.Len()
	for i := range count {
		if err := ctx.Err(); err != nil {
			return i, err
		}
		if err := s.accept(ctx, n, slab.At(i)); err != nil {
			return i, err
		}
		s.accepted++
	}
	return count, nil
}

// accept stages m.
func (s *Sink) accept(ctx context.Context, n *session, m sink.Ref) error {
	select {
	case <-n.ended:
		return n.refuse(errEnded)
	default:
	}
	r := m.Info()
	l, err := n.lane(m.Topic(), r.Partition)
	if err != nil {
		return err
	}
	id := r.Sequence<<subIndexBits | int64(r.SubIndex)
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
	m := e.m
	r := e.m.Info()
	id := e.id
	bad := func(fix, format string, args ...any) error {
		return errcode.PulsarInvalidMessage.Errorf("%s, topic %s, sequence %d", fmt.Sprintf(format, args...), m.Topic(), r.Sequence).WithFix(fix)
	}
	s := l.s.sink
	policy := l.limitFor(e.wire)
	switch {
	case e.size > int64(s.opt.MaxMessageBytes):
		return s.exceedsSinkLimit(m, id)
	case policy > 0 && s.entrySize(e.wire) > policy:
		return s.exceedsTopicLimit(m, id, policy)
	case r.Sequence < 0 || r.Sequence > maxSequence:
		return bad("use sequences in that range", "the sequence is not between 0 and %d", int64(maxSequence))
	case r.SubIndex > maxSubIndex:
		return bad("raise max_message_bytes", "one change yields more than %d messages", maxSubIndex+1)
	case id <= l.stagedID:
		// I4: the broker would drop it as a duplicate.
		return bad("publish in sequence order", "the sequence does not increase: the previous one is %d", l.stagedID>>subIndexBits)
	case hasOnlyASCIIMetadata(m):
		return nil
	case !utf8.Valid(m.Key()):
		return bad("choose a codec with text keys", "the key is not UTF-8")
	}
	for name, value := range m.Headers() {
		if !utf8.Valid(value) || !utf8.Valid(name) {
			return bad("use text headers", "header %q is not UTF-8", name)
		}
	}
	return nil
}

// hasOnlyASCIIMetadata reports whether the key and the headers are ASCII. For such short texts, that
// is much faster than to validate each as UTF-8. It is also false for a header of over 63 bytes, because of its length.
func hasOnlyASCIIMetadata(m sink.Ref) bool {
	_, headers := m.Encoded()
	return (orBytes(m.Key())|orBytes(headers))&bytetable.HighBits == 0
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
