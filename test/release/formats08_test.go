//go:build integration

package release

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// test/e2e/outdated covers the new fields of the document "settings" and of a node's notes.

// TestUpgradeWithRulesOfDroppedTables restores two renamed tables, one before and one after the
// upgrade. Only the saved lineage connects them with their rule.
func TestUpgradeWithRulesOfDroppedTables(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release08, func(t *testing.T, r release) {
		const columns = " (id INT PRIMARY KEY, secret TEXT)"
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE users1"+columns, "CREATE TABLE users2"+columns)
		w.configure(kafkaDestination)
		w.edit("name: kafka,", `name: kafka, columns: [{ table: "$DB.users*", exclude: [secret] }],`)
		p := w.start(r.binary)
		w.sql("RENAME TABLE users1 TO early, users2 TO late", "DROP TABLE early, late", "CREATE TABLE early"+columns)
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{
			"the step drop of schema history 3":     `"kind":"drop"`,
			"the step recreate of schema history 3": `"kind":"recreate"`,
		})
		w.sql("CREATE TABLE late"+columns, "INSERT INTO early VALUES (1, 'hidden')", "INSERT INTO late VALUES (1, 'hidden')")
		w.resume(r.binary, process.Binary(t))
		w.requireMessages(1, "early", "late")
		for _, m := range slices.Concat(w.topic("$DB.early"), w.topic("$DB.late")) {
			if strings.Contains(string(m.Value), "hidden") {
				t.Errorf("a restored table has lost its rule: %s", m.Value)
			}
		}
	})
}

// TestUpgradeWithKeptTables expects a question only about the table whose messages predate its column rule.
func TestUpgradeWithKeptTables(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release08, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE plain (id INT PRIMARY KEY, p TEXT)", "CREATE TABLE masked LIKE plain", "CREATE TABLE t (id INT PRIMARY KEY, q TEXT)",
			"INSERT INTO plain VALUES (1, 'a')", "INSERT INTO masked VALUES (1, 'a')")
		w.configureMirror("tables: [$DB.*]")
		w.edit("delay: 1h", "delay: 1s, on_drop: keep")
		p := w.start(r.binary)
		w.awaitSnapshot(p)
		w.sql("DROP TABLE plain, masked")
		w.awaitTableState(p, "masked", admin.TableKept, "")
		p.Stop()
		w.edit("mirror: true,", "mirror: true, columns: [{ table: $DB.masked, mask: [p] }],")
		for _, binary := range []string{r.binary, process.Binary(t)} {
			p = w.start(binary)
			w.sql("REPLACE INTO t VALUES (1, 'a')") // a sink saves new settings with its first message
			w.awaitTableState(p, "masked", admin.TableNeedsApproval, "column rule")
			w.awaitTableState(p, "plain", admin.TableKept, "")
			w.saveAndStop(p, (*process.Child).Kill)
			w.requireFormats(map[string]string{"new_rule of drift 1": `"name":"drift".*"new_rule":`})
			if binary == r.binary {
				w.saveFixture(r)
			}
		}
		w.requireKeys(1, "plain", "masked")
	})
}

// TestUpgradeWithUnsearchedTable expects a table to stay unchecked until its next comparison, because
// the release could not look up a moved row without an index.
func TestUpgradeWithUnsearchedTable(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release08, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "CREATE TABLE archive (n SERIAL PRIMARY KEY, id INT NOT NULL, p INT)",
			"INSERT INTO t VALUES (1, 1), (2, 2)")
		w.configureMirror(`routes: [{ table: "$DB.*", topic: $DB.t, unique_keys: false }], key_columns: [{ table: $DB.archive, columns: [id] }]`)
		w.edit("delay: 1h", "delay: 1s")
		p := w.start(r.binary)
		w.awaitSnapshot(p)
		w.awaitProof(p, "t")
		w.awaitProof(p, "archive")
		w.sql("INSERT INTO archive VALUES (1, 1, 1)", "DELETE FROM t WHERE id = 1")
		w.awaitTableState(p, "archive", admin.TableUnchecked, "hourly")
		w.saveAndStop(p, (*process.Child).Stop)
		w.requireWritten(r, map[string]string{"unsearched of drift 1": `"name":"drift".*"unsearched":`})
		w.requireKeys(1, "t")

		w.resume(r.binary, process.Binary(t))
		p = w.start(process.Binary(t))
		w.awaitTableState(p, "archive", admin.TableUnchecked, "hourly")
		w.mustRun(process.Binary(t), "verify --repair --yes")
		w.awaitTableState(p, "archive", admin.TableEqual, "")
		p.Stop()
		w.requireKeys(2, "t")
	})
}

// TestUpgradeWithRowsOfAPeer expects a mirror to keep leaving another pipeline's row alone.
func TestUpgradeWithRowsOfAPeer(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release08, func(t *testing.T, r release) {
		db := testenv.MySQL(t, "mysql")
		w, peer := newWorkspace(t, db), newWorkspace(t, db)
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "INSERT INTO t VALUES (1, 1)")
		peer.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "INSERT INTO t VALUES (1, 2)")
		for _, pipeline := range []*workspace{w, peer} {
			pipeline.configureMirror("codec: flat, tables: [$DB.t], topic: " + w.name + ".t")
			pipeline.mustRun(r.binary, "run --once")
		}
		w.edit("delay: 1h", "delay: 1s, every: 2s")
		p := w.start(r.binary)
		w.awaitTableState(p, "t", admin.TableCannotConverge, "another running pipeline")
		p.Stop()
		obstacle := map[string]string{"the obstacle peer_rows of drift 1": `"name":"drift".*"peer_rows"`}
		w.requireWritten(r, obstacle)
		w.requireSameState(r.binary, process.Binary(t))

		p = w.start(process.Binary(t))
		w.awaitTableState(p, "t", admin.TableCannotConverge, "another running pipeline")
		p.Stop()
		w.requireFormats(obstacle)
		w.requireMessages(2, "t")
	})
}

// TestUpgradeWithDatesAndStatements expects the saved output settings to equal those of the same file.
func TestUpgradeWithDatesAndStatements(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release08, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mariadb"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, day DATE)", "SET binlog_annotate_row_events = ON")
		w.configure(kafkaDestination)
		w.edit("name: kafka,", "name: kafka, codec: debezium, debezium: { include.query: true, row_query_max_length: 13, time_formats: "+timeFormats+" },")
		p := w.start(r.binary)
		w.sql("INSERT INTO t VALUES (1, '2024-02-29')")
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{"TimeFormats": `TimeFormats.*dd\.MM\.yyyy`, "row_query_length": `"row_query_length":13`})
		w.sql("INSERT INTO t VALUES (2, '2024-02-29')")
		w.resume(r.binary, process.Binary(t))
		messages := w.topic("$DB.$DB.t")
		if len(messages) != 2 {
			t.Fatalf("the topic has %d messages, want 2", len(messages))
		}
		for _, m := range messages {
			if !strings.Contains(string(m.Value), `"day":"29.02.2024"`) || !strings.Contains(string(m.Value), `"query":"INSERT INTO t`) {
				t.Errorf("the message lacks the date or the statement: %s", m.Value)
			}
		}
	})
}

// TestUpgradeWithQueuedKeylessFill expects one snapshot of a table without a key that has joined a mirror.
func TestUpgradeWithQueuedKeylessFill(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release08, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY)", "CREATE TABLE added (id INT)", "INSERT INTO added VALUES (1), (1)")
		w.configureMirror("tables: [$DB.t]")
		w.mustRun(r.binary, "run --once")
		w.edit("tables: [$DB.t]", "tables: [$DB.t, $DB.added]")
		w.sql("LOCK TABLES added WRITE, t WRITE")
		p := w.start(r.binary)
		p.Await("the queued fill", patience, func(r *admin.Report) bool {
			progress := r.Destinations[0].Snapshot
			return progress != nil && len(progress.Queue) > 0
		})
		// The new table starts an epoch, which the sink saves with its first message.
		w.sql("INSERT INTO t VALUES (1)")
		w.saveAndStop(p, (*process.Child).Kill)
		w.sql("UNLOCK TABLES")
		w.requireWritten(r, map[string]string{"the request in snapshot state 3": `"name":"snapshot".*"(added_tables|fill)"`})
		w.resume(r.binary, process.Binary(t))
		w.requireMessages(2, "added")
	})
}

// awaitTableState waits until a table of the first sink has a state, with a text in its reason.
func (w *workspace) awaitTableState(p *process.Child, table, state, reason string) {
	w.t.Helper()
	p.Await(table+" to be "+state, patience, func(r *admin.Report) bool {
		return slices.ContainsFunc(r.Destinations[0].Sinks[0].Notes().Tables, func(s admin.TableState) bool {
			return s.Table == w.name+"."+table && s.State == state && strings.Contains(s.Reason, reason)
		})
	})
}
