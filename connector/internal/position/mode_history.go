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
	modeRestarted modeHistory = "the source has restarted"
	modeUnknown   modeHistory = "the source does not show when gtid_mode was set"
)

// modeTimes selects the server's start in seconds, and the last SET in microseconds. It needs no privilege.
const modeTimes = `SELECT UNIX_TIMESTAMP() - CAST(s.VARIABLE_VALUE AS UNSIGNED), CAST(IFNULL(UNIX_TIMESTAMP(v.SET_TIME), 0) * 1000000 AS UNSIGNED)
	FROM performance_schema.global_status s, performance_schema.variables_info v WHERE s.VARIABLE_NAME = 'Uptime' AND v.VARIABLE_NAME = 'gtid_mode'`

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
