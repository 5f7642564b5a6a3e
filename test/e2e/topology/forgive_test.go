//go:build integration

package topology

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const release08 = "787a52b4"

// cluster is a primary and the replica that is read first.
type cluster struct {
	t                *testing.T
	primary, replica *testenv.Server
}

func newCluster(t *testing.T) cluster {
	t.Parallel()
	primary, replica := flavors["gtids"].pair(t)
	createAccount(primary)
	primary.Exec("CREATE TABLE shop.scratch (id INT PRIMARY KEY)")
	awaitReplication(t, replica, primary)
	return cluster{t, primary, replica}
}

// deployment captures only shop.items, with the documented grants.
func (c cluster) deployment(others ...string) *deployment {
	d := newDeployment(c.t, append([]string{c.replica.Addr, c.primary.Addr}, others...)...)
	d.config = strings.NewReplacer("user: repl", "user: limited", `"shop.*"`, `"shop.items"`).Replace(d.config)
	return d
}

func (c cluster) deploy() *deployment {
	d := c.deployment()
	d.start()
	d.awaitSource(c.replica)
	return d
}

// write has the deployment read a new row of the primary from the replica.
func (c cluster) write(d *deployment) {
	d.insert(c.primary, 1)
	awaitReplication(c.t, c.replica, c.primary)
	d.awaitEqual(c.primary)
}

// errant runs statements on the replica, and waits until the deployment has acknowledged them.
func (c cluster) errant(d *deployment, statements ...string) {
	for _, statement := range statements {
		c.replica.Exec(statement)
	}
	d.CatchUp(c.replica, patience)
}

// expectMove expects the stream to continue on the primary, with its history.
func (c cluster) expectMove(d *deployment) {
	c.t.Helper()
	d.awaitSource(c.primary)
	d.insert(c.primary, 2)
	d.awaitEqual(c.primary)
	d.expectHistoryKept()
}

// failBack promotes the replica, which was stopped, and ends the primary.
func (c cluster) failBack(purge bool) {
	c.replica.Restart()
	c.replica.Exec("START SLAVE")
	awaitReplication(c.t, c.replica, c.primary)
	promote(c.replica)
	if purge {
		c.replica.PurgeBinlog()
	}
	c.primary.Kill()
}

func (c cluster) errantGTID(number int) string {
	return fmt.Sprintf("%s:%d", c.replica.Query("SELECT @@server_uuid")[0][0], number)
}

func runAs(db *testenv.Server, gtid string, statements ...string) {
	db.Exec("SET gtid_next = '" + gtid + "'")
	for _, statement := range statements {
		db.Exec(statement)
	}
	db.Exec("SET gtid_next = AUTOMATIC")
}

func (d *deployment) expectHistoryKept() {
	d.t.Helper()
	if strings.Contains(d.Log(), "rebuilding it") {
		d.t.Errorf("the schema history was rebuilt:\n%s", d.Log())
	}
}

func (d *deployment) mustRun(args ...string) string {
	d.t.Helper()
	out, err := d.command(args...)
	if err != nil {
		d.t.Fatalf("%s: %v\n%s", args, err, out)
	}
	return out
}

// addSink adds a file sink, and returns a view of the deployment that reads its output.
func (d *deployment) addSink(name string) (view func() *deployment) {
	out := filepath.Join(d.t.TempDir(), name+".jsonl")
	d.config += fmt.Sprintf("      - { name: %s, codec: maxwell, tombstones: false, file: { path: %q, values_only: true } }\n", name, out)
	return func() *deployment { return &deployment{Child: d.Child, t: d.t, out: out} }
}

func (d *deployment) awaitStop(texts ...string) {
	d.t.Helper()
	d.awaitError(texts...)
	d.Await("the end of the start", patience, func(r *admin.Report) bool { return r.Destinations[0].Phase == "failed" })
}

// I12: there and back again, with sinks that are absent at different times, and a backlog that needs the history.
func TestHarmlessStatementsOnAReplica(t *testing.T) {
	c := newCluster(t)
	c.replica.Exec("FLUSH PRIVILEGES")
	d := c.deployment()
	early, late := d.addSink("early"), d.addSink("late")
	d.start()
	d.awaitSource(c.replica)
	c.write(d)
	d.mustRun("pause", "--sink", "early")
	c.replica.Exec("CREATE TABLE shop.report (id INT PRIMARY KEY)")
	c.write(d)
	d.mustRun("pause", "--sink", "late")
	for _, statement := range []string{"ANALYZE TABLE shop.items", "INSERT INTO shop.scratch VALUES (1)", "CREATE USER reader", "CREATE VIEW shop.v AS SELECT 1"} {
		c.replica.Exec(statement)
	}
	c.write(d)
	c.replica.Exec("FLUSH PRIVILEGES")
	d.check("to this server would work")
	d.Stop()
	c.replica.Stop()
	d.insert(c.primary, 1)
	c.primary.Exec("ALTER TABLE shop.items ADD extra INT")
	d.insert(c.primary, 1)
	c.primary.Exec("ALTER TABLE shop.items DROP extra")
	d.start()
	c.expectMove(d)
	d.Kill()
	d.start()
	d.AwaitActive()
	d.mustRun("resume", "--sink", "early")
	d.mustRun("resume", "--sink", "late")
	d.insert(c.primary, 1)
	for _, sink := range []*deployment{d, early(), late()} {
		sink.awaitIncluded(c.primary)
	}
	d.expectHistoryKept()
}

// I12: these statements name a captured table, but change neither its rows nor its definition.
func TestMaintenanceOnAReplica(t *testing.T) {
	testenv.FullOnly(t)
	c := newCluster(t)
	c.primary.Exec("ALTER TABLE shop.items PARTITION BY HASH (id) PARTITIONS 2")
	awaitReplication(t, c.replica, c.primary)
	d := c.deploy()
	c.write(d)
	c.errant(d, "ALTER TABLE shop.items ANALYZE PARTITION p0", "ALTER TABLE shop.items OPTIMIZE PARTITION p0, p1",
		"ALTER TABLE shop.items REBUILD PARTITION ALL", "CREATE TABLE IF NOT EXISTS shop.items (id INT)")
	c.replica.Kill()
	c.expectMove(d)
}

// I12, I3: the replica's old row must not come after newer ones, and its purge is no gap.
func TestReturnToAForgivenReplica(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, purge := range []bool{true, false} {
		t.Run(fmt.Sprint("purge=", purge), func(t *testing.T) {
			c := newCluster(t)
			c.replica.Exec("INSERT INTO shop.items (id) VALUES (1000)")
			c.replica.Exec("DELETE FROM shop.items")
			d := c.deployment()
			absent := d.addSink("absent")
			d.start()
			d.awaitSource(c.replica)
			c.write(d)
			d.mustRun("pause", "--sink", "absent")
			c.replica.Exec("CREATE TABLE shop.report (id INT PRIMARY KEY)")
			c.write(d)
			c.replica.Stop()
			c.expectMove(d)
			d.mustRun("resume", "--sink", "absent")
			absent().awaitEqual(c.primary)
			d.CatchUp(c.primary, patience)
			c.failBack(purge)
			d.awaitSource(c.replica)
			d.insert(c.replica, 2)
			d.awaitEqual(c.replica)
			absent().awaitEqual(c.replica)
			d.expectHistoryKept()
			d.expectNoDrift()
			if text, _ := os.ReadFile(d.out); strings.Contains(string(text), `"id":1000,`) {
				t.Errorf("a change from before the start was published:\n%s", text)
			}
		})
	}
}

// I3: whenever the primary uses a forgiven GTID for a row, that row is published.
func TestReusedGTIDsArePublished(t *testing.T) {
	c := newCluster(t)
	c.replica.Exec("FLUSH PRIVILEGES")
	d := c.deploy()
	c.write(d)
	c.errant(d, "FLUSH PRIVILEGES", "FLUSH PRIVILEGES", "FLUSH PRIVILEGES", "FLUSH PRIVILEGES")
	unread, before, empty, after, stopped := c.errantGTID(1), c.errantGTID(2), c.errantGTID(5), c.errantGTID(3), c.errantGTID(4)
	runAs(c.primary, unread, "INSERT INTO shop.items (id, net, state) VALUES (1001, 1, 'idle')")
	runAs(c.primary, before, "INSERT INTO shop.items (id, net, state) VALUES (1002, 1, 'idle')")
	runAs(c.primary, empty, "BEGIN", "COMMIT")
	c.replica.Kill()
	c.expectMove(d)
	runAs(c.primary, after, "INSERT INTO shop.items (id, net, state) VALUES (1003, 1, 'idle')")
	d.awaitEqual(c.primary)
	d.Stop()
	runAs(c.primary, stopped, "INSERT INTO shop.items (id, net, state) VALUES (1004, 1, 'idle')")
	d.start()
	d.awaitEqual(c.primary)
}

// I3, I15: the first server has been rebuilt, and gives its GTIDs to other changes.
func TestRebuiltReplicaReusesItsGTIDs(t *testing.T) {
	testenv.FullOnly(t)
	c := newCluster(t)
	published, purged := c.deploy(), c.deploy()
	c.errant(published, "FLUSH PRIVILEGES")
	c.errant(purged)
	c.replica.Stop()
	c.expectMove(published)
	purged.awaitEqual(c.primary)
	published.Stop()
	purged.Stop()
	executed := c.primary.Query("SELECT @@gtid_executed")[0][0]
	c.failBack(false)
	c.replica.Exec("RESET MASTER")
	c.replica.Exec("SET GLOBAL gtid_purged = '" + executed + "'")
	published.insert(c.replica, 1)
	published.start()
	published.awaitEqual(c.replica)
	c.replica.PurgeBinlog()
	purged.start()
	purged.awaitError("the source has purged transactions that have not been read yet: " + c.errantGTID(1))
}

// I3: all else that a server lacks still stops the stream, and check says so.
func TestWhatIsNotForgiven(t *testing.T) {
	t.Parallel()
	for name, statements := range map[string]string{
		"row":        "INSERT INTO shop.items (id) VALUES (1000); FLUSH PRIVILEGES",
		"definition": "CREATE INDEX i ON shop.items (net)",
		"cascade":    "DELETE FROM shop.scratch",
		"as primary": "STOP SLAVE; SET GLOBAL read_only = OFF; FLUSH PRIVILEGES",
	} {
		t.Run(name, func(t *testing.T) {
			if name != "row" {
				testenv.FullOnly(t)
			}
			c := newCluster(t)
			if name == "cascade" {
				c.primary.Exec("INSERT INTO shop.scratch VALUES (7)")
				c.primary.Exec("ALTER TABLE shop.items ADD FOREIGN KEY (net) REFERENCES shop.scratch (id) ON DELETE CASCADE")
				awaitReplication(t, c.replica, c.primary)
			}
			d := c.deploy()
			c.write(d)
			c.errant(d, strings.Split(statements, "; ")...)
			d.Stop()
			d.checkStopped("would stop: the source lacks transactions")
			c.replica.Kill()
			d.start()
			d.awaitError("SOURCE_POSITION_LOST")
		})
	}
}

// I3: a server that was demoted while binlogmq was stopped did not write its backlog as a replica.
func TestBacklogOfAFormerPrimary(t *testing.T) {
	testenv.FullOnly(t)
	c := newCluster(t)
	former, next := c.primary, c.replica
	d := deployLimited(t, former.Addr, next.Addr)
	c.write(d)
	d.Stop()
	promote(next)
	former.Exec("FLUSH PRIVILEGES")
	replicate(former, next)
	d.checkStopped("would stop: the source lacks transactions")
	d.start()
	d.insert(next, 1)
	d.awaitEqual(next)
	former.Kill()
	d.awaitError("SOURCE_POSITION_LOST")
}

// I15: an errant transaction as the last one must not hide that the one before it differs.
func TestForgivingStillProvesThePosition(t *testing.T) {
	testenv.FullOnly(t)
	c := newCluster(t)
	const gtid = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1"
	read := c.deploy()
	runAs(c.replica, gtid, "INSERT INTO shop.items (id) VALUES (1000)")
	runAs(c.primary, gtid, "INSERT INTO shop.items (id) VALUES (2000)")
	c.errant(read, "FLUSH PRIVILEGES")
	unread := c.deploy()
	c.replica.Kill()
	for _, d := range []*deployment{read, unread} {
		d.awaitError("SOURCE_POSITION_LOST", "names a transaction")
	}
}

// I17: only a sink with a snapshot can have rows from before the first start.
func TestUnreadErrantRowsAreDrift(t *testing.T) {
	testenv.FullOnly(t)
	c := newCluster(t)
	c.replica.Exec("INSERT INTO shop.items (id, net, state) VALUES (1000, 1, 'idle')")
	d := c.deployment()
	plain := d.addSink("plain")
	d.start()
	d.awaitSource(c.replica)
	d.mustRun("snapshot", "start", "--sinks", "out")
	d.awaitEqual(c.replica)
	c.replica.Kill()
	d.awaitSource(c.primary)
	d.insert(c.primary, 1)
	plain().awaitEqual(c.primary)
	expect(t, d.fileDrift(), "own transactions")
	if drift := d.report().Destinations[0].Sinks[1].Notes().Drift; len(drift) > 0 {
		t.Errorf("the sink without a snapshot has drift: %v", drift)
	}
}

// I9, I12: the cursor does not grow. The stream leaves a replica that stops replicating, and waits for one that lags.
func TestManyErrantTransactions(t *testing.T) {
	testenv.FullOnly(t)
	c := newCluster(t)
	d := c.deploy()
	for i := range 5000 {
		c.replica.Exec(fmt.Sprintf("INSERT INTO shop.scratch VALUES (%d)", i))
		if i%50 == 0 {
			d.insert(c.primary, 1)
		}
	}
	c.write(d)
	c.errant(d, "FLUSH PRIVILEGES")
	c.replica.Exec("STOP SLAVE")
	d.insert(c.primary, 1)
	c.expectMove(d)
	d.Stop()
	d.checkStopped()
	expect(t, strings.Join(strings.Fields(d.mustRun("cursor", "export")), ""), c.errantGTID(1)+"-5001")
}

// check and a move agree about a second replica, which never gets the first one's transactions.
func TestSecondReplicaLacksErrantTransactions(t *testing.T) {
	testenv.FullOnly(t)
	c := newCluster(t)
	second := flavors["gtids"].start(t)
	replicate(second, c.primary)
	awaitReplication(t, second, c.primary)
	deploy := func() *deployment {
		d := newDeployment(t, c.replica.Addr, second.Addr)
		d.start()
		d.awaitSource(c.replica)
		return d
	}
	stops := deploy()
	c.errant(stops, "INSERT INTO shop.items (id) VALUES (1000)", "DELETE FROM shop.items")
	stops.check("would stop: the source lacks transactions")
	d := deploy()
	d.Stop()
	c.replica.Exec("FLUSH PRIVILEGES")
	d.checkStopped("to this server would work")
	d.start()
	second.Exec("STOP SLAVE")
	second.Exec("CHANGE MASTER TO MASTER_DELAY = 3600")
	second.Exec("START SLAVE")
	c.write(d)
	c.replica.Kill()
	d.awaitError("waiting for")
	second.Exec("STOP SLAVE")
	second.Exec("CHANGE MASTER TO MASTER_DELAY = 0")
	second.Exec("START SLAVE")
	d.insert(c.primary, 1)
	d.awaitSource(second)
	d.awaitEqual(c.primary)
}

// I3, I17: GTIDs that binlogmq has not read itself count as published, and an operator can continue without them.
func TestContinueWithoutErrantTransactions(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, origin := range []string{"cursor set", "upgrade"} {
		t.Run(origin, func(t *testing.T) {
			c := newCluster(t)
			d := c.deployment()
			if origin == "upgrade" {
				d.startRelease(release08)
			} else {
				d.start()
			}
			d.awaitSource(c.replica)
			c.write(d)
			c.errant(d, "FLUSH PRIVILEGES")
			d.Stop()
			d.checkStopped()
			if origin == "cursor set" {
				d.mustRun("cursor", "set", "--at", "latest", "--yes")
			}
			d.start()
			c.write(d)
			d.Stop()
			d.checkStopped("would stop")
			c.replica.Kill()
			d.insert(c.primary, 1)
			c.primary.Exec("ALTER TABLE shop.items ADD extra INT")
			d.insert(c.primary, 1)
			c.primary.Exec("ALTER TABLE shop.items DROP extra")
			d.start()
			d.awaitStop("SOURCE_POSITION_LOST", "--choice continue")
			d.mustRun("recover", "--choice", "continue", "--yes")
			c.expectMove(d)
			expect(t, d.fileDrift(), "lost_position")
		})
	}
}

// I12: MariaDB has deleted a domain that was read to its end. Neither a restart nor another server needs it.
func TestDeletedDomain(t *testing.T) {
	t.Parallel()
	for _, move := range []string{"new server ID", "from a replica"} {
		t.Run(move, func(t *testing.T) {
			if move == "from a replica" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			primary, replica := flavors["mariadb"].pair(t)
			read := primary
			if move == "from a replica" {
				read = replica
			}
			d := deploy(t, read.Addr)
			primary.Exec("SET gtid_domain_id = 11")
			d.insert(primary, 1)
			primary.Exec("SET gtid_domain_id = 0")
			d.awaitEqual(primary)
			awaitReplication(t, replica, primary)
			primary.PurgeBinlog()
			primary.Exec("FLUSH BINARY LOGS DELETE_DOMAIN_ID = (11)")
			d.insert(primary, 1)
			d.awaitEqual(primary)
			restart := func() {
				d.insert(primary, 1)
				primary.Exec("ALTER TABLE shop.items ADD extra INT")
				d.insert(primary, 1)
				primary.Exec("ALTER TABLE shop.items DROP extra")
				d.start()
				d.awaitEqual(primary)
				d.expectHistoryKept()
				d.Stop()
			}
			d.Stop()
			restart()
			if move == "from a replica" {
				d.config = strings.Replace(d.config, replica.Addr, primary.Addr, 1)
			} else {
				primary.Exec("SET GLOBAL server_id = 4242")
			}
			restart()
			restart()
		})
	}
}

// I3: a domain that no server has deleted must be on the new one.
func TestMissingDomainIsNotDeleted(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	primary, replica := flavors["mariadb"].pair(t)
	d := deploy(t, replica.Addr, primary.Addr)
	replica.Exec("SET gtid_domain_id = 11")
	d.insert(replica, 1)
	d.insert(primary, 1)
	process.Eventually(t, "both rows", patience, func() bool {
		rows, _ := d.published()
		return len(rows) == 2
	})
	replica.Kill()
	d.awaitError("SOURCE_POSITION_LOST")
}
