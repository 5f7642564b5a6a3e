//go:build integration

package topology

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const (
	waitsForCommits = "transactions are published after their commit"
	uncommittedRow  = "INSERT INTO items VALUES (1000, 1, 'idle')"
)

// lonePrimary returns a server without replicas, and a deployment whose account has only the connections that a stream needs.
func lonePrimary(t *testing.T, f flavor) (*testenv.Server, *deployment) {
	db := f.start(t)
	createTable(db)
	createAccount(db)
	db.Exec("ALTER USER limited WITH MAX_USER_CONNECTIONS 4")
	d := newDeployment(t, db.Addr)
	d.config = strings.Replace(d.config, "user: repl", "user: limited", 1)
	return db, d
}

// turnOnSemiSync changes the setting under a running reader.
func (d *deployment) turnOnSemiSync(db *testenv.Server) {
	d.t.Helper()
	before := strings.Count(d.Log(), waitsForCommits)
	db.SemiSync(true)
	d.Await("the new setting", patience, func(*admin.Report) bool { return strings.Count(d.Log(), waitsForCommits) > before })
}

// awaitCommitWait returns the status once it reports the wait, and checks that only committed rows are published.
func (d *deployment) awaitCommitWait(db *testenv.Server, committed map[string]string) (status admin.Destination) {
	d.t.Helper()
	d.Await("the report of the wait", patience, func(r *admin.Report) bool {
		status = r.Destinations[0]
		return status.CommitWait != "" && r.Healthy()
	})
	if got, _ := d.published(); !maps.Equal(got, committed) {
		d.t.Fatalf("published: %v, committed: %v", got, committed)
	}
	if db.GTIDs() || db.MariaDB() {
		if status.LagBytes != 0 || status.LagSeconds != 0 {
			d.t.Errorf("uncommitted transactions count as lag: %d bytes, %v s", status.LagBytes, status.LagSeconds)
		}
	} else if status.LagBytes == 0 {
		d.t.Error("without GTIDs, a committed transaction may be undelivered, but there is no lag")
	}
	return status
}

// runOnce runs the stopped deployment until it is up to date.
func (d *deployment) runOnce() {
	d.t.Helper()
	path := filepath.Join(d.t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte(d.config), 0o600); err != nil {
		d.t.Fatal(err)
	}
	process.Command(d.t, "run", "--once", "-c", path).Expect(0)
}

func TestHangingCommit(t *testing.T) {
	eachFlavor(t, "gtids", "mariadb files", func(t *testing.T, f flavor) {
		db, d := lonePrimary(t, f)
		d.start()
		d.AwaitReady()
		d.insert(db, 2)
		d.CatchUp(db, patience)
		d.turnOnSemiSync(db)
		position := d.report().Destinations[0].Position
		release := hang(t, db, uncommittedRow)
		status := d.awaitCommitWait(db, selectAll(db))
		if status.Position != position {
			t.Errorf("the position has moved from %s to %s", position, status.Position)
		}
		text, _ := d.command("status")
		expect(t, strings.Join(strings.Fields(text), " "), "has not committed", "none is connected")
		expect(t, d.Log(), "the source has not committed the next transaction")
		if out, err := d.command("reload"); err != nil {
			t.Fatalf("reload: %v\n%s", err, out)
		}
		d.expectUndisturbed()

		// Committed transactions of a backlog are delivered, although a later one hangs.
		d.Stop()
		release()
		d.insert(db, 2)
		db.SemiSync(true)
		release = hang(t, db, "INSERT INTO items VALUES (1001, 1, 'idle')")
		d.runOnce()
		if got, _ := d.published(); !maps.Equal(got, selectAll(db)) {
			t.Fatalf("published: %v, committed: %v", got, selectAll(db))
		}
		d.start()
		d.awaitSource(db)
		release()
		d.awaitEqual(db)
	})
}

// Neither the schema history nor the cursor learns of a transaction that a sink would not see anyway.
func TestKindsOfHangingCommits(t *testing.T) {
	eachFlavor(t, "", "gtids files mariadb", func(t *testing.T, f flavor) {
		for name, statement := range map[string]string{
			"DDL":          "ALTER TABLE items COMMENT 'later'",
			"not captured": "INSERT INTO other.blobs VALUES ('')",
			"large":        "INSERT INTO other.blobs SELECT REPEAT('x', 20 << 20) FROM items",
			"rotation":     "INSERT INTO other.blobs VALUES (REPEAT('x', 5000))",
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				db, d := lonePrimary(t, f)
				db.Exec("CREATE DATABASE other")
				db.Exec("CREATE TABLE other.blobs (v LONGBLOB)")
				if name == "rotation" {
					db.Exec("FLUSH BINARY LOGS")
					db.Exec("SET GLOBAL max_binlog_size=4096")
				}
				d.start()
				d.AwaitReady()
				d.insert(db, 3)
				d.CatchUp(db, patience)
				d.turnOnSemiSync(db)
				before, committed := d.report().Destinations[0], selectAll(db)
				release := hang(t, db, statement)
				var during admin.Destination
				d.Await("the report of the wait", patience, func(r *admin.Report) bool {
					during = r.Destinations[0]
					return during.CommitWait != ""
				})
				if got, _ := d.published(); during.Position != before.Position || during.Events != before.Events || !maps.Equal(got, committed) {
					t.Errorf("the reader went from %s to %s, and published %v", before.Position, during.Position, got)
				}
				release()
				d.insert(db, 1)
				d.awaitEqual(db)
				d.expectUndisturbed()
			})
		}
	})
}

// A first start at the binlog's end begins before the transactions that hang.
func TestStartDuringHangingCommit(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		db, d := lonePrimary(t, f)
		db.Exec("INSERT INTO shop.items VALUES (900, 1, 'idle')")
		db.SemiSync(true)
		release := hang(t, db, uncommittedRow)
		d.start()
		d.AwaitReady()
		d.awaitCommitWait(db, map[string]string{})
		release()
		db.Exec("DELETE FROM shop.items WHERE id = 900")
		d.CatchUp(db, patience)
		d.awaitEqual(db)
		if text, _ := os.ReadFile(d.out); strings.Count(string(text), `"id":900`) != 1 {
			t.Errorf("the start was too early:\n%s", text)
		}
	})
}

// A restarted MySQL commits what was waiting. The reader must read that again, and not trust what it has received.
func TestRestartDuringHangingCommit(t *testing.T) {
	eachFlavor(t, "", "gtids files mariadb", func(t *testing.T, f flavor) {
		db, d := lonePrimary(t, f)
		if db.GTIDs() && !db.MariaDB() { // shorter than a question about commits
			db.Exec("SET GLOBAL max_execution_time=900")
		}
		d.start()
		d.AwaitReady()
		d.turnOnSemiSync(db)
		hang(t, db, uncommittedRow)
		d.awaitCommitWait(db, map[string]string{})
		db.Kill()
		d.Await("the lost connection", patience, func(r *admin.Report) bool {
			return !r.Destinations[0].Connected && r.Destinations[0].CommitWait == ""
		})
		db.Restart(f.options...)
		d.insert(db, 1)
		d.awaitEqual(db)
	})
}

// A start on a server whose binlog is locked says why it must wait, and leaves at most one statement there.
func TestStartWhileTheBinlogIsLocked(t *testing.T) {
	eachFlavor(t, "", "gtids files mariadb", func(t *testing.T, f flavor) {
		db, d := lonePrimary(t, f)
		db.Exec("ALTER USER limited WITH MAX_USER_CONNECTIONS 8")
		d.start()
		d.AwaitReady()
		d.Kill()
		db.SemiSync(true)
		release := hang(t, db, uncommittedRow, "INSERT INTO items VALUES (1001, 1, 'idle')", "FLUSH BINARY LOGS")
		d.start()
		d.awaitError("SOURCE_COMMIT_PENDING", "its binlog is locked")
		out, _ := d.command("check")
		if expect(t, out, "SOURCE_COMMIT_PENDING"); strings.Contains(out, "SOURCE_UNREACHABLE") {
			t.Errorf("check blames the network:\n%s", out)
		}
		if blocked := db.Query("SELECT INFO FROM information_schema.PROCESSLIST WHERE USER='limited' AND INFO LIKE 'SHOW %' AND TIME > 1"); len(blocked) > 1 {
			t.Errorf("statements pile up: %v", blocked)
		}
		release()
		d.awaitEqual(db)
	})
}

// A blocked applier counts as a pending transaction, which can hide only the last commit.
func TestBlockedApplierHoldsBackNoBacklog(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	const backlog = 200 // at one transaction a second, it would outlast the test's patience
	primary, replica := flavors["files"].pair(t)
	primary.Exec("CREATE DATABASE other")
	primary.Exec("CREATE TABLE other.t (id INT PRIMARY KEY)")
	replica.SemiSync(true)
	replica.Exec("SET GLOBAL rpl_semi_sync_master_timeout=1")
	awaitReplication(t, replica, primary)
	auto, always := deploy(t, replica.Addr), newDeployment(t, replica.Addr)
	always.config = strings.Replace(always.config, "heartbeat: 1s", "heartbeat: 1s, wait_for_commit: always", 1)
	always.start()
	always.AwaitReady()
	auto.Stop()
	always.Stop()
	auto.insert(primary, backlog)
	awaitReplication(t, replica, primary)
	replica.Exec("FLUSH TABLES WITH READ LOCK")
	primary.Exec("INSERT INTO other.t VALUES (1)")
	for replica.Query("SHOW STATUS LIKE 'Ongoing_anonymous_transaction_count'")[0][1] == "0" {
		time.Sleep(10 * time.Millisecond)
	}
	auto.start()
	always.start()
	auto.awaitEqual(primary)
	always.Await("all but the last row", patience, func(*admin.Report) bool {
		rows, _ := always.published()
		return len(rows) == backlog-1
	})
	replica.Exec("UNLOCK TABLES")
	always.awaitEqual(primary)
}

// Each server has the settings of a semi-synchronous primary, as one does that is ready for promotion.
func TestCheckPromisesNoLossOnlyForThePrimary(t *testing.T) {
	eachFlavor(t, "mariadb", "gtids", func(t *testing.T, f flavor) {
		const promise = "a failover loses none"
		primary, replica := f.pair(t)
		primary.SemiSync(true)
		replica.SemiSync(true)
		check := func(promises int, text string, addresses ...string) {
			t.Helper()
			path := filepath.Join(t.TempDir(), "config.yaml")
			if err := os.WriteFile(path, []byte(newDeployment(t, addresses...).config), 0o600); err != nil {
				t.Fatal(err)
			}
			out := strings.Join(strings.Fields(process.Command(t, "check", "--verbose", "-c", path).Expect(0)), " ")
			expect(t, out, text)
			if got := strings.Count(out, promise); got != promises {
				t.Errorf("%d promises, want %d:\n%s", got, promises, out)
			}
		}
		check(1, "the server is a replica", primary.Addr, replica.Addr)
		check(0, "reads "+replica.Addr+" instead of this primary", replica.Addr, primary.Addr)
		if primary.MariaDB() {
			check(1, "a waiting session is killed", primary.Addr)
		}
		primary.Exec("SET GLOBAL rpl_semi_sync_master_wait_no_slave=OFF")
		check(0, "rpl_semi_sync_master_wait_no_slave is OFF", primary.Addr)
	})
}

func TestCheckExplainsCommits(t *testing.T) {
	t.Parallel()
	db, d := lonePrimary(t, flavors["files"])
	base := d.config
	check := func(mode string, code int, texts ...string) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "config.yaml")
		d.config = strings.Replace(base, "heartbeat: 1s", "wait_for_commit: "+mode, 1)
		if err := os.WriteFile(path, []byte(d.config), 0o600); err != nil {
			t.Fatal(err)
		}
		out := process.Command(t, "check", "--verbose", "-c", path).Expect(code)
		expect(t, strings.Join(strings.Fields(out), " "), texts...)
	}
	check("auto", 0, "with asynchronous replication a failover can lose")
	db.SemiSync(true)
	check("auto", 0, "a failover loses none", "1h0m0s")
	check("never", 0, "wait_for_commit is never")
	db.Exec("SET GLOBAL rpl_semi_sync_master_wait_point=AFTER_COMMIT")
	check("auto", 0, "is not AFTER_SYNC")

	db.SemiSync(true)
	db.Exec("SET GLOBAL binlog_order_commits=OFF")
	check("always", 1, "SOURCE_COMMITS_HIDDEN")
	d.start()
	d.awaitError("SOURCE_COMMITS_HIDDEN")
	d.Kill()
	check("auto", 0, "binlog_order_commits and GTIDs are off: transactions are published before they have committed")
	d.start()
	d.AwaitReady()
	defer hang(t, db, uncommittedRow)()
	d.Await("the uncommitted row", patience, func(*admin.Report) bool {
		got, _ := d.published()
		return len(got) == 1
	})
}
