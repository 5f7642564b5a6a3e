package engine

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// handleAddedTables requests a snapshot of the tables added to the sinks, or logs how to.
// It also requests the rows that a newly set skip_unchanged would lose.
func (p *pipeline) handleAddedTables(ctx context.Context, runners ...*sinkRunner) error {
	var names []string
	for _, r := range runners {
		names = append(names, r.cfg.Name)
	}
	d := p.With(p.settings.Load().Destination)
	log := p.Log.With("destination", d.Config.Name)
	additions, err := p.executor.AddedTables(ctx, names...)
	if err != nil && (d.Config.Snapshot.AddedTables || ctx.Err() != nil) {
		return err
	} else if err != nil {
		log.Warn("failed to list added tables", "error", err, "hint", "request a snapshot of them to publish their existing rows")
	}
	for _, a := range additions {
		if sinks := strings.Join(a.Sinks, ","); !a.Snapshot {
			log.Warn(state.AddedTablesWarning, "sink", sinks, "hint", state.SnapshotCommand(p.engine.cfg.Path(), d.Config.Name, sinks, a.Tables))
		} else if err := d.RequestAddedTables(ctx, a.Tables, a.Sinks); err != nil {
			return err
		}
	}
	for _, r := range runners {
		if r.cfg.SkipUnchanged {
			if err := d.RepeatSuperseded(ctx, r.client.Identity()); err != nil {
				return err
			}
		}
		r.tablesHandled = true
	}
	return nil
}

// awaitAddedTables retries handleAddedTables through outages.
func (r *sinkRunner) awaitAddedTables(ctx context.Context) error {
	backoff := retry.Backoff{Min: time.Second, Max: 15 * time.Second}
	var tries outage.Retry
	for !r.tablesHandled {
		err := r.pipeline.handleAddedTables(ctx, r)
		if _, permanent := errors.AsType[*connector.StopError](err); permanent || ctx.Err() != nil {
			return err
		}
		tries.Report(r.log, "cannot snapshot added tables; retrying", err)
		if err == nil {
			return nil
		}
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
	return nil
}
