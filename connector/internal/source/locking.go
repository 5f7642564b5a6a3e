package source

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	statementsPerBatch = 250

	// maxLockWaits bounds the delay when many tables are locked, as during a backup.
	maxLockWaits = 3
)

// The arguments of COM_SET_OPTION. Batches are off at other times, because some
// statements contain a user's condition.
const (
	batchesOn  = 0
	batchesOff = 1
)

// ErrNotAsked is the result for the tables that [SQLSession.QueryTables] gave up on.
var ErrNotAsked error = mysql.NewError(mysql.ER_LOCK_WAIT_TIMEOUT, "not tried, because several other tables are locked")

// untilUnlocked is within, but repeats a statement whose wait under CatalogLockWait has timed out.
// So a live session waits for a lock as long as its Timeout, and a dead one soon stops.
func (s *SQLSession) untilUnlocked(ctx context.Context, sql string, run func() error) error {
	listsTables := strings.Contains(sql, "information_schema.") && !strings.Contains(sql, "information_schema.PROCESSLIST")
	if listsTables {
		if err := s.setMarked(ctx, false); err != nil {
			return err
		}
	}
	return s.within(ctx, sql, func() error {
		for {
			began := time.Now()
			err := run()
			if time.Since(began) < tableread.CatalogLockTimeout {
				return err
			}
			if err == nil && listsTables {
				err = s.skippedLockedTable()
			}
			if !Locked(err) {
				return err
			}
		}
	})
}

// skippedLockedTable returns the error of a lock timeout if the last statement has it as a
// warning. MariaDB and MySQL 5.7 then omit the table from information_schema, as if it were gone.
func (s *SQLSession) skippedLockedTable() error {
	r, err := s.Conn.Execute("SHOW WARNINGS")
	warnings := Result{r}
	for i := range warnings.Rows() {
		if warnings.Number(i, 1) == mysql.ER_LOCK_WAIT_TIMEOUT {
			return mysql.NewDefaultError(mysql.ER_LOCK_WAIT_TIMEOUT)
		}
	}
	return err
}

// QueryLocking runs a statement that opens a table, and waits only briefly for its locks.
func (s *SQLSession) QueryLocking(ctx context.Context, sql string) (r Result, err error) {
	err = s.withShortLockWait(ctx, func() (err error) {
		r, err = s.Query(ctx, sql)
		return err
	})
	return r, err
}

func (s *SQLSession) withShortLockWait(ctx context.Context, f func() error) error {
	if _, err := s.Query(ctx, fmt.Sprintf("SET SESSION lock_wait_timeout=%d", tableread.LockWait)); err != nil {
		return err
	}
	err := f()
	if err != nil && ErrorCode(err) == 0 {
		return err
	}
	if _, err := s.Query(ctx, "SET SESSION "+tableread.CatalogLockWait); err != nil {
		return err
	}
	return err
}

// QueryTables is QueryLocking for one statement per table, with many in each round trip.
// visit gets each result or the server's error, and must not use the session.
func (s *SQLSession) QueryTables(ctx context.Context, tables []tablename.Name, statement func(tablename.Name) string, visit func(tablename.Name, Result, error)) error {
	if len(tables) == 0 {
		return nil
	}
	return s.withShortLockWait(ctx, func() error {
		if len(tables) == 1 {
			return s.queryBatches(ctx, tables, statement, visit)
		}
		if err := s.setOption(ctx, batchesOn); err != nil {
			return err
		}
		if err := s.queryBatches(ctx, tables, statement, visit); err != nil {
			return err
		}
		return s.setOption(ctx, batchesOff)
	})
}

func (s *SQLSession) queryBatches(ctx context.Context, tables []tablename.Name, statement func(tablename.Name) string, visit func(tablename.Name, Result, error)) error {
	size := statementsPerBatch
	for lockWaits := 0; len(tables) > 0 && lockWaits < maxLockWaits; {
		var batch []string
		for _, n := range tables[:min(len(tables), size)] {
			batch = append(batch, statement(n))
		}
		results, err := s.queryBatch(ctx, batch)
		for i, r := range results {
			visit(tables[i], r, nil)
		}
		tables = tables[len(results):]
		switch {
		case err == nil:
		case ErrorCode(err) == 0:
			return err
		case ErrorCode(err) == mysql.ER_PARSE_ERROR && len(batch) > 1: // a proxy does not allow batches
			size = 1
		default:
			visit(tables[0], Result{}, err)
			tables = tables[1:]
		}
		if Locked(err) {
			lockWaits++
		}
	}
	for _, n := range tables {
		visit(n, Result{}, ErrNotAsked)
	}
	return nil
}

// queryBatch returns the results before the first error, at which the server stops.
func (s *SQLSession) queryBatch(ctx context.Context, statements []string) (results []Result, err error) {
	var failure error
	err = s.within(ctx, "opening tables", func() error {
		_, err := s.Conn.ExecuteMultiple(strings.Join(statements, ";"), func(r *mysql.Result, err error) {
			switch {
			case len(results) == len(statements):
				failure = mysql.ErrMalformPacket
			case err != nil:
				failure = err
			default:
				silence.Progress(ctx)
				results = append(results, Result{r})
			}
		})
		if err != nil {
			return err
		}
		return failure
	})
	return results, err
}

// setOption ignores a refusal, which shows as a syntax error in the first batch.
func (s *SQLSession) setOption(ctx context.Context, option byte) error {
	return s.within(ctx, "setting a session option", func() error {
		s.Conn.ResetSequence()
		if err := s.Conn.WritePacket([]byte{4: mysql.COM_SET_OPTION, option, 0}); err != nil { // after room for the header
			return err
		}
		_, err := s.Conn.ReadPacket()
		return err
	})
}
