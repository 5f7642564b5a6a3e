//go:build integration

package verify

import (
	"net/http"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const (
	keptForever   = `0 {"retentionTimeInMinutes":-1,"retentionSizeInMB":-1}`
	onlyCompacted = "67108864 "
)

var keylessLog = []string{"CREATE TABLE log (id INT NOT NULL, v INT)", "INSERT INTO log VALUES (1,1), (2,2), (3,3)"}

// topicPolicies returns a topic's own compaction threshold and retention.
func topicPolicies(broker *testenv.PulsarBroker, topic string) string {
	return broker.Admin(http.MethodGet, topic+"/compactionThreshold", "") + " " + broker.Admin(http.MethodGet, topic+"/retention", "")
}

func (p *pipeline) awaitPolicies(broker *testenv.PulsarBroker, topic, want string) {
	p.t.Helper()
	p.child.Await("the policies "+want+" of "+topic, patience, func(*admin.Report) bool { return topicPolicies(broker, p.pulsarPath(topic)) == want })
}

func TestPulsarCompactsOnlyTablesWithKeys(t *testing.T) {
	t.Parallel()
	broker := testenv.Pulsar(t)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), append(threeRows("t", "history"), keylessLog...)...)
	history := p.pulsarPath("$DB.p.history") // its operator wants all messages
	broker.Admin(http.MethodPut, history, "")
	broker.Admin(http.MethodPost, history+"/compactionThreshold", "0")
	p.start("snapshot", p.pulsar("p", "", "codec: flat, mirror: true, "+promptly))
	if got := topicPolicies(broker, p.pulsarPath("$DB.p.log")); got != keptForever {
		t.Fatalf("a new topic has the policies %s", got)
	}
	p.expectText(p.command(0, "", "check").stdout, "!PULSAR_COMPACTED_TOPIC")

	p.exec("ALTER TABLE t DROP PRIMARY KEY", "INSERT INTO t VALUES (4,4)", "ALTER TABLE history DROP PRIMARY KEY", "INSERT INTO history VALUES (4,4)")
	p.catchUp(1)
	if got := topicPolicies(broker, p.pulsarPath("$DB.p.t")); got != keptForever {
		t.Fatalf("the topic of a table that has lost its key has the policies %s", got)
	}
	p.expectText(broker.Admin(http.MethodGet, p.pulsarPath("$DB.p.t/subscriptions"), ""), "!__compaction")

	// A later run must find out what this one has changed.
	p.child.Kill()
	p.exec("ALTER TABLE t ADD PRIMARY KEY (id)", "ALTER TABLE log ADD PRIMARY KEY (id)", "ALTER TABLE history ADD PRIMARY KEY (id)")
	p.start("snapshot", p.pulsar("p", "", "codec: flat, mirror: true, "+promptly))
	p.reach("p", "history", admin.TableEqual, "")
	for _, table := range []string{"t", "log"} {
		p.awaitPolicies(broker, "$DB.p."+table, onlyCompacted)
		broker.Compact(p.pulsarPath("$DB.p." + table))
	}
	p.expect(0, "--strict", nil)
	p.awaitDrift("p")
	if got := topicPolicies(broker, history); !strings.HasPrefix(got, "0 ") {
		t.Errorf("the operator's threshold has become %s", got)
	}
}

// The test gives two idle topics the policies that release 0.9 left.
func TestPulsarCorrectsCompactedKeylessTopics(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	broker := testenv.Pulsar(t)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), append(keylessLog, "CREATE TABLE lost SELECT * FROM log")...)
	sink := p.pulsar("p", "", "codec: flat, mirror: true, "+promptly)
	p.start("snapshot", sink)
	p.child.Stop()
	for _, table := range []string{"log", "lost"} {
		topic := p.pulsarPath("$DB.p." + table)
		broker.Admin(http.MethodDelete, topic+"/properties?key=binlogmq-keyless", "")
		p.setPolicy(broker, topic+"/retention", http.MethodDelete, "")
		p.setPolicy(broker, topic+"/compactionThreshold", http.MethodPost, "67108864")
	}
	broker.Compact(p.pulsarPath("$DB.p.lost"))

	p.start("snapshot", sink)
	p.awaitPolicies(broker, "$DB.p.log", keptForever)
	p.awaitPolicies(broker, "$DB.p.lost", keptForever)
	p.awaitDrift("p", "lost rows_not_kept")
}

// setPolicy waits until the broker shows the change.
func (p *pipeline) setPolicy(broker *testenv.PulsarBroker, path, method, value string) {
	broker.Admin(method, path, value)
	process.Eventually(p.t, path, patience, func() bool { return broker.Admin(http.MethodGet, path, "") == value })
}

func TestKeylessTopicWithoutAdminRole(t *testing.T) {
	testenv.FullOnly(t)
	p := newRestricted(t)
	p.exec(keylessLog...)
	p.allow()
	p.broker.Admin(http.MethodPut, "namespaces/public/default/compactionThreshold", "67108864")
	p.initialize("--mirror")
	p.addSinkKey(promptly)
	p.launch()
	record := p.awaitDrift("pulsar", "log rows_not_kept").Drift[0]
	p.expectText(p.child.Log(), "set-retention --time -1 --size -1", "--threshold 0")

	p.broker.RunAdminScript(p.command(0, "", "check").stderr)
	p.awaitPolicies(p.broker.PulsarBroker, "$DB.log", keptForever)
	p.expectText(p.command(0, "", "check").stderr, "!pulsar-admin")
	p.expectText(record.Fix, "binlogmq check", "--choice acknowledge")
	p.control("recover --sink pulsar --tables $DB.log --choice acknowledge --yes")
	p.child.Stop()
	p.exec("INSERT INTO log VALUES (4,4)")
	p.launch()
	p.child.CatchUp(p.mysql, patience)
	p.awaitDrift("pulsar")
	p.expectText(p.child.Log(), "!may lose the rows", "!may expire messages")

	p.exec("ALTER TABLE log ADD PRIMARY KEY (id)")
	const advice = "have an administrator run: "
	p.await("the advice", func() bool { return strings.Contains(p.child.Log(), advice) })
	_, commands, _ := strings.Cut(p.child.Log(), advice)
	commands, _, _ = strings.Cut(commands, `"`)
	p.broker.RunAdminScript(commands)
	p.awaitPolicies(p.broker.PulsarBroker, "$DB.log", onlyCompacted)
}
