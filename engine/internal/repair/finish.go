package repair

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// maxNamedTables bounds the tables in the error of one sink.
const maxNamedTables = 5

// Finish asks a Repairer to report when it has dealt with the drift that is known now.
// Later drift does not hold it up, so it ends under constant writes. The zero value is
// ready, and it is safe for concurrent use.
type Finish struct {
	results sync.Map // an error or nil, by sink name
}

// Result reports whether a sink's repairs have ended, and the drift that they left.
func (f *Finish) Result(sink string) (done bool, err error) {
	result, done := f.results.Load(sink)
	err, _ = result.(error)
	return done, err
}

// finishing is a schedule's progress toward a Finish.
type finishing struct {
	request   *Finish
	cutoff    time.Time // drift from before it must be repaired
	notBefore time.Time
}

// review records the result of a sink once it has one. s is nil if the sink repairs nothing.
func (f *Finish) review(ctx context.Context, sink string, s *schedule) {
	switch done, _ := f.Result(sink); {
	case done:
	case s == nil:
		f.results.Store(sink, nil)
	case s.finishing.request != f:
		if s.Host.Ready(sink) && (!s.tables.listed.IsZero() || s.cannotList()) {
			s.watch.notBefore = time.Time{}
			s.watchTopics(ctx)
			s.finishing = finishing{request: f, cutoff: time.Now()}
		}
	case time.Now().After(s.finishing.notBefore):
		began := time.Now()
		if s.cannotList() || !s.hasWorkBefore(s.finishing.cutoff) {
			f.results.Store(sink, s.remainingDrift())
		}
		s.finishing.notBefore = idleUntil(began, 0)
	}
}

func (s *schedule) cannotList() bool { return s.tables.refused || s.tables.failures >= maxFailures }

// hasWorkBefore reports whether a comparison or repair that was due at a time is unfinished.
func (s *schedule) hasWorkBefore(cutoff time.Time) bool {
	if s.tables.listed.Before(cutoff) && s.tables.version != s.Drifts.TablesVersion() {
		return true
	}
	if a := s.Drifts.Audit(s.sink.Name); a.Running && a.Started.Before(cutoff) {
		return true
	}
	for _, r := range s.Drifts.Records(s.sink.Name) {
		if s.awaitsRepair(&r, cutoff) {
			return true
		}
	}
	return slices.ContainsFunc(s.tables.all, func(table state.ListedTable) bool {
		t := s.Drifts.Of(table.SinkTable, table.Topic)
		return s.needsFill(t) && t.Covered.Before(cutoff) || s.watch.retry[t.SinkTable].After(t.Checked)
	})
}

func (s *schedule) awaitsRepair(r *state.DriftRecord, cutoff time.Time) bool {
	failures := s.attempts[r.SinkTable].failures
	if !s.answersFor(*r) || failures >= maxFailures {
		return false
	}
	if failures > 0 { // the comparison may have added the record itself
		return true
	}
	t := s.Drifts.Of(r.SinkTable, "")
	return r.Since.Before(cutoff) && (t.Obstacle == "" || r.NeedsScan() && t.Checked.Before(cutoff))
}

// answersFor reports whether the sink is expected to repair a record.
func (j *job) answersFor(r state.DriftRecord) bool { return j.sink.AutoRepair != nil || r.Requested }

// remainingDrift returns an error for the tables whose repair needs an operator.
func (s *schedule) remainingDrift() error {
	tables := s.Drifts.Tables(s.sink.Name)
	if s.cannotList() {
		whole := s.Drifts.Of(state.SinkTable{Sink: s.sink.Name}, "")
		whole.Records = s.Drifts.Records(s.sink.Name)
		tables = []*state.TableDrift{whole}
	}
	var errs []error
	for _, t := range tables {
		if t.Obstacle == "" || len(errs) == maxNamedTables {
			continue
		}
		d := t.Describe(s.cfg.Path(), s.destination)
		unproven := s.sink.AutoRepair != nil && (d.State == admin.TableNeedsApproval || t.Obstacle == state.Failing)
		if unproven || slices.ContainsFunc(t.Records, s.answersFor) {
			errs = append(errs, errcode.EngineIncomplete.Errorf("destination %s, sink %s: table %s is not repaired: %s; fix: %s",
				s.destination.Name, s.sink.Name, d.Table, d.Reason, d.Fix))
		}
	}
	return errors.Join(errs...)
}
