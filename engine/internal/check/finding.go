package check

import "github.com/binlogmq/binlogmq/internal/lib/finding"

// Finding is one result of [All].
type Finding = finding.Finding

// TableRoute says how a sink publishes a table.
type TableRoute = finding.TableRoute

// The severities of a Finding.
const (
	SeverityInfo    = finding.Info
	SeverityWarning = finding.Warning
	SeverityError   = finding.Error
)
