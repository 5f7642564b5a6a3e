package pulsar

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

const (
	maxConcurrentScans = 16
	minSpansKept       = 50_000
	maxBusyScans       = 8 // attempts before a topic at its consumer limit counts as unreadable

	// A scan widens in steps: by entries from the end of the topic, then by time
	// before the last saved receipt.
	shortScanEntries = 1000
	longScanEntries  = 64_000
	shortLookback    = time.Minute
	longLookback     = time.Hour

	// maxReplayDistance bounds how far the broker's last ID can plausibly be ahead
	// of a replayed message: 16 million changes. Sequences from another epoch or
	// another state are further apart.
	maxReplayDistance = 1 << (24 + subIndexBits)
)

var (
	errStopScan   = errors.New("stop scanning")
	errNotVisible = errors.New("the broker reports a duplicate after the last visible message; an open transaction may hide it")
)

// scanTail reads the end of a partition, back to id if possible. It passes each
// failed attempt to report, because all attempts together can take long.
func (s *Sink) scanTail(ctx context.Context, back backend, where string, id int64, report func(error)) (*proof, error) {
	killpoint.Hit("pulsar.look")
	name, keep := s.opt.producerName(), max(minSpansKept, 2*int(s.opt.maxMessages))
	best := &proof{}
	var failed error
	ago := max(time.Since(s.tracker.lastReceiptTime()), 0) // the clock may have been set back
	for _, from := range []wire.From{{Entries: shortScanEntries}, {Entries: longScanEntries}, {Back: ago + shortLookback}, {Back: ago + longLookback}, {}} {
		p := &proof{}
		err := back.scan(ctx, where, from, func(e *wire.Stored) error {
			if string(e.Producer) != name {
				return nil
			}
			p.add(span{e.First, e.Last}, keep)
			if from == (wire.From{}) && !p.reaches(id) {
				return errStopScan // earlier messages were trimmed
			}
			return nil
		})
		p.sort()
		if failed = nil; err != nil && err != errStopScan && p.newest() < id { // an error after id does not matter
			if ctx.Err() != nil || isReadDenied(err) || isConsumerLimit(err) {
				return nil, err
			}
			// The broker sends nothing if the start time is after the last message,
			// so a wider scan may still succeed.
			failed = err
			report(err)
			continue
		}
		if p.reaches(id) {
			return p, nil
		}
		if len(best.spans) == 0 || err == nil && len(p.spans) > 0 && p.spans[0].first < best.spans[0].first {
			best = p
		}
	}
	return best, failed
}

// scanKey identifies a lane's tail scan in the sink's health.
type scanKey struct{ *lane }

// prove scans the topic until l.proof shows that id is stored. It fails if the
// message is missing or the session ends. Calls must not overlap.
func (l *lane) prove(id int64) error {
	n := l.s
	defer n.sink.clearHealth(scanKey{l})
	l.mu.Lock()
	e, suspect, highest := l.find(id), id == l.suspect, l.highest
	l.mu.Unlock()
	missed, failed, busy := false, false, 0
	for wait := newBackoff(); ; n.sink.retries.Add(1) {
		p, err := l.scanTail(id, failed)
		unreadable := isReadDenied(err)
		if isConsumerLimit(err) {
			busy++
			unreadable = busy >= maxBusyScans
		}
		trimmed := err == nil && !p.reaches(id)
		switch {
		case n.ctx.Err() != nil:
			return n.ctx.Err()
		case highest-id > maxReplayDistance && (unreadable || err == nil && !p.holds(id)):
			return sequenceConflict(l.where, id, highest)
		case suspect && (trimmed || unreadable):
			return l.gapError(e, id, unconfirmedEarlier)
		case trimmed:
			n.sink.opt.Logger.Warn("pulsar: topic trimmed; relying on broker deduplication",
				"topic", l.where, "sequence", id>>subIndexBits, "oldest_sequence", p.oldest()>>subIndexBits)
			p.cut, p.blind = true, len(p.spans) == 0
		case err == nil && p.newest() < id:
			err = errNotVisible
		case unreadable:
			n.sink.warnUnreadable.Do(func() {
				n.sink.opt.Logger.Warn("pulsar: cannot read topics; relying on broker deduplication",
					"topic", l.where, "error", err, "hint", readRemedy(err, namespaceOf(l.where)))
			})
			p, err = &proof{blind: true}, nil
		}
		switch {
		case err != nil:
			failed = true
			n.sink.setHealth(scanKey{l}, readError(l.where, err))
			if err := wait.Wait(n.ctx); err != nil {
				return err
			}
		case p.proves(id, suspect):
			p.dropBefore(id)
			l.mu.Lock()
			l.proof = p
			l.mu.Unlock()
			return nil
		case !missed:
			// A ledger that is trimmed during the scan looks like a gap, but only once.
			missed = true
		default:
			if !suspect {
				n.sink.tracker.markSuspect(l.state, id)
			}
			return l.gapError(e, id, "the topic does not contain it")
		}
	}
}

const unconfirmedEarlier = "it was never confirmed and cannot be found in the topic"

// gapError is the error for a message that later messages have overtaken.
func (l *lane) gapError(e *entry, id int64, reason string) error {
	return errcode.PulsarSequenceGap.Errorf("the broker treats %s, as a duplicate, but %s, topic %s", describe(e, id), reason, l.where).WithFix(gapFix)
}

// scanTail runs Sink.scanTail and reports failures and slowness in Status.
// failed means that Status already shows a cause, which must stay visible.
func (l *lane) scanTail(id int64, failed bool) (*proof, error) {
	n := l.s
	reported := make(chan struct{})
	slow := time.AfterFunc(unhealthyAfter, func() {
		defer close(reported)
		if !failed {
			n.sink.setHealth(scanKey{l}, fmt.Errorf("still reading topic %s to verify duplicates", l.where))
		}
	})
	stopTimer := sync.OnceFunc(func() {
		if !slow.Stop() {
			<-reported
		}
	})
	defer stopTimer()
	select {
	case n.scans <- struct{}{}:
		defer func() { <-n.scans }()
	case <-n.ctx.Done():
		return nil, n.ctx.Err()
	}
	return n.sink.scanTail(n.ctx, n.backend, l.where, id, func(err error) {
		stopTimer()
		n.sink.setHealth(scanKey{l}, readError(l.where, err))
	})
}

// pendingReceipt waits until its message, or an earlier one, is verified.
type pendingReceipt struct {
	id        int64
	duplicate bool
}

// verifyReceipts processes pending receipts in order until none is left.
func (l *lane) verifyReceipts() {
	for {
		l.mu.Lock()
		if l.over != nil || len(l.pending) == 0 {
			l.pending, l.verifying = nil, false
			l.mu.Unlock()
			return
		}
		t := l.pending[0]
		if l.needsProof(t.id, t.duplicate) {
			l.mu.Unlock()
			if err := l.prove(t.id); err != nil {
				if l.s.ctx.Err() == nil {
					l.s.fail(err)
				}
				return
			}
			continue
		}
		l.pending = l.pending[1:]
		l.take([]int64{t.id}, t.duplicate)
	}
}

// needsProof reports whether a receipt needs a tail scan. l.mu is held.
func (l *lane) needsProof(id int64, duplicate bool) bool {
	return duplicate && !l.proof.proves(id, id == l.suspect)
}
