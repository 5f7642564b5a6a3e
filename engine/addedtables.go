package engine

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/internal/retry"
	"github.com/binlogmq/binlogmq/internal/state"
	"github.com/binlogmq/binlogmq/internal/tablefilter"
	"github.com/binlogmq/binlogmq/meta"
)

// addedTables returns a pattern for each existing table that was added to a sink
// since its last run. It looks only if the user wants existing rows: start:
// snapshot covers just a sink's first start.
func addedTables(ctx context.Context, d *state.Destination, s *config.Sink, source factory.Source) ([]string, error) {
	if d.Config.Start != config.StartSnapshot && !d.Config.Snapshot.AddedTables {
		return nil, nil
	}
	previous, err := savedRecipe(ctx, d, s)
	if previous == nil || slices.Equal(previous.Tables, d.Config.Tables) && previous.Filter == factory.Filter(s) {
		return nil, err
	}
	tables, err := source.Tables(ctx, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	had := matchAll(previous.Tables, strings.FieldsFunc(previous.Filter, func(r rune) bool { return r == ',' }))
	wants := matchAll(s.Tables, d.Config.Snapshot.Tables)
	var added []string
	for _, t := range tables {
		if wants(t) && !had(t) {
			added = append(added, tablefilter.Literal(t.Schema, t.Table))
		}
	}
	return added, nil
}

func snapshotCommand(destination, sink string, added []string) string {
	return fmt.Sprintf("binlogmq snapshot start -c FILE --destination %s --sinks %s --tables '%s'",
		destination, sink, strings.ReplaceAll(strings.Join(added, ","), "'", `'\''`))
}

// savedRecipe returns the output settings of a sink's last run, or nil. The bridge
// reports unreadable ones.
func savedRecipe(ctx context.Context, d *state.Destination, s *config.Sink) (previous *bridge.Recipe, err error) {
	record, err := d.Store.Load(ctx, state.SinkID(d.Config.Name, s.Name))
	if errors.Is(err, meta.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if saved, _ := bridge.ParseState(record.Cursor.State); saved != nil {
		previous, _ = bridge.ParseRecipe(saved.Recipe)
	}
	return previous, nil
}

// savedSinkState returns the state of a sink's last run, or nil if it is unknown.
// Start-up reports unreadable cursors.
func savedSinkState(ctx context.Context, d *state.Destination, s *config.Sink) *bridge.State {
	record, err := d.Store.Load(ctx, state.SinkID(d.Config.Name, s.Name))
	if err != nil {
		return nil
	}
	saved, _ := bridge.ParseState(record.Cursor.State)
	return saved
}

// matchAll returns a test for the tables that every list of validated patterns
// includes.
func matchAll(lists ...[]string) func(connector.TableName) bool {
	var filters []*tablefilter.Filter
	for _, patterns := range lists {
		if f, err := tablefilter.New(patterns); err == nil {
			filters = append(filters, f)
		}
	}
	return func(t connector.TableName) bool {
		return !slices.ContainsFunc(filters, func(f *tablefilter.Filter) bool { return !f.For(t.Caseless).Match(t.Schema, t.Table) })
	}
}

const addedTablesWarning = "existing rows of added tables are not published"

// handleAddedTables requests a snapshot of the tables added to the sinks, or logs
// how to. It must run after any replay with the old tables, which would skip the
// rows, and before the sinks save their new settings, which hides the addition.
func handleAddedTables(ctx context.Context, runners []*sinkRunner) error {
	groups := map[string][]*sinkRunner{} // sinks with the same additions share a snapshot
	for _, r := range runners {
		d := r.replayer.Destination
		added, err := addedTables(ctx, d, r.cfg, r.pipeline.source)
		switch automatic := d.Config.Snapshot.AddedTables; {
		case err != nil && automatic:
			return err
		case err != nil:
			r.log.Warn("failed to list added tables", "error", err, "hint", "publish their existing rows with: binlogmq snapshot start --tables")
		case len(added) > 0 && automatic:
			key := strings.Join(added, "\x00")
			groups[key] = append(groups[key], r)
			continue
		case len(added) > 0:
			r.log.Warn(addedTablesWarning, "hint", snapshotCommand(d.Config.Name, r.cfg.Name, added))
		}
		r.tablesHandled = true
	}
	for key, group := range groups {
		var clients []string
		for _, r := range group {
			clients = append(clients, r.client.Identity().Client)
		}
		if err := group[0].replayer.RequestAddedTables(ctx, strings.Split(key, "\x00"), clients); err != nil {
			return err
		}
		for _, r := range group {
			r.tablesHandled = true
		}
	}
	return nil
}

// awaitAddedTables retries handleAddedTables through outages.
func (r *sinkRunner) awaitAddedTables(ctx context.Context) error {
	backoff := retry.Backoff{Min: time.Second, Max: 15 * time.Second}
	for !r.tablesHandled {
		err := handleAddedTables(ctx, []*sinkRunner{r})
		if _, permanent := errors.AsType[*connector.StopError](err); err == nil || permanent {
			return err
		}
		r.log.Warn("cannot snapshot added tables; retrying", "error", err)
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
	return nil
}
