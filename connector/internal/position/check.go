package position

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Check verifies that a stream can start at pos, and then leaves pos as after [Binlog.Forgive].
// passed is as for [Binlog.CheckReset].
func (b *Binlog) Check(ctx context.Context, pos *event.Position) (passed bool, err error) {
	DropStaleFingerprint(pos)
	here := *pos
	if err := b.Forgive(ctx, &here); err != nil {
		return false, err
	}
	passed, err = b.check(ctx, &here)
	if err == nil {
		*pos = here
	}
	return passed, err
}

func (b *Binlog) check(ctx context.Context, pos *event.Position) (passed bool, err error) {
	if pos.GTIDs.IsEmpty() {
		return false, b.checkFile(ctx, pos)
	}
	if pos.GTIDs.IsMariaDB() != b.sv.MariaDB {
		return false, b.Diag.Fatal(errcode.SourcePositionLost, "position "+pos.GTIDs.String()+" is for a different server flavor", "correct source.address", nil)
	}
	if b.sv.MariaDB {
		return b.checkMariaDB(ctx, pos)
	}
	if !b.sv.GTIDs {
		// Without any, it is another server, or MySQL 5.6, which then cannot prove the position.
		if executed, err := b.s.GTIDVariable(ctx, "gtid_executed"); err != nil {
			return false, err
		} else if executed.IsEmpty() {
			return false, b.Diag.Fatal(errcode.SourceGTIDModeChanged, "the position is a GTID set, but gtid_mode is "+b.sv.Vars["gtid_mode"]+" on the source",
				"enable GTIDs (binlogmq check lists the steps)", nil)
		}
	}
	lost, err := b.CheckUnlogged(ctx, pos.GTIDs)
	if err != nil {
		return false, err
	}
	if !lost.IsEmpty() {
		// A replica reports transactions that it never logged as purged.
		if replica, err := b.s.Replication(ctx, b.sv); err == nil && len(replica.For(b.captured()).Channels) > 0 && !b.sv.LogsReplicaUpdates() {
			return false, b.Diag.Gone(event.ErrPurged, "the source is a replica with "+b.sv.ReplicaUpdatesVariable()+"=OFF and its binlog lacks "+lost.String(), b.sv.ReplicaUpdatesRemedy(), nil)
		}
		if err := b.checkErrantPurge(ctx, pos); err != nil {
			return false, &gapError{err, lost}
		}
		return false, &gapError{b.Diag.Purged("the source has purged transactions that have not been read yet: "+lost.String(), nil), lost}
	}
	if _, err := b.CheckReset(ctx, pos); err != nil {
		return false, err
	}
	if err := b.checkLogged(ctx, pos); err != nil {
		return false, err
	}
	return false, b.CheckGTID(ctx, pos)
}

// CanResume is like [Binlog.Check] for a caller that starts no stream. It also accepts a
// position that must be translated first.
func (b *Binlog) CanResume(ctx context.Context, pos event.Position) error {
	_, err := b.Check(ctx, &pos)
	if _, translatable := errors.AsType[*movedError](err); translatable {
		return nil
	}
	if err == nil {
		err = b.CheckDump(ctx, pos)
	}
	if err == nil {
		_, err = b.Request(ctx, pos, false)
	}
	return b.Diag.Classify(err)
}

// CheckDump completes [Binlog.Check] on MariaDB, which validates a GTID position only when
// a dump starts.
func (b *Binlog) CheckDump(ctx context.Context, pos event.Position) error {
	if !b.sv.MariaDB || pos.GTIDs.IsEmpty() {
		return nil
	}
	slot := b.Dumps.Slots.Take()
	defer b.Dumps.Slots.Release(slot)
	return b.Diag.Classify(b.Dumps.Probe(ctx, b.s.Address, b.sv, b.Dumps.Identity(dump.CheckSlot+slot), pos))
}

// CheckReset verifies that the server has not reset its binlog. After a reset
// it reuses GTIDs, so the saved set may exist but denote other transactions.
//
// The check uses the fingerprint, and for older positions the file and offset on the
// same server: a transaction must end there, and all earlier ones must be done. Later ones may
// also be done, through a previously read server. A binlog that cannot be
// inspected proves nothing. On MariaDB, passed reports that the check ran and
// that all visible transactions before the position are done.
func (b *Binlog) CheckReset(ctx context.Context, pos *event.Position) (passed bool, err error) {
	if pos.ServerUUID != b.sv.UUID || pos.File == "" || strings.ContainsAny(pos.File, `'\`) {
		return false, nil
	}
	reset := func(what string) (bool, error) {
		return false, b.Diag.Gone(event.ErrNoPosition, fmt.Sprintf("the binlog differs from the one that was read up to %s:%d: %s", pos.File, pos.Offset, what),
			remedy.Reset, nil)
	}
	files, err := b.s.Binlogs(ctx)
	if err != nil || len(files) == 0 {
		return false, err
	}
	size := source.SizeOf(files, pos.File)
	switch last := files[len(files)-1].Name; {
	case event.FileNumber(pos.File) > event.FileNumber(last):
		return reset("its last file is " + last)
	case size == 0: // purged since, and nothing in it is needed
		if follows, err := b.follows(ctx, pos, files[0].Name); err != nil || follows {
			return false, err
		}
		return reset("its first file is " + files[0].Name + ", but the published transactions were not purged")
	case pos.Offset > size:
		return reset(fmt.Sprintf("the file has %d bytes", size))
	}
	proven, difference, err := b.compareFiles(ctx, pos, files)
	if err != nil || proven && !b.sv.MariaDB && pos.Fingerprint.Created != 0 {
		return false, err
	}
	if difference != "" {
		return reset(difference)
	}
	// The server reads the file, which can time out and break the session.
	own, err := b.Dialer.Same(ctx, b.s.Address, b.sv)
	if err != nil {
		return false, err
	}
	defer own.Close()
	if b.sv.MariaDB && !pos.GTIDs.IsEmpty() {
		at, err := b.Dumps.MariaGTIDs(ctx, own, b.sv, pos.File, pos.Offset)
		if err != nil && source.ErrorCode(err) == 0 {
			return false, err
		}
		if err == nil && pos.GTIDs.Behind(at) {
			return reset("its GTID state there is " + at.ConnectState() + ", expected " + pos.GTIDs.ConnectState())
		}
		passed = err == nil && !at.IsEmpty() && pos.GTIDs.ContainsSet(at)
	}
	r, err := own.QueryBinlog(ctx, fmt.Sprintf("SHOW BINLOG EVENTS IN '%s' FROM %d LIMIT 1", pos.File, pos.Offset))
	if source.ErrorCode(err) == mysql.ER_ERROR_WHEN_EXECUTING_COMMAND {
		// It is the error of a file that has been purged meanwhile, too.
		if files, err = own.Binlogs(ctx); err != nil || source.SizeOf(files, pos.File) == 0 {
			return false, err
		}
		return reset("no event begins there")
	}
	if err != nil && source.ErrorCode(err) == 0 && !proven { // nothing else has checked the position
		return false, err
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
func (b *Binlog) follows(ctx context.Context, pos *event.Position, first string) (bool, error) {
	if pos.GTIDs.IsEmpty() {
		return true, nil
	}
	if !b.sv.MariaDB {
		purged, err := b.s.GTIDVariable(ctx, "gtid_purged")
		return err != nil || !purged.Intersect(pos.GTIDs).IsEmpty(), err
	}
	before, err := b.s.MariaGTIDs(ctx, first, 4)
	if err != nil {
		return false, err
	}
	if !before.IsEmpty() {
		return !before.Behind(pos.GTIDs), nil
	}
	files, err := b.s.Binlogs(ctx) // it also does not report a file purged in the meantime
	return err != nil || len(files) == 0 || files[0].Name != first, err
}

// Holds reports whether the server's binlog is unchanged and contains a
// position seen earlier, either in it or (by GTID) on another server.
func (b *Binlog) Holds(ctx context.Context, pos *event.Position) (bool, error) {
	if DropStaleFingerprint(pos); !pos.GTIDs.IsEmpty() {
		if pos.GTIDs.IsMariaDB() != b.sv.MariaDB {
			return false, nil
		}
		if err := b.checkLogged(ctx, pos); IsLost(err) {
			return false, nil
		} else if err != nil {
			return false, err
		}
	}
	if pos.ServerUUID == b.sv.UUID && pos.File != "" {
		end, err := b.reportedEnd(ctx)
		if err != nil {
			return false, err
		}
		end.GTIDs = event.GTIDSet{}
		if !end.Reached(&event.Position{File: pos.File, Offset: pos.Offset, ServerUUID: pos.ServerUUID}) {
			return false, nil
		}
	}
	_, err := b.CheckReset(ctx, pos)
	if errors.Is(err, event.ErrNoPosition) {
		return false, nil
	}
	return err == nil, err
}

// CheckUnlogged fails if the server has transactions that are neither in read nor were
// ever in its binlog. A loaded dump adds such transactions to gtid_purged. lost also
// has the unread transactions of purged files.
func (b *Binlog) CheckUnlogged(ctx context.Context, read event.GTIDSet) (lost event.GTIDSet, err error) {
	if b.sv.MariaDB {
		return lost, nil
	}
	purged, err := b.s.GTIDVariable(ctx, "gtid_purged")
	if lost = purged.Subtract(read); err != nil || lost.IsEmpty() {
		return lost, err
	}
	if !b.sv.LogsReplicaUpdates() { // such a replica reports all that it applies as purged
		if replica, err := b.s.Replication(ctx, b.sv); err != nil || len(replica.For(b.captured()).Channels) > 0 {
			return lost, err
		}
	}
	files, err := b.s.Binlogs(ctx)
	if len(files) == 0 {
		if source.Denied(err) {
			err = nil
		}
		return lost, err
	}
	first, err := b.readHeader(ctx, files[0].Name)
	if err != nil {
		return lost, withoutServerError(err)
	}
	if unlogged := lost.Subtract(first.Before); !unlogged.IsEmpty() {
		return lost, &gapError{diagnose.WithClass(b.Diag.Fatal(errcode.SourceUnloggedTransactions,
			"the source has transactions that were never in its binlog, probably from a restored dump or a clone: "+unlogged.String(),
			"plan for a snapshot, because its rows and table definitions may have changed", nil), event.ErrUnlogged), unlogged}
	}
	return lost, nil
}

// checkFile checks a position by file and offset.
func (b *Binlog) checkFile(ctx context.Context, pos *event.Position) error {
	if pos.File == "" {
		return b.Diag.Fatal(errcode.SourceInvalidPosition, "the position is empty", "restore the saved position from a backup", nil)
	}
	if pos.ServerUUID != "" && !b.sv.WasNamed(pos.ServerUUID) {
		if _, _, err := b.Translate(ctx, &event.Cursor{Position: *pos}); err != nil {
			return err
		}
		// Its ordinals do not hold there, so the cursors must be moved first.
		return &movedError{b.Diag.Gone(event.ErrNoPosition, fmt.Sprintf("the source is now server %s, which has the position %s:%d at another offset", b.sv.UUID, pos.File, pos.Offset),
			"none is needed: `binlogmq run` translates its saved positions", nil)}
	}
	files, err := b.s.Binlogs(ctx)
	if err != nil {
		return err
	}
	switch i := slices.IndexFunc(files, func(f source.BinlogFile) bool { return f.Name == pos.File }); {
	case i < 0 && len(files) > 0 && event.FileNumber(pos.File) > event.FileNumber(files[len(files)-1].Name):
		return b.Diag.Gone(event.ErrNoPosition, fmt.Sprintf("the source does not have binlog file %s: its last one is %s", pos.File, files[len(files)-1].Name), remedy.Reset, nil)
	case i < 0:
		return b.Diag.Purged("the source has purged binlog file "+pos.File, nil)
	case pos.Offset > files[i].Size:
		return b.Diag.Gone(event.ErrNoPosition, fmt.Sprintf("the position %s:%d is beyond the end of that file (%d)", pos.File, pos.Offset, files[i].Size),
			remedy.Reset, nil)
	}
	_, err = b.CheckReset(ctx, pos)
	return err
}
