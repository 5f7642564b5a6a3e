//go:build integration

package release

import (
	"crypto/rand"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// workspace is the directory, database and admin address of one pipeline. Workspaces
// can share a server concurrently. Statements, files and command lines may use the
// placeholders that newWorkspace defines.
type workspace struct {
	t                *testing.T
	name, dir, admin string
	password         string
	conn             *client.Conn
	brokers          []string
	placeholders     []string // pairs of a placeholder and its value
}

func newWorkspace(t *testing.T, db *testenv.Server) *workspace {
	conn, err := client.Connect(db.Addr, db.User, db.Password, "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	w := &workspace{
		t: t, name: "db" + strings.ToLower(rand.Text()[:10]), dir: t.TempDir(), admin: process.FreeAddress(t),
		password: db.ReplPassword, conn: conn, brokers: testenv.Kafka(t).Bootstrap,
	}
	host, port, _ := net.SplitHostPort(db.Addr)
	w.placeholders = []string{
		"$DB", w.name, "$DIR", w.dir, "$ADMIN", w.admin, "$KAFKA", w.brokers[0],
		"$HOST", host, "$PORT", port, "$USER", db.ReplUser, "$TOKEN", process.Token,
	}
	w.sql("CREATE DATABASE $DB", "USE $DB", "SET NAMES utf8mb4")
	return w
}

func (w *workspace) expand(text string) string {
	return strings.NewReplacer(w.placeholders...).Replace(text)
}

// generalize replaces the values that differ between workspaces with their placeholders.
func (w *workspace) generalize(text string) string {
	return strings.NewReplacer(w.name, "$DB", w.dir, "$DIR", w.admin, "$ADMIN").Replace(text)
}

func (w *workspace) sql(statements ...string) {
	w.t.Helper()
	for _, statement := range statements {
		if _, err := w.conn.Execute(w.expand(statement)); err != nil {
			w.t.Fatalf("%s: %v", statement, err)
		}
	}
}

func (w *workspace) logEnd() (file string, offset int64) {
	result, err := w.conn.Execute("SHOW MASTER STATUS")
	if err != nil {
		w.t.Fatal(err)
	}
	return string(result.Values[0][0].AsString()), result.Values[0][1].AsInt64()
}

func (w *workspace) write(name, text string) {
	w.t.Helper()
	if err := os.WriteFile(filepath.Join(w.dir, name), []byte(w.expand(text)), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

// read returns the text of a file, which is empty if the file is missing.
func (w *workspace) read(name string) string {
	w.t.Helper()
	text, err := os.ReadFile(filepath.Join(w.dir, name))
	if err != nil && !os.IsNotExist(err) {
		w.t.Fatal(err)
	}
	return string(text)
}

// configure writes config.yaml, with more keys for its destination.
func (w *workspace) configure(destination string) {
	w.write("config.yaml", `
meta: { file: { directory: $DIR/data } }
admin: { listen: "$ADMIN", token: $TOKEN }
destinations:
  - name: $DB
    source: { address: "$HOST:$PORT", user: $USER, password: "${MYSQL_PWD}" }`+destination+"\n")
}

// command prepares a command line, whose arguments contain no spaces. It inherits no
// variable that the program reads.
func (w *workspace) command(binary, line string) *exec.Cmd {
	cmd := process.CommandOf(w.t, binary, strings.Fields(w.expand(line))...).Within(patience).Cmd
	cmd.Dir = w.dir
	cmd.Env = []string{"MYSQL_PWD=" + w.password, "GORACE=" + testenv.RaceOptions(), "TMPDIR=" + os.TempDir()}
	return cmd
}

// run returns the standard output and the exit code of a command line.
func (w *workspace) run(binary, line string) (stdout string, code int) {
	w.t.Helper()
	var stderr strings.Builder
	cmd := w.command(binary, line)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if code = cmd.ProcessState.ExitCode(); code < 0 {
		w.t.Fatalf("%s: %v\n%s", line, err, &stderr)
	} else if code > 0 {
		w.t.Logf("%s: %v: %s", line, err, &stderr)
	}
	return string(out), code
}

func (w *workspace) mustRun(binary, line string) string {
	w.t.Helper()
	out, code := w.run(binary, line)
	if code != 0 {
		w.t.Fatalf("%s failed:\n%s", line, out)
	}
	return out
}

// launch runs config.yaml.
func (w *workspace) launch(binary string) *process.Child {
	w.t.Helper()
	options := process.Options{Binary: binary, Dir: w.dir, Env: []string{"MYSQL_PWD=" + w.password}}
	return process.StartFile(w.t, filepath.Join(w.dir, "config.yaml"), w.admin, options)
}

// start is launch, and waits until the source is connected.
func (w *workspace) start(binary string) *process.Child {
	w.t.Helper()
	p := w.launch(binary)
	p.Await("streaming", patience, func(r *admin.Report) bool { return r.Ready() && r.Destinations[0].Connected })
	return p
}

// awaitSnapshot waits until a snapshot has finished and is published.
func (w *workspace) awaitSnapshot(p *process.Child) {
	w.t.Helper()
	p.Await("the end of the snapshot", patience, func(r *admin.Report) bool {
		progress := r.Destinations[0].Snapshot
		return progress != nil && progress.Finished != "" && len(progress.Queue) == 0 && progress.Chunks == 0
	})
	w.catchUp(p)
}

func (w *workspace) catchUp(p *process.Child) {
	w.t.Helper()
	file, offset := w.logEnd()
	p.AwaitAcknowledged(file, offset, patience)
}

// topic returns the messages of a Kafka topic, by partition and offset.
func (w *workspace) topic(name string) (messages []workload.Message) {
	consume.Kafka(w.t, w.brokers, w.expand(name), false, func(m workload.Message) { messages = append(messages, m) })
	slices.SortStableFunc(messages, func(a, b workload.Message) int { return int(a.Partition - b.Partition) })
	return messages
}
