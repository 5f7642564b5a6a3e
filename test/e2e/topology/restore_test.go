//go:build integration

package topology

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func single(t *testing.T, f flavor) (*testenv.Server, *deployment) {
	db := f.start(t)
	createTable(db)
	d := deploy(t, db.Addr)
	d.insert(db, 3)
	d.awaitEqual(db)
	return db, d
}

// The server does not end the dump, and the next file has the expected name.
func TestBinlogResetWhileReading(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		db, d := single(t, f)
		for _, afterReset := range []func(){
			func() { d.insert(db, 1) },
			func() { d.insert(db, 1); db.Exec("FLUSH BINARY LOGS"); d.insert(db, 1) },
			func() { d.insert(db, 20) }, // the reader is in a file that no longer exists
			func() { d.insert(db, 40) }, // the new file outgrows the old one
		} {
			db.Exec("RESET MASTER")
			afterReset()
			d.awaitError("SOURCE_POSITION_LOST", "reset")
			d.recover(db)
		}
	})
}

// Every file and offset that the cursor names exists again afterward.
func TestBinlogReset(t *testing.T) {
	eachFlavor(t, "files", "gtids mariadb", func(t *testing.T, f flavor) {
		db := f.start(t)
		createTable(db)
		refill := func(d *deployment) {
			d.insert(db, 3)
			db.Exec("FLUSH BINARY LOGS")
		}
		db.Exec("RESET MASTER")
		d := deploy(t, db.Addr)
		refill(d)
		d.awaitEqual(db)
		d.Stop()
		db.Exec("RESET MASTER")
		refill(d)
		d.start()
		d.awaitError("SOURCE_POSITION_LOST", "restored from a backup")
		d.check("SOURCE_POSITION_LOST")
		d.recover(db)
	})
}

func TestRestoreFromDisk(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		db, d := single(t, f)
		data, backup := filepath.Join(db.Dir, "data"), filepath.Join(t.TempDir(), "backup")
		db.Stop()
		replaceDirectory(t, backup, data)
		db.Restart()
		d.insert(db, 3)
		d.awaitEqual(db)
		d.Stop()

		db.Stop()
		replaceDirectory(t, data, backup)
		db.Restart()
		d.insert(db, 4) // the first three replace the lost ones
		d.start()
		d.awaitError("SOURCE_POSITION_LOST", "restored from a backup")
		d.recover(db)
	})
}

func TestLoadedDump(t *testing.T) {
	eachFlavor(t, "gtids", "", func(t *testing.T, f flavor) {
		db, d := single(t, f)
		other := f.start(t)
		other.Exec("CREATE DATABASE shop")
		other.Exec("CREATE TABLE shop.items (net INT, id INT PRIMARY KEY, state ENUM('idle','busy'))")
		other.Exec("INSERT INTO shop.items VALUES (400, 76, 'idle')")
		load := client(db, "mysql")
		load.Stdin = strings.NewReader(run(t, client(other, "mysqldump", "--databases", "shop")))
		run(t, load)
		d.insert(db, 1)
		d.awaitError("SOURCE_UNLOGGED_TRANSACTIONS", "restored dump")
		if got, _ := d.published(); len(got) != 3 {
			t.Errorf("a row was published with the old definition: %v", got)
		}
		d.recover(db)

		// Without any row after it, the poller notices.
		db.Exec("SET GLOBAL gtid_purged='+aaaaaaaa-aaaa-4aaa-8aaa-aaaaaaaaaaaa:1'")
		d.awaitError("SOURCE_UNLOGGED_TRANSACTIONS")
	})
}

func TestOrdinaryMaintenanceRaisesNoAlarm(t *testing.T) {
	eachFlavor(t, "", "files gtids mariadb", func(t *testing.T, f flavor) {
		db, d := single(t, f)
		purge := func() {
			file, _ := db.LogEnd()
			db.Exec("PURGE BINARY LOGS TO '" + file + "'")
		}
		for _, step := range []func(){func() { db.Exec("FLUSH BINARY LOGS") }, func() { db.Restart() }, func() { db.Kill(); db.Restart() }, func() { db.Exec("FLUSH TABLES") }} {
			step()
			d.insert(db, 1)
			d.awaitEqual(db)
			purge()
			d.Stop()
			d.start()
			d.insert(db, 1)
			d.awaitEqual(db)
		}
	})
}

// client returns a command of the server's own programs that connects to it.
func client(db *testenv.Server, program string, args ...string) *exec.Cmd {
	_, port, _ := strings.Cut(db.Addr, ":")
	return exec.Command(filepath.Join(db.Query("SELECT @@basedir")[0][0], "bin", program), append([]string{"--no-defaults", "-h127.0.0.1", "-P" + port, "-uroot"}, args...)...)
}

func replaceDirectory(t *testing.T, old, replacement string) {
	t.Helper()
	if err := os.RemoveAll(old); err != nil {
		t.Fatal(err)
	}
	run(t, exec.Command("cp", "-a", replacement, old))
}

func run(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var errors strings.Builder
	cmd.Stderr = &errors
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &errors)
	}
	return string(out)
}
