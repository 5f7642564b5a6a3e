//go:build integration

package release

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/bench/verdict"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

const patience = 3 * time.Minute

// sinks has one sink for each delivery mode.
var sinks = []struct{ name, codec, kafka, pulsar string }{
	{name: "sequenced", codec: "debezium", kafka: "delivery: sequenced"},
	{name: "transactional", codec: "maxwell", kafka: "delivery: transactional"},
	{name: "at_least_once", codec: "canal-json", kafka: "delivery: at_least_once"},
	{name: "client", codec: "maxwell", pulsar: "producer: client"},
	{name: "wire", codec: "canal-json", pulsar: "producer: wire"},
	{name: "batched", codec: "canal-json", pulsar: "producer: wire, batching: true"},
}

type scenario struct {
	server                      string
	zookeeper, killed, snapshot bool
	// The state is in MySQL, and has a paused sink and the cursor of a removed one.
	controlled bool
}

var crashInSnapshot = scenario{server: "mysql", killed: true, snapshot: true}

// saveCrashInSnapshot keeps the state of every delivery mode as a fixture, with its export.
func saveCrashInSnapshot(t *testing.T, r release, config, stateDir string) {
	path := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	files := stateFiles(t, stateDir)
	files["config.yaml"] = config
	files["export.json"] = output(t, ".", r.binary, "cursor", "export", "-c", path)
	saveFixture(t, r, "delivery-modes", files)
}

// TestUpgrade replaces a released binary with the current one under writes.
func TestUpgrade(t *testing.T) {
	// The first four scenarios cover every pair of the three conditions.
	scenarios := []scenario{
		{server: "mysql"},
		crashInSnapshot,
		{server: "mysql", zookeeper: true, killed: true},
		{server: "mysql84", zookeeper: true, snapshot: true},
		{server: "mariadb", killed: true},
		{server: "mysql", snapshot: true},
		{server: "mariadb", zookeeper: true},
		{server: "mysql84", zookeeper: true, killed: true, snapshot: true},
	}
	commits := testenv.ByTier([]string{release01, verdict.Baseline}, releasesSince(t, release01))
	forReleases(t, commits, func(t *testing.T, r release) {
		selected := testenv.ByTier(scenarios[1:2], scenarios)
		if r.commit != release01 {
			controlled := []scenario{{server: "mysql", controlled: true, killed: true}, {server: "mysql84", controlled: true, snapshot: true}}
			selected = testenv.ByTier(controlled[:1], slices.Concat(scenarios, controlled))
		}
		t.Parallel()
		for _, s := range selected {
			t.Run(fmt.Sprintf("%+v", s), func(t *testing.T) {
				t.Parallel()
				s.run(t, r)
			})
		}
	})
}

// TestUpgradeFromInterimFormats resumes the formats that a later commit replaced
// before the release, so that no released binary writes them by default.
func TestUpgradeFromInterimFormats(t *testing.T) {
	testenv.FullOnly(t)
	for format, commit := range map[string]string{"cursor record 2": "aab46da0", "bridge state 4": "7a9dc106"} {
		t.Run(format, func(t *testing.T) {
			crashInSnapshot.run(t, checkout(t, commit))
		})
	}
}

func (s scenario) run(t *testing.T, r release) {
	// A private server, because other tests write events that stop old releases.
	db := testenv.NewMySQL(t, s.server)
	schema := db.Database()
	if err := workload.Create(db.Connect(""), schema); err != nil {
		t.Fatal(err)
	}
	writer := workload.NewWriter(db.Connect(""), schema, 0, 1, 1)
	write := func(transactions int) {
		if err := writer.Run(t.Context(), transactions); err != nil {
			t.Error(err)
		}
	}
	stateDir := t.TempDir()
	config := s.config(t, db, schema, stateDir)
	released := config
	if !r.since(t, release10) { // the first releases do not know the key
		released = strings.ReplaceAll(config, "mirror: false, ", "")
	}
	oldConfig := released
	if s.snapshot {
		write(600)
		oldConfig = strings.Replace(released, "chunk_bytes:", "rows_per_second: 2, chunk_bytes:", 1)
	}
	before := writer.Changes
	if s.controlled {
		oldConfig += fmt.Sprintf("      - { name: removed, file: { path: %q } }\n", filepath.Join(t.TempDir(), "removed"))
	}

	p := process.StartWith(t, oldConfig, r.options())
	p.Await("streaming", patience, func(r *admin.Report) bool { return r.Destinations[0].Connected })
	write(40)
	awaitPublished(p, db)
	if s.snapshot {
		p.Await("a partial snapshot", patience, func(r *admin.Report) bool {
			progress := r.Destinations[0].Snapshot
			return progress.Rows > 0 && len(progress.Queue) > 0
		})
	}
	if s.controlled {
		output(t, ".", r.binary, "pause", "--sink", "wire", "-c", p.ConfigFile())
	}
	write(20)
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { write(60) })
	if s.killed {
		p.Kill()
	} else {
		p.Stop()
	}
	if s == crashInSnapshot && fixtureDirectory != "" {
		saveCrashInSnapshot(t, r, released, stateDir)
	}

	p = process.Start(t, config)
	writing.Wait()
	if s.controlled {
		p.Await("the saved pause", patience, func(r *admin.Report) bool {
			return r.Ready() && slices.ContainsFunc(r.Destinations[0].Sinks, func(k admin.Sink) bool { return k.Name == "wire" && k.State == admin.Paused })
		})
		process.Command(t, "resume", "-c", p.ConfigFile()).Expect(0)
		process.Command(t, "reload", "--prune", "-c", p.ConfigFile()).Expect(0)
	}
	p.Await("the end of the snapshot", patience, func(r *admin.Report) bool {
		progress := r.Destinations[0].Snapshot
		return r.Ready() && progress != nil && len(progress.Queue) == 0
	})
	write(20)
	awaitPublished(p, db)
	p.Stop()
	s.verify(t, db, schema, writer.Changes-before)
}

func awaitPublished(p *process.Child, db *testenv.Server) {
	p.CatchUp(db, patience)
	p.Await("every sink to publish", patience, func(r *admin.Report) bool {
		for _, k := range r.Destinations[0].Sinks {
			if k.Messages == 0 || k.Behind > 0 {
				return false
			}
		}
		return true
	})
}

func (s scenario) config(t *testing.T, db *testenv.Server, schema, stateDir string) string {
	store, start := fmt.Sprintf("file: { directory: %q }", stateDir), "latest"
	if s.zookeeper {
		store = fmt.Sprintf("zookeeper: { auth: {user: binlogmq, password: test}, servers: [%q], session_timeout: 10s, root: /%s }", testenv.ZooKeeper(t).Servers[0], schema)
	}
	if s.controlled {
		store = fmt.Sprintf("mysql: { address: %q, user: %s, password: %q, database: %s_state, lease_timeout: 10s }", db.Addr, db.User, db.Password, schema)
		db.Exec("CREATE DATABASE " + schema + "_state")
	}
	if s.snapshot {
		start = "snapshot"
	}
	config := fmt.Sprintf(`
deployment: upgrade
meta: { %s, save_interval: 2s }
destinations:
  - name: %[2]s
    source: { address: %[3]q, user: %s, password: %s }
    tables: ["%[2]s.*"]
    start: %[6]s
    snapshot: { chunk_bytes: 16KiB }
    sinks:
`, store, schema, db.Addr, db.ReplUser, db.ReplPassword, start)
	kafka, pulsar := testenv.Kafka(t), testenv.Pulsar(t)
	for _, k := range sinks {
		broker := fmt.Sprintf("kafka: { brokers: [%q], %s", kafka.Bootstrap[0], k.kafka)
		if k.pulsar != "" {
			broker = fmt.Sprintf("pulsar: { url: %q, admin_url: %q, %s", pulsar.URL, pulsar.AdminURL, k.pulsar)
		}
		config += fmt.Sprintf("      - { name: %[1]s, topic: %[2]s.%[1]s, codec: %[3]s, mirror: false, tombstones: false, headers: [seq, gtid, row, epoch], %[4]s, topics: { partitions: 2 } } }\n",
			k.name, schema, k.codec, broker)
	}
	return config
}

// verify requires every change once, in key order and in one epoch.
func (s scenario) verify(t *testing.T, db *testenv.Server, schema string, changes int64) {
	for _, k := range sinks {
		check := &workload.Checker{Codec: k.codec, Schema: schema, Before: s.snapshot, Replays: s.killed && k.name == "at_least_once"}
		epoch := ""
		add := func(m workload.Message) {
			if epoch = cmp.Or(epoch, m.Headers["epoch"]); epoch == "" || epoch != m.Headers["epoch"] {
				t.Fatalf("%s: the epoch changed from %q to %q", k.name, epoch, m.Headers["epoch"])
			}
			if err := check.Add(m); err != nil {
				t.Fatalf("%s: %v", k.name, err)
			}
		}
		if topic := schema + "." + k.name; k.kafka != "" {
			consume.Kafka(t, testenv.Kafka(t).Bootstrap, topic, k.name == "transactional", add)
		} else {
			consume.Pulsar(t, testenv.Pulsar(t).URL, "persistent://public/default/"+topic, add)
		}
		if err := check.Compare(db.Connect("")); err != nil {
			t.Errorf("%s: %v", k.name, err)
		}
		if got := check.Sequences() - check.Snapshots; got != changes {
			t.Errorf("%s: %d changes committed, %d published", k.name, changes, got)
		}
	}
}
