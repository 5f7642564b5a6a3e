package engine

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/server"
)

// A subscription's lag is the age of the oldest change that it has not acknowledged. That change is
// in one of three places, and each of them knows its commit time:
//
//   - in the subscription's ring;
//   - gone from the ring, because the subscription has stopped or is paused (DestinationStatus.Left);
//   - still in the binlog, because the reader is behind or has stopped at it.
//
// A retry builds a new pipeline, in which none of them knows it for a moment. For example, a sink
// that has stopped at a large row subscribes again, and finds an empty ring. So an empty ring alone
// never means "caught up", and lags keeps the time until the cursor moves. A new process learns
// it by reading the change again. Until then the lag is unknown.

// backlogView is what one status shows of the backlog of a subscription.
type backlogView struct {
	client  string
	ordinal int64     // acknowledged; unknownOrdinal while a sink starts
	behind  int64     // ordinals that were read after it
	oldest  time.Time // commit time of the next event in its ring, if there is one
	ahead   bool      // the reader has not reached its cursor yet
}

const unknownOrdinal = -1

func viewOf(sub *server.SubscriptionStatus) backlogView {
	return backlogView{
		client: sub.Identity.Client, ordinal: sub.Cursor.Last(), behind: sub.Lag,
		oldest: sub.OldestEvent, ahead: sub.Feed == server.FeedAhead,
	}
}

// waitsFor returns the commit time of a backlog, or zero if the cursor has moved since.
func (at backlogView) waitsFor(b server.Backlog) time.Time {
	if at.ordinal != unknownOrdinal && at.ordinal != b.Ordinal {
		return time.Time{}
	}
	return b.Oldest
}

// lags remembers each subscription's backlog across pipelines. It is safe for concurrent use.
type lags struct {
	mu      sync.Mutex
	waiting map[string]server.Backlog // by client ID
}

// measure returns a subscription's lag, which does not fall while it acknowledges nothing.
func (l *lags) measure(at backlogView, ring *server.DestinationStatus, reader *connector.Status) (seconds float64, unknown bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	hasAllRead := at.ordinal != unknownOrdinal && at.behind <= 0 && at.oldest.IsZero()
	if hasAllRead && isAtEnd(reader) {
		delete(l.waiting, at.client)
		return 0, false
	}
	times := []time.Time{at.oldest, at.waitsFor(ring.Left[at.client]), at.waitsFor(l.waiting[at.client])}
	if hasAllRead && !at.ahead {
		times = append(times, reader.OldestUnread)
	}
	times = slices.DeleteFunc(times, time.Time.IsZero)
	if len(times) == 0 {
		return 0, true
	}
	oldest := slices.MinFunc(times, time.Time.Compare)
	if at.ordinal != unknownOrdinal {
		if l.waiting == nil {
			l.waiting = map[string]server.Backlog{}
		}
		l.waiting[at.client] = server.Backlog{Ordinal: at.ordinal, Oldest: oldest}
	}
	return secondsSince(oldest), false
}

// forget drops all backlogs, because another node may publish them.
func (l *lags) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.waiting)
}

// forgetClients drops the clients that have left. Unlike a sink, such a client has no lag.
func (l *lags) forgetClients(connected []admin.Sink) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.waiting, func(client string, _ server.Backlog) bool {
		isConnected := slices.ContainsFunc(connected, func(c admin.Sink) bool { return c.Name == client })
		return !isConnected && !strings.HasPrefix(client, state.SinkPrefix)
	})
}

// highestLag returns the lag of a destination that has read up to an ordinal. A sink whose lag is
// unknown may hide a higher one, unless it has acknowledged all that was read.
func highestLag(sinks []admin.Sink, read int64, reader *connector.Status) (seconds float64, unknown bool) {
	known := isAtEnd(reader)
	if !reader.OldestUnread.IsZero() {
		seconds = secondsSince(reader.OldestUnread)
		known = true
	}
	hidden := false
	for _, s := range sinks {
		seconds = max(seconds, s.LagSeconds)
		known = known || !s.LagUnknown
		if s.LagUnknown && s.Ordinal < read {
			hidden = true
		}
	}
	return seconds, hidden || !known
}

// isAtEnd reports whether a reader is known to have delivered the whole binlog. Behind
// is false until it first reports a position, which a backlog can delay.
func isAtEnd(reader *connector.Status) bool {
	return reader.LagKnown && reader.File != "" && !reader.Behind
}

// secondsSince allows for a source whose clock is ahead.
func secondsSince(commit time.Time) float64 { return max(0, time.Since(commit).Seconds()) }

func catchesUp(sub *server.SubscriptionStatus) bool {
	return sub.Feed == server.FeedCatchUp || sub.Feed == server.FeedQueued || sub.Feed == server.FeedOwn
}
