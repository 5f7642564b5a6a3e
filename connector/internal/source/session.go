package source

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/latency"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
)

// SQLSession is one connection to the source, for statements. Not for concurrent use.
// It pings the server while it is idle, so call [SQLSession.Reserve] before you use Conn directly.
type SQLSession struct {
	Conn    *client.Conn
	Address string
	Timeout time.Duration // of one statement
	OnClose func()        // may be nil

	// These are the settings with which the server starts the account's sessions.
	TimeZone, SQLMode string
	ConnectionLimit   int // 0: none

	// RoundTrip is the time of its fastest statement, which stands for the network's delay.
	RoundTrip time.Duration

	// LogsAllDatabases records that the server has no binlog filter. Only a restart can add one.
	LogsAllDatabases bool

	// WaitForCommit is as in connector.Options.
	WaitForCommit string

	server *Server // as last read; may be nil
	waiter waiter
	probed *Privileges // the last ones whose shadows were looked for

	owner                   *Owner
	log                     *slog.Logger
	id, serverName, version string // as the server gives them, whatever a proxy says at the login
	marked                  bool

	inUse   chan struct{} // holds a value during a statement or a ping
	pings   *time.Timer
	silent  atomic.Bool // it needs no more pings
	lasting atomic.Bool // the server would keep it beyond the idle timeout
}

// NewSQLSession prepares a connection for queries, and ends the orphans of its owner. It closes
// conn if that fails.
func NewSQLSession(ctx context.Context, conn *client.Conn, addr string, owner *Owner, log *slog.Logger) (*SQLSession, error) {
	s := &SQLSession{Conn: conn, Address: addr, Timeout: 30 * time.Second, owner: owner, log: log, inUse: make(chan struct{}, 1)}
	s.pings = time.AfterFunc(time.Hour, s.keepAlive) // each statement resets it
	if err := s.setUp(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *SQLSession) setUp(ctx context.Context) error {
	// The timeouts come first, because the connection may be lost at any moment. MariaDB's
	// limits for idle transactions would override them. Not every server knows the login's collation.
	_, err := s.Query(ctx, "SET NAMES utf8mb4, SESSION "+timeouts(idleTimeout())+" /*M!100301 , idle_transaction_timeout=0, idle_readonly_transaction_timeout=0 */")
	if err != nil {
		return err
	}
	r, err := s.Query(ctx, "SELECT @@SESSION.time_zone, @@SESSION.sql_mode, @@max_user_connections, CONNECTION_ID(), CONCAT_WS(' ', @@hostname, @@port, @@server_id), @@version LIMIT 1")
	if err != nil {
		return err
	}
	s.TimeZone, s.SQLMode, s.ConnectionLimit = r.Owned(0, 0), r.Owned(0, 1), int(r.Number(0, 2))
	s.id = r.Owned(0, 3)
	s.serverName = r.Owned(0, 4)
	s.version = r.Owned(0, 5)
	s.owner.opened(s)

	// Global settings may truncate results (I3) or pin the session to its first read view. The
	// SQL mode is a number, because MariaDB's EMPTY_STRING_IS_NULL rejects an empty string.
	settings := "SET SESSION sql_mode=0, time_zone='+00:00', autocommit=1, completion_type=0, sql_select_limit=18446744073709551615, sql_big_selects=1, " + tableread.CatalogLockWait
	if strings.HasPrefix(s.version, "5.") || strings.Contains(s.version, "MariaDB") {
		settings += ", max_error_count=1024" // see skippedLockedTable
	}
	if _, err := s.Query(ctx, settings); err != nil {
		return err
	}
	// MySQL can hide generated primary keys from information_schema although the
	// binlog includes them. Servers without that feature report an empty query.
	if _, err := s.Query(ctx, "/*!80030 SET SESSION show_gipk_in_create_table_and_information_schema=ON */"); err != nil && ErrorCode(err) == 0 {
		return err
	}
	return s.endOrphans(ctx)
}

// InterruptOn aborts the session's I/O when ctx ends, until stop is called.
func (s *SQLSession) InterruptOn(ctx context.Context) (stop func() bool) {
	nc := s.NetConn()
	return context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })
}

// NetConn returns the socket, from which a dump is read.
func (s *SQLSession) NetConn() net.Conn { return s.Conn.Conn.Conn }

// Close closes the connection. s may be nil. Unlike other methods, Close may be called
// while the session is in use.
func (s *SQLSession) Close() {
	if s == nil || s.Conn == nil {
		return
	}
	s.disconnect()
	s.pings.Stop()
	if s.lasting.Swap(false) { // the server may never learn of it
		s.owner.closed(s)
	}
	if s.OnClose != nil {
		s.OnClose()
	}
}

func (s *SQLSession) disconnect() {
	s.silent.Store(true)
	mysqldial.Disconnect(s.Conn)
}

// Query runs a statement. A cancelled context or a slow server makes the session unusable.
func (s *SQLSession) Query(ctx context.Context, sql string) (Result, error) {
	var r *mysql.Result
	err := s.untilUnlocked(ctx, sql, func() (err error) {
		r, err = s.Conn.Execute(sql)
		return err
	})
	if err != nil {
		return Result{}, err
	}
	return Result{r}, nil
}

// QuerySupported runs the first of several spellings that the server can parse.
func (s *SQLSession) QuerySupported(ctx context.Context, spellings ...string) (r Result, err error) {
	for _, sql := range spellings {
		if r, err = s.Query(ctx, sql); ErrorCode(err) != mysql.ER_PARSE_ERROR {
			break
		}
	}
	return r, err
}

// Each runs a statement and emits the distinct values of its first column, until more
// returns false. It retains nothing after that, but still drains the result.
func (s *SQLSession) Each(ctx context.Context, sql string, more func(text string) bool) error {
	enough := false
	emitted := map[string]bool{} // the statement may be repeated
	return s.untilUnlocked(ctx, sql, func() error {
		return s.Conn.ExecuteSelectStreaming(sql, &mysql.Result{}, func(row []mysql.FieldValue) error {
			if text := string(row[0].AsString()); !enough && !emitted[text] {
				emitted[text] = true
				enough = !more(text)
			}
			return nil
		}, nil)
	})
}

// within calls f, which runs a statement, under the statement timeout.
func (s *SQLSession) within(ctx context.Context, sql string, f func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	defer stuck.Wait(ctx).End() // for the source, which may wait for a lock
	release, err := s.Reserve(ctx)
	if err != nil {
		return err
	}
	defer release()
	nc := s.NetConn()
	began := time.Now()
	_ = nc.SetDeadline(began.Add(s.Timeout))
	stop := context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })
	err = f()
	if !stop() && ctx.Err() != nil && err != nil {
		err = ctx.Err()
	}
	_ = nc.SetDeadline(time.Time{})
	if err == nil || ErrorCode(err) != 0 {
		silence.Progress(ctx)
		took := time.Since(began)
		s.RoundTrip = min(took, cmp.Or(s.RoundTrip, took))
		latency.Add(ctx, s.RoundTrip)
	}
	if err != nil {
		return fmt.Errorf("%s: %s: %w", s.Address, firstWords(sql), err)
	}
	return nil
}

// firstWords shortens a statement for an error message.
func firstWords(sql string) string {
	sql, _, _ = strings.Cut(sql, " WHERE ") // conditions can contain row keys
	if len(sql) > 60 {
		return sql[:60] + "..."
	}
	return sql
}

// Literal returns text as an SQL literal that no sql_mode reads otherwise.
func Literal(text string) string { return tableread.Literal(text) }
