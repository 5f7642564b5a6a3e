package cli

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

const (
	maxReferenceText = 250 // characters of a problem or fix in the error reference
	maxErrorLines    = 10  // on a terminal
)

var (
	referenceCommand = regexp.MustCompile("`(binlogmq [^`]+)`")
	placeholder      = regexp.MustCompile(`\b(FILE|NAME|TIME|OFFSET|GTID|SCHEMA|TABLE)\b`)
	manualRecipe     = regexp.MustCompile(`binlogmq (cursor (set|skip)|sink reset)`)
)

// requireCommand fails unless a printed command can be pasted as it is.
func requireCommand(t *testing.T, command string) {
	t.Helper()
	root := (&app{out: io.Discard, errs: io.Discard}).rootCommand()
	cmd, rest, err := root.Find(strings.Fields(command)[1:])
	if err == nil {
		err = cmd.ParseFlags(rest)
	}
	arguments := min(len(cmd.ValidArgs), 1) // the target of recipe
	if err != nil || cmd.HasSubCommands() || cmd.Flags().NArg() > arguments || placeholder.MatchString(command) {
		t.Fatalf("%q cannot be pasted: %v", command, err)
	}
	if cmd.Name() == "cancel" && !cmd.Flags().Changed("id") || cmd.Flags().Changed("delete-extra") && !cmd.Flags().Changed("sink") {
		t.Errorf("%q lacks the flag that limits it", command)
	}
	if choice, _ := cmd.Flags().GetString("choice"); choice != "" && !slices.Contains(recovery.Names, choice) {
		t.Errorf("%q has an unknown choice", command)
	}
}

// stopOf returns what recover reports if sink out of a stopped destination has met a failure.
func stopOf(t *testing.T, f state.Failure, process executor.Process) (admin.Stop, errcode.Advice) {
	cfg, err := config.Parse([]byte(`destinations: [{ name: shop, source: { address: "db:3306", user: u }, tables: ["shop.*"],
  sinks: [{ name: out, kafka: { brokers: ["k:9092"] } }] }]`), os.LookupEnv)
	if err != nil {
		t.Fatal(err)
	}
	ctx, store := t.Context(), new(meta.Memory)
	err = store.Save(ctx, state.SinkID("shop", "out"), &meta.Record{Cursor: event.Cursor{Position: event.Position{File: "binlog.000001", Offset: 4}}})
	x, openErr := executor.Offline(ctx, cfg, &cfg.Destinations[0], store, nil, nil, slog.New(slog.DiscardHandler))
	if err = errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	saved, err := x.Load(ctx)
	if err != nil {
		t.Fatal(err)
	}
	choices := recovery.Edit(saved, x.Settings(), &recovery.Facts{Rival: &event.Position{File: "binlog.000002", Offset: 4}}).Choices(f, "")
	return x.Report([]executor.Stop{{Failure: f, Choices: choices}}, "", process).Stops[0], x.Advice(ctx, f, process)
}

var failedTransaction = event.TxnID{File: "binlog.000001", Start: 100}

func TestEveryCodeHasShortAdvice(t *testing.T) {
	for _, e := range errcode.All() {
		t.Run(string(e.Code), func(t *testing.T) {
			if len(e.Problem) > maxReferenceText || len(e.Fix) > maxReferenceText || manualRecipe.MatchString(e.Fix) {
				t.Errorf("the reference is too long, or edits cursors by hand: %+v", e)
			}
			texts := e.Problem + e.Fix
			for _, process := range []executor.Process{executor.Reachable, executor.Unreachable, executor.Exited, executor.ExitedOnce} {
				f := state.Failure{Client: "sink-out", Code: e.Code, Error: e.Code.New(e.Problem).WithFix("remove the cause").Error(), Transaction: failedTransaction}
				stop, advice := stopOf(t, f, process)
				if logged := advice.Apply(f.Error); logged != stop.Error || stop.Recommended.Summary == "" {
					t.Errorf("the log has %q, but recover %+v", logged, stop)
				}
				requireCommand(t, errcode.Parse(stop.Error).Command)
				for _, c := range stop.Choices {
					requireCommand(t, c.Command)
					if texts += c.Summary; !strings.Contains(c.Command, "--sink out") || c.Name == recovery.Skip && !strings.Contains(c.Command, "--at ") {
						t.Errorf("%q could change more than this stop", c.Command)
					}
				}
				requireShortDisplay(t, stop)
			}
			for _, match := range referenceCommand.FindAllStringSubmatch(texts, -1) {
				requireCommand(t, match[1])
			}
		})
	}
}

func requireShortDisplay(t *testing.T, stop admin.Stop) {
	var out strings.Builder
	(&recoverRun{app: &app{out: &out, outIsTerminal: true}}).showStop(stop, "")
	head, _, _ := strings.Cut(out.String(), "\n\n")
	if strings.Count(out.String(), "(recommended)") != 1 || strings.Count(head, "\n") >= maxErrorLines {
		t.Errorf("want a few lines with one recommendation:\n%s", &out)
	}
	for line := range strings.SplitSeq(out.String(), "\n") {
		if len(line) > proseWidth && !strings.HasPrefix(strings.TrimLeft(line, " $"), "binlogmq ") {
			t.Errorf("long line: %s", line)
		}
	}
}

func TestRecommendedAction(t *testing.T) {
	for _, c := range []struct {
		failure state.Failure
		want    string
	}{
		{state.Failure{Code: errcode.SinkRuleInvalid, Transaction: failedTransaction}, "binlogmq reload"},
		{state.Failure{Code: errcode.KafkaMessageTooLarge, Transaction: failedTransaction}, "--choice retry"},
		{state.Failure{Code: errcode.SourceGTIDModeChanged}, "--choice retry"},
		{state.Failure{Code: errcode.BinlogStatementFormat, Transaction: failedTransaction}, "--at binlog.000001:100 --choice skip"},
		{state.Failure{Code: errcode.BinlogStatementFormat, Transaction: failedTransaction, Cure: errcode.Grant}, "--choice retry"},
		{recovery.NewFailure("", errcode.Edit.Mark(errcode.SourceInvalidPosition.New("typo")), time.Time{}), "binlogmq reload"},
		{state.Failure{Code: errcode.BinlogXAPurged}, "--choice snapshot"},
		{state.Failure{Code: errcode.SourceBinlogPurged}, "--choice snapshot"},
		{state.Failure{Code: errcode.SinkStateLost}, "--choice snapshot"},
		{state.Failure{Code: errcode.SinkIdentityConflict}, "--choice reset"},
		{state.Failure{Code: errcode.SchemaMismatch, Transaction: failedTransaction}, "--choice reload-schema"},
		{state.Failure{Code: errcode.SchemaMismatch, Transaction: failedTransaction, Tried: recovery.ReloadSchema}, "--choice skip"},
	} {
		c.failure.Client = "sink-out"
		if stop, _ := stopOf(t, c.failure, executor.Reachable); !strings.Contains(stop.Recommended.Command, c.want) {
			t.Errorf("%+v: got %q, want %q", c.failure, stop.Recommended.Command, c.want)
		}
	}
}
