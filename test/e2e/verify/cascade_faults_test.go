//go:build integration

package verify

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// newFamily has 10 parents with 150 children each: more than max_deletes allows. The children
// have incompressible values of the given size.
func newFamily(t *testing.T, server *testenv.Server, kilobytes int) *pipeline {
	return newPipeline(t, server, "CREATE TABLE parent ("+shopColumns+")", "INSERT INTO parent (id) SELECT n FROM "+numbers(10),
		"CREATE TABLE child ("+shopColumns+", noise BLOB, FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE)",
		"INSERT INTO child (id, parent, noise) SELECT 10*n+id, id, CONCAT(''"+strings.Repeat(", RANDOM_BYTES(1024)", kilobytes)+") FROM parent, "+numbers(150))
}

func TestLostIndexCostsNoApproval(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p, temp := newFamily(t, testenv.MySQL(t, "mysql"), 24), t.TempDir() // more than the index caches
	sink := p.kafka("k", "sequenced", mirror+quickMirror)
	p.startMirrors(temp, sink)
	p.cascadeByKey("DELETE FROM parent WHERE id=1")
	for file, size := range filesIn(temp) {
		if err := os.WriteFile(file, make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p.cascadeByKey("DELETE FROM parent WHERE id=2")
	p.expectText(p.child.Log(), `level=INFO msg="cascade index discarded`, "!cannot keep a cascade index")

	p.child.Kill()
	abandoned := filesIn(temp)
	if len(abandoned) == 0 {
		t.Fatal("the index was not built again")
	}
	p.startMirrors(temp, sink)
	for file := range filesIn(temp) { // there is a new index if the last cascade was repeated
		if _, old := abandoned[file]; old {
			t.Errorf("the abandoned file %s remains", file)
		}
	}

	p.cascadeByKey("DELETE FROM parent WHERE id=3")
	dirs, _ := filepath.Glob(filepath.Join(temp, "*"))
	if err := os.Rename(dirs[0], filepath.Join(t.TempDir(), "gone")); err != nil { // unlike a removal, it cannot race with a new file
		t.Fatal(err)
	}
	p.cascadeByKey("UPDATE child SET v=1", "DELETE FROM parent WHERE id=4")
	p.awaitCopy("k", "child")
}

func TestCascadesWithoutDisk(t *testing.T) {
	testenv.FullOnly(t)
	for name, temp := range map[string]string{"limit": t.TempDir(), "no directory": filepath.Join(t.TempDir(), "missing")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newFamily(t, testenv.MySQL(t, "mysql"), 8)
			p.startMirrors(temp, p.kafka("k", "sequenced", mirror+"mirror: true, auto_repair: {delay: 100ms, every: 0, load: 100%, temp_bytes: 1MiB}"))
			p.cascadeByKey("DELETE FROM parent WHERE id=1")
			p.cascadeByKey("DELETE FROM parent WHERE id=2")
			p.awaitCopy("k", "child")
			if n, files := strings.Count(p.child.Log(), "cascade index discarded"), filesIn(temp); n != 1 || len(files) > 0 {
				t.Errorf("%d indexes were discarded, and these files remain: %v", n, files)
			}
			p.expectText(p.child.Log(), `level=WARN msg="cannot keep a cascade index`)
		})
	}
}

func TestCascadesReadOnlyTheirRows(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.NewMySQL(t, "mysql"), "CREATE TABLE parent (id INT PRIMARY KEY)", "INSERT INTO parent SELECT n FROM "+numbers(300),
		"CREATE TABLE child (id INT, parent INT, v INT, PRIMARY KEY (id, parent), FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE ON UPDATE CASCADE)",
		"INSERT INTO child SELECT n, id, 0 FROM parent, "+numbers(100))
	p.startMirrors(t.TempDir(), p.kafka("k", "sequenced", mirror+quickMirror))
	before := p.rowsRead()
	p.cascadeByKey("DELETE FROM parent WHERE id=1", "UPDATE parent SET id=1000 WHERE id=2")
	if rows := p.rowsRead() - before; rows > 10*200 {
		t.Errorf("%d rows were read for 200 keys", rows)
	}
	p.cascadeByKey("DELETE FROM parent WHERE id < 250") // several batches
	p.expect(0, "--strict", nil)
}

func TestTooManyParentKeys(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.NewMySQL(t, "mysql"), "CREATE TABLE parent (id INT PRIMARY KEY)",
		"CREATE TABLE child ("+shopColumns+", FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE)")
	p.exec("INSERT INTO parent SELECT 500*(m-1)+n FROM (SELECT n m FROM "+numbers(600)+") high, "+numbers(500),
		"INSERT INTO child (id, parent) VALUES (1, 1), (2, 2), (3, 300000)")
	p.startMirrors(t.TempDir(), p.kafka("k", "sequenced", mirror+`tables: ["$DB.child"], mirror: true, auto_repair: {delay: 10s, every: 0}`))
	before, child := p.awaitProofs(), p.expand("k/$DB.child")
	p.exec("DELETE FROM parent WHERE id > 1")
	if p.awaitProofs()[child].Equal(before[child]) {
		t.Error("all parent keys were kept")
	}
	p.awaitCopy("k", "child")
}

// turnOver adds and deletes parents of a family until stop is called.
func (p *pipeline) turnOver() (stop func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	conn := p.mysql.Connect(p.db)
	var wg sync.WaitGroup
	wg.Go(func() {
		for id := 100; retry.Sleep(ctx, 100*time.Millisecond) == nil; id++ {
			for _, statement := range []string{"INSERT INTO parent (id) VALUES (%d)",
				"INSERT INTO child (id, parent) SELECT 100*%d+n, %[1]d FROM " + numbers(40), "DELETE FROM parent WHERE id=%d-1"} {
				if _, err := conn.Execute(fmt.Sprintf(statement, id)); err != nil {
					p.t.Error(err)
					return
				}
			}
		}
	})
	stop = func() { cancel(); wg.Wait() }
	p.t.Cleanup(stop)
	return stop
}

func TestOnlyCascadesAreExemptFromTheDeleteLimit(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newFamily(t, testenv.MySQL(t, "mysql"), 0)
	p.startMirrors(t.TempDir(), p.kafka("k", "sequenced", mirror+"mirror: true, auto_repair: {delay: 200ms, every: 1s, load: 100%}"))
	stop, consumer := p.turnOver(), p.copyOf("k", "child")
	waits := func(r *admin.Report) bool {
		return slices.ContainsFunc(r.Destinations[0].Sinks[0].Notes().Tables, func(s admin.TableState) bool { return s.State == admin.TableNeedsApproval })
	}
	p.child.Await("steady turnover", patience, func(r *admin.Report) bool {
		if waits(r) {
			t.Fatal("cascades wait for approval")
		}
		return consumer.repairs("cascade") > 1500
	})
	p.unlogged("DELETE FROM child")
	p.child.Await("withheld deletes", patience, waits)
	repaired := consumer.repairs("cascade")
	p.child.Await("further cascades", patience, func(*admin.Report) bool { return consumer.repairs("cascade") > repaired+200 })
	stop()
	if keys := len(consumer.sorted()); keys < 1500 {
		t.Errorf("%d keys remain before the approval", keys)
	}
	p.child.Await("withheld deletes", patience, waits)
	p.control("recover --choice delete --yes")
	p.awaitCopy("k", "child")
}

func TestCascadesAreRepairedDuringAnAudit(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newFamily(t, testenv.MySQL(t, "mysql"), 0)
	p.exec("CREATE TABLE locked (" + shopColumns + ")")
	p.startMirrors(t.TempDir(), p.kafka("k", "sequenced", mirror+"mirror: true, auto_repair: {delay: 100ms, every: 1s, load: 100%}"))
	conn := p.mysql.Connect(p.db)
	defer conn.Close()
	if _, err := conn.Execute("LOCK TABLES locked WRITE"); err != nil {
		t.Fatal(err)
	}
	p.child.Await("an audit that waits for the lock", patience, func(*admin.Report) bool {
		return len(p.mysql.Query(p.expand("SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for table%' AND INFO LIKE '%$DB%locked%'"))) > 0
	})
	p.exec("DELETE FROM parent WHERE id <= 2")
	p.awaitCopy("k", "child")
}
