package connector

import (
	"context"

	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
)

// checkServer verifies that the position is valid on this server.
func (r *reader) checkServer(ctx context.Context, s *source.Session, sv *source.Server) (err error) {
	if r.passed, err = r.c.positions.On(s, sv).Check(ctx, &r.last); err != nil || !r.last.GTIDs.IsEmpty() {
		return err
	}
	return r.decideOnGTIDs(ctx, s, sv)
}

// decideOnGTIDs decides whether GTIDs can be used after a position that has none.
func (r *reader) decideOnGTIDs(ctx context.Context, s *source.Session, sv *source.Server) error {
	c, pos := r.c, &r.last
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

func (r *reader) stayByFile(before event.GTIDSet) {
	logonce.Warn(r.c.log, "saved position has no GTIDs; using file and offset",
		"hint", "to use GTIDs, "+remedy.ResumeByFile, "gtids", before.String())
}
