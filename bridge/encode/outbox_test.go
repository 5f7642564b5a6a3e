package encode

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
)

// outboxInsert returns a row with id 2 and key "k". The text NULL stands for NULL.
func outboxInsert(t *testing.T, route, payload string) *event.Event {
	table := &event.Table{Schema: "shop", Name: "outbox", Key: []int{0}, Columns: []event.Column{{Name: "id", Type: event.TypeLong}}}
	cells := []codectest.Cell{codectest.V(codectest.Le(2, 4))}
	for _, c := range [][2]string{{"route", route}, {"k", "k"}, {"body", payload}, {"other", "x"}} {
		table.Columns = append(table.Columns, event.Column{Name: c[0], Type: event.TypeBlob, Meta: 2, Charset: "utf8mb4", Nullable: true})
		if cells = append(cells, codectest.V([]byte(c[1]))); c[1] == "NULL" {
			cells[len(cells)-1] = codectest.Null
		}
	}
	return codectest.Event(codectest.Compile(t, table), nil, cells)
}

// outboxMessages describes the messages of e, or returns the error code.
func outboxMessages(t *testing.T, e *event.Event, rule transform.OutboxRule, change func(*Options)) (got string) {
	rule.Table, rule.ID, rule.Key, rule.Payload, rule.RouteBy, rule.Topic, rule.MaxTopics = "shop.outbox", "id", "k", "body", "route", "e.$1", 1
	enc := testEncoder(t, func(o *Options) {
		o.Rules.Outbox, o.OutboxEncoder, o.Headers = []transform.OutboxRule{rule}, built(debezium.New(debezium.Options{Prefix: "p"})), []string{}
		change(o)
	})
	_, err := enc.NewPreviewer(true, nil).Preview(t.Context(), e, func(m *sink.Message) {
		if got += fmt.Sprintf("%s %s %s %s", m.Topic, m.Headers, m.Key, m.Value); m.Value == nil {
			got += "(tombstone)"
		}
	})
	return got + string(errcode.Of(err))
}

func TestOutboxMessages(t *testing.T) {
	const bad, text = "SINK_OUTBOX_ROW", `{"type":"string","optional":true`
	envelope := []transform.OutboxField{{Column: "id", Placement: "envelope", Name: "n"}}
	for _, c := range []struct {
		rule                 transform.OutboxRule
		route, payload, want string
	}{
		{transform.OutboxRule{}, "Order", `{"a": 1}`, `e.Order [{id 2}] k {"a": 1}`},
		{transform.OutboxRule{}, "a", "", `e.a [{id 2}] k `},
		{transform.OutboxRule{}, "a", "NULL", `e.a [{id 2}] k (tombstone)`},
		{transform.OutboxRule{TombstoneOnEmpty: true, ValueFormat: "json"}, "a", " ", `e.a [{id 2}] k (tombstone)`},
		{transform.OutboxRule{KeyFormat: "json", ValueFormat: "json"}, "a", `{"a":1}`, `e.a [{id 2}] "k" "{\"a\":1}"`},
		{transform.OutboxRule{ValueFormat: "json", ExpandJSON: true}, "a", `{bad`, `e.a [{id 2}] k "{bad"`},
		{transform.OutboxRule{ValueFormat: "json", ExpandJSON: true, Fields: envelope}, "a", `{"a": 1}`, `e.a [{id 2}] k {"payload":{"a":1},"n":2}`},
		{transform.OutboxRule{KeyFormat: "json_schema"}, "a", "v", `e.a [{id 2}] {"schema":` + text + `},"payload":"k"} v`},
		{transform.OutboxRule{ValueFormat: "json_schema", SchemaPrefix: "p", Fields: envelope}, "a", "v", `e.a [{id 2}] k {"schema":{"type":"struct","fields":[` + text +
			`,"field":"payload"},{"type":"int32","optional":false,"field":"n"}],"optional":false,"name":"p.shop.outbox.a.Value"},"payload":{"payload":"v","n":2}}`},
		{transform.OutboxRule{Fields: []transform.OutboxField{{Column: "OTHER", Name: "h"}, {Column: "none", IfExists: true}}}, "a", "v", `e.a [{id 2} {h x}] k v`},
		{transform.OutboxRule{RouteRegex: "x(.)"}, "unmatched", "v", `unmatched [{id 2}] k v`},
		{transform.OutboxRule{RouteRegex: "x(.)"}, "__consumer_offsets", "v", bad},
		{transform.OutboxRule{RouteRegex: "x(.)"}, "ddl", "v", bad},
		{transform.OutboxRule{}, "NULL", "v", bad},
		{transform.OutboxRule{}, "a b", "v", bad},
		{transform.OutboxRule{}, "{table}", "v", bad},
		{transform.OutboxRule{OnBadRow: "skip"}, "", "v", ""},
		{transform.OutboxRule{OnBadRow: "divert"}, "a/b", "v", "shop.outbox [] outbox/2 insert outbox ->2,a/b,k,v,x"},
		{transform.OutboxRule{Fields: []transform.OutboxField{{Column: "id", Placement: "partition"}}}, "a", "v", bad},
		{transform.OutboxRule{Fields: []transform.OutboxField{{Column: "k", Placement: "partition"}}}, "a", "v", "SINK_RULE_INVALID"},
	} {
		got := outboxMessages(t, outboxInsert(t, c.route, c.payload), c.rule, func(o *Options) { o.Sink = fixedSink{partitions: 2} })
		if strings.TrimSuffix(got, "!") != c.want {
			t.Errorf("route %q: got %s, want %s", c.route, got, c.want)
		}
	}
}

func TestOutboxReplayWithNewColumnRules(t *testing.T) {
	const conflict = "SINK_REPLAY_CONFLICT"
	for _, c := range []struct {
		rule     transform.ColumnRule
		oversize string
		want     string
	}{
		{transform.ColumnRule{Mask: []string{"body"}, MaskLength: 1}, StopOversize, "e.a [{id 2}] k *"},
		{transform.ColumnRule{Mask: []string{"body"}}, SplitOversize, conflict},
		{transform.ColumnRule{Exclude: []string{"other"}}, SplitOversize, "e.a [{id 2}] k v"},
		{transform.ColumnRule{Exclude: []string{"body"}}, StopOversize, conflict},
		{transform.ColumnRule{Hash: []string{"route"}}, StopOversize, conflict},
		{transform.ColumnRule{Hash: []string{"k"}}, StopOversize, conflict},
	} {
		got := outboxMessages(t, outboxInsert(t, "a", "v"), transform.OutboxRule{}, func(o *Options) {
			o.Successor, o.Oversize, o.MaxMessageBytes = &Settings{Rules: transform.Rules{Columns: []transform.ColumnRule{c.rule}}}, c.oversize, 1000
		})
		if got != c.want {
			t.Errorf("%+v: got %s, want %s", c.rule, got, c.want)
		}
	}
}

func TestOutboxStub(t *testing.T) {
	got := outboxMessages(t, outboxInsert(t, "a", strings.Repeat("v", 2000)), transform.OutboxRule{}, func(o *Options) {
		o.Codec, o.Oversize, o.MaxMessageBytes = built(debezium.New(debezium.Options{Prefix: "p"})), StubOversize, 1000
	})
	if !strings.HasPrefix(got, "e.a [{id 2} {stub ") || !strings.Contains(got, `k {"binlogmq_stub":{"bytes":2000,`) {
		t.Error(got)
	}
}
