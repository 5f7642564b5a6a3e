//go:build integration

package topology

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// fileDrift describes the drift records of the file sink, which has no auto_repair.
func (d *deployment) fileDrift() (text string) {
	for _, r := range d.report().Destinations[0].Sinks[0].Notes().Drift {
		text += r.Cause + ": " + r.Detail + "\n"
	}
	return text
}

// awaitOutput returns the file sink's output once it contains a text.
func (d *deployment) awaitOutput(want string) string {
	d.t.Helper()
	var text []byte
	d.Await(want, patience, func(*admin.Report) bool {
		text, _ = os.ReadFile(d.out)
		return strings.Contains(string(text), want)
	})
	return string(text)
}

// I17: green's test row has the ID of a later real one. Its old delete must not remove that row for good.
func TestGreensOwnWritesAreDrift(t *testing.T) {
	eachFlavor(t, "mariadb", "gtids", func(t *testing.T, f flavor) {
		s := f.blueGreen(t)
		d := newMirror(t, s.blue.Addr)
		d.start()
		d.AwaitReady()
		s.change(d.deployment, "INSERT INTO shop.items (id) VALUES (1)", "DELETE FROM shop.items WHERE id = 1", "FLUSH BINARY LOGS")
		s.change(d.deployment, "UPDATE shop.items SET net = 77 WHERE id = 2")
		d.awaitMirrored(s.blue)
		s.switchOver(d.deployment)
		d.start()
		d.awaitMirrored(s.green)
		expect(t, d.fileDrift(), "own changes")

		if out, err := d.command("recover", "--sink", "out", "--choice", "acknowledge", "--yes"); err != nil {
			t.Fatalf("recover: %v\n%s", err, out)
		}
		d.Stop()
		d.start()
		d.insert(s.green, 1)
		d.awaitMirrored(s.green)
		if drift := d.fileDrift(); drift != "" {
			t.Errorf("after a restart: %s", drift)
		}
	})
}

// I12, I17: only changes of captured rows count, in whatever form the server logs them.
func TestWhichOfGreensChangesAreDrift(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	const (
		harmless = "CREATE DATABASE other; CREATE TABLE other.t (id INT); INSERT INTO other.t VALUES (1); ANALYZE TABLE shop.items; CREATE INDEX i ON shop.items (net)"
		write    = "INSERT INTO shop.items (id) VALUES (1000)"
		compress = "SET binlog_transaction_compression = ON; "
	)
	for name, c := range map[string]struct {
		flavor, statements string
		drift              bool
	}{
		"harmless":            {"gtids", compress + harmless, false},
		"harmless on MariaDB": {"mariadb", harmless, false},
		"compressed":          {"gtids", compress + write, true},
		"own domain":          {"mariadb", "SET gtid_domain_id = 7; " + write, true},
		"truncate":            {"mariadb", "TRUNCATE shop.items", true},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "harmless" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			s := flavors[c.flavor].blueGreen(t)
			d := deployLimited(t, s.blue.Addr)
			s.change(d, strings.Split(c.statements, "; ")...)
			s.switchOver(d)
			d.start()
			d.awaitOutput(fmt.Sprintf(`"id":%d,`, d.rows))
			if drift := d.fileDrift(); (drift != "") != c.drift || strings.Contains(d.Log(), "cannot search") {
				t.Errorf("the drift is %q\n%s", drift, d.Log())
			}
		})
	}
}

// A position on MariaDB names only the last writer, so a former primary's transactions look unread.
func TestReturnToAFormerPrimaryIsNoDrift(t *testing.T) {
	eachFlavor(t, "", "mariadb", func(t *testing.T, f flavor) {
		first, second := f.pair(t)
		first.Exec("INSERT INTO shop.items (id) VALUES (1000)")
		awaitReplication(t, second, first)
		promote(second)
		replicate(first, second)
		second.Exec("DELETE FROM shop.items")
		d := deploy(t, second.Addr)
		s := blueGreen{second, first}
		s.change(d)
		s.switchOver(d)
		d.start()
		d.awaitEqual(first)
		if drift := d.fileDrift(); drift != "" {
			t.Error(drift)
		}
	})
}

// I3: continuing must not skip a delete that green still has.
func TestGreenHasPurgedItsOwnStatement(t *testing.T) {
	eachFlavor(t, "gtids", "mariadb", func(t *testing.T, f flavor) {
		s := f.blueGreen(t)
		late := deployLimited(t, s.blue.Addr)
		late.Stop()
		masked := newDeployment(t, s.blue.Addr)
		masked.maskEmail()
		masked.start()
		masked.AwaitReady()
		d := deployLimited(t, s.blue.Addr)
		own := "SELECT CONCAT(@@server_uuid, ':1')"
		if s.green.MariaDB() {
			s.green.Exec("SET gtid_domain_id = 7")
			own = "SELECT CONCAT('7-', @@server_id, '-1')"
		}
		own = "switchover: " + s.green.Query(own)[0][0]
		s.change(d, "ANALYZE TABLE shop.items")
		s.green.PurgeBinlog()
		s.change(d)
		masked.awaitEqual(s.blue)
		masked.Stop()
		d.Stop()
		s.blue.Exec("DELETE FROM shop.items WHERE id = 1")
		awaitReplication(t, s.green, s.blue)
		promote(s.green)
		for _, each := range []*deployment{late, masked, d} {
			each.config = strings.Replace(each.config, s.blue.Addr, s.green.Addr, 1)
			each.start()
		}
		late.awaitError("SOURCE_BINLOG_PURGED", "--choice snapshot")
		masked.awaitError(own, "--choice snapshot")
		d.insert(s.green, 1)
		d.awaitEqual(s.green)
		expect(t, d.fileDrift(), "lost_position")
	})
}

// I12, I16: the dead primary never had the replica's statement, so nobody waits for it.
func TestFailoverToAReplicaThatPurgedItsOwnStatement(t *testing.T) {
	eachFlavor(t, "", "gtids mariadb", func(t *testing.T, f flavor) {
		s := f.blueGreen(t)
		primary, replica := s.blue, s.green
		if replica.MariaDB() {
			replica.Exec("SET gtid_domain_id = 7")
		}
		replica.Exec("FLUSH PRIVILEGES")
		replica.PurgeBinlog()
		d, masked := newDeployment(t, primary.Addr, replica.Addr), newDeployment(t, primary.Addr, replica.Addr)
		d.config = strings.Replace(d.config, "    tables:", "    on_lost_position: latest\n    tables:", 1)
		second, paused := d.addSink("second"), d.addSink("paused")
		masked.maskEmail()
		for _, each := range []*deployment{d, masked} {
			each.start()
			each.awaitSource(primary)
		}
		write := func() {
			d.insert(primary, 1)
			awaitReplication(t, replica, primary)
			d.awaitEqual(primary)
			masked.awaitEqual(primary)
		}
		write()
		paused().awaitEqual(primary)
		d.mustRun("pause", "--sink", "paused")
		d.check("would continue with a drift record")
		masked.check("would stop")

		// A restart of the primary needs neither a drift record nor an operator.
		primary.Stop()
		masked.awaitError("waiting for " + primary.Addr)
		primary.Restart()
		masked.awaitSource(primary)
		d.awaitSource(primary)
		replica.Exec("STOP SLAVE")
		replica.Exec("START SLAVE")
		write()
		if drift := d.fileDrift(); drift != "" {
			t.Errorf("after a restart: %s", drift)
		}

		primary.Kill()
		promote(replica)
		d.insert(replica, 2)
		d.awaitEqual(replica)
		second().awaitEqual(replica)
		expect(t, d.fileDrift(), "purged transactions of its own")
		d.mustRun("resume", "--sink", "paused")
		paused().awaitEqual(replica)
		d.rejectLoss()

		masked.awaitError("only transactions of its own", "--choice snapshot")
		masked.rows = d.rows
		masked.recover(replica)
	})
}

// hideEmail gives all sinks a rule for shop.users.
func (s blueGreen) hideEmail(d *deployment, byReload bool) {
	s.blue.Exec("CREATE TABLE shop.users LIKE shop.items")
	s.blue.Exec("INSERT INTO shop.users (id) VALUES (500)")
	s.blue.Exec("ALTER TABLE shop.items DROP email")
	awaitReplication(d.t, s.green, s.blue)
	if byReload {
		d.start()
		d.AwaitReady()
	}
	d.config = strings.ReplaceAll(d.config, "codec:", "columns: [{ table: shop.users, exclude: [email] }], codec:")
	if !byReload {
		d.start()
	} else {
		d.WriteConfig(d.config)
		out, _ := d.command("reload")
		expect(d.t, out, "configuration reloaded")
	}
	d.AwaitReady()
}

var unloggedRename = []string{"SET sql_log_bin = 0", "RENAME TABLE shop.users TO shop.people", "SET sql_log_bin = 1"}

func (d *deployment) expectHiddenEmail(db *testenv.Server, id int) {
	d.t.Helper()
	db.Exec(fmt.Sprintf("INSERT INTO shop.people (id) VALUES (%d)", id))
	if text := d.awaitOutput(fmt.Sprintf(`"id":%d,`, id)); strings.Contains(text, "secret") {
		d.t.Errorf("an excluded value was published:\n%s", text)
	}
}

// I16: green has renamed a table with rules in a statement that the stream never shows.
func TestRulesFollowATableThatVanishes(t *testing.T) {
	eachFlavor(t, "gtids", "files mariadb", func(t *testing.T, f flavor) {
		s := f.blueGreen(t)
		d := newMirror(t, s.blue.Addr)
		s.hideEmail(d.deployment, false)
		if s.green.MariaDB() {
			s.change(d.deployment, unloggedRename[1])
		} else {
			s.change(d.deployment, unloggedRename...)
		}
		d.awaitMirrored(s.blue)
		s.switchOver(d.deployment)
		d.start()
		d.expectHiddenEmail(s.green, 501)
		d.Await("the fill of the new table", patience, func(r *admin.Report) bool {
			tables := r.Destinations[0].Sinks[1].Notes().Tables
			return len(tables) > 1 && tables[1].Table == "shop.people" && tables[1].State == admin.TableEqual
		})
		var mirrored string
		consume.Kafka(t, d.brokers, strings.TrimSuffix(d.topic, "items")+"people", false, func(m workload.Message) { mirrored += string(m.Value) })
		if !strings.Contains(mirrored, `"id":500`) || strings.Contains(mirrored, "secret") {
			t.Errorf("the mirror has %s", mirrored)
		}
		d.Stop()
		d.start()
		d.expectHiddenEmail(s.green, 502)
		d.check("covers column email through shop.users.email")

		d.Stop()
		d.config = strings.ReplaceAll(d.config, "columns: [", "columns: [{ table: shop.people, inherit: false }, ")
		d.start()
		s.green.Exec("INSERT INTO shop.people (id) VALUES (503)")
		d.awaitOutput("secret")
	})
}

// I16: the same holds where the former server's definitions are gone, or were never saved.
func TestRulesFollowWithoutDefinitions(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, cause := range []string{"schema: log", "schema: log, after a reload", "snapshot", "earliest"} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			s := flavor{"mysql", append([]string{"--binlog-row-metadata=FULL"}, flavors["gtids"].options...)}.blueGreen(t)
			d := newDeployment(t, s.blue.Addr)
			purged := !strings.HasPrefix(cause, "schema: log")
			if !purged {
				d.config += "    schema: log\n"
			}
			s.hideEmail(d, strings.HasSuffix(cause, "reload"))
			s.change(d, unloggedRename...)
			s.switchOver(d)
			if purged {
				s.green.PurgeBinlog()
			}
			d.start()
			if purged {
				d.awaitError("SOURCE_BINLOG_PURGED", "--choice snapshot")
				if out, err := d.command("recover", "--choice", cause, "--yes"); err != nil {
					t.Fatalf("recover: %v\n%s", err, out)
				}
			}
			if cause == "snapshot" {
				d.awaitOutput(`"id":500,`)
			}
			d.expectHiddenEmail(s.green, 501)
		})
	}
}
