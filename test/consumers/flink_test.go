//go:build integration

package consumers

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

var flinkLibraries = []string{
	"org.apache.flink:flink-clients:2.2.1",
	"org.apache.flink:flink-table-api-java-bridge:2.2.1",
	"org.apache.flink:flink-table-planner-loader:2.2.1",
	"org.apache.flink:flink-table-runtime:2.2.1",
	"org.apache.flink:flink-json:2.2.1",
	"org.apache.flink:flink-connector-base:2.2.1",
	"org.apache.flink:flink-connector-kafka:5.0.0-2.2",
}

// Flink runs these besides the recipe's own query.
var flinkQueries = map[string]string{
	"customers": "SELECT * FROM customers",
	"orders":    "SELECT id, customer_id, status, total, note, channel FROM orders",
	"archive":   "SELECT * FROM archive",
	"filter":    "SELECT id, total FROM orders WHERE status = 'paid'",
	"outer join": `SELECT c.name, COUNT(o.id) AS n, MAX(a.total) AS highest
		FROM customers c LEFT JOIN orders o ON o.customer_id = c.id LEFT JOIN archive a ON a.id = o.id GROUP BY c.name`,
}

func TestFlinkWithDebeziumFormat(t *testing.T) {
	testenv.FullOnly(t)
	kafka := kafkaBroker{KafkaCluster: testenv.Kafka(t)}
	m := startMirror(t, readRecipe(t, guide, "Flink SQL, from Debezium's format"), kafka)
	m.play(requireEqual, startFlink(m, kafka))
}

// A flinkJob pauses with a savepoint. All jobs of a test share one JVM.
type flinkJob struct {
	*program
	name timing
	sql  map[string]string
}

func (j flinkJob) String() string             { return "in Flink" }
func (j flinkJob) pause()                     { j.do("stop") }
func (j flinkJob) resume()                    { j.do("start") }
func (j flinkJob) read() (results, error)     { return j.ask("read " + string(j.name)) }
func (j flinkJob) queries() map[string]string { return j.sql }

func (j flinkJob) do(command string) {
	_, err := j.ask(command + " " + string(j.name))
	must(j.t, err)
}

func startFlink(m *mirror, kafka kafkaBroker) func(timing) consumer {
	script := statements(m.recipe.code("sql", "127.0.0.1:9092", kafka.Bootstrap[0], "shop.", m.schema+"."))
	last := len(script) - 1
	queries := maps.Clone(flinkQueries)
	queries["recipe"] = script[last]
	script = append(script[:last],
		fmt.Sprintf("CREATE TABLE archive WITH ('topic' = '%s.archive') LIKE orders (OVERWRITING OPTIONS)", m.schema),
		"ALTER TABLE orders ADD channel STRING")
	jvm := startProgram(m.t, testenv.Java(m.t, m.t.Context(), flinkLibraries, "testdata/FlinkJobs.java", m.t.TempDir()))
	return func(when timing) consumer {
		job := flinkJob{jvm, when, queries}
		job.create(script, queries)
		return job
	}
}

// create starts or replaces the job, without state.
func (j flinkJob) create(script []string, queries map[string]string) {
	definition, err := json.Marshal(map[string]any{"script": script, "queries": queries})
	must(j.t, err)
	_, err = j.ask(fmt.Sprintf("create %s %s", j.name, definition))
	must(j.t, err)
}

// A generatedFlinkJob runs the output of the recipe command.
type generatedFlinkJob struct {
	flinkJob
	m      *mirror
	tables map[string]sourceTable
}

func flinkTarget(m *mirror) func(timing) consumer {
	libraries := slices.Clone(flinkLibraries)
	if m.kafkaPassword != "" { // the login's class is that of the SQL client's jar
		libraries[len(libraries)-1] = "org.apache.flink:flink-sql-connector-kafka:5.0.0-2.2"
	}
	jvm := startProgram(m.t, testenv.Java(m.t, m.t.Context(), libraries, "testdata/FlinkJobs.java", m.t.TempDir()))
	return func(when timing) consumer {
		job := &generatedFlinkJob{program: jvm, name: when, m: m}
		job.update()
		return job
	}
}

func (j *generatedFlinkJob) update() {
	j.tables = j.m.sourceTables()
	if _, inScenario := j.tables["orders"]; inScenario {
		j.sql = map[string]string{"filter": flinkQueries["filter"], "outer join": flinkQueries["outer join"]}
	}
	queries := map[string]string{}
	maps.Copy(queries, j.sql)
	for name := range j.tables {
		queries[name] = "SELECT * FROM " + quoteName(name)
		if name == "failed_jobs" { // it starts empty, and connector 5.0 looks for its topic only every five minutes
			queries[name] += " /*+ OPTIONS('scan.topic-partition-discovery.interval' = '10 s') */"
		}
	}
	script, _ := j.m.runRecipe()
	j.create(strings.Split(strings.TrimSuffix(script, ";\n"), ";\n"), queries)
}

func (j *generatedFlinkJob) sources() map[string]sourceTable { return j.tables }
