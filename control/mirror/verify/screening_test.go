package verify

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/control/mirror/verify/scratch"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var (
	codecs = []string{
		"codec: canal-json", "codec: canal-protobuf", "codec: maxwell", "codec: maxwell, maxwell: {output_nulls: false}",
		"codec: maxwell, key_change: update", "codec: debezium", "codec: debezium, mirror: true", "codec: flat", "codec: flat, mirror: true, flat: {deletes: flag}",
		`codec: avro, avro: {registry: {url: "http://127.0.0.1:8081"}}`,
	}
	rules = []string{
		"",
		"columns: [{table: 'shop.*', mask: [name]}]",
		`filters: [{table: shop.a, where: "name != 'text 1'"}]`,
		"routes: [{table: 'shop.*', topic: all, unique_keys: true}]",
		"columns: [{table: shop.a, exclude: [qty], if_exists: true}]", // the last, because its tables have different columns
	}
	usualOptions = Options{sortMemory: sortMemory, inspectedKeys: inspectedKeys}
)

// outcome describes all that a comparison has found and planned, one fact on each line.
func (w *world) outcome(c *comparison) (facts []string) {
	for _, t := range c.topic.tables {
		w.must(newDecider(c).decide(w.t.Context(), t))
		facts = append(facts, fmt.Sprintf("%s: %+v", t.name.Table, t.result), fmt.Sprintf("%s: %+v", t.name.Table, t.coverage))
		for _, b := range t.buckets {
			if b.Remove {
				b.firstRow = 0 // it is then the number of a message
			}
			facts = append(facts, fmt.Sprintf("%s: %d keys from row %d: %+v: %+v", t.name.Table, b.keys, b.firstRow, b.difference, b.decision))
		}
	}
	w.must(c.selection.plan.each(func(h *planHeader, data []byte) error {
		facts = append(facts, fmt.Sprintf("table %d, step %d, partition %d: %q for %+v", h.Table, h.Step, h.Partition, data, c.selection.tables[h.Table].buckets[h.Bucket].difference))
		return nil
	}))
	c.selection.plan.clear()
	slices.Sort(facts)
	return facts
}

func without(facts, others []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(facts), func(fact string) bool { return slices.Contains(others, fact) }), "\n")
}

// requireSameOutcome compares a world in both stages, and in detail for every key.
func (w *world) requireSameOutcome() {
	whole := w.newComparison(Options{sortMemory: sortMemory})
	w.inspect(whole, everyKey())
	want := w.outcome(whole)
	for name, o := range map[string]Options{
		"details for all that differs": usualOptions,
		"few details, in passes":       {sortMemory: 6 << 10, Space: fixedSpace(6 << 10)},
	} {
		if got := w.outcome(w.compare(o)); !slices.Equal(got, want) {
			w.t.Fatalf("%s: got\n%s\nwant\n%s", name, without(got, want), without(want, got))
		}
	}
}

func TestScreeningChangesNoResult(t *testing.T) {
	for i, codec := range codecs {
		t.Run(codec, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(testenv.ByTier(2, 4*len(rules))) {
				rule, shared := rules[(int(seed)+i)%len(rules)], (int(seed)+i)%2 == 1
				t.Logf("seed %d: %s, shared topic: %v", seed, rule, shared)
				w := newWorld(t, seed<<8|uint64(i), codec+", "+rule, "a")
				if shared {
					w.names = append(w.names, "b")
				}
				w.addHistory(codec == "codec: debezium" && seed%3 == 0)
				w.requireSameOutcome()
			}
		})
	}
}

// size returns a number of keys. Each preview of Avro parses its schema.
func (w *world) size() int {
	if w.cfg.Destinations[0].Sinks[0].Codec == "avro" {
		return 20
	}
	return 150
}

func (w *world) addHistory(truncates bool) {
	// A flat message does not name its table, so tables with equal keys would not be comparable.
	overlap := w.cfg.Destinations[0].Sinks[0].Codec != "flat" || w.chance(20)
	for id := range w.size() {
		for i, name := range w.names {
			if overlap || id%len(w.names) == i {
				w.addKey(name, id, w.chance(40))
			}
		}
		if truncates && id == 30 {
			w.truncate("a")
		}
	}
	if w.chance(10) {
		w.rows["a"] = append(w.rows["a"], w.rows["a"][0]) // a row that moved during the scan
	}
}

// Without this, the test above would pass for a screening that proves nothing.
func TestScreeningProvesAnEqualTopicUnderWrites(t *testing.T) {
	for _, codec := range codecs {
		for _, rule := range rules[:len(rules)-1] {
			w := newWorld(t, 1, codec+", "+rule, "a", "b")
			for id := range w.size() {
				w.addKey(w.names[id%2], id, false)
			}
			c := w.newComparison(Options{sortMemory: sortMemory})
			if keys, _ := w.screen(c); keys != nil || c.selection.tables[1].equal != int64(len(w.rows["b"])) {
				t.Errorf("%s, %s: %d of %d rows are proven equal; others remain: %v", codec, rule, c.selection.tables[1].equal, len(w.rows["b"]), keys != nil)
			}
		}
	}
}

// The default of temp_bytes has 84 bytes for each of 100 million rows.
func TestNewColumnNeedsOnePass(t *testing.T) {
	const rows = 5000
	w := newWorld(t, 1, "codec: debezium, mirror: true", "a")
	for id := range rows {
		r := &row{"a", id, 0b111111, len(columnHistory) - 1}
		w.publish(phaseEarlier, w.encoder, nil, &row{"a", id, r.value, r.columns - 1}, nil)
		w.store(r)
	}
	o := Options{sortMemory: 4 << 10, inspectedKeys: 10, Space: fixedSpace(84 * rows)}
	c := w.newComparison(o)
	keys, passes := w.screen(c)
	passes += w.inspect(c, keys)
	if w.outcome(c); passes != 2 || c.selection.tables[0].result.Plan.Rows != rows {
		t.Errorf("both stages took %d passes, for the plan %+v", passes, c.selection.tables[0].result.Plan)
	}
	for id := range rows {
		w.publish(phaseEarlier, w.encoder, nil, &row{"a", id, 0b111111, len(columnHistory) - 1}, nil)
	}
	if keys, passes = w.screen(w.newComparison(o)); keys != nil || passes != 1 {
		t.Errorf("the confirmation took %d passes; keys remain: %v", passes, keys != nil)
	}
}

func TestPassesGrowWithTheTable(t *testing.T) {
	const rows, bytesPerRow = 3000, 50
	w := newWorld(t, 1, "codec: flat", "a")
	for id := range rows {
		r := w.newRow("a", id)
		w.publish(phaseEarlier, w.encoder, nil, r, nil)
		w.store(r)
	}
	for _, parts := range []int{2, 5, 9} {
		c := w.newComparison(Options{sortMemory: 1 << 10, Space: fixedSpace(int64(rows * bytesPerRow / parts))})
		// Each pass is at least three quarters full, apart from the last.
		if _, passes := w.screen(c); passes < parts || passes > parts*3/2+1 || c.selection.tables[0].equal != rows {
			t.Errorf("room for one of %d parts: %d passes prove %d rows equal", parts, passes, c.selection.tables[0].equal)
		}
	}
}

// fixedSpace returns a space whose size does not depend on the disk.
func fixedSpace(bytes int64) *scratch.Space {
	s := &scratch.Space{Disk: func() (int64, int64, error) { return bytes, 0, nil }}
	s.SetLimit(bytes)
	return s
}
