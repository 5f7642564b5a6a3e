package engine

import (
	"context"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
)

// recordChangedKeys records drift for the tables to which the sink's new settings give other keys. It must
// precede the first message under those settings, because the saved ones are gone by then (I17: a drift
// record is saved before a cursor passes its event).
func (r *sinkRunner) recordChangedKeys(ctx context.Context) error {
	p := r.pipeline
	if r.cfg.File != nil {
		return nil
	}
	settings := p.settings.Load()
	return r.throughOutages(ctx, "cannot tell whether the new settings change keys; retrying", func() error {
		saved, err := p.SinkState(ctx, r.cfg)
		last := state.LastRecipe(saved)
		if last == nil || !factory.MayChangeKeys(last, r.publisher.Load().Bridge.Recipe()) {
			return err
		}
		events, err := factory.ChangedKeys(ctx, p.source, settings.global, settings.Destination, r.cfg, saved, last)
		if err != nil {
			return err
		}
		recorder := p.driftRecorder(r.cfg.Name)
		for _, e := range events {
			recorder.Record(e)
		}
		return recorder.Save(ctx)
	})
}
