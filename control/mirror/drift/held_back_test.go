package drift

import (
	"fmt"
	"testing"
	"time"
)

func TestHeldBackRowsOutliveADrop(t *testing.T) {
	table := SinkTable{Sink: "k", Schema: "shop", Table: "cards_bak"}
	held, rows := HeldBack{SinkTable: table, Reason: "a copy"}, HeldBackRows{Table: table}
	released, dropped := HeldBack{SinkTable: table}, HeldBack{SinkTable: table, Dropped: true}
	now := time.Unix(1000, 0)
	verified := Acknowledged{Scope: Scope{Selects: func(SinkTable) bool { return true }}, UpTo: now}
	acknowledged := verified
	acknowledged.ByOperator = true
	for name, c := range map[string]struct {
		inputs []Input
		want   string
	}{
		"empty":                  {[]Input{held}, "rows false, dropped false"},
		"a review after rows":    {[]Input{held, rows, held}, "rows true, dropped false"},
		"released":               {[]Input{held, rows, released}, ""},
		"a late query":           {[]Input{held, released, rows}, ""},
		"dropped empty":          {[]Input{held, dropped}, ""},
		"dropped with rows":      {[]Input{held, rows, dropped, released, verified}, "rows true, dropped true"},
		"restored":               {[]Input{held, rows, dropped, held}, "rows true, dropped false"},
		"acknowledged":           {[]Input{held, rows, dropped, acknowledged}, ""},
		"acknowledged too early": {[]Input{held, rows, acknowledged}, "rows true, dropped false"},
	} {
		l := new(Ledger)
		for _, input := range c.inputs {
			Apply(l, input, now)
		}
		got := ""
		for _, h := range l.HeldBack("") {
			got += fmt.Sprintf("rows %t, dropped %t", h.HasRows, h.Dropped)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
