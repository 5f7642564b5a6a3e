package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/file"
)

// TestShow prints every saved cursor, also what the configuration does not name.
func TestShow(t *testing.T) {
	config, dir := settings(t)
	store, err := file.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	sinkState := &bridge.State{Version: 1, Epoch: 3, Offset: 2 << 32, Fingerprint: "x"}
	text, err := sinkState.Encode()
	if err != nil {
		t.Fatal(err)
	}
	gtids, err := event.ParseGTIDSet("0-1-7")
	if err != nil {
		t.Fatal(err)
	}
	save := func(client string, c event.Cursor) {
		r := &meta.Record{Cursor: c, SavedAt: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
		if err := store.Save(context.Background(), meta.Identity{Destination: "shop", Client: client}, r); err != nil {
			t.Fatal(err)
		}
	}
	save("sink-out", event.Cursor{Position: event.Position{File: "binlog.000007", Offset: 4711, GTIDs: gtids, ServerUUID: "1"}, Ordinal: 12, Progress: 3, State: text})
	save("sink-gone", event.Cursor{Position: event.Position{File: "binlog.000001", Offset: 4}})
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	code, out, errs := call(t, "", "cursor", "show", "-c", config)
	want := "State: " + dir + `
shop/sink-gone
  note        not a sink in this configuration
  position    binlog.000001:4
  ordinal     0
  saved       2026-01-02T03:04:05Z
shop/sink-out
  position    binlog.000007:4711
  gtids       0-1-7
  server      1
  ordinal     12
  progress    3 in the next transaction
  epoch       3
  shutdown    still running or unclean; later messages may be published
  saved       2026-01-02T03:04:05Z
`
	if code != 0 || out != want || errs != "" {
		t.Errorf("exit code %d\n%s%s\nwanted\n%s", code, out, errs, want)
	}
	// Nobody waits for a sink that does not come back.
	forget := []string{"cursor", "forget", "-c", config, "--destination", "shop", "--of", "gone"}
	if code, out, errs := call(t, "no\n", forget...); code != 1 || !strings.Contains(out, "old position  binlog.000001:4") || !strings.Contains(errs, "nothing was changed") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
	if code, out, errs := call(t, "", append(forget, "--yes")...); code != 0 || !strings.HasSuffix(out, "Cursor deleted.\n") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
	if code, out, errs := call(t, "", append(forget, "--yes")...); code != 1 || !strings.Contains(errs, "CLI_NOT_FOUND") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}

// I5: skip decisions are exported with the cursors.
func TestExportSkipDecisions(t *testing.T) {
	config, dir := settings(t)
	other, there := settings(t)
	open := func(dir string, f func(*file.Store)) {
		t.Helper()
		s, err := file.Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = s.Close() }()
		f(s)
	}
	const history = `{"format":1,"tables_at":{"file":"binlog.000001","offset":4,"gtids":"","server_uuid":"s"},"read":{"file":"binlog.000001","offset":900,"gtids":"","server_uuid":"s"},"tables":[]%s}`
	const passed = `,"passed_over":[{"schema":"shop","table":"t","definition":"d","from":{"file":"binlog.000001","offset":50,"gtids":"","server_uuid":"s"}}]`
	ctx := t.Context()
	for _, with := range []string{"", passed} {
		open(dir, func(s *file.Store) {
			if err := s.SaveDocument(ctx, "shop", meta.SchemaHistory, fmt.Appendf(nil, history, with)); err != nil {
				t.Fatal(err)
			}
			lease, err := s.TryAcquire(ctx, "shop")
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = lease.Release(ctx) }()
			if err := s.Save(ctx, meta.Identity{Destination: "shop", Client: "sink-orders"}, &meta.Record{}); err != nil {
				t.Fatal(err)
			}
		})
		code, out, errs := call(t, "", "cursor", "export", "-c", config)
		if code != 0 || strings.Contains(out, "schema_histories") != (with != "") {
			t.Fatal(code, out, errs)
		}
		from := filepath.Join(t.TempDir(), "cursors.json")
		if err := os.WriteFile(from, []byte(out), 0o600); err != nil {
			t.Fatal(err)
		}
		code, out, errs = call(t, "", "cursor", "import", "-c", other, "--from", from, "--yes")
		if code != 0 || strings.Contains(out, "stay skipped") != (with != "") {
			t.Fatal(code, out, errs)
		}
		open(there, func(s *file.Store) {
			h := state.NewHistory(s, "shop")
			if err := h.Load(ctx); err != nil {
				t.Fatal(err)
			}
			if any, _ := h.PassesOver(tablename.Name{Schema: "shop", Table: "t"}); any != (with != "") {
				t.Error("the skip decisions were not transferred")
			}
		})
	}
}

// savedCursors makes a store with a cursor of each of these sinks of destination shop, and returns its configuration.
func savedCursors(t *testing.T, more string, sinks ...string) (path string, cfg *config.Config) {
	t.Helper()
	dir := t.TempDir()
	text := "meta: { file: { directory: " + dir + " } }\ndestinations:\n  - name: shop\n    source: { address: 127.0.0.1:1, user: u, password: p }\n" + more + "    sinks:\n"
	store, err := file.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	for i, name := range sinks {
		delivery := "sequenced"
		if name == "transactional" {
			delivery = name
		}
		text += "      - { name: " + name + ", kafka: { brokers: [127.0.0.1:1], delivery: " + delivery + " } }\n"
		r := &meta.Record{Cursor: event.Cursor{Ordinal: int64(i), Position: event.Position{File: "binlog.000001", Offset: uint64(1000 + i)}}}
		if err := store.Save(t.Context(), state.SinkID("shop", name), r); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.Save(t.Context(), state.SinkID("shop", "removed"), &meta.Record{Cursor: event.Cursor{Position: event.Position{File: "binlog.000001", Offset: 4}}}); err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if cfg, err = config.Load(path); err != nil {
		t.Fatal(err)
	}
	return path, cfg
}

// corruptCursor makes a sink's saved cursor unreadable.
func corruptCursor(t *testing.T, cfg *config.Config, name string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(cfg.Meta.File.Directory, "*sink-"+name+".cursor.json"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	if err := os.WriteFile(files[0], []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// A corrupt cursor does not hide the others.
func TestCursorShowCorrupt(t *testing.T) {
	path, cfg := savedCursors(t, "", "a", "b", "c")
	corruptCursor(t, cfg, "a")
	corruptCursor(t, cfg, "c")
	code, out, errs := call(t, "", "cursor", "show", "-c", path)
	if code != 1 || !strings.Contains(errs, "sink-a") || !strings.Contains(errs, "sink-c") || !strings.Contains(out, "shop/sink-b\n") || !strings.Contains(out, "shop/sink-removed\n") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
	if code, out, errs = call(t, "", "cursor", "export", "-c", path); code != 1 || out != "" || !strings.Contains(errs, "STATE_CORRUPT") {
		t.Errorf("a partial export: exit code %d\n%s%s", code, out, errs)
	}
}
