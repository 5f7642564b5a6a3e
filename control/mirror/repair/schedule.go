package repair

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// schedule picks and runs the scans of one sink in one scan slot.
type schedule struct {
	*watcher // it changes only between scans
	worker   *sinkWorker
	list     *tableList // as of the current step
	conn     connection
	slot     scanSlot

	running admin.Comparison      // the zero value between scans
	pace    func(verify.Progress) // of the running scan
	warned  logonce.Set           // of the warnings about the cost

	batched map[string]bool // the topics that a batch has left to scans of their own

	sweep  sweep
	swept  bool      // the last scan was the sweep's
	probed time.Time // see probe

	refused time.Time // when the source last refused a scan's connection

	finishing finishing
}

func newSchedule(w *sinkWorker, passes bool) *schedule {
	return &schedule{watcher: w.current(), worker: w, slot: newScanSlot(w.current().Pacer, passes), batched: map[string]bool{}}
}

// sweep is the progress of going through all tables.
type sweep struct {
	next      int // index in tableList.all, which it goes through twice
	notBefore time.Time
}

// run works until ctx ends.
func (s *schedule) run(ctx context.Context) {
	s.repeat(ctx, func() {
		defer s.conn.close()
		for busy := true; busy && ctx.Err() == nil; {
			busy = s.step(ctx)
			s.reviewFinish(ctx)
		}
	})
}

// connect opens a connection that obeys the sink's current load and shows its progress.
func (s *schedule) connect() error {
	return s.conn.open(s.job, func(at verify.Progress) {
		s.show(at)
		s.pace(at)
	})
}

// show publishes the progress of the running comparison.
func (s *schedule) show(at verify.Progress) {
	if s.running.Tables == nil {
		return
	}
	c := &s.running
	setProgress(c, at)
	s.slot.pacer.running.Store(&running{s.destination.Name, s.sink.Name, *c})
	if c.Passes > 1 && s.warned.Add(c.Tables[0]) {
		s.log.Warn("a comparison needs several passes, and each reads the whole table and topic", "table", c.Tables[0], "passes", c.Passes, "hint", s.Space.Fix())
	}
}

// refusalPause keeps a sweep from logging in once for each table while the source is down or full.
const refusalPause = 5 * time.Second

// step does the sink's next scan, and reports whether there was one.
func (s *schedule) step(ctx context.Context) bool {
	if s.worker.current() != s.watcher {
		s.conn.close()
		*s = *newSchedule(s.worker, s.slot.passes)
	}
	if !s.slot.isOpen() || time.Since(s.refused) < refusalPause {
		return false
	}
	s.list = s.tables.Load()
	started := s.Drifts.Now()
	reloading := s.Drifts.Sink(s.sink.Name).Digest != s.digest
	if s.list == nil || reloading {
		return false
	}
	table, due := s.next(ctx)
	if !due {
		return false
	}
	wasDue := s.isDue(s.Drifts.Of(table, s.list.topicOf[table])) // a probe is early
	release, err := s.slot.acquire(ctx)
	if err != nil {
		return false
	}
	defer release()
	// Other sinks may have had the turn for hours.
	stillWanted := !wasDue || s.isDue(s.Drifts.Of(table, s.list.topicOf[table]))
	if !stillWanted || !s.slot.admits(s.topicOf(s.Drifts.Of(table, ""))) || s.worker.current() != s.watcher {
		return true
	}
	next := s.newBatch(table, started)
	if next == nil {
		next = s.newScan(ctx, table, started)
		delete(s.batched, next.topics[0])
	}
	next.run(ctx)
	return true
}

// topicOf also knows the last topic of a table that is no longer listed.
func (s *schedule) topicOf(t *drift.Table) string {
	return cmp.Or(s.list.topicOf[t.SinkTable], t.Topic)
}

// isDue reports whether a table should be compared now.
func (j *job) isDue(t *drift.Table) bool {
	d := drift.Decide(t, j.settings)
	return d.Work == drift.Scan && !d.At.After(j.Drifts.Now())
}

// next lets the records and the sweep take turns, so that neither starves the other.
func (s *schedule) next(ctx context.Context) (_ drift.SinkTable, due bool) {
	table, recorded := s.nextRecorded()
	sweeping := false
	if !recorded || !s.swept {
		if next, due := s.nextInSweep(); due {
			table, sweeping = next, true
		}
	}
	if !recorded && (!sweeping || s.swept) {
		if next, due := s.probe(ctx); due {
			table = next
			recorded = true
			sweeping = false
		}
	}
	found := recorded || sweeping
	if !found || !s.Host.Ready(s.sink.Name) {
		return table, false
	}
	s.swept = sweeping
	if sweeping {
		s.sweep.next++
	}
	return table, true
}

// nextRecorded returns the table with records that has waited longest.
func (s *schedule) nextRecorded() (table drift.SinkTable, due bool) {
	first := s.Drifts.NextScan(s.sink.Name, s.settings, func(t *drift.Table) bool {
		_, listed := s.list.topicOf[t.SinkTable]
		topicIsKnown := listed || !s.list.mayLack(t.Records[0].Since, s.Drifts)
		return topicIsKnown && s.slot.admits(s.topicOf(t))
	})
	if first == nil {
		return table, false
	}
	return first.SinkTable, true
}

// nextInSweep returns the next listed table that is due, for any reason.
func (s *schedule) nextInSweep() (table drift.SinkTable, due bool) {
	began := time.Now()
	if began.Before(s.sweep.notBefore) {
		return table, false
	}
	s.Drifts.Apply(drift.Tick{Sink: s.sink.Name, Settings: s.settings})
	for all := s.list.all; s.sweep.next < 2*len(all); s.sweep.next++ {
		// Small tables come first, so the topics that batches leave wait for the second round.
		t, second := all[s.sweep.next%len(all)], s.sweep.next >= len(all)
		if s.batched[t.Topic] == second && s.slot.admits(t.Topic) && s.isDue(s.Drifts.Of(t.SinkTable, t.Topic)) {
			return t.SinkTable, true
		}
	}
	before := s.Drifts.Sink(s.sink.Name)
	s.report(drift.Swept{Sink: s.sink.Name, Settings: s.settings})
	if before.Auditing && !s.Drifts.Sink(s.sink.Name).Auditing {
		took := s.Drifts.Now().Sub(before.AuditStarted)
		s.log.Info("audit finished", "tables", len(s.list.all), "took", took.Round(time.Second))
		if s.settings.Every > 0 && took > s.settings.Every && s.warned.Add("") {
			s.log.Warn("an audit takes longer than its interval, so the next one follows at once", "took", took.Round(time.Second), "every", s.settings.Every,
				"hint", "raise auto_repair.every, or auto_repair.load")
		}
	}
	s.sweep = sweep{notBefore: idleUntil(began)}
	return table, false
}

// idleUntil returns when to repeat a periodic task, so that it takes a small share of the time.
func idleUntil(began time.Time) time.Time {
	return time.Now().Add(max(min(20*time.Since(began), 10*time.Second), 4*time.Since(began)))
}

const (
	settleTime = time.Second      // a table that is being replaced is absent for a moment
	gatherTime = 10 * time.Second // for a series of statements, whose tables may share a scan
)

// probe returns a table whose new record can lead to no repair. It skips the delay, during
// which its state would promise one. Each record is probed once, oldest first.
func (s *schedule) probe(ctx context.Context) (table drift.SinkTable, due bool) {
	now := s.Drifts.Now()
	records := s.Drifts.Promised(s.sink.Name, s.settings, s.probed, now)
	if len(records) == 0 || !s.Host.Ready(s.sink.Name) {
		return table, false
	}
	unsettled := func(r drift.Record) bool { return now.Sub(r.Since) < settleTime }
	if unsettled(records[len(records)-1]) && now.Sub(records[0].Since) < gatherTime {
		return table, false
	}
	for _, r := range slices.DeleteFunc(records, unsettled) {
		s.probed = r.Since
		if s.isHopeless(ctx, &r) {
			return r.SinkTable, true
		}
	}
	return table, false
}

func (s *schedule) isHopeless(ctx context.Context, r *drift.Record) bool {
	if r.Cause == event.DriftRename && s.Drifts.Of(r.SinkTable, "").WasExcluded {
		return true
	}
	if s.connect() != nil {
		return false
	}
	selected := func(n tablename.Ref) bool { return s.sinkTable(n) == r.SinkTable }
	names, err := s.conn.comparer.Comparable(ctx, selected)
	return err == nil && !slices.ContainsFunc(names, selected)
}
