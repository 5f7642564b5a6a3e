package encode

import (
	"slices"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/codec/maxwell"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

// Every row passes the filters, so they save no encoding.
var measuredRules = []struct {
	name  string
	rules transform.Rules
}{
	{"none", transform.Rules{}},
	{"include-all", transform.Rules{Columns: []transform.ColumnRule{{Include: []string{"*"}}}}},
	{"exclude-mask-truncate", transform.Rules{Columns: []transform.ColumnRule{{Exclude: []string{"city"}, Mask: []string{"street"}, MaskLength: 8, Truncate: map[string]int{"comment": 20}}}}},
	{"hash", transform.Rules{Columns: []transform.ColumnRule{{Hash: []string{"email"}, HashSecret: "pepper"}}}},
	{"rename", transform.Rules{Columns: []transform.ColumnRule{{Rename: map[string]string{"city": "town"}}}}},
	{"compute-constant", transform.Rules{Columns: []transform.ColumnRule{{Compute: map[string]string{"region": "'eu'"}}}}},
	{"compute-string", transform.Rules{Columns: []transform.ColumnRule{{Compute: map[string]string{"customer_id": "string(customer_id)"}}}}},
	{"compute-decimal", transform.Rules{Columns: []transform.ColumnRule{{Compute: map[string]string{"cents": "int(price * 100)"}}}}},
	{"compute-product", transform.Rules{Columns: []transform.ColumnRule{{Compute: map[string]string{"total": "price * status"}}}}},
	{"compute-cel", transform.Rules{Columns: []transform.ColumnRule{{Compute: map[string]string{"login": "email.lowerAscii()"}}}}},
	{"route", transform.Rules{Routes: []transform.Route{{Regex: `bench\.(.*)`, Topic: "all.$1"}}}},
	{"route-unique-keys", transform.Rules{Routes: []transform.Route{{Topic: "all", KeyField: "__source", KeyValue: "{schema}.{table}"}}}},
	{"partition-by-column", transform.Rules{Partitioning: []transform.PartitionRule{{By: "columns", Columns: []string{"customer_id"}}}}},
	{"skip", transform.Rules{Filters: []transform.FilterRule{{Skip: []string{"delete"}}}}},
	{"where-int", transform.Rules{Filters: []transform.FilterRule{{Where: "customer_id > 5"}}}},
	{"where-text", transform.Rules{Filters: []transform.FilterRule{{Where: "city == 'Springfield'"}}}},
	{"where-decimal", transform.Rules{Filters: []transform.FilterRule{{Where: "price > 0.5"}}}},
}

// eventEncoder returns a function that encodes the benchmark event as maxwell.
func eventEncoder(t testing.TB, rules transform.Rules) func() {
	s := testEncoding(t, testEncoder(t, func(o *Options) {
		o.Codec, o.Rules = built(maxwell.New(maxwell.Options{Maxwell: configtest.Sink("").Maxwell})), rules
	}))
	part, _, err := s.Plan(t.Context(), codectest.Bench(t), 0)
	if err != nil {
		t.Fatal(err)
	}
	x, parts, messages := s.NewWriter(t.Context()), []Part{part}, 0
	var out Output = visitor{new(Slab), new(sink.Message), func(*sink.Message) { messages++ }}
	return func() {
		messages = 0
		if _, err := x.Write(parts, out); err != nil || messages != codectest.BenchRows {
			t.Fatalf("%d messages: %v", messages, err)
		}
	}
}

func TestRulesDoNotAllocate(t *testing.T) {
	for _, c := range measuredRules {
		hasCondition := slices.ContainsFunc(c.rules.Filters, func(f transform.FilterRule) bool { return f.Where != "" })
		if hasCondition || c.name == "compute-cel" || c.name == "compute-product" { // CEL boxes its operands, and a decimal is written by way of its text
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
			encoders := [2]func(){eventEncoder(b, transform.Rules{}), eventEncoder(b, c.rules)}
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
