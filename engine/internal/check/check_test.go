package check

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/file"
	"github.com/binlogmq/binlogmq/test/testenv/leak"
)

func TestCheckPositions(t *testing.T) {
	stop := &connector.StopError{Problem: "the source has purged it", Fix: "set a new one"}
	purged := errors.Join(stop, event.ErrPurged)
	for name, c := range map[string]struct {
		more             string
		sinks            []string
		corrupt          string
		known            bool
		err              error
		errors, warnings int
		want             string
	}{
		"held":               {"", []string{"a", "b"}, "", true, nil, 0, 0, "shop/sink-b can resume at binlog.000001:1001"},
		"away":               {"", []string{"a", "b"}, "", false, nil, 0, 0, ""},
		"purged":             {"", []string{"a", "b"}, "", true, purged, 2, 0, "shop/sink-a: the source has purged it  set a new one"},
		"by itself":          {"    on_lost_position: latest\n", []string{"a"}, "", true, purged, 0, 1, "apply on_lost_position: latest"},
		"other stop":         {"    on_lost_position: latest\n", []string{"a"}, "", true, stop, 1, 0, "the source has purged it"},
		"in Kafka":           {"", []string{"transactional"}, "", true, purged, 0, 1, "the cursor topic"},
		"no answer":          {"", []string{"a"}, "", true, errors.New("timeout"), 0, 1, ":1000: timeout"},
		"another is corrupt": {"", []string{"a", "b"}, "a", true, nil, 1, 0, "shop/sink-b can resume"},
	} {
		t.Run(name, func(t *testing.T) {
			_, cfg := savedCursors(t, c.more, c.sinks...)
			if c.corrupt != "" {
				corruptCursor(t, cfg, c.corrupt)
			}
			store, err := factory.ReadState(cfg)
			if err != nil {
				t.Fatal(err)
			}
			k := &checker{cfg: cfg, store: store}
			asked := 0
			saved, err := state.Open(t.Context(), &cfg.Destinations[0], store, nil, nil)
			must(t, err)
			k.savedState(t.Context(), saved, probedSource{probe: func() (bool, error) {
				asked++
				return c.known, c.err
			}}, nil)
			if !c.known && asked != 1 {
				t.Errorf("an unreachable source is asked %d times", asked)
			}
			if count(k.findings, SeverityError) != c.errors || count(k.findings, SeverityWarning) != c.warnings || !strings.Contains(fmt.Sprint(k.findings), c.want) || c.want == "" && len(k.findings) > 0 || strings.Contains(fmt.Sprint(k.findings), "removed") {
				t.Errorf("%d errors, %d warnings:\n%s", count(k.findings, SeverityError), count(k.findings, SeverityWarning), fmt.Sprint(k.findings))
			}
		})
	}
}

// probedSource gives one answer for every position.
type probedSource struct {
	factory.Source
	probe func() (reachable bool, err error)
}

func (s probedSource) CheckPosition(context.Context, event.Position) (bool, error) { return s.probe() }
func (probedSource) End(context.Context) (event.Position, error) {
	return event.Position{File: "binlog.000001", Offset: 9000}, nil
}
func (probedSource) Earliest(context.Context) (event.Position, error) {
	return event.Position{File: "binlog.000001", Offset: 4}, nil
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

func boundedConfig(t *testing.T) *config.Config {
	t.Helper()
	cfg, err := config.Parse([]byte(`
destinations:
  - name: a
    source: { address: "h:1", user: u, max_event: 100MiB }
    sinks: [{ name: s, file: { path: x } }]
`), os.LookupEnv)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestCheckComparesMemory(t *testing.T) {
	cfg := boundedConfig(t)
	for name, c := range map[string]struct {
		files map[string]string
		want  string
		warn  int
	}{
		"enough":    {map[string]string{"proc/meminfo": "MemTotal:       16000000 kB\n", "sys/fs/cgroup/memory.max": "max\n"}, "bounded at 960 MiB", 0},
		"machine":   {map[string]string{"proc/meminfo": "MemFree: 1 kB\nMemTotal:       512000 kB\n"}, "the machine has only 500 MiB", 1},
		"cgroup v2": {map[string]string{"proc/meminfo": "MemTotal:       16000000 kB\n", "sys/fs/cgroup/memory.max": "268435456\n"}, "set memory: 192MiB", 1},
		"cgroup v1": {map[string]string{"proc/meminfo": "MemTotal:       16000000 kB\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "268435456\n"}, "the control group has only 256 MiB", 1},
		"systemd slice": {map[string]string{
			"proc/meminfo":                                        "MemTotal: 16000000 kB\n",
			"proc/self/cgroup":                                    "0::/cdc.slice/binlogmq.service\n",
			"sys/fs/cgroup/cdc.slice/memory.max":                  "268435456\n",
			"sys/fs/cgroup/cdc.slice/binlogmq.service/memory.max": "max\n",
		}, "the control group has only 256 MiB", 1},
		"nested cgroup v1": {map[string]string{
			"proc/meminfo":     "MemTotal: 16000000 kB\n",
			"proc/self/cgroup": "5:cpu,cpuacct:/other\n4:memory:/cdc\n",
			"sys/fs/cgroup/memory/other/memory.limit_in_bytes": "1048576\n",
			"sys/fs/cgroup/memory/cdc/memory.limit_in_bytes":   "268435456\n",
		}, "the control group has only 256 MiB", 1},
		"no meminfo":  {nil, "is unknown", 1},
		"bad meminfo": {map[string]string{"proc/meminfo": "MemTotal: x kB\n"}, "is unknown", 1},
	} {
		root := t.TempDir()
		for file, text := range c.files {
			path := filepath.Join(root, file)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		k := &checker{cfg: cfg}
		k.memory(root)
		if !strings.Contains(fmt.Sprint(k.findings), c.want) || count(k.findings, SeverityWarning) != c.warn || count(k.findings, SeverityError) != 0 {
			t.Errorf("%s: %s", name, fmt.Sprint(k.findings))
		}
	}
}

func count(findings []Finding, s finding.Severity) (n int) {
	for _, f := range findings {
		if f.Severity == s {
			n++
		}
	}
	return n
}

func newSinkCheck(c *checker, d *config.Destination, s *config.Sink) *sinkCheck {
	return &sinkCheck{checker: c, Destination: &state.Destination{Config: d}, sink: s}
}

func TestRoutesReportTopicCollisions(t *testing.T) {
	var tables []connector.CapturedTable
	for _, n := range [][2]string{{"a.b", "c"}, {"a", "b.c"}, {"a", "d"}, {"x", "y"}} {
		tables = append(tables, connector.CapturedTable{Schema: n[0], Table: n[1]})
	}
	c := newSinkCheck(&checker{}, &config.Destination{Name: "shop"}, nil)
	c.tables = tables
	routes := func(s *config.Sink) []string {
		c.sink = s
		c.previewer = previewerFor(t, *s)
		return c.routes(t.Context(), bridge.UniqueKeys)
	}
	s := &config.Sink{Topic: "{destination}.{schema}.{table}", DDLTopic: "{destination}.ddl", Tables: []string{"a*.*"}, Kafka: &config.Kafka{}}
	if got, want := routes(s), []string{"shop.ddl", "shop.a.b.c", "shop.a.d"}; !slices.Equal(got, want) || count(c.findings, SeverityError) != 1 {
		t.Errorf("topics %q, want %q; findings: %v", got, want, c.findings)
	}
	s = &config.Sink{Topic: "{table}", DeadLetter: "{table}.large", Tables: []string{"x.y"}, Kafka: &config.Kafka{}}
	if got := routes(s); !slices.Equal(got, []string{"y", "y.large"}) {
		t.Errorf("topics with dead letters: %q", got)
	}
}

// previewerFor returns a previewer with the topic of s.
func previewerFor(t *testing.T, s config.Sink) *encode.Previewer {
	unresolved := config.Config{Destinations: []config.Destination{{Name: "shop", Source: config.Source{Address: []string{"db"}, User: "u"},
		Sinks: []config.Sink{{Name: "out", Topic: s.Topic, File: &config.File{Path: "-"}}}}}}
	cfg, err := unresolved.Resolve()
	must(t, err)
	d := &cfg.Destinations[0]
	previewer, err := factory.NewPreviewer(cfg, d, &d.Sinks[0], bridge.UniqueKeys, nil)
	must(t, err)
	return previewer
}

func TestMain(m *testing.M) { leak.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
