package cli

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/meta/file"
)

func openFiles(t *testing.T, dir string) *file.Store {
	t.Helper()
	s, err := file.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// TestSnapshotCommands: a request goes to the running process, or else into the store.
func TestSnapshotCommands(t *testing.T) {
	path, dir := settings(t)
	expect := func(code int, words string, args ...string) (out string) {
		t.Helper()
		got, out, errs := call(t, "", append([]string{"snapshot", args[0], "-c", path}, args[1:]...)...)
		if got != code || !strings.Contains(out+errs, words) {
			t.Errorf("%v: exit code %d, %s%s; want %q", args, got, out, errs, words)
		}
		return out
	}
	expect(0, "audit: 0 queued (saved state in "+dir, "status")
	out := expect(0, "runs at the next start", "start", "--destination", "shop", "--tables", "shop.a, shop.b*", "--sink", "other", "--where", "shop.a=x = 'a=b'")
	id := strings.Fields(out)[1]
	expect(0, "requested", "start", "--destination", "shop")
	out = expect(0, "shop: 2 queued", "status", "--destination", "shop")
	for _, words := range []string{id, " other\n", " shop.a, shop.b*\n", " shop.a: x = 'a=b'\n", " all\n"} {
		if !strings.Contains(out, words) {
			t.Errorf("%q is not in %s", words, out)
		}
	}
	expect(1, "CLI_NOT_FOUND", "cancel", "--destination", "shop", "--id", "nope")
	expect(0, "canceled "+id, "cancel", "--destination", "shop", "--id", id)
	expect(0, "shop: 1 queued", "status")
	expect(0, "canceled all", "cancel", "--destination", "shop")
	expect(0, "shop: 0 queued", "status")
	expect(1, "CLI_NOT_FOUND", "cancel", "--destination", "shop")

	store := openFiles(t, dir)
	expect(1, "CLI_ADMIN_UNREACHABLE", "start", "--destination", "shop")
	expect(1, "CLI_ADMIN_UNREACHABLE", "start", "--destination", "shop", "--admin", "127.0.0.1:1")

	cfg, err := config.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	p, err := engine.New(cfg, engine.Options{State: store})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Shutdown(t.Context()) }()
	t.Setenv("BINLOGMQ_ADMIN_TOKEN", "s3cret")
	access := func() admin.Access { return admin.Access{Token: credential.Static("s3cret")} }
	report := func() admin.Report {
		r := p.Status()
		r.Destinations[0].Snapshot.State, r.Destinations[0].Snapshot.Error, r.Destinations[1].Snapshot = "failing", "no SELECT", nil
		return r
	}
	s, err := admin.Serve(admin.Options{Address: "127.0.0.1:0", Report: report, Snapshots: p, Access: access})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close(t.Context()) }()
	out = expect(0, "running process", "start", "--destination", "shop", "--sinks", "out", "--admin", s.Addr())
	id = strings.Fields(out)[1]
	if q := p.Status().Destinations[0].Snapshot.Queue; len(q) != 1 || q[0].ID != id || !slices.Equal(q[0].Sinks, []string{"out"}) || q[0].Reason != snapshot.ReasonOrdered {
		t.Errorf("queued: %+v", q)
	}
	out = expect(0, "shop: failing, 0 of 0 tables done, 0 rows", "status", "--destination", "shop", "--admin", "http://"+s.Addr()+"/")
	if !strings.Contains(out, id) || !strings.Contains(out, "no SELECT") {
		t.Error(out)
	}
	expect(1, "HTTP 409", "status", "--admin", s.Addr())
	expect(1, "HTTP 404", "cancel", "--destination", "shop", "--id", "nope", "--admin", s.Addr())
	expect(0, "canceled all", "cancel", "--destination", "shop", "--admin", s.Addr())
	if q := p.Status().Destinations[0].Snapshot.Queue; len(q) != 0 {
		t.Errorf("cancelled: %+v", q)
	}
	expect(1, "HTTP 404", "cancel", "--destination", "shop", "--admin", s.Addr())
	for name, o := range map[string]admin.SnapshotOrder{
		"sink": {Sinks: []string{"nope"}}, "pattern": {Tables: []string{"a"}}, "condition": {Where: map[string]string{"a.b": ")"}}, "id": {ID: "x"},
	} {
		if _, err := p.StartSnapshot(t.Context(), "shop", o); !errors.Is(err, admin.ErrOrder) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := p.StartSnapshot(t.Context(), "nope", admin.SnapshotOrder{}); !errors.Is(err, admin.ErrUnknown) {
		t.Error(err)
	}
}
