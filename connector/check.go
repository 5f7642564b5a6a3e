package connector

import (
	"context"

	"github.com/binlogmq/binlogmq/connector/internal/check"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Severity ranks a [Finding].
type Severity uint8

// The severities.
const (
	OK      Severity = iota // no action needed
	Warning                 // capture works, with a risk
	Error                   // capture fails or misses changes
)

// String returns "ok", "warning" or "error".
func (s Severity) String() string { return [...]string{"ok", "warning", "error"}[s] }

// Finding is one result of [Connector.Check].
type Finding struct {
	Severity Severity
	Address  string // the source address that was checked
	What     string // the result; for an Error it starts with the error code
	Remedy   string // the fix, if any; lines that end with ";" are SQL statements
}

// Check inspects the settings, privileges and captured tables at every address
// and returns all findings. It changes nothing on the source.
func (c *Connector) Check(ctx context.Context) []Finding {
	return publicFindings(c.checker.Check(ctx))
}

// CheckSnapshots checks at every address that the captured tables matching
// tables can be read for a snapshot. It changes nothing on the source.
func (c *Connector) CheckSnapshots(ctx context.Context, tables *tablefilter.Filter) []Finding {
	return publicFindings(c.checker.CheckSnapshots(ctx, tables))
}

func publicFindings(found []check.Finding) (out []Finding) {
	for _, f := range found {
		out = append(out, Finding{Severity(f.Severity), f.Address, f.What, f.Remedy})
	}
	return out
}
