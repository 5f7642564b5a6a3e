//go:build bench

package rig

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/verdict"
)

// Metric names a measured quantity.
type Metric string

// The metrics of a run.
const (
	Rate    Metric = "rows"
	CPU     Metric = "cpu"
	Elapsed Metric = "elapsed"
	RSS     Metric = "rss_peak"
	Private Metric = "private_peak" // RSS without mapped files
	P50     Metric = "p50"
	P99     Metric = "p99"
	Linger  Metric = "linger" // the setting, if the run has chosen it

	BrokerCPU Metric = "broker_cpu"
	TotalCPU  Metric = "total_cpu" // of the program and the broker
	Stored    Metric = "stored"

	Statements Metric = "statements" // that the program runs on the source

	Switches Metric = "context_switches" // voluntary ones: a thread slept, and was woken
	Reads    Metric = "read_calls"
	Writes   Metric = "write_calls"
)

var units = map[Metric]string{
	Rate: "rows/s", CPU: "cpu-s/1M-rows", Elapsed: "s", RSS: "MiB", Private: "MiB", P50: "ms", P99: "ms", Linger: "ms",
	BrokerCPU: "cpu-s/1M-rows", TotalCPU: "cpu-s/1M-rows", Stored: "bytes/row", Statements: "per-second",
	Switches: "per-transaction", Reads: "per-transaction", Writes: "per-transaction",
}

// Result is the outcome of one run.
type Result map[Metric]float64

// Results holds a scenario's runs by mode.
type Results map[string][]Result

// Median returns the median of a mode's runs, or 0 if there are none.
func (r Results) Median(mode string, m Metric) float64 {
	var values []float64
	for _, run := range r[mode] {
		values = append(values, run[m])
	}
	return Median(values)
}

func (r Results) has(mode string, m Metric) bool {
	return slices.ContainsFunc(r[mode], func(run Result) bool {
		_, measured := run[m]
		return measured
	})
}

// Median returns the median, or 0 without values.
func Median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	v := slices.Sorted(slices.Values(values))
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}

// Figure prints one measurement.
func Figure(name string, value float64, unit string) {
	fmt.Printf("figure %s %s %s\n", name, strconv.FormatFloat(value, 'g', 4, 64), unit)
}

// Scenario is a set of modes to compare. The first one is the reference.
type Scenario struct {
	names []string
	runs  []func(*testing.T) Result
}

// Add adds a mode, unless BINLOGMQ_BENCH_MODES excludes it.
func (s *Scenario) Add(name string, run func(*testing.T) Result) {
	if Modes.MatchString(name) {
		s.names, s.runs = append(s.names, name), append(s.runs, run)
	}
}

// Compare runs the modes in turn, Rounds times, so that a slow spell of the
// machine affects them all. An unmeasured run comes first, for the broker's JIT
// compiler. Compare prints the medians and saves every run in Out, under the
// name of the subtest.
func (s *Scenario) Compare(t *testing.T) Results {
	if len(s.names) == 0 {
		return nil
	}
	scenario, results := path.Base(t.Name()), Results{}
	t.Run("warm_up", func(t *testing.T) { s.runs[0](t) })
	for round := range Rounds {
		order := slices.All(s.names)
		if round%2 == 1 { // a broker's JVM speeds up for several runs, which would favor the last mode
			order = slices.Backward(s.names)
		}
		for i, name := range order {
			t.Run(name, func(t *testing.T) { results[name] = append(results[name], s.runs[i](t)) })
		}
	}
	reference := results.Median(s.names[0], CPU)
	for i, name := range s.names {
		for _, m := range slices.Sorted(maps.Keys(units)) {
			if results.has(name, m) {
				Figure(fmt.Sprintf("%s_%s_%s", scenario, name, m), results.Median(name, m), units[m])
			}
		}
		if v := results.Median(name, CPU); i > 0 && v > 0 && reference > 0 {
			Figure(fmt.Sprintf("%s_%s_cpu_over_%s", scenario, name, s.names[0]), v/reference, "times")
		}
	}
	text, err := json.MarshalIndent(results, "", "  ")
	Check(t, err)
	Check(t, Save(scenario+".json", text))
	return results
}

// Ratio prints and returns the quotient of two modes' medians. It is 0 unless both have run.
func (r Results) Ratio(t *testing.T, m Metric, mode, over string) float64 {
	a, b := r.Median(mode, m), r.Median(over, m)
	if a == 0 || b == 0 {
		return 0
	}
	Figure(fmt.Sprintf("%s_%s_%s_over_%s", path.Base(t.Name()), mode, m, over), a/b, "times")
	return a / b
}

// NoRegression compares a mode with the one that has the prefix "release_".
func (r Results) NoRegression(t *testing.T, mode string, metrics ...Metric) {
	for _, m := range metrics {
		cost := r.Ratio(t, m, mode, "release_"+mode)
		if m == Rate && cost > 0 {
			cost = 1 / cost
		}
		verdict.NoRegression(t, mode+" "+string(m), cost, verdict.InTurn)
	}
}

// Save writes a file to Out.
func Save(name string, content []byte) error {
	if err := os.MkdirAll(Out, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(Out, name), content, 0o644)
}

// SideBySide runs two modes at the same time, and prints and returns the median ratio of their CPU
// time. That is far steadier than [Scenario.Compare] on a shared machine, whose speed
// changes from run to run. It says nothing about rates.
func SideBySide(t *testing.T, run, reference func(*testing.T) Result) float64 {
	return SideBySideFor(t, Rounds+2, run, reference)
}

// SideBySideFor is SideBySide with a number of rounds.
func SideBySideFor(t *testing.T, rounds int, run, reference func(*testing.T) Result) float64 {
	var ratios []float64
	for range rounds {
		var a, b Result
		var wg sync.WaitGroup
		wg.Go(func() { t.Run("current", func(t *testing.T) { a = run(t) }) })
		wg.Go(func() { t.Run("reference", func(t *testing.T) { b = reference(t) }) })
		wg.Wait()
		if t.Failed() {
			return 0
		}
		ratios = append(ratios, a[CPU]/b[CPU])
	}
	name := "side_by_side_" + path.Base(t.Name()) + "_cpu_ratio"
	Figure(name, Median(ratios), "times")
	Figure(name+"_min", slices.Min(ratios), "times")
	Figure(name+"_max", slices.Max(ratios), "times")
	return Median(ratios)
}

// BesideRelease is SideBySide with the last release, and fails t for a regression.
func BesideRelease(t *testing.T, run, released func(*testing.T) Result) {
	verdict.NoRegression(t, "CPU", SideBySide(t, run, released), verdict.SideBySide)
}
