package engine

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/engine/internal/unmatched"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/server"
)

// newGuard returns the guard of a sink, or for nil of the destination.
func (p *pipeline) newGuard(cfg *settings, s *config.Sink) (*unmatched.Guard, error) {
	protections := factory.Protections(cfg.global, cfg.Destination, s)
	if len(protections) == 0 {
		return nil, nil
	}
	matched, err := p.matched()
	if err != nil {
		return nil, errcode.StateAccess.Wrap(err)
	}
	return unmatched.New(protections, matched, p.source, p.holdBackSuspect), nil
}

// holdBackSuspect is an [unmatched.HoldBack]. It saves the mark and the record before any row of the
// table passes (I17: a drift record is saved before a cursor passes its event).
func (p *pipeline) holdBackSuspect(ctx context.Context, t *event.Table, mark string) error {
	if err := p.History.Load(ctx); err != nil {
		return err
	}
	p.History.Suspect(t.Ref().Folded(), mark)
	if err := p.History.Save(ctx, event.Position{}); err != nil {
		return err
	}
	recorder := p.driftRecorder("")
	recorder.ReviewCopies()
	return recorder.Save(ctx)
}

// awaitsTable reports whether err is a guard's stop. The process outlives that, so that it can continue.
func awaitsTable(err error) bool { return errors.As(err, new(*unmatched.Stop)) }

// checkTables returns a guard's stop before the first event. The reader reports a source that
// fails, and the guard then asks again at the first event.
func checkTables(ctx context.Context, g *unmatched.Guard) error {
	if err := g.Check(ctx); awaitsTable(err) {
		return err
	}
	return nil
}

// ownStop names the sink in the stop of its guard. It returns nil for any other error.
func (r *sinkRunner) ownStop(err error) error {
	stop, ok := errors.AsType[*unmatched.Stop](err)
	if !ok || isSourceFailure(err) {
		return nil
	}
	r.log.Error("sink stopped", "error", errcode.Line(stop))
	return errcode.SinkRuleUnmatched.Errorf("pipeline %s, sink %s: %w", r.pipeline.Config.Name, r.cfg.Name, stop)
}

// guardedSource keeps from all subscribers what the destination's guard does not admit.
type guardedSource struct {
	factory.Source
	p *pipeline
}

type putFunc = func(context.Context, []*event.Event) error

// Read implements server.Source.
func (s guardedSource) Read(ctx context.Context, from event.Cursor, put putFunc) error {
	if err := checkTables(ctx, s.p.guard); err != nil {
		return err
	}
	return s.Source.Read(ctx, from, s.guarded(put))
}

// ReadBeside implements server.Source.
func (s guardedSource) ReadBeside(ctx context.Context, from event.Cursor, put putFunc) error {
	return s.Source.ReadBeside(ctx, from, s.guarded(put))
}

func (s guardedSource) guarded(put putFunc) putFunc {
	return func(ctx context.Context, events []*event.Event) error {
		s.p.guard.NoteStatements(ctx, events)
		for _, r := range s.p.sinks() {
			r.guard.NoteStatements(ctx, events) // its subscription omits the tables that it excludes
		}
		if err := s.p.guard.Admit(ctx, events); err != nil {
			return err
		}
		return put(ctx, events)
	}
}

// guardedClient keeps from one sink what its guard does not admit.
type guardedClient struct {
	*server.Client
	guard *unmatched.Guard
}

func (r *sinkRunner) guarded(c *server.Client) bridge.Client {
	if r.guard == nil {
		return c
	}
	return guardedClient{c, r.guard}
}

// GetWithoutAck reports a stop like that of a reader, so that the bridge finishes its earlier batches.
func (c guardedClient) GetWithoutAck(ctx context.Context, size server.Size, wait server.Wait) (*server.Batch, error) {
	batch, err := c.Client.GetWithoutAck(ctx, size, wait)
	if err != nil {
		return nil, err
	}
	if err := c.guard.Admit(ctx, batch.Events); err != nil {
		return nil, &server.DestinationError{Destination: c.Identity().Destination, Client: c.Identity().Client, Err: err}
	}
	return batch, nil
}
