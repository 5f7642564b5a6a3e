package repair

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/control/verify"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	maxBackoff  = time.Hour
	maxFailures = 3 // after that many in a row, no repair is promised; the attempts continue
)

// schedule picks the next comparison of one sink. A reload replaces it.
type schedule struct {
	*job
	verifier *verify.Verifier // open while there is work
	attempts map[state.SinkTable]attempt

	tables tableList
	sweep  sweep
	watch  watch
	swept  bool // the last comparison was the sweep's

	finishing finishing
}

// attempt delays the next comparison of a table.
type attempt struct {
	notBefore time.Time
	failures  int
	approved  bool      // it had an approval; a new one ends the delay
	probed    time.Time // see probe
}

// group is tables of one topic.
type group struct {
	topic  string // "" for a table that does not exist
	tables map[state.SinkTable]bool
}

func newSchedule(j *job) *schedule { return &schedule{job: j, attempts: map[state.SinkTable]attempt{}} }

// open returns the verifier.
func (s *schedule) open(ctx context.Context) (_ *verify.Verifier, err error) {
	if s.verifier == nil {
		s.verifier, err = s.openVerifier(s.Pacer.pace(ctx, s.limits.LoadShare()))
	}
	return s.verifier, err
}

// rest closes the verifier's connections.
func (s *schedule) rest() {
	if s.verifier != nil {
		s.verifier.Close()
		s.verifier = nil
	}
}

// step does the sink's next comparison, and reports whether there was one.
func (s *schedule) step(ctx context.Context) bool {
	if s.updateTables(ctx) {
		s.watchTopics(ctx)
		if g := s.next(ctx); g != nil {
			s.compare(ctx, g)
			return true
		}
	}
	s.rest()
	return false
}

// next lets the records and the sweep take turns, so that neither starves the other.
func (s *schedule) next(ctx context.Context) *group {
	records := s.Drifts.Records(s.sink.Name)
	table, recorded := s.nextRecorded(ctx, records)
	sweeping := false
	if !recorded || !s.swept {
		if next, due := s.nextInSweep(records); due {
			table, sweeping = next, true
		}
	}
	if !recorded && !sweeping || !s.Host.Ready(s.sink.Name) {
		return nil
	}
	s.swept = sweeping
	g := &group{topic: s.tables.topicOf[table], tables: map[state.SinkTable]bool{table: true}}
	for _, other := range s.tables.byTopic[g.topic] { // they share the read of the topic
		if known := s.Drifts.Of(other, g.topic); s.dueInSweep(known) || slices.ContainsFunc(known.Records, func(r state.DriftRecord) bool { return s.due(&r, other) }) {
			g.tables[other] = true
		}
	}
	return g
}

// waits reports whether a record is for the schedule to work on.
func (j *job) waits(r *state.DriftRecord) bool {
	return r.NeedsScan() && j.answersFor(*r)
}

// due reports whether a table should be compared for a record now.
func (s *schedule) due(r *state.DriftRecord, table state.SinkTable) bool {
	last := s.attempts[table]
	return s.waits(r) && (r.Approved && !last.approved || time.Since(r.Since) >= s.limits.Delay.Value() && time.Now().After(last.notBefore))
}

// nextRecorded returns the table with records that has waited longest.
func (s *schedule) nextRecorded(ctx context.Context, records []state.DriftRecord) (table state.SinkTable, due bool) {
	for _, r := range records {
		if r.Table != "" && s.due(&r, r.SinkTable) && (!due || s.attempts[r.SinkTable].notBefore.Before(s.attempts[table].notBefore)) {
			table, due = r.SinkTable, true
		}
	}
	for i := 0; !due && i < len(records); i++ {
		table, due = records[i].SinkTable, s.probe(ctx, &records[i])
	}
	return table, due
}

// probe reports whether a new record can lead to no repair. Its table then skips the delay,
// during which its state would promise one.
func (s *schedule) probe(ctx context.Context, r *state.DriftRecord) bool {
	a := s.attempts[r.SinkTable]
	// A table that is being replaced is absent for a moment.
	if r.Table == "" || !s.waits(r) || a.probed.After(r.Since) || time.Since(r.Since) < time.Second || !s.Host.Ready(s.sink.Name) {
		return false
	}
	a.probed = time.Now()
	s.attempts[r.SinkTable], s.swept = a, true
	if r.Cause == event.DriftRename && s.Drifts.Of(r.SinkTable, "").WasExcluded {
		return true
	}
	v, err := s.open(ctx)
	if err != nil {
		return false
	}
	selected := func(n connector.TableName) bool { return s.sinkTable(n) == r.SinkTable }
	names, err := v.Comparable(ctx, selected)
	return err == nil && !slices.ContainsFunc(names, selected)
}

func (s *schedule) compare(ctx context.Context, g *group) {
	release, err := s.Pacer.acquire(ctx)
	if err != nil {
		return
	}
	defer release()
	var failed map[state.SinkTable]error
	v, err := s.open(ctx)
	if err == nil {
		failed, err = s.repairTables(ctx, v, g)
	}
	if ctx.Err() != nil {
		return
	}
	if err != nil || len(failed) > 0 {
		s.rest()
	}
	for table := range g.tables {
		if err != nil {
			s.noteAttempt(table, g.topic, err)
		} else {
			s.noteAttempt(table, g.topic, failed[table])
		}
	}
}

// noteAttempt sets the time of a table's next comparison. The pause grows while attempts fail.
func (s *schedule) noteAttempt(table state.SinkTable, topic string, err error) {
	known, pause := s.Drifts.Of(table, topic), s.limits.Delay.Value()
	if err == nil && !slices.ContainsFunc(known.Records, func(r state.DriftRecord) bool { return r.NeedsScan() || r.Cause == event.DriftCascade }) {
		delete(s.attempts, table)
		return
	}
	a := attempt{probed: time.Now(), approved: err != nil && known.Approved()}
	if err != nil {
		pause = max(pause, time.Second)
		// An outage has its own report, and says nothing about the table.
		if a.failures = s.attempts[table].failures; s.Host.Ready(s.sink.Name) {
			pause = max(pause, min(pause<<min(a.failures, 12), maxBackoff))
			a.failures++
			s.recordFailure(known, err, a.failures)
		}
	}
	a.notBefore = time.Now().Add(pause)
	s.attempts[table] = a
}

func (j *job) recordFailure(known *state.TableDrift, err error, failures int) {
	if failures < maxFailures {
		j.log.Info("comparison failed; it is retried", "table", known.Name(), "error", errcode.Line(err))
		return
	}
	if failures == maxFailures {
		j.log.Warn("cannot repair a table", "table", known.Name(), "error", errcode.Line(err))
	}
	if known.Table != "" { // the record keeps the attempts going after the sweep has ended
		j.keepRecords(known, event.DriftAudit, errcode.Text(err), time.Now())
	}
	j.Drifts.Check(known.SinkTable, func(t *state.CheckedTable) {
		t.Checked, t.Obstacle = time.Now().UTC(), state.Failing
		if t.Problem, t.Fix = errcode.Split(errcode.Text(err)); t.Fix == "" {
			t.Fix = "remove the cause; binlogmq keeps trying, and a reload retries at once"
		}
	})
}
