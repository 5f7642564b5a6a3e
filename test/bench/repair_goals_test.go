//go:build bench

package bench

import (
	"fmt"
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
	"github.com/binlogmq/binlogmq/test/bench/verdict"
)

// repair is work that a mirror must do until its table is equal.
type repair struct {
	mode     string
	goal     float64 // CPU time relative to the last release
	rows     int     // of the table
	onDelete string  // the action of its foreign key
	change   string  // without one, the first load is measured
	keys     int     // that the mirror publishes or deletes
}

const deleteHalfOfParents = "DELETE FROM bench.accounts WHERE id MOD 2 = 0"

func cascade(keys int) repair {
	return repair{mode: "cascade", goal: 0.2, rows: 2 * keys, onDelete: "CASCADE", change: deleteHalfOfParents, keys: keys}
}

func repairs(keys int) []repair {
	return []repair{
		cascade(keys),
		{mode: "truncate", goal: 0.2, rows: keys, onDelete: "CASCADE", change: "TRUNCATE bench.orders", keys: keys},
		{mode: "set_null", goal: 0.2, rows: 2 * keys, onDelete: "SET NULL", change: deleteHalfOfParents, keys: keys},
		{mode: "first_load", goal: 0.75, rows: 2 * keys, onDelete: "CASCADE", keys: 2 * keys},
	}
}

// linearGrowth is the most that a key may cost in a cascade of ten times as many.
const linearGrowth = 1.25

// repairGoals has a mode for each of repairs, and the mode million.
func (s scenarios) repairGoals(t *testing.T, g *goalTables) {
	bench := repairBench{
		scenarios: s,
		source:    lazySource(t, rig.WithGTIDs, rig.Children, rig.ChildrenPerParent),
		fetches:   sync.OnceValue(func() *rig.FetchCounter { return s.kafka().FetchCounter(t) }),
	}
	for _, r := range repairs(rig.Rows / 10) {
		if rig.Modes.MatchString(r.mode) {
			t.Run(r.mode, func(t *testing.T) { g.add(t, r.mode, r.goal, bench.besideRelease(t, r)) })
		}
	}
	if rig.Modes.MatchString("million") {
		t.Run("million", bench.growth)
	}
}

type repairBench struct {
	scenarios
	source  func() rig.Source
	fetches func() *rig.FetchCounter
}

// besideRelease returns the CPU time relative to the last release. It fails t if the source or the broker pays more.
func (b repairBench) besideRelease(t *testing.T, r repair) float64 {
	var seconds, statements, fetched []float64
	for range rig.Rounds {
		t.Run("round", func(t *testing.T) {
			costs := b.measure(t, r, versions(t)...)
			current, release := costs[0], costs[1]
			seconds = append(seconds, current.Seconds/release.Seconds)
			statements = append(statements, current.Statements/release.Statements)
			fetched = append(fetched, current.FetchedBytes/release.FetchedBytes)
		})
	}
	verdict.NoRegression(t, r.mode+" statements", rig.Median(statements), verdict.Counted)
	verdict.NoRegression(t, r.mode+" fetched bytes", rig.Median(fetched), verdict.Counted)
	return rig.Median(seconds)
}

// growth compares the cost of a key in cascades of a million and of a hundred thousand.
func (b repairBench) growth(t *testing.T) {
	const factor = 10
	var small, large rig.Cost
	t.Run("small", func(t *testing.T) { small = b.measure(t, cascade(rig.Rows/factor), version{})[0] })
	t.Run("large", func(t *testing.T) { large = b.measure(t, cascade(rig.Rows), version{})[0] })
	if t.Failed() {
		return
	}
	verdict.Goal("million_cpu_per_key", large.Seconds/small.Seconds/factor, linearGrowth)
	statements := large.Statements / small.Statements / factor
	fetched := large.FetchedBytes / small.FetchedBytes / factor
	if max(statements, fetched) > linearGrowth {
		t.Errorf("in the larger cascade, a key takes %.3g times the statements and %.3g times the fetched bytes", statements, fetched)
	}
}

// measure lets some versions do the same work at once, and returns the cost of each until its table is equal.
func (b repairBench) measure(t *testing.T, r repair, versions ...version) []rig.Cost {
	source := b.source()
	source.WriteChildren(t, r.rows, r.onDelete)
	var mirrors []*rig.Mirror
	for _, v := range versions {
		job := b.job(source, rig.Binlogmq{Binary: v.binary, Codec: "flat", Sink: rig.MirrorKeys})
		mirrors = append(mirrors, job.Mirror(t, b.fetches()))
	}
	costs := awaitEqual(t, mirrors, r.rows)
	if r.change != "" {
		for i, m := range mirrors {
			costs[i] = m.Cost(t) // it may have been idle while another one loaded
		}
		source.Connect(t).Exec("%s", r.change)
		for i, total := range awaitEqual(t, mirrors, r.rows+r.keys) {
			costs[i] = total.Since(costs[i])
		}
	}
	for i, v := range versions {
		name := fmt.Sprintf("goals_%s%s_%d_", v.prefix, r.mode, r.keys)
		rig.Figure(name+"cpu", costs[i].Seconds*1e6/float64(r.keys), "us/key")
		rig.Figure(name+"statements", costs[i].Statements, "statements")
		rig.Figure(name+"fetched", costs[i].FetchedBytes/(1<<20), "MiB")
	}
	return costs
}

// awaitEqual returns the total cost of each mirror at the time when it has some messages and is equal.
func awaitEqual(t *testing.T, mirrors []*rig.Mirror, messages int) []rig.Cost {
	costs := make([]rig.Cost, len(mirrors))
	var wg sync.WaitGroup
	for i, m := range mirrors {
		wg.Go(func() {
			m.AwaitEqual(t, messages)
			costs[i] = m.Cost(t)
		})
	}
	wg.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return costs
}
