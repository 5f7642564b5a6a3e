//go:build integration

package pipeline

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// newSmallRun is a run with one further table, t, that has only a unique key.
func newSmallRun(t *testing.T, server, to string) *run {
	r := newRun(t, testenv.MySQL(t, server), targets(t, to))
	r.db.Exec("CREATE TABLE " + r.schema + ".t (code INT NOT NULL, balance INT, UNIQUE KEY (code))")
	return r
}

// publish runs the program while the statements execute.
func (r *run) publish(statements ...string) {
	r.t.Helper()
	p := process.Start(r.t, r.config)
	awaitStreaming(p)
	r.db.Exec("USE " + r.schema)
	for _, statement := range statements {
		r.db.Exec(statement)
	}
	r.settle(p)
	p.Stop()
}

// loseState points the configuration at an empty state directory.
func (r *run) loseState() {
	r.config = regexp.MustCompile(`directory: "[^"]*"`).ReplaceAllLiteralString(r.config, fmt.Sprintf("directory: %q", r.t.TempDir()))
}

// expectCommand runs a command and returns its output.
func (r *run) expectCommand(exitCode int, args ...string) string {
	r.t.Helper()
	path := filepath.Join(r.t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte(r.config), 0o600); err != nil {
		r.t.Fatal(err)
	}
	return process.Command(r.t, append(args, "-c", path)...).Within(patience).Expect(exitCode)
}

func expectStop(t *testing.T, p *process.Child, code errcode.Code) {
	t.Helper()
	if exitCode := p.Wait(patience); exitCode != 1 || !strings.Contains(p.Log(), code.Tag()) {
		t.Fatalf("exit code %d, want 1 with %s", exitCode, code)
	}
}

func (r *run) expectBalances(want ...string) {
	r.t.Helper()
	var got []string
	for _, m := range r.target.read(r.t, "t") {
		change, err := workload.Parse(r.target.codec(), m.Value)
		if err != nil {
			r.t.Fatal(err)
		}
		got = append(got, *change.Data["balance"])
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("balances %v, want %v", got, want)
	}
}

func TestLostStateStopsUntilTheOperatorChooses(t *testing.T) {
	t.Parallel()
	for _, to := range []string{"kafka", "pulsar"} {
		t.Run(to, func(t *testing.T) {
			r := newSmallRun(t, "mysql84", to)
			file, offset := r.end()
			r.publish("INSERT INTO t VALUES (1, 100)")
			r.loseState()
			r.db.Exec("UPDATE t SET balance = 200")
			if out := r.expectCommand(1, "check"); !strings.Contains(out, string(errcode.SinkStateLost)) || !strings.Contains(out, "meta.file.directory (now /") {
				t.Errorf("check does not report the lost state and its directory:\n%s", out)
			}
			for range 2 { // a restart loop must not get past the stop
				expectStop(t, process.Start(t, r.config), errcode.SinkStateLost)
			}
			r.expectCommand(0, "cursor", "set", "--at", "latest", "--yes")
			r.publish("UPDATE t SET balance = 300")
			r.expectBalances("100", "300")

			r.expectCommand(0, "cursor", "set", "--at", fmt.Sprint(file, ":", offset), "--reconcile", "--yes")
			r.publish("UPDATE t SET balance = 400")
			r.expectBalances("100", "300", "200", "300", "400")
		})
	}
}

func TestUnreadableStateIsNotLost(t *testing.T) {
	t.Parallel()
	r := newSmallRun(t, "mysql84", "kafka")
	r.publish("INSERT INTO t VALUES (1, 100)")
	r.config = metaLine.ReplaceAllLiteralString(r.config, fmt.Sprintf("meta: { mysql: { address: %q, user: %s, password: wrong } }", r.db.Addr, r.db.User))
	out := r.expectCommand(1, "check", "--verbose")
	if !strings.Contains(out, "ERROR 1045") || strings.Contains(out, string(errcode.SinkStateLost)) || strings.Contains(out, "no position is saved") {
		t.Errorf("check must report the login, and nothing about the content of the state:\n%s", out)
	}
}

func TestSecondProcessWithSeparateState(t *testing.T) {
	t.Parallel()
	r := newSmallRun(t, "mysql", "kafka")
	r.publish("INSERT INTO t VALUES (1, 100)")
	first := process.Start(t, r.config)
	first.AwaitReady()

	r.loseState()
	r.config = strings.Replace(r.config, "source: {", "source: { server_id: 47110815,", 1)
	expectStop(t, process.Start(t, r.config), errcode.SinkStateLost)

	r.loseState()
	file, offset := r.end()
	r.config = strings.Replace(r.config, "    ring:", fmt.Sprintf("    start: %s:%d\n    ring:", file, offset), 1)
	second := process.Start(t, r.config)
	expectStop(t, first, errcode.SinkIdentityConflict)
	second.Stop()
	r.publish("UPDATE t SET balance = 200")
	r.expectBalances("100", "200")
}

func TestMessageKeysSurviveResetsAndLostState(t *testing.T) {
	t.Parallel()
	const insert = "INSERT INTO t SELECT COUNT(*), 0 FROM t"
	r := newSmallRun(t, "mysql", "kafka")
	expectKeyed := func(want int) {
		t.Helper()
		keyed := slices.DeleteFunc(r.target.read(t, "t"), func(m workload.Message) bool { return !strings.Contains(string(m.Key), `"code"`) })
		if len(keyed) != want {
			t.Fatalf("%d messages have the unique key, want %d", len(keyed), want)
		}
	}
	r.publish(insert)
	expectKeyed(1)

	auto := r.config
	r.config += "        key_rule: legacy\n"
	r.publish(insert)
	r.config = auto
	r.expectCommand(1, "cursor", "set", "--at", "latest", "--reconcile", "--yes") // this source has no GTIDs
	r.expectCommand(0, "sink", "reset", "--yes")
	r.publish(insert)
	r.loseState()
	r.expectCommand(0, "cursor", "set", "--at", "latest", "--yes")
	r.publish(insert)
	expectKeyed(1)

	r.config += "        key_rule: unique\n"
	r.publish(insert)
	expectKeyed(2)
}

func TestIllegalTopicNamesAreEscaped(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, to := range []string{"kafka", "pulsar"} {
		r := newSmallRun(t, "mysql", to)
		escaped := map[string]string{"订单": "__", "用户": "__", "order items": "order_items"}
		var statements []string
		for name := range escaped {
			statements = append(statements, "CREATE TABLE `"+name+"` (id INT PRIMARY KEY)", "INSERT INTO `"+name+"` VALUES (1)")
		}
		r.publish(statements...)
		for name, prefix := range escaped {
			if n := len(r.target.read(t, fmt.Sprintf("%s_%08x", prefix, crc32.ChecksumIEEE([]byte(name))))); n != 1 {
				t.Errorf("%s: %d messages of table %s, want 1", to, n, name)
			}
		}
	}
}
