package connector

import (
	"context"

	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Check inspects the settings, privileges and captured tables at every address
// and returns all findings. It changes nothing on the source.
func (c *Connector) Check(ctx context.Context) []finding.Finding {
	if !c.opt.Origin.Configured { // the engine decides itself, because it also checks periodically
		mysqldial.EndPauses()
	}
	return c.checker.Check(ctx)
}

// CheckSnapshots checks at every address that the captured tables matching
// tables can be read for a snapshot. It changes nothing on the source.
func (c *Connector) CheckSnapshots(ctx context.Context, tables *tablefilter.Filter) []finding.Finding {
	return c.checker.CheckSnapshots(ctx, tables)
}

// Load is what a destination is expected to ask of its source.
type Load struct {
	Connections int   // the most at one time
	Rows, Bytes int64 // of a snapshot, by the source's statistics
	Unknown     int   // tables without statistics
}

// EstimateLoad returns the load with a snapshot of these tables. It reads none of their rows.
func (c *Connector) EstimateLoad(ctx context.Context, tables []tablename.Ref) Load {
	load := Load{Connections: c.checker.ConnectionsWanted()}
	if len(tables) == 0 {
		return load
	}
	reader := c.tableReader()
	defer reader.Close()
	rows := reader.Estimate(ctx, "", namesOf(tables))
	bytes := reader.Statistic(ctx, "", "DATA_LENGTH", namesOf(tables))
	for _, t := range tables {
		n, hasRows := rows[t.Name]
		size, hasBytes := bytes[t.Name]
		load.Rows += n
		load.Bytes += size
		if !hasRows || !hasBytes {
			load.Unknown++
		}
	}
	return load
}
