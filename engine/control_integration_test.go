//go:build integration

package engine

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// reloadable is an engine whose configuration file is a variable.
type reloadable struct {
	*testEngine
	file atomic.Pointer[config.Config]
}

func launchReloadable(t *testing.T, cfg *config.Config) *reloadable {
	e := new(reloadable)
	e.file.Store(cfg)
	e.testEngine = launch(t, cfg, Options{LoadConfig: func() (*config.Config, error) { return e.file.Load(), nil }})
	eventually(t, "the engine to run", e.running.Load)
	return e
}

// edit makes the file a changed copy of the running configuration.
func (e *reloadable) edit(change func(*config.Config, *config.Destination)) {
	cfg, err := e.current.Load().Resolve()
	must(e.t, err)
	change(cfg, &cfg.Destinations[0])
	e.file.Store(cfg)
}

func (e *reloadable) reload(request admin.ReloadRequest, actions ...string) {
	e.t.Helper()
	result, err := e.Reload(e.t.Context(), request)
	if err != nil || len(result.Errors) > 0 || !slices.Equal(result.Actions, actions) {
		e.t.Fatalf("want %q, got %+v, %v", actions, result, err)
	}
}

func wantCode(t *testing.T, err error, code errcode.Code) {
	t.Helper()
	if errcode.Of(err) != code {
		t.Fatalf("want %s, got %v", code, err)
	}
}

func valuesSink(t *testing.T, name string) config.Sink {
	s := fileSink(t, name)
	s.File.ValuesOnly = true
	return s
}

// awaitIDs waits until each sink has written these rows, and no others.
func awaitIDs(t *testing.T, want string, sinks ...config.Sink) {
	t.Helper()
	for _, s := range sinks {
		var ids []string
		eventually(t, "rows "+want+" in sink "+s.Name, func() bool {
			data, _ := os.ReadFile(s.File.Path)
			ids = nil
			for line := range strings.Lines(string(data)) {
				var message struct{ Data []struct{ ID string } }
				if json.Unmarshal([]byte(line), &message) == nil { // the last line may be incomplete
					ids = append(ids, message.Data[0].ID)
				}
			}
			return len(ids) >= len(strings.Fields(want))
		})
		if got := strings.Join(ids, " "); got != want {
			t.Fatalf("sink %s has rows %q, want %q", s.Name, got, want)
		}
	}
}

func (s shop) insert(id int) { s.exec(fmt.Sprintf("INSERT INTO $.items (id) VALUES (%d)", id)) }

func TestPauseSurvivesARestartAndHoldsUpNoSnapshot(t *testing.T) {
	t.Parallel()
	s, a, b, ctx := newShop(t), valuesSink(t, "a"), valuesSink(t, "b"), t.Context()
	cfg := newConfig(t, s.destination(a, b))
	e := launch(t, cfg, Options{})
	must(t, e.WaitReady(ctx, s.name))
	must(t, e.Pause(ctx, s.name, "a"))
	s.insert(1)
	awaitIDs(t, "1", b)
	must(t, errors.Join(e.Pause(ctx, s.name, ""), e.stop()))

	e = launch(t, cfg, Options{})
	must(t, e.WaitReady(ctx, s.name))
	e.await("the retention", func(d admin.Destination) bool {
		e.RefreshRetention(ctx)
		return d.Retention != nil
	})
	report := e.Status()
	if d := report.Destinations[0]; !report.Ready() || !report.Healthy() || d.State != admin.Paused || d.Retention.NeededBy != "a" || d.Retention.File == "" {
		t.Fatalf("%+v, %+v", d, d.Retention)
	}
	must(t, e.Resume(ctx, s.name, "b"))
	_, err := e.StartSnapshot(ctx, s.name, admin.SnapshotOrder{})
	must(t, err)
	awaitIDs(t, "1 1", b)
	e.await("the end of the snapshot", func(d admin.Destination) bool { return len(d.Snapshot.Queue) == 0 && d.Sinks[0].Behind > 0 })
	awaitIDs(t, "", a)
	must(t, e.Resume(ctx, s.name, ""))
	s.insert(2)
	awaitIDs(t, "1 1 2", a, b)
	must(t, e.stop())
}

func TestResumeRetriesAFailedSink(t *testing.T) {
	t.Parallel()
	s, good, bad := newShop(t), valuesSink(t, "good"), valuesSink(t, "bad")
	bad.KeyColumns = []config.KeyColumns{{Table: s.name + ".items", Columns: []string{"missing"}}}
	e := launchReloadable(t, newConfig(t, s.destination(good, bad)))
	must(t, e.WaitReady(t.Context(), s.name))
	s.insert(1)
	runner := e.supervisors()[0].observe().pipeline.sink("bad")
	eventually(t, "the failure", func() bool { return runner.failure() != nil })
	e.await("its lag", func(d admin.Destination) bool { return d.Sinks[1].LagSeconds > 0 })
	must(t, e.Resume(t.Context(), s.name, "bad"))
	eventually(t, "a second attempt", func() bool { return e.logged(`msg="sink stopped"`) == 2 })
	e.edit(func(_ *config.Config, d *config.Destination) { d.Sinks[1].KeyColumns = nil })
	e.reload(admin.ReloadRequest{}, "restart sink "+s.name+"/bad")
	awaitIDs(t, "1", good, bad)
	must(t, e.stop())
}

func TestReloadRestartsOnlyWhatChanged(t *testing.T) {
	t.Parallel()
	s, other, a, b, c := newShop(t), newShop(t), valuesSink(t, "a"), valuesSink(t, "b"), valuesSink(t, "c")
	e := launchReloadable(t, newConfig(t, s.destination(a)))
	must(t, e.WaitReady(t.Context(), s.name))
	publisher := func() any { return e.supervisors()[0].observe().pipeline.sink("a").publisher.Load() }
	untouched := publisher()
	for _, bad := range []struct {
		code   errcode.Code
		change func(*config.Config, *config.Destination)
	}{
		{errcode.ConfigInvalid, func(_ *config.Config, d *config.Destination) { d.Sinks[0].Codec = "none" }},
		{errcode.ControlRestartRequired, func(c *config.Config, _ *config.Destination) { c.Deployment = "other" }},
		{errcode.ControlCheckFailed, func(_ *config.Config, d *config.Destination) { d.Source.Password = "wrong" }},
		{errcode.ControlCheckFailed, func(_ *config.Config, d *config.Destination) {
			d.Sinks = append(d.Sinks, config.Sink{Name: "twin", File: a.File})
		}},
		{errcode.ControlCheckFailed, func(_ *config.Config, d *config.Destination) {
			d.Sinks[0].KeyColumns = []config.KeyColumns{{Table: s.name + ".items", Columns: []string{"missing"}}}
		}},
	} {
		e.edit(bad.change)
		_, err := e.Reload(t.Context(), admin.ReloadRequest{})
		wantCode(t, err, bad.code)
	}
	e.edit(func(cfg *config.Config, d *config.Destination) {
		d.Sinks = []config.Sink{b, a}
		cfg.Destinations = append(cfg.Destinations, other.destination(c))
	})
	for _, dryRun := range []bool{true, false} {
		e.reload(admin.ReloadRequest{DryRun: dryRun}, "start sink "+s.name+"/b", "start pipeline "+other.name)
	}
	e.reload(admin.ReloadRequest{})
	s.insert(1)
	other.insert(1)
	awaitIDs(t, "1", a, b, c)
	e.edit(func(cfg *config.Config, d *config.Destination) {
		d.Sinks, cfg.Destinations = d.Sinks[1:], cfg.Destinations[:1]
	})
	e.reload(admin.ReloadRequest{Prune: true}, "stop pipeline "+other.name, "stop sink "+s.name+"/b", "delete the saved position of sink "+s.name+"/b")
	s.insert(2)
	awaitIDs(t, "1 2", a)
	if all := e.Status().Destinations; publisher() != untouched || len(all) != 1 || len(all[0].Sinks) != 1 {
		t.Errorf("sink a restarted, or something remains: %+v", all)
	}
	must(t, e.stop())
	awaitIDs(t, "1", b, c)
}

func TestAddedTablesAreSnapshottedAfterAPause(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s, a, b, ctx := newShop(t), valuesSink(t, "a"), valuesSink(t, "b"), t.Context()
	s.exec("CREATE TABLE $.`more.items` (id INT PRIMARY KEY)")
	s.exec("INSERT INTO $.`more.items` VALUES (9)")
	b.Tables = []string{s.name + ".items"}
	d := s.destination(a, b)
	d.Tables, d.Snapshot.AddedTables = b.Tables, true
	e := launchReloadable(t, newConfig(t, d))
	must(t, e.WaitReady(ctx, s.name))
	s.insert(1)
	awaitIDs(t, "1", a, b)
	must(t, e.Pause(ctx, s.name, "a"))
	s.insert(2)
	awaitIDs(t, "1 2", b)

	e.edit(func(_ *config.Config, d *config.Destination) { d.Tables = []string{s.name + ".*"} })
	e.reload(admin.ReloadRequest{}, "restart pipeline "+s.name)
	awaitIDs(t, "1", a)
	must(t, e.Resume(ctx, s.name, ""))
	awaitIDs(t, "1 2 9", a)

	must(t, e.WaitReady(ctx, s.name))
	s.insert(3)
	awaitIDs(t, "1 2 3", b)
	e.edit(func(_ *config.Config, d *config.Destination) { d.Sinks[1].Tables = nil })
	e.reload(admin.ReloadRequest{}, "restart sink "+s.name+"/b")
	awaitIDs(t, "1 2 3 9", b)
	awaitIDs(t, "1 2 9 3", a)
	must(t, e.stop())
}

func TestRewindRepeatsOneSink(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mysql84"}, []string{"mysql", "mysql84", "mysql57", "mariadb"}) {
		t.Run(kind, func(t *testing.T) {
			db, a, b, ctx := testenv.MySQL(t, kind), valuesSink(t, "a"), valuesSink(t, "b"), t.Context()
			s := shop{db, db.Database()}
			s.exec("CREATE TABLE $.items (id INT PRIMARY KEY)")
			file, offset := s.LogEnd()
			start := fmt.Sprintf("%s:%d", file, offset)
			s.insert(1) // before the first start, so it has no ordinal
			cfg := newConfig(t, s.destination(a, b))
			e := launch(t, cfg, Options{})
			rewind := func(request admin.RewindRequest) error {
				_, err := e.Rewind(ctx, s.name, "a", request)
				return err
			}
			must(t, e.WaitReady(ctx, s.name))
			s.exec("ALTER TABLE $.items ADD note TEXT")
			s.insert(2)
			s.exec("FLUSH BINARY LOGS")
			awaitIDs(t, "2", a, b)
			wantCode(t, rewind(admin.RewindRequest{At: "latest"}), errcode.ControlRewindInvalid)
			must(t, rewind(admin.RewindRequest{At: start}))
			e.await("the end of the rewind", func(d admin.Destination) bool { return d.Sinks[0].State == "running" })
			awaitIDs(t, "2 1 2", a)

			must(t, e.Pause(ctx, s.name, "a"))
			must(t, errors.Join(rewind(admin.RewindRequest{At: start}), rewind(admin.RewindRequest{Cancel: true}), rewind(admin.RewindRequest{At: start})))
			wantCode(t, rewind(admin.RewindRequest{At: start}), errcode.ControlRewindActive)
			s.insert(3)
			must(t, e.stop())
			e = launch(t, cfg, Options{})
			must(t, e.WaitReady(ctx, s.name))
			e.await("the retention of the rewind's file", func(d admin.Destination) bool {
				e.RefreshRetention(ctx)
				return d.Retention != nil
			})
			if r := e.supervisors()[0].observe().pipeline.retention.Load(); r.File < file || r.Closed.IsZero() || r.Forever == (r.Period > 0) {
				t.Errorf("retention of %s: %+v", file, r)
			}
			must(t, e.Resume(ctx, s.name, "a"))
			s.insert(4)
			awaitIDs(t, "2 1 2 1 2 3 4", a)
			awaitIDs(t, "2 3 4", b)
			must(t, e.stop())
		})
	}
}

func TestTakeoverKeepsPausesAndNewerSettings(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s, other, a, b, c, ctx := newShop(t), newShop(t), valuesSink(t, "a"), valuesSink(t, "b"), valuesSink(t, "c"), t.Context()
	cfg := newConfig(t, s.destination(a, b))
	useZooKeeper(t, cfg)
	first := launchReloadable(t, cfg)
	must(t, first.WaitReady(ctx, s.name))
	cfg, err := cfg.Resolve()
	must(t, err)
	cfg.Meta.ZooKeeper.Weight, cfg.Meta.ZooKeeper.Node = new(0), "second"
	second := launchReloadable(t, cfg)
	second.await("the owner's name", func(d admin.Destination) bool { return d.OwnerNode == first.node })
	if err := second.Pause(ctx, s.name, "a"); !errors.Is(err, admin.ErrElsewhere) {
		t.Errorf("a pause on the standby: %v", err)
	}
	must(t, first.Pause(ctx, s.name, "a"))
	change := func(_ *config.Config, d *config.Destination) { d.Sinks[1].Topic = "new" }
	agree := func() bool {
		return first.Status().Destinations[0].OutputDigest == second.Status().Destinations[0].OutputDigest
	}
	agreed := agree()
	first.edit(change)
	first.reload(admin.ReloadRequest{}, "restart sink "+s.name+"/b")
	if !agreed || agree() {
		t.Errorf("equal digests before the reload: %t, and after it: %t", agreed, agree())
	}
	must(t, first.stop())
	s.insert(1)

	wantCode(t, second.WaitReady(ctx, s.name), errcode.ControlConfigOutdated)
	awaitIDs(t, "", a, b)
	second.edit(change) // no reload is needed
	awaitIDs(t, "1", b)
	awaitIDs(t, "", a)
	must(t, second.Resume(ctx, s.name, "a"))
	awaitIDs(t, "1", a)

	second.edit(func(cfg *config.Config, d *config.Destination) {
		change(cfg, d)
		cfg.Destinations = append(cfg.Destinations, other.destination(c))
	})
	second.reload(admin.ReloadRequest{}, "start pipeline "+other.name)
	must(t, errors.Join(second.WaitReady(ctx, other.name), second.stop()))
}
