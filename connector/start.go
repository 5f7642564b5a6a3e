package connector

import (
	"context"

	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/event"
)

// Start resolves the key start to a transaction end. The ordinal is 0, or above
// those of earlier snapshots. Start retries while the source is unreachable and
// reports that in Status. It returns a *[StopError] or the error of ctx.
func (c *Connector) Start(ctx context.Context) (event.Cursor, error) {
	at, err := position.ParseStart(c.opt.start())
	if err != nil {
		return event.Cursor{}, err
	}
	slot := c.dumps.Slots.Take()
	defer c.dumps.Slots.Release(slot)
	pos, err := c.resolveWithRetries(ctx, at, c.dumps.Identity(slot))
	if err != nil {
		return event.Cursor{}, err
	}
	if err := c.protectExistingCopies(ctx); err != nil {
		return event.Cursor{}, err
	}
	if at.IsLatest() {
		pos = c.initHistory(ctx, c.dumps.Identity(slot), pos)
		if err := ctx.Err(); err != nil {
			return event.Cursor{}, err // a cursor must not be saved without its definitions
		}
	}
	pos, err = c.noteFirstStart(ctx, c.Fingerprint(ctx, pos))
	if err != nil {
		return event.Cursor{}, err
	}
	c.log.Info("start resolved", "start", c.opt.start(), "file", pos.File, "offset", pos.Offset, "gtids", pos.GTIDs.String())
	start := event.Cursor{Position: pos}
	if c.opt.Snapshots != nil { // start above the ordinals of leftover chunks
		if start.Ordinal, err = c.opt.Snapshots.Floor(ctx); err != nil {
			return event.Cursor{}, c.diag.StopOf(err)
		}
	}
	return start, nil
}

// Recount discards snapshot chunks whose ordinals are obsolete because Tables
// or AllVersions changed. Their rows are read again. No Connector may still be
// reading with the old options.
func (c *Connector) Recount(ctx context.Context) error {
	if c.opt.Snapshots == nil {
		return nil
	}
	return c.diag.StopOf(c.opt.Snapshots.Recount(ctx, c.numbering()))
}

// Earliest returns the oldest position in the binlog. It retries like Start.
func (c *Connector) Earliest(ctx context.Context) (event.Position, error) {
	return c.resolveWithRetries(ctx, position.Earliest(), dump.Identity{}) // needs no dump connection
}

// End returns the current end of the binlog. It retries like Start.
func (c *Connector) End(ctx context.Context) (event.Position, error) {
	return c.resolveWithRetries(ctx, position.Latest(), dump.Identity{}) // needs no dump connection
}

func (c *Connector) resolveWithRetries(ctx context.Context, at position.Start, id dump.Identity) (pos event.Position, err error) {
	err = c.withRetries(ctx, func() error {
		pos, err = c.resolve(ctx, at, id)
		return err
	})
	if err != nil {
		return event.Position{}, err
	}
	return pos, nil
}

// resolve makes one attempt to find the binlog position for at.
func (c *Connector) resolve(ctx context.Context, at position.Start, id dump.Identity) (event.Position, error) {
	s, sv, err := c.servers.Connect(ctx)
	if err != nil {
		return event.Position{}, err
	}
	defer s.Close()
	return c.positions.On(s, sv).Resolver(id).Resolve(ctx, at)
}
