package encode

import (
	"math"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/sink"
)

func TestWorkTablesAreLeftOut(t *testing.T) {
	h := &history{offset: 4}
	h.begin()
	for _, name := range []string{"_a_new", "a", "_a_gho", "_a_old", "a_new"} {
		h.rows(testTable(t, name, true), change{nil, &testRow{1, "x", 0}})
	}
	h.end()
	always := Safeguards{All: codec.NoWorkTables}
	afterReplay := Safeguards{All: codec.NoWorkTables, Late: codec.NoWorkTables, From: h.events[2].Ordinal}
	for name, c := range map[string]struct {
		safeguards Safeguards
		tables     []string
		filter     string
		want       []string
	}{
		"by default":               {always, nil, "", []string{"a/1", "a_new/1"}},
		"matched by a wildcard":    {always, []string{"shop.*"}, "shop._*", []string{}},
		"named by the destination": {always, []string{"shop.*", "shop._a_old"}, "", []string{"a/1", "_a_old/1", "a_new/1"}},
		"named by the sink":        {always, nil, "shop.*,shop._a_old", []string{"a/1", "_a_old/1", "a_new/1"}},
		"I5: in a replay":          {afterReplay, nil, "", []string{"_a_new/1", "a/1", "a_new/1"}},
	} {
		e := testEncoder(t, func(o *Options) {
			o.Tables = c.tables
			o.Filter = c.filter
			o.Safeguards = c.safeguards.All
		})
		topics := &previewTopics{sink: e.o.Sink, forms: &keyform.Set{}}
		s := built(e.NewEncoding(t.Context(), topics, Start{Epoch: 1, Safeguards: c.safeguards}))
		var keys []string
		for _, event := range h.events[1 : len(h.events)-1] {
			if !e.c.takes(tablename.Ref{Schema: "shop", Table: event.Table.Name, Caseless: false}) {
				continue // the subscription's filter
			}
			part, _, err := s.Plan(t.Context(), event, math.MaxInt64)
			if err == nil {
				_, err = s.NewWriter(t.Context()).Write([]Part{part}, visitor{new(Slab), new(sink.Message), func(m *sink.Message) { keys = append(keys, string(m.Key)) }})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if !slices.Equal(keys, c.want) {
			t.Errorf("%s: got %q, want %q", name, keys, c.want)
		}
	}
}
