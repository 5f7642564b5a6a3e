//go:build integration

package connector

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

// I13: a reader names its waits for a lock, for another reader's lookup and for an idle source.
// Its background queries do not hide that it hangs.
func TestReadersNameTheirWaits(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s := testenv.NewMySQL(t, "mariadb") // its information_schema waits for metadata locks
	db := s.Database()
	s.Exec("CREATE TABLE " + db + ".a (id INT PRIMARY KEY)")
	s.Exec("CREATE TABLE " + db + ".b (id INT PRIMARY KEY)")
	from := start(t, newConnector(t, s, "latest", db+".*"))
	awaitBlocked := func(where string) {
		wait(t, func() bool {
			return len(s.Query("SELECT ID FROM information_schema.PROCESSLIST WHERE STATE LIKE '%metadata lock' AND "+where)) > 0
		})
	}

	// The RENAME holds an exclusive lock on a while it waits for b.
	var running sync.WaitGroup
	holder, renamer := s.Connect(db), s.Connect(db)
	executor(t, holder)("BEGIN", "SELECT * FROM b")
	running.Go(func() {
		if _, err := renamer.Execute("RENAME TABLE a TO c, b TO d"); err != nil {
			t.Error(err)
		}
	})
	awaitBlocked("INFO LIKE 'RENAME%'")

	var log lockedbuf.Buffer
	var samples, rows atomic.Int64
	monitor := &stuck.Monitor{Log: slog.New(slog.NewTextHandler(&log, nil)), Interval: 250 * time.Millisecond}
	ctx, cancel := context.WithCancel(stuck.Scope{Monitor: monitor}.Attach(t.Context()))
	defer running.Wait()
	defer cancel()
	c := newConnectorWith(t, s, func(o *Options) { o.Config.Source.Heartbeat = config.Duration(time.Minute) }, db+".*")
	for range 2 {
		running.Go(func() {
			ctx, stop := stuck.Watch(ctx, stuck.Task{Code: errcode.EngineReaderStuck, Problem: func() string { return "it hangs" }, Probe: func() (any, bool) {
				samples.Add(1)
				return monitor.Lookups()
			}})
			defer stop()
			_ = c.Read(ctx, from, func(_ context.Context, events []*event.Event) error {
				if rows.Add(int64(len(rowsOf(events, "c")))) > 0 {
					<-ctx.Done()
				}
				return nil
			})
		})
	}
	expectNoIncident := func(during string) {
		enough := samples.Load() + 2*16
		wait(t, func() bool { return samples.Load() > enough })
		if strings.Contains(log.String(), "stacks=") {
			t.Errorf("stuck during %s:\n%s", during, log.String())
		}
	}
	awaitBlocked("USER = '" + s.ReplUser + "'")
	expectNoIncident("a lookup")
	executor(t, holder)("COMMIT")
	wait(t, func() bool { return c.Status().Events > 0 })
	expectNoIncident("an idle period")

	s.Exec("INSERT INTO " + db + ".c VALUES (1)")
	wait(t, func() bool { return len(monitor.Incidents()) == 2 })
}
