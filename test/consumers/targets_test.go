//go:build integration

package consumers

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// A targetCopy is a consumer that runs the output of the recipe command.
type targetCopy interface {
	consumer
	// sources returns the tables and columns that it must have.
	sources() map[string]sourceTable
	// update does what the guide says after a migration, or for a new table.
	update()
}

// withoutSync is the copy that starts from the recipe without --sync.
const withoutSync = paused

func forEachTarget(t *testing.T, test func(t *testing.T, target string, start func(*mirror) func(timing) consumer)) {
	testenv.FullOnly(t)
	t.Run("clickhouse", func(t *testing.T) { test(t, "clickhouse", clickHouseTarget) })
	forEachTargetThatStops(t, test)
}

// forEachTargetThatStops omits ClickHouse, which no message stops.
func forEachTargetThatStops(t *testing.T, test func(t *testing.T, target string, start func(*mirror) func(timing) consumer)) {
	testenv.FullOnly(t)
	t.Run("flink", func(t *testing.T) { test(t, "flink", flinkTarget) })
	t.Run("postgres", func(t *testing.T) { test(t, "postgres", jdbcTarget) })
	t.Run("mysql", func(t *testing.T) { test(t, "mysql", jdbcTarget) })
}

// newTargetMirror returns a mirror for init --for, without tables.
func newTargetMirror(t *testing.T, target, server string, kafka *testenv.KafkaCluster) *mirror {
	r := recipe{t: t, flags: "--kafka BROKERS --for " + target}
	m := newMirror(t, server, r, kafkaBroker{KafkaCluster: kafka, readsTombstones: target == "flink"})
	m.target = target
	return m
}

// TestTargets gives the output of init --for and recipe to each consumer.
func TestTargets(t *testing.T) {
	forEachTarget(t, func(t *testing.T, target string, start func(*mirror) func(timing) consumer) {
		m := newTargetMirror(t, target, "mysql", testenv.Kafka(t))
		m.exec(createTables + ";" + createEveryType(mysqlTypes) + m.expand(readFile(t, "testdata/applications.sql")))
		m.publish(m.expand(applicationRules))
		for _, table := range leftOut[target] {
			m.requireWarning("left out", table)
		}
		m.requireAnnouncedEdges()

		startCopy := start(m)
		copies := map[timing]targetCopy{}
		m.play(requireCopy, func(when timing) consumer {
			copies[when] = startCopy(when).(targetCopy)
			requireCopy(m, when, copies[when])
			return copies[when]
		})
		copies[late].pause()

		t.Log("changing and migrating the applications' tables")
		c := copies[continuous]
		m.exec(applicationChanges)
		requireCopy(m, continuous, c)
		requireCopy(m, withoutSync, copies[withoutSync])
		for _, script := range migrations {
			m.exec(script)
		}
		m.settle()
		c.update()
		requireCopy(m, continuous, c)
		m.exec("CREATE TABLE added (id INT PRIMARY KEY); INSERT INTO added VALUES (1)")
		m.settle()
		c.update()
		requireCopy(m, continuous, c)
		if database, ok := copies[withoutSync].(*databaseCopy); ok {
			database.put("/config", database.configuration())
			requireCopy(m, withoutSync, database)
			database.requireAnnouncedStops()
			database.requireManualTypes(mysqlTypes, "every_type")
		}
	})
}

// TestSecureTargets reads two MariaDB databases through TLS and SASL.
func TestSecureTargets(t *testing.T) {
	forEachTarget(t, func(t *testing.T, target string, start func(*mirror) func(timing) consumer) {
		kafka := testenv.NewSecureKafka(t)
		m := newTargetMirror(t, target, "mariadb11", kafka.KafkaCluster)
		m.secondSchema = m.db.Database()
		m.kafkaPassword = kafka.Password
		m.recipe.flags += fmt.Sprintf(" --tables %s.*,%s.*", m.schema, m.secondSchema)
		m.recipe.brokerKeys = section{
			"brokers": kafka.SASLTLS,
			"tls":     section{"ca": kafka.CA},
			"sasl":    section{"mechanism": "scram-sha-512", "user": kafka.User, "password": kafka.Password},
		}
		if target == "clickhouse" { // chDB is built without SCRAM
			m.recipe.brokerKeys["sasl"].(section)["mechanism"] = "plain"
		}
		m.exec(createEveryType(mariaDBTypes))
		m.exec("CREATE TABLE " + m.secondSchema + ".every_type (id BOOL PRIMARY KEY) SELECT id FROM every_type")
		m.publish("{flat: {booleans: true}, debezium: {booleans: true}}")
		m.requireAnnouncedEdges()
		startCopy := start(m)
		for _, when := range []timing{continuous, withoutSync} {
			c := startCopy(when)
			requireCopy(m, when, c)
			if database, ok := c.(*databaseCopy); ok {
				database.requireManualTypes(mariaDBTypes, m.schema+"_every_type")
			}
		}
	})
}

// runRecipe returns the output of the recipe command, with Kafka's password in its place.
func (m *mirror) runRecipe(flags ...string) (text, warnings string) {
	m.t.Helper()
	r := process.CommandOf(m.t, m.binary, append([]string{"recipe", m.target, "-c", m.file}, flags...)...).ExpectResult(0)
	return strings.ReplaceAll(r.Stdout, "<KAFKA_PASSWORD>", m.kafkaPassword), r.Stderr
}

var subjectCount = regexp.MustCompile(` \(\d+\): `)

// requireWarning returns the warning of recipe that has a text, and names a table or a column.
func (m *mirror) requireWarning(text, subject string) string {
	m.t.Helper()
	var flags []string
	if table, _, isColumn := strings.Cut(subject, "."); isColumn { // a warning names only a few
		flags = []string{"--tables", m.schema + "." + table}
	}
	_, warnings := m.runRecipe(flags...)
	for warning := range strings.SplitSeq(warnings, "warning: ") {
		problem, subjects, _ := strings.Cut(subjectCount.ReplaceAllString(warning, "\n"), "\n")
		if strings.Contains(problem, text) && slices.Contains(strings.Split(strings.TrimSpace(subjects), ", "), m.schema+"."+subject) {
			return problem
		}
	}
	m.t.Errorf("no warning with %q names %s:\n%s", text, subject, warnings)
	return ""
}

// requireAnnouncedEdges lists the values that the copy may change.
func (m *mirror) requireAnnouncedEdges() {
	_, met := m.selectSources(m.sourceTables())
	for _, e := range slices.Compact(met) {
		m.t.Logf("%s: %v becomes %v; announced as: %s", e.column, e.source, e.copy, m.requireWarning(e.warning, e.column))
	}
}

// requireCopy is the judge of a targetCopy.
func requireCopy(m *mirror, when timing, c consumer) {
	m.t.Helper()
	sources := c.(targetCopy).sources()
	want, _ := m.selectSources(sources)
	maps.Copy(want, selectAll(m.db, c.queries()))
	if len(want) == 0 {
		m.t.Fatal("there are no rows to compare")
	}
	process.Retry(m.t, patience, func() error {
		got, err := c.read()
		if err != nil {
			m.t.Fatalf("the %s consumer has stopped: %v", when, err)
		}
		if d := compare(want, normalize(got, sources)); len(d.missing)+len(d.extra) > 0 {
			return fmt.Errorf("the %s consumer differs from MySQL: %v", when, d)
		}
		return nil
	})
}
