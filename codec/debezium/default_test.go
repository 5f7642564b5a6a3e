package debezium

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
)

func TestInvalidDateIsNoDefault(t *testing.T) {
	c, err := New(Options{Prefix: "p"})
	if err != nil {
		t.Fatal(err)
	}
	table := event.Table{Columns: []event.Column{{Name: "day", Type: event.TypeDate}}}
	if err := table.Compile(); err != nil {
		t.Fatal(err)
	}
	day := &table.Columns[0]
	for raw, valid := range map[string]bool{"\x00\x00\x00": false, "\x21\xa0\x0f": true} {
		day.Default = &event.Default{Value: event.NewValue(day, []byte(raw))}
		if field := string(c.newColumn(day).field); strings.Contains(field, `"default"`) != valid {
			t.Errorf("default %x: %s", raw, field)
		}
	}
}

func TestTimestampDefaults(t *testing.T) {
	const zonedDefault = `"default":"1970-01-02T00:00:00Z"`
	for _, test := range []struct {
		name    string
		options Options
		column  event.Column
		want    string
	}{
		{"DATETIME", Options{}, event.Column{Type: event.TypeDatetime2}, `"default":0`},
		{"TIMESTAMP", Options{}, event.Column{Type: event.TypeTimestamp2}, zonedDefault},
		{"exact keys", Options{ExactKeys: true}, event.Column{Type: event.TypeTimestamp2}, zonedDefault},
		{"nullable", Options{}, event.Column{Type: event.TypeDatetime2, Nullable: true}, ""},
		{"Avro", Options{Avro: true}, event.Column{Type: event.TypeDatetime2}, ""},
	} {
		table := event.Table{Columns: []event.Column{test.column}}
		table.Columns[0].Name, table.Columns[0].Default = "at", &event.Default{Now: true}
		if err := table.Compile(); err != nil {
			t.Fatal(err)
		}
		build := func(on bool) column {
			test.options.Prefix, test.options.TimestampDefaults = "p", on
			c, err := New(test.options)
			if err != nil {
				t.Fatal(err)
			}
			return c.newColumn(&table.Columns[0])
		}
		off, on := build(false), build(true)
		if field := string(on.field); !strings.Contains(field, test.want) || test.want == "" && field != string(off.field) {
			t.Errorf("%s: field %s", test.name, field)
		}
		if strings.Contains(string(off.field), "default") {
			t.Errorf("%s: a default without the option: %s", test.name, off.field)
		}
		if string(on.keyField) != string(off.keyField) || string(on.keySchema) != string(off.keySchema) {
			t.Errorf("%s: the key changed from %s to %s", test.name, off.keyField, on.keyField)
		}
	}
}
