//go:build integration

package topology

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	mysqlclient "github.com/go-mysql-org/go-mysql/client"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// deployStrict lets on_lost_position skip changes, so that a false loss shows.
func deployStrict(t *testing.T, addresses ...string) *deployment {
	d := newDeployment(t, addresses...)
	d.config = strings.Replace(d.config, "    tables:", "    on_lost_position: latest\n    tables:", 1)
	d.start()
	d.AwaitReady()
	return d
}

const appliedLoss = "applying on_lost_position"

// awaitLossless writes to primary until the stream comes from read, and then expects every row once.
func (d *deployment) awaitLossless(primary, read *testenv.Server) {
	d.t.Helper()
	stop := d.write(primary)
	d.Await("the stream from "+read.Addr, patience, func(r *admin.Report) bool {
		d.rejectLoss()
		return r.Destinations[0].Source == read.Addr && r.Ready()
	})
	stop()
	d.awaitEqual(primary)
	d.rejectLoss()
}

// checkStopped first restores the config file, which a stop removes.
func (d *deployment) checkStopped(texts ...string) {
	d.t.Helper()
	if err := os.MkdirAll(filepath.Dir(d.ConfigFile()), 0o700); err != nil {
		d.t.Fatal(err)
	}
	d.WriteConfig(d.config)
	d.check(texts...)
}

func (d *deployment) rejectLoss() {
	d.t.Helper()
	if strings.Contains(d.Log(), appliedLoss) {
		d.t.Fatal("the position was reported as lost")
	}
}

// discardBinlog leaves a replica as a backup or a clone does: with all rows, and an empty binlog.
func discardBinlog(t *testing.T, replica, primary *testenv.Server) {
	awaitReplication(t, replica, primary)
	replica.Exec("STOP SLAVE")
	executed := ""
	if !replica.MariaDB() {
		executed = replica.Query("SELECT @@gtid_executed")[0][0]
	}
	replica.Exec("RESET MASTER")
	if executed != "" {
		replica.Exec("SET GLOBAL gtid_purged='" + executed + "'")
	}
	replica.Exec("START SLAVE")
}

func purgeBinlog(db *testenv.Server) {
	db.Exec("FLUSH BINARY LOGS")
	file, _ := db.LogEnd()
	// MariaDB keeps a file until its checkpoint, and any server while a dump reads it.
	for deadline := time.Now().Add(patience); len(db.Query("SHOW BINARY LOGS")) > 1 && time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		db.Exec("PURGE BINARY LOGS TO '" + file + "'")
	}
}

// A cursor can be after an uncommitted transaction, with wait_for_commit: never and after an upgrade.
func TestCommitThatAwaitsSemiSync(t *testing.T) {
	eachFlavor(t, "", "gtids files mariadb", func(t *testing.T, f flavor) {
		db := f.start(t)
		createTable(db)
		d := newDeployment(t, db.Addr)
		d.config = strings.NewReplacer("    tables:", "    on_lost_position: latest\n    tables:", "heartbeat: 1s", "wait_for_commit: never").Replace(d.config)
		d.start()
		d.AwaitReady()
		if !db.MariaDB() {
			db.Exec("INSTALL PLUGIN rpl_semi_sync_master SONAME 'semisync_master.so'")
		}
		db.Exec("SET GLOBAL rpl_semi_sync_master_timeout=3600000, GLOBAL rpl_semi_sync_master_enabled=ON")
		conn, err := mysqlclient.Connect(db.Addr, "root", "", "shop")
		if err != nil {
			t.Fatal(err)
		}
		committed := make(chan error, 1)
		go func() {
			defer conn.Close()
			_, err := conn.Execute("INSERT INTO items VALUES (1000, 1, 'idle')")
			committed <- err
		}()
		d.Await("the row", patience, func(*admin.Report) bool {
			got, _ := d.published()
			return len(got) == 1
		})
		if db.GTIDs() && !db.MariaDB() { // a transaction from another server is in progress too
			if _, err := db.Connect("shop").Execute("SET gtid_next='12345678-aaaa-4aaa-8aaa-aaaaaaaaaaaa:1'"); err != nil {
				t.Fatal(err)
			}
		}
		db.KillDumps()
		d.Await("the reconnect", patience, func(*admin.Report) bool { return strings.Count(d.Log(), "reading the source") > 1 })
		d.rejectLoss()
		d.Stop()
		d.config = strings.Replace(d.config, "wait_for_commit: never", "wait_for_commit: auto", 1)
		d.checkStopped("can resume", " 0 errors")
		d.start()
		d.awaitSource(db)
		if len(committed) > 0 {
			t.Fatal("the commit did not wait")
		}
		db.Exec("SET GLOBAL rpl_semi_sync_master_enabled=OFF")
		if err := <-committed; err != nil {
			t.Fatal(err)
		}
		d.awaitLossless(db, db)
	})
}

// filteredPair returns a primary, and a replica that ignores a table which housekeep writes.
func filteredPair(t *testing.T, f flavor) (a, b *testenv.Server, housekeep func()) {
	a, b = flavor{f.kind, append(slices.Clone(f.options), "--replicate-ignore-table=ops.scratch")}.pair(t)
	a.Exec("CREATE DATABASE ops")
	a.Exec("CREATE TABLE ops.scratch (n INT)")
	a.Exec("CREATE TABLE ops.heartbeat (n INT)")
	return a, b, func() {
		a.Exec("INSERT INTO ops.scratch VALUES (1)")
		a.Exec("TRUNCATE ops.scratch")
		a.Exec("INSERT INTO ops.scratch VALUES (2)")
	}
}

func TestFailoverAfterFilteredTransactions(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		for _, when := range []string{"running", "backlog", "nothing read"} {
			t.Run(when, func(t *testing.T) {
				a, b, housekeep := filteredPair(t, f)
				housekeep()
				d := deployStrict(t, a.Addr, b.Addr)
				if when != "nothing read" {
					d.insert(a, 3)
					if when == "backlog" { // the last captured change is no longer in the replica's binlog
						awaitReplication(t, b, a)
						purgeBinlog(b)
						a.Exec("INSERT INTO ops.heartbeat VALUES (1)")
					}
					housekeep()
					d.CatchUp(a, patience)
				}
				d.check("to this server would work")
				if when == "backlog" {
					d.Stop()
					d.insert(a, 3)
					housekeep()
				}
				awaitReplication(t, b, a)
				a.Kill()
				promote(b)
				if when == "backlog" {
					d.start()
				}
				d.awaitLossless(b, b)
			})
		}
	})
}

func TestFilteredTransactionsHideNoLoss(t *testing.T) {
	eachFlavor(t, "", "files", func(t *testing.T, f flavor) {
		for name, lost := range map[string]string{"rows": "DELETE FROM shop.items", "statement": "TRUNCATE shop.items"} {
			t.Run(name, func(t *testing.T) {
				a, b, housekeep := filteredPair(t, f)
				d := deploy(t, a.Addr, b.Addr)
				d.insert(a, 3)
				awaitReplication(t, b, a)
				promote(b)
				a.Exec(lost)
				housekeep()
				d.CatchUp(a, patience)
				a.Kill()
				d.awaitError("SOURCE_POSITION_LOST", "lacks")
			})
		}
	})
}

func TestReclonedMember(t *testing.T) {
	t.Parallel()
	group := testenv.NewGroup(t)
	primary, member := group[0], group[1]
	createTable(primary)
	d := deployStrict(t, member.Addr, group[2].Addr, primary.Addr)
	d.insert(primary, 3)
	d.awaitEqual(primary)
	d.Stop()
	member.Exec("STOP GROUP_REPLICATION")
	d.insert(primary, 20)
	member.Exec("SET GLOBAL super_read_only=OFF, GLOBAL clone_valid_donor_list='" + primary.Addr + "'")
	clone := client(member, "mysql", "-e", "CLONE INSTANCE FROM root@'"+strings.Replace(primary.Addr, ":", "':", 1)+" IDENTIFIED BY ''")
	out, _ := clone.CombinedOutput()
	expect(t, string(out), "Restart server failed") // it has no supervisor
	member.Restart()
	member.JoinGroup()
	d.checkStopped("can resume", " 0 errors")
	d.start()
	d.awaitLossless(primary, group[2])
}

// The replica is rebuilt while binlogmq waits to reconnect, and the primary is unreachable at first.
func TestRebuiltReplica(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deployStrict(t, b.Addr, a.Addr)
		d.insert(a, 3)
		d.awaitEqual(a)
		d.Signal(syscall.SIGSTOP)
		b.KillDumps()
		d.insert(a, 5)
		discardBinlog(t, b, a)
		a.Stop()
		d.Signal(syscall.SIGCONT)
		d.awaitError("waiting for "+a.Addr, "SOURCE_UNREACHABLE")
		a.Restart()
		d.awaitLossless(a, a)
	})
}

func TestFailoverToAFreshReplica(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		a, fresh, old := f.start(t), f.start(t), f.start(t)
		replicate(fresh, a)
		replicate(old, a)
		createTable(a)
		d := deployStrict(t, a.Addr, fresh.Addr, old.Addr)
		d.insert(a, 3)
		d.awaitEqual(a)
		d.Stop()
		d.insert(a, 5)
		discardBinlog(t, fresh, a)
		d.insert(a, 2)
		awaitReplication(t, fresh, a)
		awaitReplication(t, old, a)
		a.Kill()
		d.checkStopped("can resume")
		old.Stop()
		promote(fresh)
		d.start()
		d.awaitError("which may have the position")
		old.Restart()
		promote(old)
		d.awaitLossless(old, old)
	})
}

func TestPurgeOnListedServers(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deployStrict(t, a.Addr, b.Addr)
		d.insert(a, 3)
		d.awaitEqual(a)
		missPurged := func(servers ...*testenv.Server) {
			d.Stop()
			d.insert(a, 3)
			awaitReplication(t, b, a)
			for _, db := range servers {
				purgeBinlog(db)
			}
			d.start()
		}
		missPurged(a)
		d.awaitLossless(a, b)
		missPurged(a, b)
		d.Await("the loss", patience, func(*admin.Report) bool { return strings.Contains(d.Log(), appliedLoss) })
	})
}

// Another sink keeps the stream going, so all must move for the one that returns.
func TestPausedSinkFindsItsBacklogElsewhere(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deployStrict(t, a.Addr, b.Addr)
		d.Stop()
		d.config += fmt.Sprintf("      - { name: other, codec: maxwell, file: { path: %q, values_only: true } }\n", d.out+".other")
		d.start()
		d.insert(a, 3)
		d.awaitEqual(a)
		control := func(verb string) {
			if out, err := d.command(verb, "--sink", "out"); err != nil {
				t.Fatalf("%s: %v\n%s", verb, err, out)
			}
		}
		control("pause")
		d.insert(a, 3)
		purgeBinlog(a)
		d.insert(a, 1)
		d.Await("the other sink", patience, func(*admin.Report) bool {
			text, _ := os.ReadFile(d.out + ".other")
			return bytes.Contains(text, fmt.Appendf(nil, `"id":%d`, d.rows))
		})
		d.Stop() // the ring still has the backlog
		d.start()
		d.Await("the stream", patience, func(r *admin.Report) bool { return r.Destinations[0].Source == a.Addr })
		control("resume")
		d.awaitLossless(a, b)
	})
}

func TestListedReplicaHidesNoLoadedDump(t *testing.T) {
	eachFlavor(t, "", "gtids", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deploy(t, a.Addr, b.Addr)
		a.Exec("SET GLOBAL gtid_purged='+aaaaaaaa-aaaa-4aaa-8aaa-aaaaaaaaaaaa:1'")
		d.awaitError("SOURCE_UNLOGGED_TRANSACTIONS")
	})
}

func TestFailoverBeforeTheFirstGTID(t *testing.T) {
	eachFlavor(t, "", "gtids mariadb", func(t *testing.T, f flavor) {
		for _, when := range []string{"running", "backlog", "killed", "purged"} {
			t.Run(when, func(t *testing.T) {
				a, b := f.start(t), f.start(t)
				for _, db := range []*testenv.Server{a, b} {
					createTable(db)
					db.Exec("RESET MASTER")
				}
				replicate(b, a)
				k := testenv.Kafka(t)
				d := &busyDeployment{deployment: newDeployment(t, a.Addr, b.Addr), brokers: k.Bootstrap, topic: k.Topic(1), quiet: func() {}}
				d.config = regexp.MustCompile(`file: \{ path.*?\}`).ReplaceAllString(d.config, fmt.Sprintf("topic: %s, kafka: { brokers: [%q] }", d.topic, k.Bootstrap[0]))
				d.config = "deployment: " + d.topic + strings.Replace(d.config, "meta: {", "meta: { save_interval: 1h,", 1)
				d.start()
				d.AwaitReady()
				switch when {
				case "killed":
					d.insert(a, 3)
					d.finish(a)
					d.Kill()
				case "backlog", "purged":
					d.Stop()
					d.insert(a, 3)
				}
				awaitReplication(t, b, a)
				if when == "purged" {
					discardBinlog(t, b, a)
				}
				a.Kill()
				promote(b)
				d.insert(b, 3)
				if when != "running" {
					d.start()
				}
				if when == "purged" {
					d.awaitError("lacks its first transactions")
					return
				}
				d.finish(b)
			})
		}
	})
}

func TestGTIDsEnabledWithABacklog(t *testing.T) {
	eachFlavor(t, "", "files", func(t *testing.T, f flavor) {
		db := f.start(t)
		createTable(db)
		d := deployStrict(t, db.Addr)
		d.check("let all its sinks catch up")
		d.Stop()
		d.insert(db, 3)
		for _, setting := range []string{"enforce_gtid_consistency=ON", "gtid_mode=OFF_PERMISSIVE", "gtid_mode=ON_PERMISSIVE", "gtid_mode=ON"} {
			db.Exec("SET GLOBAL " + setting)
		}
		const fix = "SET GLOBAL gtid_mode=ON_PERMISSIVE"
		d.checkStopped("SOURCE_GTID_MODE_CHANGED", fix)
		d.start()
		d.awaitError("SOURCE_GTID_MODE_CHANGED", "fix: "+fix, "--choice retry")
		if strings.Contains(d.Log(), "--choice snapshot") {
			t.Error("the log recommends skipping the backlog")
		}
		db.Exec(fix)
		if out, err := d.command("recover", "--choice", "retry", "--yes"); err != nil {
			t.Fatalf("recover: %v\n%s", err, out)
		}
		d.awaitLossless(db, db)
	})
}
