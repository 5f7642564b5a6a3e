package bridge

import (
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
)

// EpochFacts describes a sink as it is configured now.
type EpochFacts struct {
	Fingerprint   string // of its output settings; "" if unknown, which matches any settings
	Deployment    string // see Options.Deployment
	Exact         bool   // its broker deduplicates
	Readable      bool   // it can read its topics, to reconcile
	Drains        bool   // it refuses new settings itself while the broker holds messages after the cursor
	Transactional bool   // its broker records what it has committed
	Grown         string // says which topic has added partitions that the sink will use, or is ""
}

// EpochPlan says how a sink continues from its saved state.
type EpochPlan struct {
	Reason       string // for a new epoch; "" keeps the current one
	Continuation sink.Continuation
	Drained      bool // the broker holds no message of the old epoch after the cursor
	Reconcile    bool // it skips the changes that its topics already hold
}

// PlanEpoch decides how a sink starts at a position, by the table in the package
// comment. st is nil if the sink has never run. PlanEpoch has no side effects, so
// it also predicts a start. An error is the *StopError that Run would return.
func PlanEpoch(st *State, at event.Position, now EpochFacts) (EpochPlan, error) {
	if st == nil {
		// Either the cursor was lost or the sink is new. The topics show which.
		return EpochPlan{Continuation: sink.Same, Reconcile: now.Exact && now.Readable && !at.GTIDs.IsEmpty()}, nil
	}
	plan := EpochPlan{Continuation: sink.Changed, Drained: st.Clean, Reconcile: st.Reconciling != nil}
	switch {
	case st.Fingerprint == MovedFingerprint:
		plan.Reason, plan.Continuation = "the sink was reset or its cursor was moved", sink.Moved
	case st.Deployment != "" && now.Deployment != "" && st.Deployment != now.Deployment:
		if !st.Clean {
			// The broker takes the sink for another producer, and would not drop what it repeats.
			return plan, stop(errcode.SinkReplayRequired, fmt.Errorf("deployment %s may have published messages after the saved position", st.Deployment), unfinishedRemedy)
		}
		plan.Reason, plan.Continuation = "the deployment changed", sink.Moved
	case st.Fingerprint == elsewhereFingerprint, now.Fingerprint != "" && st.Fingerprint != now.Fingerprint && !st.upgradesTo(now.Fingerprint):
		if !st.Clean && !now.Drains && now.Exact {
			// The broker would not recognize stored messages under new sequences.
			return plan, stop(errcode.SinkReplayRequired, otherVersion(ErrUnfinished, st), unfinishedRemedy)
		}
		plan.Reason, plan.Drained = "the output settings or the source server changed", st.Clean || now.Drains && st.Sink != nil
	case st.Clean && now.Grown != "":
		plan.Reason = now.Grown
	default:
		plan.Continuation = sink.Same
	}
	if plan.Reason != "" && st.Clean && len(st.Withheld) > 0 && now.Transactional {
		// The replay is complete, but may have withheld the last committed message.
		plan.Continuation = sink.Moved
	}
	switch {
	case plan.Reconcile && !now.Readable:
		return plan, cannotReconcile("the sink cannot read its topics")
	case plan.Reconcile && !st.Identifiable(at):
		return plan, cannotReconcile("the source has no GTIDs at the saved position")
	}
	return plan, nil
}

// Identifiable reports whether the messages after a cursor at that position name
// their changes in a way that holds on any server. s may be nil.
func (s *State) Identifiable(at event.Position) bool {
	return !at.GTIDs.IsEmpty() || at.BeforeFirstGTID() || at.Fingerprint.Last.Commit != 0 && s != nil && s.Origins
}

func cannotReconcile(why string) error {
	return stop(errcode.SinkReconcileImpossible, errors.New("cannot reconcile: "+why), "")
}

// otherVersion annotates a configuration change error if a different binlogmq
// version caused it.
func otherVersion(err error, st *State) error {
	if _, why := ParseRecipe(st.Recipe); errors.Is(why, ErrRule) {
		return fmt.Errorf("%w: %w", err, why)
	}
	return err
}

const unfinishedRemedy = "run the previous configuration and version until the sink shuts down gracefully (SIGTERM), then apply the change"
