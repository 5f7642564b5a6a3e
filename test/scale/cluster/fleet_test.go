//go:build integration

package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const (
	nodeCount        = 3
	destinationCount = 30
	patience         = 5 * time.Minute
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// settings are the parts of the configuration that the test changes.
type settings struct {
	broker string
	masked bool
}

// fleet is a cluster in which each destination mirrors one table, with an account of its own.
type fleet struct {
	t        *testing.T
	db       *testenv.Server
	kafka    *testenv.KafkaCluster
	schema   string
	meta     string // the section, with NAME for the node's name
	settings settings
	nodes    []*node
	started  int
	writer   *writer
}

type node struct {
	*process.Child
	name, file, address string
	release             string // the binary of the last release, or ""
}

func destination(i int) string { return fmt.Sprintf("d%02d", i) }

func (f *fleet) table(i int) string { return f.schema + "." + destination(i) }

func newFleet(t *testing.T, store string) *fleet {
	db := testenv.NewMySQL(t, "mysql", "--max-connections=1000")
	f := &fleet{t: t, db: db, kafka: testenv.Kafka(t), schema: db.Database()}
	f.settings.broker = f.kafka.Bootstrap[0]
	// The timeout leaves time to see a frozen node before it expires.
	f.meta = fmt.Sprintf("mysql: {address: %q, user: %s, password: %q, lease_timeout: 20s, rebalance_delay: 3s, node: NAME}", db.Addr, db.User, db.Password)
	if store == "zookeeper" {
		f.meta = fmt.Sprintf("zookeeper: {auth: {user: binlogmq, password: test}, servers: %q, root: /%s, session_timeout: 20s, rebalance_delay: 3s, node: NAME}", testenv.ZooKeeper(t).Servers[0], f.schema)
	}
	for i := range destinationCount {
		db.Exec("CREATE TABLE " + f.table(i) + " (id INT PRIMARY KEY, secret VARCHAR(20), padding LONGBLOB)")
		db.Exec("CREATE USER " + destination(i) + " IDENTIFIED BY 'password'")
		db.Exec("GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO " + destination(i))
		f.kafka.CreateTopic(f.table(i), 1) // not compacted, so that duplicates stay visible
	}
	return f
}

func (f *fleet) writeConfig(n *node, s settings) {
	text := fmt.Sprintf("deployment: %s\non_failure: wait\nmeta: {%s}\n", f.schema, strings.Replace(f.meta, "NAME", n.name, 1))
	text += "admin:\n  token: s3cret\n  listen: " + n.address + "\n"
	text += "  advertise: " + n.address + "\n"
	text += "destinations:\n"
	for i := range destinationCount {
		rules := ""
		if s.masked {
			rules = fmt.Sprintf("{table: %s, mask: [secret]}", f.table(i))
		}
		text += fmt.Sprintf(`
  - name: %[1]s
    source: {address: %[2]q, user: %[1]s, password: password}
    tables: [%[3]s]
    sinks: [{name: k, codec: maxwell, mirror: true, topic: %[3]s, columns: [%[4]s], kafka: {brokers: %[5]q, compression: none}}]
`, destination(i), f.db.Addr, f.table(i), rules, s.broker)
	}
	must(f.t, os.WriteFile(n.file, []byte(text), 0o600))
}

// start runs a node that is not yet in f.nodes.
func (f *fleet) start(release string, s settings) *node {
	f.started++
	n := &node{name: fmt.Sprintf("node-%d", f.started), file: filepath.Join(f.t.TempDir(), "config.yaml"), address: process.FreeAddress(f.t), release: release}
	f.writeConfig(n, s)
	n.Child = process.StartFile(f.t, n.file, n.address, process.Options{Binary: release})
	return n
}

// join adds a node, and waits for its rollout probe.
func (f *fleet) join() {
	n := f.start("", f.settings)
	f.await(n.name+" to pass its probe", func() bool { return n.passes("/rolloutz") })
	f.nodes = append(f.nodes, n)
}

// remove takes a node out of those that get commands.
func (f *fleet) remove(n *node) *node {
	f.nodes = slices.DeleteFunc(f.nodes, func(other *node) bool { return other == n })
	return n
}

func (n *node) passes(probe string) bool {
	response, err := (&http.Client{Timeout: time.Minute}).Get("http://" + n.address + probe)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

func (f *fleet) await(what string, condition func() bool) {
	f.t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			f.t.Fatalf("timed out waiting for %s\n%+v", what, f.run("status"))
		}
	}
}

type outcome struct {
	node      string
	code      int
	out, errs string
}

// run sends a command to a random node of the current version.
func (f *fleet) run(line string) outcome {
	current := slices.DeleteFunc(slices.Clone(f.nodes), func(n *node) bool { return n.release != "" })
	if len(current) == 0 {
		current = f.nodes
	}
	return f.runOn(current[rand.N(len(current))], line)
}

func (f *fleet) runOn(n *node, line string) outcome {
	r := process.Command(f.t, append(strings.Fields(line), "--config", n.file)...).Result()
	return outcome{node: n.name, code: r.Code, out: r.Stdout, errs: r.Stderr}
}

// expect runs a command that must end with code, and print all texts.
func (f *fleet) expect(code int, line string, texts ...string) {
	f.t.Helper()
	got := f.run(line)
	lacks := func(text string) bool { return !strings.Contains(got.out+got.errs, text) }
	if got.code != code || slices.ContainsFunc(texts, lacks) {
		f.t.Fatalf("binlogmq %s: want exit code %d and %q, got %+v", line, code, texts, got)
	}
}

func (f *fleet) status() (report admin.Report) {
	f.t.Helper()
	got := f.run("status --json")
	if err := json.Unmarshal([]byte(got.out), &report); err != nil || got.code != 0 {
		f.t.Fatalf("binlogmq status: %+v", got)
	}
	return report
}

func (f *fleet) owner(i int) *node {
	name := f.status().Destinations[i].OwnerNode
	return f.nodes[slices.IndexFunc(f.nodes, func(n *node) bool { return n.name == name })]
}

// leases describes each destination's owner and term.
func (f *fleet) leases() (all []string) {
	for _, d := range f.status().Destinations {
		all = append(all, fmt.Sprint(d.Name, " ", d.OwnerNode, " ", d.Epoch))
	}
	return all
}

// awaitBalance waits until each node, by its own account, is healthy and runs an equal share.
func (f *fleet) awaitBalance() {
	f.t.Helper()
	lacksShare := func(n *node) bool {
		report, _ := n.Report()
		running := 0
		for _, d := range report.Destinations {
			if d.Connected && d.Phase == "running" && d.Sinks[0].State == "running" {
				running++
			}
		}
		return !report.Healthy() || !report.Ready() || running != destinationCount/len(f.nodes)
	}
	f.await("healthy and balanced nodes", func() bool { return !slices.ContainsFunc(f.nodes, lacksShare) })
}
