package source

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/latency"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
)

// Session is one connection to the source, for statements. Not for concurrent use.
type Session struct {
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
}

// NewSession prepares a connection for queries. It closes conn if that fails.
func NewSession(ctx context.Context, conn *client.Conn, addr string) (*Session, error) {
	s := &Session{Conn: conn, Address: addr, Timeout: 30 * time.Second}
	r, err := s.Query(ctx, "SELECT @@SESSION.time_zone, @@SESSION.sql_mode, @@max_user_connections LIMIT 1")
	if err != nil {
		s.Close()
		return nil, err
	}
	s.TimeZone, s.SQLMode, s.ConnectionLimit = r.Owned(0, 0), r.Owned(0, 1), int(r.Number(0, 2))
	// Not every server knows the login's collation. Global settings may also
	// truncate results (I3) or pin the session to its first read view. The SQL mode
	// is a number, because MariaDB's EMPTY_STRING_IS_NULL rejects an empty string.
	for _, q := range []string{"SET NAMES utf8mb4", "SET SESSION sql_mode=0, time_zone='+00:00', autocommit=1, completion_type=0, sql_select_limit=18446744073709551615, sql_big_selects=1, " + tableread.CatalogLockWait} {
		if _, err := s.Query(ctx, q); err != nil {
			s.Close()
			return nil, err
		}
	}
	// MySQL can hide generated primary keys from information_schema although the
	// binlog includes them. Servers without that feature report an empty query.
	if _, err := s.Query(ctx, "/*!80030 SET SESSION show_gipk_in_create_table_and_information_schema=ON */"); err != nil && ErrorCode(err) == 0 {
		s.Close()
		return nil, err
	}
	return s, nil
}

// InterruptOn aborts the session's I/O when ctx ends, until stop is called.
func (s *Session) InterruptOn(ctx context.Context) (stop func() bool) {
	nc := s.NetConn()
	return context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })
}

// NetConn returns the socket, from which a dump is read.
func (s *Session) NetConn() net.Conn { return s.Conn.Conn.Conn }

// Close closes the connection. s may be nil. Unlike other methods, Close may be called
// while the session is in use.
func (s *Session) Close() {
	if s == nil || s.Conn == nil {
		return
	}
	socket := s.NetConn()
	if secure, ok := socket.(*tls.Conn); ok {
		socket = secure.NetConn() // closing TLS writes to the server, which can block
	}
	if _ = socket.Close(); s.OnClose != nil {
		s.OnClose()
	}
}

// Query runs a statement. A cancelled context or a slow server makes the session unusable.
func (s *Session) Query(ctx context.Context, sql string) (Result, error) {
	var r *mysql.Result
	err := s.within(ctx, sql, func() (err error) {
		r, err = s.Conn.Execute(sql)
		return err
	})
	return Result{r}, err
}

// QuerySupported runs the first of several spellings that the server can parse.
func (s *Session) QuerySupported(ctx context.Context, spellings ...string) (r Result, err error) {
	for _, sql := range spellings {
		if r, err = s.Query(ctx, sql); ErrorCode(err) != mysql.ER_PARSE_ERROR {
			break
		}
	}
	return r, err
}

// Each runs a statement and emits the first field of each row, without
// retaining it, until more returns false. It still drains the result.
func (s *Session) Each(ctx context.Context, sql string, more func(text string) bool) error {
	enough := false
	return s.within(ctx, sql, func() error {
		return s.Conn.ExecuteSelectStreaming(sql, &mysql.Result{}, func(row []mysql.FieldValue) error {
			enough = enough || !more(string(row[0].AsString()))
			return nil
		}, nil)
	})
}

// within calls f, which runs a statement, under the statement timeout.
func (s *Session) within(ctx context.Context, sql string, f func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	defer stuck.Wait(ctx).End() // for the source, which may wait for a lock
	nc := s.NetConn()
	began := time.Now()
	_ = nc.SetDeadline(began.Add(s.Timeout))
	stop := context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })
	err := f()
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

// QuoteTable quotes the name of a table.
func QuoteTable(n ddl.Name) string { return snapshot.Quote(n.Schema) + "." + snapshot.Quote(n.Table) }
