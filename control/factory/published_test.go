package factory

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

func TestPublishedColumnsAreStoredOnlyIfUsed(t *testing.T) {
	stored := func(settings string) string {
		d := configtest.Destination("")
		d.Sinks = []config.Sink{*configtest.Sink(settings)}
		text, err := json.Marshal([]any{rules(d, &d.Sinks[0]), WithFrozenColumnRules(d).Sinks[0].Columns})
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	const compatible = "codec: maxwell, compatibility: maxwell, "
	plain := strings.ToLower(stored(compatible + "columns: [{table: a.b, exclude: [c]}]"))
	for _, field := range []string{"rename", "compute", "compatible"} {
		if strings.Contains(plain, field) {
			t.Errorf("a file without the keys stores %s: %s", field, plain)
		}
	}
	if text := stored(`columns: [{table: a.b, rename: {c: d}}]`); strings.Contains(text, "compatible") {
		t.Errorf("a sink without compatibility would keep its keys' names: %s", text)
	}
	used := stored(compatible + `columns: [{table: a.b, rename: {c: d}, compute: {e: "1"}}]`)
	for _, part := range []string{`"rename":{"c":"d"},"compute":{"e":"1"},"compatible":true`, `"Rename":{"c":"d"},"Compute":{"e":"1"}`} {
		if !strings.Contains(used, part) {
			t.Errorf("%s is not in %s", part, used)
		}
	}
}
