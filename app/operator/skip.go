package operator

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// SkipTransaction makes a destination skip a transaction that it cannot publish.
func (o *Operator) SkipTransaction(ctx context.Context, d *config.Destination, t event.TxnID) error {
	return o.editCursors(ctx, d, func(x *executor.Executor, editor recovery.Editor, _ *state.Saved) (*proposal, error) {
		before := editor.Before(t)
		if len(before) == 0 {
			return nil, errcode.CLINotFound.Errorf("no cursor of pipeline %s is before transaction %s, so there is nothing to skip", d.Name, t)
		}
		for _, s := range before {
			// A replay without the transaction would not match messages after the cursor.
			if s.Role != state.Removed && s.State != nil && !s.State.Clean && s.State.Fingerprint != bridge.MovedFingerprint {
				return nil, errcode.CLIUncleanShutdown.Errorf("%s did not shut down gracefully, so messages after its cursor may be published", s.ID).
					WithFixf("let binlogmq run with the same configuration until it reports the error, then run: %s", executor.Command(o.Config.Path(), d.Name, "", recovery.Skip))
			}
		}
		w, extent, err := x.PlanSkip(ctx, editor, &t, false)
		if err != nil {
			return nil, err
		}
		o.printf("%s\n  position  %s (unchanged)\n  effect    SKIPS transaction %s (%d ordinals)", d.Name, state.PositionText(before[0].Record.Cursor.Position), t, extent.Ordinals)
		o.printf("Its unpublished changes will never be published. Nothing is repeated.")
		for _, s := range before {
			if slices.ContainsFunc(d.Sinks, func(sink config.Sink) bool { return s.ID == state.SinkID(d.Name, sink.Name) && sink.File == nil }) {
				verify := errcode.Command("verify", o.Config.Path(), "--destination", d.Name, "--sink", s.Name())
				o.printf("Repair the affected rows afterwards with: %s --repair --delete-extra --strict", verify)
			}
			o.warnOfOutboxes(d, recovery.SkipsEvents, s.Name())
		}
		return &proposal{w, "Skip saved. Start binlogmq to resume."}, nil
	})
}
