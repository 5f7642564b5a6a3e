package repair

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestSimulation runs BINLOGMQ_SIM_SCHEDULES schedules; see testenv.Seeds. It checks
// the three rules of package drift, and two more: evidence shows within the documented time, and
// an outage alone causes no scan.
//
// The goroutines, the policy and the drift log are real. The tables are simulated, and one of them
// takes hours to compare.
func TestSimulation(t *testing.T) {
	count := uint64(30)
	if testenv.RaceFlags() != nil {
		count = testenv.ByTier(5, count) // make test-unit runs all without the race detector
	}
	first, count := testenv.Seeds(t, "BINLOGMQ_SIM_SCHEDULES", count)
	for seed := first; seed < first+count && !t.Failed(); seed++ {
		simulate(t, func(w *world) { w.runSchedule(seed) })
	}
}

type action struct {
	name string
	do   func(*world, *simTable)
}

var actions = []action{
	{"alter", func(w *world, t *simTable) { w.event(t, 5, 0) }},
	{"add a column", (*world).addColumn},
	{"remove some rows", func(w *world, t *simTable) { w.event(t, 0, 60) }},
	{"remove many rows", func(w *world, t *simTable) { w.event(t, 1, 400) }},
	{"unlogged write", func(_ *world, t *simTable) { t.damages = append(t.damages, &damage{stale: 1}) }},
	{"write", func(_ *world, t *simTable) { t.changed = time.Now() }},
	{"rewind", func(w *world, t *simTable) {
		t.spoil()
		w.apply(drift.Rewound{Table: t.SinkTable})
	}},
	{"partial row", (*world).publishPartialRow},
	{"minimal row image", func(w *world, _ *simTable) { w.rowImageFix = "FULL" }},
	{"revoke", (*world).revoke},
	{"trim", func(w *world, t *simTable) { w.loseMessages(t, func() { t.start++ }) }},
	{"restore the broker", func(w *world, t *simTable) { w.loseMessages(t, func() { t.end-- }) }},
	{"lose unobserved messages", func(w *world, t *simTable) {
		w.loseMessages(t, func() { w.confirmations.Add(t.Table, 0, t.end, t.end+1) })
	}},
	{"leave and return", (*world).leaveAndReturn},
	{"mask", (*world).mask},
	{"raise the load", func(w *world, _ *simTable) {
		w.settings.load = "50%"
		w.reload()
	}},
	{"audit", func(w *world, _ *simTable) {
		w.settings.every = "1h"
		w.reload()
	}},
	{"crash", func(w *world, _ *simTable) { w.restart() }},
	{"outage", func(w *world, _ *simTable) { w.during(&w.outage, &w.streamDown) }},
	{"refuse connections", func(w *world, _ *simTable) { w.during(&w.outage) }},
	{"lock", func(w *world, t *simTable) { w.during(&t.locked) }},
	{"break", func(w *world, t *simTable) { w.during(&t.broken) }},
	{"fix", (*world).applyFix},
}

func (w *world) runSchedule(seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	var steps []string
	defer func() {
		if w.t.Failed() {
			w.t.Logf("seed %d:\n%s", seed, strings.Join(steps, "\n"))
		}
	}()
	if seed%2 == 0 {
		w.beginLongScan()
	}
	for range 15 {
		a, table := actions[random.IntN(len(actions))], w.tables[random.IntN(len(w.tables))]
		pause := []time.Duration{0, time.Second, 20 * time.Second, 3 * time.Minute, 45 * time.Minute}[random.IntN(5)]
		steps = append(steps, fmt.Sprintf("%s (%s), then %v", a.name, table.Table, pause))
		a.do(w, table)
		w.watchFor(pause)
	}
	w.converge()
	for _, t := range w.tables {
		t.scans = nil
	}
	w.during(&w.outage, &w.streamDown)
	w.during(&w.outage)
	for _, t := range w.tables {
		w.expect(t, admin.TableEqual, 0)
	}
}

// watchFor checks the rule that no table is equal against evidence.
func (w *world) watchFor(d time.Duration) {
	for ; d >= 0; d -= time.Minute {
		w.sleep(min(d, time.Minute))
		for _, t := range w.tables {
			differs := slices.ContainsFunc(t.damages, func(d *damage) bool { return d.evident && d.stale+d.extra > 0 })
			if differs && w.decide(t).State == admin.TableEqual {
				w.t.Fatalf("%s differs, but is equal: %+v", t.Table, w.drifts.Of(t.SinkTable, ""))
			}
		}
	}
}

// converge checks the rule that each table ends equal, or with a fix that makes it so.
func (w *world) converge() {
	w.settings.load, w.settings.every = "100%", "0s"
	w.reload()
	unfinished := func(t *simTable) bool {
		d := w.decide(t)
		return d.State != admin.TableEqual || d.Work != drift.Nothing
	}
	for began := time.Now(); ; {
		w.watchFor(2 * time.Minute)
		i := slices.IndexFunc(w.tables, unfinished)
		if i < 0 {
			return
		}
		if time.Since(began) > 6*time.Hour {
			w.t.Fatalf("no way out of %+v: %+v", w.decide(w.tables[i]), w.drifts.Of(w.tables[i].SinkTable, ""))
		}
		w.applyFix(w.tables[i])
	}
}

func (w *world) applyFix(t *simTable) {
	switch fix := w.decide(t).Fix; {
	case fix.Change == "GRANT":
		t.hidden = false
	case strings.HasPrefix(fix.Change, "FULL"):
		w.rowImageFix = ""
	case fix.Choice == drift.ApproveDelete:
		t.approved = w.drifts.Of(t.SinkTable, "").Waiting()
		t.deleted = 0
		w.apply(drift.Approved{Scope: w.scope(t)})
	}
}

// during sets some faults for a while.
func (w *world) during(faults ...*bool) {
	for _, on := range []bool{true, false} {
		for _, fault := range faults {
			*fault = on
		}
		w.watchFor(listInterval + time.Minute)
	}
}

func (w *world) beginLongScan() {
	w.event(w.big, 5, 0)
	w.sleep(5 * time.Minute)
	w.expect(w.big, admin.TableRepairing, 1)
}

func (w *world) revoke(t *simTable) {
	w.sleep(time.Until(w.steady))
	t.hidden = true
	t.spoil()
	w.sleep(time.Minute)
	if d := w.decide(t); d.Fix.Change != "GRANT" {
		w.t.Fatalf("a minute after the revoke, %s has %+v", t.Table, d)
	}
}

func (w *world) loseMessages(t *simTable, lose func()) {
	w.sleep(time.Until(w.steady))
	lose()
	t.spoil()
	w.sleep(15 * time.Second)
	w.watchFor(0)
}

func (w *world) publishPartialRow(t *simTable) {
	t.spoil()
	w.apply(drift.PartialRowPublished{Table: t.SinkTable})
}

func (w *world) leaveAndReturn(t *simTable) {
	w.settings.excluded = t.Table
	w.reload()
	t.spoil()
	w.settings.excluded = "none"
	w.reload()
}

// mask moves the rule to a table.
func (w *world) mask(t *simTable) {
	if w.settings.masked == t.Table {
		return
	}
	if w.settings.masked != "none" {
		w.table(w.settings.masked).spoil()
	}
	t.spoil()
	w.settings.masked = t.Table
	w.reload()
}
