package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/app/recipe"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	startPatience  = 5 * time.Second  // for a process that was started just before the command
	relistInterval = 10 * time.Second // while the mirror lacks a table, which may have been dropped
)

// awaitRepairs returns once a running mirror has published all that the source has committed
// by now, and the repairs for it. list returns the tables that matter.
func (o *Operator) awaitRepairs(ctx context.Context, r recipe.Request, list func(context.Context) ([]*recipe.Source, error)) error {
	limited, cancel := context.WithTimeout(ctx, r.Wait)
	defer cancel()
	w := repairWait{list: list}
	polls := retry.Backoff{Min: 100 * time.Millisecond, Max: time.Second}
	giveUp := time.Now().Add(startPatience)
	reason := errors.New("the mirror has not answered")
	for ; limited.Err() == nil; _ = polls.Wait(limited) {
		status, err := o.mirrorStatus(limited, r.Destination, r.Sink.Name)
		final := time.Now().After(giveUp)
		if err == nil {
			final, err = w.step(limited, status)
			giveUp = time.Now().Add(restartPatience)
		}
		if err != nil && limited.Err() != nil { // the previous reason says more
			break
		}
		if final {
			return err
		}
		reason = err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errcode.CLICopyIncomplete.Errorf("the time limit of %v has passed: %s", r.Wait, reason).
		WithFix("see binlogmq status, then rerun the command, or raise --wait")
}

// repairWait gathers the evidence for awaitRepairs from a series of statuses:
//
//  1. The reader has passed all that was committed before the first status.
//  2. The broker has confirmed all that was read by then. Only now is all drift recorded, because
//     the sink, not the reader, finds a changed key.
//  3. Each table's drift up to then is repaired. A repair ends only after the broker has confirmed it.
//
// Each stage fixes its goal once, so later writes and cascades cannot starve it. All times are
// from the owner's clock, so another owner starts again at stage 1.
type repairWait struct {
	list func(context.Context) ([]*recipe.Source, error)

	first    *mirrorStatus
	read     bool
	ordinal  *int64    // the goal of stage 2
	cutoff   time.Time // the goal of stage 3
	sources  []*recipe.Source
	listed   time.Time
	repaired map[string]bool
}

// step takes the next status. Unless the result is final, err says what is still missing.
func (w *repairWait) step(ctx context.Context, m *mirrorStatus) (final bool, err error) {
	sameOwner := w.first != nil && w.first.report.Started.Equal(m.report.Started) && w.first.destination.Epoch == m.destination.Epoch
	if !sameOwner {
		*w = repairWait{list: w.list, first: m, repaired: map[string]bool{}}
	}
	if err := m.behind(w.first.report.Time); err != nil {
		return false, err
	}
	// A status takes the sink's ordinals before the reader's position, so only the next one has them all.
	if w.read && w.ordinal == nil {
		w.ordinal = new(m.sink.Ordinal + m.sink.Behind)
	}
	w.read = true
	if w.ordinal == nil || m.sink.Ordinal < *w.ordinal {
		return false, errors.New("the broker has yet to confirm the latest changes")
	}
	if w.cutoff.IsZero() {
		stamps := []time.Time{m.report.Time}
		for _, t := range m.tables {
			stamps = append(stamps, t.RepairedUpTo) // stamps are ahead of a clock that was set back
		}
		for _, record := range m.sink.Notes().Drift {
			stamps = append(stamps, record.Last)
		}
		w.cutoff = slices.MaxFunc(stamps, time.Time.Compare)
	}
	lacksTable := slices.ContainsFunc(w.sources, func(s *recipe.Source) bool { return m.tables[s.String()].State == "" })
	relist := lacksTable && m.report.Time.Sub(w.listed) > relistInterval
	if w.sources == nil || relist {
		w.listed = m.report.Time
		if w.sources, err = w.list(ctx); err != nil {
			return true, err
		}
	}
	return w.checkTables(m)
}

// checkTables is stage 3.
func (w *repairWait) checkTables(m *mirrorStatus) (final bool, err error) {
	var blocked []error
	var awaiting []string
	for _, source := range w.sources {
		name := source.String()
		switch t, known := m.tables[name]; {
		case w.repaired[name]:
		case t.Awaits == drift.AwaitsOperator:
			blocked = append(blocked, errcode.CLICopyIncomplete.Wrap(blockedCopy(t)))
		case known && t.Awaits == "", t.RepairedUpTo.After(w.cutoff):
			w.repaired[name] = true
		default:
			awaiting = append(awaiting, name)
		}
	}
	if len(blocked) > 0 || len(awaiting) == 0 {
		return true, errors.Join(blocked...)
	}
	return false, fmt.Errorf("these tables still await a repair, so their copies are incomplete: %s", strings.Join(awaiting, ", "))
}
