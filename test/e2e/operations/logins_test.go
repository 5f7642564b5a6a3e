//go:build integration

package operations

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// logins is a process whose destinations share one account, and read one table into files.
type logins struct {
	t                *testing.T
	db               *testenv.Server
	p                *process.Child
	user, table, dir string
	destinations     int
	rows             int
}

func newLogins(t *testing.T, db *testenv.Server, destinations int) *logins {
	l := &logins{t: t, db: db, table: db.Database() + ".t", dir: t.TempDir(), destinations: destinations}
	l.user = "u" + fmt.Sprint(time.Now().UnixNano())
	db.Exec("CREATE TABLE " + l.table + " (id INT PRIMARY KEY)")
	db.Exec("CREATE USER " + l.user + " IDENTIFIED BY '" + secret + "'")
	db.Exec("GRANT REPLICATION SLAVE, REPLICATION CLIENT, SELECT ON *.* TO " + l.user)
	db.Exec("GRANT CREATE, INSERT, UPDATE, DELETE ON binlogmq.* TO " + l.user)
	l.write("password", secret)
	return l
}

func (l *logins) path(name string) string { return filepath.Join(l.dir, name) }

func (l *logins) write(name, content string) {
	if err := os.WriteFile(l.path(name+".new"), []byte(content), 0o600); err != nil {
		l.t.Fatal(err)
	}
	if err := os.Rename(l.path(name+".new"), l.path(name)); err != nil {
		l.t.Fatal(err)
	}
}

func (l *logins) copy(name, from string) {
	content, err := os.ReadFile(from)
	if err != nil {
		l.t.Fatal(err)
	}
	l.write(name, string(content))
}

// start runs the process. In source and top, $LOGIN stands for the account's keys and $DIR for the directory of its files.
func (l *logins) start(source, top string, env ...string) {
	text := top + "\ndestinations:\n"
	for i := range l.destinations {
		text += fmt.Sprintf("  - {name: d%d_%s, source: {%s}, tables: [%s], sinks: [{name: out, file: {path: $DIR/out%[1]d, sync: false}}]}\n", i, l.user, source, l.table)
	}
	if !strings.Contains(top, "meta:") {
		text += "meta: {file: {directory: $DIR/state}}\n"
	}
	text = strings.ReplaceAll(text, "$LOGIN", fmt.Sprintf("address: %q, user: %s, password_file: $DIR/password", l.db.Addr, l.user))
	l.p = process.StartWith(l.t, strings.ReplaceAll(text, "$DIR", l.dir), process.Options{Env: env})
}

var nextAttempt = regexp.MustCompile(`the next attempt is at (\S+Z)`)

// awaitPause waits until all destinations show wants and a next attempt after the given time, which it returns.
func (l *logins) awaitPause(after time.Time, wants ...string) (next time.Time) {
	l.t.Helper()
	l.p.Await("a pause with "+strings.Join(wants, ", "), patience, func(r *admin.Report) bool {
		for _, d := range r.Destinations {
			found := nextAttempt.FindStringSubmatch(d.Error)
			if found == nil || slices.ContainsFunc(wants, func(want string) bool { return !strings.Contains(d.Error, want) }) {
				return false
			}
			next, _ = time.Parse(time.RFC3339, found[1])
			if !next.After(after) {
				return false
			}
		}
		return true
	})
	return next
}

// lengthenPause makes attempts due with command until the pause lasts minutes. The full tier first
// lets it grow by itself for longer than a server would need to block the host without it.
func (l *logins) lengthenPause(command string, wants ...string) (next time.Time) {
	l.t.Helper()
	next = l.awaitPause(time.Now().Add(testenv.ByTier(0, 4*time.Minute)), wants...)
	for time.Until(next) < 2*time.Minute {
		l.command(command)
		next = l.awaitPause(next, wants...)
	}
	return next
}

const retryCommand = "recover --choice retry --yes"

func (l *logins) command(line string) {
	cmd := process.Command(l.t, append(strings.Fields(line), "-c", l.p.ConfigFile())...)
	if strings.HasPrefix(line, "recover") {
		cmd = process.Command(l.t, append(strings.Fields(line), "-c", l.p.ConfigFile(), "--destination", "d0_"+l.user)...)
	}
	cmd.Within(patience).Result() // its exit code says that the error remains
}

// streams requires that all destinations publish a new row, and without waiting for the attempt at next.
func (l *logins) streams(next time.Time) {
	l.t.Helper()
	l.p.Await("all streams", patience, func(r *admin.Report) bool {
		return r.Healthy() && !slices.ContainsFunc(r.Destinations, func(d admin.Destination) bool { return !d.Connected })
	})
	if !next.IsZero() && time.Now().After(next) {
		l.t.Error("the stream has waited for the end of the pause")
	}
	l.rows++
	l.db.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d)", l.table, l.rows))
	for i := range l.destinations {
		process.Eventually(l.t, "the row", patience, func() bool {
			lines, _ := os.ReadFile(l.path(fmt.Sprint("out", i)))
			return strings.Count(string(lines), "\n") == l.rows
		})
	}
	if strings.Contains(l.p.Log(), secret) {
		l.t.Error("the log shows the password")
	}
}

func (l *logins) killSessions(db *testenv.Server) {
	killer := db.Connect("")
	for _, row := range db.Query("SELECT id FROM information_schema.processlist WHERE user = '" + l.user + "'") {
		_, _ = killer.Execute("KILL " + row[0]) // it may have ended
	}
}

// limitFailures fails the test unless the server counts few failed logins from now to the end of the test.
func (l *logins) limitFailures() {
	count := func() int {
		n, _ := strconv.Atoi(l.db.Query("SHOW GLOBAL STATUS LIKE 'Aborted_connects'")[0][1])
		return n
	}
	before := count()
	l.t.Cleanup(func() {
		// Each reader and watcher may fail once. Ten doublings reach the longest pause of the tests.
		if got := count() - before; got > 2*l.destinations+12 {
			l.t.Errorf("%d failed logins", got)
		}
	})
}

// I11: refused logins slow down, and the stream resumes as soon as their cause is gone.
func TestRefusedLoginsPause(t *testing.T) {
	t.Parallel()
	right, wrong := testenv.NewCertificates(t), testenv.NewCertificates(t)
	db := testenv.NewMySQL(t, "mysql84", "--ssl-ca="+right.CA, "--ssl-cert="+right.Cert, "--ssl-key="+right.Key)

	t.Run("another authority", func(t *testing.T) {
		testenv.FullOnly(t)
		l := newLogins(t, db, 5)
		l.copy("ca", right.CA)
		l.start("$LOGIN, tls: {ca: $DIR/ca}", "")
		l.streams(time.Time{})
		l.limitFailures()
		l.copy("ca", wrong.CA)
		l.killSessions(db)
		next := l.lengthenPause(retryCommand, "[SOURCE_TLS]", "unknown authority")
		l.copy("ca", right.CA)
		corrected := time.Now()
		l.streams(next)
		t.Log("resumed after", time.Since(corrected))
	})
	t.Run("client certificate", func(t *testing.T) {
		testenv.FullOnly(t)
		l := newLogins(t, db, 2)
		l.limitFailures()
		l.copy("cert", wrong.Cert)
		l.copy("key", wrong.Key)
		db.Exec("ALTER USER " + l.user + " REQUIRE X509")
		l.start(fmt.Sprintf("$LOGIN, tls: {ca: %q, cert: $DIR/cert, key: $DIR/key}", right.CA), "on_failure: wait")
		next := l.lengthenPause(retryCommand)
		l.copy("cert", right.Cert)
		l.copy("key", right.Key)
		l.streams(next)
	})
	t.Run("state on the same server", func(t *testing.T) {
		l := newLogins(t, db, 1)
		l.limitFailures()
		l.copy("ca", wrong.CA)
		l.start("$LOGIN, tls: {ca: $DIR/ca}", "meta: {mysql: {$LOGIN, tls: {ca: $DIR/ca}}}")
		next := l.lengthenPause(retryCommand, "[STATE_UNREACHABLE]", "unknown authority")
		l.copy("ca", right.CA)
		l.streams(next)
	})
	t.Run("locked account", func(t *testing.T) { lockAccount(t, db) })
	t.Run("generated tokens", func(t *testing.T) {
		l := newLogins(t, db, 2)
		l.limitFailures()
		source := fmt.Sprintf("address: %q, user: %s, aws_iam: {region: eu-west-1}, tls: {ca: %q}", db.Addr, l.user, right.CA)
		l.start(source, "on_failure: wait", "AWS_EC2_METADATA_DISABLED=true", "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test")
		l.lengthenPause("reload", "[SOURCE_LOGIN_FAILED]")
	})
}

func lockAccount(t *testing.T, db *testenv.Server) {
	l := newLogins(t, db, 2)
	l.start("$LOGIN", "")
	l.streams(time.Time{})
	l.limitFailures()
	db.Exec("ALTER USER " + l.user + " ACCOUNT LOCK")
	l.killSessions(db)
	next := l.lengthenPause("reload", "[SOURCE_LOGIN_FAILED]", "ACCOUNT UNLOCK")
	db.Exec("ALTER USER " + l.user + " ACCOUNT UNLOCK")
	l.command(retryCommand)
	l.streams(next)
}

func TestLockedAccountOnMariaDB(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	lockAccount(t, testenv.NewMySQL(t, "mariadb"))
}

// The plugin delays each login after the first failure for longer than source.dial_timeout, also the correct one.
func TestRotationUnderConnectionControl(t *testing.T) {
	t.Parallel()
	delay := testenv.ByTier(3000, 15000)
	db := testenv.NewMySQL(t, "mysql84", "--plugin-load-add=connection_control.so",
		"--connection-control-failed-connections-threshold=1", fmt.Sprint("--connection-control-min-connection-delay=", delay))
	l := newLogins(t, db, 5)
	l.start(testenv.ByTier("$LOGIN, dial_timeout: 2s", "$LOGIN"), "")
	l.streams(time.Time{})
	l.limitFailures()
	db.Exec("ALTER USER " + l.user + " IDENTIFIED BY 'rotated'")
	l.killSessions(db)
	l.awaitPause(time.Now().Add(testenv.ByTier(10*time.Second, 3*time.Minute)), "[SOURCE_LOGIN_FAILED]", "Access denied")
	if waiting := db.Query("SELECT id FROM information_schema.processlist WHERE state LIKE '%connection_control%'"); len(waiting) > 1 {
		t.Errorf("%d logins wait on the server", len(waiting))
	}
	l.write("password", "rotated")
	l.streams(time.Time{})
}

// serveBlocked answers each connection as a server that has blocked the host does, and counts them.
func serveBlocked(t *testing.T) (address string, connections *atomic.Int64) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	connections = new(atomic.Int64)
	payload := append([]byte{mysql.ERR_HEADER, mysql.ER_HOST_IS_BLOCKED & 0xff, mysql.ER_HOST_IS_BLOCKED >> 8}, "Host is blocked"...)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			connections.Add(1)
			_, _ = conn.Write(append([]byte{byte(len(payload)), 0, 0, 0}, payload...))
			conn.Close()
		}
	}()
	return listener.Addr().String(), connections
}

// A pause for the first address delays neither the source's second one nor the state store's.
func TestPauseDelaysNoOtherAddress(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db := testenv.MySQL(t, "mysql84")
	blocked, connections := serveBlocked(t)
	l := newLogins(t, db, 2)
	login := fmt.Sprintf("address: [%q, %q], user: %s, password_file: $DIR/password", blocked, db.Addr, l.user)
	l.start(login, "deployment: "+l.user+"\nmeta: {mysql: {"+login+"}}")
	l.streams(time.Time{})
	for connections.Load() < 10 { // the watchers keep asking for the first address
		before := connections.Load()
		l.command(retryCommand)
		process.Eventually(t, "an attempt", patience, func() bool { return connections.Load() > before })
	}
	before := connections.Load()
	l.killSessions(db)
	l.streams(time.Now().Add(4 * time.Minute))
	if got := connections.Load() - before; got > 2 {
		t.Errorf("%d attempts during the pause", got)
	}
}
