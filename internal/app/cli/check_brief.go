package cli

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/engine"
)

// advice shortens the findings that need no action to one line: a server's default
// settings, and what the next start will do. Any other warning is printed whole.
var advice = []struct {
	finding *regexp.Regexp // of the message, a line break and the fix
	line    string
}{
	{regexp.MustCompile(`^binlog_row_metadata is "(\w+)": column names come`), "binlog_row_metadata is $1; FULL would also follow unlogged DDL"},
	{regexp.MustCompile(`^gtid_mode is (\w+): .* a failover depends`), "gtid_mode is $1; with ON, a source failover works in more cases"},
	{regexp.MustCompile(`^gtid_mode is (\w+): .* cannot resume`), "gtid_mode is $1; a source failover needs ON"},
	{regexp.MustCompile(`replication factor (is )?1\b.*\n.*(\(now 1\)|cluster has 1 of)`), "one broker, so replication factor 1: a disk failure loses messages"},
	{regexp.MustCompile(`^the mirror will publish .*`), "$0"},
	{regexp.MustCompile(`^the sink is set up like a mirror.*`), "$0"},
}

// adviceLine returns the short form of a finding, or "" if it is no advice.
func adviceLine(f engine.Finding) string {
	text := f.Message + "\n" + f.Fix
	for _, a := range advice {
		if match := a.finding.FindStringSubmatchIndex(text); match != nil && f.Severity != engine.SeverityError {
			return string(a.finding.ExpandString(nil, a.line, text, match))
		}
	}
	return ""
}

// printProblems prints the errors and warnings under their sections, each once.
func (a *app) printProblems(findings []engine.Finding, withAdvice bool) {
	section, printed := "", map[engine.Finding]bool{}
	for _, f := range findings {
		line := adviceLine(f)
		switch {
		case line != "" && withAdvice:
			f = engine.Finding{Section: f.Section, Severity: f.Severity, Message: line}
		case line != "" || f.Severity == engine.SeverityInfo:
			continue
		case strings.HasSuffix(f.Section, "source "+f.Location):
			f.Location = ""
		}
		if f.Section != section {
			section = f.Section
			a.printf("%s", section)
		}
		if !printed[f] {
			printed[f] = true
			printFinding(a.out, f)
		}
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
	tables := map[[2]string]bool{}
	for _, f := range findings {
		if t := f.Table; t != nil && t.Topic != "" {
			if tables[[2]string{t.Schema, t.Name}] = true; first == nil {
				first = t
			}
		}
	}
	if first == nil {
		return ""
	}
	return withoutControls(fmt.Sprintf("%s to publish; %s.%s goes to topic %s", counted(len(tables), "table"), first.Schema, first.Name, first.Topic))
}
