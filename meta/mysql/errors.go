package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

var errClosed = errors.New("the state store is closed")

// attempt runs f once and explains its error.
func (s *Store) attempt(ctx context.Context, timeout time.Duration, f func(*conn) error) error {
	return s.explain(s.pool.with(ctx, timeout, f))
}

// call repeats f while the database is unavailable, until ctx ends. f must be
// safe to repeat, because a commit can succeed without an answer.
func (s *Store) call(ctx context.Context, f func(*conn) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	backoff := retry.Backoff{Min: 20 * time.Millisecond, Max: time.Second}
	var last error
	for s.ctx.Err() == nil && s.calls.Acquire(ctx, 1) == nil {
		err := s.attempt(ctx, statementTimeout, f)
		s.calls.Release(1)
		if !temporary(err) {
			return err
		}
		if ctx.Err() == nil {
			last = err
		}
		if backoff.Wait(ctx) != nil {
			break
		}
	}
	switch {
	case s.ctx.Err() != nil:
		return errClosed
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	case last == nil:
		return s.explain(ctx.Err())
	}
	return errcode.StateUnreachable.Wrap(fmt.Errorf("%w: %w", ctx.Err(), last))
}

func temporary(err error) bool { return errcode.Of(err) == errcode.StateUnreachable }

func missingTable(err error) bool {
	code := mysqldial.ServerCode(err)
	return code == mysql.ER_NO_SUCH_TABLE || code == mysql.ER_BAD_DB_ERROR
}

// explain gives err a code. Only STATE_UNREACHABLE is retried.
func (s *Store) explain(err error) error {
	if err == nil {
		return nil
	}
	code, fix := errcode.StateUnreachable, "check meta.mysql (address, tls) and that the server is running and writable"
	switch errcode.Of(err) {
	case "":
	case errcode.ConfigSecretFile, errcode.ConfigTLSFile, errcode.ConfigAWSCredentials:
		return code.Errorf("cannot log in to the state database: %w", err)
	default:
		return err
	}
	switch mysqldial.ServerCode(err) {
	case mysql.ER_ACCESS_DENIED_ERROR, mysql.ER_ACCESS_DENIED_NO_PASSWORD_ERROR, mysql.ER_MUST_CHANGE_PASSWORD_LOGIN,
		mysql.ER_HOST_NOT_PRIVILEGED, mysqldial.AccountLocked, mysqldial.InsecureTransport:
		fix = "check the user, password and tls in meta.mysql"
		if !s.pool.loggedIn.Load() { // otherwise the password may be in rotation
			code = errcode.StateAccess
		}
	case mysql.ER_HOST_IS_BLOCKED:
		fix = "check tls in meta.mysql, and run on that server: FLUSH HOSTS (from MySQL 8.0: TRUNCATE TABLE performance_schema.host_cache)"
	case mysql.ER_DBACCESS_DENIED_ERROR, mysql.ER_TABLEACCESS_DENIED_ERROR, mysql.ER_COLUMNACCESS_DENIED_ERROR:
		code = errcode.StateAccess
		fix = fmt.Sprintf("GRANT CREATE, SELECT, INSERT, UPDATE, DELETE ON %s.* TO '%s'", s.opt.quotedDatabase(), strings.ReplaceAll(s.opt.User, "'", "''"))
	case mysql.ER_NO_SUCH_TABLE, mysql.ER_BAD_DB_ERROR:
		code, fix = errcode.StateRolledBack, "the state tables have disappeared; restore them, or point meta.mysql at the server that has them"
	case mysql.ER_BAD_FIELD_ERROR, mysql.ER_NO_DEFAULT_FOR_FIELD:
		code, fix = errcode.StateCorrupt, "undo changes to the state tables, or run the version that created them"
	case mysql.ER_DATA_TOO_LONG, mysql.ER_WRONG_DB_NAME:
		code, fix = errcode.StateAccess, "use a shorter or simpler name"
	case mysql.ER_NET_PACKET_TOO_LARGE:
		code, fix = errcode.StateAccess, "set max_allowed_packet to at least 1 MiB"
	}
	fix = cmp.Or(mysqldial.TLSFix(err, "meta.mysql.tls"), fix)
	return code.Errorf("state database at %s: %w", strings.Join(s.opt.Address, ", "), err).WithFix(fix)
}
