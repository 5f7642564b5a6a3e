package state

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/meta"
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

// AddedTables returns a pattern for each existing table that was added to a sink
// since its last run. It looks only if the user wants existing rows: start:
// snapshot covers just a sink's first start. A mirror fills added tables by itself.
func (d *Destination) AddedTables(ctx context.Context, s *config.Sink, source factory.Source) ([]string, error) {
	if !d.Config.Snapshot.AddedTables && (factory.Fills(s) || !d.Config.StartsWithSnapshot(s)) {
		return nil, nil
	}
	previous, err := d.savedRecipe(ctx, s)
	if previous == nil || slices.Equal(previous.Tables, d.Config.Tables) && previous.Filter == factory.Filter(s) {
		return nil, err
	}
	tables, err := source.Tables(ctx, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	had := factory.MatchTables(previous.Tables, strings.FieldsFunc(previous.Filter, func(r rune) bool { return r == ',' }))
	wants := factory.MatchTables(s.Tables, d.Config.Snapshot.Tables)
	var added []string
	for _, t := range tables {
		if wants(t) && !had(t) {
			added = append(added, tablefilter.Literal(t.Schema, t.Table))
		}
	}
	return added, nil
}

// SnapshotCommand returns the command that publishes the rows of added tables.
func SnapshotCommand(destination, sink string, added []string) string {
	return fmt.Sprintf("binlogmq snapshot start -c FILE --destination %s --sinks %s --tables '%s'",
		destination, sink, strings.ReplaceAll(strings.Join(added, ","), "'", `'\''`))
}

// AddedTablesWarning goes with [SnapshotCommand].
const AddedTablesWarning = "existing rows of added tables are not published"

// savedRecipe returns the output settings of a sink's last run, or nil.
func (d *Destination) savedRecipe(ctx context.Context, s *config.Sink) (previous *bridge.Recipe, err error) {
	saved, err := d.SinkState(ctx, s)
	if saved != nil {
		previous, _ = bridge.ParseRecipe(saved.Recipe)
	}
	return previous, err
}

// SinkState returns the state of a sink's last run, or nil if it has none that can be
// read. Recovery reports that.
func (d *Destination) SinkState(ctx context.Context, s *config.Sink) (*bridge.State, error) {
	record, err := d.Store.Load(ctx, SinkID(d.Config.Name, s.Name))
	if errors.Is(err, meta.ErrNotFound) || errors.Is(err, meta.ErrDamaged) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	saved, _ := bridge.ParseState(record.Cursor.State)
	return saved, nil
}
