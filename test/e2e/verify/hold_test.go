//go:build integration

package verify

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

const holdSubscription = "binlogmq-hold"

// bareSink is a Pulsar sink without admin_url, whose topics are $DB.NAME.TABLE.
func bareSink(url, name, options string) string {
	return fmt.Sprintf(`{name: p, topic: "$DB.%s.{table}", pulsar: {url: %q, %s}}`, name, url, options)
}

func (p *pipeline) pulsarPath(topic string) string {
	return "persistent://public/default/" + p.expand(topic)
}

// The broker has Pulsar's default policies on short timers. Its deletion of a topic without hold shows that they apply.
func TestPulsarHoldsMessagesByDefault(t *testing.T) {
	testenv.FullOnly(t)
	p := newRestricted(t, testenv.PulsarShortTimers()...)
	p.allow()
	p.broker.Admin(http.MethodPost, "namespaces/public/default/permissions/writer", `["produce"]`)
	p.configure("snapshot", bareSink(p.broker.URL, "held", "token: "+p.broker.Token("cdc")))
	p.command(0, "", "run --once")

	writer := newPipeline(t, p.mysql, eightRows...)
	token := "token: " + p.broker.Token("writer")
	writer.configure("snapshot", bareSink(p.broker.URL, "unheld", token))
	waysOut := []string{"PULSAR_HOLD_DENIED", "consume permissions", "hold: false"}
	writer.expectText(writer.command(1, "", "check").stdout, waysOut...)
	writer.expectText(writer.command(1, "", "run --once").stderr, append(waysOut, "!published_rows=8")...)
	writer.configure("snapshot", bareSink(p.broker.URL, "unheld", token+", hold: false"))
	writer.expectText(writer.command(0, "", "run --once").stderr, "published_rows=8")

	process.Eventually(t, "the deletion of the topic without hold", patience, func() bool {
		return !strings.Contains(p.broker.Admin(http.MethodGet, "persistent/public/default", ""), writer.db+".unheld")
	})
	p.expectText(p.broker.Admin(http.MethodGet, p.topic("$DB.held.t/stats"), ""), `"msgBacklog":8`)
}

func TestEarlyReleaseOfASnapshotLeavesARecord(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t SELECT n FROM "+numbers(50),
		"CREATE TABLE small (id INT PRIMARY KEY)", "INSERT INTO small VALUES (1)")
	p.start("snapshot", p.pulsar("p", "hold: {bytes: 4KiB}", "mirror: false"))
	record := p.awaitDrift("p", "t rows_not_kept").Drift[0]
	p.expectText(record.Detail, "hold.bytes")
}

func TestHoldEndsOnUnusedTopics(t *testing.T) {
	t.Parallel()
	broker := testenv.Pulsar(t)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("idle", "dropped")...)
	isHeld := func(topic string) bool {
		return strings.Contains(broker.Admin(http.MethodGet, p.pulsarPath(topic)+"/subscriptions", ""), holdSubscription)
	}
	awaitEnd := func(topic string) {
		t.Helper()
		p.child.Await("the end of the hold on "+topic, patience, func(*admin.Report) bool { return !isHeld(topic) })
	}
	p.start("snapshot", bareSink(broker.URL, "old", "hold: {time: 1h}"))
	p.child.Stop()

	// The old topics must outlast a reset and a run that does not release them yet.
	p.configure("snapshot", bareSink(broker.URL, "new", "hold: {time: 1h}"))
	p.command(0, "", "sink reset --sink p --yes")
	p.exec("UPDATE idle SET v=9", "UPDATE dropped SET v=9")
	p.command(0, "", "run --once")
	if !isHeld("$DB.old.idle") {
		t.Fatal("the old topic's messages were released early")
	}
	p.start("latest", bareSink(broker.URL, "new", "hold: {time: 1s}, idle_timeout: 1s"))
	awaitEnd("$DB.old.idle")
	awaitEnd("$DB.old.dropped")

	p.exec("UPDATE dropped SET v=10", "DROP TABLE dropped")
	awaitEnd("$DB.new.dropped")
	if !isHeld("$DB.new.idle") {
		t.Error("an idle table's topic has lost its subscription")
	}
}

// TestHoldCosts limits what hold adds to the broker's requests and connections, per table.
func TestHoldCosts(t *testing.T) {
	testenv.FullOnly(t)
	const tables = 100
	var names []string
	for i := range tables {
		names = append(names, fmt.Sprint("t", i))
	}
	broker := testenv.Pulsar(t)
	for _, hold := range []string{"false", "true"} {
		counter := startPulsarCounter(t)
		p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows(names...)...)
		start := func(hold string) {
			p.start("snapshot", bareSink(counter.redirect.Replace(broker.URL), "p", "hold: "+hold))
		}
		count := func(activity string, requests, connections float64) {
			gotRequests, gotConnections := float64(counter.requests.Swap(0))/tables, float64(counter.connections.Swap(0))/tables
			t.Logf("hold: %s, %s: %.1f requests and %.2f connections per table", hold, activity, gotRequests, gotConnections)
			if gotRequests > requests || gotConnections > connections {
				t.Errorf("%s costs too much", activity)
			}
		}
		start(hold)
		p.child.Stop()
		count("the first load", 30, 3)
		if hold == "false" {
			continue
		}
		messages := 0
		consume.Pulsar(t, broker.URL, p.pulsarPath("$DB.p.t0"), func(workload.Message) { messages++ })
		if messages != 3 {
			t.Errorf("a late consumer got %d messages", messages)
		}
		start("{time: 1s}")
		for _, name := range names {
			process.Eventually(t, "the release of "+name, patience, func() bool {
				return broker.Backlog(p.pulsarPath("$DB.p."+name), holdSubscription) == 0
			})
		}
		p.child.Stop()
		count("a restart and a release", 40, 4)
	}
}
