package repair

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/parentkeys"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	// maxRoundFailures is how often a round is tried. Full comparisons then take over, and
	// show the failure in the states of their tables.
	maxRoundFailures = 4

	minPause   = 10 * time.Millisecond // lets the tables of one event share a batch
	upkeepTick = 2 * time.Second       // for the upkeep of indexes

	// Each look at a locked table holds up the others for seconds, so each adds a pause before the next.
	lockPause    = 10 * time.Second
	maxLockPause = 2 * time.Minute
)

var errCascadesLocked = errors.New("the table's cascades wait for a table lock")

// cascadeWorker repairs either the cascades or the moved rows of one sink. It needs no turn from the
// process's Pacer, so it continues during an audit.
type cascadeWorker struct {
	workerID
	keys     *parentkeys.Store
	flushes  chan flushRequest
	kept     chan struct{} // there are new keys
	repairer *Repairer

	job      *job // nil while the sink repairs no cascades
	pacer    *Pacer
	indexes  *indexSet
	verifier *verify.Verifier // nil without work
	opened   time.Time        // the verifier

	round *cascadeRound // unfinished
	retry roundRetry

	locked      map[tablename.Name]bool // the rounds skip these tables
	lockedUntil time.Time
}

// roundRetry counts the failures of a round since the sink was last reloaded or not ready.
type roundRetry struct {
	failures  int
	outage    outage.Retry
	notBefore time.Time
}

// run works until ctx ends. The keys that still wait remain for the next pipeline.
func (w *cascadeWorker) run(ctx context.Context) {
	w.pacer = newSlotPacer()
	defer w.stop()
	timer := time.NewTimer(minPause)
	defer timer.Stop()
	var kept <-chan struct{} // nil while keys wait, because later ones are not due earlier
	for {
		select {
		case <-ctx.Done():
			return
		case request := <-w.flushes:
			request.done <- w.flush(ctx, request)
		case <-kept:
			kept = nil
			timer.Reset(minPause)
		case <-timer.C:
			w.step(ctx)
			var pause time.Duration
			pause, kept = w.nextStep()
			timer.Reset(pause)
		}
	}
}

// nextStep returns the pause before the next step, and the signal that ends it. During a pause, a
// comparison's flush gets its turn.
func (w *cascadeWorker) nextStep() (time.Duration, <-chan struct{}) {
	oldest, waiting := w.keys.Oldest(w.sink, w.kind)
	maintaining := w.job != nil && len(w.indexes.due) > 0
	repairing := w.job != nil && waiting
	if !maintaining && !repairing {
		return upkeepTick, w.kept
	}
	pause := defaultTick // nothing signals a reload, or the end of a lock or an outage
	if waiting && w.round == nil && len(w.locked) == 0 {
		pause = min(pause, time.Until(oldest.Add(w.job.settings.Delay)))
	}
	return max(pause, minPause), nil
}

// configure applies the current settings, and reports whether the sink repairs cascades.
func (w *cascadeWorker) configure() bool {
	cfg, d := w.repairer.Host.Settings()
	if w.job != nil && w.job.destination == d {
		return true
	}
	i := slices.IndexFunc(d.Sinks, func(s config.Sink) bool { return s.Name == w.sink && s.AutoRepair != nil && s.File == nil })
	if i < 0 {
		w.stop()
		return false
	}
	w.rest()
	j := w.repairer.newJob(cfg, d, &d.Sinks[i])
	if w.job == nil || !sharesIndexes(w.job, j) {
		w.indexes.close()
		w.indexes = newIndexSet(j.Space, j.log, indexProgress{j.Pacer, d.Name, w.sink})
	}
	w.job = j
	return true
}

// sharesIndexes reports whether two sinks differ at most in their limits.
func sharesIndexes(a, b *job) bool {
	sameSpace := a.limits.TempBytes == b.limits.TempBytes // more may make room for another index
	sink := *a.sink
	sink.AutoRepair = b.sink.AutoRepair
	return sameSpace && reflect.DeepEqual(sink, *b.sink)
}

// stop frees everything but the keys.
func (w *cascadeWorker) stop() {
	w.rest()
	w.indexes.close()
	w.job = nil
	w.indexes = nil
	w.round = nil
}

// open returns the verifier. For cascades, only its reads of whole tables and topics obey the sink's load.
func (w *cascadeWorker) open(ctx context.Context) (_ *verify.Verifier, err error) {
	if w.verifier != nil {
		return w.verifier, nil
	}
	w.opened = time.Now()
	show := func(p verify.Progress) {
		if p.Index {
			w.indexes.progress.show(p)
		}
	}
	pace := w.pacer.pace(ctx, defaultTick, w.job.currentLoad, show)
	w.verifier, err = w.job.newVerifier(w.job.verifyOptions(func(p verify.Progress) {
		show(p)
		if p.Whole || w.kind == parentkeys.MovedRows {
			pace(p)
		} else {
			w.pacer.idle()
		}
	}))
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
	if time.Now().After(w.retry.notBefore) {
		_ = w.repairUpTo(ctx, time.Now().Add(-w.job.settings.Delay)) // it is retried, and logged if that does not help
	}
	oldest, waiting := w.keys.Oldest(w.sink, w.kind)
	switch {
	case w.job == nil: // a reload has ended its repairs
	case w.round == nil && w.indexes.needMaintenance(w.job.Host, w.sink):
		if v, err := w.open(ctx); err != nil || w.indexes.maintain(ctx, v, oldest) != nil {
			w.rest()
		}
	case w.kind == parentkeys.MovedRows && time.Since(w.opened) < listInterval: // the next delete needs the same definitions
	case !waiting:
		w.rest()
	}
}

func (w *cascadeWorker) flush(ctx context.Context, request flushRequest) error {
	err := w.repairUpTo(ctx, request.before)
	if err == nil && w.keys.IsParked(w.sink, request.matters) {
		return errCascadesLocked
	}
	return err
}

// repairUpTo repairs the cascades that were read by a time, unless they wait for a lock.
func (w *cascadeWorker) repairUpTo(ctx context.Context, readBy time.Time) error {
	if w.round == nil && len(w.locked) > 0 && time.Now().After(w.lockedUntil) {
		clear(w.locked)
		w.keys.Resume(w.sink)
	}
	for w.configure() && (w.round != nil || w.keys.IsDue(w.sink, w.kind, readBy)) {
		if err := w.finishRound(ctx); err != nil {
			return err
		}
	}
	return nil
}

// finishRound completes the unfinished round, or else one for the oldest batch.
func (w *cascadeWorker) finishRound(ctx context.Context) error {
	switch batch := w.keys.Begin(w.sink, w.kind); {
	case batch == nil: // a moved cursor has discarded it
		w.round = nil
		return nil
	case w.round == nil || w.round.batch != batch:
		w.round, w.retry = newCascadeRound(w, batch), roundRetry{}
	}
	// A running snapshot may still publish rows that it read before these cascades.
	if !w.job.Host.Ready(w.sink) {
		w.retry = roundRetry{}
		return errNotReady
	}
	_, err := w.open(ctx)
	if err == nil {
		err = w.round.run(ctx)
	}
	if err != nil {
		w.noteFailure(ctx, err)
		return err
	}
	w.retry.outage.Succeeded()
	if len(w.round.blocked) > 0 {
		w.keys.Park(w.sink, w.round.batch, w.round.blocked)
	} else {
		w.keys.Finish(w.sink, w.round.batch)
	}
	w.round = nil
	_ = w.keys.Save(ctx) // the next cursor save retries, and reports the error
	return nil
}

// noteFailure leaves a round that keeps failing to full comparisons.
func (w *cascadeWorker) noteFailure(ctx context.Context, err error) {
	w.rest()
	_, settings := w.job.Host.Settings()
	reloaded := settings != w.job.destination
	switch {
	case ctx.Err() != nil, reloaded, !w.job.Host.Ready(w.sink): // that says nothing about the round
		w.retry = roundRetry{}
	case !w.servicesAnswer(ctx): // nor does an outage, however long
		w.retry.outage.Failed(w.job.log, "cascades wait for the source, the broker or the state store", err)
		w.retry.notBefore = time.Now().Add(time.Second)
	case w.retry.failures+1 < maxRoundFailures:
		w.retry.notBefore = time.Now().Add(time.Second << w.retry.failures)
		w.retry.failures++
	default:
		w.job.log.Warn("cannot repair cascades by key; comparing whole tables", "error", errcode.Line(err))
		w.keys.Abandon(w.sink, w.round.batch)
		w.round = nil
	}
}

func (w *cascadeWorker) noteLock(table tablename.Name) {
	if !w.locked[table] {
		w.job.log.Info("cascades wait for a table lock", "table", table.String())
		w.locked[table] = true
		w.lockedUntil = time.Now().Add(min(time.Duration(len(w.locked))*lockPause, maxLockPause))
	}
}

// servicesAnswer reports whether all that a round needs serves a new connection.
func (w *cascadeWorker) servicesAnswer(ctx context.Context) bool {
	defer w.rest()
	v, err := w.open(ctx)
	return err == nil && v.Ping(ctx) == nil
}
