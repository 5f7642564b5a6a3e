//go:build integration

package engine

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func expectFindings(t *testing.T, cfg *config.Config, errs int, texts ...string) {
	t.Helper()
	findings := Check(t.Context(), cfg, Options{})
	all := fmt.Sprint(findings)
	if slices.ContainsFunc(findings, func(f Finding) bool { return f.Severity == SeverityError }) != (errs > 0) || slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(all, s) }) {
		t.Errorf("want %d errors and %q in %s", errs, texts, all)
	}
}

func TestCheckListsKeysAndTopics(t *testing.T) {
	t.Parallel()
	s, out := newShop(t), fileSink(t, "out")
	s.exec("CREATE TABLE $.users (email VARCHAR(50) NOT NULL UNIQUE)")
	s.exec("CREATE TABLE $.logs (line INT)")
	out.Topic = "{table}"
	expectFindings(t, newConfig(t, s.destination(out)), 0,
		"key rule unique", "items: primary key (id), topic items", "users: unique key (email)", "logs: no key", "no position is saved")
	out.KeyRule, out.KeyColumns = config.KeyRuleLegacy, []config.KeyColumns{{Table: "*.logs", Columns: []string{"line"}}}
	expectFindings(t, newConfig(t, s.destination(out)), 0, "key rule legacy", "users: no key", "logs: key_columns (line)")
}

func TestCheckRejectsAMissingStartPosition(t *testing.T) {
	t.Parallel()
	d := newShop(t).destination(fileSink(t, "out"))
	d.Start = "binlog.999999:4"
	expectFindings(t, newConfig(t, d), 1, "binlog.999999")
}

func TestCheckFindsEveryCorruptStateFile(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s, out := newShop(t), fileSink(t, "out")
	s.exec("INSERT INTO $.items VALUES (1)")
	cfg := newConfig(t, s.destination(out))
	e := launch(t, cfg, Options{})
	e.await("a connection", connected)
	p, err := e.pipeline(s.name)
	must(t, err)
	// A shutdown can leave the files of an acknowledged chunk, which nothing reads. Keep the chunk pending.
	defer p.Snapshots.Retain()()
	_, err = e.StartSnapshot(t.Context(), s.name, admin.SnapshotOrder{})
	must(t, err)
	awaitLines(t, 1, out)
	expectFindings(t, cfg, 0, "open in a running binlogmq")
	must(t, e.stop())
	files, _ := filepath.Glob(filepath.Join(cfg.Meta.File.Directory, "*.json"))
	if len(files) < 6 {
		t.Fatalf("want a replica seed, a cursor, a schema history, a snapshot log, and a chunk's header and rows: %q", files)
	}
	for _, path := range files {
		data, err := os.ReadFile(path)
		must(t, err)
		must(t, os.WriteFile(path, data[:len(data)/2], 0o600))
		if name := filepath.Base(path); strings.Contains(name, "replica") || strings.Contains(name, "files") { // a start replaces them
			expectFindings(t, cfg, 0, "can resume at")
		} else {
			expectFindings(t, cfg, 1, path)
		}
		must(t, os.WriteFile(path, data, 0o600))
	}
	expectFindings(t, cfg, 0, "can resume at")
}

func TestAddedTableGetsASnapshot(t *testing.T) {
	t.Parallel()
	s, out := newShop(t), fileSink(t, "out")
	s.exec("INSERT INTO $.items VALUES (1)")
	s.exec("CREATE TABLE $.added LIKE $.items")
	s.exec("INSERT INTO $.added VALUES (2)")
	d := s.destination(out)
	d.Start, d.Tables = config.StartSnapshot, []string{s.name + ".items"}
	cfg := newConfig(t, d)
	e := launch(t, cfg, Options{})
	awaitLines(t, 1, out)
	must(t, e.stop())

	cfg.Destinations[0].Tables = []string{s.name + ".*"}
	launch(t, cfg, Options{})
	awaitLines(t, 2, out)
}
