package sink

import "github.com/binlogmq/binlogmq/internal/lib/finding"

// Finding is one result of the broker checks in `binlogmq check`.
type Finding = finding.Finding

// The severities of a Finding.
const (
	SeverityInfo    = finding.Info
	SeverityWarning = finding.Warning
	SeverityError   = finding.Error
)
