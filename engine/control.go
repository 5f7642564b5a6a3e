package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/state"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/condition"
	"github.com/binlogmq/binlogmq/server"
)

// Server returns the embedded server, for Subscribe, GetWithoutAck, Ack and
// Rollback. The engine owns its lifecycle: do not add, remove or stop
// destinations through it. Client IDs that start with "sink-" are reserved.
//
// A source failover, a restart or the loss of a lease disconnects a
// destination's subscribers, and their calls fail. Call [Engine.WaitReady] and
// subscribe again to resume after the last acknowledged batch.
func (e *Engine) Server() *server.Server { return e.server }

// WaitReady waits until the destination accepts subscriptions in this process.
// It returns the destination's error if it has failed, and otherwise [ErrClosed]
// after a shutdown.
func (e *Engine) WaitReady(ctx context.Context, destination string) error {
	s, err := e.supervisor(destination)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		now := s.observe()
		switch {
		case now.phase == running && !now.pipeline.stopping():
			return now.pipeline.sourceError()
		case now.phase == failed || now.phase == stopped:
			return cmp.Or(now.err, ErrClosed)
		}
		select {
		case <-now.changed:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// RestartDestination stops a destination gracefully and starts it again under
// the same lease, or retries a failed one now. It does not wait for the restart.
func (e *Engine) RestartDestination(destination string) error {
	s, err := e.supervisor(destination)
	if err != nil {
		return err
	}
	mysqldial.EndPauses()
	names, _ := s.selectSinks("")
	if s.failures.release(names...); s.observe().phase == failed {
		s.retry.trigger()
		return nil
	}
	p, err := e.pipeline(destination)
	if err != nil {
		return err
	}
	p.stop(requestedRestart("restart requested"))
	return nil
}

// RestartSink stops one sink gracefully and starts it again, or retries a failed
// one now. The other sinks keep running. It does not wait for the restart.
func (e *Engine) RestartSink(destination, sink string) error {
	p, err := e.pipeline(destination)
	if err != nil {
		return err
	}
	r := p.sink(sink)
	if r == nil {
		return fmt.Errorf("pipeline %s, sink %q: %w", destination, sink, admin.ErrUnknown)
	}
	r.restart()
	return nil
}

// StartSnapshot saves a snapshot request and returns its ID. It implements
// [admin.Snapshots] and validates conditions as the HTTP API does.
func (e *Engine) StartSnapshot(ctx context.Context, destination string, o admin.SnapshotOrder) (string, error) {
	p, err := e.pipeline(destination)
	if err != nil {
		return "", err
	}
	r, err := state.NewSnapshotRequest(p.currentConfig(), &o)
	if err != nil {
		return "", err
	}
	if err := p.source.CheckTables(ctx, o.Tables); err != nil {
		return "", errcode.SnapshotRequestRejected.Errorf("pipeline %s: %w: %w", destination, admin.ErrOrder, err)
	}
	if !e.current.Load().Admin.AllowSQLConditions {
		mode := sync.OnceValue(func() string { return p.source.SQLMode(ctx) })
		// Only the caller's conditions are untrusted; r also has the configured ones.
		for table, text := range o.Where {
			if r.Where[table], err = condition.Restrict(table, text, mode()); err == nil {
				err = p.source.CheckCondition(ctx, table, r.Where[table])
			}
			if err != nil {
				return "", errcode.SnapshotRequestRejected.Wrap(fmt.Errorf("pipeline %s: %w: %w", destination, admin.ErrOrder, err))
			}
		}
	}
	if err = p.Snapshots.Order(ctx, r); errors.Is(err, snapshot.ErrQueueFull) {
		return "", errcode.SnapshotQueueFull.Errorf("pipeline %s: %w: %w", destination, admin.ErrTooMany, err)
	} else if errors.Is(err, snapshot.ErrUnpublished) {
		return "", fmt.Errorf("pipeline %s: %w: %w", destination, admin.ErrOrder, err)
	}
	if err == nil {
		state.LogOutboxesIn(e.log, p.currentConfig(), &r)
	}
	return r.ID, err
}

// CancelSnapshot cancels one snapshot, or all if id is empty. It implements
// [admin.Snapshots].
func (e *Engine) CancelSnapshot(ctx context.Context, destination, id string) error {
	p, err := e.pipeline(destination)
	if err != nil {
		return err
	}
	if err := p.Snapshots.Load(ctx); err != nil {
		return err
	}
	switch queue := p.Snapshots.Status().Queue; {
	case len(queue) == 0 && id == "":
		return fmt.Errorf("pipeline %s: %w: %w", destination, admin.ErrUnknown, state.ErrNoSnapshot)
	case id != "" && !slices.ContainsFunc(queue, func(r snapshot.Request) bool { return r.ID == id }):
		return fmt.Errorf("pipeline %s, snapshot %q: %w in the queue", destination, id, admin.ErrUnknown)
	}
	return p.Snapshots.Cancel(ctx, id)
}

func (e *Engine) supervisor(destination string) (*supervisor, error) {
	for _, s := range e.supervisors() {
		if s.name == destination {
			return s, nil
		}
	}
	return nil, fmt.Errorf("pipeline %q: %w", destination, admin.ErrUnknown)
}

// pipeline returns the pipeline of a destination that this process owns.
func (e *Engine) pipeline(destination string) (*pipeline, error) {
	s, err := e.supervisor(destination)
	if err != nil {
		return nil, err
	}
	now := s.observe()
	switch now.phase {
	case stopped:
		return nil, ErrClosed
	case failed:
		return nil, fmt.Errorf("pipeline %s: %w: %w", destination, admin.ErrElsewhere, now.err)
	case standby:
		return nil, errcode.Errorf("pipeline %s: %w", destination, admin.ErrElsewhere).
			WithFixf("send the request to its owner (%s)", cmp.Or(s.otherOwner(), "none yet"))
	}
	return now.pipeline, nil
}
