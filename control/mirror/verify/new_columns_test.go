package verify

import (
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
)

func TestNewColumnIsPublishedOnlyIfAComparisonWouldDoSo(t *testing.T) {
	const rows = 20
	for name, c := range map[string]struct {
		settings, notNull string
		change            func(*config.Destination)
		want              bool
	}{
		"NOT NULL":            {"mirror: true", "note", nil, true},
		"NULL":                {"mirror: true", "", nil, false},
		"excluded":            {"mirror: true, columns: [{table: shop.a, exclude: [note], if_exists: true}]", "note", nil, false},
		"not a mirror":        {"mirror: false", "note", nil, false},
		"without after_alter": {"mirror: true", "note", func(d *config.Destination) { d.Sinks[0].AutoRepair.AfterAlter = false }, false},
		"outside the fill":    {"mirror: true", "note", func(d *config.Destination) { d.Snapshot.Tables = []string{"shop.b"} }, false},
	} {
		w := newWorld(t, 1, "codec: flat, "+c.settings, "a")
		w.notNull = c.notNull
		if c.change != nil {
			c.change(&w.cfg.Destinations[0])
		}
		for id := range rows {
			old := &row{"a", id, 0b1111, len(columnHistory) - 2}
			w.republish(old)
			if c.notNull != "" {
				old.value |= 0b110000
			}
			w.store(&row{"a", id, old.value, old.columns + 1})
		}
		compared := w.compare(usualOptions)
		w.outcome(compared)
		log, table, a := compared.env.opts.Drift, drift.SinkTable{Sink: "k", Schema: "shop", Table: "a"}, compared.topic.tables[0]
		log.Apply(drift.Compared{Table: table, Began: log.Now(), HasTopic: true})
		log.Apply(drift.Event{Table: table, Cause: event.DriftAlter, Columns: []string{"note"}, AutoRepair: true})
		got := compared.env.mustPublishEveryRow(a)
		if got != c.want || got && a.result.Plan != (Repairs{Rows: rows}) {
			t.Errorf("%s: got %v, and a comparison plans %+v", name, got, a.result.Plan)
		}
	}
}
