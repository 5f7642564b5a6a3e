package pulsar

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	unhealthyAfter = 5 * time.Second // without receipts, before Status reports it
	rejectionGrace = 2 * time.Second // without receipts, after the broker rejected a message
	surplusIdle    = 2 * time.Second // without messages, before a surplus producer is closed

	slowLink = 64 << 10 // bytes per second at which the transfer of a message is not yet a stall
)

// watch runs the watchdog, which handles idle and stalled lanes.
func (n *session) watch() {
	defer n.sink.clearHealth(n)
	tick := time.Tick(min(n.sink.opt.Watchdog.Value()/10, 500*time.Millisecond))
	for {
		select {
		case <-n.ctx.Done():
			return
		case now := <-tick:
			slowest, unused := n.inspectLanes(now)
			n.closeUnused(now, unused)
			n.saveIdleMarks()
			n.checkStall(now, slowest)
		}
	}
}

// inspectLanes updates the lanes' timers and marks idle partitions. It returns
// the lane that has waited longest for a receipt, and the unused open lanes.
func (n *session) inspectLanes(now time.Time) (slowest *lane, unused []*lane) {
	lanes := n.all()
	delay, quotaFull := idleDelay(int(n.producers.Load())), isQuotaFull(errcode.Line(n.backend.lastError()))
	lowestReceipt, highestID := laneProgress(lanes)
	for _, l := range lanes {
		l.mu.Lock()
		progressed := l.receipts != l.seenReceipts
		if progressed {
			l.seenReceipts = l.receipts
			n.progressed.Store(true)
			n.receiptAt.Store(now.UnixNano())
		}
		switch {
		case l.sent == 0 || l.verifying:
			l.waitingSince = time.Time{}
		case progressed || l.waitingSince.IsZero():
			l.waitingSince, l.backlogEnd = now, highestID
		case lowestReceipt <= l.backlogEnd:
			// Lanes share a connection, and the broker is still confirming its backlog.
			l.waitingSince = now
		}
		if quotaFull && l.held != nil && !l.waitingSince.IsZero() && now.Sub(l.waitingSince) >= holdTick {
			l.held.blocked.Store(true)
		}
		if !l.isUnused() || l.seenID != l.lastID {
			l.seenID, l.unusedSince = l.lastID, now
		} else {
			unused = append(unused, l)
			if now.Sub(l.unusedSince) >= delay {
				l.markIdle()
			}
		}
		l.mu.Unlock()
		if !l.waitingSince.IsZero() && (slowest == nil || l.waitingSince.Before(slowest.waitingSince)) {
			slowest = l
		}
	}
	return slowest, unused
}

// laneProgress returns the lowest ID that a lane has reached with receipts since the last
// inspection, and the highest ID that any has accepted. IDs rise in publishing order.
func laneProgress(lanes []*lane) (lowestReceipt, highestID int64) {
	lowestReceipt = math.MaxInt64
	for _, l := range lanes {
		l.mu.Lock()
		if l.receipts != l.seenReceipts {
			lowestReceipt = min(lowestReceipt, l.lastReceipt)
		}
		highestID = max(highestID, l.lastID)
		l.mu.Unlock()
	}
	return lowestReceipt, highestID
}

// closeUnused closes producers after IdleTimeout, or sooner if too many are open.
func (n *session) closeUnused(now time.Time, unused []*lane) {
	opt := &n.sink.opt
	surplus := int(n.producers.Load()) - opt.MaxProducers
	if surplus > 0 {
		slices.SortFunc(unused, func(a, b *lane) int { return a.unusedSince.Compare(b.unusedSince) })
	}
	for _, l := range unused {
		since := now.Sub(l.unusedSince)
		expendable := surplus > 0 && since >= surplusIdle
		if (since >= opt.IdleTimeout.Value() || expendable) && l.sleep() {
			surplus--
		}
	}
}

// checkStall reports a lane without receipts. It waits out an outage, but fails
// the session if the broker responds to other requests: after some rejections,
// pulsar-client-go would wait forever.
func (n *session) checkStall(now time.Time, l *lane) {
	timeout := n.sink.opt.Watchdog.Value()
	if l == nil || now.Sub(l.waitingSince) < min(timeout/2, unhealthyAfter) {
		n.sink.clearHealth(n) // no success: nothing may have been sent
		n.aliveSince.Store(0)
		return
	}
	e, sent := l.oldest()
	if e == nil {
		return
	}
	stalled, cause := now.Sub(l.waitingSince), n.backend.lastError()
	problem := fmt.Sprintf("no receipt for %s, after %s, topic %s%s", describe(e, e.id), stalled.Round(time.Second), l.where, lastErrorSuffix(cause))
	code, fix := diagnose(cause)
	if code == "" {
		code, fix = errcode.PulsarNoReceipt, "check the broker, its bookies and its publish limits, and whether the network has lost the connection"
	}
	err := n.sink.explainQuota(l.where, code.New(problem).WithFix(fix))
	if transfer := time.Duration(e.size) * time.Second / slowLink; stalled >= unhealthyAfter+min(transfer, timeout/2) {
		n.sink.setHealth(n, err)
	}
	n.probeTopic(l.topic)
	switch alive := n.aliveSince.Load(); {
	case stalled >= min(timeout, rejectionGrace) && IsFinalRejection(errcode.Line(cause)):
		if sent > 1 {
			n.sink.tracker.markSuspect(l.state, e.id) // later messages may be stored
		}
		if strings.Contains(cause.Error(), "NotAllowedError") {
			err = tooLarge(e.id, problem, topicSizeFix)
		}
		n.fail(err)
	case n.sink.throttle.explains(err):
	case stalled >= timeout && alive != 0 && now.UnixNano()-alive >= int64(timeout/2):
		n.fail(err)
	}
}

// probeTopic checks in the background whether the broker responds.
func (n *session) probeTopic(topic string) {
	if n.probing.Swap(true) {
		return
	}
	n.wg.Go(func() {
		defer n.probing.Store(false)
		name, err := parseTopic(topic)
		if err == nil {
			_, err = n.backend.existingPartitions(n.ctx, name.full)
		}
		if err != nil && !isMissing(err) {
			n.aliveSince.Store(0)
		} else {
			n.aliveSince.CompareAndSwap(0, time.Now().UnixNano())
		}
	})
}
