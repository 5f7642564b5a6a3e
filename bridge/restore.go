package bridge

import (
	"context"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/sink"
)

// load reads the saved state, restores the sink and starts a new epoch if the
// output settings changed. It saves the state under hard, so that a graceful stop
// knows what is saved.
func (b *Bridge) load(ctx, hard context.Context) error {
	defer stuck.Wait(ctx).End() // for the broker, about any number of topics
	b.saved.stopCheckpoints()
	cursor, st, err := b.readCursor(ctx)
	if err != nil {
		return err
	}
	found, err := b.identity.verify(ctx, st)
	if err != nil {
		return err
	}
	if st == nil && b.o.BeforeFirstRun != nil {
		if err := b.o.BeforeFirstRun(ctx); err != nil {
			return err
		}
	}
	if err := b.identity.reportRollback(ctx, st, found); err != nil {
		return err
	}
	claim, err := b.followCluster(ctx, st)
	if err != nil {
		return err
	}
	st.adoptKeep(b.recipe)
	st.leaveAtLeastOnce(b.recipe)
	plan, err := b.planEpoch(ctx, st, cursor.Position)
	if err != nil {
		return err
	}
	changed := plan.Reason != ""
	if changed {
		if err := b.recount(ctx, st); err != nil {
			return err
		}
	}
	if err := b.reconciler.prepare(ctx, st, &cursor, plan.Reconcile); err != nil {
		return err
	}
	// The sink may refuse changed settings, so nothing is saved before this.
	fresh, err := b.restore(ctx, st, plan.Continuation)
	if err != nil {
		return explainRefusal(err, st, changed)
	}
	killpoint.Hit("bridge.restored")
	clean := st == nil || st.Clean || changed || fresh
	switch {
	case st == nil:
		// A lost cursor may have used sequences, which the broker would now drop
		// as duplicates. NewState starts above them.
		st = NewState(b.o.Born)
		st.Reconciling, st.Settings = b.reconciler.lost, b.fingerprint
	case changed:
		st.nextEpoch(b.recipe)
		st.forget(b.o.PartitionPolicy)
		b.stats.epochs.Add(1)
		b.logEpoch(st, plan.Reason, plan.Drained)
	case fresh:
		st.forget(b.o.PartitionPolicy) // the sink looks up its topics again
	}
	st.Origins = st.Origins || clean && cursor.Position.GTIDs.IsEmpty()
	if clean {
		st.EarlierBefore, st.Omitted = 0, nil
	}
	st.adoptSafeguards(&b.o, cursor.Last(), clean)
	st.SizeRule = b.o.sizeRule(st.SizeRule, clean)
	if st.Settings != b.fingerprint {
		st.Settings, st.SettingsSince = b.fingerprint, time.Now().UTC()
	}
	b.identity.assign(st, found)
	st.Claim = claim
	st.Deployment = b.o.Deployment
	b.claimant.inherit(st, b.identity, found)
	st.follow(b.recipe) // clears Clean, which must be saved before anything is sent
	if err := b.saved.adopt(hard, st); err != nil {
		return err
	}
	b.replay.dirty.Store(!clean)
	b.stats.acked.Store(cursor.Last())
	b.stats.restored.Store(true)
	b.o.Logger.Debug("sink state restored", "epoch", st.Epoch, "ordinal", cursor.Last(), "replay", !clean)
	b.health.recovered()
	if _, err := b.claimant.addProducer(ctx, hard); err != nil {
		return err
	}
	return b.identity.syncMarker(ctx)
}

// readCursor returns the acknowledged cursor and its state, which may be nil.
func (b *Bridge) readCursor(ctx context.Context) (cursor event.Cursor, st *State, err error) {
	if err := b.o.Owner(); err != nil { // I8
		return cursor, nil, err
	}
	if err := b.o.Client.Rollback(ctx); err != nil {
		return cursor, nil, fmt.Errorf("rollback: %w", err)
	}
	if cursor, err = b.o.Client.Cursor(ctx); err != nil {
		return cursor, nil, fmt.Errorf("read the saved position: %w", err)
	}
	if st, err = ParseState(cursor.State); err != nil {
		return cursor, nil, stop(errcode.SinkStateUnreadable, err, "run the version that wrote it, or restore the state from a backup")
	}
	return cursor, st, nil
}

// planEpoch gathers the facts for PlanEpoch. It asks the broker only if that can change the plan.
func (b *Bridge) planEpoch(ctx context.Context, st *State, at event.Position) (EpochPlan, error) {
	facts := EpochFacts{
		Fingerprint: b.fingerprint, Deployment: b.o.Deployment, Exact: b.o.Exact, Drains: b.drains, Transactional: b.transactional != nil,
		Readable: b.broker != nil && b.broker.Traits().Readable && b.o.SourceEnd != nil,
	}
	if st != nil && st.Clean && (st.Fingerprint == b.fingerprint || st.upgradesTo(b.fingerprint)) {
		grown, err := b.grown(ctx, st)
		if grown != nil {
			facts.Grown = grown.Error()
		} else if err != nil {
			return EpochPlan{}, err
		}
	}
	return PlanEpoch(st, at, facts)
}

// restore passes the saved state to the sink. st is nil if the cursor has none.
// If fresh is true, the state must be saved before publishing.
func (b *Bridge) restore(ctx context.Context, st *State, how sink.Continuation) (fresh bool, err error) {
	if b.stateful == nil {
		// Another delivery mode's counters would not include this mode's messages.
		return st != nil && len(st.Sink) > 0, nil
	}
	b.checkpointOnce.Do(func() { b.stateful.SetCheckpoint(b.saved.checkpoint, st != nil && st.Clean) })
	var state []byte
	if st != nil {
		state = st.Sink
	}
	if fresh, err = b.stateful.Restore(ctx, state, how); err != nil {
		return false, fmt.Errorf("restore the sink's state: %w", err)
	}
	return fresh, nil
}

// leaveAtLeastOnce drops the state of Kafka's at_least_once if the sink now has another delivery.
// That state counts no messages, so it is of no use to the others. s may be nil.
func (s *State) leaveAtLeastOnce(now *Recipe) {
	const atLeastOnce = "kafka at_least_once"
	if s == nil || now.Delivery == atLeastOnce {
		return
	}
	if was, err := ParseRecipe(s.Recipe); err == nil && was.Delivery == atLeastOnce {
		s.Sink = nil
	}
}

// explainRefusal adds the reason for a new epoch to an error of restore.
func explainRefusal(err error, st *State, changed bool) error {
	if st != nil && st.Fingerprint == elsewhereFingerprint {
		err = fmt.Errorf("the source server changed and may order the transactions after the saved position differently: %w", err)
	}
	if changed {
		err = otherVersion(err, st)
	}
	return err
}

// logEpoch warns only if consumers can get duplicates.
func (b *Bridge) logEpoch(st *State, reason string, drained bool) {
	log, duplicates := b.o.Logger.Info, !drained && st.Reconciling == nil
	if duplicates {
		log = b.o.Logger.Warn
	}
	log("starting a new epoch", "reason", reason, "duplicates_possible", duplicates, "reconcile", st.Reconciling != nil, "epoch", st.Epoch)
}
