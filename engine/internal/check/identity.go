package check

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
)

// identity reports lost state and identity conflicts. Other steps of the check
// report unreadable state and unreachable brokers.
func (c *checker) identity(ctx context.Context, d *state.Destination, p *factory.Publisher) {
	saved, err := latestSinkState(ctx, d, p.Config)
	if err != nil || c.stateUnknown {
		return
	}
	err = p.Bridge.CheckIdentity(ctx, saved)
	switch code := errcode.Of(err); {
	case code == errcode.StateRolledBack && saved != nil:
		// A running sink may have advanced its state and its marker between our reads.
		if now, _ := latestSinkState(ctx, d, p.Config); now == nil || now.Revision <= saved.Revision {
			c.failed(err)
		}
	case code == errcode.SinkStateLost, code == errcode.SinkNameTaken, code == errcode.SinkIdentityConflict:
		c.failed(factory.ExplainLostState(c.cfg, err))
	case errors.Is(err, sink.ErrMarkerUnavailable):
		c.warnOf("lost state will go unnoticed", errcode.Flatten(err))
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
