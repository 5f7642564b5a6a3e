//go:build integration

package operations

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func lacks(t *testing.T, what, text string, unwanted ...string) {
	t.Helper()
	for _, u := range unwanted {
		if strings.Contains(text, u) {
			t.Errorf("%s has %q:\n%s", what, u, text)
		}
	}
}

func publishRow(p *process.Child, db *testenv.Server, table string, id int) {
	db.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d, 'x')", table, id))
	p.CatchUp(db, patience)
}

// retiree is a pipeline with the Kafka sink "out" and the Pulsar sink "held".
type retiree struct {
	setup
	t      *testing.T
	db     *testenv.Server
	kafka  *testenv.KafkaCluster
	pulsar *testenv.PulsarBroker
	topic  string // and table
}

func newRetiree(t *testing.T, delivery string) retiree {
	r := retiree{t: t, db: testenv.MySQL(t, "mysql"), kafka: testenv.Kafka(t), pulsar: testenv.Pulsar(t)}
	r.setup = *newSetup(t, r.db)
	r.topic = r.table(t, r.db)
	r.sink = fmt.Sprintf(`kafka: { brokers: %q, delivery: %s }
        topic: "{schema}.{table}"
        mirror: false
      - { name: held, mirror: false, topic: "{schema}.{table}", pulsar: { url: %q, admin_url: %q } }`, r.kafka.Bootstrap[0], delivery, r.pulsar.URL, r.pulsar.AdminURL)
	return r
}

// publish runs the pipeline for one row, and returns its log.
func (r retiree) publish(id int) string {
	p := process.Start(r.t, r.text())
	green(r.t, p)
	publishRow(p, r.db, r.topic, id)
	r.expect(1, "STATE_IN_USE", "retire --yes")
	p.Stop()
	return p.Log()
}

func (r retiree) expect(code int, want, line string) string {
	r.t.Helper()
	return shell{t: r.t}.expect(code, want, append(strings.Fields(line), "-c", r.file(r.t))...)
}

func (r retiree) withEmptyState() retiree {
	r.meta = r.t.TempDir()
	return r
}

func (r retiree) subscriptions(topic string) string {
	return r.pulsar.Admin("GET", "persistent/public/default/"+topic+"/subscriptions", "")
}

func (r retiree) expectNoState() {
	r.t.Helper()
	if left, _ := filepath.Glob(filepath.Join(r.meta, "*@*")); len(left) > 0 {
		r.t.Errorf("state is left: %v", left)
	}
}

func TestRetire(t *testing.T) {
	t.Parallel()
	for _, delivery := range testenv.ByTier([]string{"sequenced"}, []string{"sequenced", "transactional"}) {
		r := newRetiree(t, delivery)
		r.start = "snapshot"
		r.publish(1)
		r.expect(0, "", "sink reset --sink held --yes") // moves the sequences ahead of the clock
		r.start = "latest"
		r.publish(2)
		r.db.Exec("INSERT INTO " + r.topic + " VALUES (3, 'x'), (4, 'x'), (5, 'x')")

		holds(t, "the plan", r.expect(1, "CLI_NOT_CONFIRMED", "retire"), r.topic+": 3\n", "keeps them: about 2\n")
		r.expect(2, "--sink is empty", "retire --sink= --yes")
		r.expect(1, "CLI_NOT_FOUND", "retire --sink typo --yes")
		r.withEmptyState().expect(0, "belongs to another state", "retire --yes")
		holds(t, "the subscriptions", r.subscriptions(r.topic), "binlogmq-hold")

		crashed := r.withEmptyState() // as if it had died after the brokers' part
		succeeds(t, os.CopyFS(crashed.meta, os.DirFS(r.meta)))
		r.expect(0, "will be removed", "retire --sink held --yes")
		r.withEmptyState().expect(1, "SINK_STATE_LOST", "check")
		r.expect(0, "will be removed", "retire --yes")
		r.expectNoState()
		crashed.password = "revoked"
		crashed.expect(0, "unknown (cannot connect", "retire --yes")
		crashed.expectNoState()
		lacks(t, "the subscriptions", r.subscriptions(r.topic), "binlogmq-hold")

		r.expect(0, "\n0 errors", "check")
		if lines := loud(r.publish(6)); len(lines) > 0 {
			t.Errorf("the next run is not clean: %q", lines)
		}
		var inKafka, inPulsar int
		consume.Kafka(t, r.kafka.Bootstrap, r.topic, true, func(workload.Message) { inKafka++ })
		consume.Pulsar(t, r.pulsar.URL, r.topic, func(workload.Message) { inPulsar++ })
		if inKafka != 3 || inPulsar != 3 {
			t.Errorf("Kafka has %d messages and Pulsar %d, want 3", inKafka, inPulsar)
		}
	}
}

func TestRetireLeavesWhatOthersUse(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	first := newRetiree(t, "sequenced")
	first.publish(1)
	namesake := first.withEmptyState()
	namesake.sink = strings.ReplaceAll(first.sink, "{table}", "{table}2")
	namesake.publish(2)
	namesake.expect(0, "only this sink's entry", "retire --yes")
	lacks(t, "its subscriptions", first.subscriptions(first.topic+"2"), "binlogmq-hold")
	namesake.expect(0, "\n0 errors", "check")
	first.withEmptyState().expect(1, "SINK_STATE_LOST", "check")

	renamed := first
	renamed.sink = strings.Replace(first.sink, "name: held", "name: next", 1)
	renamed.publish(3)
	holds(t, "a removed sink", renamed.expect(0, "kept for sink", "retire --sink held --yes"), "will be removed")
	holds(t, "its successor's subscriptions", first.subscriptions(first.topic), "binlogmq-hold")
	renamed.publish(4)
	renamed.expect(0, "Retired", "retire --yes")
	first.expect(0, "\n0 errors", "check")
}

func TestRetireAfterLostState(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	r := newRetiree(t, "sequenced")
	r.publish(1)
	r = r.withEmptyState()
	for _, step := range regexp.MustCompile(`(?m)^  binlogmq (.*)`).FindAllStringSubmatch(r.expect(0, "take the marker over", "retire --yes"), -1) {
		if !strings.HasPrefix(step[1], "run") {
			step[1] += " --yes"
		}
		r.expect(0, "", step[1])
	}
	r.expectNoState()
	r.expect(0, "\n0 errors", "check")
	lacks(t, "the subscriptions", r.subscriptions(r.topic), "binlogmq-hold")
}

func TestRetireWithZooKeeper(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	r, sh := newRetiree(t, "sequenced"), shell{t: t}
	store := fmt.Sprintf("zookeeper: { auth: false, servers: [%q], root: /binlogmq-test/%s }", testenv.ZooKeeper(t).Servers[0], r.name)
	text := strings.Replace(r.text(), fmt.Sprintf("file: { directory: %q }", r.meta), store, 1)
	path := writeFile(t, text)
	for id := range 2 { // the second run starts like a new pipeline
		p := process.Start(t, text)
		green(t, p)
		publishRow(p, r.db, r.topic, id)
		sh.expect(1, "STATE_IN_USE", "retire", "--yes", "-c", path)
		p.Stop()
		sh.expect(0, "will be removed", "retire", "--yes", "-c", path)
		lacks(t, "the subscriptions", r.subscriptions(r.topic), "binlogmq-hold")
		lacks(t, "check", sh.expect(0, "\n0 errors", "check", "-c", path), "can resume")
	}
}
