package engine

import (
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/repair"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// awaitDefaults stops a sink before a changed default alters its messages.
// changed means that a default has changed without doing so.
func (r *sinkRunner) awaitDefaults(ctx context.Context) (changed bool, err error) {
	p := r.pipeline
	settings := p.settings.Load()
	err = r.throughOutages(ctx, "cannot tell whether a changed default affects the sink; retrying", func() error {
		changes, err := p.With(settings.Destination).CheckDefaults(ctx, p.source, settings.global, r.cfg)
		changed = len(changes) > 0
		return err
	}, errcode.EngineDefaultChanged)
	return changed, err
}

// adoptDefaults replaces the settings that trackSettings has kept for the sink.
func (r *sinkRunner) adoptDefaults(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, state.Timeout)
	defer cancel()
	settings := r.pipeline.settings.Load()
	d := *settings.Destination
	d.Sinks = []config.Sink{*r.cfg}
	return errcode.StateAccess.Wrap(repair.TrackSettings(ctx, r.pipeline.Destination, settings.global, &d))
}
