package operator

import (
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// ForgetCursor deletes a cursor. That of a removed sink or a retired client would
// otherwise retain schema history forever. A configured sink starts like a new one.
func (o *Operator) ForgetCursor(ctx context.Context, d *config.Destination, name string) error {
	if (meta.Identity{Destination: d.Name, Client: name}).Validate() != nil {
		return errcode.CLIUsage.New("--sink must name a sink, or --of a client ID")
	}
	return o.editCursors(ctx, d, func(_ *executor.Executor, editor recovery.Editor, saved *state.Saved) (*proposal, error) {
		s := saved.Find(state.SinkPrefix + name)
		if s.Record == nil && s.Err == nil {
			s = saved.Find(name)
		}
		if s.Record == nil && s.Err == nil {
			return nil, errcode.CLINotFound.Errorf("pipeline %s has no cursor for %q", d.Name, name).WithFix("list the cursors with: binlogmq cursor show")
		}
		position, effect := "unreadable", "deletes the cursor; this sink or client can no longer resume from it"
		if s.Record != nil {
			position = state.PositionText(s.Record.Cursor.Position)
		}
		if s.Role != state.Client && s.Role != state.Removed {
			effect = "deletes the cursor; the sink starts like a new one, which may SKIP or REPEAT changes; other sinks are not affected"
		}
		o.printf("%s\n  old position  %s\n  effect        %s", s.ID, position, effect)
		return &proposal{editor.Forget(s), "Cursor deleted."}, nil
	})
}
