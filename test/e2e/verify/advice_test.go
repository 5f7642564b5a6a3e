//go:build integration

package verify

import (
	"regexp"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

var printedRoute = regexp.MustCompile(`\{table: "[^"]+", topic: "([^"]+)"\}`)

// Kafka treats the topics of a.b and a_b as one. The table that has published must keep its topic.
func TestCollidingTopicGetsARoute(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE a_b (id INT PRIMARY KEY, v TEXT)", "CREATE TABLE `a.b` (id INT PRIMARY KEY, v TEXT)",
		"INSERT INTO a_b VALUES (1, 'first')")
	p.configure("snapshot", p.kafka("k", "sequenced", ""))
	p.expectText(p.command(1, "", "check").stdout, "KAFKA_TOPIC_NAME")
	p.command(0, "", "run --once")

	p.exec("INSERT INTO `a.b` VALUES (1, 'second')")
	stop := p.command(1, "", "run --once").stderr
	checked := p.command(1, "", "check").stdout
	route := printedRoute.FindStringSubmatch(checked)
	if route == nil {
		t.Fatalf("no route in\n%s", checked)
	}
	p.expectText(route[1], "$DB.k.a.b_")
	p.expectText(stop, "KAFKA_TOPIC_NAME", route[1])

	p.configure("snapshot", p.kafka("k", "sequenced", "routes: ["+route[0]+"]"))
	p.command(0, "", "check")
	p.command(0, "", "run --once")
	p.expectText(p.kafkaValues("$DB.k.a_b"), "first", "!second")
	p.expectText(p.kafkaValues(route[1]), "second", "!first")
}

func TestCheckCallsAViewAView(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY)", "CREATE VIEW v AS SELECT id FROM t")
	p.configure("latest", p.kafka("k", "sequenced", `tables: ["$DB.t", "$DB.v"]`))
	p.expectText(p.command(0, "", "check").stdout, "$DB.v matches a view", "name the tables that the view reads")
}
