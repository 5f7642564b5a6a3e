package check

import (
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// outboxSnapshot warns if the sink's first snapshot will publish the stored rows of outboxes.
func (c *checker) outboxSnapshot(ctx context.Context, d *state.Destination, s *config.Sink, tables []connector.CapturedTable) {
	if len(s.Outbox) == 0 || len(tables) == 0 || c.stateUnknown || !d.Config.StartsWithSnapshot(s) {
		return
	}
	cursors, err := state.ListCursors(ctx, d.Store, d.Config.Name)
	if err != nil {
		c.unchecked(SeverityWarning, "whether a snapshot repeats outbox events", err)
		return
	}
	if cursor := cursors.Find(state.SinkID(d.Config.Name, s.Name)); cursor != nil && !cursor.Forgotten() {
		return
	}
	var existing []string
	for _, t := range tables {
		existing = append(existing, tablefilter.Literal(t.Name))
	}
	if names, filter := state.SnapshotOutboxes(d.Config, s.Name, existing, d.Config.Snapshot.Tables); names != "" {
		c.warn(state.SnapshotWarning+": "+names, "to prevent that, give the sink "+filter)
	}
}
