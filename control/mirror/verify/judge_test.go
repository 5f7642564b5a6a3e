package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
)

// TestInterleavings covers the orders of reads and writes that a real workload
// produces only by chance. Each step is a row (r), an earlier (e) or a later (l)
// message, with its value or "-" for a delete. "|" starts the second scan.
func TestInterleavings(t *testing.T) {
	for steps, want := range map[string]string{
		"e1 r1":               "",
		"e1 e2 r1":            "values",
		"e1 r1 l2":            "",
		"e1 r2 l2 l3":         "",
		"e1 r1 l-":            "",
		"e1 l- l2":            "",
		"l1":                  "",
		"e- r1":               "deleted",
		"e1":                  "no_row",
		"r1":                  "not_snapshotted",
		"e1 r9 l2 | r2":       "",
		"e1 r9 l2 | r9":       "values",
		"e1 l2 |":             "no_row",
		"e1 r9 l2 | r8 l3":    "changing",
		"r1 l2 l3 | r4 l4 l5": "",
	} {
		items := &table{layout: encode.Layout{Value: new(event.Table)}}
		v := newEnvironment(&services{destination: new(config.Destination), opts: Options{Progress: func(Progress) {}, Drift: new(state.DriftLog), sortMemory: sortMemory},
			sink: &config.Sink{Pulsar: new(config.Pulsar), Tombstones: new(true)}})
		v.saved, v.format = new(bridge.State), new(format)
		tables := []*table{items}
		all := newComparison(&selection{env: v, tables: tables}, &topic{tables: tables})
		c, scans := newInspection(all.topicReader, everyKey()), 1
		for scan := range strings.SplitSeq(steps, "|") {
			for step := range strings.FieldsSeq(scan) {
				e := entry{phase: phase(strings.IndexByte("rel", step[0])), flags: flagOwn,
					columns: c.digester.appendColumns(nil, []message.Field{{Name: []byte("qty"), Value: []byte(step[1:])}})}
				if step[1] == '-' {
					e.flags |= flagDeleted
				}
				if err := c.add(&e); err != nil {
					t.Fatal(err)
				}
			}
			if again, err := c.judgeAll(t.Context()); err != nil {
				t.Fatal(err)
			} else if again {
				scans++
			}
		}
		if err := newDecider(all).decide(t.Context(), items); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, f := range items.result.Findings {
			got += f.Reason
		}
		if got != want || scans != 1+strings.Count(steps, "|") {
			t.Errorf("%s: got %q after %d scans, want %q", steps, got, scans, want)
		}
	}
}

// A flat message names no table, so it reaches every table that has a row with its key.
func TestSecondScanCountsNoRowOfAnotherTableAgain(t *testing.T) {
	w := newWorld(t, 1, "codec: flat", "a", "b")
	current := len(columnHistory) - 1
	published := &row{"b", 1, 0b010101, current}
	w.publish(phaseLater, w.encoder, nil, published, nil)
	w.store(published)
	w.store(&row{"a", 1, 0b101010, current})

	c := w.compare(usualOptions)
	for _, table := range c.topic.tables {
		if table.rows != 1 {
			t.Errorf("the one row of table %s was counted %d times", table.name.Table, table.rows)
		}
	}
}

// Without a row, the first scan can only guess the table of a flat message.
func TestSecondScanJudgesRowInAnyTable(t *testing.T) {
	for i, name := range []string{"a", "b"} {
		w := newWorld(t, 1, "codec: flat", "a", "b")
		current := len(columnHistory) - 1
		inserted := &row{name, 1, 0b010101, current}
		updated := &row{name, 1, 0b101010, current}
		unlogged := &row{name, 1, 0b111111, current}
		w.publish(phaseEarlier, w.encoder, nil, inserted, nil)
		w.publish(phaseLater, w.encoder, inserted, updated, nil)
		w.lateRows = map[string][]*event.Event{name: {w.rowEvent(unlogged)}}

		table := w.compare(usualOptions).topic.tables[i]
		if table.rows != 1 || table.equal != 0 {
			t.Errorf("table %s has %d rows, %d of them equal; want one that differs", name, table.rows, table.equal)
		}
	}
}
