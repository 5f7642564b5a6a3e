package tableread

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/budget"
	"github.com/binlogmq/binlogmq/connector/internal/commit"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
)

// LockWait is how many seconds a statement waits for a table lock.
const LockWait = 3

// CatalogLockWait is the setting for queries of information_schema. It is short, because no other
// timeout ends the wait of a dead client. An SQLSession repeats a query that has waited for CatalogLockTimeout.
const (
	CatalogLockWait    = "lock_wait_timeout=5"
	CatalogLockTimeout = 4500 * time.Millisecond // allows for a server's fast clock, and exceeds LockWait
)

// link is a session with what a Reader knows about it. Its settings change with its
// use. Queries that do not choose any must work with all of them.
type link struct {
	SQLSession
	reader   *Reader
	server   Server
	tag      string // begins its SELECTs, and identifies them in the process list
	settings string // the statement that was last applied

	results *resultReader
	scratch []byte // collects the images of a chunk
	used    bool   // by an earlier call
	broken  bool   // in the middle of a statement or transaction, or disconnected
	running bool   // the server may still be running an abandoned SELECT

	visibility visibility
	clock      time.Time // the server's time at clockAt
	clockAt    time.Time
}

func (r *Reader) connect(ctx context.Context, uuid string) (budget.Conn, error) {
	s, err := r.Connect(ctx, uuid)
	if err != nil {
		return nil, err
	}
	if _, err := s.Query(ctx, "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"); err != nil {
		s.Close()
		return nil, err
	}
	return &link{SQLSession: s, reader: r, server: s.Server(), tag: "SELECT /* binlogmq " + rand.Text() + " */ ", results: newResultReader(s.Conn(), r.MaxRow)}, nil
}

// Origin implements budget.Conn.
func (l *link) Origin() budget.Origin {
	return budget.Origin{Address: l.server.Address, UUID: l.server.UUID, Limit: l.server.ConnectionLimit}
}

// Query is SQLSession.Query, and notes a lost connection.
func (l *link) Query(ctx context.Context, sql string) ([][]string, error) {
	rows, err := l.SQLSession.Query(ctx, sql)
	l.broken = l.broken || err != nil && mysqldial.ServerCode(err) == 0
	return rows, err
}

// queryValue returns the last column of the first row, or "" without rows.
func queryValue(ctx context.Context, l *link, sql string) (string, error) {
	return commit.Query(l.Query).Value(ctx, sql)
}

// apply runs a SET statement, unless it is in effect.
func (l *link) apply(ctx context.Context, settings string) error {
	if l.settings == settings {
		return nil
	}
	l.settings = ""
	_, err := l.Query(ctx, settings)
	if err == nil {
		l.settings = settings
	}
	return err
}

// forMetadata restores the settings of a new SQLSession.
func (l *link) forMetadata(ctx context.Context) error {
	return l.apply(ctx, "SET SESSION character_set_results=utf8mb4, time_zone='+00:00', sql_mode=0, "+CatalogLockWait+l.timeoutSetting(0))
}

// rowSettings returns the SET statement for reading a table. A timeout of 0 means none.
func (l *link) rowSettings(lockWait int, timeout time.Duration) string {
	return fmt.Sprintf("%s, lock_wait_timeout=%d%s", snapshot.Session, lockWait, l.timeoutSetting(timeout))
}

// Defaults returns the part of a SET statement that restores a time zone and SQL mode.
func Defaults(timeZone, sqlMode string) string {
	mode := "0" // '' may stand for NULL
	if sqlMode != "" {
		mode = Literal(sqlMode)
	}
	return "time_zone=" + Literal(timeZone) + ", sql_mode=" + mode
}

// timeoutSetting returns the part of a SET statement that makes the server end slow
// statements, or "" if it cannot.
func (l *link) timeoutSetting(timeout time.Duration) string {
	switch {
	case l.server.MariaDB && l.server.Version >= 100101:
		return fmt.Sprintf(", max_statement_time=%.3f", timeout.Seconds())
	case !l.server.MariaDB && l.server.Version >= 50708:
		return fmt.Sprintf(", max_execution_time=%d", timeout.Milliseconds())
	}
	return ""
}

// clockInterval is how long the server's time is extrapolated, which saves a
// round trip per chunk.
const clockInterval = 10 * time.Second

// now returns the server's time in microseconds since 1970 UTC.
func (l *link) now(ctx context.Context) (int64, error) {
	if time.Since(l.clockAt) > clockInterval {
		if err := l.forMetadata(ctx); err != nil { // local time is ambiguous when clocks change
			return 0, err
		}
		text, err := queryValue(ctx, l, "SELECT CAST(UNIX_TIMESTAMP(SYSDATE(6))*1000000 AS SIGNED)")
		if err != nil {
			return 0, err
		}
		micros, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return 0, err
		}
		// Err on the early side: a later change must not look older than the row.
		l.clock, l.clockAt = time.UnixMicro(micros), time.Now()
	}
	return l.clock.Add(time.Since(l.clockAt)).UnixMicro(), nil
}
