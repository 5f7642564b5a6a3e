//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestComparisonFollowsRenamesAfterTheSavedHistory(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, pw TEXT)", "INSERT INTO t VALUES (1, 'secret')")
	p.destination = "columns: [{table: $DB.t, exclude: [pw]}]"
	p.start("snapshot", p.kafka("k", "sequenced", mirror))
	p.child.Stop()
	p.exec("CREATE TABLE _t_new LIKE t", "ALTER TABLE _t_new CHANGE pw password TEXT", "INSERT INTO _t_new SELECT * FROM t",
		"RENAME TABLE t TO _t_old, _t_new TO t", "DROP TABLE _t_old", "UPDATE t SET id=2")
	o := p.command(1, "", "verify --wait 1s")
	if out := o.stdout + o.stderr; strings.Contains(out, "SOURCE_COLUMN_RULE") || !strings.Contains(out, "VERIFY_SINK_BEHIND") {
		t.Errorf("the rule must fit the new table, so that only the stopped sink is reported:\n%s", out)
	}
}
