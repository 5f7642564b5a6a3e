package operator

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Reconcile makes a sink read its topics to avoid publishing duplicates.
type Reconcile = recovery.Reconcile

// ResetSink makes a sink start a new epoch at its cursor.
func (o *Operator) ResetSink(ctx context.Context, d *config.Destination, sink string, reconcile Reconcile) error {
	return o.editCursors(ctx, d, func(x *executor.Executor, editor recovery.Editor, saved *state.Saved) (*proposal, error) {
		s := saved.Find(state.SinkID(d.Name, sink).Client)
		switch {
		case s.IsNew():
			return nil, errcode.CLINotFound.Errorf("%s has no saved position in %s", s.ID, o.stateLocation()).WithFix("create one with: binlogmq cursor set")
		case s.Record == nil, errcode.Of(s.Err) == errcode.SinkStateUnreadable:
			return nil, s.Err
		case s.Rewind != nil:
			return nil, state.RewindingError(s.ID)
		}
		w, err := editor.Reset([]*state.Subscription{s}, reconcile)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.ID, err)
		}
		if o.findRollback(ctx, d, x) != nil {
			w.Drift = recovery.RolledBack(saved.Subscriptions)
		}
		effect := "nothing is skipped; REPEATS any messages published after this position"
		if s.State != nil && s.State.Clean {
			effect = "nothing is skipped or repeated, because the sink shut down gracefully; a restored state needs --reconcile for that"
		}
		o.printf("%s\n  position  %s (unchanged)\n  effect    %s", s.ID, state.PositionText(s.Record.Cursor.Position), effect)
		o.describeNewEpoch(reconcile)
		if s.State == nil || !s.State.Clean {
			o.warnOfOutboxes(d, recovery.RepeatsEvents, sink)
		}
		return &proposal{w, "Sink reset. Start binlogmq to resume."}, nil
	})
}

func (o *Operator) describeNewEpoch(reconcile Reconcile) {
	if !reconcile.Enabled {
		o.printf("Publishing resumes with new sequence numbers, so repeated changes\nreach consumers as duplicates.")
		return
	}
	o.printf(`Publishing resumes with new sequence numbers. The next start reads the topics and
omits changes that are already there. After a missing change, it publishes later
changes again, so that the newest value of each row comes last.
This needs read permission, the gtid and row headers, and up to 64 MiB of memory.
No other producer may write the same transactions to these topics.`)
}
