package repair

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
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
	cutoff    time.Time // a stamp; drift from before it must be repaired
	notBefore time.Time
	tries     outage.Retry
}

// skip records the result of a sink that repairs nothing. f may be nil.
func (f *Finish) skip(sink string) {
	if f != nil {
		f.results.LoadOrStore(sink, nil)
	}
}

// reviewFinish records the result of the sink, once one is wanted and known.
func (s *schedule) reviewFinish(ctx context.Context) {
	f, began := s.Host.Finish(), time.Now()
	if f == nil || s.slot.passes || began.Before(s.finishing.notBefore) {
		return
	}
	switch done, _ := f.Result(s.sink.Name); {
	case done:
	case s.finishing.request != f:
		s.beginFinishing(ctx, f)
	case s.hasWorkBefore(s.finishing.cutoff):
		s.finishing.notBefore = idleUntil(began)
	default:
		f.results.Store(s.sink.Name, s.remainingDrift())
	}
}

// beginFinishing looks once more at all that a proof rests on, because no later run will.
func (s *schedule) beginFinishing(ctx context.Context, f *Finish) {
	switch {
	case !s.Host.Ready(s.sink.Name):
		return
	case s.Drifts.CannotList(s.sink.Name):
	case s.list == nil:
		return
	default:
		err := s.connect()
		if err == nil {
			err = s.observeAll(ctx, s.conn.observer)
		}
		s.finishing.tries.Report(s.log, "cannot check the privileges and the topics; retrying", err)
		if err != nil {
			s.finishing.notBefore = time.Now().Add(5 * time.Second)
			return
		}
	}
	s.finishing = finishing{request: f, cutoff: s.Drifts.Now()}
}

func (s *schedule) hasWorkBefore(cutoff time.Time) bool {
	if s.Drifts.CannotList(s.sink.Name) {
		return false
	}
	return s.list == nil || s.list.mayLack(cutoff, s.Drifts) || s.Drifts.HasWorkBefore(s.sink.Name, s.settings, cutoff)
}

// remainingDrift returns an error for the tables whose repair needs an operator.
func (j *job) remainingDrift() error {
	tables := j.Drifts.Unrepaired(j.sink.Name, j.settings)
	var errs []error
	for _, t := range tables[:min(len(tables), maxNamedTables)] {
		d := state.NewDescriber(j.cfg.Path(), j.destination, j.sink.Name).Table(t)
		errs = append(errs, errcode.EngineIncomplete.Errorf("pipeline %s, sink %s: table %s is not repaired: %s", j.destination.Name, j.sink.Name, d.Table, d.Reason).
			WithFix(d.Fix))
	}
	return errors.Join(errs...)
}
