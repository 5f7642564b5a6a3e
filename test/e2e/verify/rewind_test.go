//go:build integration

package verify

import (
	"fmt"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestRewindEndsEqualWithoutAnApproval(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"), threeRows("t", "idle")...)
	g.addParent()
	g.addParent()
	g.begin(repairNow)
	file, offset := g.mysql.LogEnd()
	// No repeated message of a child leads to the grandchildren of parent 3.
	g.exec("UPDATE t SET v=5", "UPDATE child SET v=1 WHERE parent=2", "UPDATE grandchild SET v=1", "DELETE FROM parent WHERE id>1")
	g.expectNoScan("the purge")
	g.unlogged("UPDATE t SET v=6")
	g.expect(0, "--repair --yes --tables $DB.t", nil)

	g.control(fmt.Sprintf("sink rewind --yes --sink k --at %s:%d", file, offset))
	g.expectScans("the rewind", "child", "grandchild", "parent", "t")
	g.holds("k.t", "6 6 6")
}
