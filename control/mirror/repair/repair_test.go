package repair

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestWatchingContinuesDuringAScan(t *testing.T) {
	simulate(t, func(w *world) {
		w.beginLongScan()
		w.revoke(w.small)
		w.other.work = time.Hour // too large to pass
		w.loseMessages(w.other, func() { w.other.start++ })
		w.watchFor(time.Hour)
		w.expect(w.other, admin.TableUnchecked, 1) // one attempt has shown that
		w.expect(w.big, admin.TableRepairing, 1)
	})
}

func TestObservationSurvivesAnImmediateCrash(t *testing.T) {
	simulate(t, func(w *world) {
		w.brokerLatency = time.Second // the answer comes between two periodic saves
		w.small.end--
		for range 20 {
			if w.decide(w.small).State == admin.TableEqual {
				w.sleep(time.Second)
			}
		}
		w.restart()
		w.expect(w.small, admin.TableUnchecked, 0)
	})
}

func TestReloadKeepsAScanThatItDoesNotAffect(t *testing.T) {
	simulate(t, func(w *world) {
		w.beginLongScan()
		w.leaveAndReturn(w.small)
		w.mask(w.other)
		w.watchFor(time.Hour)
		w.expect(w.big, admin.TableRepairing, 1)
		w.settings.load = "100%"
		w.reload()
		w.watchFor(2 * w.big.work)
		for _, table := range w.tables {
			w.expect(table, admin.TableEqual, 1)
		}
	})
}

func TestReloadCancelsAScanThatItAffects(t *testing.T) {
	for _, reload := range []func(*world, *simTable){(*world).mask, (*world).leaveAndReturn} {
		simulate(t, func(w *world) {
			w.beginLongScan()
			reload(w, w.big)
			w.watchFor(2 * time.Minute)
			if len(w.big.scans) != 2 {
				w.t.Errorf("%d scans have begun, want 2", len(w.big.scans))
			}
			w.converge()
			w.expect(w.small, admin.TableEqual, 0)
		})
	}
}

func TestWaitingDeletesAreRecountedLessAndLess(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	simulate(t, func(w *world) {
		w.event(w.small, 0, 1000)
		w.sleep(time.Hour)
		w.expect(w.small, admin.TableNeedsApproval, 1)
		for i := range 13 {
			pause := min(30*time.Second<<i, 24*time.Hour)
			w.small.changed = time.Now()
			w.sleep(pause - time.Second)
			w.expect(w.small, admin.TableNeedsApproval, i+1)
			w.restart()
			w.sleep(time.Minute)
			w.expect(w.small, admin.TableNeedsApproval, i+2)
		}
	})
}

func TestNothingIsDeletedWhileRowsComeBack(t *testing.T) {
	simulate(t, func(w *world) {
		lost := w.event(w.small, 0, 1000)
		w.sleep(time.Hour)
		for i, left := range []int64{80, 30} {
			lost.extra = left
			w.small.changed = time.Now()
			for range 600 {
				if len(w.small.scans) < i+2 {
					w.sleep(time.Second)
				}
			}
			w.sleep(5 * time.Second)
			w.expect(w.small, admin.TableNeedsApproval, i+2)
		}
		w.sleep(time.Hour)
		w.expect(w.small, admin.TableEqual, 4)
		if w.small.deleted != 30 {
			w.t.Errorf("%d keys were deleted, want the last 30", w.small.deleted)
		}
	})
}

func TestPartialRowsOfTheServerCauseNoScans(t *testing.T) {
	simulate(t, func(w *world) {
		w.rowImageFix = "FULL"
		for range 3 {
			w.publishPartialRow(w.small)
			w.restart()
			w.watchFor(time.Hour)
			w.expect(w.small, admin.TableCannotConverge, 0)
		}
		w.expect(w.other, admin.TableEqual, 0)

		w.stop()
		w.finish = new(Finish)
		w.start()
		w.sleep(2 * time.Minute)
		w.expect(w.small, admin.TableEqual, 1)
		if done, err := w.finish.Result("k"); !done || err != nil {
			w.t.Errorf("a single run ended with %v, %v", done, err)
		}
	})
}

func TestScanAfterAFailedVerifyRepairsNothing(t *testing.T) {
	simulate(t, func(w *world) {
		w.other.damages = []*damage{{extra: 5, evident: true}}
		for _, table := range []*simTable{w.small, w.other} {
			began := w.drifts.Now()
			w.apply(drift.Event{Table: table.SinkTable, Cause: event.DriftCascade, AutoRepair: true, HasKeys: true})
			w.apply(drift.KeysRepaired{Table: table.SinkTable, UpTo: w.drifts.Now()})
			w.apply(drift.Refuted{Scope: w.scope(table), Began: began})
		}
		w.watchFor(time.Hour)
		w.expect(w.small, admin.TableEqual, 1)
		w.expect(w.other, admin.TableUnchecked, 1)
		if w.other.deleted > 0 {
			w.t.Errorf("%d keys were deleted", w.other.deleted)
		}
	})
}

func TestLockedTableDelaysNoOtherScan(t *testing.T) {
	simulate(t, func(w *world) {
		w.small.locked = true
		w.event(w.small, 1, 0)
		w.event(w.other, 1, 0)
		w.sleep(time.Minute)
		w.expect(w.other, admin.TableEqual, 1)
		w.sleep(time.Hour)
		w.small.scans = nil
		w.expect(w.small, admin.TableRepairing, 0)
		w.small.locked = false
		w.converge()
	})
}

// A destination restarts within a process at a reload or a failover.
func TestRestartAfterALongUptimeLiftsNoLimit(t *testing.T) {
	simulate(t, func(w *world) {
		w.stop()
		w.sleep(50 * 365 * 24 * time.Hour) // from the simulation's start to after that of the process
		w.start()
		w.event(w.small, 0, 60)
		w.converge()
		w.restart()
		w.event(w.small, 0, 60)
		w.sleep(5 * time.Minute)
		w.expect(w.small, admin.TableNeedsApproval, 2)
	})
}

func TestSweepTakesSmallTablesFirst(t *testing.T) {
	simulate(t, func(w *world) {
		w.settings.every = "10h"
		w.reload()
		w.sleep(10*time.Hour + 5*time.Minute)
		for _, table := range w.tables {
			w.expect(table, admin.TableEqual, 1)
		}
		if !w.small.scans[0].Equal(w.other.scans[0]) || !w.small.scans[0].Before(w.big.scans[0]) {
			w.t.Errorf("the small tables were compared at %v and %v, and the large one at %v", w.small.scans, w.other.scans, w.big.scans)
		}
	})
}

func TestSmallScansPassALargeOne(t *testing.T) {
	simulate(t, func(w *world) {
		w.beginLongScan()
		w.event(w.small, 1, 2)
		w.sleep(time.Minute)
		w.expect(w.small, admin.TableEqual, 1)
		w.expect(w.big, admin.TableRepairing, 1)

		// Alone, the large scan would take 130 minutes. Small ones without end get half of the load.
		w.small.work = 3 * time.Second
		for minute := range 280 {
			w.event(w.small, 1, 0)
			w.sleep(30 * time.Second)
			w.event(w.other, 1, 0)
			w.sleep(30 * time.Second)
			if minute == 200 {
				w.expect(w.big, admin.TableRepairing, 1)
			}
		}
		w.expect(w.big, admin.TableEqual, 1)
	})
}

func TestWaitingForTheBrokerIsNoLoad(t *testing.T) {
	simulate(t, func(w *world) {
		w.brokerRestart = time.Minute
		w.event(w.small, 5, 0)
		w.sleep(3 * time.Minute)
		w.expect(w.small, admin.TableEqual, 1)
	})
}

func TestSourceWithoutConnectionsIsNotAskedForEachTable(t *testing.T) {
	simulate(t, func(w *world) {
		w.settings.load = "100%"
		w.reload()
		w.sourceFull = true
		w.event(w.small, 1, 0)
		w.event(w.other, 1, 0)
		w.sleep(2 * time.Minute)
		// The batch of both tables comes first, and then each one's own scan.
		for i := range 2 {
			if gap := w.refusals[i+1].Sub(w.refusals[i]); gap < refusalPause {
				w.t.Errorf("the next login came %v after refusal %d", gap, i)
			}
		}
		w.sourceFull = false
		w.converge()
	})
}
