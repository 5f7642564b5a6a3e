//go:build integration

package verify

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestWaitingDeletesEndWhenTheRowsComeBack(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	create, load := "CREATE TABLE t ("+shopColumns+")", "INSERT INTO t (id) SELECT n FROM "+numbers(300)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), create, load)
	p.start("snapshot", p.flatSink("k", "", unauditedMirror))
	p.awaitProofs()
	p.unlogged("DELETE FROM t")
	p.exec("ALTER TABLE t ADD note INT")
	p.reach("k", "t", admin.TableNeedsApproval, "300 deletes")
	p.exec(load)
	p.reach("k", "t", admin.TableEqual, "")
	p.awaitCopy("k", "t")
}

func TestVerifyAllowsForWaitingCascades(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	g.begin("3s")
	g.purge()
	g.expect(0, "", nil)

	g.reload(keysWait)
	g.purge()
	g.unlogged("UPDATE grandchild SET v=9 WHERE id=1001")
	g.says(1, "", "", "Cascades into this table wait")
	g.reload(repairNow)
	g.reach("k", "child", admin.TableEqual, "")
	g.reach("k", "grandchild", admin.TableUnchecked, "check that the source is right")
	g.expect(1, "", findings{"grandchild": "values=1"})
}

func TestLockedTableKeepsItsParentKeysAndDelaysNoOther(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"), "CREATE TABLE users (id INT PRIMARY KEY) SELECT n id FROM "+numbers(9),
		"CREATE TABLE posts ("+shopColumns+", FOREIGN KEY (parent) REFERENCES users (id) ON DELETE CASCADE)", "INSERT INTO posts (id, parent) SELECT id, id FROM users")
	g.begin("5s")
	lock := g.mysql.Connect(g.db)
	defer lock.Close()
	g.purge()
	if _, err := lock.Execute("LOCK TABLES child WRITE"); err != nil {
		t.Fatal(err)
	}
	for id := range 8 { // longer than the four attempts of a round
		g.exec(fmt.Sprint("DELETE FROM users WHERE id=", id+1))
		g.awaitCopy("k", "posts")
		g.reach("k", "posts", admin.TableEqual, "")
	}
	g.reach("k", "child", admin.TableRepairing, "cascade")
	if _, err := lock.Execute("UNLOCK TABLES"); err != nil {
		t.Fatal(err)
	}
	g.expectNoScan("the lock")
}

func TestRuleComparesOnlyItsTableAndItsCopies(t *testing.T) {
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, v TEXT)", "INSERT INTO t VALUES (1, 'secret')")
	g.begin(repairNow)
	g.exec("CREATE TABLE backup LIKE t", "INSERT INTO backup SELECT * FROM t")
	g.endsEqual("k", "backup", "secret")
	g.proofs = g.awaitProofs()
	g.settings = "columns: [{table: $DB.t, exclude: [v]}], "
	g.reload(repairNow)
	g.expectScans("the new rule", "backup", "t")
	g.holds("k.backup", "")

	g.exec("CREATE TABLE keyless (v INT)")
	if fix := g.reach("k", "keyless", admin.TableCannotConverge, "no key").Fix; !strings.Contains(fix, `"!`+g.db+`.keyless"`) {
		t.Errorf("the fix does not offer the exclusion: %s", fix)
	}
}
