//go:build integration

package topology

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const release06 = "a501a556"

var incidents = []struct {
	name          string
	quick         string // the flavor of the quick tier
	stateOnSource bool
	drift         string // the cause of a record that even the file sink must have, or "none"
	happen        func(*site)
}{
	{name: "switchover", drift: "none", happen: (*site).switchOver},
	{name: "logged writes on green", happen: func(s *site) {
		s.writeOnGreen()
		s.switchOver()
	}},
	{name: "unlogged writes on green", quick: "mariadb", happen: func(s *site) {
		unlogged(s.green, "UPDATE shop.items SET net = 77 WHERE id = 1", "DELETE FROM shop.items WHERE id = 2", "INSERT INTO shop.owners VALUES (77, 1, 'idle')")
		s.switchOver()
	}},
	{name: "lossy failover", quick: "gtids", stateOnSource: true, drift: "lost_position", happen: func(s *site) {
		awaitReplication(s.t, s.green, s.blue)
		s.green.Exec("STOP SLAVE")
		s.blue.Exec("UPDATE shop.items SET net = 77 WHERE id = 1")
		s.blue.Exec("DELETE FROM shop.items WHERE id = 2")
		s.blue.Exec("INSERT INTO shop.owners VALUES (77, 1, 'idle')")
		s.awaitWrites()
		s.followAdvice()
		s.blue.Kill()
		promote(s.green)
		s.primary = s.green
	}},
	{name: "restored state", drift: "lost_position", happen: func(s *site) {
		s.restoreBackup()
		s.mustRun("sink", "reset", "--sink", "kafka", "--reconcile", "--yes")
		s.start()
	}},
	{name: "restored state without a reset", quick: "mariadb", drift: "lost_position", happen: func(s *site) {
		s.restoreBackup()
		s.start()
	}},
	{name: "copied topics", happen: func(s *site) {
		next := testenv.NewKafka(s.t, 1).Bootstrap
		s.mustRun("pause")
		consume.CopyKafka(s.t, s.brokers, next, s.name)
		consume.CopyKafka(s.t, s.brokers, next, "_binlogmq_markers")
		s.blue.Exec("DELETE FROM shop.owners WHERE id = 1")
		s.config = strings.Replace(s.config, s.brokers[0], next[0], 1)
		s.brokers = next
		s.saveConfig()
		s.mustRun("reload")
		s.mustRun("resume")
	}},
}

// I17: after an incident and its recommended recovery, a table is equal only if it is.
func TestIncidents(t *testing.T) {
	t.Parallel()
	for _, incident := range incidents {
		t.Run(incident.name, func(t *testing.T) {
			others := strings.Replace("files gtids mariadb", incident.quick, "", 1)
			eachFlavor(t, incident.quick, others, func(t *testing.T, f flavor) {
				s := newSite(t, f, incident.stateOnSource)
				s.start()
				s.awaitTrulyEqual()
				s.startApplication(s.blue.Addr, s.green.Addr)
				incident.happen(s)
				s.followAdvice()
				s.awaitWrites()
				s.quiet()
				s.followAdvice()
				s.awaitTrulyEqual()

				records := sinkNotes(new(s.report()), "out").Drift
				expected := slices.ContainsFunc(records, func(d admin.Drift) bool { return d.Cause == incident.drift })
				if incident.drift == "none" {
					s.expectNoDrift()
				} else if incident.drift != "" && !expected {
					t.Errorf("the file sink has the records %+v, want %s", records, incident.drift)
				}
			})
		})
	}
}

// writeOnGreen tries out a key that blue uses later, and changes a row for good.
func (s *site) writeOnGreen() {
	s.green.Exec("INSERT INTO shop.owners VALUES (4, 0, 'idle')")
	s.green.Exec("DELETE FROM shop.owners WHERE id = 4")
	s.green.Exec("UPDATE shop.items SET net = 77 WHERE id = 1")
	s.blue.Exec("INSERT INTO shop.owners VALUES (4, 4, 'busy')")
	s.followAdvice()
}

// restoreBackup leaves binlogmq stopped, with a proof that verify had refuted after the backup.
func (s *site) restoreBackup() {
	backup := filepath.Join(s.t.TempDir(), "backup")
	s.Stop()
	replaceDirectory(s.t, backup, s.stateDir)
	s.start()
	s.followAdvice()
	unlogged(s.blue, "UPDATE shop.owners SET net = 77")
	if out, err := s.command("verify", "--sink", "kafka", "--tables", "shop.owners"); err == nil {
		s.t.Fatalf("verify found no difference:\n%s", out)
	}
	s.Kill()
	replaceDirectory(s.t, s.stateDir, backup)
}

// A reader can reconnect to another server long before that sends a transaction.
func TestIdleSwitchoverVoidsProofs(t *testing.T) {
	eachFlavor(t, "mariadb", "files gtids", func(t *testing.T, f flavor) {
		s := newSite(t, f, false)
		s.start()
		s.followAdvice()
		s.awaitTrulyEqual()
		unlogged(s.green, "UPDATE shop.items SET net = 77 WHERE id = 1")
		s.switchOver()
		s.awaitSource(s.green)
		s.awaitTrulyEqual()
	})
}

// Release 0.6 saved no server with its proofs. Without GTIDs, it also leaves a stop with the cure "continue".
func TestUpgradeDuringASwitchover(t *testing.T) {
	eachFlavor(t, "", "files gtids", func(t *testing.T, f flavor) {
		s := newSite(t, f, false)
		_, s.binary = testenv.Release(t, testenv.OldOrLast(release06))
		s.start()
		s.awaitTrulyEqual()
		if s.blue.GTIDs() {
			unlogged(s.green, "UPDATE shop.items SET net = 77 WHERE id = 1")
			s.Stop()
			s.switchOver()
		} else {
			s.writeOnGreen()
			s.switchOver()
			s.awaitError("--choice continue")
			s.Kill()
			s.mustRun("recover", "--choice", "continue", "--yes")
		}
		s.binary = ""
		s.start()
		s.followAdvice()
		s.awaitTrulyEqual()
	})
}

func TestUnbrokenStreamReadsNoTable(t *testing.T) {
	eachFlavor(t, "", "gtids files mariadb", func(t *testing.T, f flavor) {
		s := newSite(t, f, true)
		s.blue.Exec("SET GLOBAL log_output = 'TABLE', general_log = ON")
		reads := func() string {
			return s.blue.Query("SELECT COUNT(*) FROM mysql.general_log WHERE user_host LIKE 'limited%' AND argument LIKE 'SELECT%FROM `shop`.%' AND argument NOT LIKE '%LIMIT 0%'")[0][0]
		}
		_, s.binary = testenv.Release(t, testenv.OldOrLast(release06))
		s.start()
		s.awaitTrulyEqual()
		s.Stop()
		before := reads()

		s.binary = ""
		s.start()
		s.startApplication(s.blue.Addr)
		s.followAdvice()
		s.Stop()
		s.start()
		s.followAdvice()

		owner, address := s.Child, process.FreeAddress(t)
		s.config = strings.ReplaceAll(s.config, s.admin, address)
		s.admin = address
		s.start()
		owner.Kill()
		s.followAdvice()

		s.mustRun("pause")
		s.mustRun("resume")
		s.blue.Exec("KILL " + s.blue.Query("SELECT MAX(id) FROM information_schema.processlist WHERE user = 'limited' AND command LIKE 'Binlog Dump%'")[0][0])
		s.quiet()
		s.followAdvice()
		s.awaitTrulyEqual()
		s.Stop()
		s.mustRun("run", "--once") // it does all that is due
		if after := reads(); after != before || before == "0" {
			t.Errorf("the first start read tables %s times, and now there are %s reads", before, after)
		}
	})
}
