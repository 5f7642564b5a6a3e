//go:build integration

package verify

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const withoutWorkTables = `mirror: true, tables: ["$DB.*", "!$DB.*_new", "!$DB.*_old", "!$DB.cards"], ` + promptly

// runJob pauses the sink k, so that no repair sees the statements half done.
func (p *pipeline) runJob(statements ...string) {
	p.t.Helper()
	p.control("pause --sink k")
	p.exec(statements...)
	p.control("resume --sink k")
	p.catchUp(1)
}

func fillCopy(table, rows string) []string {
	return []string{"CREATE TABLE work_new LIKE " + table, "INSERT INTO work_new (id, v) VALUES " + rows}
}

func swapCopy(table string) []string {
	return []string{fmt.Sprintf("RENAME TABLE %s TO work_old, work_new TO %[1]s", table), "DROP TABLE work_old"}
}

func refresh(table, rows string) []string {
	return slices.Concat(fillCopy(table, rows), swapCopy(table))
}

func TestNightlyRefreshes(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, server := range []string{"mysql", "mysql84", "mariadb"} {
		t.Run(server, func(t *testing.T) {
			p := newPipeline(t, testenv.MySQL(t, server), threeRows("t")...)
			if server == "mysql84" {
				p.destination = "schema: log"
			}
			p.exec("ALTER TABLE t ADD secret VARCHAR(9) DEFAULT 'clear', ADD pin INT DEFAULT 7")
			sink := func(filter string) string {
				return p.flatSink("k", "", withoutWorkTables+`, filters: [{table: $DB.t, where: "`+filter+`"}], columns: [{table: $DB.t, mask: [secret], exclude: [pin]}]`)
			}
			p.start("snapshot", sink("v > 0"))
			p.endsEqual("k", "t", "1 2 3")
			p.runJob(refresh("t", "(1, 0), (2, 4), (5, 5)")...)
			p.endsEqual("k", "t", "4 5")

			t.Log("the second night alters its copy, and has a restart")
			p.exec(fillCopy("t", "(2, 6), (5, 0), (7, 7)")...)
			p.exec("ALTER TABLE work_new ADD note INT, CHANGE secret hidden VARCHAR(9), CHANGE pin code INT")
			p.catchUp(1)
			p.restartWith(sink("v > 0"))
			p.runJob(swapCopy("t")...)
			p.endsEqual("k", "t", "6 7")
			if got := p.liveValues("k.t", "hidden") + p.liveValues("k.t", "code"); got != "******** ******** " {
				t.Errorf("the protected columns have %q", got)
			}

			p.runJob("TRUNCATE t", "INSERT INTO t (id, v) VALUES (2, 0), (5, 5), (7, 8)")
			p.endsEqual("k", "t", "5 8")

			t.Log("a refresh does not approve a narrower filter")
			p.child.Stop()
			p.exec(refresh("t", "(5, 5), (7, 9)")...)
			p.start("latest", sink("v > 5"))
			s := p.reach("k", "t", admin.TableNeedsApproval, "filter")
			p.holds("k.t", "5 9")
			p.runPrinted(s)
			p.endsEqual("k", "t", "9")
		})
	}
}

func TestRefreshesFromUncapturedTables(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...)
	config := p.configure("snapshot", p.flatSink("k", "", `mirror: true, filters: [{table: $DB.t, where: "v > 0"}], `+promptly))
	config = strings.Replace(config, `.*"]`, `.*", "!*.lhm*"]`, 1)
	p.child = process.Start(t, config)
	p.endsEqual("k", "t", "1 2 3")
	for night, work := range []string{"lhmn_t", "lhmn_t", p.mysql.Database() + ".lhmn_t", "_t_new"} {
		p.exec("CREATE TABLE "+work+" LIKE t", fmt.Sprintf("INSERT INTO %s VALUES (%d, 0), (%d, %[3]d)", work, night+3, night+4))
		p.catchUp(1)
		p.child.Kill()
		p.exec("RENAME TABLE t TO lhma_t, "+work+" TO t", "DROP TABLE lhma_t")
		p.child = process.Start(t, config)
		p.catchUp(1)
		p.endsEqual("k", "t", fmt.Sprint(night+4))
	}
}

func TestRefreshesReleaseNoExcludedRows(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t", "open", "cards")...)
	sink := p.flatSink("k", "", withoutWorkTables)
	p.start("snapshot", sink)
	p.endsEqual("k", "t", "1 2 3")

	t.Log("in a backlog, a later refresh does not vouch for an earlier swap")
	p.child.Stop()
	p.exec(slices.Concat(fillCopy("cards", "(1, 7)"), swapCopy("t"), refresh("t", "(1, 7), (2, 8), (3, 9)"), refresh("open", "(4, 4)"))...)
	p.start("latest", sink)
	p.endsEqual("k", "open", "4")
	p.reach("k", "t", admin.TableNeedsApproval, "its 3 rows")
	p.holds("k.t", "1 2 3")

	t.Log("a table stays held back while its name is vacant")
	p.exec("CREATE TABLE archive LIKE open", "RENAME TABLE archive TO work_old, cards TO archive", "DROP TABLE work_old")
	p.reach("k", "archive", admin.TableNeedsApproval, "its 3 rows")
	p.exec(append(fillCopy("archive", "(1, 1), (2, 2)"), "DROP TABLE archive")...)
	p.awaitForgotten("archive")
	p.restartWith(sink)
	p.exec("RENAME TABLE work_new TO archive")
	p.reach("k", "archive", admin.TableNeedsApproval, "its 2 rows")
	p.holds("k.archive", "")
}

// awaitForgotten waits until no sink shows a state for the tables.
func (p *pipeline) awaitForgotten(tables ...string) {
	p.t.Helper()
	for _, table := range tables {
		isShown := func(s admin.Sink) bool {
			return slices.ContainsFunc(s.Notes().Tables, func(t admin.TableState) bool { return t.Table == p.db+"."+table })
		}
		p.child.Await("the end of "+table, patience, func(r *admin.Report) bool { return !slices.ContainsFunc(r.Destinations[0].Sinks, isShown) })
	}
}

func TestDroppedTablesWaitOnlyWhileKeysRemain(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t", "truncated", "unkeyed")...)
	sinks := []string{p.flatSink("k", "", "mirror: true, "+promptly)}
	for _, codec := range testenv.ByTier(nil, []string{"canal-json", "maxwell", "debezium"}) {
		sinks = append(sinks, p.kafka(codec, "sequenced", "codec: "+codec+", mirror: true, "+promptly))
	}
	p.start("snapshot", sinks...)
	for night := range 2 {
		p.exec(append(threeRows("emptied"), "CREATE TABLE backup AS SELECT * FROM t")...)
		p.reach("k", "backup", admin.TableCannotConverge, "no key")
		p.exec("DELETE FROM emptied", "DROP TABLE emptied, backup")
		if night == 0 {
			p.restartWith(sinks...)
		}
		p.catchUp(len(sinks))
		p.awaitForgotten("emptied", "backup")
	}
	p.child.Stop()
	p.exec("TRUNCATE truncated", "ALTER TABLE unkeyed DROP PRIMARY KEY", "DROP TABLE truncated, unkeyed")
	p.start("latest", sinks...)
	p.reach("k", "unkeyed", admin.TableCannotConverge, "does not exist")
	s := p.reach("k", "truncated", admin.TableNeedsApproval, "3 of its keys remain")
	p.holds("k.truncated", "1 2 3")
	p.runPrinted(s)
	p.awaitNotes("the deletes", func(admin.SinkNotes) bool { return p.liveValues("k.truncated", "v") == "" })
}
