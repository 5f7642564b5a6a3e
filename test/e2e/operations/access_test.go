//go:build integration

package operations

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// answerTo returns the body of a request to an admin listener, which must have that status.
func answerTo(t *testing.T, address, request, token string, status int) string {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	q, err := http.NewRequest(method, "http://"+address+path, strings.NewReader("{}"))
	succeeds(t, err)
	q.Header.Set("Content-Type", "application/json")
	if token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	r, err := asks.Do(q)
	succeeds(t, err)
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != status {
		t.Fatalf("%s: %s, %v; want %d\n%s", request, r.Status, err, status, body)
	}
	return string(body)
}

// runUntilReady starts config.yaml in the shell's directory.
func (s shell) runUntilReady() *job {
	s.t.Helper()
	run := s.start("run")
	run.await(run.stderr, "binlogmq is ready")
	return run
}

func TestListenerWithoutTokenServesOnlyProbesAndMetrics(t *testing.T) {
	t.Parallel()
	db, address := testenv.MySQL(t, "mysql"), process.FreeAddress(t)
	s, sh := newSetup(t, db), shell{t: t, dir: t.TempDir()}
	s.tables = db.Database() + ".users"
	db.Exec("CREATE TABLE " + s.tables + " (email VARCHAR(50) PRIMARY KEY, note TEXT)")
	s.top = fmt.Sprintf("on_failure: wait\nadmin: {listen: %q}", address)
	text := s.text() + "        max_message_bytes: 4096\n"
	sh.write("config.yaml", text)
	run := sh.runUntilReady()

	destination := "/api/destinations/" + s.name
	for _, request := range []string{
		"GET /api/status", "GET /api/events", "GET /api/tables", "GET " + destination + "/snapshot", "GET " + destination + "/recover",
		"POST " + destination + "/snapshot", "POST " + destination + "/pause", "POST /api/reload",
	} {
		holds(t, request, answerTo(t, address, request, "", http.StatusForbidden), "ADMIN_TOKEN_REQUIRED")
	}
	holds(t, "the dashboard", answerTo(t, address, "GET /", "", http.StatusForbidden), "admin.token_file", "binlogmq reload")
	sh.expect(1, "ADMIN_TOKEN_REQUIRED", "pause", "--admin", address)

	db.Exec("INSERT INTO " + s.tables + " VALUES ('private@example.com', REPEAT('x', 9000))")
	sh.poll(`"phase": "failed"`, "status", "--json")
	sh.poll("private@example.com", "status", "--json")
	for probe, status := range map[string]int{"/healthz": 503, "/readyz": 503, "/livez": 200, "/metrics": 200} {
		if body := answerTo(t, address, "GET "+probe, "", status); strings.Contains(body, "private@") {
			t.Errorf("%s shows the key:\n%s", probe, body)
		}
	}

	// Follow the dashboard's advice.
	sh.write("token", secret)
	sh.write("config.yaml", strings.NewReplacer("admin: {", "admin: {token_file: token, ", "4096", "65536").Replace(text))
	sh.expect(0, "reloaded", "reload")
	answerTo(t, address, "GET /", "", http.StatusOK)
	answerTo(t, address, "GET /api/status", "", http.StatusUnauthorized)
	answerTo(t, address, "GET /api/status", secret, http.StatusOK)
	sh.poll(`"messages": 1,`, "status", "--json")
	run.interrupt()
}

func TestListenerWithoutTokenIsRefusedWithSharedState(t *testing.T) {
	t.Parallel()
	db, address := testenv.MySQL(t, "mysql"), process.FreeAddress(t)
	s, sh := newSetup(t, db), shell{t: t, dir: t.TempDir()}
	s.table(t, db)
	store := fmt.Sprintf("mysql: {address: %q, user: %q, password: %q, database: %s}", db.Addr, db.User, db.Password, db.Database())
	s.top = fmt.Sprintf("admin: {listen: %q}", address)
	text := strings.Replace(s.text(), fmt.Sprintf("file: { directory: %q }", s.meta), store, 1)
	sh.write("config.yaml", text)
	holds(t, "the refusal", sh.expect(2, "admin.listen", "run"), "admin.token_file", "admin.read_only: true")

	sh.write("config.yaml", strings.Replace(text, "admin: {", "admin: {read_only: true, ", 1))
	run := sh.runUntilReady()
	answerTo(t, address, "GET /metrics", "", http.StatusOK)
	sh.expect(1, "ADMIN_TOKEN_REQUIRED", "status")
	run.interrupt()
}

func TestCommandsReachTheProcessWithoutAdminKeys(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	s, sh := newSetup(t, db), shell{t: t, dir: t.TempDir()}
	db.Exec("INSERT INTO " + s.table(t, db) + " VALUES (1, 'one')")
	s.meta = filepath.Join(s.meta, strings.Repeat("long", 30)) // too long for a socket's address
	socket := filepath.Join(s.meta, "admin.sock")
	sh.write("config.yaml", s.text())
	run := sh.runUntilReady()
	if info, err := os.Stat(socket); err != nil || info.Mode() != os.ModeSocket|0o600 {
		t.Fatalf("the socket: %v, %v", info, err)
	}

	sh.expect(1, "STATE_IN_USE", "run") // and leaves the socket alone
	for _, line := range []string{"pause", "resume", "recover", "snapshot start --wait", "snapshot status"} {
		sh.expect(0, "running process at "+socket, strings.Fields(line)...)
	}
	sh.poll(`"messages": 1,`, "status", "--json")
	sh.write("config.yaml", strings.Replace(s.text(), "    start:", "   start:", 1))
	holds(t, "status with a syntax error", sh.expect(0, s.name+": ", "status"), "CONFIG_SYNTAX")

	backup := *s
	backup.meta = filepath.Join(t.TempDir(), "backup")
	process.Retry(t, patience, func() error { // a save may rename a file meanwhile
		return exec.Command("cp", "-aT", s.meta, backup.meta).Run()
	})
	sh.expect(1, "is not running", "status", "-c", backup.file(t))

	s.top = "admin: {read_only: true}"
	sh.write("config.yaml", s.text())
	sh.expect(0, "reloaded", "reload")
	for _, line := range []string{"pause", "reload", "snapshot start"} {
		sh.expect(1, "ADMIN_READ_ONLY", strings.Fields(line)...)
	}
	sh.expect(0, s.name+": ", "status")

	succeeds(t, run.Process.Kill())
	_ = run.Wait() // it reports the signal
	sh.expect(1, "is not running", "status")
	sh.expect(0, "saved state", "resume")
	run = sh.runUntilReady()
	sh.expect(0, s.name+": ", "status")
	run.interrupt()
	if _, err := os.Lstat(socket); !os.IsNotExist(err) {
		t.Errorf("the socket remains after a shutdown: %v", err)
	}
}

func TestCommandsSayWhyThereIsNoSocket(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db, address := testenv.MySQL(t, "mysql"), process.FreeAddress(t)
	s, sh := newSetup(t, db), shell{t: t, dir: t.TempDir()}
	table := s.table(t, db)
	obstacle := filepath.Join(s.meta, "admin.sock")
	succeeds(t, os.MkdirAll(obstacle, 0o700))
	for i, top := range []string{"", fmt.Sprintf("admin: {listen: %q}", address)} {
		s.top = top
		sh.write("config.yaml", s.text())
		run := sh.runUntilReady()
		db.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d, 'x')", table, i))
		process.Eventually(t, "the row", patience, func() bool { return len(s.rows(t, "t")) == i+1 })
		for _, line := range []string{"status", "pause", "reload", "recover", "snapshot start"} {
			holds(t, line, sh.expect(1, "could not create "+obstacle, strings.Fields(line)...), "file exists")
		}
		run.interrupt()
		sh.expect(1, "is not running", "status")
	}
}

// With the default directory, the command's working directory may hold another pipeline's socket.
func TestCommandsFindTheSocketOfTheirOwnPipeline(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	start := func() (*setup, shell, *job) {
		s, sh := newSetup(t, db), shell{t: t, dir: t.TempDir()}
		s.table(t, db)
		s.meta = "./data"
		sh.write("config.yaml", s.text())
		return s, sh, sh.runUntilReady()
	}
	_, here, first := start()
	s, there, second := start()
	file := filepath.Join(there.dir, "config.yaml")
	here.expect(0, s.name+": ", "status", "-c", file)
	here.expect(0, "running process at "+there.dir, "snapshot", "start", "-c", file)
	second.interrupt()
	here.expect(1, "is not running", "reload", "-c", file)
	first.interrupt()
}
