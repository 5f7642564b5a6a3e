//go:build integration

package release

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestUpgradeWithProtectedCopies expects a copy to stay held back, and another to keep its rules.
func TestUpgradeWithProtectedCopies(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release10, func(t *testing.T, r release) {
		const users = " (id INT PRIMARY KEY, email TEXT, lc TEXT AS (LOWER(email)), size INT AS (LENGTH(email)))"
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE cards (id INT PRIMARY KEY)", "INSERT INTO cards VALUES (1)", "CREATE TABLE users"+users,
			"CREATE TABLE orders (id INT PRIMARY KEY, tenant INT)")
		w.configure(`
    tables: [$DB.*, "!$DB.cards"]
    sinks:
      - name: kafka
        kafka: { brokers: ["$KAFKA"], topics: { partitions: 1 } }
        codec: flat
        time_zone: Europe/Berlin
        columns: [{ table: $DB.users, mask: [email], keep: [size] }]
        filters: [{ table: $DB.orders, where: "tenant == 1", inherit: false }]
      - { name: lines, tables: [$DB.orders], file: { path: $DIR/lines } }`)
		p := w.start(r.binary)
		w.sql("CREATE TABLE cards_copy LIKE cards", "INSERT INTO cards_copy VALUES (1)",
			"CREATE TABLE users_bak"+users, "INSERT INTO users_bak (id, email) VALUES (1, 'hidden')")
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{
			"held_back of drift 1":          `"name":"drift".*"held_back":`,
			"generated of schema history 3": `"name":"schema".*"generated":`,
			"rule semantics 3":              `"no_inherit":true.*"semantics":3`,
			"keep and key_offsets":          `key_offsets.*"keep":\["size"\]`,
			"new fields of bridge state 7":  `"safeguards":.*"deployment":.*"removes_generated":true`,
			"files":                         `"name":"files"`,
			"matched-rules":                 `"name":"matched-rules"`,
		})
		w.sql("INSERT INTO cards_copy VALUES (2)", "INSERT INTO users_bak (id, email) VALUES (2, 'hidden')", "DROP TABLE cards_copy")
		current := process.Binary(t)
		w.requireSameState(r.binary, current)
		epochs := w.epochs(r.binary)
		w.requireStop(current, "SINK_TABLE_HELD_BACK") // after it has published all else
		if now := w.epochs(current); !slices.Equal(now, epochs) {
			t.Errorf("the epochs changed from %d to %d", epochs, now)
		}
		w.requireMessages(0, "cards_copy")
		w.requireMessages(2, "users_bak")
		for _, m := range w.topic("$DB.users_bak") {
			if value := string(m.Value); strings.Contains(value, "hidden") || !strings.Contains(value, `"size":6`) {
				t.Errorf("the copy has lost its rules: %s", value)
			}
		}
	})
}

// TestUpgradeWithCurrentRows expects no history row. Only the saved document shows what the stored value means.
func TestUpgradeWithCurrentRows(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release10, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mariadb"))
		w.sql("CREATE TABLE t" + declaredPeriod)
		w.configureOneSink("tables: [$DB.*]", "codec: flat")
		w.crashAfter(r.binary, "INSERT INTO t (id, v) VALUES (1, 1)")
		w.write("export.json", w.mustRun(r.binary, "cursor export"))
		w.requireWritten(r, map[string]string{"current-rows": `"name":"current-rows"`, "current_rows of export 2": `"current_rows":`})
		w.sql("UPDATE t SET v = 2")
		w.resume(r.binary, process.Binary(t))
		w.requireKeyList("$DB.t", `{"id":1}`, `{"id":1}`)
	})
}

// TestUpgradeBeforeTheFirstClient expects the position of the release's first start to stay.
func TestUpgradeBeforeTheFirstClient(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release10, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY)")
		w.configure(fmt.Sprintf("\n    tables: [$DB.*]\ncanal: { listen: %q }", process.FreeAddress(t)))
		start := func(binary string) {
			p := process.StartFile(t, w.dir+"/config.yaml", w.admin, process.Options{Binary: binary, Env: []string{"MYSQL_PWD=" + w.password}})
			p.AwaitReady()
			p.Kill()
		}
		start(r.binary)
		w.requireWritten(r, map[string]string{"first-start": `"name":"first-start".*"record":`})
		document := w.expand("data/$DB@first-start.document.json")
		was := w.read(document)
		w.sql("INSERT INTO t VALUES (1)")
		start(process.Binary(t))
		if now := w.read(document); now != was {
			t.Errorf("the first start was %s, and is %s", was, now)
		}
	})
}

// TestUpgradeWithUnrepairedDrift kills the shortest file's pipeline before it has repaired anything.
func TestUpgradeWithUnrepairedDrift(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release10, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "CREATE TABLE outside LIKE t", "CREATE TABLE parted LIKE t",
			"ALTER TABLE parted PARTITION BY HASH (id) PARTITIONS 1",
			"INSERT INTO t VALUES (1, 1)", "INSERT INTO outside VALUES (2, 2)", "INSERT INTO parted VALUES (3, 3)")
		w.configure("\n    start: snapshot" + kafkaDestination)
		p := w.start(r.binary)
		w.awaitSnapshot(p)
		w.sql("ALTER TABLE parted EXCHANGE PARTITION p0 WITH TABLE outside", "TRUNCATE t")
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{"by_default of drift 1": `"name":"drift".*"by_default":`, "swapped of drift 1": `"name":"drift".*"swapped":`})

		w.edit("name: kafka,", "name: kafka, tombstones: true, auto_repair: { every: 0, load: 100% },")
		w.mustRun(process.Binary(t), "run --once")
		w.requireMirrored("t", "outside", "parted")
	})
}

// TestUpgradeWithASemiSynchronousPrimary expects the document to outlast a start.
func TestUpgradeWithASemiSynchronousPrimary(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	forReleasesSince(t, release10, func(t *testing.T, r release) {
		primary, replica := testenv.NewMySQL(t, "mysql"), testenv.NewMySQL(t, "mysql", "--server-id=2")
		replica.Acknowledge(primary, primary.Addr)
		w := newWorkspace(t, primary)
		w.sql("CREATE TABLE t (id INT PRIMARY KEY)")
		w.configure(kafkaDestination)
		p := w.start(r.binary)
		w.sql("INSERT INTO t VALUES (1)")
		document := w.expand("data/$DB@primary.document.json")
		p.Await("the primary's document", patience, func(*admin.Report) bool { return w.read(document) != "" })
		w.saveAndStop(p, (*process.Child).Kill)
		w.saveFixture(r)
		was := w.read(document)
		w.sql("INSERT INTO t VALUES (2)")
		w.resume(r.binary, process.Binary(t))
		w.requireMessages(2, "t")
		if now := w.read(document); now != was {
			t.Errorf("the primary was %s, and is %s", was, now)
		}
	})
}
