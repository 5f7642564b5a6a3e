package engine

import (
	"context"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// checkRowImage keeps a sink that needs whole rows from starting on a server that logs partial ones.
func (r *sinkRunner) checkRowImage(ctx context.Context) error {
	source := r.pipeline.source
	if !factory.NeedsWholeRows(r.cfg) || source.SawFullImage() {
		return nil
	}
	var image, fix string
	err := r.throughOutages(ctx, "cannot read binlog_row_image; retrying", func() (err error) {
		image, fix, err = source.RowImage(ctx)
		return err
	})
	if err != nil {
		return err
	}
	if err := factory.CheckRowImage(image, fix); err != nil {
		return errcode.SinkFullImageRequired.Errorf("pipeline %s, sink %s: %w", r.pipeline.Config.Name, r.cfg.Name, err)
	}
	return nil
}
