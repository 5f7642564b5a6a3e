package debezium

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
)

func TestInvalidDateIsNoDefault(t *testing.T) {
	c, err := New(Options{Name: "p"})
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
