package engine

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/state"
)

// Rewind makes one sink publish the changes since an earlier position again,
// while the other sinks keep running. It returns once the request is saved.
func (e *Engine) Rewind(ctx context.Context, destination, sink string, request admin.RewindRequest) (result admin.RewindResult, err error) {
	p, err := e.pipeline(destination)
	if err != nil {
		return result, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.soft, cancel)()
	err = p.changeSinks(func() error {
		r := p.sink(sink)
		if r == nil {
			return fmt.Errorf("destination %s, sink %q: %w", destination, sink, admin.ErrUnknown)
		}
		cursor, err := r.client.Cursor(ctx)
		if err != nil {
			return err
		}
		start, err := r.rewind().Plan(ctx, p.Config, request, cursor.Position, e.drivers, e.log)
		result = admin.RewindResult{From: state.PositionText(start), Until: state.PositionText(cursor.Position)}
		if err != nil || request.DryRun {
			return err
		}
		r.log.Warn("sink rewind requested", "from", result.From, "until", result.Until, "cancel", request.Cancel)
		haltSinks([]*sinkRunner{r})
		defer r.launch()
		if request.Cancel {
			err = r.rewind().End(ctx)
		} else {
			err = r.beginRewind(ctx, start)
		}
		if err == nil {
			r.rewinding.Store(!request.Cancel)
			p.retention.Store(nil)
		}
		return err
	})
	return result, err
}

func (r *sinkRunner) rewind() *state.Rewind {
	return state.NewRewind(r.pipeline.Store, r.client.Identity())
}

func (r *sinkRunner) beginRewind(ctx context.Context, start event.Position) error {
	// A successful disconnect proves that the server is not still retrying a save,
	// which could overwrite the result of the rewind.
	if err := r.subscribe(ctx); err != nil {
		return err
	}
	if err := r.disconnect(r.pipeline.hard); err != nil {
		return err
	}
	return r.rewind().Begin(ctx, start)
}

// finishRewind runs the sink's rewind, if it has one, to its end.
func (r *sinkRunner) finishRewind(ctx context.Context) error {
	active, err := r.rewind().Active(ctx)
	if err != nil {
		return err
	}
	if r.rewinding.Store(active); !active {
		return nil
	}
	// The end of the rewind erases the settings that reveal added tables.
	if err := r.awaitAddedTables(ctx); err != nil {
		return err
	}
	r.close()
	r.log.Info("sink rewinding")
	if err := r.replayer.Rewind(ctx, r.pipeline.hard, r.index, r.cfg, r.env()); err != nil {
		return err
	}
	r.rewinding.Store(false)
	r.log.Info("sink rewind complete")
	return nil
}
