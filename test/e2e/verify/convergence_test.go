//go:build integration

package verify

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// Each of the ruleTables is a child of customer and staff, with the feature that its name says.
var (
	ruleTables    = []string{"filtered", "coded", "hashed", "document", "migrated", "inherited"}
	leafTables    = append([]string{"payment"}, ruleTables...)
	machineTables = append([]string{"staff", "customer", "rental"}, leafTables...)
)

const machineRules = `filters: [{table: $DB.filtered, where: "other != null"}], key_columns: [{table: $DB.coded, columns: [code]}], ` +
	`columns: [{table: $DB.hashed, hash: [id], hash_secret: pepper, keep: [code]}], `

func machineSchema() []string {
	const code = ", code INT AS (id + 1000) STORED NOT NULL UNIQUE"
	more := map[string]string{"coded": code, "hashed": code, "document": ", body TEXT",
		// This keeps the IDs unique under every key, and cannot become the key itself.
		"migrated": ", one INT DEFAULT 1, UNIQUE (id, one)"}
	statements := append(slices.Clone(shop), "INSERT IGNORE INTO staff (id) SELECT n FROM "+numbers(20))
	for _, table := range ruleTables {
		statements = append(statements, "CREATE TABLE "+table+" ("+shopColumns+more[table]+
			", FOREIGN KEY (parent) REFERENCES customer (id) ON DELETE CASCADE ON UPDATE CASCADE, FOREIGN KEY (other) REFERENCES staff (id) ON DELETE SET NULL)",
			"INSERT INTO "+table+" (id, parent, other) SELECT n, 1 + n % 20, 1 + n % 19 FROM "+numbers(60))
	}
	return statements
}

// machine applies random events to a pipeline with the mirrors k, on Kafka, and p, on Pulsar.
type machine struct {
	*pipeline
	random  *rand.Rand
	replica *testenv.Server // nil after the failover
	mark    string          // the GTID set of a position that a rewind can reach
	temp    string          // the process's TMPDIR

	// The settings.
	delivery, batching, delay string
	oversize                  map[string]string // by sink
	audits                    bool

	migrations       int
	migratedID       string // the ID column of the table migrated
	keyless          bool   // that table has no key
	needsAudit       bool   // no drift record can cover some change
	lostBinlog       bool   // cascades may have gone unrecorded
	forbidsApprovals bool   // all drift since the tables were equal is logged cascades
	raisesLimits     bool   // the operator prefers that to stubs
}

func (m *machine) configuration() string {
	every := "0s"
	if m.audits {
		every = "2s"
	}
	common := mirror + machineRules + "mirror: true, allow_used_topics: true, auto_repair: {delay: " + m.delay + ", every: " + every + ", load: 100%}, oversize: "
	return "on_failure: wait\n" + m.configure("snapshot", m.kafka("k", m.delivery, common+m.oversize["k"]),
		m.pulsar("p", m.batching, common+m.oversize["p"]+", max_message_bytes: "+smallTopic))
}

func (m *machine) launch() {
	m.child = process.StartWith(m.t, m.configuration(), process.Options{Env: []string{"TMPDIR=" + m.temp}})
}

func (m *machine) restart() {
	m.launch()
	m.child.AwaitReady()
}

func (m *machine) reload() {
	m.child.WriteConfig(m.configuration())
	m.control("reload")
}

// createTopics makes a small topic, and one with the messages of a replaced tool.
func (m *machine) createTopics() {
	kafka := testenv.Kafka(m.t)
	kafka.CreateTopic(m.topic("k", "document"), 2, "cleanup.policy=compact", "max.message.bytes="+smallTopic)
	kafka.CreateTopic(m.topic("k", "inherited"), 2, "cleanup.policy=compact")
	tool, err := kgo.NewClient(kgo.SeedBrokers(kafka.Bootstrap...), kgo.DefaultProduceTopic(m.topic("k", "inherited")))
	if err != nil {
		m.t.Fatal(err)
	}
	defer tool.Close()
	var records []*kgo.Record
	for id := range 70 {
		records = append(records, kgo.KeyStringRecord(fmt.Sprintf(`{"id":%d}`, id), fmt.Sprintf(`{"id":%d,"parent":null,"other":null,"v":9}`, id)))
	}
	if err := tool.ProduceSync(m.t.Context(), records...).FirstErr(); err != nil {
		m.t.Fatal(err)
	}
}

func newReplicatedPair(t *testing.T) (primary, replica *testenv.Server) {
	options := []string{"--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--replica-exec-mode=IDEMPOTENT"}
	primary, replica = testenv.NewMySQL(t, "mysql", options...), testenv.NewMySQL(t, "mysql", options...)
	host, port, _ := net.SplitHostPort(primary.Addr)
	replica.Exec("SET GLOBAL read_only=ON")
	replica.Exec("CHANGE REPLICATION SOURCE TO SOURCE_HOST='" + host + "', SOURCE_PORT=" + port + ", SOURCE_USER='repl', SOURCE_PASSWORD='repl', SOURCE_AUTO_POSITION=1, GET_SOURCE_PUBLIC_KEY=1")
	replica.Exec("START REPLICA")
	return primary, replica
}

func newMachine(t *testing.T, seed uint64) *machine {
	primary, replica := newReplicatedPair(t)
	m := &machine{pipeline: newPipeline(t, primary, machineSchema()...), random: rand.New(rand.NewPCG(seed, 0)), replica: replica}
	m.addresses = fmt.Sprintf("%q, %q", primary.Addr, replica.Addr)
	m.destination = "on_lost_position: snapshot\n    snapshot: {workers: " + m.pick("1", "3") + "}"
	m.temp, m.migratedID, m.oversize = t.TempDir(), "id", map[string]string{"k": "stop", "p": "stop"}
	m.delivery, m.batching, m.delay = m.pick("sequenced", "transactional"), m.pick("", "batching: true"), m.pick("0s", "300ms")
	m.raisesLimits = m.random.IntN(2) == 0
	t.Log(m.configuration())
	m.createTopics()
	m.awaitReplica()
	m.restart()
	m.settle()
	return m
}

// run applies shuffled rounds of the events, with writes between them.
func (m *machine) run(steps int, drift bool) {
	allowed := slices.DeleteFunc(slices.Clone(events), func(e event) bool { return e.drifts && !drift })
	for step := range steps {
		if step%len(allowed) == 0 {
			m.random.Shuffle(len(allowed), func(i, j int) { allowed[i], allowed[j] = allowed[j], allowed[i] })
		}
		e := allowed[step%len(allowed)]
		m.t.Logf("step %d: %s", step, e.name)
		m.write()
		e.apply(m)
		if drift && m.random.IntN(2) == 0 {
			m.cascade()
		}
		time.Sleep(time.Duration(m.random.IntN(1000)) * time.Millisecond) // lets comparisons overlap the next step
		if drift && m.random.IntN(4) == 0 {
			m.settle()
		}
	}
	m.settle()
}

// repaired returns the number of rows and keys that repairs have published, by sink and table.
func (m *machine) repaired() map[string]int64 {
	counts := map[string]int64{}
	for _, sink := range []string{"k", "p"} {
		for _, table := range m.awaitDrift(sink).Checked {
			counts[sink+" "+table.Table] = table.Rows + table.Deletes
		}
	}
	return counts
}

// TestConvergence checks I17. make chaos runs it with a random seed and more steps.
func TestConvergence(t *testing.T) {
	testenv.FullOnly(t)
	seed, steps := uint64(1), len(events)
	if n, err := strconv.Atoi(os.Getenv("BINLOGMQ_CHAOS_STEPS")); err == nil {
		seed, steps = rand.Uint64(), n
	}
	if n, err := strconv.ParseUint(os.Getenv("BINLOGMQ_CHAOS_SEED"), 10, 64); err == nil {
		seed = n
	}
	t.Logf("to repeat: make chaos-repair SEED=%d STEPS=%d", seed, steps)
	m := newMachine(t, seed)
	before := m.repaired()
	m.audits, m.needsAudit = true, true
	m.reload()
	m.run(steps/3, false)
	for table, count := range m.repaired() {
		if count > before[table] {
			t.Fatalf("%s had %d repairs without drift", table, count-before[table])
		}
	}
	m.run(steps, true)
}
