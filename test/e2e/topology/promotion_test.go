//go:build integration

package topology

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const awaitingPrimary = "SOURCE_AWAITING_PRIMARY"

// streams returns how many streams the current process has begun.
func (d *deployment) streams() int { return strings.Count(d.Log(), "reading the source") }

// awaitPromotionWait fails if binlogmq begins more than that many streams, instead of waiting for a writable server.
func (d *deployment) awaitPromotionWait(streams int) {
	d.t.Helper()
	d.Await("the wait for a writable server", patience, func(r *admin.Report) bool {
		if d.streams() > streams {
			d.t.Fatalf("the stream has moved to %s, which is not promoted", r.Destinations[0].Source)
		}
		return !r.Healthy() && strings.Contains(r.Destinations[0].Error, awaitingPrimary)
	})
}

// A primary crashes under writes. Its asynchronous replica, and the primary itself after a restart, then
// have transactions that never committed. The topic gets none of them, and nobody is asked.
func TestCrashesOfASemiSyncPrimary(t *testing.T) {
	t.Parallel()
	seed := testenv.Seed()
	t.Logf("seed %d", seed)
	for round := range testenv.ByTier(1, 30) {
		name := []string{"mariadb", "files", "gtids"}[round%3]
		restart := []string{"never", "while binlogmq waits", "while binlogmq is down"}[(round+round/3)%3]
		t.Run(fmt.Sprintf("%d %s restart %s", round, name, restart), func(t *testing.T) {
			t.Parallel()
			f := flavors[name]
			random := rand.New(rand.NewPCG(seed, uint64(round)))
			async := f.start(t)
			s := newSemiSyncPair(t, f, 2*time.Millisecond, async)
			if round%4 == 0 && name != "files" { // by mistake, which only GTIDs reveal
				async.Exec("SET GLOBAL read_only=OFF")
			}
			replicas := []string{s.replica.Addr, async.Addr}
			if random.IntN(2) == 0 {
				slices.Reverse(replicas)
			}
			t.Logf("the replicas are %v, of which %s is asynchronous", replicas, async.Addr)
			s.deploy("", s.primary.Addr, replicas[0], replicas[1])

			rows := int64(10 + random.IntN(40))
			if round%5 == 4 { // both replicas are connected until the crash
				defer s.load(s.primary, 4, 10*time.Millisecond)()
				s.Await("some rows", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].Messages >= rows })
			} else {
				s.cutReplica(rows)
				process.Eventually(t, "an uncommitted row on the asynchronous replica", patience, func() bool {
					return len(selectAll(async)) > len(selectAll(s.primary))
				})
			}
			readOnly := append(slices.Clone(f.options), "--read-only")
			if restart == "while binlogmq is down" {
				s.Kill()
				s.primary.Kill()
				s.primary.Restart(readOnly...)
				s.promoteReplica()
				s.start()
			} else {
				streams := s.streams()
				s.primary.Kill()
				if restart != "never" {
					s.primary.Restart(readOnly...)
					reconnects := s.report().Destinations[0].Reconnects
					s.Await("an attempt after the restart", patience, func(r *admin.Report) bool {
						return r.Destinations[0].Reconnects > reconnects || s.streams() > streams
					})
				}
				s.awaitPromotionWait(streams)
				s.promoteReplica()
			}
			s.Await("a stream", patience, func(r *admin.Report) bool { return r.Destinations[0].Connected })
			if got := s.report().Destinations[0].Source; got != s.replica.Addr {
				t.Fatalf("the stream is on %s instead of the new primary", got)
			}
			s.expectSurvivor()
		})
	}
}

// The wait outlasts a restart of binlogmq, and recover ends it, with or without a running process.
func TestEndingTheWaitForAPrimary(t *testing.T) {
	eachFlavor(t, "gtids", "files mariadb", func(t *testing.T, f flavor) {
		for _, when := range []string{"running", "restarted", "stopped"} {
			t.Run(when, func(t *testing.T) {
				if when != "running" {
					testenv.FullOnly(t)
				}
				t.Parallel()
				s := newSemiSyncSite(t, f, 0, "")
				s.insert(s.primary, 2)
				s.CatchUp(s.primary, patience)
				awaitReplication(t, s.replica, s.primary)
				s.primary.Kill()
				s.awaitPromotionWait(1)
				if when != "running" {
					s.Stop()
					s.start()
					s.awaitPromotionWait(0)
				}
				text, _ := s.command("status")
				expect(t, strings.Join(strings.Fields(text), " "), awaitingPrimary, "waiting for a writable server", "binlogmq recover")
				path := s.ConfigFile()
				if when == "stopped" {
					s.Stop()
					path = filepath.Join(t.TempDir(), "config.yaml")
					if err := os.WriteFile(path, []byte(s.config), 0o600); err != nil {
						t.Fatal(err)
					}
				}
				listing, _ := process.Command(t, "recover", "-c", path).CombinedOutput()
				text = string(listing)
				expect(t, strings.Join(strings.Fields(text), " "), awaitingPrimary, "continue", "never committed")
				process.Command(t, "recover", "--choice", "continue", "--yes", "-c", path).Expect(0)
				if when == "stopped" {
					s.start()
				}
				s.awaitSource(s.replica)
				s.promoteReplica()
				s.expectSurvivor()
			})
		}
	})
}

// A replica that has applied waiting transactions is not ahead of their primary, even after its
// replication breaks. Neither is a replica of that replica, which only GTIDs can show.
func TestUncommittedTransactionsAreNoLead(t *testing.T) {
	eachFlavor(t, "", "gtids files mariadb", func(t *testing.T, f flavor) {
		async := f.start(t)
		chained := f.start(t)
		replicate(chained, async)
		s := newSemiSyncPair(t, f, 2*time.Millisecond, async)
		addresses := []string{s.primary.Addr, async.Addr}
		if s.primary.MariaDB() || s.primary.GTIDs() {
			addresses = append(addresses, chained.Addr)
		}
		s.deploy("", addresses...)
		s.cutReplica(20)
		process.Eventually(t, "an uncommitted row on the replicas", patience, func() bool {
			return len(selectAll(chained)) > len(selectAll(s.primary))
		})
		s.Await("the report of the wait", patience, func(r *admin.Report) bool { return r.Destinations[0].CommitWait != "" })
		async.Exec("STOP SLAVE IO_THREAD")
		s.expectToStayOn(s.primary)
	})
}

// A new primary that was not listed ends the wait with a reload.
func TestListingTheNewPrimary(t *testing.T) {
	eachFlavor(t, "", "gtids", func(t *testing.T, f flavor) {
		async := f.start(t)
		s := newSemiSyncPair(t, f, 0, async)
		s.deploy("", s.primary.Addr, async.Addr)
		s.cutReplica(10)
		s.primary.Kill()
		s.promoteReplica()
		s.awaitPromotionWait(1)
		text, _ := os.ReadFile(s.ConfigFile())
		edited := strings.Replace(string(text), s.primary.Addr, s.replica.Addr, 1)
		if err := os.WriteFile(s.ConfigFile(), []byte(edited), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := s.command("reload"); err != nil {
			t.Fatalf("reload: %v\n%s", err, out)
		}
		s.expectSurvivor()
	})
}

// Neither an ordinary restart, nor a demotion, nor reading a replica leaves a destination waiting.
func TestSemiSyncMaintenanceNeedsNobody(t *testing.T) {
	eachFlavor(t, "", "gtids files mariadb", func(t *testing.T, f flavor) {
		s := newSemiSyncSite(t, f, 0, "")
		s.insert(s.primary, 2)
		s.CatchUp(s.primary, patience)

		s.primary.Stop()
		s.awaitPromotionWait(1)
		s.primary.Restart()
		s.primary.SemiSync(true)
		s.replica.Exec("STOP SLAVE")
		s.replica.Exec("START SLAVE")
		s.insert(s.primary, 2)
		s.CatchUp(s.primary, patience)
		s.awaitSource(s.primary)
		s.Await("the wait for commits", patience, func(*admin.Report) bool {
			log := s.Log()
			return strings.LastIndex(log, waitsForCommits) > strings.LastIndex(log, "as soon as they are logged")
		})

		// The first step of a switchover happens while binlogmq is down, and leaves a backlog.
		s.Stop()
		s.insert(s.primary, 2)
		s.primary.Exec("SET GLOBAL read_only=ON")
		s.start()
		s.awaitSource(s.primary)
		s.CatchUp(s.primary, patience)

		// The destination no longer reads a primary, so any server will do.
		awaitReplication(t, s.replica, s.primary)
		s.primary.Stop()
		s.awaitSource(s.replica)
		streams := s.streams()
		s.replica.Restart(append(slices.Clone(f.options), "--read-only")...)
		s.Await("another stream", patience, func(*admin.Report) bool { return s.streams() > streams })
		if strings.Contains(s.Log(), awaitingPrimary) {
			t.Error("the destination has waited for a writable server")
		}
		promote(s.replica)
		s.expectSurvivor()
	})
}

// The demoted primary keeps replicating, but a replica can apply what never commits. So the stream
// follows the switchover, and the next crash is lossless too.
func TestSwitchoverKeepsTheProtection(t *testing.T) {
	eachFlavor(t, "gtids", "mariadb", func(t *testing.T, f flavor) {
		s := newSemiSyncSite(t, f, 0, "")
		s.insert(s.primary, 2)
		s.primary.Exec("SET GLOBAL read_only=ON")
		awaitReplication(t, s.replica, s.primary)
		s.promoteReplica()
		s.primary.SemiSync(false)
		if s.primary.MariaDB() {
			s.primary.Exec("SET GLOBAL gtid_slave_pos=@@gtid_binlog_pos")
		}
		s.primary.Acknowledge(s.replica, s.replica.Addr)
		s.expectSurvivor()

		awaitReplication(t, s.primary, s.replica)
		streams := s.streams()
		s.replica.Kill()
		s.awaitPromotionWait(streams)
		promote(s.primary)
		s.primary, s.replica = s.replica, s.primary
		s.expectSurvivor()
	})
}

// A replica may serve the backlog that the new primary has purged, once it has nothing in doubt.
func TestBacklogAfterASemiSyncPrimary(t *testing.T) {
	eachFlavor(t, "", "gtids mariadb", func(t *testing.T, f flavor) {
		async := f.start(t)
		s := newSemiSyncPair(t, f, 0, async)
		s.deploy("", s.primary.Addr, async.Addr, s.replica.Addr)
		s.insert(s.primary, 1)
		s.CatchUp(s.primary, patience)
		s.Stop()
		s.insert(s.primary, 3)
		awaitReplication(t, async, s.primary)
		awaitReplication(t, s.replica, s.primary)
		s.primary.Kill()
		promote(s.replica)
		s.replica.PurgeBinlog()
		s.start()
		s.awaitPromotionWait(0) // its relay log may have more
		async.Exec("STOP SLAVE")
		replicate(async, s.replica)
		s.awaitSource(async)
		s.insert(s.replica, 1)
		awaitReplication(t, async, s.replica)
		want := selectAll(s.replica)
		s.Await("all rows, once each", patience, func(r *admin.Report) bool {
			time.Sleep(200 * time.Millisecond) // reading the topic is costly
			got, duplicates := s.consumed()
			return r.Healthy() && maps.Equal(got, want) && duplicates == 0
		})
	})
}
