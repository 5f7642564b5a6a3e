package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func TestDenseFilesAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		want errcode.Code
	}{
		"values":  {"x-: [" + strings.Repeat("a,", 600_000) + "]", errcode.ConfigFileTooLarge},
		"lines":   {strings.Repeat("\n", 2_000_000), errcode.ConfigFileTooLarge},
		"sinks":   {"destinations: [{sinks: [" + strings.Repeat("a,", maxListed) + "]}]", errcode.ConfigTooLarge},
		"nesting": {strings.Repeat("[", 100_000), errcode.ConfigSyntax},
	} {
		if _, err := Parse([]byte(c.text), testVariables); errcode.Of(err) != c.want {
			t.Errorf("%s: got %.200v, want %s", name, err, c.want)
		}
	}
}

func TestThousandsOfDestinationsAreAccepted(t *testing.T) {
	const count = 3000
	var text strings.Builder
	text.WriteString("destinations:\n")
	for i := range count {
		fmt.Fprintf(&text, `
- name: d%d
  source: mysql://u@db/shop
  sinks:
  - name: kafka
    kafka: {brokers: k}
    columns: [{table: shop.users, mask: [phone]}]
    routes: [{table: shop.a, topic: a}, {table: shop.b, topic: b}]`, i)
	}
	if c, err := Parse([]byte(text.String()), testVariables); err != nil || len(c.Destinations) != count {
		t.Errorf("got %.500v", err)
	}
}
