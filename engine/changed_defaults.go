package engine

import (
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/mirror/repair"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// checkVersioned must precede the destination's recovery, which may count rows.
func (p *pipeline) checkVersioned(ctx context.Context) error {
	source, hasCatalog := p.source.(*connector.Connector) // a simulated one has none
	if !hasCatalog {
		return nil
	}
	return p.CheckVersioned(ctx, source.DeclaredPeriods)
}

func (p *pipeline) recordVersioned(ctx context.Context, end *event.Position) error {
	if _, hasCatalog := p.source.(*connector.Connector); !hasCatalog {
		return nil
	}
	return p.RecordVersioned(ctx, *end)
}

// awaitDefaults stops a sink before a changed default alters its messages.
// changed means that a default has changed without doing so.
func (r *sinkRunner) awaitDefaults(ctx context.Context) (changed bool, err error) {
	p := r.pipeline
	source, hasCatalog := p.source.(*connector.Connector)
	if !hasCatalog {
		return false, nil
	}
	settings := p.settings.Load()
	err = r.throughOutages(ctx, "cannot tell whether a changed default affects the sink; retrying", func() error {
		changes, err := p.With(settings.Destination).CheckDefaults(ctx, source, settings.global, r.cfg)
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
