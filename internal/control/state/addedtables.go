package state

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/meta"
)

// reasonAdded is the stored reason of a request made by snapshot.added_tables.
const reasonAdded = "added_tables"

// RequestAddedTables queues a snapshot of tables for sinks, unless it was
// already queued before a crash.
func (d *Destination) RequestAddedTables(ctx context.Context, tables, sinks []string) error {
	var clients []string
	for _, name := range sinks {
		clients = append(clients, SinkPrefix+name)
	}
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

// SnapshotCommand returns the command that publishes the rows of added tables.
func SnapshotCommand(configPath, destination, sink string, added []string) string {
	return fmt.Sprintf("%s --destination %s --sinks %s --tables '%s'",
		errcode.Command("snapshot start", configPath), destination, sink, strings.ReplaceAll(tablefilter.JoinList(added...), "'", `'\''`))
}

// AddedTablesWarning goes with [SnapshotCommand].
const AddedTablesWarning = "existing rows of added tables are not published"

// SinkState returns the state of a sink's last run, or nil if it has none that can be
// read. Recovery reports that.
func (d *Destination) SinkState(ctx context.Context, s *config.Sink) (*bridge.State, error) {
	return LoadSinkState(ctx, d.Store, SinkID(d.Config.Name, s.Name))
}

// LoadSinkState is [Destination.SinkState] for a store that is only being inspected.
func LoadSinkState(ctx context.Context, store Store, id meta.Identity) (*bridge.State, error) {
	record, err := store.Load(ctx, id)
	if errors.Is(err, meta.ErrNotFound) || errors.Is(err, meta.ErrDamaged) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	saved, _ := bridge.ParseState(record.Cursor.State)
	return saved, nil
}
