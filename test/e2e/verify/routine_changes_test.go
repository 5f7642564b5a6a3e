//go:build integration

package verify

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestLoggedChangesAreExemptFromTheDeleteLimit(t *testing.T) {
	t.Parallel()
	exchange := []string{"ALTER TABLE t EXCHANGE PARTITION old WITH TABLE archive"}
	newKey := []string{"ALTER TABLE t REMOVE PARTITIONING", "ALTER TABLE t ADD entity_id INT NOT NULL", "UPDATE t SET entity_id = id + 1000",
		"ALTER TABLE t DROP PRIMARY KEY", "ALTER TABLE t DROP id", "ALTER TABLE t ADD PRIMARY KEY (entity_id)"}
	for name, c := range map[string]struct {
		statements []string
		partitions int
		rows       int
		asks       string
	}{
		"exchange":                     {statements: exchange, partitions: 2, rows: 100},
		"new key":                      {statements: newKey, partitions: 1, rows: 300},
		"new key in another partition": {statements: newKey, partitions: 2, rows: 300, asks: "partition"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "exchange" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			const columns = " (id INT PRIMARY KEY, v INT)"
			p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE archive"+columns,
				"CREATE TABLE t"+columns+" PARTITION BY RANGE (id) (PARTITION old VALUES LESS THAN (201), PARTITION new VALUES LESS THAN MAXVALUE)",
				"INSERT INTO t SELECT n, 0 FROM "+numbers(300))
			p.start("snapshot", p.flatSink("k", fmt.Sprint("partitions: ", c.partitions), unauditedMirror))
			p.awaitProofs()
			p.runJob(c.statements...)
			if c.asks != "" {
				p.runPrinted(p.reach("k", "t", admin.TableNeedsApproval, c.asks))
				p.reach("k", "t", admin.TableEqual, "")
			}
			if s := p.awaitOutcome("t"); s.State != admin.TableEqual {
				t.Fatalf("got %+v", s)
			}
			if keys := len(strings.Fields(p.liveValues("k.t", "v"))); keys != c.rows {
				t.Errorf("the topic has %d keys for %d rows", keys, c.rows)
			}
		})
	}
}
