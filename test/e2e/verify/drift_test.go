//go:build integration

package verify

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// logsCascades is the server that writes row events for foreign key actions.
const logsCascades = "mysql97"

func TestLoggedCascadesNeedNoRepair(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, logsCascades), shop...)
	p.start("snapshot", p.kafka("k", "sequenced", mirror))
	p.exec("DELETE FROM customer WHERE id=1", "UPDATE customer SET id=100 WHERE id=2", "DELETE FROM staff WHERE id=1")
	p.catchUp(1)
	p.awaitCopies("k")
	p.awaitDrift("k")
}

func TestRecordsDrift(t *testing.T) {
	for _, kind := range testenv.ByTier([]string{"mysql", "mariadb"}, testenv.Kinds) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			server := testenv.MySQL(t, kind)
			uncaptured := server.Database()
			server.Exec("CREATE TABLE " + uncaptured + ".region (id INT PRIMARY KEY)")
			server.Exec("INSERT INTO " + uncaptured + ".region VALUES (1), (2)")
			p := newPipeline(t, server, shop...)
			p.exec("UPDATE customer SET parent=1 WHERE id=20", "ALTER TABLE customer ADD FOREIGN KEY (parent) REFERENCES "+uncaptured+".region (id) ON DELETE CASCADE",
				"CREATE TABLE log (id INT PRIMARY KEY) PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (9), PARTITION b VALUES LESS THAN MAXVALUE)",
				"CREATE TABLE a (id INT PRIMARY KEY)", "CREATE TABLE b LIKE a")
			sink := fmt.Sprintf("{name: f, file: {path: %q}}", filepath.Join(t.TempDir(), "out"))
			p.start("latest", sink)
			for _, c := range []struct{ statements, want string }{
				{"UPDATE customer SET v=v+1; DELETE FROM payment WHERE id=1; ALTER TABLE a ADD x INT", ""},
				{"SET foreign_key_checks=0; DELETE FROM customer WHERE id=1", ""},
				{"DELETE FROM customer WHERE id=2", "payment cascade,rental cascade"},
				{"UPDATE customer SET id=100 WHERE id=3", "rental cascade"},
				{"DELETE FROM staff WHERE id=1", "payment cascade"},
				{"DELETE FROM " + uncaptured + ".region WHERE id=1", "customer cascade,payment cascade,rental cascade"},
				{"TRUNCATE a", "a truncate"},
				{"ALTER TABLE log DROP PARTITION a", "log partition_drop"},
				{"CREATE TABLE _a_gho LIKE a; RENAME TABLE a TO _a_del, _a_gho TO a; DROP TABLE _a_del", ""},
				{"CREATE TABLE _a_new LIKE a; RENAME TABLE a TO _a_old, _a_new TO a; DROP TABLE _a_old", ""},
				{"RENAME TABLE b TO c", "b drop,c rename"},
				{"ALTER TABLE c ADD FOREIGN KEY (id) REFERENCES a (id) ON DELETE CASCADE; INSERT INTO a (id) VALUES (1); DELETE FROM a", "c cascade"},
				{"DROP TABLE c", "c drop"},
			} {
				t.Log(c.statements)
				p.exec(strings.Split(c.statements, "; ")...)
				p.catchUp(1)
				want := strings.FieldsFunc(c.want, func(r rune) bool { return r == ',' })
				if kind == logsCascades {
					want = slices.DeleteFunc(want, func(record string) bool { return strings.HasSuffix(record, " cascade") })
				}
				if p.awaitDrift("f", want...); len(want) == 3 { // the cursor has passed the event
					p.child.Kill()
					p.start("latest", sink)
					p.awaitDrift("f", want...)
				}
				if len(want) > 0 {
					p.control("recover --choice acknowledge --yes")
					p.awaitDrift("f")
				}
			}
		})
	}
}

func TestVerifyClearsDrift(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), shop...)
	p.start("snapshot", p.kafka("k", "sequenced", mirror+changeLog))
	p.exec("DELETE FROM customer WHERE id=1", "DELETE FROM customer WHERE id=2")
	p.catchUp(1)
	p.awaitDrift("k", "payment cascade", "rental cascade")
	fix := p.expand("--tables $DB.rental --repair --delete-extra")
	p.expectText(p.control("status"), "2 drift records (2 cascade)")
	p.expectText(p.control("recover"), fix, "a delete from $DB.customer")
	if log := p.child.Log(); strings.Count(log, fix) != 1 {
		t.Errorf("want one log line with the command:\n%s", log)
	}
	if metrics := p.child.Get("/metrics"); strings.Count(metrics, "\nbinlogmq_sink_drift{") != 2 || strings.Contains(metrics, "binlogmq_sink_unrepaired_seconds{") {
		t.Errorf("metrics:\n%s", metrics)
	}
	p.run(1, "", "")
	p.awaitDrift("k", "payment cascade", "rental cascade")
	p.run(0, "", fix+" --yes")
	p.awaitDrift("k", "payment cascade")
	p.awaitCopy("k", "rental")
}
