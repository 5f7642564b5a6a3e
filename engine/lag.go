package engine

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/server"
)

// lags remembers the age of each subscription's backlog across failures and restarts.
// It is safe for concurrent use.
type lags struct {
	mu      sync.Mutex
	waiting map[string]backlog // by client ID
}

type backlog struct {
	ordinal int64     // acknowledged
	since   time.Time // of the oldest change after it
}

// steady returns a lag that does not fall while the subscription acknowledges nothing. If
// the lag is not measured, the subscription is not reading, and falls behind from now on.
func (l *lags) steady(client string, ordinal int64, seconds float64, measured bool) float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, was := time.Now(), l.waiting[client]
	since := now.Add(-time.Duration(seconds * float64(time.Second)))
	if !was.since.IsZero() && was.since.Before(since) && (!measured || was.ordinal == ordinal && seconds > 0) {
		since = was.since
	}
	if l.waiting == nil {
		l.waiting = map[string]backlog{}
	}
	l.waiting[client] = backlog{ordinal, since}
	if measured && seconds == 0 {
		delete(l.waiting, client)
	}
	return now.Sub(since).Seconds()
}

// forgetClients drops the clients that have left. Unlike a sink, such a client has no lag.
func (l *lags) forgetClients(connected []admin.Sink) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.waiting, func(client string, _ backlog) bool {
		isConnected := slices.ContainsFunc(connected, func(c admin.Sink) bool { return c.Name == client })
		return !isConnected && !strings.HasPrefix(client, state.SinkPrefix)
	})
}

// knowsLag reports whether the ring knows the age of a subscription's backlog. It does
// only while a reader feeds it.
func knowsLag(ring *server.DestinationStatus, sub *server.SubscriptionStatus) bool {
	awaitsReader := catchesUp(sub) && sub.Lag > 0 && sub.OldestEvent.IsZero()
	return ring.Err == nil && sub.Err == nil && !awaitsReader
}

func catchesUp(sub *server.SubscriptionStatus) bool {
	return sub.Feed == server.FeedCatchUp || sub.Feed == server.FeedQueued || sub.Feed == server.FeedOwn
}
