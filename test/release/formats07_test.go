//go:build integration

package release

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// test/e2e/outdated covers the document "settings", and test/e2e/topology what a new server leaves behind.

// TestUpgradeWithOptionalFilter expects a stop once the filter's column is dropped. Only the
// saved state shows that the table had it.
func TestUpgradeWithOptionalFilter(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release07, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "CREATE TABLE other LIKE t")
		w.configure(kafkaDestination)
		w.edit("name: kafka,", `name: kafka, filters: [{ table: $DB.*, skip: [insert], skip_where: "p == 0", if_exists: true }],`)
		p := w.start(r.binary)
		w.sql("INSERT INTO t VALUES (1, 0), (2, 1)")
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{
			"output settings":       `"skip_where":.*"if_exists":true`,
			"new field of bridge 7": `"filter_columns":`,
		})
		w.sql("INSERT INTO other VALUES (1, 0), (2, 1)")
		w.resume(r.binary, process.Binary(t))
		w.sql("ALTER TABLE t DROP p", "INSERT INTO t VALUES (3)")
		w.requireStop(process.Binary(t), "SINK_RULE_INVALID")
		w.requireMessages(1, "t", "other")
	})
}

func TestUpgradeWithKeyValueSchema(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release07, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		pulsar := testenv.Pulsar(t)
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "INSERT INTO t VALUES (1, 1)")
		w.mustRun(r.binary, "init mysql://$USER@$HOST:$PORT/$DB --for postgres --admin $ADMIN --no-check --pulsar "+pulsar.URL+" --pulsar-admin "+pulsar.AdminURL)
		p := w.start(r.binary)
		w.awaitSnapshot(p)
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{"key_value": `key_value\\?":true`, "Postgres": `Postgres\\?":true`})
		w.sql("UPDATE t SET p = 2")
		w.resume(r.binary, process.Binary(t))
		var keys []string
		consume.Pulsar(t, pulsar.URL, w.expand("persistent://public/default/$DB.t"), func(m workload.Message) { keys = append(keys, string(m.Key)) })
		if len(keys) != 2 || keys[0] != keys[1] {
			t.Errorf("the topic has the keys %q, want the same one twice", keys)
		}
	})
}

// TestUpgradeWithMovedRow restores a row by its saved key. A comparison would also publish an unlogged change.
func TestUpgradeWithMovedRow(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release07, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "CREATE TABLE archive LIKE t", "INSERT INTO t VALUES (1, 1), (2, 2)")
		w.configureMirror(`routes: [{ table: "$DB.*", topic: $DB.t, unique_keys: false }]`)
		p := w.start(r.binary)
		w.awaitSnapshot(p)
		w.awaitProof(p, "t")
		w.awaitProof(p, "archive")
		w.sql("INSERT INTO archive VALUES (1, 1)", "DELETE FROM t WHERE id = 1")
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{
			"a key without an action": `"name":"cascades".*"parent_columns":\["id"\]\}`,
			"the server of drift 1":   `"name":"drift".*"server":`,
		})
		w.sql("SET sql_log_bin = 0", "UPDATE t SET p = 9")
		w.resume(r.binary, process.Binary(t))
		if rows := w.compacted("t"); rows[`{"id":"1"}`] != "1" || rows[`{"id":"2"}`] != "2" {
			t.Errorf("the topic has %v, want both rows, unchanged", rows)
		}
	})
}

// TestUpgradeAfterABreak expects the comparison that the release still owed after a skipped change.
func TestUpgradeAfterABreak(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release07, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "INSERT INTO t VALUES (1, 1)")
		w.configureMirror("tables: [$DB.t]")
		w.mustRun(r.binary, "run --once")
		w.sql("UPDATE t SET p = 2")
		w.mustRun(r.binary, "cursor set --at latest --yes")
		w.requireWritten(r, map[string]string{"the break of drift 1": `"name":"drift".*"break":`})
		w.requireSameState(r.binary, process.Binary(t))
		w.mustRun(process.Binary(t), "run --once")
		w.requireMirrored("t")
	})
}

// TestUpgradeAfterAMoveOfBrokers expects the mirror to fill the new cluster's topic.
func TestUpgradeAfterAMoveOfBrokers(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	forReleasesSince(t, release07, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "INSERT INTO t VALUES (1, 1)")
		w.configureMirror("tables: [$DB.t]")
		w.mustRun(r.binary, "run --once")
		w.brokers = testenv.NewKafka(t, 1).Bootstrap
		w.edit("$KAFKA", w.brokers[0])
		p := w.start(r.binary)
		w.sql("INSERT INTO t VALUES (2, 2)")
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{"the move of drift 1": `"name":"drift".*"moved":`})
		w.resume(r.binary, process.Binary(t))
		w.requireMirrored("t")
		w.requireFormats(map[string]string{"the move, after the upgrade": `"name":"drift".*"moved":`})
	})
}

// TestUpgradeWithHiddenForeignKeys needs MariaDB, where a column grant hides a table's keys.
func TestUpgradeWithHiddenForeignKeys(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release07, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mariadb"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT, secret INT)", "INSERT INTO t VALUES (1, 1, 1)",
			fmt.Sprintf("CREATE USER $DB IDENTIFIED BY '%s'", w.password),
			"GRANT REPLICATION SLAVE, BINLOG MONITOR ON *.* TO $DB", "GRANT SELECT (id, p) ON t TO $DB")
		w.configureMirror("tables: [$DB.t]")
		w.edit("user: $USER", "user: $DB")
		w.edit("start: snapshot", "start: snapshot\n    columns: [{ table: $DB.t, exclude: [secret] }]")
		w.mustRun(r.binary, "run --once")
		ownKeys := map[string]string{"own_keys of drift 1": `"name":"drift".*"own_keys":true`}
		w.requireWritten(r, ownKeys)
		w.sql("UPDATE t SET p = 2")
		w.resume(r.binary, process.Binary(t))
		w.requireFormats(ownKeys)
		w.requireMessages(2, "t")
	})
}

// TestUpgradeWithClientColumns expects the log to name a column that only the release hid from clients.
func TestUpgradeWithClientColumns(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release07, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, secret INT)", "CREATE TABLE other (id INT PRIMARY KEY)")
		const rule = "\n    columns: [{ table: $DB.t, exclude: [secret] }]"
		w.configure(kafkaDestination + rule + fmt.Sprintf("\ncanal: { listen: %q }", process.FreeAddress(t)))
		w.edit("name: kafka,", "name: kafka, tables: [$DB.other],")
		w.saveAndStop(w.start(r.binary), (*process.Child).Stop)
		w.requireWritten(r, map[string]string{"client-columns": `"name":"client-columns"`})
		w.edit(rule, "")
		p := w.start(process.Binary(t))
		p.Await("the revealed column", patience, func(*admin.Report) bool { return strings.Contains(p.Log(), "columns=secret") })
		p.Stop()
	})
}

// TestUpgradeWithQueuedRemoval resumes a repair that has compared only the topic's first message.
// It must remove that key, and spare the later one.
func TestUpgradeWithQueuedRemoval(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release07, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY)")
		w.configure(kafkaDestination)
		p := w.start(r.binary)
		w.sql("INSERT INTO t VALUES (1), (2)")
		w.catchUp(p)
		w.mustRun(r.binary, "pause")
		layout := snapshot.Layout(&event.Table{Key: []int{0}, Columns: []event.Column{{Name: "id", SQLType: "int", Type: event.TypeLong}}})
		repair := &admin.SnapshotRepair{Schema: w.name, Table: "t", Layout: layout, Compared: [][2]int64{{0, 1}}}
		for _, m := range w.topic("$DB.t") {
			repair.Tombstones = append(repair.Tombstones, admin.StoredKey{Key: m.Key})
		}
		order, _ := json.Marshal(admin.SnapshotOrder{Sinks: []string{"kafka"}, Repair: repair})
		request(t, http.MethodPost, w.expand("http://$ADMIN/api/destinations/$DB/snapshot"), string(order))
		p.Kill()
		w.requireWritten(r, map[string]string{"new field of snapshot state 3": `"compared":\[\[0,1\]\]`})
		w.mustRun(process.Binary(t), "resume")
		w.mustRun(process.Binary(t), "run --once")
		w.requireKeys(1, "t")
	})
}

// configureMirror writes a Kafka mirror whose repairs wait for run --once.
func (w *workspace) configureMirror(sinkKeys string) {
	w.configure("\n    start: snapshot" + kafkaDestination)
	w.edit("name: kafka,", "name: kafka, mirror: true, auto_repair: { load: 100%, delay: 1h }, "+sinkKeys+",")
}
