package connector

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
)

// Delays between attempts to reach the source.
const (
	minBackOff = 200 * time.Millisecond
	maxBackOff = 15 * time.Second
)

func newBackoff() retry.Backoff { return retry.Backoff{Min: minBackOff, Max: maxBackOff} }

// withRetries calls f until it succeeds, fails permanently or ctx ends. Status
// reports the latest error.
func (c *Connector) withRetries(ctx context.Context, f func() error) error {
	backoff := newBackoff()
	var tries outage.Retry
	for {
		err := c.diag.Classify(f())
		if err != nil && ctx.Err() != nil {
			return ctx.Err()
		}
		c.state.update(func(s *Status) { s.Err = cmp.Or(err, c.state.readErr) })
		if err == nil || IsStop(err) {
			tries.Succeeded() // the source has answered
			return err
		}
		pause := backoff.Next()
		tries.Failed(c.log, "source request failed; retrying", err, "retry_in", pause.Round(time.Millisecond))
		if mysqldial.Sleep(ctx, pause, err) != nil {
			return ctx.Err()
		}
	}
}

// withServer is withRetries with a new session for each attempt, on the server
// that suits pos.
func (c *Connector) withServer(ctx context.Context, pos event.Position, f func(*source.SQLSession, *source.Server) error) error {
	return c.withRetries(ctx, func() error {
		s, sv, err := c.servers.ConnectFor(ctx, pos)
		if err != nil {
			return err
		}
		defer s.Close()
		return f(s, sv)
	})
}

// run reads and reconnects until a permanent error. It owns the primary
// reader's background goroutines.
func (r *reader) run(ctx context.Context) error {
	if r.main {
		pctx, cancel := context.WithCancel(stuck.Detach(ctx))
		var wg sync.WaitGroup
		wg.Go(func() { r.c.watcher.Run(pctx) })
		if r.c.snapshots != nil {
			wg.Go(func() { r.c.snapshots.Run(pctx) })
		}
		r.background = func(f func(context.Context)) { wg.Go(func() { f(pctx) }) }
		defer wg.Wait()
		defer cancel()
	}
	backoff := newBackoff()
	for {
		r.progress = false
		err := r.attempt(ctx)
		if pe, ok := errors.AsType[*putError](err); ok {
			return pe.err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err = r.classify(err); IsStop(err) {
			return err
		}
		r.byOffset = diagnose.RefusedByGTID(err) || r.byOffset && !r.progress
		if r.progress {
			backoff.Reset()
		}
		pause := backoff.Next()
		if conflict, ok := errors.AsType[*dump.Conflict](err); ok {
			pause = conflict.Pause
			r.c.log.Error("another reader has this replica identity; waiting", "error", err, "retry_in", pause)
		} else if r.stalled && r.progress {
			// The server timed out while the ring was full. The link is fine.
			r.c.log.Info("source disconnected during back-pressure; reconnecting", "error", err)
			pause = 0
		} else {
			r.tries.Failed(r.c.log, interruption(err), err, "retry_in", pause.Round(time.Millisecond))
		}
		r.stalled = false
		if r.main {
			r.c.state.update(func(s *Status) {
				s.Connected, s.Err, r.c.state.readErr = false, err, err
				s.Reconnects++
			})
		}
		wait := stuck.Wait(ctx) // for the next attempt
		err = mysqldial.Sleep(ctx, pause, err)
		if wait.End(); err != nil {
			return ctx.Err()
		}
	}
}

// interruption returns the log message for an error that will be retried.
func interruption(err error) string {
	if errors.As(err, new(*stateError)) {
		return "cannot access schema or snapshot state; retrying"
	}
	return "source connection lost; reconnecting"
}

// classify extends [diagnose.Diagnoser.Classify] with errors that are permanent only if they
// recur.
func (r *reader) classify(err error) error {
	if conflict := r.claim.Ended(err, time.Now()); conflict != nil {
		return conflict
	}
	switch {
	case errors.Is(err, binlog.ErrMalformed):
		// A retry fixes corruption in transit, but not in the file.
		if r.corrupt++; r.corrupt >= 3 {
			return r.c.diag.Fatal(errcode.SourceBinlogCorrupt, "the binlog is corrupt", "read from another replica", err)
		}
		return err
	case r.progress:
		r.corrupt = 0
	}
	return r.c.servers.OutageIfBinlogOff(r.c.diag.Classify(err))
}
