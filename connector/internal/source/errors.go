package source

import (
	"github.com/go-mysql-org/go-mysql/mysql"

	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
)

// ErrorCode returns the server's error number, or 0 if err is not from the server.
func ErrorCode(err error) uint16 { return mysqldial.ServerCode(err) }

// Refused reports whether the server says that a table does not exist or that access is denied.
func Refused(err error) bool {
	switch ErrorCode(err) {
	case mysql.ER_DBACCESS_DENIED_ERROR, mysql.ER_TABLEACCESS_DENIED_ERROR, mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR, mysql.ER_NO_SUCH_TABLE, mysql.ER_BAD_DB_ERROR:
		return true
	}
	return false
}

// Denied reports whether the server rejected a statement for lack of a privilege.
func Denied(err error) bool {
	switch ErrorCode(err) {
	case mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR, mysql.ER_ACCESS_DENIED_ERROR, mysql.ER_DBACCESS_DENIED_ERROR, mysql.ER_TABLEACCESS_DENIED_ERROR, mysql.ER_COLUMNACCESS_DENIED_ERROR:
		return true
	}
	return false
}

// Locked reports whether a statement gave up waiting for a lock.
func Locked(err error) bool { return ErrorCode(err) == mysql.ER_LOCK_WAIT_TIMEOUT }
