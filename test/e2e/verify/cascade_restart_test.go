//go:build integration

package verify

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestCascadesSurviveRestartsAndReloads(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	g.begin(keysWait)
	g.purge()
	g.child.Stop()

	g.launch(keysWait)
	g.purge()
	g.awaitSavedCursor()
	g.child.Kill()

	g.launch(keysWait)
	g.purge()
	g.child.WriteConfig(strings.Replace(g.config(keysWait), g.expand(`["$DB.*"]`), g.expand(`["$DB.*", "!$DB.unused"]`), 1))
	g.control("reload")
	g.purge()
	g.reload(repairNow)
	g.expectNoScan("SIGTERM, SIGKILL and reloads")
	g.child.Await("the keys to leave the store", patience, func(*admin.Report) bool { return g.savedKeys() == "" })
}

func TestReloadsDoNotFailARound(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	g.begin(repairNow)
	for i := range 8 {
		g.exec("DELETE FROM parent WHERE id=" + g.addParent())
		g.reload(fmt.Sprintf("%dms", 101+i))
	}
	g.expectNoScan("reloads")
}

func TestCascadesSurviveKillPoints(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	binary := testenv.KillableBinary(t)
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	g.begin(repairNow)
	cases := []struct{ point, delay, saveInterval string }{
		{"cascade.task:1", repairNow, "1m"}, // the children are deleted, but not the grandchildren
		{"cascade.task:1", repairNow, "20ms"},
		{"cascade.task:2", repairNow, "20ms"},    // the round is done, and its records remain
		{"cascade.save:1", keysWait, "20ms"},     // only the drift record is saved
		{"cascade.saved:1", keysWait, "20ms"},    // the keys are, but not the cursor
		{"cascade.saved:1", repairNow, "1m"},     // the children's keys are, and no child is deleted yet
		{"snapshot.appended:1", repairNow, "1m"}, // their deletes are in the stream
	}
	for _, c := range cases {
		id := g.addParent()
		g.catchUp(1)
		g.child.Await("no saved keys", patience, func(*admin.Report) bool { return g.savedKeys() == "" })
		g.child.Stop()
		config := strings.Replace(g.config(c.delay), "save_interval: 20ms", "save_interval: "+c.saveInterval, 1)
		g.child = process.StartWith(t, config, process.Options{Binary: binary, Env: []string{"BINLOGMQ_KILLPOINT=kill:" + c.point}})
		g.child.AwaitReady()
		g.exec("DELETE FROM parent WHERE id=" + id)
		if code := g.child.Wait(patience); code != -1 {
			t.Fatalf("%v: exit code %d", c, code)
		}
		// Compaction could now remove the messages that lead to the grandchildren.
		if keys := g.savedKeys(); c.point == "snapshot.appended:1" && len(keys) < 150 {
			t.Errorf("150 children are deleted, but the saved keys are only %q", keys)
		}
		g.launch(repairNow)
		g.expectNoScan(fmt.Sprint("a kill at ", c))
	}
}

// A replay with the previous settings moves the cursor past the cascade.
func TestCascadesSurviveACrashBeforeNewSettings(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	g.begin(keysWait)
	g.child.Stop()
	g.child = process.Start(t, strings.Replace(g.config(keysWait), "save_interval: 20ms", "save_interval: 1m", 1))
	g.purge()
	g.exec("UPDATE parent SET v=1")
	g.catchUp(1)
	g.child.Kill()
	g.child = process.Start(t, strings.Replace(g.config(repairNow), g.expand(`["$DB.*"]`), g.expand(`["$DB.*", "!$DB.unused"]`), 1))
	g.child.AwaitReady()
	g.expectNoScan("a replay")
	if !strings.Contains(g.child.Log(), "replaying with previous settings") {
		t.Error("there was no replay")
	}
}

func TestCascadesSurviveASourceOutage(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.NewMySQL(t, "mysql"))
	g.begin("2s")
	g.purge()
	g.mysql.Stop()
	g.child.Await("the outage", patience, func(r *admin.Report) bool { return !r.Destinations[0].Connected })
	g.mysql.Restart()
	// If the outage began before the tables were listed, they show its error until the next retry.
	g.child.Await("a retry", patience, func(r *admin.Report) bool {
		return !slices.ContainsFunc(r.Destinations[0].Sinks[0].Notes().Tables, func(s admin.TableState) bool { return s.State == admin.TableCannotConverge })
	})
	g.expectNoScan("a restart of the source")

	// As during a slow shutdown, the stream stays connected while new connections fail.
	gate := newConnectionGate(t, g.mysql.Addr)
	g.child.Stop()
	g.addresses = fmt.Sprintf("%q", gate.addr)
	g.launch("2s")
	g.purge()
	g.expectNoScan("a new address")
	id := g.addParent()
	gate.closed.Store(true)
	g.exec("DELETE FROM parent WHERE id=" + id)
	g.child.Await("failed rounds", patience, func(*admin.Report) bool { return gate.refused.Load() >= 12 })
	gate.closed.Store(false)
	g.expectNoScan("refused connections")
}

func TestCascadesSurviveATakeover(t *testing.T) {
	testenv.FullOnly(t)
	for _, store := range []string{"mysql", "zookeeper"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
			g.useStore(store)
			g.begin(keysWait)
			standby := process.Start(t, g.config(repairNow))
			g.purge()
			g.awaitSavedCursor()
			g.child.Kill()
			g.child = standby
			g.child.Await("the takeover", patience, func(r *admin.Report) bool { return r.Destinations[0].Owner && r.Destinations[0].Connected })
			g.expectNoScan("a takeover")
		})
	}
}

// turnOverFamilies keeps adding and deleting parents until stop is called.
func (g *familyMirror) turnOverFamilies() (stop func()) {
	next := []string{"SET @id=IFNULL(@id, 100)+1"}
	return g.repeat(400*time.Millisecond, slices.Concat(next, family("@id", 60), []string{"DELETE FROM parent WHERE id=@id-1"})...)
}

func TestRunOnceUnderSteadyCascades(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	g.begin(keysWait)
	g.child.Stop()
	stop := g.turnOverFamilies()
	for range 6 {
		g.command(0, "", "run --once")
	}
	stop()
	g.command(0, "", "run --once")
	g.awaitCopy("k", "grandchild")
	g.launch(keysWait)
	g.expectNoScan("seven runs")
}

func TestMovedKeysNeedNoApproval(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"), "CREATE TABLE tag (n VARCHAR(20) PRIMARY KEY)", "INSERT INTO tag VALUES ('a'), ('b'), ('c')",
		"CREATE TABLE tagged (p INT, n VARCHAR(20), PRIMARY KEY (p, n), FOREIGN KEY (n) REFERENCES tag (n)"+cascadesBoth+")",
		"CREATE TABLE vote (p INT, n VARCHAR(20), PRIMARY KEY (p, n), FOREIGN KEY (p, n) REFERENCES tagged (p, n)"+cascadesBoth+")",
		"INSERT INTO tagged SELECT id, n FROM child, tag", "INSERT INTO vote SELECT * FROM tagged")
	id := g.addParent()
	g.begin(keysWait)
	g.exec("UPDATE tag SET n='renamed' WHERE n='a'", "UPDATE parent SET id=99 WHERE id="+id, "DELETE FROM parent WHERE id=99")
	g.catchUp(1)
	g.child.Stop()
	g.launch(repairNow)
	g.expectNoScan("updates and a restart")
	g.exec("UPDATE tag SET n='also renamed' WHERE n='b'")
	g.expectNoScan("an update")
	g.expect(0, "--strict", nil)
}

func TestCascadeBeforeAChangeOfForeignKeys(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	g.begin(keysWait)
	g.purge()
	g.exec("ALTER TABLE child DROP FOREIGN KEY fk", "ALTER TABLE child ADD CONSTRAINT fk FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE SET NULL")
	g.purge()
	g.child.Stop()
	g.launch(repairNow)
	g.awaitProofs() // the ALTER costs a comparison, but no approval
	g.expect(0, "--strict", nil)
}

// I17: the keys that are saved exempt only their own descendants from max_deletes.
func TestEmptySourceCannotEmptyATopicAcrossRestarts(t *testing.T) {
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	g.addParent()
	g.begin("500ms")
	g.unlogged("SET foreign_key_checks=0", "DELETE FROM grandchild", "DELETE FROM child", "DELETE FROM parent WHERE id < 100")
	stop := g.turnOverFamilies() // not earlier: it would deadlock with these deletes
	consumer := g.copyOf("k", "grandchild")
	for _, end := range []func(*process.Child){(*process.Child).Stop, (*process.Child).Kill, (*process.Child).Stop, (*process.Child).Kill} {
		repaired := consumer.repairs("cascade")
		g.child.Await("further cascades", patience, func(*admin.Report) bool { return consumer.repairs("cascade") > repaired+100 })
		end(g.child)
		g.child = process.Start(t, strings.Replace(g.config("500ms"), "load: 100%", "load: 100%, every: 1s", 1))
	}
	stop()
	for _, table := range []string{"child", "grandchild"} {
		g.reach("k", table, admin.TableNeedsApproval, "max_deletes")
		ids := strings.Fields(g.liveValues("k."+table, "id"))
		if original := slices.DeleteFunc(ids, func(id string) bool { return len(id) > 4 }); len(original) != 300 {
			t.Errorf("%s has %d of the 300 keys whose parents were never deleted", table, len(original))
		}
	}
}

// I16
func TestHiddenParentKeysAreNotSaved(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ sink, destination, ddl string }{
		"hashed in the parent":        {sink: `columns: [{table: "$DB.account", hash: [email], hash_secret: pepper}], `},
		"masked in the child":         {sink: `columns: [{table: "$DB.login", mask: [email]}], `},
		"excluded by the destination": {destination: `columns: [{table: "$DB.account", exclude: [email]}]`},
		"renamed":                     {sink: `columns: [{table: "$DB.account", hash: [email], hash_secret: pepper}], `, ddl: "ALTER TABLE account CHANGE email address VARCHAR(40)"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "hashed in the parent" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			const secret = "ann@example.com"
			g := newFamilyMirror(t, testenv.MySQL(t, "mysql"), "CREATE TABLE account (id INT PRIMARY KEY, email VARCHAR(40) UNIQUE)",
				"CREATE TABLE login (id INT PRIMARY KEY, email VARCHAR(40), FOREIGN KEY (email) REFERENCES account (email)"+cascadesBoth+")",
				"INSERT INTO account VALUES (1, 'kept')", "INSERT INTO login VALUES (1, 'kept')")
			g.settings, g.destination = c.sink, c.destination
			if g.begin(repairNow); c.ddl != "" {
				g.exec(c.ddl)
				g.proofs = g.awaitProofs()
			}
			g.reload(keysWait)
			g.exec("INSERT INTO account VALUES (2, '"+secret+"')", "INSERT INTO login VALUES (2, '"+secret+"')", "DELETE FROM account WHERE id=2")
			g.purge()
			g.child.Stop()
			if keys := g.savedKeys(); keys == "" || strings.Contains(keys, secret) {
				t.Errorf("the saved keys are %q", keys)
			}
			for path := range filesIn(g.dir) {
				if data, _ := os.ReadFile(path); strings.Contains(string(data), secret) {
					t.Errorf("%s has the value", path)
				}
			}
			g.launch(repairNow)
			g.expectScans("a restart", "login")
			if ids := g.liveValues("k.login", "id"); ids != "1" {
				t.Errorf("the logins are %q", ids)
			}
		})
	}
}

func TestLostParentKeysCostAComparison(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	g.begin(repairNow)
	for name, lose := range map[string]func(path string) error{
		"corrupt": func(path string) error { return os.WriteFile(path, []byte("{"), 0o600) },
		"deleted": os.Remove,
	} {
		g.reload(keysWait)
		g.purge()
		g.child.Stop()
		if err := lose(g.keysFile()); err != nil {
			t.Fatal(name, err)
		}
		g.launch(repairNow)
		g.expectApproval("child", "grandchild")
	}
}

func TestParentKeysThatCannotBeSavedCostAComparison(t *testing.T) {
	testenv.FullOnly(t)
	for store, keys := range map[string]int{"zookeeper": 10_000, "file": 25_000} { // 2 and 5 MB
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			g := newFamilyMirror(t, testenv.NewMySQL(t, "mysql"), "CREATE TABLE token (id VARBINARY(200) PRIMARY KEY)",
				"CREATE TABLE session (id INT PRIMARY KEY, token VARBINARY(200), FOREIGN KEY (token) REFERENCES token (id)"+cascadesBoth+")",
				fmt.Sprintf("INSERT INTO token SELECT RANDOM_BYTES(200) FROM (SELECT n m FROM %s) high, %s", numbers(keys/100), numbers(100)),
				"INSERT INTO session SELECT 1, MAX(id) FROM token", "INSERT INTO session VALUES (2, NULL)")
			g.settings = `tables: ["$DB.*", "!$DB.token"], `
			g.useStore(store)
			g.begin(keysWait)
			g.exec("DELETE FROM token")
			g.awaitSavedCursor()
			g.purge() // these keys still fit
			g.child.Stop()
			g.launch(repairNow)
			g.expectScans("a restart", "session")
			if ids := g.liveValues("k.session", "id"); ids != "2" {
				t.Errorf("the sessions are %q", ids)
			}
		})
	}
}

func TestCommandsRemoveParentKeys(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	g.begin(keysWait)
	for _, command := range []string{"sink reset", "cursor set --sink k --at latest", "retire"} {
		g.purge()
		if g.child.Stop(); g.savedKeys() == "" {
			t.Fatal("no keys were saved")
		}
		if g.command(0, "", command+" --yes"); g.keysFile() != "" {
			t.Errorf("%s leaves %s", command, g.keysFile())
		}
		if command != "retire" {
			g.launch(repairNow)
			g.expectApproval("child", "grandchild")
			g.reload(keysWait)
		}
	}
}

func TestSinkWithoutRepairsSavesNoKeys(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	g.begin(keysWait)
	g.purge()
	g.child.WriteConfig(g.configure("snapshot", g.kafka("k", "sequenced", mirror+"tombstones: true, "+changeLog)))
	g.control("reload --force")
	g.purge()
	if g.child.Stop(); g.keysFile() != "" {
		t.Errorf("%s remains", g.keysFile())
	}
}
