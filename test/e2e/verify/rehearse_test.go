//go:build integration

package verify

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// rehearseFile runs a rehearsal of a configuration, and returns its output.
func rehearseFile(t *testing.T, db *testenv.Server, config string, code int, args ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := process.Command(t, append([]string{"verify", "--rehearse", "--config", path, "--wait", "1ms"}, args...)...)
	cmd.Env = append(cmd.Environ(), "MYSQL_PWD="+db.ReplPassword)
	return cmd.ExpectResult(code).Stdout
}

func requireRehearsed(t *testing.T, output string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(output, part) {
			t.Errorf("the output lacks %q:\n%s", part, output)
		}
	}
}

// TestRehearsalWritesNothing plays Maxwell. The broker is a fake, because that shows every request.
func TestRehearsalWritesNothing(t *testing.T) {
	db := testenv.MySQL(t, "mysql")
	schema := db.Database()
	db.Exec("CREATE TABLE " + schema + ".orders (id INT PRIMARY KEY, total DECIMAL(8,2))")
	db.Exec("CREATE TABLE " + schema + ".quiet (id INT PRIMARY KEY)")
	db.Exec("INSERT INTO " + schema + ".orders VALUES (1, 9.99), (2, 5), (4, 1)")
	db.Exec("INSERT INTO " + schema + ".quiet VALUES (1)")

	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "old.orders"), kfake.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...), kgo.DefaultProduceTopic("old.orders"), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for i, total := range []string{"9.99", "5.00", "7.50"} { // a cascade has deleted the third
		key := fmt.Appendf(nil, `{"database":%q,"table":"orders","pk.id":%d}`, schema, i+1)
		value := fmt.Appendf(nil, `{"database":%q,"table":"orders","type":"insert","ts":1,"xid":7,"commit":true,"data":{"id":%d,"total":%s}}`, schema, i+1, total)
		if err := client.ProduceSync(t.Context(), &kgo.Record{Key: key, Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	var requests sync.Map
	broker.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		requests.Store(kmsg.Key(r.Key()), true)
		return nil, nil, false
	})

	stateDir := filepath.Join(t.TempDir(), "state")
	config := fmt.Sprintf(`
meta: {file: {directory: %q}}
destinations:
  - name: shop
    source: {address: %q, user: %s, password: %q}
    tables: ["%s.*"]
    sinks:
      - name: out
        kafka: {brokers: %q}
        codec: maxwell
        compatibility: maxwell
        topic: "old.{table}"
`, stateDir, db.Addr, db.ReplUser, db.ReplPassword, schema, broker.ListenAddrs()[0])
	orders := schema + ".orders"

	requireRehearsed(t, rehearseFile(t, db, config, 1),
		"old.orders: same, 2 rows compared, 1 without a message", "deleted, 1 rows", `"pk.id":3`,
		"old.quiet: not verified", "its topic does not exist", "Not compared: before images")
	var report struct {
		OK          bool
		Tables      []struct{ Table, Status string }
		NotCompared []string `json:"not_compared"`
	}
	output := rehearseFile(t, db, config, 0, "--tables", orders, "--limit", "2", "--json")
	if err := json.Unmarshal([]byte(output), &report); err != nil || !report.OK || len(report.Tables) != 1 || !slices.Contains(report.NotCompared, "rows beyond --limit") {
		t.Errorf("%v: %s", err, output)
	}
	requireRehearsed(t, rehearseFile(t, db, config+"        maxwell: {kafka_key_format: array}\n", 1, "--tables", orders),
		"key, 2 rows", "Consumers would see differences")

	if _, err := os.Stat(stateDir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the state directory exists: %v", err)
	}
	// That excludes a marker, and all requests for a consumer group.
	reads := []kmsg.Key{kmsg.ApiVersions, kmsg.Metadata, kmsg.ListOffsets, kmsg.Fetch, kmsg.DescribeConfigs}
	for key := range requests.Range {
		if !slices.Contains(reads, key.(kmsg.Key)) {
			t.Errorf("the broker got a %s request", key.(kmsg.Key).Name())
		}
	}
	if _, fetched := requests.Load(kmsg.Fetch); !fetched {
		t.Error("the test has seen no fetch")
	}
	topics, err := kadm.NewClient(client).ListTopics(t.Context())
	if err != nil || len(topics) != 1 {
		t.Errorf("topics %v, %v", topics.Names(), err)
	}
}

// TestRehearsalOfAvro lets another deployment play the old tool.
func TestRehearsalOfAvro(t *testing.T) {
	testenv.FullOnly(t)
	db, k, registry := testenv.MySQL(t, "mysql"), testenv.Kafka(t), testenv.SchemaRegistry(t)
	schema := db.Database()
	db.Exec("CREATE TABLE " + schema + ".orders (id INT PRIMARY KEY, total DECIMAL(8,2))")
	topic := k.Topic(3)
	config := func(debezium string) string {
		return fmt.Sprintf(`
deployment: %s
meta: {file: {directory: %q}}
destinations:
  - name: shop
    source: {address: %q, user: %s, password: %q}
    tables: ["%s.orders"]
    sinks:
      - name: out
        kafka: {brokers: %q}
        codec: avro
        avro: {registry: {url: %q}}
        compatibility: debezium
        debezium: {%s}
        topic: %s
`, testenv.Name(t), t.TempDir(), db.Addr, db.ReplUser, db.ReplPassword, schema, k.Bootstrap[0], registry.URL, debezium, topic)
	}
	old := process.Start(t, config("topic.prefix: old"))
	old.AwaitReady()
	db.Exec("INSERT INTO " + schema + ".orders VALUES (1, 9.99), (2, 5), (3, NULL), (4, 0.5), (5, 1), (6, 2)")
	old.CatchUp(db, 5*time.Minute)
	old.Stop()

	requireRehearsed(t, rehearseFile(t, db, config("topic.prefix: old"), 0), "same, 6 rows compared")
	requireRehearsed(t, rehearseFile(t, db, config("topic.prefix: old, decimal.handling.mode: string"), 1), "schema total", "debezium.decimal.handling.mode")
	requireRehearsed(t, rehearseFile(t, db, config("topic.prefix: renamed"), 1), "\n    key\n")
}
