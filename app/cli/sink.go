package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
)

func (a *app) sinkCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "sink", Short: "Rewind or reset a sink", Example: "  binlogmq sink rewind --sink orders --at -1h\n  binlogmq sink reset --sink orders"}
	cmd.AddCommand(a.sinkRewindCommand(), a.sinkResetCommand())
	return cmd
}

func (a *app) sinkResetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reset",
		Short: "Restart a sink at its saved position, with new sequence numbers",
		Long: `Make a sink continue at its saved position with new sequence numbers. Stop binlogmq
first. For a sink that has stopped, "binlogmq recover" offers the same while it runs.

No change is skipped. After an unclean shutdown, messages published after the
saved position are repeated, unless you pass --reconcile, which needs GTIDs, or
MySQL 8.0 or later.`,
		Example: "  binlogmq sink reset\n  binlogmq sink reset --destination shop --sink orders --reconcile",
	}
	name := cmd.Flags().String("sink", "", "sink `name` (required if there are several)")
	a.completeSinks(cmd)
	var flags reconcileFlags
	flags.register(cmd, "the last acknowledged message")
	a.yesFlag(cmd)
	a.onDestination(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		i, err := choose("sink", *name, sinkNames(d))
		if err != nil {
			return err
		}
		reconcile, err := flags.parse()
		if err != nil {
			return err
		}
		return o.ResetSink(ctx, d, d.Sinks[i].Name, reconcile)
	})
	return cmd
}
