//go:build integration

package topology

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var (
	gtidModes    = []string{"OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"}
	advisedMode  = regexp.MustCompile(`fix: SET GLOBAL gtid_mode=(\w+)`)
	advisedRetry = regexp.MustCompile(`binlogmq recover.* --choice retry --yes`)
)

// modeServer is a source whose gtid_mode changes, and the application that writes to it.
type modeServer struct {
	*testenv.Server
	restarts bool // it changes the mode by a restart
	rows     int
}

func newModeServer(t *testing.T, kind string, restarts bool) *modeServer {
	db := &modeServer{Server: testenv.NewMySQL(t, kind, flavors["gtids"].options...), restarts: restarts}
	createTable(db.Server)
	return db
}

func (db *modeServer) mode() string { return db.Query("SELECT @@GLOBAL.gtid_mode")[0][0] }

func (db *modeServer) insert() {
	db.rows++
	db.Exec(fmt.Sprintf("INSERT INTO shop.items (id, net, state) VALUES (%d, %d, 'busy')", db.rows, 7*db.rows))
}

// stepTo sets the mode online, and calls between in each mode that it passes.
func (db *modeServer) stepTo(mode string, between func()) {
	at, to := slices.Index(gtidModes, db.mode()), slices.Index(gtidModes, mode)
	for at != to {
		at += max(-1, min(1, to-at))
		if db.Exec("SET GLOBAL gtid_mode=" + gtidModes[at]); at != to {
			between()
		}
	}
}

// switchTo changes the mode while the application writes.
func (db *modeServer) switchTo(mode string) {
	if db.insert(); db.restarts {
		db.Restart("--gtid-mode="+mode, "--enforce-gtid-consistency=ON")
	} else {
		db.stepTo(mode, db.insert)
	}
}

// followAdvice does only what status recommends, until the sinks have each row once. It then
// restores the mode, and returns how often the destination had stopped.
func (d *deployment) followAdvice(db *modeServer, others ...func() map[string]string) (stops int) {
	d.t.Helper()
	want, mode := selectAll(db.Server), db.mode()
	d.Await("all rows", patience, func(r *admin.Report) bool {
		problem, phase := r.Destinations[0].Error, r.Destinations[0].Phase
		if strings.Contains(problem, "--choice") && (phase == "running" || phase == "failed") {
			advised := advisedMode.FindStringSubmatch(problem)
			if stops++; stops > 1 || advised == nil || !advisedRetry.MatchString(problem) {
				d.t.Fatalf("stop %d: %s", stops, problem)
			}
			db.stepTo(advised[1], func() {}) // the mode may have moved on since the stop
			if out, err := d.command("recover", "--choice", "retry", "--yes"); err != nil {
				d.t.Fatalf("recover: %v\n%s", err, out)
			}
			return false
		}
		got, duplicates := d.published()
		if duplicates > 0 {
			d.t.Fatalf("%d rows are duplicated", duplicates)
		}
		differs := func(table func() map[string]string) bool { return !maps.Equal(table(), want) }
		return r.Healthy() && r.Ready() && maps.Equal(got, want) && !slices.ContainsFunc(others, differs)
	})
	db.stepTo(mode, func() {})
	return stops
}

// expectGTIDs fails unless the next transaction gives the stream a position with GTIDs.
func (d *deployment) expectGTIDs(db *modeServer) {
	d.t.Helper()
	db.insert()
	d.awaitEqual(db.Server)
	executed := db.Query("SELECT @@GLOBAL.gtid_executed")[0][0]
	d.Await("the position "+executed, patience, func(r *admin.Report) bool {
		return strings.Contains(r.Destinations[0].Position, strings.ReplaceAll(executed, "\n", ""))
	})
}

// I3, I13: rows that were written without GTIDs are published, although GTIDs are on again.
func TestGTIDGap(t *testing.T) {
	t.Parallel()
	db := newModeServer(t, "mysql", false)
	live, backlog := deploy(t, db.Addr), deploy(t, db.Addr)
	db.insert()
	backlog.awaitEqual(db.Server)
	backlog.Stop()
	db.stepTo("OFF", func() {})
	db.insert()
	db.Exec("ALTER TABLE shop.items ADD note INT AFTER id")
	db.insert()
	if stops := live.followAdvice(db); stops > 0 {
		t.Error("a reader that kept up needed an operator")
	}
	db.stepTo("ON", func() {})

	backlog.checkStopped("SOURCE_GTID_MODE_CHANGED", "gtid_mode=ON_PERMISSIVE")
	if out, err := backlog.command("run", "--once"); err == nil || !advisedMode.MatchString(out) {
		t.Errorf("run --once: %v\n%s", err, out)
	}
	backlog.start()
	backlog.followAdvice(db)
	live.expectGTIDs(db)
	backlog.expectGTIDs(db)
}

// absence is a way in which binlogmq misses a change of gtid_mode.
type absence struct{ leave, comeBack func(*deployment) }

var absences = map[string]absence{
	"running": {func(*deployment) {}, func(*deployment) {}},
	"behind":  {func(d *deployment) { d.Signal(syscall.SIGSTOP) }, func(d *deployment) { d.Signal(syscall.SIGCONT) }},
	"stopped": {func(d *deployment) { d.Stop() }, (*deployment).start},
}

func (d *deployment) startAt(start string) {
	d.config = strings.Replace(d.config, "    tables:", fmt.Sprintf("    start: %q\n    tables:", start), 1)
}

// deployExact adds an exactly-once sink to the file sink.
func deployExact(t *testing.T, address, start string) *busyDeployment {
	k := testenv.Kafka(t)
	d := &busyDeployment{deployment: newDeployment(t, address), brokers: k.Bootstrap, topic: k.Topic(1)}
	d.startAt(start)
	d.config = fmt.Sprintf("deployment: %s%s      - { name: exact, mirror: false, codec: maxwell, tombstones: false, topic: %[1]s, kafka: { brokers: [%[3]q] } }\n", d.topic, d.config, k.Bootstrap[0])
	d.start()
	d.AwaitReady()
	return d
}

// I3, I12: after each change of gtid_mode, the recommended action leads to every row, once.
func TestGTIDModeChanges(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, name := range []string{"mysql/online", "mysql/restart", "mysql84/online", "mysql84/restart", "mysql57/online"} {
		kind, how, _ := strings.Cut(name, "/")
		t.Run(kind+"-"+how, func(t *testing.T) {
			db := newModeServer(t, kind, how == "restart")
			deployments := map[string]*busyDeployment{}
			for name := range absences {
				deployments[name] = deployExact(t, db.Addr, "latest")
			}
			change := func(modes ...string) {
				t.Log("changing to", modes)
				for name, d := range deployments {
					absences[strings.Fields(name)[0]].leave(d.deployment)
				}
				for _, mode := range modes {
					db.switchTo(mode)
				}
				db.insert()
				// Those that run go first, or they would profit from the advice to the others.
				for _, kind := range []string{"running", "behind", "stopped"} {
					for name, d := range deployments {
						if strings.HasPrefix(name, kind) {
							absences[kind].comeBack(d.deployment)
							t.Logf("%s: %d stops", name, d.followAdvice(db, d.table))
						}
					}
				}
			}
			change("OFF")
			late := deployExact(t, db.Addr, "snapshot")
			deployments["stopped after a start without GTIDs"] = late
			late.followAdvice(db, late.table)
			change("ON")
			change("OFF", "ON")
			for name := range absences {
				deployments[name].expectGTIDs(db)
			}
		})
	}
}

// The advice is for the mode at the time of the stop. It still holds when the mode has changed again.
func TestGTIDModeChangesAfterAStop(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db := newModeServer(t, "mysql", false)
	d := deploy(t, db.Addr)
	d.Stop()
	db.switchTo("OFF")
	d.start()
	d.awaitError("fix: SET GLOBAL gtid_mode=OFF_PERMISSIVE", "--choice retry")
	db.switchTo("ON")
	if stops := d.followAdvice(db); stops != 1 {
		t.Errorf("%d stops", stops)
	}
	d.expectGTIDs(db)
}

// I5, I7: a replay that crosses a gap in another gtid_mode numbers its messages alike.
func TestReplayAcrossGTIDGap(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db, k := newModeServer(t, "mysql", false), testenv.Kafka(t)
	d := &busyDeployment{deployment: newDeployment(t, db.Addr), brokers: k.Bootstrap, topic: k.Topic(1)}
	d.config = regexp.MustCompile(`file: \{ path.*?\}`).ReplaceAllString(d.config, fmt.Sprintf("topic: %s, kafka: { brokers: [%q] }", d.topic, k.Bootstrap[0]))
	d.config = "deployment: " + d.topic + strings.Replace(d.config, "meta: {", "meta: { save_interval: 1h,", 1)
	d.start()
	d.AwaitReady()
	awaitTopic := func() {
		want := selectAll(db.Server)
		d.Await("all rows", patience, func(r *admin.Report) bool { return r.Healthy() && r.Ready() && maps.Equal(d.table(), want) })
	}
	for _, mode := range []string{"ON", "ON_PERMISSIVE", "OFF_PERMISSIVE", "OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"} {
		db.stepTo(mode, func() {})
		db.insert()
		awaitTopic()
	}
	d.Kill()
	db.insert()
	d.start()
	d.awaitError("fix: SET GLOBAL gtid_mode=ON_PERMISSIVE", "--choice retry")
	db.Exec("SET GLOBAL gtid_mode=ON_PERMISSIVE")
	if out, err := d.command("recover", "--choice", "retry", "--yes"); err != nil {
		t.Fatalf("recover: %v\n%s", err, out)
	}
	awaitTopic()
}

// gap writes rows with and without GTIDs, and ends with GTIDs on.
func (db *modeServer) gap() {
	db.insert()
	db.stepTo("OFF", func() {})
	db.insert()
	db.stepTo("ON", func() {})
}

func TestStartBeforeGTIDGap(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db := newModeServer(t, "mysql", false)
	purgeBinlog(db.Server)
	executed := db.Query("SELECT @@GLOBAL.gtid_executed")[0][0]
	time.Sleep(time.Second) // a file's creation time has whole seconds
	began := time.Now().UTC().Format(time.RFC3339)
	db.gap()
	for _, start := range []string{"earliest", began, "gtid:" + executed} {
		d := newDeployment(t, db.Addr)
		d.startAt(start)
		d.start()
		if stops := d.followAdvice(db); stops != 1 {
			t.Errorf("start %s: %d stops", start, stops)
		}
		d.Stop()
	}
}

// The cursor has the GTIDs of the rewind's start, because none has been assigned since the gap.
func TestRewindAcrossGTIDGap(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db := newModeServer(t, "mysql", false)
	file, offset := db.LogEnd()
	executed := db.Query("SELECT @@GLOBAL.gtid_executed")[0][0]
	db.stepTo("OFF", func() {})
	db.insert()
	db.stepTo("ON", func() {})
	for _, at := range []string{fmt.Sprintf("%s:%d", file, offset), "gtid:" + executed} {
		d := deploy(t, db.Addr)
		rewind := []string{"sink", "rewind", "--sink", "out", "--at", at, "--yes"}
		out, err := d.command(rewind...)
		advised := advisedMode.FindStringSubmatch(out)
		if err == nil || advised == nil {
			t.Fatalf("rewind to %s: %v\n%s", at, err, out)
		}
		db.Exec("SET GLOBAL gtid_mode=" + advised[1])
		if out, err := d.command(rewind...); err != nil {
			t.Fatalf("rewind to %s: %v\n%s", at, err, out)
		}
		d.followAdvice(db)
		db.stepTo("ON", func() {})
		d.Stop()
	}
}

// I3: a gap that cannot be read is skipped only by a choice that says so.
func TestUnreadableGTIDGap(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db := newModeServer(t, "mysql", false)
	skipping, late, unaware := deploy(t, db.Addr), deploy(t, db.Addr), deploy(t, db.Addr)
	db.insert()
	for _, d := range []*deployment{skipping, late, unaware} {
		d.awaitEqual(db.Server)
		d.Stop()
	}
	db.stepTo("OFF", func() {})
	db.insert()
	db.stepTo("ON", func() {})
	late.start()
	late.awaitError("SOURCE_GTID_MODE_CHANGED")
	late.Kill()
	skipping.start()
	skipping.awaitError("SOURCE_GTID_MODE_CHANGED")
	out, _ := skipping.command("recover")
	expect(t, out, "SKIPS all unpublished changes")
	if out, err := skipping.command("recover", "--choice", "snapshot", "--yes"); err != nil {
		t.Fatalf("recover: %v\n%s", err, out)
	}
	skipping.awaitIncluded(db.Server)
	skipping.Stop()

	// No GTID has been assigned since the cursors, so gtid_purged shows no loss.
	purgeBinlog(db.Server)
	late.start()
	late.awaitError("SOURCE_BINLOG_PURGED", "unread transactions without GTIDs")
	db.stepTo("OFF", func() {})
	db.insert()
	unaware.start()
	unaware.awaitError("SOURCE_BINLOG_PURGED", "may have had transactions without GTIDs")

}

// Only transactions after the position count, so the older gap does not stop the failover.
func TestFailoverAndGTIDGaps(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for gapFollows, name := range map[bool]string{false: "older", true: "newer"} {
		t.Run(name, func(t *testing.T) {
			a, b := newModeServer(t, "mysql", false), newModeServer(t, "mysql", false)
			b.Exec("DROP DATABASE shop")
			a.Exec("DROP DATABASE shop")
			for _, db := range []*modeServer{a, b} {
				db.Exec("RESET MASTER")
			}
			b.stepTo("OFF_PERMISSIVE", func() {})
			b.Exec("CREATE DATABASE earlier")
			b.stepTo("ON", func() {})
			replicate(b.Server, a.Server)
			createTable(a.Server)
			d := deploy(t, a.Addr, b.Addr)
			a.insert()
			d.awaitEqual(a.Server)
			d.Stop()
			awaitReplication(t, b.Server, a.Server)
			a.Kill()
			promote(b.Server)
			b.Exec("RESET SLAVE ALL")
			b.Exec("FLUSH BINARY LOGS")
			if b.rows = a.rows; gapFollows {
				b.stepTo("OFF", func() {})
				b.insert()
				b.stepTo("ON", func() {})
			}
			b.insert()
			d.start()
			if stops := d.followAdvice(b); stops > 0 != gapFollows {
				t.Errorf("%d stops", stops)
			}
			d.expectGTIDs(b)
		})
	}
}

// A position by file is searched on the new server, which cannot send its older files.
func TestFailoverByFileAfterGTIDsWereEnabled(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	a, b := flavors["files"].pair(t)
	d := deploy(t, a.Addr, b.Addr)
	for _, setting := range []string{"enforce_gtid_consistency=ON", "gtid_mode=OFF_PERMISSIVE", "gtid_mode=ON_PERMISSIVE", "gtid_mode=ON"} {
		b.Exec("SET GLOBAL " + setting)
		a.Exec("SET GLOBAL " + setting)
		d.insert(a, 1)
		awaitReplication(t, b, a)
		d.awaitEqual(a)
	}
	a.Kill()
	promote(b)
	d.awaitLossless(b, b)
}

// MySQL 5.6 has no permissive modes, but sends any transaction by file and offset.
func TestGTIDGapOfMySQL56(t *testing.T) {
	t.Parallel()
	db := newModeServer(t, "mysql56", true)
	d := deploy(t, db.Addr)
	d.Stop()
	db.switchTo("OFF")
	db.switchTo("ON")
	d.start()
	if stops := d.followAdvice(db); stops > 0 {
		t.Errorf("%d stops", stops)
	}
	d.expectGTIDs(db)
}

// I6: a statement without a GTID still applies after a later failover with GTIDs.
func TestFailoverAfterDDLWithoutGTID(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	a, b := flavors["files"].pair(t)
	set := func(db *testenv.Server, settings ...string) {
		for _, setting := range settings {
			db.Exec("SET GLOBAL " + setting)
		}
	}
	for _, db := range []*testenv.Server{b, a} {
		set(db, "enforce_gtid_consistency=ON", "gtid_mode=OFF_PERMISSIVE", "gtid_mode=ON_PERMISSIVE")
	}
	set(a, "gtid_mode=ON")
	a.Exec("CREATE TABLE shop.other (id INT PRIMARY KEY)")
	d := deploy(t, a.Addr, b.Addr)
	set(a, "gtid_mode=ON_PERMISSIVE", "gtid_mode=OFF_PERMISSIVE")
	a.Exec("ALTER TABLE shop.items MODIFY net INT FIRST")
	set(a, "gtid_mode=ON_PERMISSIVE")
	d.insert(a, 1)
	d.awaitEqual(a)
	d.Stop()
	d.insert(a, 2)
	awaitReplication(t, b, a)
	a.Kill()
	promote(b)
	set(b, "gtid_mode=ON")
	d.start()
	d.awaitLossless(b, b)
}
