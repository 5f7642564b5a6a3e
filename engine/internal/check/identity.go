package check

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
)

// identity reports lost state and identity conflicts. Other steps of the check
// report unreadable state and unreachable brokers.
func (c *sinkCheck) identity(ctx context.Context) {
	saved, err := c.latestSinkState(ctx)
	if err != nil || c.stateUnknown {
		return
	}
	err = c.publisher.Bridge.CheckIdentity(ctx, saved)
	switch code := errcode.Of(err); {
	case code == errcode.StateRolledBack && saved != nil:
		// A running sink may have advanced its state and its marker between our reads.
		if now, _ := c.latestSinkState(ctx); now == nil || now.Revision <= saved.Revision {
			c.failed(err)
		}
	case code == errcode.SinkStateLost, code == errcode.SinkNameTaken, code == errcode.SinkIdentityConflict:
		c.failed(factory.ExplainLostState(c.cfg, err))
	case errors.Is(err, sink.ErrMarkerUnavailable):
		c.warnOf("lost state will go unnoticed", errcode.Flatten(err))
	}
}

// latestSinkState returns the state that the sink would publish with, or nil.
func (c *sinkCheck) latestSinkState(ctx context.Context) (*bridge.State, error) {
	id := state.SinkID(c.Config.Name, c.sink.Name)
	record, err := state.NewRewind(c.Store, id).Load(ctx, id) // an active rewind has the newer state
	if errors.Is(err, meta.ErrNotFound) {
		record, err = c.Store.Load(ctx, id)
	}
	if errors.Is(err, meta.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return bridge.ParseState(record.Cursor.State)
}
