package sink

// Severities of a Finding.
const (
	SeverityError   = "error"   // the sink cannot work
	SeverityWarning = "warning" // the sink works, with the risk described
	SeverityInfo    = "info"
)

// Finding is one result of the broker checks in `binlogmq check`.
type Finding struct {
	Severity string // SeverityError, SeverityWarning or SeverityInfo
	What     string // one sentence: what was found
	Where    string // cluster, broker or topic
	Remedy   string // the exact command or setting that fixes it; "" if none is needed

	// Brief is a short form of advice that needs no action, and "" for other findings.
	Brief string
}
