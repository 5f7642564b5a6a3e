package tablefilter

import (
	"fmt"
	"testing"
)

func TestNarrow(t *testing.T) {
	for _, c := range []struct {
		pattern string
		lists   [][]string
		want    string
	}{
		{"shop.outbox", [][]string{nil, {"shop.*", "shop.outbox"}}, "[shop.outbox]"},
		{"*.outbox", [][]string{{"a.*", "b.*", "c.orders"}}, "[a.outbox b.outbox]"},
		{"*.*", [][]string{{"a.events", "b.events"}, {"!b.*"}}, "[a.events]"},
		{"shop.box_?", [][]string{{"shop.*", "!shop.box_1"}}, "[shop.box_?]"},
		{"shop.a*", [][]string{{"shop.*z"}}, "[shop.a*]"},
		{"Shop.Outbox", [][]string{{"shop.*"}}, "[Shop.Outbox]"},
		{`my\.db.outbox`, nil, "[my.db.outbox]"},
		{"shop.outbox", [][]string{{"shop.*", "!shop.OUT*"}}, "[]"},
		{"*.outbox", [][]string{{"!shop.outbox"}, {"shop.*"}}, "[]"},
		{"shop.outbox", [][]string{{"other.*"}}, "[]"},
	} {
		if got := fmt.Sprint(Narrow(c.pattern, c.lists...)); got != c.want {
			t.Errorf("%s within %q: %s, want %s", c.pattern, c.lists, got, c.want)
		}
	}
}
