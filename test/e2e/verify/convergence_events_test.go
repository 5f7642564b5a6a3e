//go:build integration

package verify

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// event is a step of a machine. It drifts if it changes rows without row events, or loses some.
type event struct {
	name   string
	drifts bool
	apply  func(*machine)
}

var events = []event{
	{"snapshot", false, func(m *machine) { m.control("snapshot start") }},
	{"rewind", false, (*machine).rewind},
	{"kill", false, func(m *machine) { m.child.Kill(); m.write(); m.restart() }},
	{"restart", false, func(m *machine) { m.child.Stop(); m.write(); m.restart() }},
	{"pause", false, func(m *machine) { m.control("pause --sink " + m.anySink()); m.write(); m.control("resume") }},
	{"deleted index", false, (*machine).deleteTempFiles},
	{"column migration", true, (*machine).migrateColumns},
	{"value migration", true, (*machine).migrateValues},
	{"lost grant", true, (*machine).loseGrant},
	{"restart during a large cascade", true, (*machine).restartDuringCascade},
	{"key migration", true, (*machine).migrateKey},
	{"key dropped or added", true, (*machine).toggleKey},
	{"cascade", true, (*machine).cascade},
	{"truncate", true, func(m *machine) { m.exec("TRUNCATE " + m.pick(leafTables...)) }},
	{"unlogged", true, (*machine).writeUnlogged},
	{"oversized rows", true, (*machine).addOversizedRows},
	{"purge", true, func(m *machine) { m.loseBinlog(m.purge) }},
	{"failover or restore", true, (*machine).failOverOrRestore},
	{"lost state", true, (*machine).loseState},
	{"added partitions", true, (*machine).addPartitions},
	{"deleted topic", true, (*machine).deleteTopic},
	{"other delivery", true, (*machine).switchDelivery},
}

func (m *machine) anyID(format string) string { return fmt.Sprintf(format, 1+m.random.IntN(20)) }
func (m *machine) anySink() string            { return m.pick("k", "p") }
func (m *machine) pick(all ...string) string  { return all[m.random.IntN(len(all))] }

// write makes logged changes that cause no cascade.
func (m *machine) write() {
	statements := []string{"BEGIN"}
	for range 1 + m.random.IntN(30) {
		table, leaf, id, parent := m.pick(machineTables...), m.pick(leafTables...), m.anyID("%d"), m.pick("NULL", m.anyID("%d"))
		statements = append(statements, m.pick(
			fmt.Sprintf("INSERT IGNORE INTO %s (%s, parent) VALUES (%s, %s)", table, m.idOf(table), id, parent),
			fmt.Sprintf("UPDATE IGNORE %s SET v=v+1, other=%s WHERE %s=%s", table, parent, m.idOf(table), id),
			fmt.Sprintf("UPDATE IGNORE %s SET %s=%s WHERE %[2]s=%[4]s", leaf, m.idOf(leaf), m.anyID("%d"), id),
			fmt.Sprintf("DELETE FROM %s WHERE %s=%s", leaf, m.idOf(leaf), id)))
	}
	m.exec(append(statements, m.pick("COMMIT", "COMMIT", "COMMIT", "ROLLBACK"))...)
}

func (m *machine) idOf(table string) string {
	if table == "migrated" {
		return m.migratedID
	}
	return "id"
}

// cascade puts the parents back, so that the tables do not run empty.
func (m *machine) cascade() {
	m.exec(m.anyID("DELETE FROM customer WHERE id=%d"), m.anyID("UPDATE IGNORE customer SET id=id+20 WHERE id=%d"), m.anyID("DELETE FROM staff WHERE id=%d"),
		"INSERT IGNORE INTO customer (id) SELECT n FROM "+numbers(20), "INSERT IGNORE INTO staff (id) SELECT n FROM "+numbers(20))
}

func (m *machine) writeUnlogged() {
	m.needsAudit = true
	m.unlogged(m.anyID("DELETE FROM "+m.pick(leafTables...)+" WHERE parent=%d"), m.anyID("UPDATE rental SET v=v+1, other=NULL WHERE parent=%d"),
		m.anyID("INSERT IGNORE INTO payment (id) VALUES (%d)"))
}

// addOversizedRows uses IDs that write leaves alone, because a logged change of such a
// row rightly stops a sink.
func (m *machine) addOversizedRows() {
	m.needsAudit = true
	m.unlogged("INSERT IGNORE INTO document (id, parent, other, body) SELECT n + " + m.anyID("100 * %d") + ", n, n, " + noise + " FROM " + numbers(20))
}

func (m *machine) deleteTempFiles() {
	entries, err := os.ReadDir(m.temp)
	if err != nil {
		m.t.Fatal(err)
	}
	for _, entry := range entries {
		_ = os.RemoveAll(m.temp + "/" + entry.Name()) // it fails if the process adds a file meanwhile
	}
}

func (m *machine) loseState() {
	m.lostBinlog = true
	m.child.Kill()
	m.write()
	m.cascade()
	m.meta = fmt.Sprintf("file: {directory: %q}", m.t.TempDir())
	m.launch()
	m.child.Await("the stop", patience, func(r *admin.Report) bool { return r.Destinations[0].Error != "" })
	m.control("recover --choice snapshot --yes")
	m.child.AwaitReady()
	m.catchUp(2)
	m.setMark()
}

// addPartitions restarts the process, after which the mirror must still keep its rows where they are.
func (m *machine) addPartitions() {
	added, err := testenv.Kafka(m.t).Admin().CreatePartitions(m.t.Context(), 1, m.topic("k", m.pick(machineTables...)))
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Log(added) // the topic may have been deleted
	m.catchUp(2)
	m.child.Stop()
	m.write()
	m.restart()
}

func (m *machine) deleteTopic() {
	table := m.pick(machineTables...)
	deleted, err := testenv.Kafka(m.t).Admin().DeleteTopics(m.t.Context(), m.topic("k", table))
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Log(deleted)
	if m.hasPulsarTopic(table) {
		testenv.Pulsar(m.t).Admin(http.MethodDelete, m.topic("p", table)+"?force=true", "")
	}
}

func (m *machine) switchDelivery() {
	m.catchUp(2)
	m.child.Stop()
	m.delivery = map[string]string{"sequenced": "transactional", "transactional": "sequenced"}[m.delivery]
	m.restart()
}

func (m *machine) setMark() {
	m.mark = m.mysql.Query("SELECT REPLACE(@@gtid_executed, '\\n', '')")[0][0]
}

func (m *machine) rewind() {
	m.catchUp(2)
	m.control("sink rewind --yes --sink " + m.anySink() + " --at gtid:" + m.mark)
	m.write()
	m.setMark()
	m.child.Await("the rewind", patience, func(r *admin.Report) bool {
		return !slices.ContainsFunc(r.Destinations[0].Sinks, func(s admin.Sink) bool { return s.State != "running" })
	})
}

// alter keeps rewinds from crossing a migration, before which the definitions are unknown.
func (m *machine) alter(table string, changes ...string) {
	for _, change := range changes {
		m.t.Log(table, change)
		m.exec("ALTER TABLE " + table + " " + change)
	}
	m.setMark()
}

func (m *machine) migrateColumns() {
	m.migrations++
	table, column := m.pick(machineTables...), fmt.Sprint("c", m.migrations)
	m.alter(table, "ADD "+column+" INT NOT NULL DEFAULT 7 AFTER parent")
	m.write()
	m.alter(table, m.pick("DROP "+column, "RENAME COLUMN "+column+" TO renamed_"+column, "MODIFY "+column+" VARCHAR(9)",
		"DROP "+column+", ADD "+column+" INT DEFAULT 8", "MODIFY v BIGINT NOT NULL DEFAULT 0"))
}

// migrateValues changes rows, but no column's name or type.
func (m *machine) migrateValues() {
	m.migrations++
	table, column := m.pick(leafTables...), fmt.Sprint("g", m.migrations)
	m.alter(table, "ADD "+column+" BIGINT AS (v + 1) "+m.pick("STORED", "VIRTUAL"), "ADD plain_"+column+" INT DEFAULT 3")
	m.settle()
	m.alter(table, "DROP "+column+", ADD "+column+" BIGINT AS (v + 2) STORED")
	m.settle()
	m.alter(table, m.pick("MODIFY "+column+" BIGINT AS (v + 3) STORED", "DROP plain_"+column+", ADD plain_"+column+" INT", "MODIFY plain_"+column+" INT AS (v % 7) STORED"))
	m.settle()
	m.alter(table, "DROP "+column+", DROP plain_"+column) // other events change v
}

// loseGrant lets a cascade pass while the account sees no foreign key.
func (m *machine) loseGrant() {
	m.settle()
	var accounts []string
	for _, row := range m.mysql.Query("SELECT CONCAT(QUOTE(user), '@', QUOTE(host)) FROM mysql.user WHERE user = 'repl'") {
		accounts = append(accounts, row[0])
	}
	m.exec("REVOKE SELECT ON *.* FROM " + strings.Join(accounts, ", "))
	m.child.Stop()
	m.restart()
	for _, sink := range []string{"k", "p"} {
		m.reach(sink, "payment", admin.TableCannotConverge, "cannot read the table")
	}
	m.lostBinlog = true
	m.exec(m.anyID("DELETE FROM customer WHERE id=%d"))
	m.catchUp(2)
	m.exec("GRANT SELECT ON *.* TO " + strings.Join(accounts, ", "))
	m.child.Await("the grant to be noticed", patience, func(*admin.Report) bool {
		return !strings.Contains(m.child.Get("/api/status"), "GRANT SELECT")
	})
	m.setMark()
}

// restartDuringCascade deletes more rows than max_deletes allows. No approval may be needed.
func (m *machine) restartDuringCascade() {
	m.exec("INSERT INTO customer (id) VALUES (1000)", "INSERT INTO rental (id, parent) SELECT 1000 + n, 1000 FROM "+numbers(150),
		"INSERT INTO payment (id, parent) SELECT 1000 + n, 1000 + n FROM "+numbers(150))
	m.settle()
	m.exec("DELETE FROM customer WHERE id = 1000")
	m.catchUp(2)
	if m.random.IntN(2) == 0 {
		m.child.Kill()
	} else {
		m.child.Stop()
	}
	m.restart()
	m.forbidsApprovals = true
	m.settle()
	m.forbidsApprovals = false
}

func (m *machine) migrateKey() {
	previous := m.migratedID
	m.migratedID = m.pick("id", "nr")
	change := "CHANGE " + previous + " " + m.migratedID + " " + m.pick("INT", "BIGINT", "VARCHAR(9)") + " NOT NULL"
	if columns := m.migratedID + m.pick("", ", v"); !m.keyless {
		change += ", DROP PRIMARY KEY, ADD PRIMARY KEY (" + columns + ")"
	}
	m.alter("migrated", change)
}

func (m *machine) toggleKey() {
	if m.keyless = !m.keyless; m.keyless {
		m.alter("migrated", "DROP PRIMARY KEY")
	} else {
		m.alter("migrated", "ADD PRIMARY KEY ("+m.migratedID+")")
	}
}

// loseBinlog removes changes from the binlog before binlogmq has read them.
func (m *machine) loseBinlog(lose func()) {
	m.lostBinlog = true
	m.child.Stop()
	m.write()
	m.exec(m.anyID("DELETE FROM customer WHERE id=%d"))
	m.awaitReplica()
	lose()
	m.setMark()
	m.restart()
	m.catchUp(2)
	m.setMark()
}

// purge leaves no listed server that may have the position, or binlogmq would continue there.
func (m *machine) purge() {
	purge(m.t, m.mysql)
	if m.replica != nil {
		purge(m.t, m.replica)
	} else {
		m.addresses = fmt.Sprintf("%q", m.mysql.Addr) // it would wait for the dead primary
	}
}

func (m *machine) awaitReplica() {
	if m.setMark(); m.replica != nil && m.replica.Query("SELECT WAIT_FOR_EXECUTED_GTID_SET('" + m.mark + "', 120)")[0][0] != "0" {
		m.t.Fatalf("the replica is behind: %v", m.replica.Query("SHOW REPLICA STATUS"))
	}
}

// failOverOrRestore promotes the replica, which lacks all unlogged writes. Without one,
// it turns the rows and the binlog back, as a restore does.
func (m *machine) failOverOrRestore() {
	if m.replica == nil {
		m.loseBinlog(func() { m.exec("UPDATE payment SET v=0", "DELETE FROM rental WHERE id % 7 = 0", "RESET MASTER") })
		return
	}
	m.awaitReplica()
	m.mysql.Kill()
	m.needsAudit = true
	m.mysql, m.replica = m.replica, nil
	m.exec("STOP REPLICA", "SET GLOBAL read_only=OFF")
	m.catchUp(2)
	m.setMark()
}
