package connector

import (
	"context"

	"github.com/binlogmq/binlogmq/connector/internal/check"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Severity ranks a [Finding].
type Severity = check.Severity

// The severities.
const (
	OK      = check.OK      // no action needed
	Warning = check.Warning // capture works, with a risk
	Error   = check.Error   // capture fails or misses changes
)

// Finding is one result of [Connector.Check].
type Finding = check.Finding

// Check inspects the settings, privileges and captured tables at every address
// and returns all findings. It changes nothing on the source.
func (c *Connector) Check(ctx context.Context) []Finding {
	return c.checker.Check(ctx)
}

// CheckSnapshots checks at every address that the captured tables matching
// tables can be read for a snapshot. It changes nothing on the source.
func (c *Connector) CheckSnapshots(ctx context.Context, tables *tablefilter.Filter) []Finding {
	return c.checker.CheckSnapshots(ctx, tables)
}
