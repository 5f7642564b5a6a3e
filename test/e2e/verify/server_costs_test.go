//go:build integration

package verify

import (
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// The tables of the everyday activities.
const (
	cascadeChildren = 20
	mergedShards    = 64
	steadyRows      = 5000
)

type sourceCost struct{ statements, rowsExamined, logins float64 }

type brokerCost struct{ requests, producers, connections float64 }

type serverCost struct {
	source        sourceCost
	kafka, pulsar brokerCost
}

// idleSecond is what each second adds to the limits, so that they hold however long an activity takes.
// With a delay of one second, a mirror looks at all its topics every two.
var idleSecond = serverCost{sourceCost{2, 5, 0.01}, brokerCost{5, 0, 0.02}, brokerCost{152, 0, 0.7}}

// A round of background work lists the tables once, and looks at each of the three partitions of about
// as many topics as there are children. It adds that to whichever activities run at the time.
var (
	roundOnSource = sourceCost{30, 2000, 1}
	roundOnBroker = brokerCost{requests: 3 * 10 * cascadeChildren, connections: 12}
)

// roundsWithin counts the background rounds of a mirror. It maintains its cascade indexes each
// minute, looks for messages to erase after the first, and lists its tables every five.
func roundsWithin(uptime time.Duration) float64 {
	minutes := uptime / time.Minute
	return float64(minutes + min(minutes, 1) + minutes/5)
}

// activity is a row of limits for one mirror.
type activity struct {
	name  string
	run   func(*everydayMirror)
	limit serverCost

	// A stream that lingers for 10 ms costs requests by the second, not by the transaction. On many
	// cores, the rows of one read can take several.
	requestsPerSecond float64
}

// activities run in this order.
var activities = []activity{
	{"idling", (*everydayMirror).idle,
		serverCost{sourceCost{10, 200, 2}, brokerCost{10, 0, 1}, brokerCost{500, 0, 10}}, 0},
	{"steady writes", (*everydayMirror).writeSteadily,
		serverCost{sourceCost{25, 200, 2}, brokerCost{10, 0, 1}, brokerCost{500, 0, 30}}, 300},
	{"a cascade", running("DELETE FROM parent WHERE id = 1"),
		serverCost{sourceCost{43 * cascadeChildren, 6000, 12}, brokerCost{50 * cascadeChildren, 0, 12}, brokerCost{3000, 0, 160}}, 0},
	{"a delete in merged tables", running("DELETE FROM shard_0 WHERE id = 1"),
		serverCost{sourceCost{mergedShards + 55, 7000, 3}, brokerCost{20, 0, 2}, brokerCost{500, 0, 30}}, 0},
	{"a delete in each of them", (*everydayMirror).deleteFromEachShard, // it may span two rounds
		serverCost{sourceCost{2*mergedShards + 60, 8000, 4}, brokerCost{80, 0, 2}, brokerCost{500, 0, 30}}, 0},
	{"harmless DDL", (*everydayMirror).migrate,
		serverCost{sourceCost{35, 500, 2}, brokerCost{20, 0, 2}, brokerCost{500, 0, 30}}, 0},
	{"a restart", (*everydayMirror).restart,
		serverCost{sourceCost{180, 5000, 18}, brokerCost{80, 1, 12}, brokerCost{1500, 4, 100}}, 0},
}

// TestServerCosts limits what the source and the brokers count (I11: binlogmq does not harm the source).
func TestServerCosts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, server string
		count        func(*countedMirror)
	}{
		{"kafka", "mysql84", (*countedMirror).countActivities},
		{"pulsar", "mysql84", (*countedMirror).countActivities},
		{"commits", "mysql84", (*countedMirror).countCommitWaits},
		{"commits without GTIDs", "mysql", (*countedMirror).countCommitWaits},
		{"commits on MariaDB", "mariadb", (*countedMirror).countCommitWaits},
		// Comparisons have limits per table, chunk or topic.
		{"small tables", "mysql84", (*countedMirror).countAudits},
		{"small tables on MariaDB", "mariadb", (*countedMirror).countAudits},
		{"distant table", "mysql84", func(m *countedMirror) { m.countChunks(40_000, 250*time.Millisecond) }},
		{"tenants", "mysql84", (*countedMirror).countTopicReads},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name != "kafka" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			m := newCountedMirror(t, testenv.NewMySQL(t, c.server, "--performance-schema=ON"))
			m.onPulsar = c.name == "pulsar"
			c.count(m)
		})
	}
}

// everydayMirror has small children of one parent, shards that share keys, and a large table.
type everydayMirror struct {
	*countedMirror
	pulsar   *pulsarCounter
	config   string
	launched time.Time

	background map[string]float64 // what the activities have been excused for rounds, by measure
}

// shards creates tables with 100 rows each, whose IDs do not overlap.
func shards(count int) (statements []string) {
	for i := range count {
		statements = append(statements, fmt.Sprintf("CREATE TABLE shard_%d (id BIGINT PRIMARY KEY, v INT)", i),
			fmt.Sprintf("INSERT INTO shard_%d SELECT 100*%[1]d+n, n FROM %s", i, numbers(100)))
	}
	return statements
}

func (m *countedMirror) countActivities() {
	m.exec(smallChildren(cascadeChildren)...)
	m.exec(shards(mergedShards)...)
	m.exec("CREATE TABLE large (id INT PRIMARY KEY, v INT)")
	m.fill("large", "v", steadyRows)
	settings := strings.NewReplacer("save_interval: 20ms, ", "", "heartbeat: 1s, ", "", "partitions: 1", "partitions: 3",
		"mirror:", m.expand(`routes: [{table: "$DB.shard_*", topic: $DB.k.shards, unique_keys: false}], mirror:`))
	e := &everydayMirror{countedMirror: m, config: settings.Replace(m.configure("snapshot", m.sink("delay: 1s")))}
	if m.onPulsar {
		e.pulsar = startPulsarCounter(m.t)
		e.config = e.pulsar.redirect.Replace(e.config)
		// A sink that cannot create its topics again also has to keep them alive.
		e.launch()
		e.child.Stop()
		e.config = strings.Replace(e.config, "batching: true", "batching: true, topics: {create: false}", 1)
	}
	e.launched = time.Now()
	e.background = map[string]float64{}
	e.launch()
	for _, a := range activities {
		e.measure(a)
	}
	if err := os.WriteFile(m.file, []byte(e.config), 0o600); err != nil {
		m.t.Fatal(err)
	}
	m.expect(0, "", nil)
}

func (e *everydayMirror) launch() {
	e.child = process.Start(e.t, e.config)
	e.child.AwaitReady()
	e.settle()
}

// settle waits until all tables are equal, and the next round of observations has passed. Unlike
// catchUp, it runs no DDL.
func (e *everydayMirror) settle() {
	e.exec("UPDATE large SET v = v + 1 WHERE id = 1")
	file, offset := e.mysql.LogEnd()
	e.child.AwaitAcknowledged(file, offset, patience)
	e.awaitEqualTables()
	e.awaitPolls(3)
}

// totals returns what the servers have counted so far.
func (e *everydayMirror) totals() (sourceCost, brokerCost) {
	sum := func(column, table string) float64 {
		n, err := strconv.ParseFloat(e.mysql.Query(fmt.Sprintf("SELECT SUM(%s) FROM performance_schema.%s WHERE USER='%s'", column, table, e.mysql.ReplUser))[0][0], 64)
		if err != nil || n == 0 {
			e.t.Fatalf("the source does not count %s: %v", column, err)
		}
		return n
	}
	const statements = "events_statements_summary_by_user_by_event_name"
	source := sourceCost{sum("COUNT_STAR", statements), sum("SUM_ROWS_EXAMINED", statements), sum("TOTAL_CONNECTIONS", "users")}
	broker := brokerCost{float64(e.broker.Requests.Load()), float64(e.broker.Producers.Load()), float64(e.broker.Connections.Load())}
	if e.onPulsar {
		broker = brokerCost{float64(e.pulsar.requests.Load()), float64(e.pulsar.producers.Load()), float64(e.pulsar.connections.Load())}
	}
	if broker.producers == 0 {
		e.t.Fatal("the sink bypasses the proxy")
	}
	return source, broker
}

func (e *everydayMirror) measure(a activity) {
	proofs := e.awaitEqualTables()
	e.source.Reset()
	began := time.Now()
	sourceBefore, brokerBefore := e.totals()
	a.run(e)
	further := a.requestsPerSecond * time.Since(began).Seconds()
	e.settle()
	source, broker := e.totals()
	seconds := time.Since(began).Seconds()

	limit, idle := a.limit.kafka, idleSecond.kafka
	if e.onPulsar {
		limit, idle = a.limit.pulsar, idleSecond.pulsar
	}
	limit.requests += further
	rounds := roundsWithin(time.Since(e.launched))
	summary := fmt.Sprintf("%s, in %.0f s", a.name, seconds)
	exceeded := false
	check := func(what string, count, limit, perSecond, perRound float64) {
		limit += perSecond * seconds
		background := min(rounds*perRound-e.background[what], max(0, math.Ceil(count-limit)))
		e.background[what] += background
		limit += background
		summary += fmt.Sprintf("; %s: %v of %d", what, count, int(limit))
		exceeded = exceeded || count > limit
	}
	check("statements", source.statements-sourceBefore.statements, a.limit.source.statements, idleSecond.source.statements, roundOnSource.statements)
	check("rows examined", source.rowsExamined-sourceBefore.rowsExamined, a.limit.source.rowsExamined, idleSecond.source.rowsExamined, roundOnSource.rowsExamined)
	check("logins", source.logins-sourceBefore.logins, a.limit.source.logins, idleSecond.source.logins, roundOnSource.logins)
	check("requests", broker.requests-brokerBefore.requests, limit.requests, idle.requests, roundOnBroker.requests)
	check("producers", broker.producers-brokerBefore.producers, limit.producers, idle.producers, roundOnBroker.producers)
	check("connections", broker.connections-brokerBefore.connections, limit.connections, idle.connections, roundOnBroker.connections)
	e.t.Log(summary)
	if exceeded {
		e.t.Errorf("%s costs too much; the statements were %v", a.name, e.statementKinds())
	}
	for table, at := range e.awaitEqualTables() {
		if !at.Equal(proofs[table]) {
			e.t.Errorf("after %s, %s was compared in full", a.name, table)
		}
	}
}

// idle lasts for over half a minute, the period of most background work.
func (e *everydayMirror) idle() { e.awaitPolls(15) }

// writeSteadily commits up to ten transactions in each linger.
func (e *everydayMirror) writeSteadily() {
	conn := e.mysql.Connect(e.db)
	defer conn.Close()
	ticks := time.Tick(time.Millisecond)
	for id := range steadyRows {
		<-ticks
		if _, err := conn.Execute(fmt.Sprint("UPDATE large SET v = v + 1 WHERE id = ", id+1)); err != nil {
			e.t.Fatal(err)
		}
	}
}

func running(statements ...string) func(*everydayMirror) {
	return func(e *everydayMirror) { e.exec(statements...) }
}

func (e *everydayMirror) deleteFromEachShard() {
	statements := []string{"BEGIN"}
	for i := range mergedShards {
		statements = append(statements, fmt.Sprintf("DELETE FROM shard_%d WHERE v > 60", i))
	}
	e.exec(append(statements, "COMMIT")...)
}

func (e *everydayMirror) migrate() {
	e.exec("CREATE TABLE IF NOT EXISTS large (id INT PRIMARY KEY, v INT)", "ALTER TABLE large COMMENT 'orders'")
}

func (e *everydayMirror) restart() {
	e.child.Stop()
	e.launch()
}
