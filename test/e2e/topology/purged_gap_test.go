//go:build integration

package topology

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// newMirror adds a Kafka mirror to the file sink, and reads with the documented grants.
func newMirror(t *testing.T, address string) *busyDeployment {
	k, name := testenv.Kafka(t), testenv.Name(t)
	d := &busyDeployment{deployment: newDeployment(t, address), brokers: k.Bootstrap, topic: name + ".items", repairs: true}
	d.config = "deployment: " + name + strings.Replace(d.config, "user: repl", "user: limited", 1) +
		fmt.Sprintf("      - { name: mirror, mirror: true, auto_repair: { load: 100%%, delay: 1s }, codec: maxwell, topic: '%s.{table}', kafka: { brokers: [%q] } }\n",
			name, k.Bootstrap[0])
	return d
}

// awaitMirrored waits until the mirror's topic has the rows of db, and a comparison has proved that.
func (d *busyDeployment) awaitMirrored(db *testenv.Server) {
	d.t.Helper()
	want := selectAll(db)
	d.Await("an equal mirror", patience, func(r *admin.Report) bool {
		for _, sink := range r.Destinations[0].Sinks {
			if tables := sink.Notes().Tables; sink.Name == "mirror" && len(tables) > 0 {
				return tables[0].State == admin.TableEqual && maps.Equal(d.table(), want)
			}
		}
		return false
	})
}

// I3, I17: purged files that may hide a GTID gap cause one warning and a repair, but no stop.
func TestPurgedGTIDGap(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	const warning = "may have had unread transactions without GTIDs"
	db := newModeServer(t, "mysql", false)
	createAccount(db.Server)
	d := newMirror(t, db.Addr)
	d.start()
	d.AwaitReady()
	db.insert()
	d.awaitMirrored(db.Server)
	d.Stop()
	d.checkStopped()
	run := func(reason string, warnings int) {
		t.Helper()
		out, err := d.command("run", "--once")
		if err != nil || strings.Count(out, warning) != warnings || !strings.Contains(out, reason) {
			t.Fatalf("run --once: %v, want %d warnings with %q:\n%s", err, warnings, reason, out)
		}
		if got, want := d.table(), selectAll(db.Server); !maps.Equal(got, want) {
			t.Fatalf("the mirror has %v, want %v", got, want)
		}
	}
	purgeGap := func() {
		db.stepTo("OFF", func() {})
		db.insert()
		db.stepTo("ON", func() {})
		db.PurgeBinlog()
	}

	db.Exec("FLUSH BINARY LOGS")
	db.PurgeBinlog()
	run("", 0)

	purgeGap()
	run("gtid_mode has been set", 1)
	run("", 0)
	if out, _ := d.command("recover", "--json"); strings.Contains(out, "purged binlog files") {
		t.Errorf("a sink without auto_repair has drift:\n%s", out)
	}
	if !testenv.Full() {
		return
	}

	purgeGap()
	db.Restart()
	run("the source has restarted", 1)
}

// MySQL 5.7 does not show when a variable was set, so only a reader that has passed the files knows that they were empty.
func TestPurgedFilesWithoutEvidence(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	const reason = "does not show when gtid_mode was set"
	db := newModeServer(t, "mysql57", false)
	live, stopped := deploy(t, db.Addr), deploy(t, db.Addr)
	stopped.Stop()
	db.Exec("FLUSH BINARY LOGS")
	db.Exec("FLUSH BINARY LOGS")
	file, _ := db.LogEnd()
	live.Await("the purge of the files that it has read", patience, func(*admin.Report) bool {
		db.Exec("PURGE BINARY LOGS TO '" + file + "'")
		return len(db.Query("SHOW BINARY LOGS")) == 1
	})
	db.KillDumps()
	db.insert()
	live.awaitEqual(db.Server)
	stopped.start()
	stopped.awaitEqual(db.Server)
	expect(t, stopped.Log(), reason)
	if strings.Contains(live.Log(), reason) {
		t.Error("files that were read count as unread")
	}
}
