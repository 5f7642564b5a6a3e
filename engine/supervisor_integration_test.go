//go:build integration

package engine

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

func TestRestartsAreIndependent(t *testing.T) {
	t.Parallel()
	one, two := newShop(t), newShop(t)
	a, b, c := fileSink(t, "a"), fileSink(t, "b"), fileSink(t, "c")
	e := launch(t, newConfig(t, one.destination(a, b), two.destination(c)), Options{})
	must(t, errors.Join(e.WaitReady(t.Context(), one.name), e.WaitReady(t.Context(), two.name)))
	insert := func(id int) {
		one.exec(fmt.Sprintf("INSERT INTO $.items VALUES (%d)", id))
		two.exec(fmt.Sprintf("INSERT INTO $.items VALUES (%d)", id))
		awaitLines(t, id, a, b, c)
	}
	insert(1)
	// Restarts are asynchronous. A counter that returns to zero shows the new instance.
	e.await("the first message", func(d admin.Destination) bool { return d.Sinks[0].Messages == 1 })
	must(t, e.RestartSink(one.name, "a"))
	e.await("the sink restart", func(d admin.Destination) bool { return d.Sinks[0].Messages == 0 })
	insert(2)
	e.await("new counters in sink a only", func(d admin.Destination) bool { return d.Sinks[0].Messages == 1 && d.Sinks[1].Messages == 2 })
	must(t, e.RestartDestination(one.name))
	e.await("the destination restart", func(d admin.Destination) bool { return d.Sinks[1].Messages == 0 })
	insert(3)
	e.await("new counters in one destination only", func(d admin.Destination) bool {
		return d.Sinks[1].Messages == 1 && e.Status().Destinations[1].Sinks[0].Messages == 3
	})
	must(t, e.stop())
	awaitLines(t, 3, a, b, c)
	if e.logged("unclean shutdown")+e.logged("new epoch") > 0 {
		t.Error("a restart was not graceful")
	}
}

func TestFailedSinkLeavesTheOtherRunning(t *testing.T) {
	t.Parallel()
	s, good, bad := newShop(t), fileSink(t, "good"), fileSink(t, "bad")
	bad.KeyColumns = []config.KeyColumns{{Table: s.name + ".items", Columns: []string{"missing"}}}
	e := launch(t, newConfig(t, s.destination(good, bad)), Options{})
	e.await("the source", connected)
	s.exec("INSERT INTO $.items VALUES (1)")
	runner := e.supervisors()[0].observe().pipeline.sink("bad")
	eventually(t, "the failure", func() bool { return runner.failure() != nil })
	old := runner.publisher.Load()
	must(t, e.RestartSink(s.name, "bad"))
	// The first failure is cleared after the log line, but before the publisher is replaced.
	eventually(t, "a new publisher", func() bool { return runner.publisher.Load() != old })
	eventually(t, "a second failure", func() bool { return e.logged("restarting sink") == 1 && runner.failure() != nil })
	s.exec("INSERT INTO $.items VALUES (2)")
	awaitLines(t, 2, good)
	if err := e.stop(); errcode.Of(err) != errcode.SinkKeyColumnMissing {
		t.Errorf("Run: %v", err)
	}
}

// lockedAccount gives d an account of its own that cannot log in, and returns
// the function that sets whether it can.
func lockedAccount(t *testing.T, s shop, d *config.Destination) func(allow bool) {
	user := "u" + s.name[len(s.name)-12:]
	s.exec("CREATE USER " + user + " IDENTIFIED BY 'other'")
	t.Cleanup(func() { s.exec("DROP USER " + user) })
	s.exec("GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO " + user)
	d.Source.User, d.Source.Password = user, "true"
	return func(allow bool) { s.exec(fmt.Sprintf("ALTER USER %s IDENTIFIED BY '%t'", user, allow)) }
}

func useZooKeeper(t *testing.T, cfg *config.Config) {
	cfg.Meta = config.Meta{ZooKeeper: &config.MetaZooKeeper{DisableAuth: true, Servers: testenv.ZooKeeper(t).Servers, Root: "/binlogmq-test/" + testenv.Name(t)}}
}

func TestFailedDestinationRecoversWhileAnotherRuns(t *testing.T) {
	t.Parallel()
	for _, store := range testenv.ByTier([]string{"file"}, []string{"file", "zookeeper"}) {
		t.Run(store, func(t *testing.T) {
			s, out := newShop(t), fileSink(t, "out")
			d := s.destination(out)
			allow := lockedAccount(t, s, &d)
			if err := launch(t, newConfig(t, d), Options{}).result(); errcode.Of(err) != errcode.SourceLoginFailed {
				t.Fatalf("Run with only a failing destination: %v", err)
			}
			cfg := newConfig(t, d, newShop(t).destination(fileSink(t, "other")))
			if store == "zookeeper" {
				useZooKeeper(t, cfg)
			}
			e := launch(t, cfg, Options{})
			if err := e.WaitReady(t.Context(), s.name); errcode.Of(err) != errcode.SourceLoginFailed {
				t.Fatalf("WaitReady: %v", err)
			}
			allow(true)
			e.await("recovery", func(d admin.Destination) bool { return d.Connected && d.Healthy() })
			s.exec("INSERT INTO $.items VALUES (1)")
			awaitLines(t, 1, out)
			must(t, e.stop())
		})
	}
}

func TestSubscriberOutlivesASourceFailure(t *testing.T) {
	t.Parallel()
	s, ctx := newShop(t), t.Context()
	d := s.destination()
	allow := lockedAccount(t, s, &d)
	allow(true)
	e := launch(t, newConfig(t, d), Options{State: new(meta.Memory)})
	c := e.Server().Client(server.Identity{Destination: s.name, Client: "app"})
	must(t, c.Subscribe(ctx, ""))
	e.await("the source", connected)
	allow(false)
	root := s.Connect("")
	e.await("the failure", func(status admin.Destination) bool {
		for _, row := range s.Query("SELECT id FROM information_schema.processlist WHERE user = '" + d.Source.User + "'") {
			_, _ = root.Execute("KILL " + row[0]) // it may have ended
		}
		return status.State == server.Failed.String()
	})
	s.exec("INSERT INTO $.items VALUES (1)")
	allow(true)
	e.await("recovery", connected)
	for range 2 {
		eventually(t, "the row", func() bool {
			batch, err := c.GetWithoutAck(ctx, server.Size{}, server.NoWait)
			must(t, err)
			return slices.ContainsFunc(batch.Events, func(e *event.Event) bool { return e.Kind == event.Rows })
		})
		must(t, c.Rollback(ctx))
	}
	must(t, e.stop())
}

func TestHandoverToAnotherEngine(t *testing.T) {
	testenv.FullOnly(t) // TestClusterNodeStandsByAgainAfterAFailure has handovers in the quick tier
	t.Parallel()
	s, out := newShop(t), fileSink(t, "out")
	cfg := newConfig(t, s.destination(out))
	useZooKeeper(t, cfg)
	cfg.Meta.ZooKeeper.Weight, cfg.Meta.ZooKeeper.RebalanceDelay = new(0), config.Duration(time.Second)
	first := launch(t, cfg, Options{})
	first.await("the first owner", connected)
	s.exec("INSERT INTO $.items VALUES (1)")
	cfg.Meta.ZooKeeper.Weight = new(1)
	second := launch(t, cfg, Options{})
	second.await("the handover", connected)
	first.await("standby", func(d admin.Destination) bool { return d.State == admin.Standby })
	if _, err := first.StartSnapshot(t.Context(), s.name, admin.SnapshotOrder{}); !errors.Is(err, admin.ErrElsewhere) {
		t.Errorf("a request to the standby: %v", err)
	}
	s.exec("INSERT INTO $.items VALUES (2)")
	must(t, second.stop())
	s.exec("INSERT INTO $.items VALUES (3)")
	awaitLines(t, 3, out)
	must(t, first.stop())
}

func TestCustomStdoutAndMemoryState(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	cfg := newConfig(t, s.destination(config.Sink{Name: "out", File: &config.File{Path: "-"}}))
	var out lockedbuf.Buffer
	e := launch(t, cfg, Options{State: new(meta.Memory), Stdout: &out})
	must(t, e.WaitReady(t.Context(), s.name))
	s.exec("INSERT INTO $.items VALUES (7)")
	eventually(t, "the row", func() bool { return strings.Contains(out.String(), `{"id":"7"}`) })
	must(t, e.stop())
	if files, err := os.ReadDir(cfg.Meta.File.Directory); err != nil || len(files) > 0 {
		t.Errorf("state was written: %v, %v", files, err)
	}
}
