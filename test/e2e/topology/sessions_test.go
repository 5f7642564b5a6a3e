//go:build integration

package topology

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

// These tests prove I11: nothing that binlogmq holds on the source outlives it for long.
// The quick tier links a binary with shorter timeouts.
var (
	idleTimeout = testenv.ByTier(5*time.Second, time.Minute)
	scanTimeout = 10 * idleTimeout
)

// recoveryLimit is the time that the manual promises after a loss.
const recoveryLimit = 2 * time.Minute

var sessionKinds = []string{"mysql84", "mysql57", "mariadb"}

func sessionBinary(t *testing.T) string {
	if testenv.Full() {
		return process.Binary(t)
	}
	return testenv.Binary(t, fmt.Sprintf("-ldflags=-w -X github.com/binlogmq/binlogmq/connector/internal/source.idleSeconds=%.0f", idleTimeout.Seconds()))
}

// tenant is a database with the tables "items" and "big", and an account with the documented grants.
type tenant struct {
	*testenv.Server
	t        *testing.T
	db, user string
	state    string // the database of shared state
	items    int
	sinks    string // those of its nodes, besides a file
}

var tenants atomic.Int32

func newTenant(t *testing.T, kind string) *tenant {
	s := &tenant{Server: testenv.MySQL(t, kind), t: t, user: fmt.Sprintf("sessions_%d_%d", os.Getpid(), tenants.Add(1))}
	s.db, s.state = s.Database(), s.Database()
	s.Exec("CREATE USER " + s.user + " IDENTIFIED BY 'secret'")
	t.Cleanup(func() { s.Exec("DROP USER " + s.user) })
	s.Exec("GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO " + s.user)
	s.Exec("GRANT SELECT ON " + s.db + ".* TO " + s.user)
	s.Exec("USE " + s.db)
	s.Exec("CREATE TABLE items (id INT PRIMARY KEY)")
	return s
}

func (s *tenant) addItem() {
	s.items++
	s.Exec(fmt.Sprintf("INSERT INTO items VALUES (%d)", s.items))
}

// wideRows of 100 kB exceed the network's buffers.
const wideRows = 240

// createBig creates a table in which wide rows follow narrow ones.
func (s *tenant) createBig(key string, narrow, wide int) {
	s.Exec("CREATE TABLE big (id INT " + key + ", pad MEDIUMTEXT)")
	values := make([]string, narrow+wide)
	for i := range values {
		values[i] = fmt.Sprintf("(%d, '')", i)
		if i >= narrow {
			values[i] = fmt.Sprintf("(%d, REPEAT('x', 100000))", i)
		}
	}
	unlogged(s.Server, "INSERT INTO big VALUES "+strings.Join(values, ","))
}

// blockCatalog makes a RENAME wait while it has the exclusive lock of "big", which even information_schema respects.
func (s *tenant) blockCatalog() (release func()) {
	s.Exec("CREATE TABLE zz (id INT PRIMARY KEY)")
	holder, renamer := s.Connect(s.db), s.Connect(s.db)
	for _, statement := range []string{"BEGIN", "SELECT * FROM zz"} {
		if _, err := holder.Execute(statement); err != nil {
			s.t.Fatal(err)
		}
	}
	done := make(chan error, 1)
	go func() {
		_, err := renamer.Execute("RENAME TABLE big TO tmp, tmp TO big, zz TO zzz")
		done <- err
	}()
	s.AwaitRow(fmt.Sprintf("SELECT 1 FROM information_schema.PROCESSLIST WHERE ID=%d AND STATE LIKE 'Waiting for table%%'", renamer.GetConnectionID()))
	return func() {
		_ = holder.Close()
		if err := <-done; err != nil {
			s.t.Fatal(err)
		}
	}
}

// sessions returns the IDs of the account's sessions that meet a condition.
func (s *tenant) sessions(condition string) (ids []uint32) {
	for _, row := range s.Query("SELECT ID FROM information_schema.PROCESSLIST WHERE USER='" + s.user + "' AND " + condition + " ORDER BY ID") {
		id, _ := strconv.ParseUint(row[0], 10, 32)
		ids = append(ids, uint32(id))
	}
	return ids
}

const (
	isDump     = "COMMAND LIKE 'Binlog Dump%'"
	isScan     = "INFO LIKE 'SELECT /* binlogmq %`big`'"
	isLockWait = "STATE LIKE 'Waiting for table%'"

	isCatalogWait = isLockWait + " AND INFO LIKE '%information_schema%'"
)

func (s *tenant) awaitSession(condition string) uint32 {
	var ids []uint32
	process.Eventually(s.t, "a session with "+condition, patience, func() bool {
		ids = s.sessions(condition)
		return len(ids) > 0
	})
	return ids[len(ids)-1]
}

// awaitGone waits until the server has none of the lost sessions that meet a condition.
func (s *tenant) awaitGone(network *link.Link, condition string, atMost time.Duration) {
	s.t.Helper()
	_, lost := network.Sessions()
	if len(lost) == 0 {
		s.t.Fatal("no session was lost")
	}
	process.Retry(s.t, atMost, func() error {
		if left := slices.DeleteFunc(s.sessions(condition), func(id uint32) bool { return !slices.Contains(lost, id) }); len(left) > 0 {
			return fmt.Errorf("the server keeps the lost sessions %v: %v", left, s.Query("SELECT * FROM information_schema.PROCESSLIST WHERE USER='"+s.user+"'"))
		}
		return nil
	})
}

func (s *tenant) expectAlive(ids []uint32) {
	s.t.Helper()
	open := s.sessions("TRUE")
	if len(ids) == 0 || slices.ContainsFunc(ids, func(id uint32) bool { return !slices.Contains(open, id) }) {
		s.t.Errorf("of the sessions %v, some have ended; the server has %v", ids, open)
	}
}

// node is a process that reaches the source through a link of its own.
type node struct {
	*process.Child
	*link.Link
	tenant       *tenant
	dir          string // of the output, and of a state in files
	shared       bool   // the state is in MySQL
	settings     string // more keys of each destination
	serverID     int    // 0: derived
	destinations []string
}

func (s *tenant) node(settings string) *node {
	return &node{Link: link.Start(s.t, s.Addr), tenant: s, dir: s.t.TempDir(), settings: settings, destinations: []string{"shop"}}
}

// pair returns two nodes of one deployment.
func (s *tenant) pair(settings string) (a, b *node) {
	a, b = s.node(settings), s.node(settings)
	a.shared = true
	b.shared = true
	b.dir = a.dir
	return a, b
}

func (n *node) start() {
	s := n.tenant
	meta := fmt.Sprintf("file: {directory: %q}", filepath.Join(n.dir, "state"))
	if n.shared {
		meta = fmt.Sprintf("mysql: {address: %q, user: root, database: %s, node: %q, lease_timeout: 8s, rebalance_delay: 1h}", s.Addr, s.state, n.Addr)
	}
	config := "on_failure: wait\nmeta: {" + meta + "}\ndestinations:\n"
	for _, name := range n.destinations {
		config += fmt.Sprintf(`  - {name: %s, source: {address: %q, user: %s, password: secret, server_id: %d}, tables: ["%s.*"], %s
     sinks: [{name: out, codec: maxwell, file: {path: %q, values_only: true}}%s]}
`, name, n.Addr, s.user, n.serverID, s.db, n.settings, filepath.Join(n.dir, name+".jsonl"), s.sinks)
	}
	n.Child = process.StartWith(s.t, config, process.Options{Binary: sessionBinary(s.t)})
}

// die ends the process as the death of its host would.
func (n *node) die() {
	n.Set(link.Faults{Refuse: true})
	n.Lose()
	n.Kill()
}

// loseAt loses all connections once the first command with that text has reached the server.
func (n *node) loseAt(text string) (await func()) {
	var seen atomic.Bool
	n.Set(link.Faults{LoseAt: func(command string) bool { return strings.Contains(command, text) && !seen.Swap(true) }})
	return func() { process.Eventually(n.tenant.t, "a command with "+text, patience, seen.Load) }
}

// published returns the IDs of a table's rows in the output of the first destination.
func (n *node) published(table string) (ids []int) {
	text, _ := os.ReadFile(filepath.Join(n.dir, "shop.jsonl")) // it does not exist before the first message
	for line := range bytes.Lines(text) {
		var m struct {
			Table string
			Data  *struct{ ID int }
		}
		if bytes.Contains(line, []byte(`"`+table+`"`)) && json.Unmarshal(line, &m) == nil && m.Table == table && m.Data != nil {
			ids = append(ids, m.Data.ID)
		}
	}
	return ids
}

// awaitFlow waits until a new row is published.
func (n *node) awaitFlow() {
	s := n.tenant
	s.t.Helper()
	s.addItem()
	process.Retry(s.t, recoveryLimit, func() error {
		if !slices.Contains(n.published("items"), s.items) {
			return fmt.Errorf("row %d is not published", s.items)
		}
		return nil
	})
}

func (n *node) awaitSnapshot() {
	n.Await("the end of the snapshot", scanTimeout*2+patience, func(r *admin.Report) bool {
		return r.Healthy() && strings.Contains(n.Log(), "snapshot finished")
	})
}

func (n *node) expectEnded(id uint32) {
	n.tenant.t.Helper()
	if !regexp.MustCompile(fmt.Sprintf(`ended a session of the former owner.*connection_id\W+%d\b`, id)).MatchString(n.Log()) {
		n.tenant.t.Errorf("the successor has not ended session %d", id)
	}
}

// slowSnapshot stays in the narrow rows of "big" for longer than a test runs.
const (
	slowSnapshot = "start: snapshot, snapshot: {rows_per_second: 1},"
	slowRows     = 3000
)

// eachKind runs the first kinds in both tiers, and the others only in the full one.
func eachKind(t *testing.T, quick int, test func(*testing.T, *tenant)) {
	t.Parallel()
	for i, kind := range sessionKinds {
		t.Run(kind, func(t *testing.T) {
			if i >= quick {
				testenv.FullOnly(t)
			}
			t.Parallel()
			test(t, newTenant(t, kind))
		})
	}
}

// takeOver lets a standby replace a node that dies during a read. begin starts that node, and returns
// once it is reading. It names the session that only a successor can end in time, or 0.
func (s *tenant) takeOver(settings string, begin func(owner *node) uint32, unblock func()) {
	owner, standby := s.pair(settings)
	standby.Set(link.Faults{ShiftIDs: 1})
	lasting := begin(owner)
	owner.die()
	standby.start()
	s.awaitGone(owner.Link, "TRUE", recoveryLimit)
	if unblock != nil {
		unblock()
	}
	standby.AwaitActive()
	s.Exec("SET SESSION lock_wait_timeout=60")
	s.Exec("ALTER TABLE big ADD added INT")
	standby.awaitFlow()
	if lasting != 0 {
		standby.expectEnded(lasting)
	}
}

func TestHostDiesDuringAKeylessScan(t *testing.T) {
	eachKind(t, 1, func(t *testing.T, s *tenant) {
		s.createBig("", slowRows, wideRows)
		s.takeOver(slowSnapshot, func(owner *node) uint32 {
			owner.start()
			return s.awaitSession(isScan)
		}, nil)
	})
}

func TestHostDiesDuringAChunk(t *testing.T) {
	eachKind(t, 0, func(t *testing.T, s *tenant) {
		s.createBig("PRIMARY KEY", 0, wideRows)
		s.takeOver("start: snapshot,", func(owner *node) uint32 {
			await := owner.loseAt("`big` FORCE INDEX")
			owner.start()
			await()
			return 0
		}, nil)
	})
}

func TestHostDiesDuringAComparison(t *testing.T) {
	eachKind(t, 0, func(t *testing.T, s *tenant) {
		s.createBig("PRIMARY KEY", 100, 10)
		s.sinks = fmt.Sprintf(`, {name: mirror, codec: maxwell, topic: "%s.{table}", mirror: true, auto_repair: {delay: 1s, every: 1s}, kafka: {brokers: [%q]}}`,
			s.db, testenv.Kafka(t).Bootstrap[0])
		s.takeOver("start: snapshot,", func(owner *node) uint32 {
			owner.start()
			owner.awaitSnapshot()
			owner.loseAt("ORDER BY `id` LIMIT")()
			return 0
		}, nil)
	})
}

func TestHostDiesDuringABacklog(t *testing.T) {
	eachKind(t, 1, func(t *testing.T, s *tenant) {
		s.createBig("PRIMARY KEY", 0, wideRows)
		s.takeOver("", func(owner *node) uint32 {
			owner.start()
			owner.AwaitActive()
			owner.awaitFlow()
			dump := s.awaitSession(isDump)
			owner.Set(link.Faults{Refuse: true})
			owner.Lose()
			s.Exec("DELETE FROM big") // blocks the dump thread in a write
			return dump
		}, nil)
	})
}

// MySQL 8 waits for no lock in information_schema.
func TestHostDiesDuringALockWait(t *testing.T) {
	t.Parallel()
	for _, kind := range sessionKinds[1:] {
		t.Run(kind, func(t *testing.T) {
			if kind != "mariadb" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			s := newTenant(t, kind)
			s.createBig("PRIMARY KEY", 1, 0)
			s.takeOver("", func(owner *node) uint32 {
				owner.start()
				s.awaitSession(isCatalogWait)
				return 0
			}, s.blockCatalog())
		})
	}
}

func TestSessionsEndWithoutASuccessor(t *testing.T) {
	eachKind(t, 1, func(t *testing.T, s *tenant) {
		s.createBig("", slowRows, wideRows)
		n := s.node(slowSnapshot)
		n.start()
		s.awaitSession(isScan)
		n.die()
		s.awaitGone(n.Link, "COMMAND='Sleep'", recoveryLimit)
		s.awaitGone(n.Link, "NOT "+isDump, scanTimeout+recoveryLimit)
		s.Exec("SET SESSION lock_wait_timeout=60")
		s.Exec("ALTER TABLE big ADD added INT")
	})
}

// The next owner of a state in files is the process after a restart.
func TestRestartEndsOldSessions(t *testing.T) {
	for _, refused := range []bool{false, true} {
		t.Run(fmt.Sprint("KILL refused ", refused), func(t *testing.T) {
			eachKind(t, 1, func(t *testing.T, s *tenant) {
				s.createBig("", slowRows, wideRows)
				n := s.node(slowSnapshot)
				n.start()
				scan := s.awaitSession(isScan)
				n.die()
				n.Set(link.Faults{RefuseKills: refused})
				n.start()
				n.Await("the attempt to end the scan", recoveryLimit, func(*admin.Report) bool { return strings.Contains(n.Log(), "a session of the former owner") })
				n.awaitFlow()
				if !refused {
					s.awaitGone(n.Link, "TRUE", recoveryLimit)
					n.expectEnded(scan)
				}
				if strings.Contains(n.Log(), "source connection lost") {
					t.Error("the stream was disturbed")
				}
			})
		})
	}
	t.Parallel()
}

func TestLossesAtTheConnectionLimit(t *testing.T) {
	eachKind(t, 0, func(t *testing.T, s *tenant) {
		s.createBig("", slowRows, wideRows)
		n := s.node(slowSnapshot)
		s.Exec("ALTER USER " + s.user + " WITH MAX_USER_CONNECTIONS 6") // what check prints for two workers
		n.start()
		n.AwaitActive()
		for range testenv.ByTier(3, 10) {
			live := func(id uint32) bool {
				live, _ := n.Sessions()
				return slices.Contains(live, id)
			}
			process.Eventually(t, "a scan", 10*time.Minute, func() bool { return slices.ContainsFunc(s.sessions(isScan), live) })
			n.Lose()
			n.awaitFlow()
			s.awaitGone(n.Link, "TRUE", recoveryLimit)
		}
		n.Stop()
	})
}

// Without the server's word, the lookup would wait for ten minutes.
func TestLossDuringALookup(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s := newTenant(t, "mysql57")
	n := s.node("")
	n.start()
	n.AwaitActive()
	n.awaitFlow()
	await := n.loseAt("information_schema.COLUMNS")
	other := s.Database()
	unlogged(s.Server, "CREATE TABLE "+other+".t (id INT PRIMARY KEY)")
	s.Exec("RENAME TABLE " + other + ".t TO moved")
	s.Exec("INSERT INTO moved VALUES (1)")
	await()
	n.awaitFlow()
}

func TestLiveSessionsSurvive(t *testing.T) {
	const rate = 100
	for name, wide := range map[string]int{"a result that blocks the server": wideRows, "a result that fits the buffers": 0} {
		t.Run(name, func(t *testing.T) {
			if wide == 0 {
				testenv.FullOnly(t)
			}
			eachKind(t, 1, func(t *testing.T, s *tenant) {
				narrow := int(1.2 * rate * scanTimeout.Seconds())
				s.createBig("", narrow, wide)
				n := s.node(fmt.Sprintf("start: snapshot, snapshot: {rows_per_second: %d},", rate))
				began := time.Now()
				n.start()
				n.awaitSnapshot()
				if time.Since(began) < scanTimeout {
					t.Error("the scan has ignored the rate limit")
				}
				n.awaitFlow()
				got := n.published("big")
				if len(got) != narrow+wide || !slices.IsSorted(got) || len(slices.Compact(got)) != narrow+wide {
					t.Errorf("%d rows are published, but the table has %d", len(got), narrow+wide)
				}
				if strings.Contains(n.Log(), "snapshot chunk") {
					t.Error("the scan was disturbed")
				}
			})
		})
	}
	t.Parallel()
}

func TestLockedTableIsNotOmitted(t *testing.T) {
	eachKind(t, 2, func(t *testing.T, s *tenant) {
		s.createBig("PRIMARY KEY", 3, 0)
		release := s.blockCatalog()
		n := s.node("start: snapshot,")
		n.start()
		if s.MySQL8() {
			s.awaitSession(isLockWait)
		} else {
			s.awaitSession(isCatalogWait)
		}
		time.Sleep(5*idleTimeout/2 + time.Second) // several waits time out
		release()
		n.awaitSnapshot()
		n.awaitFlow()
		if got := n.published("big"); len(got) != 3 {
			t.Errorf("the rows %v are published", got)
		}
	})
}

// All of these use one account.
func TestSuccessorSparesOthers(t *testing.T) {
	eachKind(t, 1, func(t *testing.T, s *tenant) {
		s.createBig("", slowRows, wideRows)
		awaitScans := func(n *node) []uint32 {
			var lasting []uint32
			process.Eventually(t, "all scans", patience, func() bool {
				live, _ := n.Sessions()
				lasting = slices.DeleteFunc(s.sessions("("+isScan+" OR "+isDump+")"), func(id uint32) bool { return !slices.Contains(live, id) })
				return len(lasting) == 2*len(n.destinations)
			})
			return lasting
		}
		// With its own server ID, a copy of the state can run alongside the original.
		original, clone := s.node(slowSnapshot), s.node(slowSnapshot)
		original.destinations = []string{"shop", "second"}
		original.start()
		others := awaitScans(original)
		original.Await("a poll of the source", patience, func(r *admin.Report) bool { return r.Destinations[0].LagKnown })
		clone.serverID = 77
		copyMarks(t, original, clone)
		clone.start()
		others = append(others, awaitScans(clone)...)

		others = append(others, s.startTail(slices.Max(others)))

		deposed, successor := s.pair(slowSnapshot)
		deposed.start()
		awaitScans(deposed)
		deposed.Signal(syscall.SIGSTOP)
		deposed.Lose()
		unlock(t, filepath.Join(deposed.dir, "shop.jsonl"))
		successor.start()
		others = append(others, awaitScans(successor)...)
		s.awaitGone(deposed.Link, "TRUE", recoveryLimit)
		deposed.Signal(syscall.SIGCONT)
		deposed.Await("the deposed owner's end", patience, func(r *admin.Report) bool { return r.Destinations[0].Phase == "standby" })
		process.Command(t, "check", "-c", successor.ConfigFile()).Result()
		successor.awaitFlow()
		s.expectAlive(others)
	})
}

// startTail returns the dump through which a new tail command streams. All other lasting dumps have IDs up to newest.
func (s *tenant) startTail(newest uint32) uint32 {
	var printed lockedbuf.Buffer
	tail := process.Command(s.t, "tail", "mysql://"+s.user+"@"+s.Addr+"/"+s.db)
	tail.Env = []string{"MYSQL_PWD=secret"}
	tail.Stdout = &printed
	if err := tail.Start(); err != nil {
		s.t.Fatal(err)
	}
	// A start also opens short dumps. Only a printed row shows that the lasting one is open.
	var dumps []uint32
	process.Eventually(s.t, "the stream of tail", patience, func() bool {
		if printed.String() == "" {
			s.addItem()
			return false
		}
		dumps = s.sessions(fmt.Sprintf("%s AND ID>%d", isDump, newest))
		return len(dumps) == 1
	})
	return dumps[0]
}

// unlock replaces a file with a copy, on which a frozen process has no lock.
func unlock(t *testing.T, path string) {
	data, err := os.ReadFile(path)
	if err := errors.Join(err, os.Remove(path), os.WriteFile(path, data, 0o600)); err != nil {
		t.Fatal(err)
	}
}

// copyMarks gives a node what a copy of the state would tell it about sessions.
func copyMarks(t *testing.T, from, to *node) {
	const pattern = "state/shop@replica.*"
	found, _ := filepath.Glob(filepath.Join(from.dir, pattern))
	if len(found) != 1 {
		t.Fatalf("%s matches %v", pattern, found)
	}
	data, err := os.ReadFile(found[0])
	if err != nil {
		t.Fatal(err)
	}
	target := strings.Replace(found[0], from.dir, to.dir, 1)
	if err := errors.Join(os.MkdirAll(filepath.Dir(target), 0o700), os.WriteFile(target, data, 0o600)); err != nil {
		t.Fatal(err)
	}
}
