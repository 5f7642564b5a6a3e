package engine

import (
	"context"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// noteFirstSinks must precede the start of any sink, or a slow one would look as if it had been added.
func (p *pipeline) noteFirstSinks() error {
	ctx, cancel := context.WithTimeout(p.soft, state.Timeout)
	defer cancel()
	return errcode.StateAccess.Wrap(p.current().NoteFirstSinks(ctx, p.matched))
}

// awaitFirstDecisions stops a sink that has never run, while its file leaves open a question
// whose default would leak or shift values. The sink keeps its cursor meanwhile.
func (r *sinkRunner) awaitFirstDecisions(ctx context.Context) error {
	p := r.pipeline
	d := p.current()
	return r.throughOutages(ctx, "cannot compare a new sink with the source; retrying", func() error {
		saved, err := d.SinkState(ctx, r.cfg)
		if err != nil || state.LastRecipe(saved) != nil {
			return err
		}
		if err := d.CheckAddedSink(ctx, p.source, r.cfg, p.matched, factory.MaxNamedTables); err != nil || !factory.ShiftsSilently(r.cfg) {
			return err
		}
		zone, err := p.source.Zone(ctx)
		if err != nil {
			return err
		}
		return factory.RequireTimeZone(ctx, p.source, zone, d.Config, r.cfg)
	}, errcode.SinkColumnUndecided, errcode.SinkTimeZoneRequired)
}
