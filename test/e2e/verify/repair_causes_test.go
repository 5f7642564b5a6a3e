//go:build integration

package verify

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const promptly = "auto_repair: {delay: 100ms, every: 0, load: 100%}"

// awaitNotes waits until every sink is healthy and has such notes.
func (p *pipeline) awaitNotes(what string, done func(admin.SinkNotes) bool) {
	p.t.Helper()
	p.child.Await(what, patience, func(r *admin.Report) bool {
		return r.Healthy() && !slices.ContainsFunc(r.Destinations[0].Sinks, func(s admin.Sink) bool { return !done(s.Notes()) })
	})
}

func TestDeletesTheKeysOfADroppedTable(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t ("+shopColumns+", note VARCHAR(20) NOT NULL DEFAULT 'x', secret TEXT)",
		"INSERT INTO t (id) SELECT n FROM "+numbers(10))
	var sinks []string
	if testenv.Full() {
		sinks = p.everyCodec(promptly)
	}
	sinks = append(sinks, p.kafka("k", "sequenced", mirror+promptly+`, columns: [{table: $DB.t, mask: [secret]}], filters: [{table: $DB.t, where: "id > 0"}]`))
	p.start("snapshot", sinks...)
	p.awaitCopy("k", "t")
	p.exec("DROP TABLE t", "DROP TABLE IF EXISTS t")
	waiting := func(n admin.SinkNotes) bool { return len(n.Drift) == 1 && n.Drift[0].DeletesWaiting == 10 }
	p.awaitNotes("withheld deletes", waiting)
	p.child.Kill()
	p.start("snapshot", sinks...)
	c := p.copyOf("k", "t")
	if keys := len(c.sorted()); keys != 10 {
		t.Errorf("%d keys before the approval", keys)
	}
	p.control("recover --choice delete --yes")
	p.awaitNotes("the deletes", func(n admin.SinkNotes) bool {
		return len(n.Drift) == 0 && len(n.Checked) == 1 && n.Checked[0].Deletes == 10 && len(c.sorted()) == 0
	})
	p.exec("CREATE TABLE t ("+shopColumns+", note VARCHAR(20) NOT NULL DEFAULT 'x', secret TEXT)", "INSERT INTO t (id) VALUES (3)")
	p.awaitCopy("k", "t")
}

func TestRepublishesAfterAnAlter(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, parent INT, other INT)", "INSERT INTO t (id) SELECT n FROM "+numbers(10))
	p.start("snapshot", p.kafka("k", "sequenced", mirror+"auto_repair: {delay: 100ms, every: 0, load: 100%, after_alter: true}"))
	p.exec("ALTER TABLE t ADD v INT NOT NULL DEFAULT 7")
	p.awaitCopy("k", "t")
	p.awaitDrift("k")
	if n := p.copyOf("k", "t").repairs("alter"); n != 10 {
		t.Errorf("%d rows were republished", n)
	}
}

func TestRefillsADeletedPulsarTopic(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t ("+shopColumns+")", "INSERT INTO t (id) SELECT n FROM "+numbers(10))
	sink := p.pulsar("p", "", mirror+promptly)
	p.start("snapshot", sink)
	p.child.Stop()
	testenv.Pulsar(t).Admin(http.MethodDelete, "persistent://public/default/"+p.db+".p.t?force=true", "")
	p.start("snapshot", sink)
	p.exec("UPDATE t SET v=1 WHERE id=1")
	p.catchUp(1)
	p.awaitCopy("p", "t")
	p.awaitDrift("p")
	if n := p.copyOf("p", "t").repairs("topic_recreated"); n != 9 {
		t.Errorf("%d rows were republished", n)
	}
}

func TestRepairSurvivesATakeover(t *testing.T) {
	t.Parallel()
	server := testenv.MySQL(t, "mysql")
	p := newPipeline(t, server, shop...)
	p.meta = fmt.Sprintf("mysql: {address: %q, user: %q, password: %q, database: %s, lease_timeout: 1m, rebalance_delay: 1h}", server.Addr, server.User, server.Password, server.Database())
	p.start("snapshot", p.kafka("k", "sequenced", mirror+"auto_repair: {delay: 1h, every: 0}"))
	first := p.child
	p.exec("DELETE FROM customer WHERE id=1")
	p.catchUp(1)
	p.awaitDrift("k", "rental cascade", "payment cascade")
	p.child = process.Start(t, p.configure("snapshot", p.kafka("k", "sequenced", mirror+promptly)))
	p.child.AwaitReady()
	first.Stop()
	p.awaitCopies("k")
	p.awaitDrift("k")
}

func TestRepairsNothingFromAStalledReplica(t *testing.T) {
	testenv.FullOnly(t) // starts two servers
	t.Parallel()
	primary, replica := newReplicatedPair(t)
	p := newPipeline(t, primary, "CREATE TABLE t ("+shopColumns+")", "INSERT INTO t (id) SELECT n FROM "+numbers(10))
	replica.Query("SELECT WAIT_FOR_EXECUTED_GTID_SET('" + primary.Query("SELECT @@gtid_executed")[0][0] + "', 120)")
	p.mysql = replica
	p.start("snapshot", p.kafka("k", "sequenced", mirror+"auto_repair: {delay: 100ms, every: 1s, load: 100%}"))
	p.awaitCopy("k", "t")
	replica.Exec("STOP REPLICA")
	p.child.Await("the stall", patience, func(r *admin.Report) bool { return r.Destinations[0].Stalled })
	p.unlogged("DELETE FROM t WHERE id=1")
	time.Sleep(5 * time.Second) // several audits would be due
	if n := p.copyOf("k", "t").repairs("audit"); n > 0 {
		t.Errorf("%d repairs during the stall", n)
	}
	replica.Exec("START REPLICA")
	p.awaitCopy("k", "t")
}

func TestMovesTheRowsOfARenamedTable(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE old ("+shopColumns+")", "INSERT INTO old (id) VALUES (1), (2)")
	p.start("snapshot", p.kafka("k", "sequenced", mirror+"auto_repair: {delay: 1h, every: 0}"))
	p.awaitCopy("k", "old")
	p.exec("RENAME TABLE old TO new")
	p.catchUp(1)
	p.awaitDrift("k", "old drop", "new rename")
	p.control("recover --choice delete --yes") // before any comparison
	p.child.Stop()
	p.start("snapshot", p.kafka("k", "sequenced", mirror+promptly))
	p.awaitNotes("the repairs", func(n admin.SinkNotes) bool { return len(n.Drift) == 0 && len(p.copyOf("k", "old").sorted()) == 0 })
	p.awaitCopy("k", "new")
}

func TestRepairsTheTablesOfARestoredDatabase(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE kept ("+shopColumns+")", "CREATE TABLE gone ("+shopColumns+")",
		"INSERT INTO kept (id) VALUES (1), (2), (3)", "INSERT INTO gone (id) VALUES (1), (2), (3)")
	p.start("snapshot", p.kafka("k", "sequenced", mirror+promptly))
	p.awaitCopy("k", "gone")
	p.exec("DROP DATABASE "+p.db, "CREATE DATABASE "+p.db)
	p.exec("CREATE TABLE kept ("+shopColumns+")", "INSERT INTO kept (id) VALUES (3), (4)")
	p.catchUp(1)
	p.awaitNotes("withheld deletes", func(n admin.SinkNotes) bool {
		return len(n.Drift) == 2 && n.Drift[0].DeletesWaiting > 0 && n.Drift[1].DeletesWaiting > 0
	})
	p.control("recover --choice delete --yes")
	p.awaitNotes("the deletes", func(n admin.SinkNotes) bool { return len(n.Drift) == 0 && len(p.copyOf("k", "gone").sorted()) == 0 })
	p.awaitCopy("k", "kept")
}
