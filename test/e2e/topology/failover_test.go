//go:build integration

package topology

import (
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// expectOneWarningAfter fails unless the log has gained exactly one warning, and no error.
func (d *deployment) expectOneWarningAfter(earlier string) {
	d.t.Helper()
	added := strings.TrimPrefix(d.Log(), earlier)
	if strings.Count(added, "level=WARN") != 1 || strings.Contains(added, "level=ERROR") {
		d.t.Errorf("want one warning for the failover:\n%s", added)
	}
}

func TestCrashFailover(t *testing.T) {
	eachFlavor(t, "files", "gtids mariadb", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deploy(t, a.Addr, b.Addr)
		d.insert(a, 5)
		d.awaitEqual(a)
		d.check("a failover from " + a.Addr + " to this server would work")
		d.insert(a, 20)
		awaitReplication(t, b, a)
		before := d.Log()
		a.Kill()
		promote(b)
		d.insert(b, 5)
		d.awaitEqual(b)
		d.expectOneWarningAfter(before)

		// The old primary returns, stale and first in the list.
		a.Restart()
		a.Exec("SET GLOBAL read_only=ON")
		b.KillDumps()
		d.insert(b, 5)
		d.awaitEqual(b)
		d.Stop()
		d.insert(b, 5)
		d.start()
		d.awaitEqual(b)
	})
}

func TestSwitchoverAndBack(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deploy(t, a.Addr, b.Addr)
		d.insert(a, 20)
		before := d.Log()
		a.Exec("SET GLOBAL read_only=ON")
		awaitReplication(t, b, a)
		promote(b)
		replicate(a, b)
		a.Exec("STOP SLAVE") // it stays up, but gets nothing
		stop := d.write(b)
		d.awaitSource(b)
		stop()
		d.awaitEqual(b)
		d.expectOneWarningAfter(before)

		a.Exec("START SLAVE")
		b.Exec("SET GLOBAL read_only=ON")
		awaitReplication(t, a, b)
		promote(a)
		stop = d.write(a)
		d.awaitSource(a)
		stop()
		d.awaitEqual(a)
		if strings.Contains(d.Log(), "unclean shutdown") {
			t.Errorf("a switchover is logged as a shutdown:\n%s", d.Log())
		}
	})
}

// The sink has published more than its saved cursor shows, so only its topic can
// prevent duplicates.
func TestKillAndFailoverWithoutGTIDs(t *testing.T) {
	eachFlavor(t, "files", "", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		k := testenv.Kafka(t)
		topic := k.Topic(3)
		d := newDeployment(t, a.Addr, b.Addr)
		d.config = regexp.MustCompile(`file: \{ path.*?\}`).ReplaceAllString(d.config, fmt.Sprintf("topic: %s, kafka: { brokers: [%q] }", topic, k.Bootstrap[0]))
		d.config = "deployment: " + topic + strings.Replace(d.config, "meta: {", "meta: { save_interval: 1h,", 1)
		settle := func(db *testenv.Server) {
			d.Await("all rows", patience, func(r *admin.Report) bool {
				var messages [][]byte
				consume.Kafka(t, k.Bootstrap, topic, false, func(m workload.Message) { messages = append(messages, m.Value) })
				got, duplicates := rebuild(t, messages)
				if duplicates > 0 {
					t.Fatalf("%d rows are duplicated", duplicates)
				}
				return r.Healthy() && maps.Equal(got, selectAll(db))
			})
		}
		d.start()
		d.AwaitReady()
		d.insert(a, 1)
		settle(a)
		d.insert(a, 20)
		settle(a)
		d.Kill()
		d.insert(a, 5)
		awaitReplication(t, b, a)
		a.Kill()
		promote(b)
		d.insert(b, 5)
		d.start()
		settle(b)
		expect(t, d.Log(), "topic read for reconciliation")
	})
}

func TestFailoverThatLosesTransactions(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deploy(t, a.Addr, b.Addr)
		promote(b)
		d.insert(a, 3)
		d.awaitEqual(a)
		a.Kill()
		d.insert(b, 5)
		d.awaitError("SOURCE_POSITION_LOST", "lacks")
		d.recover(b)
	})
}

// Continuing after the match would skip the replica's own row.
func TestLocalWriteBeforeTheMatch(t *testing.T) {
	eachFlavor(t, "", "files", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deploy(t, a.Addr, b.Addr)
		b.Exec("INSERT INTO shop.items VALUES (1000, 1, 'idle')")
		d.insert(a, 3)
		d.awaitEqual(a)
		awaitReplication(t, b, a)
		d.check("would stop", "in a transaction that has not been read")
		a.Kill()
		promote(b)
		d.awaitError("SOURCE_POSITION_LOST", "in a transaction that has not been read")
		d.recover(b)
	})
}

func TestDivergedServers(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deploy(t, a.Addr, b.Addr)
		promote(b)
		d.insert(a, 3)
		d.awaitEqual(a)
		a.Exec("SET GLOBAL read_only=ON")
		stop := d.write(b)
		d.awaitError("SOURCE_DIVERGED", "recover --choice snapshot")
		d.awaitSource(a)
		stop()
		d.recover(b)
	})
}

func TestStalledReplica(t *testing.T) {
	eachFlavor(t, "mariadb", "files gtids", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deploy(t, b.Addr)
		d.insert(a, 3)
		d.awaitEqual(a)
		if b.MariaDB() {
			d.check("GRANT SLAVE MONITOR")
		} else {
			d.Await("the replica's delay", patience, func(*admin.Report) bool {
				_, served := d.Metrics()["binlogmq_source_replica_delay_seconds"]
				return served
			})
		}
		for _, thread := range testenv.ByTier([]string{""}, []string{"", "SQL_THREAD", "IO_THREAD"}) {
			b.Exec("STOP SLAVE " + thread)
			d.insert(a, 1)
			d.awaitError("SOURCE_REPLICATION_STOPPED")
			if stalled := d.Metrics()["binlogmq_source_stalled"]; stalled != 1 {
				t.Errorf("binlogmq_source_stalled is %v", stalled)
			}
			b.Exec("START SLAVE")
			d.awaitEqual(a)
		}
		expect(t, d.Log(), "changes do not reach the source", "changes reach the source again")

		b.Exec("STOP SLAVE")
		d.awaitError("SOURCE_REPLICATION_STOPPED")
		promote(b)
		d.insert(b, 1)
		d.awaitEqual(b)
	})
}

func TestFilteredReplica(t *testing.T) {
	eachFlavor(t, "", "gtids mariadb", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deploy(t, b.Addr)
		filter := func(pattern string) {
			b.Exec("STOP SLAVE")
			if b.MariaDB() {
				b.Exec("SET GLOBAL replicate_wild_ignore_table='" + pattern + "'")
			} else {
				b.Exec("CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE=('" + pattern + "')")
			}
			b.Exec("START SLAVE")
		}
		filter("shop.it%")
		d.awaitError("SOURCE_REPLICATION_FILTERED", "shop.items")
		d.check("SOURCE_REPLICATION_FILTERED")
		filter("other.%")
		d.insert(a, 1)
		d.awaitEqual(a)
	})
}

func TestStalledReplicaIsLeftForItsPrimary(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deploy(t, b.Addr, a.Addr)
		d.insert(a, 3)
		d.awaitEqual(a)
		b.Exec("STOP SLAVE SQL_THREAD")
		stop := d.write(a)
		d.awaitSource(a)
		stop()
		d.awaitEqual(a)
	})
}

func TestRollingSchemaChange(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		d := deploy(t, a.Addr, b.Addr)
		d.insert(a, 3)
		d.awaitEqual(a)
		awaitReplication(t, b, a)
		for _, statement := range []string{"SET sql_log_bin=0", "ALTER TABLE shop.items MODIFY state ENUM('broken','idle','busy')", "SET sql_log_bin=1"} {
			b.Exec(statement)
		}
		a.Kill()
		promote(b)
		b.Exec("INSERT INTO shop.items VALUES (1000, 1, 'idle'), (1001, 1, 'broken')")
		d.awaitEqual(b)
	})
}
