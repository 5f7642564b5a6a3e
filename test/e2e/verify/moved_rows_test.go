//go:build integration

package verify

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
)

func TestRowsThatMoveBetweenMergedTables(t *testing.T) {
	const plain = "id INT PRIMARY KEY"
	for _, c := range []struct{ name, columns, settings string }{
		{"flat", plain, "codec: flat"},
		{"composite", "id INT, a VARCHAR(9) DEFAULT 'ä''', b TIMESTAMP DEFAULT '2020-02-03 04:05:06', PRIMARY KEY (id, a, b)", "codec: canal-json, time_zone: UTC"},
		{"hashed", plain, `codec: flat, columns: [{table: "$DB.*", hash: [id], hash_secret: 0123456789abcdef0123456789abcdef}]`},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name != "flat" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			server := testenv.MySQL(t, "mysql")
			if c.name == "composite" {
				server = testenv.NewMySQL(t, "mysql", "--default-time-zone=+05:30")
			}
			p := newPipeline(t, server, "CREATE TABLE t ("+c.columns+")", "CREATE TABLE archive LIKE t", "INSERT INTO t (id) SELECT n FROM "+numbers(8))
			sinks := func(delay string) []string {
				settings := fmt.Sprintf("%s, mirror: true, auto_repair: {delay: %s, every: 0, load: 100%%}, ", c.settings, delay)
				return []string{p.kafka("k", "sequenced", settings+mergedRoute), p.kafka("apart", "sequenced", settings+`routes: [{table: "$DB.*", topic: "$DB.apart.t"}]`)}
			}
			move := func(where, removal string) {
				p.exec("BEGIN", "INSERT INTO archive SELECT * FROM t WHERE "+where, removal+" WHERE "+where, "COMMIT")
				p.catchUp(2)
			}
			p.start("snapshot", sinks("100ms")...)
			compared := p.reach("k", "t", admin.TableEqual, "").Since
			p.reach("k", "archive", admin.TableEqual, "")
			endsEqual := func(ids string, mayCompare bool) {
				t.Helper()
				if state := p.reach("k", "t", admin.TableEqual, ""); !mayCompare && !state.Since.Equal(compared) {
					t.Error("the whole table was compared")
				}
				if c.name == "flat" {
					p.holdsIDs(testenv.Kafka(t), "k.t", ids)
				}
			}
			p.exec("DELETE FROM t WHERE id = 1")
			move("id IN (2, 3)", "DELETE FROM t")
			move("id = 4", "UPDATE t SET id = 9")
			endsEqual("2 3 4 5 6 7 8 9", false)
			p.expect(0, "--strict --sink k", nil)
			compared = p.reach("k", "t", admin.TableEqual, "").Since

			t.Log("the keys outlast a crash, and keys that name their table need no lookup")
			p.awaitDrift("apart")
			p.restartWith(sinks("1h")...)
			move("id = 5", "DELETE FROM t")
			p.awaitDrift("k", "t cascade")
			p.awaitDrift("apart")
			p.child.Kill()
			p.start("latest", sinks("100ms")...)
			endsEqual("2 3 4 5 6 7 8 9", strings.Contains(c.settings, "hash")) // hidden values are not saved
			p.expect(0, "--strict", nil)
		})
	}
}

// I11: a scan for each delete would block DDL, and with it the table's writers.
func TestMergedTableWithoutAnIndexIsNotScanned(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	unusable := map[string]string{"mysql": "KEY (no) INVISIBLE", "mariadb": "KEY (no) IGNORED, UNIQUE (no) USING HASH", "mysql57": "FULLTEXT (no)"}
	for _, kind := range []string{"mysql", "mariadb", "mysql57"} {
		t.Run(kind, func(t *testing.T) {
			const columns = " (id INT PRIMARY KEY, no VARCHAR(255) NOT NULL, v INT, "
			m := newCountedMirror(t, testenv.MySQL(t, kind), "CREATE TABLE t"+columns+"UNIQUE (no))",
				"CREATE TABLE archive"+columns+"KEY (v, no), "+unusable[kind]+")", "INSERT INTO t SELECT n, n, n FROM "+numbers(3))
			m.start("snapshot", m.flatSink("k", "", `key_columns: [{table: "$DB.*", columns: ["no"]}], `+mergedRoute+", "+quickMirror))
			m.awaitProofs()
			warns := func() bool {
				return strings.Contains(m.command(0, "", "check").stdout, m.expand("at most hourly: $DB.archive\n"))
			}
			move := func(id string) {
				m.exec("BEGIN", "INSERT INTO archive SELECT * FROM t WHERE id = "+id, "DELETE FROM t WHERE id = "+id, "COMMIT")
				m.catchUp(1)
				m.reach("k", "t", admin.TableEqual, "")
			}
			if !warns() {
				t.Error("check does not name the table")
			}
			m.reset()
			move("1")
			if n := m.source.Traffic().Count("`archive` "); n > 0 {
				t.Fatalf("%d statements have read the table", n)
			}
			m.reach("k", "archive", admin.TableUnchecked, "hourly")

			m.exec("CREATE INDEX usable ON archive (no, v)")
			if warns() {
				t.Error("check does not see the index")
			}
			move("2")
			m.holds("k.t", "2 3")
			m.run(0, "", "--repair --yes")
			m.reach("k", "archive", admin.TableEqual, "")
			m.holds("k.t", "1 2 3")
		})
	}
}

func TestLookupsOfMovedRowsPauseWhileCascadesContinue(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	const tables = 12
	m := newCountedMirror(t, testenv.MySQL(t, "mysql"), append(shards(tables), smallChildren(1)...)...)
	sink := m.flatSink("k", "", `routes: [{table: "$DB.shard_*", topic: $DB.k.shards, unique_keys: false}], `+quickMirror)
	setLoad := func(load string) {
		m.child.WriteConfig(m.configure("snapshot", strings.Replace(sink, "100%", load, 1)))
		m.control("reload")
	}
	m.start("snapshot", sink)
	m.cascadeByKey("DELETE FROM parent WHERE id = 1") // building the index obeys load too
	setLoad("1%")

	// The lookups use up the five seconds that need no pause. Each further one costs minutes.
	const lookup = "WHERE (`id` IN"
	m.source.Set(link.Faults{Silence: func(command string) time.Duration {
		return time.Duration(strings.Count(command, lookup)) * 2 * time.Second
	}})
	m.exec("DELETE FROM shard_0 WHERE id = 1", "DELETE FROM parent WHERE id > 2")
	m.awaitValues("t000", "id", "2")
	m.awaitPolls(tables) // as long as all lookups would take
	if n := m.source.Traffic().Count(lookup); n > tables/2 {
		t.Errorf("%d lookups have run", n)
	}
	m.awaitDrift("k", "shard_0 cascade")
	m.source.Set(link.Faults{})
	setLoad("100%")
	m.awaitProofs()
	if n := m.source.Traffic().Count(lookup); n < tables-1 {
		t.Errorf("only %d tables were searched", n)
	}
}
