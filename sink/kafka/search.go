package kafka

import (
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

const noLimit = math.MaxInt64

// search determines how many messages of a producer identity a partition holds
// below its high watermark. It never asks for the broker's producer state,
// which includes unreplicated batches that can still be lost.
type search struct {
	producerID int64
	epoch      int16
	base       int64 // the message with Kafka sequence 0
	count      int64 // messages known to be stored
	offset     int64 // all later messages are at this offset or after it
	unread     int64 // offsets just before offset that were skipped without reading
	end        int64 // high watermark
	shared     bool  // another producer has written here

	limit     int64 // messages from here on were never sent
	firstNew  int64 // like limit, but derived from clocks, so the log is read first
	canResend bool  // unconfirmed batches are recent enough to be deduplicated
	refused   bool  // the broker rejected the sequence of message count
}

type outcome uint8

const (
	found      outcome = iota
	truncated          // confirmed messages are missing, or a new leader is catching up
	superseded         // a newer producer epoch has written
	unknowable         // the evidence is gone
)

// basis says how a search accounted for the offsets up to the high watermark.
type basis uint8

const (
	basisRead    basis = iota // record batches prove the count
	basisNotSent              // nothing more was sent, so unread offsets are foreign
	basisResend               // undecided; the broker will deduplicate the retry
	basisAssumed              // unreadable offsets were counted as this producer's
)

// verdict is the result of a search. If the search fails, count, offset and
// check still hold its progress.
type verdict struct {
	outcome outcome
	basis   basis
	count   int64 // stored messages
	offset  int64 // all later messages are at this offset or after it
	check   replayCheck
	lost    bool   // count includes messages that the broker has lost; see acceptLoss
	why     string // for every result that is not proven
}

func (q search) run(l wire.LogReader) (verdict, error) {
	v := verdict{count: q.count, offset: q.offset}
	from := q.offset
	if q.refused {
		from -= q.unread
	}
	switch {
	case q.end < q.offset:
		return verdict{outcome: truncated, why: fmt.Sprintf("the high watermark is %d, but messages up to offset %d were confirmed", q.end, q.offset)}, nil
	case q.end == from:
		return v, nil
	}
	// The last batch usually decides. It is read even if nothing was in flight,
	// because a frozen predecessor may have written it.
	last, ours, err := q.last(l)
	switch {
	case errors.Is(err, wire.ErrNotReadable):
		return q.conclude(l, v, false, "cannot be read without the READ permission")
	case err != nil && !errors.Is(err, wire.ErrOutOfRange):
		return v, err
	case ours:
		return last, nil
	}
	foreign := false
	if q.count < q.limit {
		if v, foreign, err = q.scan(l, from); err != nil || v.outcome != found {
			return v, err
		}
	}
	return q.conclude(l, v, foreign, "were deleted or compacted")
}

// last evaluates the partition's last batch, if this producer wrote it.
func (q *search) last(l wire.LogReader) (v verdict, ours bool, err error) {
	if q.end == 0 {
		return v, false, nil
	}
	batches, err := l.Fetch(q.end-1, 1)
	for i := range batches {
		if b := &batches[i]; b.Last() == q.end-1 && q.owns(b) {
			return q.evaluate(b), true, nil
		}
	}
	return v, false, err
}

func (q *search) owns(b *wire.BatchHeader) bool {
	return b.ProducerID == q.producerID && b.Epoch >= q.epoch
}

// evaluate returns what a batch of this producer proves.
func (q *search) evaluate(b *wire.BatchHeader) verdict {
	if b.Epoch > q.epoch {
		return verdict{outcome: superseded, why: fmt.Sprintf("producer epoch %d wrote offset %d, and this process has epoch %d", b.Epoch, b.Last(), q.epoch)}
	}
	// Sequences wrap at 2^31. Take the matching count that is closest to ours.
	next := q.base + int64(b.Sequence) + int64(b.LastDelta) + 1
	n := q.count + int64(int32(uint32(next-q.count)<<1)>>1)
	if n < q.count {
		return verdict{outcome: truncated, why: fmt.Sprintf("%d messages are stored, but %d were confirmed", n, q.count)}
	}
	if n-q.count > b.Last()+1-(q.offset-q.unread) {
		return verdict{outcome: unknowable, why: fmt.Sprintf("message %d cannot be at offset %d unless the topic was replaced", n-1, b.Last())}
	}
	v := verdict{count: n, offset: b.Last() + 1}
	if n > q.count && b.Raw != nil {
		var err error
		if v.check, err = lastSeqHeaders(b.Raw, n-1-int64(b.LastDelta)); err != nil {
			return verdict{outcome: unknowable, why: fmt.Sprintf("cannot decode the batch at offset %d: %v", b.Base, err)}
		}
	}
	return v
}

// lastSeqHeaders returns the seq and sub headers of the last record that remains in a
// batch. first is the number of the message that the batch started with.
func lastSeqHeaders(raw []byte, first int64) (replayCheck, error) {
	rec, ok, err := wire.LastRecord(raw)
	if err != nil || !ok {
		return replayCheck{}, err
	}
	headers, err := rec.AppendHeaders(nil)
	if err != nil {
		return replayCheck{}, err
	}
	c := replayCheck{number: first + rec.OffsetDelta}
	for _, h := range headers {
		switch h.Name {
		case headername.Seq:
			c.seq, err = strconv.ParseInt(string(h.Value), 10, 64)
			c.ok = true
		case headername.Sub:
			var sub uint64
			sub, err = strconv.ParseUint(string(h.Value), 10, 16)
			c.sub = uint16(sub)
		}
		if err != nil {
			return replayCheck{}, nil // the application uses these names for something else
		}
	}
	return c, nil
}

// scan reads up to the high watermark. The verdict's offset stops at the first
// gap after this producer's last batch. foreign reports any other batch.
func (q *search) scan(l wire.LogReader, from int64) (v verdict, foreign bool, err error) {
	v = verdict{count: q.count, offset: q.offset}
	var latest verdict
	for b, err := range wire.ReadBatches(l, from, q.end) {
		if err != nil {
			return v, foreign, err
		}
		if !q.owns(b) {
			foreign = true
			if b.Base <= v.offset {
				v.offset = max(v.offset, b.Last()+1)
			}
			continue
		}
		switch latest = q.evaluate(b); latest.outcome {
		case found:
			v = latest
		case truncated: // from is only a lower bound, so newer batches may follow
			v.offset = max(v.offset, b.Last()+1)
		default:
			return latest, foreign, nil
		}
	}
	if latest.outcome == truncated && v.offset >= q.end {
		return latest, foreign, nil
	}
	return v, foreign, nil
}

// conclude accounts for the offsets from v.offset on, which were not read.
func (q *search) conclude(l wire.LogReader, v verdict, foreign bool, reason string) (verdict, error) {
	gap := q.end - v.offset
	if gap <= 0 {
		return v, nil
	}
	v.why = fmt.Sprintf("records between offsets %d and %d %s", v.offset, q.end, reason)
	if v.count >= min(q.limit, q.firstNew) {
		v.basis = basisNotSent
		return v, nil
	}
	if q.canResend {
		// A broker can forget a producer early once its records are deleted.
		if start, err := l.Start(); err != nil || start <= v.offset {
			v.basis = basisResend
			return v, err
		}
	}
	if q.shared || foreign || v.offset-q.offset != v.count-q.count || v.count+gap > q.limit {
		return verdict{outcome: unknowable, why: v.why + ", and other producers write to the partition"}, nil
	}
	v.basis, v.count, v.offset = basisAssumed, v.count+gap, q.end
	return v, nil
}

// recreated reports whether the partition is complete from offset 0 and holds
// nothing of this producer. That distinguishes a new topic from a truncated one.
func (q search) recreated(l wire.LogReader) (bool, error) {
	next := int64(0)
	for b, err := range wire.ReadBatches(l, 0, q.end) {
		if errors.Is(err, wire.ErrNotReadable) {
			return false, nil
		}
		if err != nil || b.Base > next || b.ProducerID == q.producerID {
			return false, err
		}
		next = b.Last() + 1
	}
	return next >= q.end, nil
}

// relocated reports whether the last batch holds new messages of this producer
// at lower offsets than expected. A recreated topic can accept a batch before
// the sink has noticed, and saved, that the offsets restarted.
func (q search) relocated(l wire.LogReader) (verdict, bool, error) {
	lag := q.offset - q.unread - q.count
	q.offset, q.unread = -q.count, 0
	v, ours, err := q.last(l)
	if errors.Is(err, wire.ErrNotReadable) || errors.Is(err, wire.ErrOutOfRange) {
		err = nil
	}
	return v, ours && v.outcome == found && v.count > q.count && v.offset-v.count < lag, err
}
