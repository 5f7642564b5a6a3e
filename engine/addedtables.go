package engine

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/keyless"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
)

// handleAddedTables requests a snapshot of the tables added to the sinks.
// It also requests the rows that a newly set skip_unchanged would lose.
func (p *pipeline) handleAddedTables(ctx context.Context, runners ...*sinkRunner) error {
	var names []string
	for _, r := range runners {
		names = append(names, r.cfg.Name)
	}
	d := p.current()
	additions, err := p.executor.AddedTables(ctx, names...)
	if err != nil {
		return err
	}
	for _, a := range additions {
		if err := d.RequestAddedTables(ctx, snapshot.ReasonAdded, a.Tables, a.Sinks); err != nil {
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

// fillKeylessTables requests the rows that a mirror cannot find by comparing. It needs the broker,
// so each sink does it for itself, before its first message.
func (r *sinkRunner) fillKeylessTables(ctx context.Context) error {
	if !r.cfg.Mirror {
		return nil
	}
	settings := r.pipeline.settings.Load()
	d := r.pipeline.With(settings.Destination)
	saved, err := d.SinkState(ctx, r.cfg)
	edit := keyless.Edit{Global: settings.global, Destination: d, Publisher: r.publisher.Load(), Saved: saved}
	if err != nil || !edit.MayFill() {
		return err
	}
	tables, err := r.pipeline.source.CapturedTables(ctx)
	if err != nil {
		return err
	}
	patient, cancel := silence.Limit(ctx, time.Minute)
	defer cancel()
	fill, err := edit.Plan(patient, tables)
	if len(fill.Left) > 0 {
		r.log.Warn(keyless.Warning, "hint", state.SnapshotCommand(settings.global.Path(), d.Config.Name, r.cfg.Name, state.Patterns(fill.Left)))
	}
	if len(fill.Due) == 0 {
		return err
	}
	return d.RequestAddedTables(ctx, snapshot.ReasonFill, state.Patterns(fill.Due), []string{r.cfg.Name})
}

// awaitAddedTables retries handleAddedTables and fillKeylessTables through outages.
func (r *sinkRunner) awaitAddedTables(ctx context.Context) error {
	return r.throughOutages(ctx, "cannot snapshot added tables; retrying", func() error {
		if !r.tablesHandled {
			if err := r.pipeline.handleAddedTables(ctx, r); err != nil {
				return err
			}
		}
		return r.fillKeylessTables(ctx)
	})
}

// throughOutages repeats try until it succeeds, the source stops it for good, or its error has one of the codes.
func (r *sinkRunner) throughOutages(ctx context.Context, message string, try func() error, final ...errcode.Code) error {
	backoff := retry.Backoff{Min: time.Second, Max: 15 * time.Second}
	var tries outage.Retry
	for {
		err := try()
		permanent := connector.IsStop(err)
		if permanent || ctx.Err() != nil || slices.Contains(final, errcode.Of(err)) {
			return err
		}
		tries.Report(r.log, message, err)
		if err == nil {
			return nil
		}
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
}
