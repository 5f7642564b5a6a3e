package repair

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/control/verify"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// maxRoundFailures is how often a round is tried. Full comparisons then take over, and
// show the failure in the states of their tables.
const maxRoundFailures = 4

// cascadeWorker repairs the cascades of one sink. It needs no turn from the process's Pacer,
// so it continues during an audit.
type cascadeWorker struct {
	repairer *Repairer
	queue    *cascadeQueue

	job      *job // nil while the sink has no auto_repair
	pacer    *Pacer
	verifier *verify.Verifier // open while there is work
	indexes  *indexSet

	round    *cascadeRound // unfinished
	failures int
	retryAt  time.Time
}

func (w *cascadeWorker) run(ctx context.Context) {
	w.pacer = NewPacer()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			w.queue.close()
			w.stop()
			return
		case done := <-w.queue.flushes:
			done <- w.flush(ctx)
		case <-ticker.C:
			w.step(ctx)
		}
	}
}

// configure applies the current settings, and reports whether the sink repairs cascades.
func (w *cascadeWorker) configure() bool {
	cfg, d := w.repairer.Host.Settings()
	if w.job != nil && w.job.destination == d {
		return true
	}
	i := slices.IndexFunc(d.Sinks, func(s config.Sink) bool { return s.Name == w.queue.sink && s.AutoRepair != nil && s.File == nil })
	if i < 0 {
		w.stop()
		return false
	}
	w.rest()
	j := w.repairer.newJob(cfg, d, &d.Sinks[i])
	if w.job == nil || !reflect.DeepEqual(w.job.sink, j.sink) {
		w.indexes.close()
		w.indexes = newIndexSet(j.Space, j.log)
	}
	w.job = j
	return true
}

// stop frees everything, and leaves the remaining cascades to full comparisons.
func (w *cascadeWorker) stop() {
	w.rest()
	w.indexes.close()
	w.abandonRound()
	w.queue.abandon(w.repairer.Drifts, w.queue.take())
	w.job, w.indexes = nil, nil
}

func (w *cascadeWorker) abandonRound() {
	if w.round != nil {
		w.queue.abandon(w.repairer.Drifts, w.round.batch)
		w.round = nil
	}
}

// open returns the verifier. Only its reads of whole tables and topics obey the sink's load.
func (w *cascadeWorker) open(ctx context.Context) (_ *verify.Verifier, err error) {
	if w.verifier == nil {
		pace := w.pacer.pace(ctx, w.job.limits.LoadShare())
		w.verifier, err = w.job.openVerifier(func(p verify.Progress) {
			if p.Whole {
				pace(p)
			} else {
				w.pacer.idle()
			}
		})
	}
	return w.verifier, err
}

// rest closes the verifier's connections.
func (w *cascadeWorker) rest() {
	if w.verifier != nil {
		w.verifier.Close()
		w.verifier = nil
	}
}

func (w *cascadeWorker) step(ctx context.Context) {
	if !w.configure() {
		return
	}
	w.indexes.check()
	oldest, waiting := w.queue.oldest()
	if due := w.round != nil || waiting && time.Since(oldest) >= w.job.limits.Delay.Value(); due && time.Now().After(w.retryAt) {
		_ = w.finishRound(ctx) // it is retried, and logged if that does not help
	}
	oldest, waiting = w.queue.oldest()
	if x := w.indexes.neglected(); x != nil && w.round == nil && w.job.Host.Ready(w.queue.sink) {
		if v, err := w.open(ctx); err != nil || w.indexes.maintain(ctx, v, x, oldest) != nil {
			w.rest()
		}
	} else if !waiting {
		w.rest()
	}
}

func (w *cascadeWorker) flush(ctx context.Context) error {
	if !w.configure() {
		return nil
	}
	if w.round != nil {
		if err := w.finishRound(ctx); err != nil {
			return err
		}
	}
	if _, waiting := w.queue.oldest(); waiting {
		return w.finishRound(ctx)
	}
	return nil
}

// finishRound completes the unfinished round, or else one for all waiting cascades.
func (w *cascadeWorker) finishRound(ctx context.Context) error {
	if w.round == nil {
		w.round, w.failures = newCascadeRound(w, w.queue.take()), 0
	}
	// A running snapshot may still publish rows that it read before these cascades.
	if !w.job.Host.Ready(w.queue.sink) {
		return errNotReady
	}
	_, err := w.open(ctx)
	if err == nil {
		err = w.round.run(ctx)
	}
	if err == nil {
		w.queue.resolve(w.job.Drifts, &w.round.batch)
		w.round = nil
		return nil
	}
	w.rest()
	if ctx.Err() != nil || !w.job.Host.Ready(w.queue.sink) {
		return err
	}
	w.retryAt = time.Now().Add(time.Second << w.failures)
	if w.failures++; w.failures == maxRoundFailures {
		w.job.log.Warn("cannot repair cascades by key; comparing whole tables", "error", errcode.Line(err))
		w.abandonRound()
	}
	return err
}
