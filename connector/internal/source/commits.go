package source

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/commit"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// The values of source.wait_for_commit that wait.
const (
	WaitAuto   = "auto"
	WaitAlways = "always"
)

// commitVariables decide whether a reader waits, and what a commit proves. They can change while the server runs.
var commitVariables = []string{
	"binlog_order_commits",
	"rpl_semi_sync_master_enabled", "rpl_semi_sync_master_wait_point", "rpl_semi_sync_master_timeout", "rpl_semi_sync_master_wait_no_slave",
	"rpl_semi_sync_source_enabled", "rpl_semi_sync_source_wait_point", "rpl_semi_sync_source_timeout", "rpl_semi_sync_source_wait_no_replica",
}

// SemiSync returns the name and value of a semi-synchronous setting, such as "enabled".
// MySQL has two plugins, which name their settings differently.
func (sv *Server) SemiSync(setting string) (name, value string) {
	name = "rpl_semi_sync_source_" + setting
	if sv.Vars[name] == "" {
		name = "rpl_semi_sync_master_" + setting
	}
	return name, sv.Vars[name]
}

// CommitsAfterReplicas reports whether the server is set to wait for a replica before it commits.
func (sv *Server) CommitsAfterReplicas() bool {
	_, enabled := sv.SemiSync("enabled")
	return enabled == "ON" && sv.Commits().AfterSync
}

// Commits returns what evidence of the server's commits depends on.
func (sv *Server) Commits() commit.Server {
	_, point := sv.SemiSync("wait_point")
	return commit.Server{UUID: sv.UUID, Version: ddl.ParseVersion(sv.Version), MariaDB: sv.MariaDB, GTIDs: sv.GTIDs, AfterSync: point == "AFTER_SYNC"}
}

// MissingEvidence returns why the server cannot show which transactions have committed, or "".
func (sv *Server) MissingEvidence() (problem, remedy string) {
	switch {
	case sv.GTIDs:
	case ddl.ParseVersion(sv.Version) < 50706:
		return "MySQL " + sv.Version + " without GTIDs does not report pending commits", "enable GTIDs, or upgrade to MySQL 5.7 or later"
	case sv.Vars["binlog_order_commits"] == "OFF":
		return "binlog_order_commits and GTIDs are off", sv.SetVariable("binlog_order_commits", "ON")
	}
	return "", ""
}

// AwaitsCommits reports whether the destination treats the server's uncommitted transactions as not logged yet.
func (sv *Server) AwaitsCommits() bool {
	if problem, _ := sv.MissingEvidence(); problem != "" {
		return false
	}
	if sv.WaitForCommit == WaitAuto {
		return sv.CommitsAfterReplicas()
	}
	return sv.WaitForCommit == WaitAlways
}

// Clock returns when the server started, and its time now, in Unix seconds. started errs on the late side.
func (s *SQLSession) Clock(ctx context.Context) (started, now int64, err error) {
	status, err := s.globals(ctx, "STATUS", "uptime")
	if err != nil {
		return 0, 0, err
	}
	uptime, _ := strconv.ParseInt(status["uptime"], 10, 64)
	r, err := s.Query(ctx, "SELECT UNIX_TIMESTAMP()")
	if err == nil && r.Rows() > 0 {
		now = int64(r.Number(0, 0))
	}
	return now - uptime, now, err
}

// Rows is [SQLSession.Query] for a small result. It has "" for NULL.
func (s *SQLSession) Rows(ctx context.Context, sql string) ([][]string, error) {
	r, err := s.Query(ctx, sql)
	rows := make([][]string, r.Rows())
	for i := range rows {
		for column := range r.Columns() {
			rows[i] = append(rows[i], r.Owned(i, column))
		}
	}
	return rows, err
}

// hangTime is how long a session must wait for a replica before the server's commits count as hanging.
const hangTime = time.Second

// Hang returns the server's state if its commits hang, because no replica acknowledges them.
// Otherwise, and for a destination that does not wait for commits, it returns nil. sv may be nil.
func (s *SQLSession) Hang(ctx context.Context, sv *Server) (*commit.Progress, error) {
	if sv == nil || !sv.AwaitsCommits() || !sv.CommitsAfterReplicas() {
		s.waiter = waiter{}
		return nil, nil
	}
	pause := retry.Backoff{Min: 4 * time.Millisecond, Max: hangTime / 4}
	for first := true; ; first = false {
		p, err := commit.Sample(ctx, s.Rows, sv.Commits())
		switch known := &s.waiter; {
		case err != nil:
			return nil, err
		case !p.Waiting, !first && p.Released != known.released:
			*known = waiter{}
			return nil, nil
		case known.since.IsZero(), p.Released != known.released:
			*known = waiter{since: time.Now(), released: p.Released}
		case time.Since(known.since) >= hangTime:
			return &p, nil
		}
		if err := pause.Wait(ctx); err != nil {
			return nil, err
		}
	}
}

// Hung reports whether the last call of [SQLSession.Hang] found one.
func (s *SQLSession) Hung() bool { return !s.waiter.since.IsZero() }

// FellBack reports whether "auto" need not wait, because the server no longer waits for its replicas.
// That matters only where a transaction that is not logged yet keeps an earlier commit from being proven.
func (s *SQLSession) FellBack(ctx context.Context, sv *Server) (bool, error) {
	if sv.WaitForCommit == WaitAlways {
		return false, nil
	}
	p, err := commit.Sample(ctx, s.Rows, sv.Commits())
	return err == nil && !p.SemiSync, err
}

// waiter is a session that was seen to wait for a replica.
type waiter struct {
	since    time.Time // zero if there is none
	released uint64    // as in commit.Progress
}

// CommitPendingRemedy is the fix for [SQLSession.CommitPending].
const CommitPendingRemedy = "check its semi-synchronous replicas"

// CommitPending returns the temporary error for a question that must wait for the server's commits.
func (s *SQLSession) CommitPending(what string) error {
	return errcode.SourceCommitPending.Errorf("%s has not committed transactions that it has logged, so %s", s.Address, what).WithFix(CommitPendingRemedy)
}

// IsCommitPending reports whether err is from [SQLSession.CommitPending].
func IsCommitPending(err error) bool { return errcode.Of(err) == errcode.SourceCommitPending }

// TimedOut reports whether a statement that began then has failed at the session's Timeout.
// The client library keeps only the text of that cause.
func (s *SQLSession) TimedOut(err error, began time.Time) bool {
	return err != nil && ErrorCode(err) == 0 && time.Since(began) >= s.Timeout
}

// lockedTime is how long a statement waits for the binlog's lock while commits hang.
const lockedTime = 3 * time.Second

// QueryBinlog is [SQLSession.QuerySupported] for a statement that needs the binlog's lock.
//
// While commits hang, that lock may be held for as long: on MariaDB by the next transaction, and on MySQL by a
// rotation. A statement that waits for it cannot be killed, and outlives its connection. So none follows
// while an earlier one waits (I11: no leftover state).
func (s *SQLSession) QueryBinlog(ctx context.Context, spellings ...string) (Result, error) {
	hang, err := s.Hang(ctx, s.server)
	switch {
	case err != nil:
		return Result{}, err
	case hang == nil:
		return s.QuerySupported(ctx, spellings...)
	}
	return s.queryIfUnlocked(ctx, spellings)
}

func (s *SQLSession) queryIfUnlocked(ctx context.Context, spellings []string) (Result, error) {
	locked := s.CommitPending("its binlog is locked")
	earlier, err := s.Query(ctx, "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO REGEXP '^SHOW (MASTER STATUS|BIN)' AND TIME >= 2")
	if err != nil || earlier.Rows() > 0 {
		return Result{}, cmp.Or(err, locked)
	}
	defer func(usual time.Duration) { s.Timeout = usual }(s.Timeout)
	s.Timeout = lockedTime
	began := time.Now()
	r, err := s.QuerySupported(ctx, spellings...)
	if s.TimedOut(err, began) {
		s.Close() // the late answer must not be taken for that of another statement
		return r, locked
	}
	return r, err
}

// CheckBinlogLock fails if hanging commits keep the server from answering questions about its binlog.
func (s *SQLSession) CheckBinlogLock(ctx context.Context, sv *Server) error {
	hang, err := s.Hang(ctx, sv)
	if hang != nil {
		_, err = s.queryIfUnlocked(ctx, statusSpellings(sv))
	}
	if Denied(err) {
		return nil
	}
	return err
}
