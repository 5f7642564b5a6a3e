package state

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// RequestAddedTables queues a snapshot of tables for sinks, except of those that an earlier request
// will deliver. A table counts as added until the sink has reached its broker and saved its new
// settings, so a stop, a crash or a second edit can bring it here again.
func (d *Destination) RequestAddedTables(ctx context.Context, reason string, tables, sinks []string) error {
	if err := d.Snapshots.Load(ctx); err != nil {
		return err
	}
	type group struct{ tables, clients []string }
	var groups []group
	for _, name := range sinks {
		client := SinkPrefix + name
		due, err := d.withoutRequested(ctx, reason, tables, name)
		if err != nil {
			return err
		}
		same := slices.IndexFunc(groups, func(g group) bool { return slices.Equal(g.tables, due) })
		if same >= 0 {
			groups[same].clients = append(groups[same].clients, client)
		} else if len(due) > 0 {
			groups = append(groups, group{due, []string{client}})
		}
	}
	for _, g := range groups {
		if err := d.requestTables(ctx, reason, g.tables, g.clients); err != nil {
			return err
		}
	}
	return nil
}

// withoutRequested omits the tables whose rows a sink will all get from a saved request. That may
// have ended long ago, because chunks wait for the sink. But if the sink has passed any of its rows,
// it may have done so while it excluded the table.
func (d *Destination) withoutRequested(ctx context.Context, reason string, tables []string, sink string) ([]string, error) {
	id := SinkID(d.Config.Name, sink)
	var passed int64
	if record, err := d.Store.Load(ctx, id); err == nil {
		passed = record.Cursor.Last()
	} else if !errors.Is(err, meta.ErrNotFound) {
		return nil, err
	}
	requests, err := d.Snapshots.Undelivered(ctx, id.Client, passed, reason)
	if err != nil {
		return nil, err
	}
	due := slices.Clone(tables)
	for _, r := range requests {
		if maps.Equal(r.Where, d.Config.Snapshot.Where) {
			due = lists.Delete(due, r.Tables...)
		}
	}
	return due, nil
}

func (d *Destination) requestTables(ctx context.Context, reason string, tables, clients []string) error {
	r := d.automaticRequest(reason, clients)
	r.Tables = tables
	if slices.ContainsFunc(d.Snapshots.Status().Queue, func(q snapshot.Request) bool {
		return q.Reason == reason && slices.Equal(q.Tables, tables) && serves(&q, &r)
	}) {
		return nil // requested just before a crash
	}
	if err := d.Snapshots.Order(ctx, r); err != nil {
		return err
	}
	d.Log.Info("snapshot requested", "destination", d.Config.Name, "id", r.ID, "reason", r.Reason, "subscriptions", clients, "tables", tables)
	return nil
}

// SnapshotCommand returns the command that publishes the rows of added tables.
func SnapshotCommand(configPath, destination, sink string, added []string) string {
	return fmt.Sprintf("%s --destination %s --sink %s --tables %s",
		errcode.Command("snapshot start", configPath), destination, sink, errcode.ShellQuote(tablefilter.JoinList(added...)))
}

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

// LastRecipe returns the output settings under which a sink last published, or nil.
func LastRecipe(saved *bridge.State) *bridge.Recipe {
	if saved == nil {
		return nil
	}
	settings := saved.Recipe
	if len(settings) == 0 {
		settings = saved.LastRecipe
	}
	recipe, _ := bridge.ParseRecipe(settings)
	return recipe
}

// AwaitedTables matches the tables of the snapshots that a sink has yet to publish. It ignores those
// that are older than the sink's saved settings, because their rows may have gone elsewhere.
// It only reads the store.
func (d *Destination) AwaitedTables(ctx context.Context, s *config.Sink, saved *bridge.State) (func(tablename.Ref) bool, error) {
	log := NewSnapshotLog(d.Store, d.Config.Name)
	if err := log.Load(ctx); err != nil {
		return nil, err
	}
	id, status := SinkID(d.Config.Name, s.Name), log.Status()
	record, err := d.Store.Load(ctx, id)
	if err != nil && !errors.Is(err, meta.ErrNotFound) {
		return nil, err
	}
	requests := slices.Clone(status.Queue)
	for _, e := range status.Ended {
		if err == nil && !e.Cancelled && e.End > record.Cursor.Last() {
			requests = append(requests, e.Request)
		}
	}
	type matcher = func(tablename.Ref) bool
	var all []matcher
	for _, r := range requests {
		patterns, reaches := r.TablesFor(id.Client)
		recent := saved == nil || r.At.After(saved.SettingsSince)
		if reaches && recent && r.Repair == nil {
			all = append(all, factory.MatchTables(r.Tables, patterns))
		}
	}
	return func(t tablename.Ref) bool {
		return slices.ContainsFunc(all, func(reads matcher) bool { return reads(t) })
	}, nil
}

// Patterns returns a pattern for each table.
func Patterns(tables []tablename.Ref) (patterns []string) {
	for _, t := range tables {
		patterns = append(patterns, tablefilter.Literal(t.Name))
	}
	return patterns
}
