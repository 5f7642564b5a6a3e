package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// notRehearsed is what no rehearsal compares.
var notRehearsed = []string{"before images", "deletes and tombstones", "headers", "the values of metadata, such as source",
	"the spacing within JSON columns", "the order of messages", "DDL, heartbeat and transaction topics"}

func (a *app) rehearse(ctx context.Context, o *operator.Operator, targets []selectedSink, opts verify.Options) error {
	printer := newVerifyPrinter(a)
	opts.Progress = printer.progress
	notCompared := slices.Clone(notRehearsed)
	if opts.Limit > 0 {
		notCompared = append(notCompared, "rows beyond --limit")
	}
	var all []*verify.Rehearsal
	var named []*verify.Result
	counts := map[string]int{}
	for _, t := range targets {
		results, err := o.Rehearse(ctx, t.destination, t.sink, opts)
		printer.clear()
		if ctx.Err() != nil {
			return interrupted(ctx)
		}
		if err != nil { // one sink does not hide the others
			results = []*verify.Rehearsal{{Destination: t.destination.Name, Sink: t.sink.Name, Status: verify.NotVerified, Reason: errcode.CLIFailed.Wrap(err).Error()}}
		}
		if t.sink.Codec == "avro" && len(t.sink.Partitioning) > 0 {
			notCompared = append(notCompared, "partitions that sink "+t.sink.Name+" computes from Avro keys")
		}
		if !a.json {
			a.printf("pipeline %s, sink %s", t.destination.Name, t.sink.Name)
		}
		for _, r := range results {
			counts[r.Status]++
			named = append(named, &verify.Result{Table: r.Table, Name: r.Name})
			if !a.json {
				a.printRehearsal(r)
			}
		}
		all = append(all, results...)
	}
	var err error
	switch unmatched := unmatchedPatterns(opts.Tables, named); {
	case counts[verify.Different]+counts[verify.NotVerified] > 0:
		err = errReported
	case len(all) == 0 || len(unmatched) > 0:
		err = errcode.CLIUsage.Errorf("no published table matches %s", cmp.Or(strings.Join(unmatched, ", "), "the file")).
			WithFix("correct --tables, or list the tables with: binlogmq check --verbose")
	case counts[verify.Same] == 0: // empty tables are no evidence
		err = errReported
	}
	if a.json {
		return errors.Join(err, a.printJSON(map[string]any{"ok": err == nil, "tables": all, "not_compared": notCompared}))
	}
	outcome := "Not verified"
	if counts[verify.Different] > 0 {
		outcome = "Consumers would see differences"
	} else if err == nil {
		outcome = "Consumers would see no difference"
	}
	a.printf("\n%s. Tables: %d same, %d different, %d not verified, %d empty.", outcome, counts[verify.Same], counts[verify.Different], counts[verify.NotVerified], counts[verify.Empty])
	a.printProse("", "Not compared: "+strings.Join(notCompared, "; ")+".")
	return err
}

func (a *app) printRehearsal(r *verify.Rehearsal) {
	line := fmt.Sprintf("  %s -> %s: %s, %d rows compared", r.Table, r.Topic, strings.ReplaceAll(r.Status, "_", " "), r.Compared)
	if r.WithoutMessage > 0 {
		line += fmt.Sprintf(", %d without a message", r.WithoutMessage)
	}
	if r.Table == "" {
		line = "  not verified"
	}
	a.printf("%s", withoutControls(line))
	if r.Reason != "" {
		a.printProse("    ", "Reason: "+r.Reason)
	}
	a.printMismatches("    ", r.Differences)
	if r.MayBeLag {
		a.printf("    The old tool has got these wrong, or has not published their changes yet:")
	} else if len(r.OldTool) > 0 {
		a.printf("    The old tool has got these wrong:")
	}
	a.printMismatches("      ", r.OldTool)
}

func (a *app) printMismatches(indent string, mismatches []verify.Mismatch) {
	for _, m := range mismatches {
		line := strings.TrimSpace(m.Kind + " " + m.Column)
		if m.Rows > 0 {
			line += fmt.Sprintf(", %d rows", m.Rows)
		}
		a.printf("%s%s", indent, withoutControls(line))
		for _, detail := range [][2]string{{"key", m.Key}, {"old tool", m.Old}, {"binlogmq", m.New}, {"setting", m.Setting}} {
			if detail[1] != "" {
				a.printf("%s  %-9s %s", indent, detail[0]+":", withoutControls(detail[1]))
			}
		}
	}
}
