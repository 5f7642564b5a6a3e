//go:build integration

package verify

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/testenv"
)

func TestPurgedCursor(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.NewMySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)")
	p.start("snapshot", p.kafka("out", "sequenced", ""))
	p.child.Stop()
	p.exec("INSERT INTO t VALUES (2)", "FLUSH BINARY LOGS")
	file, _ := p.mysql.LogEnd()
	// The source keeps a file until it notices that its reader has left.
	for deadline := time.Now().Add(time.Minute); p.mysql.Query("SHOW BINARY LOGS")[0][0] != file; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the source does not purge its binlog")
		}
		p.exec("PURGE BINARY LOGS TO '" + file + "'")
	}
	p.says(1, "", "", "SOURCE_BINLOG_PURGED", "binlogmq recover -c", "--sink out")
}
