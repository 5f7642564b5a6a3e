package engine

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// handleAddedTables requests a snapshot of the tables added to the sinks, or logs
// how to. It must run after any replay with the old tables, which would skip the
// rows, and before the sinks save their new settings, which hides the addition.
func handleAddedTables(ctx context.Context, runners []*sinkRunner) error {
	groups := map[string][]*sinkRunner{} // sinks with the same additions share a snapshot
	for _, r := range runners {
		d := r.replayer.Destination
		added, err := d.AddedTables(ctx, r.cfg, r.pipeline.source)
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
			r.log.Warn(state.AddedTablesWarning, "hint", state.SnapshotCommand(d.Config.Name, r.cfg.Name, added))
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
