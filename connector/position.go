package connector

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// Fingerprint returns pos with its fingerprint, as far as the source provides it now. If pos follows
// a transaction without a GTID, the result has suspended GTIDs, as the position of a reader would.
func (c *Connector) Fingerprint(ctx context.Context, pos event.Position) event.Position {
	s, sv, err := c.servers.Connect(ctx)
	if err == nil {
		defer s.Close()
		binlog := c.positions.On(s, sv)
		unchecked := binlog.SuspendIfAnonymous(ctx, &pos)
		pos.Fingerprint, err = binlog.Fingerprint(ctx, &pos)
		err = errors.Join(unchecked, err)
	}
	if err != nil && ctx.Err() == nil {
		c.log.Debug("cannot read the fingerprint of a position", "error", err)
	}
	return pos
}

// Keeps reports whether the binlog still includes a position that was read
// earlier. It does not after a reset, a restore, a truncation, or a failover that lost
// transactions.
func (c *Connector) Keeps(ctx context.Context, pos event.Position) (held bool, err error) {
	s, sv, err := c.servers.Connect(ctx)
	if err != nil {
		return false, err
	}
	defer s.Close()
	binlog := c.positions.On(s, sv)
	if err := binlog.Forgive(ctx, &pos); err != nil {
		return false, err
	}
	if !pos.GTIDs.IsEmpty() {
		if _, err := binlog.CheckUnlogged(ctx, pos.GTIDs); errors.Is(err, event.ErrUnlogged) {
			return false, nil
		}
	}
	return binlog.Holds(ctx, &pos)
}

// Holds waits until the source has executed set, which can take a moment on a
// promoted replica. It retries like Start, and returns a *[StopError] if
// transactions stay missing.
func (c *Connector) Holds(ctx context.Context, set event.GTIDSet) error {
	wait := c.servers.Patience(false)
	pos := event.Position{GTIDs: set}
	return c.withServer(ctx, pos, func(s *source.SQLSession, sv *source.Server) error {
		if set.IsMariaDB() != sv.MariaDB {
			return c.diag.Gone(event.ErrNoPosition, "the position "+set.String()+" is for a different server flavor", "correct source.address", nil)
		}
		binlog := c.positions.On(s, sv)
		return wait.Judge(ctx, s, sv, &pos, binlog.CheckExecuted(ctx, set))
	})
}

// FindPosition makes a listed server from which pos can be read the current one. It waits
// while a server may yet provide it, and returns a *[StopError] once it is lost.
func (c *Connector) FindPosition(ctx context.Context, pos event.Position) error {
	wait := c.servers.Patience(false)
	return c.withServer(ctx, pos, func(s *source.SQLSession, sv *source.Server) error {
		return wait.Judge(ctx, s, sv, &pos, c.positions.On(s, sv).CanResume(ctx, pos))
	})
}

// Translate proves that the source has the history of a cursor that was saved on
// another server. It returns the position from which the source continues that
// history. With GTIDs, that has only the errant transactions that the server has, and
// Options.Drift gets what either server has changed by itself.
// It retries like [Connector.Holds].
func (c *Connector) Translate(ctx context.Context, cursor event.Cursor) (pos event.Position, err error) {
	wait := c.servers.Patience(false)
	position.DropStaleFingerprint(&cursor.Position)
	err = c.withServer(ctx, cursor.Position, func(s *source.SQLSession, sv *source.Server) (err error) {
		binlog := c.positions.On(s, sv)
		if pos = cursor.Position; !pos.GTIDs.IsEmpty() {
			err = c.moveGTIDs(ctx, binlog, &pos)
		} else {
			pos, _, err = binlog.Translate(ctx, &cursor)
		}
		if err == nil {
			moved := cursor
			moved.Position = pos
			err = c.reportErrant(ctx, s, sv, &moved)
		}
		return wait.Judge(ctx, s, sv, &cursor.Position, err)
	})
	return pos, err
}

// moveGTIDs is [Connector.Translate] for a position with GTIDs.
func (c *Connector) moveGTIDs(ctx context.Context, binlog *position.Binlog, pos *event.Position) error {
	saved := *pos
	if err := binlog.Forgive(ctx, pos); err != nil {
		return err
	}
	if err := binlog.CheckGTID(ctx, pos); err != nil {
		return err
	}
	return c.reportUnread(ctx, &saved, pos)
}

// AcceptLocalChanges lets [Connector.Translate] pass the changes that a new server made by itself
// before a cursor without GTIDs. They will never be read. It saves their renames and copies in
// Options.History, and returns the position to give the cursor. It does not retry.
func (c *Connector) AcceptLocalChanges(ctx context.Context, cursor event.Cursor) (event.Position, error) {
	if !cursor.Position.GTIDs.IsEmpty() {
		return cursor.Position, nil
	}
	s, sv, err := c.servers.ConnectFor(ctx, cursor.Position)
	if err != nil {
		return cursor.Position, err
	}
	defer s.Close()
	position.DropStaleFingerprint(&cursor.Position)
	pos, err := c.positions.On(s, sv).AcceptLocalChanges(ctx, cursor)
	return pos, c.diag.Classify(err)
}

// Unchanged reports whether the binlog between two positions provably changes
// no rows of the matching tables. It reads only up to the first such change.
func (c *Connector) Unchanged(ctx context.Context, from, to event.Position, match func(schema, table string) bool) (_ bool, err error) {
	defer func() { err = c.diag.Classify(err) }()
	s, sv, err := c.servers.Connect(ctx)
	if err != nil {
		return false, err
	}
	s.Close()
	return c.positions.On(s, sv).Unchanged(ctx, from, to, match)
}

// ForeignPosition identifies a binlog event that another program, such as Canal, recorded
// as its position.
type ForeignPosition = position.ForeignPosition

// Locate returns the transaction boundary from which to resume at m: the end of
// m if it is a commit, otherwise the start of its transaction. It retries like
// Start, and returns a *[StopError] if the binlog has no such event.
func (c *Connector) Locate(ctx context.Context, m ForeignPosition) (pos event.Position, err error) {
	slot := c.dumps.Slots.Take()
	defer c.dumps.Slots.Release(slot)
	err = c.withServer(ctx, event.Position{}, func(s *source.SQLSession, sv *source.Server) (err error) {
		pos, err = c.positions.On(s, sv).Resolver(c.dumps.Identity(slot)).Locate(ctx, m)
		return err
	})
	if err != nil {
		return event.Position{}, err
	}
	return pos, nil
}

// Retention describes how long the source keeps the binlog after a position. A
// manual PURGE BINARY LOGS or a size limit can remove it sooner.
type Retention = position.Retention

// Retention asks the source once. It does not disturb a reader.
func (c *Connector) Retention(ctx context.Context, pos event.Position) (Retention, error) {
	s, sv, release, err := c.watcher.Borrow(ctx)
	if err != nil {
		return Retention{}, err
	}
	r, err := c.positions.On(s, sv).Retention(ctx, pos)
	release(err)
	return r, err
}
