package bridge

import (
	"slices"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/codec/maxwell"
)

// Every row passes the filters, so they save no encoding.
var measuredRules = []struct {
	name  string
	rules Rules
}{
	{"none", Rules{}},
	{"include-all", Rules{Columns: []ColumnRule{{Include: []string{"*"}}}}},
	{"exclude-mask-truncate", Rules{Columns: []ColumnRule{{Exclude: []string{"city"}, Mask: []string{"street"}, MaskLength: 8, Truncate: map[string]int{"comment": 20}}}}},
	{"hash", Rules{Columns: []ColumnRule{{Hash: []string{"email"}, HashSecret: "pepper"}}}},
	{"route", Rules{Routes: []Route{{Regex: `bench\.(.*)`, Topic: "all.$1"}}}},
	{"route-unique-keys", Rules{Routes: []Route{{Topic: "all", KeyField: "__source", KeyValue: "{schema}.{table}"}}}},
	{"partition-by-column", Rules{Partitioning: []PartitionRule{{By: "columns", Columns: []string{"customer_id"}}}}},
	{"skip", Rules{Filters: []FilterRule{{Skip: []string{"delete"}}}}},
	{"where-int", Rules{Filters: []FilterRule{{Where: "customer_id > 5"}}}},
	{"where-text", Rules{Filters: []FilterRule{{Where: "city == 'Springfield'"}}}},
	{"where-decimal", Rules{Filters: []FilterRule{{Where: "price > 0.5"}}}},
}

// eventEncoder returns a function that encodes the benchmark event as maxwell.
func eventEncoder(t testing.TB, rules Rules) func() {
	b := testBridge(t, func(o *Options) { o.Codec, o.Rules = built(maxwell.New(maxwell.Defaults())), rules })
	b.saved.Partitions = map[string]int32{}
	e, x := codectest.Bench(t), newSession(b).encoder()
	p := built(b.planner().of(t.Context(), e.Table))
	x.fresh()
	return func() {
		x.s.msgs, x.s.hdrs, x.s.buf = x.s.msgs[:0], x.s.hdrs[:0], x.s.buf[:0]
		if err := x.rows(&part{e: e, p: p}); err != nil || len(x.s.msgs) != codectest.BenchRows {
			t.Fatalf("%d messages: %v", len(x.s.msgs), err)
		}
	}
}

func TestRulesDoNotAllocate(t *testing.T) {
	for _, c := range measuredRules {
		if slices.ContainsFunc(c.rules.Filters, func(f FilterRule) bool { return f.Where != "" }) {
			continue
		}
		if n := testing.AllocsPerRun(50, eventEncoder(t, c.rules)); n > 0 {
			t.Errorf("%s: %v allocations per event", c.name, n)
		}
	}
}

// BenchmarkRules alternates between encoding with and without rules, and
// compares the medians. It leaves out the reader and the sink, so the share of
// the whole process is smaller.
func BenchmarkRules(b *testing.B) {
	for _, c := range measuredRules {
		b.Run(c.name, func(b *testing.B) {
			encoders := [2]func(){eventEncoder(b, Rules{}), eventEncoder(b, c.rules)}
			var times [2][]time.Duration
			for b.Loop() {
				for i, encode := range encoders {
					start := time.Now()
					encode()
					times[i] = append(times[i], time.Since(start))
				}
			}
			median := func(all []time.Duration) float64 {
				slices.Sort(all)
				return float64(all[len(all)/2]) / codectest.BenchRows
			}
			without, with := median(times[0]), median(times[1])
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(with, "ns/row")
			b.ReportMetric(100*(with/without-1), "%-added")
			b.ReportMetric(testing.AllocsPerRun(10, encoders[1])/codectest.BenchRows, "allocs/row")
		})
	}
}
