//go:build integration

package verify

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

const (
	logQueries      = "SET binlog_rows_query_log_events=ON"
	maxwellQueries  = "codec: maxwell, maxwell: {output_row_query: true}"
	statementMarker = "/* by the audited client */"
)

// queryOf returns the statement in a message of any format, or "".
func queryOf(t *testing.T, value []byte) string {
	t.Helper()
	var m struct {
		Query   string
		Added   string `json:"__query"`
		Payload struct{ Source struct{ Query string } }
	}
	if err := json.Unmarshal(value, &m); err != nil || !utf8.Valid(value) {
		t.Fatalf("invalid JSON (%v): %q", err, value)
	}
	return m.Query + m.Added + m.Payload.Source.Query
}

func textOf(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func fileSink(dir, name, settings string) string {
	return fmt.Sprintf("{name: %s, file: {path: %q, values_only: true}, tombstones: false, %s}", name, filepath.Join(dir, name), settings)
}

// expectQueries checks the statement of each message of a fileSink that cuts them at a length.
func expectQueries(t *testing.T, dir, sink string, length int, want []string) {
	t.Helper()
	lines := slices.Collect(strings.Lines(textOf(t, filepath.Join(dir, sink))))
	if len(lines) != len(want) {
		t.Fatalf("sink %s: %d messages, want %d", sink, len(lines), len(want))
	}
	for i, line := range lines {
		if got := queryOf(t, []byte(line)); got != fmt.Sprintf("%.*s", length, want[i]) {
			t.Fatalf("sink %s, message %d: got %.100q (%d bytes), want %.100q", sink, i, got, len(got), want[i])
		}
	}
}

func TestRowQueries(t *testing.T) {
	t.Parallel()
	for _, server := range testenv.ByTier([]string{"mariadb"}, []string{"mysql", "mariadb", "mysql57", "mysql84"}) {
		t.Run(server, func(t *testing.T) { testRowQueries(t, server) })
	}
}

func testRowQueries(t *testing.T, server string) {
	p := newPipeline(t, testenv.NewMySQL(t, server), // private, because an XA transaction stays prepared
		"CREATE TABLE t (id INT PRIMARY KEY, v BLOB)", "CREATE TABLE log (id INT PRIMARY KEY)", "INSERT INTO t VALUES (0, '')",
		"CREATE TRIGGER g AFTER DELETE ON t FOR EACH ROW INSERT INTO log VALUES (OLD.id)")
	out, state := t.TempDir(), t.TempDir()
	p.meta = fmt.Sprintf("file: {directory: %q}", state)
	sinks := []string{
		fileSink(out, "maxwell", maxwellQueries),
		fileSink(out, "whole", "codec: debezium, debezium: {include.query: true, row_query_max_length: 0}"),
		fileSink(out, "short", "codec: debezium, debezium: {include.query: true, row_query_max_length: 30, schemas.enable: false,"+
			" unwrap: {add.fields: [query], delete.tombstone.handling.mode: rewrite}}"),
		fileSink(out, "masked", "codec: maxwell, columns: [{table: $DB.t, exclude: [v]}]"),
	}
	p.start("snapshot", sinks...)

	want := []string{""} // the snapshot row
	shows := func(messages int, sql string) string {
		text := string([]rune(sql)) // each invalid byte becomes U+FFFD
		want = append(want, slices.Repeat([]string{text}, messages)...)
		return sql
	}
	on, latin1 := logQueries, "é"
	if server == "mariadb" {
		on, latin1 = "SET binlog_annotate_row_events=ON", "\ufffd"
	}
	p.exec(on, "SET NAMES utf8mb4", "BEGIN",
		shows(2, "INSERT INTO t VALUES (1, 'é😀\"\n'), (2, _binary'\xff\x01\xfe') "+statementMarker),
		shows(2, "UPDATE t SET id = 3 WHERE id = 2"), // a key change
		shows(2, "DELETE FROM t WHERE id = 3"),       // and its trigger
		shows(300, "INSERT INTO t SELECT n + 100, REPEAT('é', 50) FROM "+numbers(300)),
		strings.Replace(on, "=ON", "=OFF", 1), "INSERT INTO t VALUES (4, '')", "COMMIT")
	shows(1, "")
	p.exec(on, "LOCK TABLES t WRITE", shows(1, "INSERT INTO t VALUES (5, '')"), shows(2, "DELETE FROM t WHERE id = 5"), "UNLOCK TABLES")
	if server == "mysql" || server == "mysql84" {
		p.exec(on, "SET binlog_transaction_compression=ON", shows(1, "INSERT INTO t VALUES (6, REPEAT('x', 1000))"))
	}

	// The first XA transaction is buffered, and the second is read again after a restart.
	xa := p.mysql.Connect(p.db)
	run := func(statements ...string) {
		for _, s := range statements {
			if _, err := xa.Execute(p.expand(s)); err != nil {
				t.Fatal(err)
			}
		}
	}
	prepare := func(id string) {
		run("XA START '$DB'", "INSERT INTO t VALUES ("+id+", '\xe9')", "XA END '$DB'", "XA PREPARE '$DB'")
		shows(1, "INSERT INTO t VALUES ("+id+", '"+latin1+"')")
	}
	run(on, "SET NAMES latin1", "INSERT INTO t VALUES (7, '\xe9')")
	shows(1, "INSERT INTO t VALUES (7, '"+latin1+"')")
	prepare("8")
	run("XA COMMIT '$DB'")
	prepare("9")
	p.catchUp(len(sinks))
	log := p.child.Log()
	p.restartWith(sinks...)
	run("XA COMMIT '$DB'")
	p.catchUp(len(sinks))
	p.child.Stop()

	for sink, length := range map[string]int{"maxwell": 4096, "whole": 100_000, "short": 30, "masked": 0} {
		expectQueries(t, out, sink, length, want)
	}
	if strings.Count(log, "long SQL statements are cut") != 2 || strings.Contains(log, statementMarker) {
		t.Errorf("want one warning from each sink with a limit, and no statement:\n%s", log)
	}
	for path := range filesIn(state) {
		if strings.Contains(textOf(t, path), statementMarker) {
			t.Errorf("%s has a statement", path)
		}
	}
	report := p.command(0, "", "check").stdout
	if onByDefault := server == "mariadb"; strings.Contains(report, strings.TrimPrefix(on, "SET ")) == onByDefault {
		t.Errorf("check must name the server's setting only if it is off:\n%s", report)
	}
}

func TestReloadsChangeRowQueries(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (v INT)")
	const insert = "INSERT INTO t VALUES (1)"
	out := t.TempDir()
	p.start("latest", fileSink(out, "f", "codec: maxwell"))
	file, offset := p.mysql.LogEnd()
	for _, options := range []string{"true, row_query_max_length: 6", "true", "false", "true, row_query_max_length: 3"} {
		p.child.WriteConfig(p.configure("latest", fileSink(out, "f", strings.Replace(maxwellQueries, "true", options, 1))))
		p.control("reload")
		p.exec(logQueries, insert)
		p.catchUp(1)
	}
	p.control(fmt.Sprintf("sink rewind --sink f --at %s:%d --yes", file, offset))
	process.Eventually(t, "the rewind", patience, func() bool { return strings.Count(textOf(t, filepath.Join(out, "f")), "\n") >= 8 })
	expectQueries(t, out, "f", len(insert), []string{"INSERT", insert, "", "INS", "INS", "INS", "INS", "INS"})
}

// I5: the saved settings decide in a replay, unless a statement could show what newer ones hide.
func TestRowQueriesAfterCrash(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	const insert = "INSERT INTO t VALUES (1, 1)"
	for name, c := range map[string]struct{ settings, want string }{
		"option removed": {"codec: maxwell", insert},
		"new rule":       {"codec: maxwell, columns: [{table: $DB.other, exclude: [v]}]", ""},
		"fewer tables":   {maxwellQueries + ", tables: [$DB.t]", ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT, v INT)", "CREATE TABLE other (id INT PRIMARY KEY, v INT)")
			published := func() (queries []string) {
				consume.Kafka(t, testenv.Kafka(t).Bootstrap, p.db+".k.t", true, func(m workload.Message) { queries = append(queries, queryOf(t, m.Value)) })
				return queries
			}
			config := p.configure("latest", p.kafka("k", "sequenced", maxwellQueries))
			p.child = process.Start(t, strings.Replace(config, "save_interval: 20ms", "save_interval: 1m", 1))
			p.child.AwaitReady()
			p.exec(logQueries, insert)
			p.catchUp(1)
			p.exec(logQueries, insert)
			process.Eventually(t, "the second row", patience, func() bool { return len(published()) == 2 })
			p.child.Kill()
			p.exec(logQueries, insert)
			p.start("latest", p.kafka("k", "sequenced", c.settings))
			if got := published(); !slices.Equal(got, []string{insert, insert, c.want}) {
				t.Errorf("got %q, want the last of three to be %q", got, c.want)
			}
		})
	}
}

func TestMirrorWithRowQueriesAndTimeFormats(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE parent (id INT PRIMARY KEY)",
		"CREATE TABLE t (id INT, at DATETIME(6), parent INT, seen TIMESTAMP(3) NULL, PRIMARY KEY (id, at),"+
			" FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE ON UPDATE CASCADE)",
		"INSERT INTO parent VALUES (0), (1), (2)", "INSERT INTO t SELECT n, NOW(6), n % 3, NULL FROM "+numbers(9))
	const (
		mirrored = ", mirror: true, auto_repair: {delay: 1s}"
		both     = ", time_zone: Asia/Tokyo, debezium: {include.query: true, time_formats: {datetime: 'yyyy-MM-dd HH:mm', timestamp: 'dd.MM.yyyy HH:mm:ss'}}"
		update   = "UPDATE t SET seen = '2024-02-29 12:00:00.5'"
	)
	sinks := []string{
		p.kafka("json", "sequenced", "codec: debezium"+both+mirrored),
		p.pulsar("avro", "", "codec: avro"+both+mirrored),
		p.kafka("maxwell", "sequenced", maxwellQueries+mirrored),
	}
	p.startMirrors(t.TempDir(), sinks...)
	p.exec(logQueries, "SET time_zone = '+00:00'", update, "DELETE FROM parent WHERE id = 1")
	p.child.Kill()
	p.startMirrors(t.TempDir(), sinks...)
	p.exec(logQueries, "UPDATE parent SET id = 3 WHERE id = 2")
	p.awaitProofs()
	p.expect(0, "--strict", findings{"json/t": "", "avro/t": "", "maxwell/t": ""})

	updates, repairs := 0, 0
	consume.Kafka(t, testenv.Kafka(t).Bootstrap, p.db+".json.t", true, func(m workload.Message) {
		switch {
		case len(m.Value) == 0:
		case m.Headers["snapshot"] == "" && queryOf(t, m.Value) == update && strings.Contains(string(m.Value), `"29.02.2024 21:00:00"`):
			updates++
		case m.Headers["snapshot"] == "" || queryOf(t, m.Value) != "":
			t.Errorf("unexpected message with the headers %v: %s", m.Headers, m.Value)
		case m.Headers["repair"] != "":
			repairs++
		}
	})
	if updates != 9 || repairs < 6 {
		t.Errorf("%d updates and %d repairs, want 9 and at least 6", updates, repairs)
	}
}
