package factory

import "testing"

func TestNeedsNewReader(t *testing.T) {
	const (
		plain   = "codec: maxwell"
		skips   = plain + ", skip_unchanged: true"
		queries = plain + ", maxwell: {output_row_query: true}"
		masks   = plain + ", columns: [{table: shop.a, mask: [b]}]"
	)
	for _, c := range []struct {
		schema, old, next string
		want              bool
	}{
		{"", plain, plain + ", tombstones: true", false},
		{"", plain, skips, true},
		{"", skips, skips, false},
		{"", skips, plain, false},
		{"", plain, queries, true},
		{"", queries, plain, false},
		{"", plain, "codec: debezium, debezium: {schemas.enable: true}", true},
		{"", plain, masks, false},
		{"log", plain, masks, true},
		{"log", masks, plain, false},
	} {
		_, old, _, _ := sinkWith(t, c.old)
		_, next, _, _ := sinkWith(t, c.next)
		old.Schema, next.Schema = c.schema, c.schema
		if got := NeedsNewReader(old, next); got != c.want {
			t.Errorf("from {%s} to {%s} with schema %q: got %t", c.old, c.next, c.schema, got)
		}
	}
}
