package server

import (
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// Backlog says since when changes have waited for a subscription.
type Backlog struct {
	Ordinal int64     // the last one that it has acknowledged
	Oldest  time.Time // commit time of the next event; zero if there is none yet, or it is unknown
}

// departures keeps the backlogs of disconnected subscriptions, whose events the ring frees.
type departures struct {
	byClient map[string]Backlog
	awaitPut bool // one of them left before its next event was read
}

// add records a subscription that is about to disconnect.
func (d *departures) add(sub SubscriptionStatus) {
	now := Backlog{Ordinal: sub.Cursor.Last(), Oldest: sub.OldestEvent}
	if was := d.byClient[sub.Identity.Client]; was.Ordinal == now.Ordinal && !was.Oldest.IsZero() {
		return
	}
	if d.byClient == nil {
		d.byClient = map[string]Backlog{}
	}
	d.byClient[sub.Identity.Client] = now
	d.awaitPut = d.awaitPut || now.Oldest.IsZero()
}

// notePut dates the backlogs that begin with txn, which follows an ordinal in the main ring.
func (d *departures) notePut(after int64, txn *event.Txn) {
	if !d.awaitPut || txn == nil {
		return
	}
	d.awaitPut = false
	for client, b := range d.byClient {
		if b.Ordinal == after && b.Oldest.IsZero() {
			d.byClient[client] = Backlog{Ordinal: after, Oldest: time.UnixMicro(txn.Time)}
		}
	}
}
