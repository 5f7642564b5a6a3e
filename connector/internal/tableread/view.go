package tableread

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/internal/budget"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// View is a consistent read view of one table.
type View struct {
	// High is the binlog end after the view was created.
	High event.Position

	// Scan streams all rows in chunks. The last chunk has End set and may be empty.
	// Every call sees the same rows.
	Scan func(visit func(*Chunk) error) error
}

// Scan has the connections for reading a table that cannot be read by key.
type Scan struct {
	rows     *link
	probe    *link // see watchLock
	observer *link // the stream may take it
}

// WithScan acquires every connection that a scan of the given server needs, and then
// calls f. A scan cannot resume, so it must not run short after its first row.
func (r *Reader) WithScan(ctx context.Context, uuid string, f func(*Scan) error) error {
	leases, err := r.Budget.AcquireScan(ctx, r.request(uuid))
	switch {
	case errors.Is(err, budget.ErrLimit): // other tables need fewer
		return fmt.Errorf("a table without a key needs %d connections besides the stream's %d: %w", budget.Scan, budget.Stream, err)
	case err != nil:
		return fmt.Errorf("%w: %w", ErrConnect, err)
	}
	s := &Scan{rows: r.linkOf(leases[0]), probe: leases[1].Conn.(*link), observer: leases[budget.Scan].Conn.(*link)}
	s.probe.settings = "" // the statement also shows that the connection is alive
	if err = s.probe.apply(ctx, s.probe.rowSettings(1, 0)); err == nil {
		err = f(s)
	}
	revoked := leases[1].Release(!s.probe.broken)
	for _, lease := range leases[budget.Scan:] {
		lease.Release(!lease.Conn.(*link).broken)
	}
	if err = r.release(leases[0], err); err != nil && revoked {
		return ErrRevoked
	}
	return err
}

// WithView calls f with a view of a table. q must have a Definition. After an error,
// the Scan is unusable.
//
// The view holds the table's metadata lock. DDL would wait for it, and writers
// would wait for the DDL. So if anything queues for the table, WithView drops the
// view, cancels f's context and returns ErrYielded.
func (s *Scan) WithView(ctx context.Context, q Query, f func(context.Context, View) error) error {
	q.Timeout = 0
	selected, err := s.rows.prepare(ctx, &q)
	if err != nil {
		return err
	}
	if err = selected.openView(ctx); err == nil {
		empty := *selected.chunk
		err = s.watched(ctx, q.Table, func(ctx context.Context) error {
			return f(ctx, View{High: empty.High, Scan: func(visit func(*Chunk) error) error { return selected.scan(ctx, empty, visit) }})
		})
	}
	if err == nil {
		// f has succeeded, even if the watcher has closed the connection since.
		_, err := s.rows.Query(ctx, "COMMIT")
		s.rows.broken = err != nil || s.rows.SetScanning(ctx, false) != nil
		return nil
	}
	s.rows.broken = true // disconnecting ends the transaction
	return err
}

func (s *selection) openView(ctx context.Context) (err error) {
	if err := s.applySettings(ctx); err != nil {
		return err
	}
	for _, sql := range []string{"START TRANSACTION WITH CONSISTENT SNAPSHOT", openTable(s.q.Table, "1")} {
		if _, err := s.Query(ctx, sql); err != nil {
			return err
		}
	}
	s.chunk.High, err = s.BinlogEnd(ctx)
	return err
}

// watched calls f, and ends it and the view if anything waits for the table.
func (s *Scan) watched(ctx context.Context, name tablename.Name, f func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	done := make(chan struct{}) // unlike ctx, it lets a probe finish and keep its connection
	defer close(done)
	watcher.Go(func() {
		if err := s.watchLock(ctx, done, name); err != nil {
			cancel(err)
			s.rows.Close() // f may be slow to return
		}
	})
	err := f(ctx)
	if err != nil {
		cancel(err)
		return context.Cause(ctx)
	}
	return nil
}

func (s *selection) scan(ctx context.Context, empty Chunk, visit func(*Chunk) error) error {
	if err := s.SetScanning(ctx, true); err != nil {
		return err
	}
	s.chunk = new(empty)
	flush := func(end bool) error {
		s.seal()
		chunk := s.chunk
		chunk.End, chunk.Scanned, s.chunk = end, len(chunk.Ends), new(empty)
		return visit(chunk)
	}
	err := s.run(ctx, s.selectRows()+s.condition("WHERE"), func(fields []snapshot.Field) error {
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
func (s *Scan) watchLock(ctx context.Context, done <-chan struct{}, name tablename.Name) error {
	for {
		select {
		case <-done:
			return nil
		case <-time.After(probeInterval):
		}
		if err := probeLock(ctx, s.probe, s.observer, name); err != nil {
			return err
		}
	}
}

func probeLock(ctx context.Context, probe, observer *link, name tablename.Name) error {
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
