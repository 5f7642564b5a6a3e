package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

const maxVerifyExamples = 10000

func (a *app) verifyCommand() *cobra.Command {
	var opts verify.Options
	var sink, tables string
	cmd := &cobra.Command{
		Use:        "verify",
		SuggestFor: []string{"diff", "compare", "repair"},
		Short:      "Compare topics with their tables, and repair differences",
		Long: `Compare each key's last message with its row, while writes continue.

  missing  the row exists, but the topic lacks it
  stale    the last message differs from the row
  extra    the topic has a key without a row
  unknown  no proof either way, for example after retention or without a snapshot

Without --repair, verify only reads from the source, the brokers and the state.
It reports to the running process: a table without differences loses its drift
records, and one with differences is no longer equal. That starts no repair.
A record of removed rows stays if the topic may no longer have their keys.

With --key, verify lists the retained messages of one key, oldest first, and
compares only its row. That changes no table's state.

With --rehearse, verify compares the topics of Debezium or Maxwell with what the
sink would publish, before it has ever run. It writes nothing, and exits with 1
if consumers would see a difference or a table with rows is not verified.

Exit codes: 0 no difference, 1 a difference or a failure, 2 invalid arguments or
a table that cannot be compared.

verify prints keys, but no other values. --json prints
{"ok":true,"tables":[...]}, where each table has its counts and "findings", or
an "error".`,
		Example: `  binlogmq verify
  binlogmq verify --tables shop.orders --rate 20000
  binlogmq verify --tables shop.orders --key 42
  binlogmq verify --repair --delete-extra
  binlogmq verify --rehearse --limit 1000`,
		PreRunE: func(*cobra.Command, []string) error {
			opts.Tables = tablefilter.SplitList(tables)
			return a.checkVerifyFlags(&opts)
		},
	}
	a.onState(cmd, func(ctx context.Context, o *operator.Operator) error { return a.verify(ctx, o, sink, opts) })
	flags := cmd.Flags()
	flags.StringVar(&sink, "sink", "", "only the sink with this `name`")
	flags.StringVar(&tables, "tables", "", "only these tables, as comma-separated `patterns`")
	flags.StringArrayVar(&opts.Key, "key", nil, "follow only the row with this key `value`; repeat it for each key column")
	flags.IntVar(&opts.RowRate, "rate", 0, "read at most this many `rows` per second from the source")
	flags.IntVar(&opts.MessageRate, "topic-rate", 0, "read at most this many `messages` per second from the broker")
	flags.DurationVar(&opts.Wait, "wait", time.Minute, "give up when the sink or the broker makes no progress for this `duration`")
	flags.IntVar(&opts.Examples, "examples", 10, "`keys` to list for each finding")
	flags.BoolVar(&opts.Strict, "strict", false, "treat unknown keys as differences, also for --repair")
	flags.BoolVar(&opts.Repair, "repair", false, "republish missing and stale rows, after showing the plan")
	flags.BoolVar(&opts.DeleteExtra, "delete-extra", false, "with --repair, also delete extra keys that this sink provably wrote")
	flags.BoolVar(&opts.Rehearse, "rehearse", false, "compare another tool's topics with what the sink would publish")
	flags.IntVar(&opts.Limit, "limit", 0, "with --rehearse, compare only about this many recently changed `rows` of each table")
	a.adminFlags(cmd)
	a.jsonFlag(cmd)
	a.yesFlag(cmd)
	a.completeSinks(cmd)
	return cmd
}

func (a *app) checkVerifyFlags(opts *verify.Options) error {
	switch err := tablefilter.Check(opts.Tables); {
	case err != nil:
		return errcode.CLIUsage.Errorf("--tables: %w", err)
	case opts.RowRate < 0 || opts.MessageRate < 0 || opts.Wait <= 0:
		return errcode.CLIUsage.New("--rate, --topic-rate and --wait must be positive")
	case opts.Examples < 0 || opts.Examples > maxVerifyExamples:
		return errcode.CLIUsage.Errorf("--examples must be between 0 and %d", maxVerifyExamples)
	case opts.Limit < 0, opts.Limit > 0 && !opts.Rehearse:
		return errcode.CLIUsage.New("--limit must be positive, and needs --rehearse")
	case opts.Rehearse && (opts.Repair || opts.Strict || len(opts.Key) > 0):
		return errcode.CLIUsage.New("--rehearse only compares whole tables").WithFix("leave out --repair, --strict and --key")
	case len(opts.Key) > 0 && (opts.Repair || opts.DeleteExtra):
		return errcode.CLIUsage.New("--key does not repair").WithFix("leave out --key to repair the whole table")
	case len(opts.Key) > 0 && len(opts.Tables) == 0:
		return errcode.CLIUsage.New("--key needs --tables, as in: binlogmq verify --tables shop.orders --key 42")
	case opts.DeleteExtra && !opts.Repair:
		return errcode.CLIUsage.New("--delete-extra needs --repair")
	case a.json && opts.Repair && !a.yes:
		return errcode.CLIUsage.New("--repair with --json needs --yes")
	}
	return nil
}

func (a *app) verify(ctx context.Context, o *operator.Operator, sink string, opts verify.Options) error {
	targets, err := a.selectSinks(o.Config, sink)
	if err != nil {
		return err
	}
	for _, t := range targets {
		if err := t.requireSecrets(o.Config, ""); err != nil {
			return err
		}
	}
	if opts.Rehearse {
		return a.rehearse(ctx, o, targets, opts)
	}
	printer := newVerifyPrinter(a)
	if opts.Progress = printer.progress; a.json {
		o.Out = a.errs
	}
	var all []*verify.Result
	for _, t := range targets {
		results, err := o.Verify(ctx, t.destination, t.sink, opts, func(r *verify.Result) {
			if ctx.Err() == nil { // otherwise its error is only the interrupt
				printer.result(r)
			}
		})
		printer.clear()
		if ctx.Err() != nil {
			return interrupted(ctx)
		}
		if errcode.Of(err) == errcode.CLINotConfirmed {
			return err
		}
		if all = append(all, results...); err != nil { // one sink does not hide the others
			all = append(all, &verify.Result{Destination: t.destination.Name, Sink: t.sink.Name, Err: err})
			printer.result(all[len(all)-1])
		}
	}
	if len(all) == 0 {
		return errcode.CLIUsage.New("no published table matches").WithFix("correct --tables, or list the tables with: binlogmq check --verbose")
	}
	totals := sumResults(all)
	switch unmatched := unmatchedPatterns(opts.Tables, all); {
	case totals.failed > 0 || totals.Differences() > 0 || opts.Strict && totals.Unknown > 0:
		err = errReported
	case totals.compared > 0 && len(unmatched) > 0:
		err = errcode.CLIUsage.Errorf("--tables: no published table matches %s", strings.Join(unmatched, ", ")).
			WithFix("correct it, or list the tables with: binlogmq check --verbose")
	case totals.compared == 0 || totals.refusedTables > 0 && len(opts.Tables) > 0:
		err = configError{errcode.VerifyNotComparable.New("a requested table or sink cannot be compared").WithFix("follow the advice in the report")}
	}
	if a.json {
		return errors.Join(err, printer.json(all, err == nil))
	}
	printer.summary(totals, &opts)
	return err
}

// unmatchedPatterns returns the validated patterns that selected no table, so
// that a typo does not pass as a verified table.
func unmatchedPatterns(patterns []string, results []*verify.Result) []string {
	return slices.DeleteFunc(slices.Clone(patterns), func(pattern string) bool {
		return strings.HasPrefix(pattern, "!") || slices.ContainsFunc(results, func(r *verify.Result) bool { return r.Matches(pattern) })
	})
}
