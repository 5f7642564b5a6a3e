package connector

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// CheckPosition reports whether reading can resume from pos. err is the
// *[StopError] that [Connector.Read] would return, or another error if the
// check itself failed. known is false if no source is usable; [Connector.Check]
// reports why. CheckPosition does not retry and does not disturb a reader.
func (c *Connector) CheckPosition(ctx context.Context, pos event.Position) (known bool, err error) {
	s, sv, err := c.connectFor(ctx, pos)
	if err != nil {
		return false, nil
	}
	defer s.Close()
	err = c.checkPositionAt(ctx, s, sv, pos)
	if isLost(err) && c.findServerWith(ctx, pos, s) != (choice{}) {
		return true, nil
	}
	return true, err
}

// checkPositionAt checks a position on one server.
func (c *Connector) checkPositionAt(ctx context.Context, s *source.Session, sv *source.Server, pos event.Position) error {
	r := &reader{c: c, last: pos, decided: true}
	r.last.GTIDs = pos.GTIDs.Clone()
	err := r.checkServer(ctx, s, sv)
	if _, translatable := errors.AsType[*movedError](err); translatable {
		return nil
	}
	if err != nil || !sv.MariaDB || pos.GTIDs.IsEmpty() {
		return c.diag.classify(err)
	}
	// MariaDB validates a GTID position only when a dump starts.
	slot := c.slots.take()
	defer c.slots.release(slot)
	return c.diag.classify(c.probeDump(ctx, s.Address, sv, c.identity(checkSlot+slot), pos))
}

// CheckCursor is [Connector.CheckPosition] for a saved cursor. It also verifies
// that Options.Snapshots still has the chunks after the cursor.
func (c *Connector) CheckCursor(ctx context.Context, cursor event.Cursor) (known bool, err error) {
	r := &reader{c: c, last: cursor.Position, ordinal: cursor.Ordinal}
	if err := r.loadSnapshots(ctx); err != nil {
		return true, err
	}
	return c.CheckPosition(ctx, cursor.Position)
}

// CheckStart resolves Options.Start once and checks the resulting position like
// [Connector.CheckPosition].
func (c *Connector) CheckStart(ctx context.Context) (pos event.Position, known bool, err error) {
	at, err := parseStart(c.opt.Start)
	if err != nil {
		return pos, true, err
	}
	s, _, err := c.connect(ctx)
	if err != nil {
		return pos, false, nil
	}
	s.Close()
	slot := c.slots.take()
	defer c.slots.release(slot)
	if pos, err = c.resolve(ctx, at, c.identity(checkSlot+slot)); err != nil {
		return pos, true, c.diag.classify(err)
	}
	known, err = c.CheckPosition(ctx, pos)
	return pos, known, err
}

// CheckState verifies that Options.History and Options.Snapshots, including all
// pending chunks, are readable. It saves nothing and does not connect.
func (c *Connector) CheckState(ctx context.Context) error {
	err := c.diag.stopOf(c.opt.History.Load(ctx))
	if c.opt.Snapshots != nil {
		err = errors.Join(err, c.diag.stopOf(c.opt.Snapshots.Verify(ctx)))
	}
	return err
}
