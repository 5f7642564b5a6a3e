package state

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta/file"
)

func withOutboxes() *config.Destination {
	rule := func(table, topic string) config.Outbox {
		return config.Outbox{Table: table, Topic: topic, RouteRegex: "(.*)"}
	}
	return &config.Destination{Name: "d", Tables: []string{"shop.*"}, Sinks: []config.Sink{
		{Name: "k", Outbox: []config.Outbox{rule("*.box", "events.$1"), rule("shop.mail_*", "{table}.mail"), rule("other.box", "x")}},
		{Name: "without", Tables: []string{"shop.t"}, Outbox: []config.Outbox{rule("shop.box", "y")}},
	}}
}

func outboxRecords(l *DriftLog) string {
	var names []string
	for _, r := range l.OutboxRecords("") {
		names = append(names, r.Sink+":"+r.Name())
	}
	return strings.Join(names, " ")
}

func TestWhichOutboxesGetARecord(t *testing.T) {
	const all = "k:shop.box k:shop.mail_*"
	for _, c := range []struct {
		drift event.Drift
		want  string
	}{
		{event.Drift{Cause: event.DriftSkipped}, all},
		{event.Drift{Cause: event.DriftUnlogged}, all},
		{event.Drift{Cause: event.DriftLostPosition, RepairOnly: true}, all},
		{event.Drift{Cause: event.DriftSkipped, Clients: []string{SinkPrefix + "without"}}, ""},
		{event.Drift{Cause: event.DriftSkipped, Schema: "shop", Table: "mail_1"}, "k:shop.mail_1"},
		{event.Drift{Cause: event.DriftSkipped, Schema: "shop", Table: "t"}, ""},
		{event.Drift{Cause: event.DriftTruncate, Schema: "shop", Table: "box"}, ""},
		{event.Drift{Cause: event.DriftAssumed, Topic: "events.order"}, "k:shop.box"},
		{event.Drift{Cause: event.DriftTopicRecreated, Topic: "persistent://a/b/mail_1.mail"}, "k:shop.mail_*"},
		{event.Drift{Cause: event.DriftTopicRecreated, Topic: "shop.t"}, ""},
	} {
		d := withOutboxes()
		r := &DriftRecorder{Log: new(DriftLog), Logger: slog.New(slog.DiscardHandler), Settings: func() *config.Destination { return d }}
		r.Record(c.drift)
		if got := outboxRecords(r.Log); got != c.want {
			t.Errorf("%+v: %q, want %q", c.drift, got, c.want)
		}
	}
}

// I17: only an operator ends the doubt about an outbox, and only for the gaps that were shown.
func TestOutboxRecordEndsOnlyWithAcknowledge(t *testing.T) {
	store, err := file.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	d, ctx := withOutboxes(), t.Context()
	var l *DriftLog
	load := func() {
		if l, err = LoadDrift(ctx, store, d.Name); err != nil {
			t.Fatal(err)
		}
	}
	skip := func() {
		l.ReportOutboxes(slog.New(slog.DiscardHandler), "", d, "k", event.Drift{Cause: event.DriftSkipped})
	}
	choose := func(request admin.RecoverRequest, want string) {
		t.Helper()
		if err := l.ApplyChoice(ctx, "", d, request, new(admin.RecoverResult)); err != nil {
			t.Fatal(err)
		}
		load()
		if got := outboxRecords(l); got != want {
			t.Fatalf("after %+v: %q, want %q", request, got, want)
		}
	}
	const both = "k:shop.box k:shop.mail_*"
	load()
	skip()
	shown := l.Now()
	skip()
	l.Apply(drift.Configured{Sink: "k", Digest: "a", Selects: func(drift.SinkTable, bool) bool { return false }})
	choose(admin.RecoverRequest{Choice: drift.Acknowledge, UpTo: shown}, both)
	choose(admin.RecoverRequest{Choice: drift.Acknowledge, Equal: true}, both)
	choose(admin.RecoverRequest{Choice: drift.Acknowledge, Exact: true, Tables: []string{"*.*", "shop.box"}}, both)
	choose(admin.RecoverRequest{Choice: drift.ApproveDelete}, both)
	choose(admin.RecoverRequest{Choice: drift.Acknowledge, Tables: []string{"shop.t", "shop.mail_1"}}, both)
	choose(admin.RecoverRequest{Choice: drift.Acknowledge, Tables: []string{"shop.mail_*"}}, "k:shop.box")
	choose(admin.RecoverRequest{Choice: drift.Acknowledge}, "")
}

func TestSnapshotOutboxes(t *testing.T) {
	d := withOutboxes()
	skip := []string{"snapshot"}
	for _, c := range []struct {
		filter config.FilterRule
		tables []string
		want   string
	}{
		{config.FilterRule{Skip: []string{"delete"}}, nil, "shop.box, shop.mail_*"},
		{config.FilterRule{Skip: skip, SkipWhere: "sent"}, nil, "shop.box, shop.mail_*"},
		{config.FilterRule{Skip: skip}, nil, ""},
		{config.FilterRule{Skip: skip, Table: "*.box"}, nil, "shop.mail_*"},
		{config.FilterRule{}, []string{"shop.t", "shop.mail_1"}, "shop.mail_1"},
		{config.FilterRule{}, []string{"!shop.box", "!shop.m*"}, ""},
	} {
		d.Sinks[0].Filters = []config.FilterRule{c.filter}
		if got, _ := SnapshotOutboxes(d, "k", c.tables); got != c.want {
			t.Errorf("%+v, tables %q: %q, want %q", c.filter, c.tables, got, c.want)
		}
	}
}

func TestWhoGetsAnOutboxInASnapshot(t *testing.T) {
	d := &Destination{Config: withOutboxes()}
	d.Config.Sinks = append(d.Config.Sinks, config.Sink{Name: "plain"})
	all := []string{"sink-k", "sink-without", "sink-plain", "1001"}
	for _, c := range []struct {
		request snapshot.Request
		want    string
	}{
		{snapshot.Request{Reason: snapshot.ReasonOrdered, Clients: all}, "1001 sink-plain"},
		{snapshot.Request{Reason: snapshot.ReasonOrdered, Clients: all[:2], Tables: []string{"shop.b*"}}, ""},
		{snapshot.Request{Reason: snapshot.ReasonOrdered, Clients: all[:1], Tables: []string{"shop.box"}}, "sink-k"},
		{snapshot.Request{Reason: snapshot.ReasonAdded, Clients: all[:1], Tables: []string{"shop.box"}}, ""},
		{snapshot.Request{Reason: snapshot.ReasonLost, Clients: all[:1]}, ""},
		{snapshot.Request{Reason: snapshot.ReasonStart, Clients: all[:1]}, "sink-k"},
	} {
		of, err := d.SnapshotRecipients(t.Context(), &c.request)
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := of(tablename.Ref{Schema: "shop", Table: "box"}); strings.Join(got, " ") != c.want || ok != (c.want != "") {
			t.Errorf("%+v: %q, %t; want %q", c.request, got, ok, c.want)
		}
	}
}
