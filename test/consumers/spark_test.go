//go:build integration

package consumers

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

var sparkLibraries = []string{"org.apache.spark:spark-sql_2.13:4.3.0"}

// TestSparkTypes reads a topic's values with from_json and the manual's types.
func TestSparkTypes(t *testing.T) {
	testenv.FullOnly(t)
	t.Run("mysql", func(t *testing.T) { readWithSpark(t, "mysql", mysqlTypes, "flat: {decimal: string}") })
	t.Run("mariadb", func(t *testing.T) { readWithSpark(t, "mariadb11", mariaDBTypes, "flat: {booleans: true}") })
}

func readWithSpark(t *testing.T, server string, cases []typeCase, settings string) {
	kafka := testenv.Kafka(t)
	m := newTargetMirror(t, "flink", server, kafka)
	m.target = "spark"
	m.exec(createEveryType(cases))
	m.publish(settings)

	schema := "id INT"
	for _, c := range cases {
		schema += ", " + quoteName(c.column) + " " + c.typeIn(t, "spark")
	}
	var values []string
	consume.Kafka(t, kafka.Bootstrap, m.schema+".every_type", true, func(message workload.Message) { values = append(values, string(message.Value)) })
	file := writeFile(t, "values.jsonl", strings.Join(values, "\n"))
	got, err := startProgram(t, testenv.Java(t, t.Context(), sparkLibraries, "testdata/SparkRows.java", schema, file)).ask("every_type")
	must(t, err)

	sources := m.sourceTables()
	want, _ := m.selectSources(sources)
	if d := compare(want, normalize(got, sources)); len(d.missing)+len(d.extra) > 0 {
		t.Error(d)
	}
}
