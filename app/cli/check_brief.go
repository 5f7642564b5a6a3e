package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// printProblems prints the errors and warnings under their sections, each once.
func (a *app) printProblems(findings []engine.Finding, withAdvice bool) {
	section, printed := "", map[engine.Finding]bool{}
	for _, f := range findings {
		switch {
		case f.Brief != "" && withAdvice:
			f = engine.Finding{Section: f.Section, Severity: f.Severity, Message: f.Brief}
		case f.Brief != "" || f.Severity == engine.SeverityInfo:
			continue
		case strings.HasSuffix(f.Section, "source "+f.Location):
			f.Location = ""
		}
		if f.Section != section {
			section = f.Section
			a.printf("%s", finding.Heading(section))
		}
		if !printed[f] {
			printed[f] = true
			showFinding(a.out, f)
		}
	}
}

// showFinding is printFinding in short lines. The lines of a script stay whole.
func showFinding(w io.Writer, f engine.Finding) {
	const indent = "        "
	var text strings.Builder
	writeWrapped(&text, indent, withoutControls(findingText(f)))
	fmt.Fprintf(w, "  %-5s %s", severityLabels[f.Severity], strings.TrimPrefix(text.String(), indent))
	switch {
	case isTopicCommands(f):
		writeCommands(w, f.Fix)
	case strings.Contains(f.Fix, "\n") || strings.HasSuffix(f.Fix, ";"):
		label := "Fix: "
		for line := range strings.Lines(f.Fix) {
			fmt.Fprintln(w, indent+label+withoutControls(line))
			label = "     "
		}
	case f.Fix != "":
		writeProse(w, indent, "Fix: "+withoutControls(f.Fix))
	}
}

func (a *app) printBriefCheck(report checkReport) {
	a.printProblems(report.Findings, true)
	if routes := routeSummary(report.Findings); routes != "" {
		a.printf("%s", routes)
	}
	a.printf("%s, %s; --verbose shows all checks and fixes", counted(report.Errors, "error"), counted(report.Warnings, "warning"))
}

// routeSummary counts the published tables and shows one topic name, or returns "".
func routeSummary(findings []engine.Finding) string {
	var first *engine.TableRoute
	tables := map[tablename.Name]bool{}
	for _, f := range findings {
		if t := f.Table; t != nil && t.Topic != "" {
			tables[t.TableName()] = true
			if first == nil {
				first = t
			}
		}
	}
	if first == nil {
		return ""
	}
	return withoutControls(fmt.Sprintf("%s to publish; %s goes to topic %s", counted(len(tables), "table"), first.TableName(), first.Topic))
}
