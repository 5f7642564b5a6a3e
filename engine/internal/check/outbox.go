package check

import (
	"context"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// outboxSnapshot warns if the sink's first snapshot will publish the stored rows of outboxes.
func (c *sinkCheck) outboxSnapshot(ctx context.Context) {
	s := c.sink
	if len(s.Outbox) == 0 || len(c.tables) == 0 || c.stateUnknown || !c.Config.StartsWithSnapshot(s) {
		return
	}
	cursors, err := c.ListCursors(ctx)
	if err != nil {
		c.unchecked(SeverityWarning, "whether a snapshot repeats outbox events", err)
		return
	}
	if cursor := cursors.Find(state.SinkID(c.Config.Name, s.Name)); cursor != nil && !cursor.Forgotten() {
		return
	}
	var existing []string
	for _, t := range c.tables {
		existing = append(existing, tablefilter.Literal(t.Name))
	}
	if names, filter := state.SnapshotOutboxes(c.Config, s.Name, existing, c.Config.Snapshot.Tables); names != "" {
		c.warn(state.SnapshotWarning+": "+names, "to prevent that, give the sink "+filter)
	}
}
