package position

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// modeHistory is what a server shows about its gtid_mode since a position.
type modeHistory string

const (
	modeKept      modeHistory = "gtid_mode has not changed"
	modeSet       modeHistory = "gtid_mode has been set"
	modeLowered   modeHistory = "gtid_mode is not ON"
	modeRestarted modeHistory = "the source has restarted"
	modeUnknown   modeHistory = "the source does not show when gtid_mode was set"
)

// modeTimes selects the server's start in seconds, and the last SET in microseconds. It needs no privilege.
const modeTimes = `SELECT UNIX_TIMESTAMP() - CAST(s.VARIABLE_VALUE AS UNSIGNED), CAST(IFNULL(UNIX_TIMESTAMP(v.SET_TIME), 0) * 1000000 AS UNSIGNED)
	FROM performance_schema.global_status s, performance_schema.variables_info v WHERE s.VARIABLE_NAME = 'Uptime' AND v.VARIABLE_NAME = 'gtid_mode'`

// UnprovenPurge describes purged files after a position that may have had transactions without GTIDs.
type UnprovenPurge struct {
	Files  string // the same for each check of one purge
	Reason string
}

// CheckPurge looks for a GTID gap that [Binlog.Request] cannot see. The files of an idle server
// leave the same traces, so a result is no reason to stop.
func (b *Binlog) CheckPurge(ctx context.Context, pos event.Position) (*UnprovenPurge, error) {
	chosen := pos.File == "" && pos.Fingerprint.Last.IsZero() // as a start, and not reached by reading
	if b.sv.MariaDB || pos.GTIDs.IsEmpty() || chosen {
		return nil, nil
	}
	files, err := b.s.Binlogs(ctx)
	if len(files) == 0 {
		return nil, err
	}
	first := event.FileNumber(files[0].Name)
	purged := first > event.FileNumber(pos.File)
	if !b.isOwn(&pos) {
		gone, err := b.s.GTIDVariable(ctx, "gtid_purged")
		if err != nil {
			return nil, err
		}
		purged = first > 1 && gone.ContainsSet(pos.GTIDs)
	}
	if !purged {
		return nil, nil
	}
	mode, err := b.modeSince(ctx, &pos)
	// A change of mode begins a file, so the position's own has a gap only if its mode was permissive.
	onlyOwnFile := b.isOwn(&pos) && first == event.FileNumber(pos.File)+1
	switch {
	case err != nil:
		return nil, err
	case !b.sv.GTIDs:
		mode = modeLowered
	case mode == modeKept, onlyOwnFile && mode != modeSet:
		return nil, nil
	}
	return &UnprovenPurge{Files: "before " + files[0].Name + " on server " + b.sv.UUID, Reason: string(mode)}, nil
}

// modeSince reports whether gtid_mode may have changed after pos.
func (b *Binlog) modeSince(ctx context.Context, pos *event.Position) (modeHistory, error) {
	r, err := b.s.Query(ctx, modeTimes)
	if source.Refused(err) {
		return modeUnknown, nil
	}
	if err != nil || r.Rows() == 0 {
		return modeUnknown, err
	}
	switch logged := b.loggedAt(pos); {
	case time.UnixMicro(int64(r.Number(0, 1))).After(logged):
		return modeSet, nil
	case time.Unix(int64(r.Number(0, 0)), 0).After(logged):
		return modeRestarted, nil
	}
	return modeKept, nil
}

// loggedAt returns a time, by this server's clock, at which its binlog had not passed pos.
func (b *Binlog) loggedAt(pos *event.Position) time.Time {
	last := pos.Fingerprint.Last
	at := time.UnixMicro(last.Commit)
	if last.ServerID != b.sv.ID {
		at = at.Add(-clockSkew)
	}
	if created := time.Unix(int64(pos.Fingerprint.Created), 0); b.isOwn(pos) && created.After(at) {
		return created
	}
	return at
}
