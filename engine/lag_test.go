package engine

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/server"
)

var readerAtEnd = connector.Status{LagKnown: true, File: "binlog.000001"}

func TestLagIsTheAgeOfTheWaitingChange(t *testing.T) {
	const client, unknown = "sink", -1
	now := time.Now()
	hoursAgo := func(n time.Duration) time.Time { return now.Add(-n * time.Hour) }
	type step struct {
		at     backlogView
		left   server.Backlog
		reader connector.Status
		hours  int
	}
	stopped := step{at: backlogView{ordinal: 7, behind: 3}, left: server.Backlog{Ordinal: 7, Oldest: hoursAgo(2)}, reader: readerAtEnd, hours: 2}
	for name, steps := range map[string][]step{
		"a retry keeps it until the change is published": {
			stopped,
			{at: backlogView{ordinal: unknownOrdinal}, reader: readerAtEnd, hours: 2},
			{at: backlogView{ordinal: 7}, hours: 2},
			{at: backlogView{ordinal: 7}, reader: connector.Status{LagKnown: true}, hours: 2},
			{at: backlogView{ordinal: 7, behind: 1, oldest: hoursAgo(1)}, hours: 2},
			{at: backlogView{ordinal: 9, behind: 1, oldest: hoursAgo(1)}, hours: 1},
			{at: backlogView{ordinal: 10}, reader: readerAtEnd},
		},
		"a moved cursor ends it": {stopped, {at: backlogView{ordinal: 20, behind: 1}, left: stopped.left, hours: unknown}},
		"a reader has stopped":   {{at: backlogView{ordinal: 7}, reader: connector.Status{OldestUnread: hoursAgo(3)}, hours: 3}},
		"the sink is ahead":      {{at: backlogView{ordinal: 7, ahead: true}, reader: connector.Status{OldestUnread: hoursAgo(3)}, hours: unknown}},
		"the binlog is purged":   {{at: backlogView{ordinal: unknownOrdinal}, hours: unknown}},
		"paused before a start":  {{at: backlogView{ordinal: 7, behind: 3}, reader: readerAtEnd, hours: unknown}},
		"the source is lost":     {{at: backlogView{ordinal: 7}, reader: readerAtEnd}, {at: backlogView{ordinal: 7}, hours: unknown}},
	} {
		var l lags
		for i, s := range steps {
			s.at.client = client
			seconds, isUnknown := l.measure(s.at, &server.DestinationStatus{Left: map[string]server.Backlog{client: s.left}}, &s.reader)
			hours := int(seconds / 3600)
			if isUnknown {
				hours = unknown
			}
			if hours != s.hours {
				t.Errorf("%s, step %d: %d hours, want %d", name, i, hours, s.hours)
			}
		}
	}
}

func TestLagOfADestination(t *testing.T) {
	const read = 10
	lagging := admin.Sink{Ordinal: 5, LagSeconds: 60}
	for name, c := range map[string]struct {
		sinks   []admin.Sink
		reader  connector.Status
		seconds float64
		unknown bool
	}{
		"caught up":                      {[]admin.Sink{{Ordinal: read}}, readerAtEnd, 0, false},
		"a lost source":                  {[]admin.Sink{{Ordinal: read, LagUnknown: true}}, connector.Status{}, 0, true},
		"a lost source, and a backlog":   {[]admin.Sink{{Ordinal: read, LagUnknown: true}, lagging}, connector.Status{}, 60, false},
		"a backlog whose age is unknown": {[]admin.Sink{{Ordinal: 1, LagUnknown: true}, lagging}, readerAtEnd, 60, true},
	} {
		if seconds, unknown := highestLag(c.sinks, read, &c.reader); seconds != c.seconds || unknown != c.unknown {
			t.Errorf("%s: %v s, unknown: %v", name, seconds, unknown)
		}
	}
}
