package verify

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
)

// oldTool has published the rows 0 to 9 of the table a.
type oldTool struct {
	*LiveWorld
	opts Options
}

const ownTopics = "routes: [{table: 'shop.*', topic: '{table}'}], "

func newOldTool(t *testing.T, settings string) *oldTool {
	w := &oldTool{LiveWorld: NewLiveWorld(t, ""), opts: Options{Wait: time.Millisecond, Progress: func(Progress) {}}}
	w.world = newWorld(t, 1, ownTopics+settings, "a")
	w.topics["a"] = new([worldPartitions][]sink.Record)
	w.binlog, w.committed, w.published = nil, 0, 0
	for id := range 10 {
		w.Insert("a", id)
	}
	w.runSink()
	connect = func(s *services) error { // NewLiveWorld restores it
		s.source = w
		s.broker = liveBroker{world: w.LiveWorld}
		return nil
	}
	return w
}

// Scan returns the error of visit, as the real source does.
func (w *oldTool) Scan(_ context.Context, name tablename.Ref, _ string, _ int, visit func(*event.Event) error) error {
	for _, rows := range w.rows[name.Table] {
		if err := visit(rows); err != nil {
			return err
		}
	}
	return nil
}

func (w *oldTool) edit(change func(*sink.Record)) {
	for _, records := range w.topics["a"] {
		for i := range records {
			change(&records[i])
		}
	}
}

// afterLookups runs once, when the rehearsal reads the topic for the second time.
func (w *oldTool) afterLookups(do func()) {
	reads := 0
	w.beforeMessages = func(*sink.ScanCursor) {
		if reads++; reads == worldPartitions+1 {
			do()
		}
	}
}

// proveCaughtUp lets Maxwell publish a change from after the lookups.
func (w *oldTool) proveCaughtUp() {
	w.opts.Wait = time.Minute
	w.afterLookups(func() {
		w.topics["a"][0] = append(w.topics["a"][0], sink.Record{Key: []byte(`{"database":"shop","table":"a","pk.id":99}`),
			Value: fmt.Appendf(nil, `{"database":"shop","table":"a","type":"insert","ts":%d,"data":{"id":99}}`, time.Now().Add(time.Hour).Unix())})
	})
}

func (w *oldTool) rehearse(settings string) *Rehearsal {
	w.t.Helper()
	cfg := newWorld(w.t, 1, ownTopics+settings).cfg
	d := &cfg.Destinations[0]
	results, err := Rehearse(w.t.Context(), cfg, d, &d.Sinks[0], new(meta.Memory), w.opts, slog.New(slog.DiscardHandler))
	if err != nil || len(results) != 1 {
		w.t.Fatalf("%d results, %v", len(results), err)
	}
	return results[0]
}

// summary has the status, the differences, and after a semicolon the faults of the old tool.
func (r *Rehearsal) summary() string {
	list := func(mismatches []Mismatch) (text string) {
		for _, m := range mismatches {
			text += " " + strings.TrimSuffix(m.Kind+":"+m.Column, ":")
		}
		return text
	}
	return r.Status + list(r.Differences) + ";" + list(r.OldTool)
}

func expectRehearsal(t *testing.T, r *Rehearsal, want string) {
	t.Helper()
	if got := r.summary(); got != want {
		t.Fatalf("got %q, want %q: %+v", got, want, r)
	}
}

const (
	byTable       = ", partitioning: [{by: table}]"
	asMaxwell     = "codec: maxwell"
	withSchemas   = "codec: debezium, debezium: {schemas.enable: true}"
	withoutSchema = "codec: debezium, debezium: {schemas.enable: false}"
	unwrapped     = "codec: debezium, debezium: {schemas.enable: false, unwrap: true}"
)

func TestRehearsalOfSettings(t *testing.T) {
	for _, c := range []struct{ name, theirs, ours, want string }{
		{"Maxwell", asMaxwell, asMaxwell, "same;"},
		{"schemas", withSchemas, withSchemas, "same;"},
		{"no schemas", withoutSchema, withoutSchema, "same;"},
		{"unwrapped", unwrapped, unwrapped, "same;"},
		{"schemas are dropped", withSchemas + byTable, withoutSchema + byTable, "different key schema;"},
		{"an envelope is added", unwrapped, withoutSchema, "not_verified format;"},
		{"partitioner", asMaxwell, asMaxwell + byTable, "different partition;"},
		{"envelope field", asMaxwell + ", maxwell: {output_server_id: true}", asMaxwell, "different field:server_id;"},
		{"excluded column", asMaxwell, asMaxwell + ", columns: [{table: shop.a, exclude: [note]}]", "different field:note;"},
		{"key format", asMaxwell + ", maxwell: {kafka_key_format: array}" + byTable, asMaxwell + byTable, "different key;"},
	} {
		t.Run(c.name, func(t *testing.T) { expectRehearsal(t, newOldTool(t, c.theirs).rehearse(c.ours), c.want) })
	}
}

func TestRehearsalExamplesObeyColumnRules(t *testing.T) {
	w := newOldTool(t, asMaxwell)
	w.edit(func(r *sink.Record) {
		r.Value = bytes.ReplaceAll(r.Value, []byte(`"name":"text 1"`), []byte(`"name":"secret"`))
	})
	r := w.rehearse(asMaxwell + ", columns: [{table: shop.a, mask: [name]}]")
	expectRehearsal(t, r, "different value:name;")
	if text, _ := json.Marshal(r); bytes.Contains(text, []byte("secret")) || r.Differences[0].Setting != "columns" {
		t.Errorf("%s", text)
	}
}

func TestRehearsalReportsFaultsOfOldTool(t *testing.T) {
	w := newOldTool(t, asMaxwell)
	w.Remove("a", 1)
	w.replace(rowOf("a", 2, firstValue^0b11)) // another name
	w.store(rowOf("a", 20, firstValue))       // its message has expired
	w.proveCaughtUp()
	r := w.rehearse(asMaxwell)
	expectRehearsal(t, r, "same; deleted stale:name")
	if r.Compared != 9 || r.WithoutMessage != 1 || r.MayBeLag || !strings.Contains(r.OldTool[0].Key, `"pk.id":1`) {
		t.Errorf("%+v", r)
	}
}

func TestRehearsalWaitsForOldTool(t *testing.T) {
	changeAll := func(w *oldTool) {
		for id := range 9 {
			w.write(rowOf("a", id, firstValue), rowOf("a", id, firstValue^0b11))
		}
		w.write(rowOf("a", 9, firstValue), nil)
	}
	t.Run("it publishes the changes and later ones", func(t *testing.T) {
		w := newOldTool(t, withoutSchema)
		changeAll(w)
		w.afterLookups(func() {
			w.write(rowOf("a", 0, firstValue^0b11), rowOf("a", 0, nextValue))
			w.runSink()
		})
		r := w.rehearse(withoutSchema)
		expectRehearsal(t, r, "same;")
		if r.Compared != 9 {
			t.Errorf("%d rows were compared", r.Compared)
		}
	})
	t.Run("it has stopped", func(t *testing.T) {
		w := newOldTool(t, asMaxwell)
		changeAll(w)
		r := w.rehearse(asMaxwell)
		expectRehearsal(t, r, "not_verified; deleted stale:name")
		if !r.MayBeLag {
			t.Error("the rows are blamed on the old tool")
		}
	})
	t.Run("it is not behind", func(t *testing.T) {
		w := newOldTool(t, asMaxwell)
		changeAll(w)
		w.proveCaughtUp()
		expectRehearsal(t, w.rehearse(asMaxwell), "different value:name; deleted")
	})
}

func TestRehearsalNeedsEvidence(t *testing.T) {
	t.Run("messages without keys", func(t *testing.T) {
		w := newOldTool(t, "codec: canal-json")
		w.edit(func(r *sink.Record) { r.Key = nil })
		expectRehearsal(t, w.rehearse("codec: canal-json"), "not_verified;")
	})
	t.Run("expired messages", func(t *testing.T) {
		w := newOldTool(t, asMaxwell)
		w.topics["a"] = new([worldPartitions][]sink.Record)
		expectRehearsal(t, w.rehearse(asMaxwell), "not_verified;")
		clear(w.rows)
		expectRehearsal(t, w.rehearse(asMaxwell), "empty;")
	})
}

func TestRehearsalIgnoresEarlierColumns(t *testing.T) {
	w := newOldTool(t, asMaxwell)
	w.write(nil, &row{"a", 30, firstValue, 0})
	w.write(nil, rowOf("a", 31, firstValue))
	w.commit()
	w.replace(rowOf("a", 30, firstValue)) // as ALTER TABLE does
	w.runSink()
	expectRehearsal(t, w.rehearse(asMaxwell), "same;")
}

func TestRehearsalLimit(t *testing.T) {
	w := newOldTool(t, asMaxwell)
	w.opts.Limit = worldPartitions
	r := w.rehearse(asMaxwell)
	expectRehearsal(t, r, "same;")
	if r.Compared > worldPartitions || r.WithoutMessage != 0 {
		t.Errorf("%+v", r)
	}
}

func TestJudgeValue(t *testing.T) {
	table := codectest.Compile(t, &event.Table{Schema: "shop", Name: "t", Columns: []event.Column{
		{Name: "decimal", Type: codectest.TypeDecimal, Meta: 8<<8 | 2},
		{Name: "float", Type: codectest.TypeFloat, Meta: 4},
		{Name: "year", Type: codectest.TypeYear},
		{Name: "date", Type: codectest.TypeDate},
		{Name: "json", Type: codectest.TypeJSON, Meta: 4},
		{Name: "text", Type: codectest.TypeVarchar, Meta: 80, Charset: "utf8mb4"},
	}})
	precise := &message.Format{Envelope: message.Debezium, Connect: true, UnscaledDecimals: true}
	asString := &message.Format{Envelope: message.Debezium, Connect: true}
	maxwell := &message.Format{Envelope: message.Maxwell}
	for _, c := range []struct {
		format                     *message.Format
		column, theirs, ours, want string
	}{
		{precise, "decimal", `"9.99"`, `"A+c="`, kindValue},
		{asString, "decimal", `"A+c="`, `"9.99"`, kindValue},
		{asString, "decimal", `9.99`, `"9.99"`, kindValue},
		{asString, "decimal", `"9.9"`, `"9.90"`, kindValue},
		{asString, "decimal", `"9.98"`, `"9.99"`, kindStale},
		{maxwell, "decimal", `1E-2`, `0.01`, kindEqual},
		{maxwell, "float", `3.4E38`, `3.4e+38`, kindEqual},
		{maxwell, "year", `1900`, `0`, ""},
		{maxwell, "date", `"0000-00-00"`, `"2024-00-00"`, ""},
		{maxwell, "date", `null`, `"0000-00-00"`, kindZeroDate},
		{asString, "json", `"{\"a\":1}"`, `"{\"a\": 1}"`, kindEqual},
		{maxwell, "text", `"\u00e9"`, `"é"`, kindEqual},
		{maxwell, "text", `"a"`, `null`, kindStale},
		{maxwell, "text", `null`, `null`, ""},
	} {
		column := &table.Columns[slices.IndexFunc(table.Columns, func(column event.Column) bool { return column.Name == c.column })]
		if got := judgeValue(c.format, column, &message.Field{Value: []byte(c.theirs)}, &message.Field{Value: []byte(c.ours)}); got != c.want {
			t.Errorf("%s %s and %s: %q, want %q", c.column, c.theirs, c.ours, got, c.want)
		}
	}
}

func TestExcerptsShowTheDifference(t *testing.T) {
	same := strings.Repeat("x", 1000)
	a, b := excerpts(same+"old"+same, same+"new"+same)
	if !strings.Contains(a, "old") || !strings.Contains(b, "new") || len(a) > 200 {
		t.Errorf("%s\n%s", a, b)
	}
}
