package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

func (a *app) snapshotCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "snapshot",
		Short: "Publish the existing rows of tables",
		Long: `Publish existing rows while streaming continues. These commands contact the
running process, or use the saved state if it is stopped.`,
		Example: "  binlogmq snapshot start --tables shop.orders\n  binlogmq snapshot status",
	}
	a.adminFlags(cmd)
	cmd.AddCommand(a.snapshotStartCommand(), a.snapshotStatusCommand(), a.snapshotCancelCommand())
	return cmd
}

func (a *app) snapshotStartCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "start",
		Short: "Request a snapshot",
		Long: `Publish existing rows while streaming continues. If binlogmq is stopped, the
snapshot runs at the next start.`,
		Example: `  binlogmq snapshot start --tables 'shop.*,!shop.logs' --sink orders --wait
  binlogmq snapshot start --tables shop.orders --where 'shop.orders=id > 1000'`,
	}
	tables := cmd.Flags().String("tables", "", "comma-separated table `patterns` (default: snapshot.tables)")
	sinks := cmd.Flags().String("sink", "", "comma-separated sink `names` (default: all, and clients)")
	conditions := cmd.Flags().StringArray("where", nil, "row `filter` as SCHEMA.TABLE=CONDITION; repeatable")
	wait := cmd.Flags().Bool("wait", false, "show progress until all rows are acknowledged")
	aliasFlag(cmd, "sinks", "sink")
	a.completeSinks(cmd)
	a.jsonFlag(cmd)
	a.onDestination(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		request := admin.SnapshotOrder{Tables: tablefilter.SplitList(*tables), Sinks: tablefilter.SplitList(*sinks), Where: map[string]string{}}
		if *tables != "" && len(request.Tables) == 0 {
			return errcode.CLIUsage.New("--tables names no table").WithFix("name some, or omit the flag for all")
		}
		for _, text := range *conditions {
			table, condition, ok := strings.Cut(text, "=")
			if !ok {
				return errcode.CLIUsage.New("--where: expected SCHEMA.TABLE=CONDITION")
			}
			request.Where[strings.TrimSpace(table)] = strings.TrimSpace(condition)
		}
		id, target, err := o.StartSnapshot(ctx, d, request)
		switch {
		case err != nil:
			return err
		case *wait:
			return a.waitForSnapshot(ctx, o, d, id, target)
		case a.json:
			return a.printJSON(struct {
				ID string `json:"id"`
				operator.Target
			}{id, target})
		case target.Running:
			a.printf("snapshot %s requested (%s)", id, targetText(target))
		default:
			a.printf("snapshot %s requested; it runs at the next start (%s)", id, targetText(target))
		}
		return nil
	})
	return cmd
}

func (a *app) snapshotCancelCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "cancel",
		SuggestFor: []string{"stop"},
		Short:      "Cancel one snapshot, or all",
		Example:    "  binlogmq snapshot cancel --id ordered-20260131T120000Z-1a2b3c4d",
	}
	id := cmd.Flags().String("id", "", "`ID` from snapshot status (default: all)")
	a.onDestination(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		target, err := o.CancelSnapshot(ctx, d, *id)
		if err == nil {
			a.printf("canceled %s; rows already in the stream are still published (%s)", cmp.Or(*id, "all snapshots of "+d.Name), targetText(target))
		}
		return err
	})
	return cmd
}

func (a *app) snapshotStatusCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "status", Short: "Show queued snapshots and their progress", Example: "  binlogmq snapshot status --json"}
	a.jsonFlag(cmd)
	a.onState(cmd, func(ctx context.Context, o *operator.Operator) error {
		if err := a.checkDestinationFilter(o.Config); err != nil {
			return err
		}
		all, err := o.Snapshots(ctx, a.destination)
		if a.json && len(all) > 0 {
			return errors.Join(err, a.printJSON(map[string]any{"destinations": all}))
		}
		for i := range all {
			a.printSnapshots(&all[i])
		}
		return err
	})
	return cmd
}

func (a *app) printSnapshots(s *operator.SnapshotStatus) {
	summary := fmt.Sprintf("%d queued", len(s.Queue))
	if s.Running && len(s.Queue) > 0 {
		summary = fmt.Sprintf("%s, %d of %d tables done, %d rows", s.State, s.Done, s.Tables, s.Rows)
	}
	a.printf("%s: %s (%s)", s.Destination, summary, targetText(s.Target))
	if s.EstimatedRows > 0 {
		a.field("total", snapshotRows(s.Rows, s.EstimatedRows, s.SecondsLeft))
	}
	for _, t := range s.TableProgress {
		if t.State == "reading" || t.State == "failing" {
			a.field(t.State, t.Table+": "+snapshotRows(t.Rows, t.EstimatedRows, t.SecondsLeft))
		}
	}
	if len(s.TableProgress) == 0 { // an older process
		a.field("reading", s.Table)
	}
	a.field("finished", s.Finished)
	if s.Chunks > 0 {
		a.field("pending", fmt.Sprintf("%d chunks, %d bytes, kept until all saved positions have passed them", s.Chunks, s.Bytes))
		a.field("waiting for", s.Waits)
	}
	a.field("warning", s.Warning)
	a.field("error", s.Error)
	for _, q := range s.Queue {
		a.printf("  %s, requested %s", q.ID, q.At)
		a.field("  sinks", cmp.Or(strings.Join(q.Sinks, ", "), "all"))
		a.field("  tables", strings.Join(q.Tables, ", "))
		for _, table := range slices.Sorted(maps.Keys(q.Where)) {
			a.field("  where", table+": "+q.Where[table])
		}
	}
}

func targetText(t operator.Target) string {
	if t.Running {
		return "running process at " + t.Location
	}
	return "saved state in " + t.Location
}
