package repair

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/state"
)

// sweep is the progress of going through all tables.
type sweep struct {
	next      int // index in tableList.all
	notBefore time.Time
}

// nextInSweep returns the next table that is due for another reason than its own records.
func (s *schedule) nextInSweep(records []state.DriftRecord) (table state.SinkTable, due bool) {
	began := time.Now()
	if began.Before(s.sweep.notBefore) {
		return table, false
	}
	s.startAudit()
	for ; s.sweep.next < len(s.tables.all); s.sweep.next++ {
		if t := s.tables.all[s.sweep.next]; s.dueInSweep(s.Drifts.Of(t.SinkTable, t.Topic)) {
			return t.SinkTable, true
		}
	}
	s.finishAudit()
	s.finishFill()
	for _, r := range records {
		if r.Table == "" && s.waits(&r) {
			s.finishRecord(&r)
		}
	}
	s.sweep = sweep{notBefore: idleUntil(began, 0)}
	return table, false
}

// idleUntil returns when to repeat a periodic task, so that it takes a small share of the time.
func idleUntil(began time.Time, atLeast time.Duration) time.Time {
	return time.Now().Add(max(atLeast, min(20*time.Since(began), 10*time.Second), 4*time.Since(began)))
}

func (s *schedule) dueInSweep(t *state.TableDrift) bool {
	for _, r := range t.Records {
		if s.waits(&r) { // its delay applies
			return r.Table == "" && s.due(&r, t.SinkTable)
		}
	}
	if time.Now().Before(s.attempts[t.SinkTable].notBefore) {
		return false
	}
	return t.Audit.Running && t.Checked.Before(t.Audit.Started) || s.watch.retry[t.SinkTable].After(t.Checked) ||
		s.needsFill(t) && time.Since(t.Covered) >= s.limits.Delay.Value()
}

// needsFill reports whether a mirror has yet to compare a table under its current settings.
func (j *job) needsFill(t *state.TableDrift) bool {
	return j.sink.Mirror && !t.Checked.After(t.Audit.Output.Since)
}

func (s *schedule) startAudit() {
	a, every := s.Drifts.Audit(s.sink.Name), s.limits.Every.Value()
	if !a.Running && every > 0 && time.Since(a.Started) >= every {
		first := a.Started.IsZero() // only the interval begins
		s.Drifts.EditAudit(s.sink.Name, func(a *state.Audit) { a.Started, a.Running = time.Now().UTC(), !first })
	}
}

func (s *schedule) finishAudit() {
	a := s.Drifts.Audit(s.sink.Name)
	remains := func(t state.ListedTable) bool {
		known := s.Drifts.Of(t.SinkTable, t.Topic)
		return known.Checked.Before(a.Started) && !slices.ContainsFunc(known.Records, func(r state.DriftRecord) bool { return s.waits(&r) })
	}
	if a.Running && !slices.ContainsFunc(s.tables.all, remains) {
		s.Drifts.EditAudit(s.sink.Name, func(a *state.Audit) { a.Running = false })
		s.log.Info("audit finished", "tables", len(s.tables.all), "took", time.Since(a.Started).Round(time.Second))
	}
}

// finishFill saves which tables a mirror has filled. The drift document has no room for the
// results of very many, and each start would otherwise compare them again.
func (s *schedule) finishFill() {
	if s.sink.Mirror && s.Drifts.Audit(s.sink.Name).Filled != s.tables.hash &&
		!slices.ContainsFunc(s.tables.all, func(t state.ListedTable) bool { return s.needsFill(s.Drifts.Of(t.SinkTable, t.Topic)) }) {
		s.Drifts.EditAudit(s.sink.Name, func(a *state.Audit) { a.Filled = s.tables.hash })
	}
}

// resumeFill marks the tables that finishFill stands for. They are unchecked until the next audit.
func (s *schedule) resumeFill() {
	for _, table := range s.tables.all {
		if t := s.Drifts.Of(table.SinkTable, table.Topic); s.needsFill(t) && t.Audit.Filled == s.tables.hash && t.Topic == "" {
			s.Drifts.Note(t.SinkTable, func(c *state.CheckedTable) { c.Checked = t.Audit.Output.Since.Add(time.Millisecond) })
		}
	}
}

// finishRecord clears a record for several tables as far as they have been compared.
// Those that still differ have their own records by then.
func (s *schedule) finishRecord(r *state.DriftRecord) {
	upTo := s.tables.listed
	s.tables.outdated = s.tables.outdated || upTo.Before(r.Last)
	for _, t := range s.tables.all {
		if r.Includes(t.SinkTable, t.Topic) {
			if checked := s.Drifts.Of(t.SinkTable, t.Topic).Checked; checked.Before(upTo) {
				upTo = checked
			}
		}
	}
	switch {
	case r.Cause == event.DriftDrop && upTo.After(r.Scan):
		s.block(r.SinkTable, time.Now(), 0, func(t *state.CheckedTable) {
			t.Obstacle, t.Problem = state.NotComparable, "tables were dropped whose definitions are unknown, so their keys remain"
		})
	case r.Cause != event.DriftDrop && upTo.After(r.Since):
		s.Drifts.Resolve(func(other *state.DriftRecord) bool { return other.SinkTable == r.SinkTable && other.Cause == r.Cause }, upTo)
	}
}
