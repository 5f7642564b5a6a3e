package state

import (
	"testing"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
)

func TestHeldBackErrorsCompareNamesAsTheSourceDoes(t *testing.T) {
	var l DriftLog
	l.Apply(drift.HeldBack{Sink: "k", Schema: "shop", Table: "cards_bak", Reason: "it is a copy", HasRows: true})
	for _, c := range []struct {
		pattern  string
		caseless bool
		want     int
	}{
		{"shop.cards_bak", false, 1},
		{"Shop.Cards_Bak", false, 0},
		{"Shop.Cards_Bak", true, 1},
		{"Shop.Orders", true, 0},
		{"!Shop.Cards_Bak", true, 0},
	} {
		errs := l.HeldBackErrors(drift.Describer{}, "k", factory.MatchTables([]string{c.pattern}), c.caseless)
		if len(errs) != c.want {
			t.Errorf("pattern %s, caseless %t: got %v, want %d errors", c.pattern, c.caseless, errs, c.want)
		}
	}
}
