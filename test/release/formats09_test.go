//go:build integration

package release

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestUpgradeKeepsReplicaHost covers the marks of the replica document, test/e2e/topology covers
// cursor record 6, and test/e2e/verify the cause assumed_stored.

// TestUpgradeWithOutboxRecord expects skipped events to stay on record until they are acknowledged.
func TestUpgradeWithOutboxRecord(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release09, func(t *testing.T, r release) {
		w, current := newWorkspace(t, testenv.MySQL(t, "mysql")), process.Binary(t)
		w.sql("CREATE TABLE box (id INT PRIMARY KEY, aggregatetype CHAR(9), aggregateid CHAR(9), payload TEXT)")
		w.configure(kafkaDestination)
		w.edit("name: kafka,", "name: kafka, codec: flat, outbox: [{ table: $DB.box, topic: $DB.events }],")
		w.mustRun(r.binary, "run --once")
		w.sql("INSERT INTO box VALUES (1, 'order', '1', '{}')")
		w.mustRun(r.binary, "cursor set --at latest --yes")
		w.saveAndStop(w.start(r.binary), (*process.Child).Kill)
		w.requireWritten(r, map[string]string{"outboxes of drift 1": `"name":"drift".*"outboxes":`})
		w.requireSameState(r.binary, current)

		p := w.start(current)
		p.Await("the outbox's record", patience, func(r *admin.Report) bool { return len(w.driftOf(r, "box")) == 1 })
		w.mustRun(current, "recover --choice acknowledge --yes")
		w.awaitRepaired(p, "box")
		p.Stop()
	})
}

// TestUpgradeWithExtraHeaders expects the saved output settings to equal those of the same file.
func TestUpgradeWithExtraHeaders(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release09, func(t *testing.T, r release) {
		for oversize, pattern := range map[string]string{
			"stub": `"extra_headers":\{"region":"north"\}`,
			"stop": `"size_rule":\{[^}]*"extra_headers":\d+`,
		} {
			w := newWorkspace(t, testenv.MySQL(t, "mysql"))
			w.sql("CREATE TABLE t (id INT PRIMARY KEY)")
			w.configure(kafkaDestination)
			w.edit("name: kafka,", "name: kafka, extra_headers: { region: north }, max_message_bytes: 20000, oversize: "+oversize+",")
			p := w.start(r.binary)
			w.sql("INSERT INTO t VALUES (1)")
			w.saveAndStop(p, (*process.Child).Kill)
			w.requireWritten(r, map[string]string{"extra_headers of bridge state 7": pattern})
			w.sql("INSERT INTO t VALUES (2)")
			w.resume(r.binary, process.Binary(t))
			w.requireMessages(2, "t")
			for _, m := range w.topic("$DB.t") {
				if m.Headers["region"] != "north" {
					t.Errorf("a message has the headers %v", m.Headers)
				}
			}
		}
	})
}

// TestUpgradeWithBackupCopy expects a copy to keep its rule. Only the saved guess connects it with its original.
func TestUpgradeWithBackupCopy(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release09, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE users (id INT PRIMARY KEY, secret TEXT)", "INSERT INTO users VALUES (1, 'hidden')")
		w.configure(kafkaDestination)
		w.edit("name: kafka,", "name: kafka, columns: [{ table: $DB.users, exclude: [secret] }],")
		p := w.start(r.binary)
		w.sql("CREATE TABLE backup SELECT * FROM users")
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{"a guessed step of schema history 3": `"guessed":true`})
		w.sql("INSERT INTO backup VALUES (2, 'hidden')")
		w.resume(r.binary, process.Binary(t))
		w.requireMessages(2, "backup")
		for _, m := range w.topic("$DB.backup") {
			if strings.Contains(string(m.Value), "hidden") {
				t.Errorf("the copy has lost its rule: %s", m.Value)
			}
		}
	})
}

// TestUpgradeWithDeletedDomain reads the row of a dropped table, which a rebuilt history would not describe.
func TestUpgradeWithDeletedDomain(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release09, func(t *testing.T, r release) {
		db := testenv.NewMySQL(t, "mariadb")
		w := newWorkspace(t, db)
		w.sql("CREATE TABLE t (id INT PRIMARY KEY)")
		w.configure(kafkaDestination)
		p := w.start(r.binary)
		w.sql("SET gtid_domain_id = 11", "INSERT INTO t VALUES (1)", "SET gtid_domain_id = 0")
		w.catchUp(p)
		db.PurgeBinlog()
		// The purge may cut the stream, and a deletion in the middle of a reconnect would rebuild the history.
		w.sql("CREATE TABLE after_the_purge LIKE t")
		w.catchUp(p)
		w.sql("FLUSH BINARY LOGS DELETE_DOMAIN_ID = (11)", "INSERT INTO t VALUES (2)")
		w.saveAndStop(p, (*process.Child).Kill)
		w.requireWritten(r, map[string]string{"deleted_domains of schema history 3": `"deleted_domains":`})
		w.sql("INSERT INTO t VALUES (3)", "DROP TABLE t")
		w.resume(r.binary, process.Binary(t))
		w.requireMessages(3, "t")
	})
}

// TestUpgradeDuringTheFirstLoad expects the snapshot to stand in for the fill of a table that the release has listed.
func TestUpgradeDuringTheFirstLoad(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release09, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "INSERT INTO t VALUES (1, 1)", "LOCK TABLES t WRITE")
		w.configureMirror("tables: [$DB.t]")
		p := w.start(r.binary)
		p.Await("the listing", patience, func(r *admin.Report) bool { return len(r.Destinations[0].Sinks[0].Notes().Tables) > 0 })
		p.Stop()
		w.sql("UNLOCK TABLES")
		w.requireWritten(r, map[string]string{"listed of drift 1": `"name":"drift".*"listed":`})
		w.resume(r.binary, process.Binary(t))
		w.requireMessages(1, "t")
		w.requireMirrored("t")
	})
}

// TestUpgradeKeepsStubs expects the proof of a stub to last until the sink no longer makes stubs.
func TestUpgradeKeepsStubs(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release09, func(t *testing.T, r release) {
		const stubs = "oversize: stub, max_message_bytes: 20000"
		w, current := newWorkspace(t, testenv.MySQL(t, "mysql")), process.Binary(t)
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p TEXT)", "INSERT INTO t VALUES (1, REPEAT('1', 30000))")
		w.configureMirror(stubs)
		w.mustRun(r.binary, "run --once")
		p := w.start(r.binary)
		proof := w.awaitProof(p, "t")
		p.Kill()
		w.requireWritten(r, map[string]string{"oversize of drift 1": `"name":"drift".*"oversize":"`})

		w.resume(r.binary, current)
		p = w.start(current)
		if now := w.awaitProof(p, "t"); !now.Equal(proof) {
			t.Errorf("the upgrade compared an equal table: its proof is from %s, want %s", now, proof)
		}
		p.Stop()
		w.edit(stubs+",", "")
		w.mustRun(current, "run --once")
		w.requireMirrored("t")
	})
}

// TestUpgradeAfterANewDatePattern replaces more keys than a repair may delete without an approval.
// Only the saved earlier codec shows that their rows still exist.
func TestUpgradeAfterANewDatePattern(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release09, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.MySQL(t, "mysql"))
		w.sql("CREATE TABLE t (id INT, day DATE, PRIMARY KEY (id, day))", "INSERT INTO t SELECT n, '2024-02-29' FROM "+numbers(120))
		w.configureMirror(`codec: debezium, topic: "{schema}.{table}", debezium: { schemas.enable: false }`)
		w.mustRun(r.binary, "run --once")
		w.edit("schemas.enable: false", "schemas.enable: false, time_formats: { date: dd.MM.yyyy }")
		// A sink saves new settings with its first message.
		w.sql("CREATE TABLE other (id INT PRIMARY KEY)", "INSERT INTO other VALUES (1)")
		w.sql("LOCK TABLES t WRITE") // the release must not begin the repair
		w.saveAndStop(w.start(r.binary), (*process.Child).Kill)
		w.sql("UNLOCK TABLES")
		w.requireWritten(r, map[string]string{"earlier_codecs of bridge state 7": `"earlier_codecs":`})
		w.resume(r.binary, process.Binary(t))

		keys := map[string]bool{}
		for _, m := range w.topic("$DB.t") {
			if m.Value == nil {
				delete(keys, string(m.Key))
			} else {
				keys[string(m.Key)] = true
			}
		}
		if len(keys) != 120 || !keys[`{"id":1,"day":"29.02.2024"}`] {
			t.Errorf("the topic has the keys %v, want 120 with the new pattern", keys)
		}
	})
}

// TestUpgradeWithUnloggedGeneratedColumn needs MariaDB 11.8, which leaves such columns out of updates.
func TestUpgradeWithUnloggedGeneratedColumn(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	forReleasesSince(t, release09, func(t *testing.T, r release) {
		const cause = "leaves generated columns out"
		w := newWorkspace(t, testenv.MySQL(t, "mariadb11"))
		w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT, twice TEXT AS (p * 2) STORED)", "INSERT INTO t (id, p) VALUES (1, 1)")
		w.configureMirror("codec: flat")
		w.edit("delay: 1h", "delay: 1s")
		p := w.start(r.binary)
		w.awaitSnapshot(p)
		w.awaitProof(p, "t")
		w.sql("UPDATE t SET p = 2")
		w.awaitTableState(p, "t", admin.TableCannotConverge, cause)
		w.saveAndStop(p, (*process.Child).Stop)
		w.requireWritten(r, map[string]string{"partial of drift 1": `"name":"drift".*"column":"twice","generated":true`})

		p = w.start(process.Binary(t))
		w.awaitTableState(p, "t", admin.TableCannotConverge, cause)
		p.Stop()
		w.requireMessages(2, "t")
	})
}
