//go:build integration

package verify

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const (
	inUTC = "SET time_zone='+00:00', sql_mode=''"

	// The pattern for TIMESTAMP looks like ISO text in UTC, but is local time.
	shortFormats = `time_formats: {date: dd.MM.yyyy, time: "HH:mm", datetime: "yyyy-MM-dd HH:mm:ss", timestamp: "yyyy-MM-dd'T'HH:mm:ss'Z'"}`
	fullFormats  = `time_formats: {date: yyyyMMdd, time: HHmmss, datetime: "dd/MM/yyyy HH:mm:ss.SSS", timestamp: "yyyy-MM-dd HH:mm:ss XXX"}`
	plainRows    = "schemas.enable: false, unwrap: {delete.tombstone.handling.mode: delete-to-tombstone}, "
)

func inBerlin(codec, options string) string {
	return fmt.Sprintf("codec: %s, time_zone: Europe/Berlin, debezium: {%s}", codec, options)
}

// awaitLive waits for a result of liveValues.
func (p *pipeline) awaitLive(topic, field, want string) {
	p.t.Helper()
	p.child.Await(fmt.Sprintf("%q in %s", want, topic), patience, func(*admin.Report) bool { return p.liveValues(topic, field) == want })
}

func TestTimeFormatsInRepairs(t *testing.T) {
	testenv.FullOnly(t)
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) { testTimeFormatsInRepairs(t, kind) })
	}
}

func testTimeFormatsInRepairs(t *testing.T, kind string) {
	// With the short patterns, all keys would be equal. Both instants are 02:30 in Berlin.
	p := newPipeline(t, testenv.MySQL(t, kind), inUTC,
		"CREATE TABLE t (d DATE, c TIME, dt DATETIME(3), ts TIMESTAMP NOT NULL DEFAULT '2000-01-01', seen TIMESTAMP(6) NULL, v INT, PRIMARY KEY (d, c, dt, ts))",
		"INSERT INTO t SELECT '2020-02-29', SEC_TO_TIME(n DIV 4), CONCAT('2024-03-31 02:30:00.', n DIV 2 % 2), CONCAT('2024-10-27 0', n % 2, ':30:00'),"+
			" '2024-07-01 10:00:00.5', n FROM "+numbers(6))
	sinks := []string{
		p.kafka("short", "sequenced", inBerlin("debezium", plainRows+shortFormats)),
		p.kafka("full", "sequenced", inBerlin("debezium", fullFormats)),
		p.kafka("custom", "sequenced", inBerlin("debezium", plainRows+"key.converter: string, "+shortFormats)+", key_columns: [{table: $DB.t, columns: [d, c, dt, ts, seen]}]"),
		p.kafka("update", "sequenced", inBerlin("debezium", "schemas.enable: false, "+shortFormats)+", key_change: update"),
		p.pulsar("stable", "", inBerlin("avro", shortFormats)+", avro: {types: stable}"),
	}
	if testenv.Full() {
		sinks = append(sinks, p.kafka("avro", "sequenced", inBerlin("avro", shortFormats)+fmt.Sprintf(", avro: {registry: {url: %q}}", testenv.SchemaRegistry(t).URL)))
	}
	p.configure("snapshot", sinks...)
	p.checkSays("key column c gets ISO", "key column dt gets ISO", "key column ts gets ISO", "key column seen gets ISO", "!key column d gets")
	p.start("snapshot", sinks...)
	p.exec("DELETE FROM t WHERE v=1", "UPDATE t SET c=ADDTIME(c, 9)")
	p.expect(0, "--strict", nil)
	p.unlogged("DELETE FROM t WHERE v IN (2, 3)", "UPDATE t SET v=7 WHERE v=4")
	p.expect(1, "", findings{"t": "values=1 no_row=2"})
	p.expect(0, "--strict "+repairAll, nil)
	p.holds("short.t", "5 6 7")
	p.holds("custom.t", "5 6 7")
	for _, c := range [][3]string{
		{"short.t", "d", "29.02.2020"},
		{"short.t", "dt", "2024-03-31T02:30:00.1Z"},
		{"short.t", "ts", "2024-10-27T01:30:00Z"},
		{"short.t", "seen", "2024-07-01T12:00:00Z"},
		{"custom.t", "seen", "2024-07-01T10:00:00.500000Z"},
		{"full.t", "payload", `"ts":"2024-10-27 02:30:00 +01:00"`},
	} {
		p.expectText(p.liveValues(c[0], c[1]), c[2])
	}
	p.expectText(p.command(1, "", "recipe postgres --sink full").stderr, "CLI_RECIPE_UNFIT", "time_formats: {}")
}

func TestTimeFormatsInCascades(t *testing.T) {
	t.Parallel()
	const (
		first, second = "'2024-01-02 03:04:05.1'", "'2024-01-02 03:04:05.2'" // the pattern shows them alike
		references    = "v INT, FOREIGN KEY (at) REFERENCES parent (at) ON DELETE CASCADE)"
	)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), inUTC,
		"CREATE TABLE parent (at DATETIME(3) PRIMARY KEY, id INT UNIQUE)",
		"CREATE TABLE in_key (at DATETIME(3) PRIMARY KEY, "+references,
		"CREATE TABLE in_value (id INT PRIMARY KEY, at DATETIME(3), "+references,
		"CREATE TABLE zero (d DATE PRIMARY KEY, v INT, FOREIGN KEY (v) REFERENCES parent (id) ON DELETE SET NULL)",
		"INSERT INTO parent VALUES ("+first+", 1), ("+second+", 2)",
		"INSERT INTO in_key SELECT at, id FROM parent",
		"INSERT INTO in_value SELECT id, at, id FROM parent",
		"INSERT INTO zero VALUES ('0000-00-00', 1), ('2024-01-01', 1), ('2024-01-02', 2)")
	sink := p.kafka("k", "sequenced", unauditedMirror+", "+inBerlin("debezium", sharesKeys+", "+plainRows+shortFormats))
	p.start("snapshot", sink)
	for _, table := range []string{"in_key", "in_value", "zero"} {
		p.reach("k", table, admin.TableEqual, "")
	}
	p.exec("DELETE FROM parent WHERE id=1")
	for table, want := range map[string]string{"in_key": "2", "in_value": "2", "zero": "2 null null"} {
		p.awaitLive("k."+table, "v", want)
		p.endsEqual("k", table, want)
	}

	// Patterns are output settings, so the mirror publishes the rows again.
	p.restartWith(strings.Replace(sink, "yyyy-MM-dd HH:mm:ss", "yyyy/MM/dd", 1))
	p.awaitLive("k.in_value", "at", "2024/01/02")
}
