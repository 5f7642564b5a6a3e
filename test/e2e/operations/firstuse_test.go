//go:build integration

package operations

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func sourceURL(db *testenv.Server, table string) string {
	database, _, _ := strings.Cut(table, ".")
	return fmt.Sprintf("mysql://%s@%s/%s", db.ReplUser, db.Addr, database)
}

// shell runs the binary in an empty directory, with the password in MYSQL_PWD.
type shell struct {
	t             *testing.T
	dir, password string
}

func (s shell) command(args ...string) *exec.Cmd {
	cmd := process.Command(s.t, args...).Within(patience).Cmd
	cmd.Dir = s.dir
	cmd.Env = append(cmd.Environ(), "MYSQL_PWD="+s.password)
	return cmd
}

// expect runs a command to its end and checks its exit code and output.
func (s shell) expect(code int, want string, args ...string) string {
	s.t.Helper()
	cmd := s.command(args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
		s.t.Fatalf("%v: %v; want exit code %d and %q:\n%s", args, err, code, want, out)
	}
	return string(out)
}

// job is a running command.
type job struct {
	*exec.Cmd
	t              *testing.T
	pipe           io.Closer
	stdout, stderr *bufio.Scanner
}

func (s shell) start(args ...string) *job {
	s.t.Helper()
	cmd := s.command(args...)
	stdout, outErr := cmd.StdoutPipe()
	stderr, errErr := cmd.StderrPipe()
	if err := errors.Join(outErr, errErr, cmd.Start()); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = cmd.Wait() })
	return &job{cmd, s.t, stdout, bufio.NewScanner(stdout), bufio.NewScanner(stderr)}
}

func (j *job) await(stream *bufio.Scanner, want string) {
	j.t.Helper()
	for stream.Scan() {
		if strings.Contains(stream.Text(), want) {
			return
		}
		j.t.Log(stream.Text())
	}
	j.finish()
	j.t.Fatalf("%v ended without printing %q", j.Args, want)
}

func (j *job) finish() {
	j.t.Helper()
	for j.stderr.Scan() {
		j.t.Log(j.stderr.Text())
	}
	if err := j.Wait(); err != nil {
		j.t.Errorf("%v: %v", j.Args, err)
	}
}

func (j *job) interrupt() {
	j.t.Helper()
	if err := j.Process.Signal(os.Interrupt); err != nil {
		j.t.Error(err)
	}
	j.finish()
}

func TestTail(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mysql"}, testenv.Kinds) {
		t.Run(kind, func(t *testing.T) {
			db := testenv.MySQL(t, kind)
			table := newSetup(t, db).table(t, db)
			sh, url := shell{t, t.TempDir(), db.ReplPassword}, sourceURL(db, table)

			first, second := sh.start("tail", url, "--format", "canal-json"), sh.start("tail", url, "--tables", "t,typo")
			second.await(second.stderr, "typo matches no table")
			first.await(first.stderr, "Waiting for changes")
			second.await(second.stderr, "Waiting for changes")
			db.Exec("INSERT INTO " + table + " VALUES (1, 'one')")
			first.await(first.stdout, `{"id":"1","v":"one"}`)
			second.await(second.stdout, `{"id":1,"v":"one"}`)

			_ = second.pipe.Close() // as head does
			db.Exec("INSERT INTO " + table + " VALUES (2, 'two')")
			second.finish()
			first.await(first.stdout, `"two"`)
			first.interrupt()

			// The link keeps the path within the length limit of socket addresses.
			link := filepath.Join(t.TempDir(), "s")
			if err := os.Symlink(filepath.Join(db.Dir, "data", "s.sock"), link); err != nil {
				t.Fatal(err)
			}
			socket := url + "?socket=" + link
			if out := sh.expect(0, `"one"`, "tail", socket, "--snapshot", "--limit", "1"); strings.Contains(out, `"two"`) {
				t.Errorf("--limit 1 printed:\n%s", out)
			}
			file, offset := db.LogEnd()
			db.Exec("DELETE FROM " + table + " WHERE id = 2")
			flat := sh.expect(0, `{"id":2,"v":"two"`, "tail", url, "--format", "flat", "--from", fmt.Sprintf("%s:%d", file, offset), "--limit", "1")
			holds(t, "a flat delete", flat, `"__deleted":true`)
			file, offset = db.LogEnd()
			db.Exec("UPDATE " + table + " SET id = 9 WHERE id = 1")
			flat = sh.expect(0, `{"id":1,"v":"one"`, "tail", url, "--format", "flat", "--from", fmt.Sprintf("%s:%d", file, offset), "--limit", "1")
			holds(t, "the old key of a flat update", flat, `"__deleted":true`)
			if files, err := os.ReadDir(sh.dir); err != nil || len(files) > 0 {
				t.Errorf("tail left files: %v, %v", files, err)
			}
			sh.password = ""
			holds(t, "a failed login", sh.expect(1, "SOURCE_LOGIN_FAILED", "tail", url), "MYSQL_PWD")
		})
	}
}

func TestInitThenRun(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	table := newSetup(t, db).table(t, db)
	db.Exec("INSERT INTO " + table + " VALUES (1, 'one')")
	sh := shell{t, t.TempDir(), db.ReplPassword}
	holds(t, "init", sh.expect(0, "\n0 errors", "init", sourceURL(db, table), "--snapshot"), table)
	run := sh.start("run")
	run.await(run.stdout, `"one"`)
	elsewhere, path := shell{t: t, dir: t.TempDir()}, filepath.Join(sh.dir, "config.yaml")
	for _, line := range []string{"status", "reload", "snapshot start"} {
		elsewhere.expect(0, "", append(strings.Fields(line), "-c", path)...)
	}
	run.await(run.stdout, `"one"`)
	run.interrupt()
	sh.expect(0, `"ok": true`, "check", "--json")

	db.Exec("INSERT INTO " + table + " VALUES (2, 'two')")
	sh.expect(1, "moves forward and SKIPS", "cursor", "set", "--at", "latest")
	sh.expect(0, "moves back and REPEATS", "cursor", "set", "--at", "-1h", "--yes")
}

func TestCommandsFromAnotherDirectory(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	s := newSetup(t, db)
	table := s.table(t, db)
	db.Exec("INSERT INTO " + table + " VALUES (1, 'one')")
	s.meta, s.start, s.sink = "./data", "snapshot", `file: {path: "-"}`
	s.top = fmt.Sprintf("admin: {listen: %q}", process.FreeAddress(t))
	path := s.file(t)
	home, elsewhere := shell{t: t, dir: filepath.Dir(path)}, shell{t: t, dir: t.TempDir()}
	data := filepath.Join(home.dir, "data")

	run := home.start("run", "-c", path)
	run.await(run.stdout, `"one"`)
	for _, path := range []string{path, s.file(t)} { // the copy has no state next to it
		elsewhere.expect(0, "running process", "snapshot", "start", "-c", path)
		run.await(run.stdout, `"one"`)
		elsewhere.expect(0, data, "cursor", "show", "-c", path)
		elsewhere.expect(1, "STATE_IN_USE", "cursor", "set", "--at", "latest", "--yes", "-c", path)
	}
	run.interrupt()
	for _, line := range []string{"run", "check", "cursor show", "cursor set --at latest --yes", "snapshot start", "snapshot status"} {
		holds(t, line, elsewhere.expect(1, "STATE_WRONG_DIRECTORY", append(strings.Fields(line), "-c", path)...), data)
	}
	if files, err := os.ReadDir(elsewhere.dir); err != nil || len(files) > 0 {
		t.Errorf("commands created state: %v, %v", files, err)
	}
}

// MySQL accepts a grant on a database that does not exist.
func TestTailOfAMissingDatabase(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	db.Exec("CREATE USER early IDENTIFIED BY 'early'")
	t.Cleanup(func() { db.Exec("DROP USER early") })
	db.Exec("GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO early")
	db.Exec("GRANT SELECT ON absent.* TO early")
	tail := shell{t, t.TempDir(), "early"}.start("tail", "mysql://early@"+db.Addr+"/absent")
	tail.await(tail.stderr, "absent.* matches no table")
	tail.await(tail.stderr, "Waiting for changes to absent.*. ")
	tail.interrupt()
}
