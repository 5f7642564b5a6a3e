package connector

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
)

// checkServer verifies that the position is valid on this server, and that the server will send
// all that follows it. Every connection of every reader passes here.
func (r *reader) checkServer(ctx context.Context, s *source.SQLSession, sv *source.Server) (err error) {
	binlog := r.c.positions.On(s, sv)
	// The next server may be the first one again, whose fingerprint only the original position has.
	if r.unforgiven != nil && r.unforgiven.Ordinal == r.ordinal {
		r.last = r.unforgiven.Position
	}
	saved := event.Cursor{Position: r.last, Ordinal: r.ordinal}
	r.unforgiven = &saved
	if r.passed, err = binlog.Check(ctx, &r.last); err == nil {
		r.request, err = binlog.Request(ctx, r.last, r.byOffset)
	}
	if err == nil {
		err = r.reportPurge(ctx, binlog, sv)
	}
	if err == nil {
		err = binlog.NoteDeletedDomains(ctx, &r.last)
	}
	if err == nil { // on an idle server, nothing makes the cursors move
		err = r.c.reportUnread(ctx, &saved.Position, &r.last)
	}
	if err == nil {
		err = r.c.reportErrant(ctx, s, sv, &event.Cursor{Position: r.last})
	}
	switch {
	case err != nil:
		return err
	case r.last.GTIDs.IsEmpty():
		return r.decideOnGTIDs(ctx, s, sv)
	case binlog.Failover: // otherwise the stream's own refusal is as good
		return binlog.CheckDump(ctx, r.last)
	}
	return nil
}

// recheckLoss makes a loss that a running stream has found temporary, so that the next
// connect asks all listed servers. It is final if that connect finds nothing wrong and the
// stream fails again at the same position.
func (r *reader) recheckLoss(err error, sv *source.Server) error {
	_, ofPut := errors.AsType[*putError](err)
	at := lossPoint{sv.UUID, r.ordinal}
	classified := r.c.diag.Classify(err)
	stop, permanent := errors.AsType[*StopError](classified)
	if ofPut || !permanent || !position.IsLost(classified) || !r.c.positions.Failover || r.lostAt == at {
		return err
	}
	r.lostAt = at
	return fmt.Errorf("%s; asking the other servers", stop.Problem)
}

// lossPoint is where a stream has failed.
type lossPoint struct {
	server  string
	ordinal int64
}

// decideOnGTIDs decides whether GTIDs can be used after a position that has none.
func (r *reader) decideOnGTIDs(ctx context.Context, s *source.SQLSession, sv *source.Server) error {
	c, pos := r.c, &r.last
	// I5: a stream that began with GTIDs is numbered alike in every gtid_mode.
	if began := pos.BeforeFirstGTID() && pos.Fingerprint.Last.IsZero(); pos.Suspended != nil || began && !sv.GTIDs {
		return nil
	}
	if !sv.GTIDs || r.decided {
		r.hideGTIDs = r.hideGTIDs || !sv.GTIDs
		return nil
	}
	if pos.ByFile { // I5: the heads of files have taken numbers
		r.decided, r.hideGTIDs = true, true
		r.stayByFile(event.GTIDSet{})
		return nil
	}
	// GTIDs are on but the position has none. That is right on a server that had executed none there; on any other
	// one a set that begins here would claim that nothing came before.
	before, err := c.positions.On(s, sv).Resolver(r.id).ResolveFile(ctx, pos.File, pos.Offset)
	if err != nil {
		return err
	}
	r.decided = true
	if r.hideGTIDs = !before.GTIDs.IsEmpty(); r.hideGTIDs {
		r.stayByFile(before.GTIDs)
	}
	return nil
}

// byFile reports whether the last delivered position has no GTIDs to compare.
func (r *reader) byFile() bool { return r.hideGTIDs || r.last.Suspended != nil }

func (r *reader) stayByFile(before event.GTIDSet) {
	logonce.Warn(r.c.log, "saved position has no GTIDs; using file and offset",
		"hint", "to use GTIDs, set the saved position to its own file and offset; see binlogmq cursor set --help", "gtids", before.String())
}
