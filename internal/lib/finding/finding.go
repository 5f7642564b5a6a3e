// Package finding defines a result of `binlogmq check`, which the source, the sinks and the
// engine all report. Its types are public in package engine.
package finding

import (
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Severity says how a [Finding] affects a run.
type Severity string

// The severities.
const (
	Info    Severity = "info"
	Warning Severity = "warning"
	Error   Severity = "error" // a run would fail or miss changes
)

// Finding is one result of a check.
type Finding struct {
	Section  string      `json:"section"` // the component that was checked
	Severity Severity    `json:"severity"`
	Code     string      `json:"code,omitempty"` // see docs/reference/errors.md
	Message  string      `json:"message"`
	Location string      `json:"location,omitempty"` // a server, topic or configuration key
	Fix      string      `json:"fix,omitempty"`      // may span several lines
	Table    *TableRoute `json:"table,omitempty"`    // set if the finding lists a captured table

	// Brief is a short form of advice that needs no action, and "" for other findings.
	Brief string `json:"-"`
}

// FromError returns the finding with the code, the problem and the fix of err.
func FromError(severity Severity, location string, err error) Finding {
	m := errcode.Describe(err)
	return Finding{Severity: severity, Code: string(m.Code), Message: m.Problem, Location: location, Fix: m.Hint()}
}

// Summary returns the message, starting with the code if there is one.
func (f Finding) Summary() string { return errcode.Code(f.Code).Prefix(f.Message) }

// TableRoute says how a sink publishes a table.
type TableRoute struct {
	Schema string   `json:"schema"`
	Name   string   `json:"name"`
	Key    []string `json:"key,omitempty"` // columns of the message key
	Topic  string   `json:"topic,omitempty"`
}

// TableName returns the name of the table.
func (r TableRoute) TableName() tablename.Name {
	return tablename.Name{Schema: r.Schema, Table: r.Name}
}

// Heading returns a finding's Section for people. Programs and the nodes of a cluster compare
// the Section itself, which names a pipeline by its key.
func Heading(section string) string {
	if rest, ok := strings.CutPrefix(section, "destination "); ok {
		return "pipeline " + rest
	}
	return section
}
