package check

// Severity says how a [Finding] affects a run.
type Severity string

// The severities.
const (
	SeverityInfo    Severity = "info"
	SeverityWarning Severity = "warning"
	SeverityError   Severity = "error" // a run would fail or miss changes
)

// Finding is one result of [All]. The types of this file are public in package engine.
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

// TableRoute says how a sink publishes a table.
type TableRoute struct {
	Schema string   `json:"schema"`
	Name   string   `json:"name"`
	Key    []string `json:"key,omitempty"` // columns of the message key
	Topic  string   `json:"topic,omitempty"`
}
