package connector

import (
	"context"
	"errors"
	"slices"
	"time"
	"uuid"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
)

// roleInterval is how long the answer holds whether a server is a replica.
const roleInterval = 250 * time.Millisecond

// wroteAsReplica returns binlog.Options.Harmless. A primary may write to other tables all the time,
// so its rows cause no further question unless the watcher sees it become a replica.
func (r *reader) wroteAsReplica(ctx context.Context, look *schemaSource) func(*event.Txn, bool) (bool, error) {
	own, err := uuid.Parse(look.sv.UUID)
	if err != nil || !look.sv.HasMySQLGTIDs() {
		return nil
	}
	var replica bool
	var asked time.Time
	connected := time.Now().UnixMicro()
	return func(t *event.Txn, statement bool) (bool, error) {
		if t.GTID.SID != own {
			return false, nil
		}
		doubtful := replica || statement || asked.IsZero() || r.c.watcher.SeesReplica()
		if doubtful && time.Since(asked) >= roleInterval {
			asked = time.Now()
			err := look.cat.WithSession(func(s *source.SQLSession) (err error) {
				replica, err = r.c.positions.On(s, look.sv).IsReplica(ctx)
				return err
			})
			if err != nil {
				return false, err
			}
		}
		inBacklog := t.Time < connected
		return replica && !(inBacklog && r.followsPrimary(look.sv, own)), nil
	}
}

// followsPrimary is [position.LastFromPrimary] for the last transaction that was emitted.
func (r *reader) followsPrimary(sv *source.Server, own [16]byte) bool {
	for _, e := range slices.Backward(r.batch) {
		if e.Kind == event.End && e.Txn.Snapshot == nil {
			return e.Txn.GTID.SID == own && !e.Txn.Evidence.Harmless
		}
	}
	return position.LastFromPrimary(&r.last.Fingerprint, sv)
}

// noteFirstStart forgives the transactions that a replica wrote by itself before the start.
func (c *Connector) noteFirstStart(ctx context.Context, start event.Position) (pos event.Position, err error) {
	if start.ByFile || start.GTIDs.IsMariaDB() {
		return start, nil
	}
	err = c.withServer(ctx, start, func(s *source.SQLSession, sv *source.Server) error {
		pos = start
		return c.positions.On(s, sv).NoteFirstStart(ctx, &pos)
	})
	return pos, err
}

// reportUnread records drift if a move omits unread errant transactions. A snapshot may have
// published the rows that they changed (I17).
func (c *Connector) reportUnread(ctx context.Context, saved, moved *event.Position) error {
	errant := moved.Fingerprint.Errant.Copy()
	omitted := saved.GTIDs.Intersect(errant.Unread).Subtract(moved.GTIDs)
	if omitted.IsEmpty() || c.opt.Drift == nil || c.opt.Snapshots == nil {
		return nil
	}
	current := c.servers.Selector.OrSaved(ctx, event.Position{}).Fingerprint.Errant.Copy()
	search := "unread " + saved.GTIDs.String()
	if current.Omitted.ContainsSet(omitted) || c.errantSearches.Has(search) { // an earlier move has reported it to all sinks
		return nil
	}
	err := c.opt.Snapshots.Load(ctx)
	if err == nil {
		c.opt.Drift.Record(event.Drift{
			Cause: event.DriftSkipped, Detail: "snapshots may have rows from the former source server's own transactions " + omitted.String(),
			Clients: c.opt.Snapshots.Recipients(),
		})
		err = c.opt.Drift.Save(ctx)
	}
	if err != nil {
		return &stateError{c.diag.StopOf(err)}
	}
	c.errantSearches.Add(search)
	return nil
}

// reportErrant records drift if a new server has changed captured rows by itself before a cursor
// with GTIDs. It returns only errors that a retry can end, because it must not stop a failover.
func (c *Connector) reportErrant(ctx context.Context, s *source.SQLSession, sv *source.Server, cursor *event.Cursor) error {
	pos := &cursor.Position
	if c.opt.Drift == nil || pos.GTIDs.IsEmpty() || pos.ServerUUID == "" || sv.WasNamed(pos.ServerUUID) {
		return nil
	}
	search := sv.UUID + " " + pos.GTIDs.String() + " " + cursor.Open.String()
	if c.errantSearches.Has(search) {
		return nil
	}
	errant, err := c.positions.On(s, sv).FindErrant(ctx, cursor, func(st *event.Statement) bool {
		// The schema history finds the altered tables.
		return slices.ContainsFunc(statementDrift(st, c.opt.tables(sv)), func(d event.Drift) bool { return d.Cause != event.DriftAlter })
	})
	err = c.recordErrant(ctx, errant, err)
	if err != nil {
		return err
	}
	c.errantSearches.Add(search)
	return nil
}

// recordErrant saves the outcome of a search. A search reads the binlog only if the server has unread
// transactions of its own, so one that cannot finish leaves drift too.
func (c *Connector) recordErrant(ctx context.Context, errant event.GTID, failure error) error {
	const advice = "for sinks without auto_repair, run: binlogmq verify"
	var detail string
	unreadable := errors.As(failure, new(*binlog.ServerError)) || errors.Is(failure, binlog.ErrMalformed)
	switch {
	case unreadable, IsStop(c.diag.Classify(failure)):
		c.log.Warn("cannot search the new source server for its own changes", "error", failure, "hint", advice)
		detail = "the new source server's own transactions, which could not be read"
	case failure != nil, errant.IsZero():
		return failure
	default:
		logonce.Warn(c.log, "the new source server changed captured rows before the switchover", "gtid", errant.String(),
			"hint", "such changes are published late or never; "+advice)
		detail = "the new source server's own changes, such as " + errant.String()
	}
	c.opt.Drift.Record(event.Drift{Cause: event.DriftSkipped, Detail: detail})
	if err := c.opt.Drift.Save(ctx); err != nil {
		return &stateError{c.diag.StopOf(err)}
	}
	return nil
}
