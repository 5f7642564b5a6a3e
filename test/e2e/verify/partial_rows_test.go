//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/testenv"
)

var wideRows = []string{"CREATE TABLE t (id INT PRIMARY KEY, v INT NOT NULL DEFAULT 7, n INT, note TEXT)", "INSERT INTO t VALUES (1,1,0,'a'), (2,2,0,'b')"}

func TestPartialRowsOfASessionAreRepaired(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), wideRows...)
	p.start("snapshot", p.flatSink("k", "", unauditedMirror), p.flatSink("narrow", "", unauditedMirror+`, columns: [{table: $DB.t, include: [id, n]}]`))
	before := p.awaitProofs()
	p.exec("SET binlog_row_image=MINIMAL", "UPDATE t SET n=1", "INSERT INTO t (id, n) VALUES (3, 1)")
	after := p.awaitProofs()
	p.holds("k.t", "1 2 7")
	if narrow := "narrow/" + p.db + ".t"; !after[narrow].Equal(before[narrow]) {
		t.Error("a table was compared although its messages have all published columns")
	}
}

func TestPartialRowsOfTheServer(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			p := newPipeline(t, testenv.NewMySQL(t, kind, "--binlog-row-image=MINIMAL"), wideRows...)
			sink := p.flatSink("k", "", unauditedMirror)
			p.configure("snapshot", sink, p.kafka("d", "sequenced", "codec: debezium"))
			if out := p.command(0, "", "check").stdout; !strings.Contains(out, "cannot converge") || !strings.Contains(out, "the sink will stop") {
				t.Errorf("check lacks a warning:\n%s", out)
			}
			p.start("snapshot", sink)
			p.awaitProofs()

			p.exec("UPDATE t SET n=1")
			p.reach("k", "t", admin.TableCannotConverge, "binlog_row_image is MINIMAL")
			p.expect(1, "", findings{"t": "partial_row=2"})
			p.child.Kill()
			p.command(0, "", "run --once")
			p.holds("k.t", "1 2")

			p.start("snapshot", sink)
			p.exec("UPDATE t SET n=2")
			p.reach("k", "t", admin.TableCannotConverge, "binlog_row_image")
			p.expect(0, "--repair --yes", nil)
			p.endsEqual("k", "t", "1 2")

			p.exec("UPDATE t SET n=3")
			fix, _, _ := strings.Cut(p.reach("k", "t", admin.TableCannotConverge, "binlog_row_image").Fix, ";")
			p.exec(fix)
			p.endsEqual("k", "t", "1 2")
		})
	}
}

func TestFullImagesOfUnusualColumnsAreNotPartial(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for kind, hiddenColumns := range map[string]string{"mysql": "ADD INDEX ((v+1))", "mariadb": "ADD UNIQUE (note), ADD SYSTEM VERSIONING"} {
		t.Run(kind, func(t *testing.T) {
			p := newPipeline(t, testenv.MySQL(t, kind), wideRows...)
			p.exec("ALTER TABLE t ADD twice INT AS (2*v) VIRTUAL, ADD unseen INT INVISIBLE", "ALTER TABLE t "+hiddenColumns)
			p.destination = "columns: [{table: $DB.t, exclude: [n]}]"
			p.start("snapshot", p.flatSink("k", "", unauditedMirror))
			p.cascadeByKey("UPDATE t SET v=v+1", "INSERT INTO t (id) VALUES (3)", "DELETE FROM t WHERE id=1")
		})
	}
}
