package engine

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// reviewHeldBack records the held-back tables, and which of them have rows from before the reader's start.
func (p *pipeline) reviewHeldBack(ctx context.Context) error {
	if !factory.HasRowRules(p.currentConfig()) {
		return nil
	}
	if err := p.History.Load(ctx); err != nil {
		return err
	}
	p.source.FindTemplates(ctx)
	p.recorder.ReviewCopies() // a first start has found its copies by now
	return p.recorder.FindRows(ctx, p.source.TablesWithRows)
}

// watchHeldBack calls reviewHeldBack until it succeeds.
func (p *pipeline) watchHeldBack() {
	for p.reviewHeldBack(p.soft) != nil {
		if retry.Sleep(p.soft, exposureRetry) != nil {
			return
		}
	}
}

// reportHeldBack fails a run that has left rows unpublished because of a table's origin.
func (c *completion) reportHeldBack() error {
	p := c.pipeline
	if err := p.reviewHeldBack(p.soft); err != nil {
		return err
	}
	for _, r := range c.sinks {
		w := state.NewDescriber(p.engine.cfg.Path(), c.settings.Destination, r.cfg.Name)
		if err := errors.Join(p.Drifts.HeldBackErrors(w, r.cfg.Name, nil, false)...); err != nil {
			c.problems = append(c.problems, err)
		}
	}
	return nil
}
