package cli

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (a *app) cursorCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cursor",
		Short: "Show, move, export and import saved positions",
		Long: `A cursor is the saved binlog position of one sink or client.
show, export and set --sink work at any time. Stop binlogmq for other changes.`,
		Example: "  binlogmq cursor show\n  binlogmq cursor set --at -1h",
	}
	cmd.AddCommand(a.cursorShowCommand(), a.cursorSetCommand(), a.cursorSkipCommand(), a.cursorForgetCommand(),
		a.cursorExportCommand(), a.cursorImportCommand(), a.cursorImportCanalCommand())
	return cmd
}

func (a *app) cursorSetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "set --at POSITION",
		Short: "Move the position of a pipeline, or of one sink",
		Long: `Move all cursors of a stopped pipeline. Moving forward skips changes, and
moving back repeats them. The command shows the effect and asks before it saves.
With --sink, it moves only that sink, and also works while binlogmq runs. Moving
it back is the same as "sink rewind".

With --sink, it also replaces a lost or corrupt cursor. Here, --reconcile always
needs GTIDs.

` + positionHelp,
		Example: `  binlogmq cursor set --at -1h
  binlogmq cursor set --destination shop --at latest --yes
  binlogmq cursor set --at 2026-01-31T12:00:00Z --reconcile`,
	}
	at := cmd.Flags().String("at", "", "the new `position`")
	completeValues(cmd, "at", "earliest", "latest")
	sink := cmd.Flags().String("sink", "", "move only the sink with this `name`")
	a.completeSinks(cmd)
	var flags reconcileFlags
	flags.register(cmd, "begin")
	a.yesFlag(cmd)
	a.onSource(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		if *at == "" {
			return errcode.CLIUsage.New("--at is required")
		}
		if *sink != "" {
			if flags != (reconcileFlags{}) {
				return errcode.CLIUsage.New("--sink cannot be combined with --reconcile or --since")
			}
			return a.rewind(ctx, o, d, *sink, admin.RewindRequest{At: *at, Move: true})
		}
		position, err := parsePosition("--at", *at, time.Now())
		if err != nil {
			return err
		}
		if position == config.StartSnapshot {
			return errcode.CLIUsage.New("--at: snapshot is not a position").WithFix("use --at latest, then run: binlogmq snapshot start")
		}
		reconcile, err := flags.parse()
		if err != nil {
			return err
		}
		return o.SetCursors(ctx, d, position, reconcile)
	})
	return cmd
}

func (a *app) cursorSkipCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "skip (--gtid GTID | --at FILE:OFFSET)",
		Short: "Skip one transaction that cannot be published",
		Long: `Skip the transaction that stopped a pipeline. The error gives its GTID, or
the position where it starts. "recover --choice skip" does the same, and also
works while binlogmq runs.`,
		Example: "  binlogmq cursor skip --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:23",
	}
	gtid := cmd.Flags().String("gtid", "", "`GTID` of the transaction")
	at := cmd.Flags().String("at", "", "`position` of its first event, as FILE:OFFSET")
	a.yesFlag(cmd)
	a.onSource(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		t, err := parseTransaction(*gtid, *at)
		if err != nil {
			return err
		}
		return o.SkipTransaction(ctx, d, t)
	})
	return cmd
}

func parseTransaction(gtid, at string) (t event.TxnID, err error) {
	if at == "" {
		if t.GTID, err = event.ParseGTID(gtid); err != nil {
			return t, errcode.CLIUsage.Errorf("--gtid must name one transaction: %w", err)
		}
		return t, nil
	}
	file, offset, _ := strings.Cut(at, ":")
	if t.Start, err = strconv.ParseUint(offset, 10, 64); err != nil || gtid != "" || event.FileNumber(file) == 0 {
		return t, errcode.CLIUsage.Errorf("--at must be FILE:OFFSET, without --gtid; got %q", at)
	}
	t.File = file
	return t, nil
}

func (a *app) cursorForgetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "forget (--sink NAME | --of CLIENT)",
		SuggestFor: []string{"delete", "remove"},
		Short:      "Delete the cursor of one sink or client",
		Long: `Delete a cursor that is no longer used. Until then, binlogmq keeps the schema
history that the cursor has not passed. A sink that is still configured starts
like a new one.`,
		Example: "  binlogmq cursor forget --sink old-sink\n  binlogmq cursor forget --of 1001",
	}
	name := cmd.Flags().String("sink", "", "sink `name`")
	cmd.Flags().StringVar(name, "of", "", "client `ID` or sink name")
	a.yesFlag(cmd)
	a.onDestination(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		if cmd.Flag("sink").Changed && cmd.Flag("of").Changed {
			return errcode.CLIUsage.New("pass either --sink or --of")
		}
		return o.ForgetCursor(ctx, d, *name)
	})
	return cmd
}
