//go:build integration

package release

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestUpgradeWithUnfinishedMirrorWork resumes the mirrors of init, while a new column or a
// partial row waits for its repair.
func TestUpgradeWithUnfinishedMirrorWork(t *testing.T) {
	t.Parallel()
	const addColumn = "ALTER TABLE t ADD added INT NOT NULL DEFAULT 7"
	const addedColumn = `"columns":\["added"\]`
	forReleasesSince(t, release06, func(t *testing.T, r release) {
		for _, c := range []struct {
			flags, change, drift, option, topic string
			messages                            int
		}{
			{"--for postgres", addColumn, addedColumn, "PortableSchemas", "$DB.t", 2},
			{"--for clickhouse", addColumn, addedColumn, "JSONStrings", "t", 2},
			{"--mirror", "UPDATE t SET p = 2", `"partial":\{`, "canal-json", "t", 3},
		} {
			w, current := newWorkspace(t, testenv.MySQL(t, "mysql")), process.Binary(t)
			w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT, q INT, secret INT)", "INSERT INTO t VALUES (1, 1, 1, 1)")
			w.mustRun(r.binary, "init mysql://$USER@$HOST:$PORT/$DB --kafka $KAFKA --admin $ADMIN --no-check "+c.flags)
			w.edit("mirror: true", "mirror: true\n        auto_repair: { load: 100%, delay: 1h }\n        columns: [{ table: $DB.t, exclude: [secret] }]")
			p := w.start(r.binary)
			w.awaitSnapshot(p)
			w.awaitProof(p, "t")
			w.sql("SET binlog_row_image = MINIMAL", c.change)
			w.saveAndStop(p, (*process.Child).Kill)
			w.requireWritten(r, map[string]string{
				"new fields of drift 1": `"name":"drift".*` + c.drift + `.*"base":.*"rules":`,
				"output settings":       c.option,
			})
			w.resume(r.binary, current)
			w.requireMessages(c.messages, c.topic)
			w.mustRun(current, "verify --strict")
		}
	})
}

// TestUpgradeAfterAReportedPurge expects no second warning, which only the purge document prevents.
func TestUpgradeAfterAReportedPurge(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release06, func(t *testing.T, r release) {
		db := testenv.NewMySQL(t, "mysql", "--gtid-mode=ON", "--enforce-gtid-consistency=ON")
		w := newWorkspace(t, db)
		w.configure(kafkaDestination)
		w.start(r.binary).Stop()
		w.sql("FLUSH BINARY LOGS", "SET GLOBAL gtid_mode=ON_PERMISSIVE", "SET GLOBAL gtid_mode=ON")
		db.PurgeBinlog()
		for _, binary := range []string{r.binary, process.Binary(t)} {
			out, err := w.command(binary, "run --once").CombinedOutput()
			if warned := strings.Contains(string(out), "unread transactions without GTIDs"); err != nil || warned != (binary == r.binary) {
				t.Fatalf("%s: %v\n%s", binary, err, out)
			}
			w.requireFormats(map[string]string{"purge 1": `"name":"purge"`})
			if binary == r.binary {
				w.saveFixture(r)
			}
		}
	})
}
