package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
)

// maxListedTables limits the tables that the text output lists per sink.
const maxListedTables = 50

// checkReport is the result of check, and its JSON output.
type checkReport struct {
	OK       bool             `json:"ok"`
	Errors   int              `json:"errors"`
	Warnings int              `json:"warnings"`
	Findings []engine.Finding `json:"findings"`

	path    string // of the configuration
	refused bool   // run would not load it
}

func (a *app) checkCommand() *cobra.Command {
	var verbose bool
	cmd := &cobra.Command{
		Use:        "check",
		SuggestFor: []string{"validate", "doctor", "test"},
		Short:      "Test the configuration, sources, brokers and saved state",
		Long: `Connect to every source and broker, read the saved state, and list each problem
with its fix. With --verbose, or if the output is not a terminal, also list what
passed, and the captured tables with their keys and topics. If a Pulsar role lacks
rights, print the commands for its administrator on standard error.

You can run check while binlogmq is running, also an older release. It exits with
2 if the file is not valid, with 1 for any other error, and with 0 if it finds
only warnings.

check rehearses the next start in memory, and reports the stops that the saved
state would cause. It writes only to a Pulsar test topic, and binds no address.
It searches the backlog only for the renames that column rules follow.

It inspects 100 topics, and lists 50 tables per sink, or all with --json. A step
gives up after 30 seconds without progress, and reports "could not check": as a
warning for a locked table, and as an error for a rule.`,
		Example: `  binlogmq check --config config.yaml
  binlogmq check --json | jq '.findings[] | select(.severity != "info")'`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.outIsTerminal && !verbose {
				return a.check(cmd.Context(), engine.Options{}, a.printBriefCheck)
			}
			return a.check(cmd.Context(), engine.Options{EstimateLoad: verbose}, a.printCheck)
		},
	}
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "print every check and every fix, and the expected load on the source")
	a.jsonFlag(cmd)
	return cmd
}

// check passes its report to printText, unless it prints JSON.
func (a *app) check(ctx context.Context, options engine.Options, printText func(checkReport)) error {
	cfg, err := config.LoadForCheck(a.configPath)
	if err != nil {
		if a.json {
			invalid := engine.Finding{Section: "configuration", Severity: engine.SeverityError, Code: string(errcode.Of(err)), Message: err.Error()}
			err = errors.Join(err, a.printJSON(checkReport{Errors: 1, Findings: []engine.Finding{invalid}}))
		}
		return configError{err}
	}
	if cfg.Log.Level == "debug" {
		options.Logger = factory.NewLogger(cfg.Log, a.errs)
	}
	report := checkReport{Findings: engine.Check(ctx, cfg, options), path: cfg.Path(), refused: len(cfg.Refusals()) > 0}
	if ctx.Err() != nil && !a.json {
		return interrupted(ctx)
	}
	if i := libraryDestination(cfg); i >= 0 {
		report.Findings = slices.Insert(report.Findings, 0, engine.Finding{Section: "configuration", Severity: engine.SeverityWarning,
			Message: "pipeline " + cfg.Destinations[i].Name + " has no sinks, so only a Go program can use this file", Fix: "add a sink if the command run is to use it"})
	}
	if i := slices.IndexFunc(report.Findings, isSetupScript); i >= 0 {
		defer fmt.Fprintf(a.errs, "\n# For this file, %s:\n%s\n", report.Findings[i].Message, report.Findings[i].Fix)
		report.Findings = slices.Delete(report.Findings, i, i+1)
	}
	sortWarnings(report.Findings)
	for _, f := range report.Findings {
		switch f.Severity {
		case engine.SeverityError:
			report.Errors++
		case engine.SeverityWarning:
			report.Warnings++
		}
	}
	report.OK = report.Errors == 0
	if !a.json {
		printText(report)
	} else if err := a.printJSON(report); err != nil {
		return err
	}
	if report.refused {
		return configError{errcode.ConfigInvalid.Errorf("%s is not valid", report.path).WithFix("correct the errors in the section configuration")}
	}
	if !report.OK {
		return errReported
	}
	return nil
}

func isSetupScript(f engine.Finding) bool { return f.Code == string(errcode.PulsarSetupNeeded) }

func isTopicCommands(f engine.Finding) bool { return f.Code == string(errcode.MirrorTopicSettings) }

// sortWarnings orders adjacent warnings about a destination, because brokers
// list topics in no particular order. Those about tables or the file are in order.
func sortWarnings(findings []engine.Finding) {
	sortable := func(f engine.Finding) bool {
		return f.Severity == engine.SeverityWarning && f.Table == nil && f.Section != "configuration"
	}
	for len(findings) > 0 {
		n := 0
		for n < len(findings) && sortable(findings[n]) && findings[n].Section == findings[0].Section {
			n++
		}
		slices.SortStableFunc(findings[:n], func(a, b engine.Finding) int { return strings.Compare(a.Message, b.Message) })
		findings = findings[max(n, 1):]
	}
}

func (a *app) printCheck(report checkReport) {
	if report.refused {
		a.printf("configuration %s is not valid; the other checks assume that you correct it", report.path)
	} else {
		a.printf("configuration %s is valid", report.path)
	}
	section, tables := "", 0
	for _, f := range report.Findings {
		if f.Section != section {
			section, tables = f.Section, 0
			a.printf("\n%s", finding.Heading(section))
		}
		if f.Table != nil && f.Severity == engine.SeverityInfo {
			if tables++; tables == maxListedTables+1 {
				a.printf("        ... more tables; --json lists them all")
			}
			if tables > maxListedTables {
				continue
			}
		}
		printFinding(a.out, f)
	}
	a.printf("\n%s, %s", counted(report.Errors, "error"), counted(report.Warnings, "warning"))
}

// counted formats a number with a regular noun: "1 error", "2 errors".
func counted(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

var severityLabels = map[engine.Severity]string{engine.SeverityInfo: "ok", engine.SeverityWarning: "warn", engine.SeverityError: "ERROR"}

func findingText(f engine.Finding) string {
	text := f.Summary()
	if f.Location != "" {
		text += " [" + f.Location + "]"
	}
	return text
}

func printFinding(w io.Writer, f engine.Finding) {
	fmt.Fprintf(w, "  %-5s %s\n", severityLabels[f.Severity], withoutControls(findingText(f)))
	if isTopicCommands(f) {
		writeCommands(w, f.Fix)
		return
	}
	for line := range strings.Lines(f.Fix) {
		fmt.Fprintf(w, "        -> %s\n", withoutControls(line))
	}
}
