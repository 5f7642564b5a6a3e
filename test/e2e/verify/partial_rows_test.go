//go:build integration

package verify

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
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

const (
	allowsPartialRows = "allow_partial_rows: true"
	flaggedRows       = "codec: flat, flat: {deletes: flag}"
)

// published returns what a fileSink has written.
func published(t *testing.T, dir, sink string) string { return textOf(t, filepath.Join(dir, sink)) }

// awaitFile waits until a fileSink has written a text.
func (p *pipeline) awaitFile(dir, sink, text string) {
	p.t.Helper()
	p.child.Await(text+" from "+sink, patience, func(*admin.Report) bool {
		content, _ := os.ReadFile(filepath.Join(dir, sink)) // the file may not exist yet
		return strings.Contains(string(content), text)
	})
}

func TestWholeRowsNeedTheServersFullImage(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.NewMySQL(t, "mysql", "--binlog-row-image=MINIMAL"), wideRows...)
	out := t.TempDir()
	refused := []string{
		fileSink(out, "flat", flaggedRows),
		fileSink(out, "unwrapped", "codec: debezium, debezium: {unwrap: {}}"),
		p.kafka("mirror", "sequenced", "mirror: true"),
	}
	for _, sink := range refused {
		p.configure("snapshot", sink)
		p.expectText(p.command(1, "", "check").stdout, "SINK_FULL_IMAGE_REQUIRED", allowsPartialRows)
	}
	p.configure("snapshot", append(refused,
		fileSink(out, "allowed", flaggedRows+", "+allowsPartialRows),
		fileSink(out, "envelope", "codec: maxwell"),
		fileSink(out, "compatible", "codec: debezium, compatibility: debezium, debezium: {unwrap: {}, schemas.enable: false}"))...)
	p.child = process.Start(t, textOf(t, p.file))
	var problem string
	for _, sink := range []string{"flat", "unwrapped", "mirror"} {
		problem = p.awaitSinkError(sink, "SINK_FULL_IMAGE_REQUIRED")
	}
	for _, sink := range []string{"allowed", "envelope", "compatible"} {
		p.awaitFile(out, sink, `"note":"b"`)
	}
	p.expectText(published(t, out, "flat")+published(t, out, "unwrapped"), "!id")

	// The fix needs no further command.
	_, fix, _ := strings.Cut(problem, "fix: ")
	fix, _, _ = strings.Cut(fix, ";")
	p.exec(fix)
	p.awaitFile(out, "flat", `"note":"b"`)
	p.reach("mirror", "t", admin.TableEqual, "")
}

func TestPartialRowOfASessionStopsTheSink(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), wideRows...)
	out := t.TempDir()
	sinks := func(repaired, allowed string) []string {
		return []string{
			p.flatSink("repaired", "", repaired),
			fileSink(out, "allowed", flaggedRows+", "+allowed),
			fileSink(out, "skipped", flaggedRows+", key: none"),
			fileSink(out, "reloaded", "codec: debezium, debezium: {unwrap: {}, schemas.enable: false}"),
			fileSink(out, "narrow", flaggedRows+", columns: [{table: $DB.t, include: [id, n]}]"),
			fileSink(out, "filtered", flaggedRows+", filters: [{table: $DB.t, skip: [update]}]"),
		}
	}
	p.start("snapshot", sinks("", "")...)
	p.exec("SET binlog_row_image=MINIMAL", "DELETE FROM t WHERE id=2")
	p.catchUp(6)
	p.exec("SET binlog_row_image=MINIMAL", "UPDATE t SET n=1")
	for _, sink := range []string{"repaired", "allowed", "skipped", "reloaded"} {
		p.expectText(p.awaitSinkError(sink, "SINK_ROW_IMAGE_INCOMPLETE"), `lacks column "v"`, "auto_repair: true", allowsPartialRows)
	}
	p.holds("repaired.t", "1")
	p.expectText(published(t, out, "allowed"), `!"n":1`)

	p.control("recover --sink skipped --choice skip --yes")
	p.control("recover --sink reloaded --choice snapshot --yes")
	p.awaitFile(out, "reloaded", `"v":1,"n":1,"note":"a"`)
	p.child.WriteConfig(p.configure("snapshot", sinks("auto_repair: {delay: 100ms, load: 100%}", allowsPartialRows)...))
	p.control("reload")
	p.awaitFile(out, "allowed", `{"id":1,"n":1,`)
	p.catchUp(6)
	p.awaitLive("repaired.t", "note", "a")
	p.awaitLive("repaired.t", "n", "1")
	p.expectText(published(t, out, "skipped"), `!{"id":1,"n":1`)
	p.expectText(published(t, out, "narrow"), `{"id":1,"n":1,`)
}

// The server omits a generated TEXT column just as NOBLOB would omit an ordinary one.
func TestUnloggedColumnsAreNoPartialRows(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for name, server := range map[string][]string{
		"11.8":       {"mariadb11"},
		"NO_LOG":     {"mariadb11", "--binlog-row-metadata=NO_LOG"},
		"FULL_NODUP": {"mariadb11", "--binlog-row-image=FULL_NODUP"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPipeline(t, testenv.NewMySQL(t, server[0], server[1:]...),
				"CREATE TABLE t (id INT PRIMARY KEY, v INT, twice INT AS (v * 2) STORED, words TEXT AS (CONCAT(v, '!')) STORED, half INT AS (v DIV 2) VIRTUAL)",
				"CREATE TABLE plain (id INT PRIMARY KEY, v INT, note TEXT)", "INSERT INTO plain VALUES (1, 1, 'a')")
			out := t.TempDir()
			p.start("latest", fileSink(out, "f", flaggedRows), fileSink(out, "other", "codec: maxwell"))
			p.exec("CREATE TABLE later (id INT PRIMARY KEY, v INT, twice INT AS (v * 2) STORED, words TEXT AS (CONCAT(v, '!')) STORED)")
			for _, table := range []string{"t", "later"} {
				p.exec("INSERT INTO "+table+" (id, v) VALUES (1, 1)", "UPDATE "+table+" SET v = 2", "UPDATE "+table+" SET id = 2", "DELETE FROM "+table)
			}
			p.catchUp(2)
			p.exec("SET binlog_row_image = NOBLOB", "UPDATE plain SET v = 2")
			p.expectText(p.awaitSinkError("f", "SINK_ROW_IMAGE_INCOMPLETE"), `lacks column "note"`)
		})
	}
}

func TestPartialRowsOfTheServer(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			p := newPipeline(t, testenv.NewMySQL(t, kind, "--binlog-row-image=MINIMAL"), wideRows...)
			sink := p.flatSink("k", "", unauditedMirror+", "+allowsPartialRows)
			p.configure("snapshot", sink, p.kafka("d", "sequenced", "codec: debezium"))
			p.checkSays("the sink will stop")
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
