//go:build integration && linux

package manual

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// actions does what the pages describe in prose.
var actions = map[string]func(*reader){
	"start":        (*reader).run,
	"stop":         (*reader).stop,
	"pay an order": payOrder,
	"copy ca.pem":  func(r *reader) { r.save("ca.pem", read(r.t, r.db.CAFile())) },

	"stop, and forget the first run": forgetFirstRun,
	"prepare crm on its own server":  prepareOtherSource,

	"create crm.leads":         createLeads,
	"expect a repeated change": func(r *reader) { r.awaitOrders(2, `"old":{"total":19.90}`) },
	"cascade":                  cascade,
	"delete the state":         deleteState,
	"write":                    (*reader).write,
	"copy the archive":         copyArchive,

	"purge the binlog":          func(r *reader) { duringOutage(r, purgeBinlog) },
	"reset the binlog":          resetBinlog,
	"lose the state":            func(r *reader) { duringOutage(r, deleteState) },
	"log a statement":           logStatement,
	"insert a large row":        func(r *reader) { insertLargeRow(r, 2<<20) },
	"insert a larger row":       func(r *reader) { insertLargeRow(r, 6<<20) },
	"delete the stubbed row":    deleteLargeRows,
	"fail state writes":         func(r *reader) { limitFileSize(r, 0) },
	"allow state writes":        func(r *reader) { limitFileSize(r, unix.RLIM_INFINITY) },
	"restore a backup":          restoreBackup,
	"expect no repeated change": expectOnePayment,
	"delete a topic":            deleteTopic,
	"skip without a mirror":     skipWithoutMirror,

	"save Debezium's position": savePosition,
	"expect the missed change": func(r *reader) { r.awaitOrders(1, `"op":"u"`) },
}

// forgetFirstRun leaves a destination without state, whose sink has new topics.
func forgetFirstRun(r *reader) {
	r.stop()
	r.enter(command{line: "binlogmq retire --yes"}, 0)
	r.configure("# in the sink\ntopic: again.{schema}.{table}")
}

func prepareOtherSource(r *reader) {
	for _, statement := range []string{
		"CREATE DATABASE crm",
		"CREATE TABLE crm.leads (id INT PRIMARY KEY, name TEXT)",
		"INSERT INTO crm.leads VALUES (1, 'Cleo')",
		"CREATE USER binlogmq IDENTIFIED BY 'change-me'",
		"GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO binlogmq",
		"GRANT SELECT ON crm.* TO binlogmq",
	} {
		r.other.Exec(r.actual.Replace(statement))
	}
}

func payOrder(r *reader) { r.sql("UPDATE shop.orders SET status = 'paid' WHERE id = 1") }

func createLeads(r *reader) {
	r.sql(`CREATE DATABASE crm;
		CREATE TABLE crm.leads (id INT PRIMARY KEY, name TEXT);
		INSERT INTO crm.leads VALUES (1, 'Cleo'), (2, 'Dan');
		ANALYZE TABLE crm.leads`)
	r.tables = append(r.tables, "crm.leads")
}

// cascade leaves an insert in the binlog whose row is gone without an event.
func cascade(r *reader) {
	r.sql("INSERT INTO shop.orders VALUES (4, 2, 'new', 1, NULL); DELETE FROM shop.customers WHERE id = 2")
	r.awaitEqual()
}

// copyArchive leaves nothing but the archive and the programs, as on another machine.
func copyArchive(r *reader) {
	r.enter(command{line: "mkdir /opt/cdc && mv cdc.tar.gz /opt/cdc"}, 0)
	must(r.t, os.RemoveAll(r.dir))
	r.exports += "unset MYSQL_PWD\n"
	r.write()
}

// duringOutage causes an incident while the pipeline is down and has unpublished changes.
func duringOutage(r *reader, incident func(*reader)) {
	r.stop()
	r.write()
	incident(r)
	r.pipeline = r.start("exec binlogmq run")
	r.enter(command{"binlogmq status", "ERROR"}, 0)
}

func awaitStop(r *reader, code string) { r.enter(command{"binlogmq recover", code}, 1) }

func purgeBinlog(r *reader) {
	r.sql("FLUSH BINARY LOGS")
	file, _ := r.db.LogEnd()
	process.Retry(r.t, patience, func() error { // the server keeps a file until its last reader has gone
		r.sql("PURGE BINARY LOGS TO '" + file + "'")
		if files := r.db.Query("SHOW BINARY LOGS"); len(files) > 1 {
			return fmt.Errorf("not purged: %v", files)
		}
		return nil
	})
}

func resetBinlog(r *reader) {
	duringOutage(r, func(r *reader) { r.sql("RESET MASTER") })
	awaitStop(r, "SOURCE_POSITION_LOST")
}

func deleteState(r *reader) { must(r.t, os.RemoveAll(filepath.Join(r.dir, "data"))) }

// restoreBackup returns to a state from before a published change.
func restoreBackup(r *reader) {
	r.stop()
	r.enter(command{line: "cp -a data backup"}, 0)
	r.run()
	payOrder(r)
	r.stop()
	r.enter(command{line: "rm -r data && mv backup data"}, 0)
}

func expectOnePayment(r *reader) {
	r.write() // once this has arrived, so has any duplicate
	r.awaitEqual()
	r.awaitOrders(1, `"old":{"status":"new"}`)
}

func logStatement(r *reader) {
	r.sql("SET binlog_format = STATEMENT; UPDATE shop.orders SET total = total + 1; SET binlog_format = ROW")
}

// insertLargeRow stops the sink with a value that compression cannot shrink enough.
func insertLargeRow(r *reader, size int) {
	r.awaitEqual()
	note := make([]byte, size/4*3)
	rand.Read(note)
	r.db.Exec(r.actual.Replace("INSERT INTO shop.orders VALUES (?, 1, 'new', 1, ?)"), 10+size>>20, base64.StdEncoding.EncodeToString(note))
	awaitStop(r, "KAFKA_MESSAGE_TOO_LARGE")
}

func deleteLargeRows(r *reader) {
	r.awaitOrders(1, "binlogmq_stub")
	r.sql("DELETE FROM shop.orders WHERE note IS NOT NULL")
}

// limitFileSize stands in for a full disk, which would need the right to mount one.
func limitFileSize(r *reader, bytes uint64) {
	limit := unix.Rlimit{Cur: bytes, Max: unix.RLIM_INFINITY}
	must(r.t, unix.Prlimit(r.pipeline.cmd.Process.Pid, unix.RLIMIT_FSIZE, &limit, nil))
	r.write()
}

func deleteTopic(r *reader) {
	r.awaitEqual()
	_, err := testenv.Kafka(r.t).Admin().DeleteTopic(r.t.Context(), r.actual.Replace("shop.orders"))
	must(r.t, err)
	r.write()
	r.awaitOutput(r.pipeline, "topic_recreated")
}

func skipWithoutMirror(r *reader) {
	r.configure("# in the sink\n{mirror: false, auto_repair: false, tombstones: true}")
	r.enter(command{line: "binlogmq reload"}, 0)
	logStatement(r)
	awaitStop(r, "BINLOG_STATEMENT_FORMAT")
	r.enter(command{line: "binlogmq recover --choice skip --yes"}, 0)
}

// savePosition writes the answer of Kafka Connect, and then a change that the connector misses.
func savePosition(r *reader) {
	file, offset := r.db.LogEnd()
	r.save("position", fmt.Sprintf(`{"offsets":[{"partition":{"server":%q},"offset":{"file":%q,"pos":%d}}]}`, r.actual.Replace("shop"), file, offset))
	payOrder(r)
}
