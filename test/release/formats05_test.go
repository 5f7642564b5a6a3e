//go:build integration

package release

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const kafkaDestination = `
    tables: [$DB.*]
    sinks: [{ name: kafka, kafka: { brokers: ["$KAFKA"], topics: { partitions: 1 } } }]`

// TestUpgradeWithGTIDGap resumes a cursor after a transaction without a GTID. Another pipeline has
// not read that transaction, and only its gap document shows that a purge has lost it.
func TestUpgradeWithGTIDGap(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release05, func(t *testing.T, r release) {
		db := testenv.NewMySQL(t, "mysql", "--gtid-mode=ON", "--enforce-gtid-consistency=ON")
		current := process.Binary(t)
		live, stopped := newWorkspace(t, db), newWorkspace(t, db)
		live.sql("CREATE TABLE t (id INT PRIMARY KEY)")
		live.configure(kafkaDestination)
		stopped.configure(kafkaDestination)
		stopped.start(r.binary).Stop()

		p := live.start(r.binary)
		live.sql("SET GLOBAL gtid_mode=ON_PERMISSIVE", "SET GLOBAL gtid_mode=OFF_PERMISSIVE", "INSERT INTO t VALUES (1)")
		live.saveAndStop(p, (*process.Child).Kill)
		live.requireWritten(r, map[string]string{"cursor record 5 or 6": `(?s)"binlogmq_cursor": ?[56].*"suspended_gtids"`})
		live.sql("INSERT INTO t VALUES (2)", "SET GLOBAL gtid_mode=ON_PERMISSIVE")
		live.resume(r.binary, current)
		live.requireMessages(2, "t")

		db.Exec("SET GLOBAL gtid_mode=ON")
		stopped.requireStop(r.binary, "SOURCE_GTID_MODE_CHANGED")
		stopped.requireWritten(r, map[string]string{"gap 1": `"name":"gap"`})
		db.PurgeBinlog()
		stopped.requireStop(current, "purged unread transactions without GTIDs")
	})
}

// TestUpgradeWithUnusualDefinitions reads the rows of dropped tables, which only the saved history describes.
func TestUpgradeWithUnusualDefinitions(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release05, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mariadb"))
		w.configure(kafkaDestination)
		p := w.start(r.binary)
		w.sql("CREATE TABLE hashed (id INT NOT NULL, UNIQUE (id) USING HASH)", "CREATE TABLE copied LIKE information_schema.character_sets")
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{"a hash index": `"hash":true`, "a copy of a system table": `"may_copy_system_table":true`})
		w.sql("INSERT INTO hashed VALUES (1)", "INSERT INTO copied SELECT * FROM information_schema.character_sets LIMIT 1", "DROP TABLE hashed, copied")
		w.resume(r.binary, process.Binary(t))
		w.requireMessages(1, "hashed", "copied")
	})
}

// TestUpgradeWithWaitingCascade repairs a cascade by its saved parent keys. A comparison would
// need an approval for so many deletes, and would publish an unlogged change.
func TestUpgradeWithWaitingCascade(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release05, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE parent (id INT PRIMARY KEY) SELECT n id FROM "+numbers(120),
			"CREATE TABLE child (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES parent (id) ON DELETE CASCADE)",
			"INSERT INTO child SELECT id, id FROM parent")
		w.mustRun(r.binary, "init mysql://$USER@$HOST:$PORT/$DB --mirror --kafka $KAFKA --admin $ADMIN --no-check")
		w.edit("mirror: true", "mirror: true\n        auto_repair: { load: 100%, delay: 1h }")
		p := w.start(r.binary)
		w.awaitSnapshot(p)
		w.awaitProof(p, "child")
		w.sql("DELETE FROM parent WHERE id > 1")
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{
			"cascades 1":            `"name":"cascades".*"version":1.*"fate":"deleted"`,
			"new fields of drift 1": `"name":"drift".*"by_keys":true.*"digest":`,
		})

		w.sql("SET sql_log_bin = 0", "UPDATE child SET p = NULL", "SET sql_log_bin = 1")
		w.edit("delay: 1h", "delay: 1s")
		w.mustRun(process.Binary(t), "run --once")
		if rows := w.compacted("child"); len(rows) != 1 || rows[`{"id":"1"}`] != "1" {
			t.Errorf("the topic has %v, want only the first row, unchanged", rows)
		}
	})
}

// TestUpgradeKeepsReplicaHost needs a shared store and source.server_id, or no host is saved.
func TestUpgradeKeepsReplicaHost(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release05, func(t *testing.T, r release) {
		db := testenv.MySQL(t, "mysql")
		w, store := newWorkspace(t, db), db.Database()
		w.sql("CREATE TABLE t (id INT PRIMARY KEY)")
		w.configure(kafkaDestination)
		w.edit("source: {", "source: { server_id: 50505,")
		w.edit("file: { directory: $DIR/data }", fmt.Sprintf("mysql: { address: %q, user: %s, password: %q, database: %s }", db.Addr, db.User, db.Password, store))
		document := func() string {
			return db.Query("SELECT data FROM " + store + "._binlogmq_state WHERE name = 'replica'")[0][0]
		}
		w.start(r.binary).Stop()
		was := document()
		w.sql("INSERT INTO t VALUES (1)")
		w.resume(r.binary, process.Binary(t))
		w.requireMessages(1, "t")
		identity := regexp.MustCompile(`"seed":"\w+","host":"[^"]+"`).FindString(was) // each owner also adds a mark
		if now := document(); identity == "" || !strings.Contains(now, identity+`,"marks":`) {
			t.Errorf("the replica document was %s and is %s, want the same one with a host", was, now)
		}
		marks := regexp.MustCompile(`"marks":\[[^]]+`).FindString(was)
		if now := document(); r.since(t, release09) && (marks == "" || !strings.Contains(now, marks+",")) {
			t.Errorf("the replica document was %s and is %s, want the release's marks and a new one", was, now)
		}
	})
}

// edit replaces text in config.yaml.
func (w *workspace) edit(old, replacement string) {
	w.write("config.yaml", strings.Replace(w.read("config.yaml"), w.expand(old), replacement, 1))
}

// resume publishes the backlog of a release's state, which must need no new epoch.
func (w *workspace) resume(released, current string) {
	w.t.Helper()
	w.requireSameState(released, current)
	epochs := w.epochs(released)
	w.mustRun(current, "run --once")
	if now := w.epochs(current); !slices.Equal(now, epochs) {
		w.t.Errorf("the epochs changed from %d to %d", epochs, now)
	}
}

func (w *workspace) requireMessages(want int, tables ...string) {
	w.t.Helper()
	for _, table := range tables {
		if got := len(w.topic("$DB." + table)); got != want {
			w.t.Errorf("the topic of %s has %d messages, want %d", table, got, want)
		}
	}
}

func (w *workspace) requireStop(binary, text string) {
	w.t.Helper()
	out, err := w.command(binary, "run --once").CombinedOutput()
	if err == nil || !strings.Contains(string(out), text) {
		w.t.Fatalf("run --once: %v, want a stop with %q:\n%s", err, text, out)
	}
}
