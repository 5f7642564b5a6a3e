package connector

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// checkServer verifies that the position is valid on this server.
func (r *reader) checkServer(ctx context.Context, s *source.Session, sv *source.Server) error {
	c, check := r.c, &positionChecker{r.c, s, sv}
	pos := &r.last
	r.passed = false
	dropStaleFingerprint(pos)
	if pos.GTIDs.IsEmpty() {
		return r.checkFile(ctx, s, sv)
	}
	if pos.GTIDs.IsMariaDB() != sv.MariaDB {
		return c.diag.fatal(errcode.SourcePositionLost, "position "+pos.GTIDs.String()+" is for a different server flavor", "correct source.address", nil)
	}
	if sv.MariaDB {
		err := check.checkGTID(ctx, pos)
		if err == nil && pos.ServerUUID != "" && !sv.WasNamed(pos.ServerUUID) {
			err = check.checkExecuted(ctx, pos.GTIDs)
		}
		if err != nil {
			return err
		}
		r.passed, err = check.checkReset(ctx, pos) // the dump thread looks for each domain's transaction in strict mode
		return err
	}
	if !sv.GTIDs {
		return c.diag.fatal(errcode.SourceGTIDModeChanged, "the position is a GTID set, but gtid_mode is "+sv.Vars["gtid_mode"]+" on the source",
			"enable GTIDs (binlogmq check lists the steps), or "+resumeByFile, nil)
	}
	lost, err := check.checkUnlogged(ctx, pos.GTIDs)
	if err != nil {
		return err
	}
	if !lost.IsEmpty() {
		// A replica reports transactions that it never logged as purged.
		if replica, err := s.Replication(ctx, sv); err == nil && len(replica.For(c.tables(sv)).Channels) > 0 && !sv.LogsReplicaUpdates() {
			return c.diag.gone(event.ErrPurged, "the source is a replica with "+sv.ReplicaUpdatesVariable()+"=OFF and its binlog lacks "+lost.String(), sv.ReplicaUpdatesRemedy()+"; "+verifyAndMove, nil)
		}
		return c.diag.purged("the source has purged transactions that have not been read yet: "+lost.String(), nil)
	}
	if _, err := check.checkReset(ctx, pos); err != nil {
		return err
	}
	if err := check.checkExecuted(ctx, pos.GTIDs); err != nil {
		return err
	}
	return check.checkGTID(ctx, pos)
}

// positionChecker decides whether saved positions are valid on one server.
type positionChecker struct {
	c  *Connector
	s  *source.Session
	sv *source.Server
}

// checkExecuted fails if the server lacks published transactions.
func (p *positionChecker) checkExecuted(ctx context.Context, set event.GTIDSet) error {
	has, part, err := p.s.ExecutedGTIDs(ctx, p.sv, set)
	if missing := part.Subtract(has); err == nil && !missing.IsEmpty() {
		return &behindError{p.c.diag.gone(event.ErrNoPosition, "the source lacks transactions that have been published: "+missing.String(), resetRemedy, nil)}
	}
	return err
}

const (
	// resumeByFile loses nothing, so it needs no repair.
	resumeByFile  = "stop binlogmq and run `binlogmq cursor set --at FILE:OFFSET` with the file and offset that `binlogmq cursor show` prints"
	verifyAndMove = "stop binlogmq, run `binlogmq cursor set --at latest`, then " + remedy.Repair + " (on_lost_position can automate this)"
	resetRemedy   = "the binlog was reset, restored from a backup, lost its end, or belongs to another server; correct source.address, or " + verifyAndMove
)

// checkReset verifies that the server has not reset its binlog. After a reset
// it reuses GTIDs, so the saved set may exist but denote other transactions.
//
// The check uses the fingerprint, and for older positions the file and offset on the
// same server: a transaction must end there, and all earlier ones must be done. Later ones may
// also be done, through a previously read server. A binlog that cannot be
// inspected proves nothing. On MariaDB, passed reports that the check ran and
// that all visible transactions before the position are done.
func (p *positionChecker) checkReset(ctx context.Context, pos *event.Position) (passed bool, err error) {
	if pos.ServerUUID != p.sv.UUID || pos.File == "" || strings.ContainsAny(pos.File, `'\`) {
		return false, nil
	}
	reset := func(what string) (bool, error) {
		return false, p.c.diag.gone(event.ErrNoPosition, fmt.Sprintf("the binlog differs from the one that was read up to %s:%d: %s", pos.File, pos.Offset, what),
			resetRemedy, nil)
	}
	files, err := p.s.Binlogs(ctx)
	if err != nil || len(files) == 0 {
		return false, err
	}
	size := source.SizeOf(files, pos.File)
	switch last := files[len(files)-1].Name; {
	case event.FileNumber(pos.File) > event.FileNumber(last):
		return reset("its last file is " + last)
	case size == 0: // purged since, and nothing in it is needed
		if follows, err := p.follows(ctx, pos, files[0].Name); err != nil || follows {
			return false, err
		}
		return reset("its first file is " + files[0].Name + ", but the published transactions were not purged")
	case pos.Offset > size:
		return reset(fmt.Sprintf("the file has %d bytes", size))
	}
	proven, difference, err := p.compareFiles(ctx, pos, files)
	if err != nil || proven && !p.sv.MariaDB && pos.Fingerprint.Created != 0 {
		return false, err
	}
	if difference != "" {
		return reset(difference)
	}
	// The server reads the file, which can time out and break the session.
	own, err := p.c.dialSame(ctx, p.s.Address, p.sv)
	if err != nil {
		return false, err
	}
	defer own.Close()
	if p.sv.MariaDB && !pos.GTIDs.IsEmpty() {
		at, err := own.MariaGTIDs(ctx, pos.File, pos.Offset)
		if err == nil && pos.GTIDs.Behind(at) {
			return reset("its GTID state there is " + at.ConnectState() + ", expected " + pos.GTIDs.ConnectState())
		}
		passed = err == nil && !at.IsEmpty() && pos.GTIDs.ContainsSet(at)
	}
	r, err := own.Query(ctx, fmt.Sprintf("SHOW BINLOG EVENTS IN '%s' FROM %d LIMIT 1", pos.File, pos.Offset))
	if source.ErrorCode(err) == mysql.ER_ERROR_WHEN_EXECUTING_COMMAND {
		// It is the error of a file that has been purged meanwhile, too.
		if files, err = own.Binlogs(ctx); err != nil || source.SizeOf(files, pos.File) == 0 {
			return false, err
		}
		return reset("no event begins there")
	}
	if err != nil || r.Rows() == 0 {
		return passed, ctx.Err()
	}
	if at, err := strconv.ParseUint(r.Named(0, "Pos"), 10, 64); err == nil && at != pos.Offset { // near the start of a file MySQL shows the next event
		return reset("no event begins there")
	}
	switch kind, _, _ := strings.Cut(r.Named(0, "Event_type"), "_rows"); kind {
	case "Query":
		if !pos.GTIDs.IsEmpty() || r.Named(0, "Info") == "COMMIT" { // else a transaction may begin so
			return reset("the position is inside a transaction")
		}
	case "Xid", "Annotate", "Table_map", "Write", "Update", "Delete":
		return reset("the position is inside a transaction")
	}
	return passed, nil
}

// follows reports whether the binlog starting at file first continues from a
// position in a purged file. If so, the transactions up to that position are
// purged too.
func (p *positionChecker) follows(ctx context.Context, pos *event.Position, first string) (bool, error) {
	if pos.GTIDs.IsEmpty() {
		return true, nil
	}
	if !p.sv.MariaDB {
		purged, err := p.s.GTIDVariable(ctx, "gtid_purged")
		return err != nil || !purged.Intersect(pos.GTIDs).IsEmpty(), err
	}
	before, err := p.s.MariaGTIDs(ctx, first, 4)
	if err != nil {
		return false, err
	}
	if !before.IsEmpty() {
		return !before.Behind(pos.GTIDs), nil
	}
	files, err := p.s.Binlogs(ctx) // it also does not report a file purged in the meantime
	return err != nil || len(files) == 0 || files[0].Name != first, err
}

// holds reports whether the server's binlog is unchanged and contains a
// position seen earlier, either in it or (by GTID) on another server.
func (p *positionChecker) holds(ctx context.Context, pos *event.Position) (bool, error) {
	if dropStaleFingerprint(pos); !pos.GTIDs.IsEmpty() {
		if pos.GTIDs.IsMariaDB() != p.sv.MariaDB {
			return false, nil
		}
		has, set, err := p.s.ExecutedGTIDs(ctx, p.sv, pos.GTIDs)
		if err != nil || !has.ContainsSet(set) {
			return false, err
		}
	}
	if pos.ServerUUID == p.sv.UUID && pos.File != "" {
		end, err := p.c.latest(ctx, p.s, p.sv)
		if err != nil {
			return false, err
		}
		end.GTIDs = event.GTIDSet{}
		if !end.Reached(&event.Position{File: pos.File, Offset: pos.Offset, ServerUUID: pos.ServerUUID}) {
			return false, nil
		}
	}
	_, err := p.checkReset(ctx, pos)
	if errors.Is(err, event.ErrNoPosition) {
		return false, nil
	}
	return err == nil, err
}

// Keeps reports whether the binlog still includes a position that was read
// earlier. It does not after a reset, a restore, a truncation, or a failover that lost
// transactions.
func (c *Connector) Keeps(ctx context.Context, pos event.Position) (held bool, err error) {
	s, sv, err := c.connect(ctx)
	if err != nil {
		return false, err
	}
	defer s.Close()
	check := &positionChecker{c, s, sv}
	if !pos.GTIDs.IsEmpty() {
		if _, err := check.checkUnlogged(ctx, pos.GTIDs); errors.Is(err, event.ErrUnlogged) {
			return false, nil
		}
	}
	return check.holds(ctx, &pos)
}

// Holds waits until the source has executed set, which can take a moment on a
// promoted replica. It retries like Start, and returns a *[StopError] if
// transactions stay missing.
func (c *Connector) Holds(ctx context.Context, set event.GTIDSet) error {
	var wait patience
	pos := event.Position{GTIDs: set}
	return c.withRetries(ctx, func() error {
		s, sv, err := c.connectFor(ctx, pos)
		if err != nil {
			return err
		}
		defer s.Close()
		if set.IsMariaDB() != sv.MariaDB {
			return c.diag.gone(event.ErrNoPosition, "the position "+set.String()+" is for a different server flavor", "correct source.address", nil)
		}
		check := &positionChecker{c, s, sv}
		return wait.judge(ctx, check, &pos, check.checkExecuted(ctx, set))
	})
}

// movedError means that a position without GTIDs continues on the new server, at the
// result of [Connector.Translate]. It matches event.ErrAnotherServer.
type movedError struct{ error }

func (e *movedError) Unwrap() []error { return []error{e.error, event.ErrAnotherServer} }

// checkFile checks a position by file and offset, and decides whether GTIDs
// can be used from here on.
func (r *reader) checkFile(ctx context.Context, s *source.Session, sv *source.Server) error {
	c := r.c
	pos := &r.last
	if pos.File == "" {
		return c.diag.fatal(errcode.SourceInvalidPosition, "the position is empty", remedy.Move("latest"), nil)
	}
	if pos.ServerUUID != "" && !sv.WasNamed(pos.ServerUUID) {
		check := &positionChecker{c, s, sv}
		if _, _, err := check.translate(ctx, &event.Cursor{Position: *pos}); err != nil {
			return err
		}
		// Its ordinals do not hold there, so the cursors must be moved first.
		return &movedError{c.diag.gone(event.ErrNoPosition, fmt.Sprintf("the source is now server %s, which has the position %s:%d at another offset", sv.UUID, pos.File, pos.Offset),
			"none is needed: binlogmq run translates its cursors", nil)}
	}
	files, err := s.Binlogs(ctx)
	if err != nil {
		return err
	}
	found := false
	for _, f := range files {
		if f.Name == pos.File {
			found = true
			if pos.Offset > f.Size {
				return c.diag.gone(event.ErrNoPosition, fmt.Sprintf("the position %s:%d is beyond the end of that file (%d)", pos.File, pos.Offset, f.Size),
					resetRemedy, nil)
			}
		}
	}
	if !found {
		if len(files) > 0 && event.FileNumber(pos.File) > event.FileNumber(files[len(files)-1].Name) {
			return c.diag.gone(event.ErrNoPosition, fmt.Sprintf("the source does not have binlog file %s: its last one is %s", pos.File, files[len(files)-1].Name), resetRemedy, nil)
		}
		return c.diag.purged("the source has purged binlog file "+pos.File, nil)
	}
	if _, err := (&positionChecker{c, s, sv}).checkReset(ctx, pos); err != nil {
		return err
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
	before, err := (&resolver{c, s, sv, r.id}).resolveFile(ctx, pos.File, pos.Offset)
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
	r.c.log.Warn("saved position has no GTIDs; using file and offset",
		"hint", "to use GTIDs, "+resumeByFile, "gtids", before.String())
}
