package debezium

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

func TestZeroDateChangesOnlyItsOwnMessageAndField(t *testing.T) {
	table := codectest.Compile(t, &event.Table{Schema: "shop", Name: "t",
		Columns: []event.Column{{Name: "a", Type: event.TypeDate}, {Name: "b", Type: event.TypeDate}}})
	date := func(text string) event.Value {
		value, ok := sqlvalue.Parse(&table.Columns[0], []byte(text))
		if !ok {
			t.Fatalf("invalid date %q", text)
		}
		return value
	}
	table.Columns[0].Default = &event.Default{Value: date("1970-01-05")}
	image := func(a string) []codectest.Cell {
		first, second := date(a), date("1970-01-01")
		return []codectest.Cell{codectest.V(first.Raw()), codectest.V(second.Raw())}
	}
	valid, zero := image("1970-01-02"), image("0000-00-00")
	// Connect would replace null with the default.
	loosen := strings.NewReplacer(`{"a":0,`, `{"a":null,`,
		`"optional":false,"name":"io.debezium.time.Date","version":1,"default":4,"field":"a"`, `"optional":true,"name":"io.debezium.time.Date","version":1,"field":"a"`)

	envelope := config.Debezium{Prefix: "p", Schemas: new(true)}
	unwrapped := config.Debezium{Prefix: "p", Schemas: new(true), Unwrap: &config.Unwrap{Deletes: "rewrite"}}
	for name, c := range map[string]struct {
		options       config.Debezium
		before, after []codectest.Cell
		changes       bool
	}{
		"valid dates":          {envelope, valid, valid, false},
		"insert":               {envelope, nil, zero, true},
		"corrected":            {envelope, zero, valid, true},
		"delete":               {envelope, zero, nil, true},
		"without schemas":      {config.Debezium{Prefix: "p"}, nil, zero, true},
		"unwrapped insert":     {unwrapped, nil, zero, true},
		"unwrapped, corrected": {unwrapped, zero, valid, false},
		"unwrapped delete":     {unwrapped, zero, nil, true},
	} {
		plain, err := New(Options{Debezium: c.options})
		if err != nil {
			t.Fatal(err)
		}
		row := codectest.Row(t, table, c.before, c.after)
		former, err := plain.AppendRow(nil, row)
		if err != nil {
			t.Fatal(err)
		}
		want := string(former)
		if c.changes {
			want = loosen.Replace(want)
		}
		got, err := plain.With(codec.NullDates).AppendRow([]byte("earlier"), row)
		if err != nil || string(got) != "earlier"+want || c.changes == (want == string(former)) {
			t.Errorf("%s: error %v\n got %s\nwant %s", name, err, got, want)
		}
	}
}
