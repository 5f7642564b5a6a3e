package tableread

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/latency"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// selection runs the statements of one Query and collects their rows.
type selection struct {
	*link
	q     *Query
	def   *Definition
	chunk *Chunk

	// evaluates means that there is a condition or a virtual column, which must mean
	// what it means in an ordinary session. Other reads use the fixed settings of
	// snapshot.Session, under which key ranges are exact for the index too.
	evaluates bool
	columns   *snapshot.Reader // for those settings

	discarded int // bytes of rows that did not fit the chunk
}

// applySettings prepares the session for the selection's statements.
func (s *selection) applySettings(ctx context.Context) error {
	settings := s.rowSettings(LockWait, s.q.Timeout)
	if s.evaluates {
		settings += ", " + Defaults(s.server.TimeZone, s.server.SQLMode)
	}
	return s.apply(ctx, settings)
}

// selectRows returns the SELECT and FROM clauses.
func (s *selection) selectRows() string {
	if s.q.KeysOnly && s.columns.Index() == "PRIMARY" { // the hint fails for an invisible index
		return s.selectKeys() + s.forceKey()
	}
	return s.selectList(s.columns.Select())
}

// forceKey returns the hint without which the server may sort a secondary index that covers the key.
func (s *selection) forceKey() string { return forceIndex(s.columns.Index()) }

// forceIndex returns the hint for an index, or "" without one.
func forceIndex(name string) string {
	if name == "" {
		return ""
	}
	return " FORCE INDEX (" + tablename.Quote(name) + ")"
}

// selectKeys is selectRows with NULL for the columns outside the key.
func (s *selection) selectKeys() string {
	list, key := s.columns.Select(), s.def.Table.WithUniqueKey().Key
	for i := range list {
		if !slices.Contains(key, i) {
			list[i] = "NULL"
		}
	}
	return s.selectList(list)
}

func (s *selection) selectList(list []string) string {
	return "SELECT " + strings.Join(list, ",") + " FROM " + s.columns.From()
}

// run executes a SELECT within the query's timeout. Its errors omit the SQL,
// which contains row keys.
func (s *selection) run(ctx context.Context, sql string, visit func([]snapshot.Field) error) error {
	if s.def.dropped {
		return nil
	}
	timeout := s.q.Timeout
	err := s.applySettings(ctx)
	if err != nil {
		return err
	}
	release, err := s.Reserve(ctx)
	if err != nil {
		return context.Cause(ctx)
	}
	defer release()
	conn := s.Conn()
	if timeout > 0 {
		if s.timeoutSetting(timeout) != "" {
			timeout += LockWait*time.Second + timeout/2 // let the server end it first
		}
		_ = conn.SetDeadline(time.Now().Add(timeout))
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	s.results.onLarge = s.q.OnLarge
	began := time.Now()
	err = s.results.query(conn, s.tag+strings.TrimPrefix(sql, "SELECT "), visit)
	s.chunk.took += time.Since(began) - s.RoundTrip()
	if err == nil {
		err = s.results.checkTruncation(conn)
	}
	if !stop() {
		err = context.Cause(ctx)
	}
	_ = conn.SetDeadline(time.Time{})
	if err == nil {
		latency.Add(ctx, s.RoundTrip())
		return nil
	}
	code := mysqldial.ServerCode(err)
	if code == 0 {
		s.broken, s.running = true, true
	}
	switch {
	case errors.Is(err, snapshot.ErrTruncated):
		return s.fatal(errcode.SnapshotRowTooLarge, fmt.Sprintf("the source truncates a value of table %s, because it exceeds max_allowed_packet", s.q.Table),
			"raise max_allowed_packet on the source; the next attempt reads the value again", nil)
	case binlog.IsStop(err):
		return err
	case errors.Is(err, errRowTooLarge):
		return s.fatal(errcode.SnapshotRowTooLarge, fmt.Sprintf("a row of table %s exceeds %d bytes", s.q.Table, s.reader.MaxRow),
			"raise source.max_event, or exclude the table from the snapshot", nil)
	case code == codeTimeoutMySQL, code == codeTimeoutMariaDB, errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("%w: %w", ErrTimeout, err)
	}
	return fmt.Errorf("%s: reading table %s: %w", s.server.Address, s.q.Table, err)
}

// add appends a row to the chunk.
func (s *selection) add(fields []snapshot.Field) (err error) {
	start := len(s.scratch)
	if s.scratch, err = s.columns.Append(s.scratch, fields); err != nil {
		return s.unreadable(s.q.Table, err)
	}
	if limit := s.reader.MaxRow; limit > 0 && len(s.scratch)-start > limit {
		return errRowTooLarge
	}
	s.chunk.Ends = append(s.chunk.Ends, len(s.scratch))
	return nil
}

// full reports whether the rows are much larger than the query expected.
func (s *selection) full() bool { return len(s.scratch) >= 2*s.q.Bytes }

// errAbandoned ends a result that is cheaper to disconnect from than to drain.
var errAbandoned = errors.New("result abandoned")

// discard skips a row that does not fit the chunk.
func (s *selection) discard(fields []snapshot.Field) error {
	for i := range fields {
		s.discarded += 1 + len(fields[i].Text)
	}
	// Only the end of a result shows that the server has truncated a computed value.
	if s.discarded > 8*s.q.Bytes && !s.columns.Computed() {
		return errAbandoned
	}
	return nil
}

// seal moves the collected images into the chunk. It copies them, because the
// ring accounts for their length and not for spare capacity.
func (s *selection) seal() {
	if len(s.scratch) > 4*s.q.Bytes {
		s.chunk.Raw, s.scratch = s.scratch, nil // too large to copy or to keep
		return
	}
	s.chunk.Raw = append(s.q.Spare[:0], s.scratch...)
	s.scratch = s.scratch[:0]
}

// condition returns the query's condition as the last term of a WHERE clause.
func (s *selection) condition(keyword string) string {
	if s.q.Where == "" {
		return ""
	}
	return " " + keyword + " (" + s.q.Where + "\n)" // the line break ends a trailing comment
}

// blameCondition attributes an error to the condition if the table is readable
// without it.
func (s *selection) blameCondition(ctx context.Context, err error) error {
	if s.q.Where == "" || mysqldial.ServerCode(err) == 0 || Transient(err) || s.run(ctx, s.selectRows()+" LIMIT 0", s.discard) != nil {
		return err
	}
	return s.fatal(errcode.SnapshotRequestRejected, fmt.Sprintf("the source rejected the snapshot condition for table %s: %s", s.q.Table, s.q.Where),
		"correct the condition and start the snapshot again, after running: "+CancelCommand, err)
}
