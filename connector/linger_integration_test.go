//go:build integration

package connector

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
)

// lingering is a reader of one table that counts what it delivers.
type lingering struct {
	*Connector
	t      *testing.T
	server *testenv.Server
	table  string
	from   event.Cursor

	rows, batches atomic.Int64
}

// overEachLink runs test with a reader that has yet to start.
func overEachLink(t *testing.T, linger time.Duration, test func(*testing.T, *lingering)) {
	for name, kind := range map[string]string{"plain": "mysql", "tls": "mysql84", "distant": "mariadb"} {
		t.Run(name, func(t *testing.T) {
			s := testenv.MySQL(t, kind)
			l := &lingering{t: t, server: s, table: s.Database() + ".t"}
			s.Exec("CREATE TABLE " + l.table + " (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT)")
			l.Connector = newConnectorWith(t, s, func(o *Options) {
				o.Config.Linger = config.Duration(linger)
				o.Config.Source.Heartbeat = config.Duration(50 * time.Millisecond)
				o.ReadTimeout = time.Hour
				o.Snapshots = snapshot.NewLog(nil)
				switch name {
				case "plain":
					o.Config.Source.DisableTLS = true
				case "distant":
					network := link.Start(t, s.Addr)
					network.Set(link.Faults{RoundTrip: 10 * time.Millisecond})
					o.Config.Source.Address = []string{network.Addr}
				}
			}, l.table)
			l.from = start(t, l.Connector)
			test(t, l)
		})
	}
}

// read reads until the test ends.
func (l *lingering) read() {
	ended := make(chan error)
	go func() {
		ended <- l.Read(l.t.Context(), l.from, func(_ context.Context, events []*event.Event) error {
			l.batches.Add(1)
			l.rows.Add(int64(len(rowsOf(events, "t"))))
			return nil
		})
	}()
	l.t.Cleanup(func() {
		if err := <-ended; !errors.Is(err, context.Canceled) {
			l.t.Error(err)
		}
	})
}

func (l *lingering) insert() { l.server.Exec("INSERT INTO " + l.table + " (v) VALUES ('')") }

func (l *lingering) await(what string, rows int64) {
	l.t.Helper()
	process.Eventually(l.t, what, 2*time.Minute, func() bool { return l.rows.Load() == rows })
}

// With a linger of an hour, whatever waits for it fails the test.
func TestOnlyTheLiveStreamLingers(t *testing.T) {
	overEachLink(t, time.Hour, func(t *testing.T, l *lingering) {
		for range 10 {
			l.insert()
			l.server.Exec("FLUSH BINARY LOGS") // so that the server sends the backlog in pieces
		}
		l.insert()
		l.settle()
		l.read()
		l.await("the backlog", 11)

		received := l.Status().Bytes
		process.Eventually(t, "a heartbeat", 2*time.Minute, func() bool { return l.Status().Bytes > received })
		l.insert()
		l.await("a change after a quiet period", 12)

		l.server.Exec(fmt.Sprintf("INSERT INTO %s (v) SELECT REPEAT('x', 5000) FROM %[1]s a, %[1]s b", l.table))
		l.await("a large transaction", 156)

		l.insert() // the snapshot must read past this
		if err := l.opt.Snapshots.Order(t.Context(), snapshot.Request{ID: "1", Reason: snapshot.ReasonOrdered}); err != nil {
			t.Fatal(err)
		}
		process.Eventually(t, "a snapshot", 2*time.Minute, func() bool { return l.rows.Load() >= 2*156+1 })
	})
}

// settle waits for the checkpoint that MariaDB logs some time after a rotation.
func (l *lingering) settle() {
	if !l.server.MariaDB() {
		return
	}
	file := l.server.Query("SHOW MASTER STATUS")[0][0]
	process.Eventually(l.t, "the binlog checkpoint", 2*time.Minute, func() bool {
		for _, e := range l.server.Query("SHOW BINLOG EVENTS IN '" + file + "'") {
			if e[2] == "Binlog_checkpoint" && e[5] == file {
				return true
			}
		}
		return false
	})
}

func TestBatchesGrowWithTime(t *testing.T) {
	testenv.FullOnly(t)
	const linger = 500 * time.Millisecond
	overEachLink(t, linger, func(t *testing.T, l *lingering) {
		l.read()
		l.insert()
		l.await("the first row", 1)
		began := time.Now()
		for range 60 {
			l.insert()
			time.Sleep(5 * time.Millisecond)
		}
		l.await("all rows", 61)
		// A read that ends inside a transaction, or with a heartbeat, is followed by another.
		if limit := 2 * int64(time.Since(began)/linger+2); l.batches.Load() > limit {
			t.Errorf("%d batches, want at most %d", l.batches.Load(), limit)
		}
	})
}
