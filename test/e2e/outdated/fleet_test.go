//go:build integration

package outdated

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

const patience = 2 * time.Minute

// settings are the parts of the configuration that the tests change.
type settings struct {
	rule     string // for the table, in the sink
	tuning   string // keys of the sink, each followed by a comma
	address  string // of the source
	kafka    *testenv.KafkaCluster
	user     string
	extra    bool   // a second destination
	excluded string // by that destination
}

var masked = settings{rule: "mask: [email]"}

// fleet mirrors one table. Node c has all the weight, so it gets whatever it offers to run.
type fleet struct {
	t             *testing.T
	db            *testenv.Server
	kafka         *testenv.KafkaCluster
	schema        string
	meta          string // the section, with NODE for the node's keys
	advertise     bool
	servesClients bool
	rows          int
	a, b, c       *node
}

type node struct {
	*process.Child
	name, file, address string
	canal               string
	weight              int
	binary              string // "" for the current one
}

func newFleet(t *testing.T, store string) *fleet {
	db := testenv.MySQL(t, "mysql")
	f := &fleet{t: t, db: db, kafka: testenv.Kafka(t), schema: db.Database(), advertise: store != "file"}
	switch store {
	case "mysql":
		f.meta = fmt.Sprintf("mysql: {address: %q, user: %s, password: %q, database: %s, NODE}", db.Addr, db.User, db.Password, db.Database())
	case "zookeeper":
		f.meta = fmt.Sprintf("zookeeper: {auth: {user: binlogmq, password: test}, servers: %q, root: /%s, NODE}", testenv.ZooKeeper(t).Servers[0], f.schema)
	default:
		f.meta = fmt.Sprintf("file: {directory: %q}", t.TempDir())
	}
	db.Exec("CREATE TABLE " + f.table() + " (id INT PRIMARY KEY, email VARCHAR(80), phone VARCHAR(80))")
	newNode := func(name string, weight int) *node {
		return &node{name: name, weight: weight, file: filepath.Join(t.TempDir(), "config.yaml"), address: process.FreeAddress(t), canal: process.FreeAddress(t)}
	}
	f.a = newNode("a", 0)
	f.b = newNode("b", 0)
	f.c = newNode("c", 1)
	return f
}

// withEachStore runs test with both state stores in the full tier, and with those named in quick otherwise.
func withEachStore(t *testing.T, quick string, test func(*fleet)) {
	t.Parallel()
	for _, store := range []string{"mysql", "zookeeper"} {
		t.Run(store, func(t *testing.T) {
			if !strings.Contains(quick, store) {
				testenv.FullOnly(t)
			}
			t.Parallel()
			test(newFleet(t, store))
		})
	}
}

func (f *fleet) table() string { return f.schema + ".customers" }

func (f *fleet) destinations(s settings) string {
	source := fmt.Sprintf("source: {address: %q, user: %s, password: %q}, tables: [%s]", cmp.Or(s.address, f.db.Addr), cmp.Or(s.user, f.db.ReplUser), f.db.ReplPassword, f.table())
	var rule, exclusion string
	if s.rule != "" {
		rule = fmt.Sprintf("{table: %s, %s}", f.table(), s.rule)
	}
	if s.excluded != "" {
		exclusion = fmt.Sprintf("{table: %s, exclude: [%s]}", f.table(), s.excluded)
	}
	sink := fmt.Sprintf("{name: k, %s codec: maxwell, mirror: true, topic: %s, columns: [%s], kafka: {brokers: %q}}", s.tuning, f.table(), rule, cmp.Or(s.kafka, f.kafka).Bootstrap[0])
	text := fmt.Sprintf("destinations:\n- {name: shop, %s, sinks: [%s]}\n", source, sink)
	if s.extra {
		sink = fmt.Sprintf("{name: f, file: {path: %q}}", f.a.file+".out")
		if f.servesClients {
			sink = ""
		}
		text += fmt.Sprintf("- {name: extra, %s, columns: [%s], sinks: [%s]}\n", source, exclusion, sink)
	}
	return text
}

func (f *fleet) write(s settings, nodes ...*node) {
	for _, n := range nodes {
		meta := strings.Replace(f.meta, "NODE", fmt.Sprintf("node: %s, weight: %d, rebalance_delay: 1s", n.name, n.weight), 1)
		text := fmt.Sprintf("deployment: %s\non_failure: wait\nmeta: {%s}\nadmin:\n  token: s3cret\n  listen: %s\n", f.schema, meta, n.address)
		if f.advertise {
			text += "  advertise: " + n.address + "\n"
		}
		if f.servesClients {
			text += fmt.Sprintf("canal: {listen: %q}\n", n.canal)
		}
		if err := os.WriteFile(n.file, []byte(text+f.destinations(s)), 0o600); err != nil {
			f.t.Fatal(err)
		}
	}
}

func (f *fleet) launch(n *node) {
	n.Child = process.StartFile(f.t, n.file, n.address, process.Options{Binary: n.binary})
}

// start waits for each node's rollout probe.
func (f *fleet) start(nodes ...*node) {
	for _, n := range nodes {
		f.launch(n)
		n.Await("the rollout probe of "+n.name, patience, func(r *admin.Report) bool {
			response, err := http.Get("http://" + n.address + "/rolloutz")
			if err != nil {
				return false
			}
			defer response.Body.Close()
			return r.Ready() && response.StatusCode == http.StatusOK
		})
		f.awaitRejoin(n)
	}
}

// awaitRejoin waits until no node still takes a restarted one for its former process.
func (f *fleet) awaitRejoin(restarted *node) {
	for _, n := range []*node{f.a, f.b, f.c} {
		if n == restarted || n.Child == nil || !f.advertise {
			continue
		}
		process.Eventually(f.t, n.name+" to see the restart of "+restarted.name, patience, func() bool {
			_, runs := n.Report()
			return !runs || !strings.Contains(n.Get("/api/status"), "another process answers")
		})
	}
}

// begin runs a and b. Node c has the same file, but is down.
func (f *fleet) begin(s settings) {
	f.write(s, f.a, f.b, f.c)
	f.start(f.a)
	f.a.awaitOwnership()
	f.start(f.b)
	f.publish(f.kafka)
}

func (f *fleet) restart(s settings, nodes ...*node) {
	for _, n := range nodes {
		n.Stop()
		f.write(s, n)
		f.start(n)
	}
}

func (f *fleet) reload(s settings, nodes ...*node) {
	f.write(s, nodes...)
	if f.advertise {
		f.run(nodes[0], "reload --prune")
		return
	}
	for _, n := range nodes {
		f.run(n, "reload --prune --local")
	}
}

// run returns the output of a command that must succeed.
func (f *fleet) run(n *node, line string) string {
	f.t.Helper()
	binary := cmp.Or(n.binary, process.Binary(f.t))
	return process.CommandOf(f.t, binary, append(strings.Fields(line), "-c", n.file)...).Expect(0)
}

func (n *node) awaitOwnership() {
	n.Await(n.name+" to run the destination", patience, func(r *admin.Report) bool {
		d := r.Destinations[0]
		return d.Owner && d.Connected && d.Sinks[0].State == "running"
	})
}

func (n *node) awaitRefusal() {
	n.Await(n.name+" to refuse", patience, func(r *admin.Report) bool {
		return slices.ContainsFunc(r.Destinations, func(d admin.Destination) bool { return strings.Contains(d.Error, "CONTROL_CONFIG_OUTDATED") })
	})
}

func (n *node) awaitRevealed(columns string) {
	n.Await("the log to name "+columns, patience, func(*admin.Report) bool {
		return slices.ContainsFunc(strings.Split(n.Log(), "\n"), func(line string) bool {
			return strings.Contains(line, "hidden columns are now visible") && strings.Contains(line, ".customers columns="+columns+" ")
		})
	})
}

// expectStandby requires that n is ready and healthy, and that status names the difference.
func (f *fleet) expectStandby(n, asked *node, difference string) {
	f.t.Helper()
	n.Await(n.name+" to stand by", patience, func(r *admin.Report) bool {
		return r.Ready() && slices.ContainsFunc(r.Destinations, func(d admin.Destination) bool { return strings.Contains(d.Warning, difference) })
	})
	if !f.advertise {
		asked = n
	}
	asked.Await("the warning in status", patience, func(*admin.Report) bool { return strings.Contains(f.run(asked, "status"), difference) })
	f.run(n, "status --local --require-healthy")
}

// publish inserts a row, waits for its message, and reports whether that has the clear value.
func (f *fleet) publish(kafka *testenv.KafkaCluster) (inClear bool) {
	f.t.Helper()
	f.rows++
	f.db.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d, 'ann@example.com', '555')", f.table(), f.rows))
	row := regexp.MustCompile(fmt.Sprintf(`"id":%d\b`, f.rows))
	found := false
	for deadline := time.Now().Add(patience); !found; time.Sleep(300 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.t.Fatalf("row %d was not published", f.rows)
		}
		consume.Kafka(f.t, kafka.Bootstrap, f.table(), false, func(m workload.Message) {
			if row.Match(m.Value) {
				found = true
				inClear = inClear || strings.Contains(string(m.Value), "ann@")
			}
		})
	}
	return inClear
}

func (f *fleet) expectMask(want bool) {
	f.t.Helper()
	if f.publish(f.kafka) == want {
		f.t.Fatalf("row %d: want a mask: %t", f.rows, want)
	}
}
