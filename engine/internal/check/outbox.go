package check

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/control/factory"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// outboxSnapshot warns if the sink's next start publishes the stored rows of outboxes.
func (c *checker) outboxSnapshot(ctx context.Context, d *state.Destination, s *config.Sink, source *connector.Connector, tables []connector.CapturedTable) {
	if len(s.Outbox) == 0 || len(tables) == 0 || c.stateUnknown {
		return
	}
	due, err := c.snapshotAtStart(ctx, d, s, source)
	if err != nil {
		c.unchecked(SeverityWarning, "whether a snapshot repeats outbox events", err)
		return
	}
	var read []string
	for _, t := range tables {
		if due(t.TableName) {
			read = append(read, tablefilter.Literal(t.Schema, t.Table))
		}
	}
	if len(read) == 0 {
		return
	}
	if names, filter := state.SnapshotOutboxes(d.Config, s.Name, read); names != "" {
		c.add(Finding{Severity: SeverityWarning, Message: state.SnapshotWarning + ": " + names, Fix: "to prevent that, give the sink " + filter})
	}
}

// snapshotAtStart matches the tables of the snapshots that a sink gets without a further command.
func (c *checker) snapshotAtStart(ctx context.Context, d *state.Destination, s *config.Sink, source *connector.Connector) (func(connector.TableName) bool, error) {
	cursors, err := state.ListCursors(ctx, d.Store, d.Config.Name)
	if err != nil {
		return nil, err
	}
	cursor := cursors.Find(state.SinkID(d.Config.Name, s.Name))
	isNew := cursor == nil || cursor.Forgotten()
	if isNew && d.Config.StartsWithSnapshot(s) {
		return factory.MatchTables(d.Config.Snapshot.Tables), nil
	}
	queued, queueErr := d.AwaitedTables(ctx, s, nil)
	additions, addErr := c.executor(d, source, nil).AddedTables(ctx, s.Name)
	added := []string{"!*.*"}
	for _, a := range additions {
		if a.Snapshot {
			added = append(added, a.Tables...)
		}
	}
	isAdded := factory.MatchTables(added)
	return func(t connector.TableName) bool { return queued(t) || isAdded(t) }, errors.Join(queueErr, addErr)
}
