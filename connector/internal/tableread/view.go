package tableread

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	mysqldial "github.com/binlogmq/binlogmq/internal/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/retry"
)

// View is a consistent read view of one table.
type View struct {
	// High is the binlog end after the view was created.
	High event.Position

	// Scan streams all rows in chunks. The last chunk has End set and may be empty.
	// Every call sees the same rows.
	Scan func(visit func(*Chunk) error) error
}

// WithView calls f with a view of a table that cannot be read by key. q must have
// a Definition.
//
// The view holds the table's metadata lock. DDL would wait for it, and writers
// would wait for the DDL. So if anything queues for the table, WithView drops the
// view, cancels f's context and returns ErrYielded.
func (r *Reader) WithView(ctx context.Context, q Query, f func(context.Context, View) error) error {
	q.Timeout = 0
	return r.use(ctx, q.After.Position.ServerUUID, func(l *link) error {
		s, err := l.prepare(ctx, &q)
		if err != nil {
			return err
		}
		if err = s.withView(ctx, f); err == nil {
			_, err = l.data.Query(ctx, "COMMIT")
		}
		l.broken = err != nil // disconnecting ends the transaction
		return err
	})
}

func (s *selection) withView(ctx context.Context, f func(context.Context, View) error) (err error) {
	for _, sql := range []string{"START TRANSACTION WITH CONSISTENT SNAPSHOT", openTable(s.q.Table, "1")} {
		if _, err := s.data.Query(ctx, sql); err != nil {
			return err
		}
	}
	if s.chunk.High, err = s.meta.BinlogEnd(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	socket := s.data.Conn().Conn.Conn
	watcher.Go(func() {
		if err := watchLock(ctx, s.meta, s.q.Table); ctx.Err() == nil {
			cancel(err)
			_ = socket.Close() // f may be slow to return
		}
	})
	empty := *s.chunk
	err = f(ctx, View{High: empty.High, Scan: func(visit func(*Chunk) error) error { return s.scan(ctx, empty, visit) }})
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (s *selection) scan(ctx context.Context, empty Chunk, visit func(*Chunk) error) error {
	s.chunk = new(empty)
	flush := func(end bool) error {
		s.seal()
		chunk := s.chunk
		chunk.End, chunk.Scanned, s.chunk = end, len(chunk.Ends), new(empty)
		return visit(chunk)
	}
	err := s.run(ctx, s.def.selectRows+s.condition("WHERE"), func(fields []mysql.FieldValue) error {
		if err := s.add(fields); err != nil || len(s.scratch) < s.q.Bytes && len(s.chunk.Ends) < s.q.Rows {
			return err
		}
		return flush(false)
	})
	if err != nil {
		return s.blameCondition(ctx, err)
	}
	return flush(true)
}

// probeInterval is the pause between probes for waiting DDL.
const probeInterval = 50 * time.Millisecond

// watchLock returns ErrYielded as soon as queries on the table would have to wait.
// Seeing other accounts' statements needs the PROCESS privilege, so one session
// opens the table repeatedly and a second one checks whether the first is blocked.
func watchLock(ctx context.Context, origin Session, name ddl.Name) error {
	if err := retry.Sleep(ctx, probeInterval); err != nil { // small tables finish first
		return err
	}
	probe, err := clone(ctx, origin, "SET SESSION lock_wait_timeout=1")
	if err != nil {
		return err
	}
	defer probe.Close()
	observer, err := clone(ctx, origin, "SET SESSION wait_timeout=86400")
	if err != nil {
		return err
	}
	defer observer.Close()
	for err == nil {
		if err = probeLock(ctx, probe, observer, name); err == nil {
			err = retry.Sleep(ctx, probeInterval)
		}
	}
	return err
}

func probeLock(ctx context.Context, probe, observer Session, name ddl.Name) error {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	showState := fmt.Sprintf("SELECT STATE FROM information_schema.PROCESSLIST WHERE ID=%d", probe.Conn().GetConnectionID())
	done := make(chan error, 1)
	running.Go(func() {
		_, err := probe.Query(ctx, openTable(name, "1"))
		done <- err
	})
	for {
		select {
		case err := <-done:
			if mysqldial.ServerCode(err) == mysql.ER_LOCK_WAIT_TIMEOUT {
				return ErrYielded
			}
			return err
		case <-time.After(probeInterval):
		}
		// If the process list is unavailable, the probe's own timeout decides.
		if state, _ := queryValue(ctx, observer, showState); strings.HasPrefix(state, "Waiting for table") {
			return ErrYielded
		}
	}
}
