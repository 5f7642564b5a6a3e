package state

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/connector/snapshot"
)

// reasonAdded is the stored reason of a request made by snapshot.added_tables.
const reasonAdded = "added_tables"

// RequestAddedTables queues a snapshot of tables for clients, unless it was
// already queued before a crash.
func (d *Destination) RequestAddedTables(ctx context.Context, tables, clients []string) error {
	if err := d.Snapshots.Load(ctx); err != nil {
		return err
	}
	r := d.automaticRequest(reasonAdded, clients)
	r.Tables = tables
	if slices.ContainsFunc(d.Snapshots.Status().Queue, func(q snapshot.Request) bool {
		return q.Reason == reasonAdded && slices.Equal(q.Tables, tables) && serves(&q, &r)
	}) {
		return nil
	}
	if err := d.Snapshots.Order(ctx, r); err != nil {
		return err
	}
	d.Log.Info("snapshot requested", "destination", d.Config.Name, "id", r.ID, "reason", r.Reason, "subscriptions", clients, "tables", tables)
	return nil
}
