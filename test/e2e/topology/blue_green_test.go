//go:build integration

package topology

import (
	"os"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// blueGreen is a primary, and a replica that gets changes of its own.
type blueGreen struct{ blue, green *testenv.Server }

func newBlueGreen(t *testing.T) blueGreen { return flavors["files"].blueGreen(t) }

func (f flavor) blueGreen(t *testing.T) blueGreen {
	blue, green := f.pair(t)
	if green.MariaDB() {
		green.Exec("SET GLOBAL gtid_strict_mode = OFF") // the default, which allows writes in blue's domain
	}
	createAccount(blue)
	blue.Exec("ALTER TABLE shop.items ADD email VARCHAR(20) DEFAULT 'secret', ADD INDEX old (state)")
	awaitReplication(t, green, blue)
	return blueGreen{blue, green}
}

// change runs statements on green while it lags, so that they precede the position but commit after it.
func (s blueGreen) change(d *deployment, statements ...string) {
	s.green.Exec("STOP SLAVE")
	d.insert(s.blue, 2)
	d.awaitEqual(s.blue)
	for _, statement := range statements {
		s.green.Exec(statement)
	}
	s.green.Exec("START SLAVE")
	awaitReplication(d.t, s.green, s.blue)
}

// switchOver leaves unread rows from both servers, and the deployment stopped with the address of green.
func (s blueGreen) switchOver(d *deployment) {
	d.Stop()
	d.insert(s.blue, 2)
	awaitReplication(d.t, s.green, s.blue)
	promote(s.green)
	d.insert(s.green, 2)
	d.config = strings.Replace(d.config, s.blue.Addr, s.green.Addr, 1)
}

func (d *deployment) maskEmail() {
	d.config = strings.Replace(d.config, "name: out,", "name: out, columns: [{ table: shop.items, mask: [email], if_exists: true }],", 1)
}

// I12: a switchover needs no operator after DDL that changes no row, and no connection per binlog file.
func TestBlueGreenWithIndexes(t *testing.T) {
	t.Parallel()
	const files = 100
	s := newBlueGreen(t)
	d := deployLimited(t, s.blue.Addr)
	rotate := func() {
		for range files {
			s.green.Exec("FLUSH BINARY LOGS")
		}
	}
	rotate()
	s.change(d, "ALTER TABLE shop.items ADD INDEX (net)", "DROP INDEX old ON shop.items", "CREATE UNIQUE INDEX u ON shop.items (net)",
		"ALTER TABLE shop.items MODIFY net INT COMMENT 'in cents'", "ALTER TABLE shop.items ADD INDEX ((net + 1))")
	rotate()
	s.switchOver(d)
	d.checkStopped()
	for _, command := range []string{"check", "recover"} {
		if out, err := d.command(command); err != nil {
			t.Errorf("%s: %v\n%s", command, err, out)
		}
	}
	before := s.green.Connect("").GetConnectionID()
	d.start()
	d.awaitEqual(s.green)
	if connections := s.green.Connect("").GetConnectionID() - before; connections >= files {
		t.Errorf("green has had %d connections", connections)
	}
}

// I16, I17: after other changes, an operator can continue. A mask follows green's renames and copies, and a mirror gets its rows.
func TestBlueGreenWithLocalChanges(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s := newBlueGreen(t)
	d := newMirror(t, s.blue.Addr)
	d.maskEmail()
	d.start()
	d.AwaitReady()
	s.change(d.deployment, "CREATE TABLE shop._items_gho LIKE shop.items", "ALTER TABLE shop._items_gho RENAME COLUMN email TO contact, ADD note INT DEFAULT 5",
		"FLUSH BINARY LOGS", "RENAME TABLE shop.items TO shop._items_del, shop._items_gho TO shop.items", "DROP TABLE shop._items_del",
		"CREATE TABLE shop.archive LIKE shop.items", // unlike the rename, green's definitions do not reveal this copy
		"INSERT INTO shop.items (id, net, state) VALUES (1000, 1, 'idle')")
	d.awaitMirrored(s.blue)
	s.switchOver(d.deployment)
	d.start()
	d.awaitError("SOURCE_POSITION_LOST", "--choice continue")
	if out, err := d.command("recover", "--yes"); err == nil {
		t.Fatalf("recover chose by itself:\n%s", out)
	}
	if out, err := d.command("recover", "--choice", "continue", "--yes"); err != nil {
		t.Fatalf("recover: %v\n%s", err, out)
	}
	d.awaitMirrored(s.green)
	expect(t, d.fileDrift(), "own changes")

	d.Stop()
	d.start()
	s.green.Exec("UPDATE shop.items SET net = 2 WHERE id = 1000")
	d.awaitEqual(s.green)
	s.green.Exec("INSERT INTO shop.archive (id, net, state) VALUES (2000, 1, 'idle')")
	d.CatchUp(s.green, patience)
	text, _ := os.ReadFile(d.out)
	expect(t, string(text), `"contact":`, `"note":5`, `"id":2000`)
	if strings.Contains(string(text), "secret") {
		t.Errorf("a masked value was published:\n%s", text)
	}
}

// I16: purged files may hide a rename, so only a destination without column rules can continue.
func TestBlueGreenWithPurgedRename(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s := newBlueGreen(t)
	plain, masked := deploy(t, s.blue.Addr), newDeployment(t, s.blue.Addr)
	masked.maskEmail()
	masked.start()
	masked.AwaitReady()
	s.change(masked, "ALTER TABLE shop.items RENAME COLUMN email TO contact")
	s.green.PurgeBinlog()
	s.change(masked, "ALTER TABLE shop.items ADD note INT")
	plain.awaitEqual(s.blue)
	plain.Stop()
	s.switchOver(masked)
	masked.start()
	masked.awaitError("column rules cannot follow", "--choice snapshot")
	out, _ := masked.command("recover", "--choice", "continue", "--yes")
	expect(t, out, "CONTROL_CHOICE_INVALID")

	plain.config = strings.Replace(plain.config, s.blue.Addr, s.green.Addr, 1)
	plain.checkStopped("--choice continue")
	if out, err := plain.command("recover", "--choice", "continue", "--yes"); err != nil {
		t.Fatalf("recover without a process: %v\n%s", err, out)
	}
	plain.start()
	plain.awaitEqual(s.green)
}

// I16, I17: green's binlog may not show a change, because it is unlogged, purged or long ago. Its definitions do.
func TestBlueGreenWithUnseenChanges(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s := newBlueGreen(t)
	d := newMirror(t, s.blue.Addr)
	d.maskEmail()
	d.start()
	d.AwaitReady()
	d.insert(s.blue, 2)
	awaitReplication(t, s.green, s.blue)
	s.change(d.deployment, "SET sql_log_bin = 0", "ALTER TABLE shop.items RENAME COLUMN email TO contact, ADD note INT",
		"UPDATE shop.items SET net = 77", "SET sql_log_bin = 1")
	d.awaitMirrored(s.blue)
	s.switchOver(d.deployment)
	d.start()
	d.Await("green's rows", patience, func(*admin.Report) bool {
		rows, _ := d.published()
		return len(rows) == d.rows
	})
	text, _ := os.ReadFile(d.out)
	expect(t, string(text), `"contact":`)
	if strings.Contains(string(text), "secret") {
		t.Errorf("a masked value was published:\n%s", text)
	}
	d.awaitMirrored(s.green)
}
