package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (a *app) statusCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state, lag, rate and errors of the running process",
		Long: `Show each pipeline and sink, and how long the source keeps the binlog that
they still need. The exit code is 0 if the process answers, even if unhealthy,
unless you pass --require-healthy. With admin.advertise, it covers the cluster.

Tables and drift records that need a person are listed, each with its fix. The
rest are only counted: recover lists those that may differ, and --json has all.`,
		Example: "  binlogmq status\n  binlogmq status --admin https://cdc-1:8088 --json",
	}
	strict := cmd.Flags().Bool("require-healthy", false, "exit with 1 if the process is unhealthy")
	a.jsonFlag(cmd)
	a.localFlag(cmd)
	a.destinationFlag(cmd, "only the pipeline with this `name`")
	a.onProcess(cmd, func(ctx context.Context, o *operator.Operator) error {
		report, err := o.Status(ctx)
		if a.json && errcode.Of(err) == errcode.CLIAdminUnreachable {
			return errors.Join(err, a.printJSON(newUnreachableReport(err)))
		}
		if err != nil {
			return err
		}
		whole := report
		if a.destination != "" {
			var names []string
			for _, d := range report.Destinations {
				names = append(names, d.Name)
			}
			i, err := choose("destination", a.destination, names)
			if err != nil {
				return err
			}
			report.Destinations = report.Destinations[i : i+1]
		}
		for _, d := range report.Destinations {
			if d.State == admin.Standby {
				a.printNotChecked(d.Name, d.OwnerNode)
			}
		}
		health := "healthy"
		if !report.Healthy() {
			if health = "UNHEALTHY"; *strict {
				err = errReported
			}
		}
		if a.json {
			return cmp.Or(a.printJSON(report), err)
		}
		a.printf("binlogmq %s on %s, up %s: %s", report.Version, report.Node, secondsText(report.Time.Sub(report.Started).Seconds()), health)
		a.printNodes(&whole)
		for i := range report.Destinations {
			a.printDestination(&report.Destinations[i], report.Time)
		}
		return err
	})
	return cmd
}

// unreachableReport is the JSON output of status when no process answers.
type unreachableReport struct {
	Code     errcode.Code           `json:"code"`
	Error    string                 `json:"error"`
	Failures []operator.LastFailure `json:"failures"`
}

func newUnreachableReport(err error) unreachableReport {
	failures := []operator.LastFailure{}
	if stopped, ok := errors.AsType[*operator.StoppedError](err); ok {
		err, failures = stopped.Unreachable, append(failures, stopped.Failures...)
	}
	return unreachableReport{Code: errcode.Of(err), Error: err.Error(), Failures: failures}
}

// The words for a pipeline or sink with an error. recover and the dashboard use the same.
const (
	stateStopped  = "stopped"  // it waits for an operator
	stateRetrying = "retrying" // it continues by itself once the cause is gone
)

func destinationStateText(d *admin.Destination) string {
	switch {
	case d.State == admin.Standby && d.ReportedBy != "":
		return "not checked"
	case d.State == admin.Paused:
		return d.State
	case d.Stopped():
		return stateStopped
	case d.Error != "" && d.State != admin.Standby:
		return stateRetrying
	case d.Phase != "running":
		return d.Phase
	case d.State == "reading" && !d.Connected:
		return "connecting"
	}
	return d.State
}

func (a *app) printDestination(d *admin.Destination, now time.Time) {
	a.printf("\n%s: %s", d.Name, destinationStateText(d))
	a.field("source", d.Source)
	ownedElsewhere := !d.Owner && (d.OwnerNode != "" || d.State == admin.Standby)
	if ownedElsewhere || d.ReportedBy != "" {
		a.field("owner", cmp.Or(d.OwnerNode, "none"))
	}
	a.field("warning", withoutControls(d.Warning))
	if d.State != admin.Standby {
		measured := d.LagKnown || d.LagSeconds > 0
		lag := lagText(d.LagSeconds, d.LagUnknown || !measured)
		if d.LagKnown {
			lag += fmt.Sprintf(", %d binlog bytes unread", d.LagBytes)
		}
		a.field("position", d.Position)
		a.field("lag", lag)
		if d.ReplicaDelay != nil {
			a.field("replica", secondsText(*d.ReplicaDelay)+" behind its source")
		}
		a.field("rate", rateText(d.RowsPerSecond)+" rows/s")
		if d.Retention == nil && d.LastRetention != nil {
			a.field("binlog", retentionText(d.LastRetention)+" (estimated from the last measurement)")
		} else {
			a.field("binlog", retentionText(d.Retention))
		}
	}
	a.field("waiting", withoutControls(d.CommitWait))
	if d.Scan != nil {
		a.field("scanning", scanText(d.Scan, now))
	}
	a.printSnapshot(d, now)
	for _, w := range d.RuleWarnings {
		a.field("warning", withoutControls(w.Text))
	}
	for _, text := range d.InheritedRules {
		a.field("inherited", withoutControls(text))
	}
	if !repeatsSinks(d) {
		a.printProblem("", a.errorOf(d.Error, d.Name, ""), d.LastError, now)
	}
	if len(d.Sinks) == 0 {
		return
	}
	table := tabwriter.NewWriter(a.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\n  SINK\tKIND\tSTATE\tLAG\tROWS/S\tIN FLIGHT")
	for _, s := range d.Sinks {
		fmt.Fprintf(table, "  %s\t%s\t%s\t%s\t%s\t%d\n", s.Name, s.Kind, sinkStateText(&s, now), lagText(s.LagSeconds, s.LagUnknown), rateText(s.RowsPerSecond), s.InFlight)
	}
	_ = table.Flush() // like printf
	for _, s := range d.Sinks {
		if s.HoldsSnapshot {
			a.field("warning", fmt.Sprintf("sink %s is %s, which holds up a snapshot", s.Name, s.State))
		}
		for _, text := range s.Notes().Warnings {
			problem, commands := cutTopicCommands(text)
			a.field("warning", "sink "+s.Name+": "+withoutControls(problem))
			writeCommands(a.out, commands)
		}
		a.printProblem("sink "+s.Name+": ", a.errorOf(s.Error, d.Name, s.Name), s.LastError, now)
	}
	for _, s := range d.Sinks {
		a.printSinkTables(&s, now)
	}
}

func scanText(s *admin.Scan, now time.Time) string {
	text := "the binlog for " + s.Purpose + ", " + secondsText(now.Sub(s.Since).Seconds()) + " so far"
	if s.File != "" {
		text += fmt.Sprintf("; at %s:%d", s.File, s.Offset)
	}
	if s.EndFile != "" {
		text += fmt.Sprintf("; ends at %s:%d", s.EndFile, s.EndOffset)
	}
	return text
}

// repeatsSinks reports whether a destination's error consists of its sinks' errors.
func repeatsSinks(d *admin.Destination) bool {
	all := codeTag.ReplaceAllString(d.Error, "")
	rest := all
	for _, s := range d.Sinks {
		rest = strings.Replace(rest, codeTag.ReplaceAllString(s.Error, ""), "", 1)
	}
	for part := range strings.SplitSeq(rest, "; ") {
		if part != "" && !strings.HasSuffix(part, ": ") { // more than a prefix such as "sink orders: "
			return false
		}
	}
	return rest != all
}

var codeTag = regexp.MustCompile(`\[[A-Z0-9_]+\] `)

func sinkStateText(s *admin.Sink, now time.Time) string {
	switch {
	case s.State == admin.Paused && s.Stopped():
		return "paused, " + stateStopped
	case s.State == admin.Paused:
		return "paused for " + secondsText(now.Sub(s.PausedSince).Seconds())
	case s.Stopped():
		return stateStopped
	case s.Error != "":
		return stateRetrying
	case s.Replaying:
		return "replaying"
	case s.Throttled:
		return "throttled by the broker's quota"
	case s.CatchingUp:
		return "catching up"
	}
	return s.State
}

// printProblem prints the current error, or else the last one.
func (a *app) printProblem(subject, current string, last admin.PastError, now time.Time) {
	if m := errcode.Parse(withoutControls(current)); current != "" && a.outIsTerminal {
		writeProblem(a.out, "  ", subject+"ERROR", current)
	} else if current != "" {
		a.field("ERROR", subject+m.Summary())
		a.field("  fix", m.Hint())
	} else if last.Error != "" {
		m = errcode.Parse(withoutControls(last.Error))
		problem := cmp.Or(string(m.Code), m.Problem) // it is over, and the log has the rest
		a.field("last error", fmt.Sprintf("%s ago: %s%s", secondsText(now.Sub(last.Time).Seconds()), subject, problem))
	}
}

func retentionText(r *admin.Retention) string {
	switch {
	case r == nil:
		return "time until purge unknown"
	case r.Purged:
		return "PURGED, but still needed by " + r.NeededBy
	case r.Forever:
		return "never purged automatically"
	case r.SecondsLeft == 0:
		return fmt.Sprintf("%s (needed by %s) can be purged AT ANY TIME", r.File, r.NeededBy)
	}
	return fmt.Sprintf("%s (needed by %s) can be purged in %s", r.File, r.NeededBy, secondsText(r.SecondsLeft))
}

func rateText(rate *float64) string {
	value := *cmp.Or(rate, new(0.0))
	if value > 0 && value < 10 {
		return fmt.Sprintf("%.1f", value)
	}
	return fmt.Sprintf("%.0f", value)
}

// secondsText formats a duration with its two largest units.
func secondsText(seconds float64) string {
	const minute, hour, day = 60, 60 * 60, 24 * 60 * 60
	switch s := int64(seconds); {
	case s >= day:
		return fmt.Sprintf("%dd %dh", s/day, s%day/hour)
	case s >= hour:
		return fmt.Sprintf("%dh %dm", s/hour, s%hour/minute)
	case s >= minute:
		return fmt.Sprintf("%dm %ds", s/minute, s%minute)
	}
	return fmt.Sprintf("%.1fs", max(0, seconds))
}

// withoutControls keeps names from the source from controlling the terminal.
func withoutControls(text string) string {
	return strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
}

func lagText(seconds float64, unknown bool) string {
	if unknown {
		return "unknown"
	}
	return secondsText(seconds)
}
