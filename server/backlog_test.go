package server

import (
	"maps"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

func TestBacklogsOfDisconnectedSubscriptions(t *testing.T) {
	first, second := time.UnixMicro(1000), time.UnixMicro(2000)
	var d departures
	leave := func(client string, ordinal int64, oldest time.Time) {
		d.add(SubscriptionStatus{Identity: Identity{Client: client}, Cursor: event.Cursor{Ordinal: ordinal}, OldestEvent: oldest})
	}
	leave("stopped", 3, first)
	leave("stopped", 3, time.Time{}) // a retry that has read nothing
	leave("paused", 9, time.Time{})
	leave("catching up", 1, time.Time{})
	d.notePut(9, &event.Txn{Time: second.UnixMicro()})
	d.notePut(11, &event.Txn{Time: 3000})

	want := map[string]Backlog{"stopped": {3, first}, "paused": {9, second}, "catching up": {Ordinal: 1}}
	if !maps.Equal(d.byClient, want) {
		t.Errorf("got %v, want %v", d.byClient, want)
	}
}
