//go:build integration

package engine

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
)

// runOnce checks the error code of a run, which is "" for success.
func runOnce(t *testing.T, cfg *config.Config, want errcode.Code) {
	t.Helper()
	if err := launch(t, cfg, Options{Once: true}).result(); errcode.Of(err) != want || want == "" && err != nil {
		t.Fatalf("Run: %v, want %q", err, want)
	} else if err != nil && strings.Count(errcode.Text(err), string(want)) != 1 {
		t.Errorf("the error is not reported once: %s", errcode.Text(err))
	}
}

func hasLines(t *testing.T, s config.Sink, want int) {
	t.Helper()
	data, _ := os.ReadFile(s.File.Path)
	if got := bytes.Count(data, []byte("\n")); got != want {
		t.Fatalf("sink %s has %d lines, want %d", s.Name, got, want)
	}
}

func TestOncePublishesSnapshotAndBacklog(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"mysql", "mysql84", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			if kind != "mysql" {
				testenv.FullOnly(t)
			}
			db := testenv.MySQL(t, kind)
			s, out := shop{db, db.Database()}, fileSink(t, "out")
			s.exec("CREATE TABLE $.items (id INT PRIMARY KEY)")
			s.exec("INSERT INTO $.items VALUES (1), (2)")
			cfg := newConfig(t, s.destination(out))
			cfg.Destinations[0].Start = config.StartSnapshot
			runOnce(t, cfg, "")
			hasLines(t, out, 2)
			for n := 2; n < 2048; n *= 2 {
				s.exec(fmt.Sprintf("INSERT INTO $.items SELECT id + %d FROM $.items", n))
			}
			for range 2 {
				s.exec("FLUSH LOCAL BINARY LOGS") // the end of the binlog is no transaction end
				runOnce(t, cfg, "")
				hasLines(t, out, 2048)
			}
		})
	}
}

func TestOnceFailsAfterFinishingTheOtherSinks(t *testing.T) {
	t.Parallel()
	s, good, bad := newShop(t), fileSink(t, "good"), fileSink(t, "bad")
	bad.KeyColumns = []config.KeyColumns{{Table: s.name + ".items", Columns: []string{"missing"}}}
	cfg := newConfig(t, s.destination(good, bad))
	cfg.OnFailure = config.FailureWait
	runOnce(t, cfg, "")
	s.exec("INSERT INTO $.items VALUES (1)")
	runOnce(t, cfg, errcode.SinkKeyColumnMissing)
	hasLines(t, good, 1)

	e := launch(t, cfg, Options{})
	must(t, e.WaitReady(t.Context(), s.name))
	must(t, e.Pause(t.Context(), s.name, "bad"))
	must(t, e.stop())
	s.exec("INSERT INTO $.items VALUES (2)")
	runOnce(t, cfg, errcode.EngineIncomplete)
	hasLines(t, good, 2)

	cfg = newConfig(t, s.destination(good))
	cfg.OnFailure, cfg.Destinations[0].Source.Password = config.FailureWait, "wrong"
	runOnce(t, cfg, errcode.SourceLoginFailed)
}

func TestOnceFailsWhenReadingStops(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	s, out := newShop(t), fileSink(t, "out")
	cfg := newConfig(t, s.destination(out))
	cfg.OnFailure = config.FailureWait
	cfg.Destinations[0].Columns = []config.ColumnSelection{{Table: s.name + ".other", Exclude: []string{"missing"}}}
	runOnce(t, cfg, "")
	s.exec("INSERT INTO $.items VALUES (1)")
	s.exec("CREATE TABLE $.other LIKE $.items")
	s.exec("INSERT INTO $.other VALUES (1)")
	runOnce(t, cfg, errcode.SourceColumnRule)
	hasLines(t, out, 1)
}

func TestOnceDoesNotWaitForALease(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	s := newShop(t)
	cfg := newConfig(t, s.destination(fileSink(t, "out")))
	cfg.OnFailure = config.FailureWait
	useZooKeeper(t, cfg)
	owner := launch(t, cfg, Options{})
	owner.await("the source", connected)
	runOnce(t, cfg, errcode.StateInUse)
	must(t, owner.stop())
	runOnce(t, cfg, "")
}

func TestOnceFailsIfItCannotFinish(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s := newShop(t)
	s.exec("INSERT INTO $.items VALUES (1)")
	conn := s.Connect(s.name)
	defer conn.Close()
	_, err := conn.Execute("LOCK TABLES items WRITE") // blocks the snapshot
	must(t, err)
	for want, limits := range map[string][2]time.Duration{"no progress": {time.Second, time.Hour}, "interrupted": {time.Hour, time.Second}} {
		cfg := newConfig(t, s.destination(fileSink(t, "out")))
		cfg.Destinations[0].Start = config.StartSnapshot
		e, err := New(cfg, Options{Once: true, Logger: slog.New(slog.DiscardHandler)})
		must(t, err)
		e.oncePatience = limits[0]
		ctx, cancel := context.WithTimeout(t.Context(), limits[1])
		if err := e.Run(ctx); errcode.Of(err) != errcode.EngineIncomplete || !strings.Contains(err.Error(), want) {
			t.Errorf("Run: %v, want %q", err, want)
		}
		cancel()
	}
}

func TestOnceCountsAScanAsProgress(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	s := newShop(t)
	network := link.Start(t, s.Addr)
	out := fileSink(t, "out")
	cfg := newConfig(t, s.destination(out))
	d := &cfg.Destinations[0]
	d.Source.Address = []string{network.Addr}
	s.exec("CREATE TABLE $.wide (id INT PRIMARY KEY, data TEXT)")
	runOnce(t, cfg, "")
	for i := range 20 {
		s.exec(fmt.Sprintf("INSERT INTO $.wide VALUES (%d, REPEAT('x', 40000))", i))
	}
	d.Sinks[0].Columns = []config.ColumnRule{{Table: s.name + ".wide", Exclude: []string{"data"}}}
	network.Set(link.Faults{BytesPerSecond: 80_000})
	e, err := New(cfg, Options{Once: true, Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	e.oncePatience = 6 * time.Second // the scan takes longer
	must(t, e.Run(t.Context()))
	hasLines(t, out, 20)
}
