package tableread

import (
	"errors"
	"io"
	"net"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/binlog"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Errors that callers handle.
var (
	ErrConnect = errors.New("cannot open a session to read tables")
	ErrTimeout = errors.New("query timed out")
	ErrYielded = errors.New("the scan gave way to a statement that waits for the table")
	ErrRevoked = errors.New("the stream needed the connection")
	ErrBadKeys = errors.New("the given rows do not fit the table")
)

// CancelCommand appears in remedies. The caller adds the snapshot's ID and destination.
const CancelCommand = "binlogmq snapshot cancel"

// Server errors that the driver does not name.
const (
	codeTimeoutMySQL   = 3024 // max_execution_time
	codeTimeoutMariaDB = 1969 // max_statement_time
	codeKilledMariaDB  = 1927
)

// Transient reports whether err is a server error that a retry may resolve.
func Transient(err error) bool {
	switch mysqldial.ServerCode(err) {
	case mysql.ER_LOCK_WAIT_TIMEOUT, mysql.ER_LOCK_DEADLOCK, mysql.ER_QUERY_INTERRUPTED, mysql.ER_TABLE_DEF_CHANGED, mysql.ER_NO_SUCH_TABLE, mysql.ER_BAD_DB_ERROR,
		mysql.ER_NEED_REPREPARE, mysql.ER_CHECKREAD, mysql.ER_SERVER_SHUTDOWN, codeTimeoutMySQL, codeTimeoutMariaDB:
		return true
	}
	return false
}

// disconnected reports whether err says that the connection has ended.
func disconnected(err error) bool {
	closed := errors.Is(err, mysql.ErrBadConn) || errors.Is(err, io.EOF) || errors.As(err, new(*net.OpError))
	killed := mysqldial.ServerCode(err) == codeKilledMariaDB
	ended := closed || killed
	return ended && !errors.Is(err, ErrTimeout)
}

// Unreadable returns the error for a table that needs an operator.
func Unreadable(destination string, name tablename.Name, err error) error {
	return &binlog.StopError{Code: errcode.SnapshotTableUnreadable, Destination: destination, Err: err,
		Problem: "table " + name.String() + " cannot be read for a snapshot", Fix: "fix the table, or request a snapshot without it after running: " + CancelCommand}
}

func (l *link) unreadable(name tablename.Name, err error) error {
	return Unreadable(l.reader.Destination, name, err)
}

func (l *link) fatal(code errcode.Code, what, remedy string, err error) error {
	return &binlog.StopError{Code: code, Destination: l.reader.Destination, Problem: what, Fix: remedy, Err: err}
}
