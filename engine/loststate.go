package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/internal/state"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
)

// lostStateTimeout limits how long an unreachable broker delays a first start.
// Each bridge repeats the check before it publishes.
const lostStateTimeout = 5 * time.Second

const (
	renamedWarning = "new destination, but state of another one is unused"
	renamedHint    = "if it was renamed, restore its name or set the position with `binlogmq cursor set`; otherwise changes since its last run are skipped"
)

// findLostState fails if a sink of a destination without cursors has run before.
func (p *pipeline) findLostState(ctx context.Context) error {
	if name := possibleFormerName(ctx, p.settings.Load().global, p.Destination); name != "" {
		p.Log.Warn(renamedWarning, "destination", p.Config.Name, "unused", name, "hint", renamedHint)
	}
	ctx, cancel := context.WithTimeout(ctx, lostStateTimeout)
	defer cancel()
	var checks errgroup.Group
	for _, r := range p.sinks() {
		checks.Go(func() error {
			if err := r.publisher.Load().Bridge.CheckIdentity(ctx, nil); errcode.Of(err) == errcode.SinkStateLost {
				return err
			}
			return nil
		})
	}
	return checks.Wait()
}

// possibleFormerName returns a destination that has cursors but is not
// configured, provided that d has none.
func possibleFormerName(ctx context.Context, cfg *config.Config, d *state.Destination) (name string) {
	ids, _ := d.Store.List(ctx, "") // only a warning depends on it
	for _, id := range ids {
		if id.Destination == d.Config.Name {
			return ""
		}
		if !slices.ContainsFunc(cfg.Destinations, func(c config.Destination) bool { return c.Name == id.Destination }) {
			name = id.Destination
		}
	}
	return name
}

// identity reports lost state and identity conflicts. Other steps of the check
// report unreadable state and unreachable brokers.
func (c *checker) identity(ctx context.Context, d *state.Destination, p *factory.Publisher) {
	saved, err := latestSinkState(ctx, d, p.Config)
	if err != nil {
		return
	}
	if name := possibleFormerName(ctx, c.cfg, d); name != "" {
		c.add(Finding{Severity: SeverityWarning, Message: renamedWarning + ": " + name, Fix: renamedHint})
	}
	err = p.Bridge.CheckIdentity(ctx, saved)
	switch code := errcode.Of(err); {
	case code == errcode.StateRolledBack && saved != nil:
		// A running sink may have advanced its state and its marker between our reads.
		if now, _ := latestSinkState(ctx, d, p.Config); now == nil || now.Revision <= saved.Revision {
			c.failed(err)
		}
	case code == errcode.SinkStateLost || code == errcode.SinkIdentityConflict:
		c.failed(err)
	case errors.Is(err, sink.ErrMarkerUnavailable):
		c.add(Finding{Severity: SeverityWarning, Message: "lost state will go unnoticed: " + errorText(err)})
	}
}

// latestSinkState returns the state that the sink would publish with, or nil.
func latestSinkState(ctx context.Context, d *state.Destination, s *config.Sink) (*bridge.State, error) {
	id := state.SinkID(d.Config.Name, s.Name)
	record, err := state.NewRewind(d.Store, id).Load(ctx, id) // an active rewind has the newer state
	if errors.Is(err, meta.ErrNotFound) {
		record, err = d.Store.Load(ctx, id)
	}
	if errors.Is(err, meta.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return bridge.ParseState(record.Cursor.State)
}
