//go:build integration

package operations

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	kafkago "github.com/segmentio/kafka-go"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/terminal"
)

// onTerminal runs a command in a pseudoterminal, types the keys and returns the screen.
func (s shell) onTerminal(code int, keys string, args ...string) string {
	t := s.t
	t.Helper()
	cmd := s.command(args...)
	keyboard := terminal.Start(t, cmd)
	defer keyboard.Close()
	_, err := keyboard.WriteString(keys)
	succeeds(t, err)
	raw, _ := io.ReadAll(keyboard) // ends with EIO
	screen := strings.ReplaceAll(string(raw), "\r", "")
	t.Logf("%v\n%s", args, screen)
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != code {
		t.Fatalf("%v; want exit code %d", err, code)
	}
	return screen
}

func TestQuietStart(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db, broker := testenv.MySQL(t, "mysql"), testenv.Kafka(t).Bootstrap[0]
	table := newSetup(t, db).table(t, db)
	sh := shell{t, t.TempDir(), db.ReplPassword}
	path, listen := filepath.Join(sh.dir, "config.yaml"), process.FreeAddress(t)
	edit := func(old, text string) {
		content, err := os.ReadFile(path)
		succeeds(t, err)
		succeeds(t, os.WriteFile(path, []byte(strings.Replace(string(content), old, text, 1)), 0o600))
	}
	checkIsShort := func() {
		screen := sh.onTerminal(0, "", "check")
		holds(t, "check", screen, "gtid_mode is OFF;", "binlog_row_metadata is MINIMAL;", "one broker,", "topic "+table, "\n0 errors")
		if n := strings.Count(screen, "\n"); n > 16 {
			t.Errorf("check printed %d lines", n)
		}
	}

	screen := sh.onTerminal(0, sourceURL(db, table)+"\nt,!typo\n\n\n", "init", "--kafka", broker, "--admin", listen)
	holds(t, "init", screen, "[maxwell]", "matches no table", "http://"+listen, "binlogmq run")
	lacks(t, "init", screen, "  ok  ", "gtid_mode", "replication factor")
	checkIsShort()
	holds(t, "check --verbose", sh.onTerminal(0, "", "check", "--verbose"), "bounded at", "gtid_mode=ON;")
	holds(t, "piped check", sh.expect(0, " warnings\n", "check"), "bounded at", "gtid_mode=ON;")

	p := process.StartFile(t, path, listen, process.Options{Env: []string{"MYSQL_PWD=" + db.ReplPassword}})
	ready := `msg="binlogmq is ready" dashboard=http://` + listen
	p.Await("the ready line", patience, func(*admin.Report) bool { return strings.Contains(p.Log(), ready) })
	publishRow(p, db, table, 1)
	checkIsShort()

	edit("codec:", "columns: [{table: "+table+", mask: [v]}]\n        codec:")
	screen = sh.onTerminal(0, "", "reload")
	holds(t, "reload", screen, "2 changes", "keep the clear values", "replication factor")
	printed := regexp.MustCompile(`snapshot start .*`).FindString(screen)
	shell{t: t, dir: t.TempDir()}.expect(0, "running process", strings.Fields(strings.ReplaceAll(printed, "'", ""))...)
	edit("user:", "heartbeat: 7s\n      user:")
	lacks(t, "the second reload", sh.onTerminal(0, "", "reload"), "warning")
	edit("heartbeat: 7s", "heartbeat: 8s")
	holds(t, "a piped reload", sh.expect(0, "replication factor", "reload", "--dry-run"), "warning: (repeated) ")
	sh.expect(0, "replication factor", "reload", "--dry-run", "--json")
	publishRow(p, db, table, 2)
	holds(t, "rewind", sh.onTerminal(1, "no\n", "sink", "rewind", "--at", "2020-01-01T00:00:00Z"), "NOT fully covered")

	edit("${MYSQL_PWD:-}", "wrong")
	holds(t, "a refused reload", sh.onTerminal(1, "", "reload"), "reload: refused [SOURCE_LOGIN_FAILED]", "nothing was changed", "keeps the environment")
	holds(t, "a failed check", sh.onTerminal(1, "", "check"), "ERROR [SOURCE_LOGIN_FAILED]", "Fix: ")
	p.Stop()
	for _, once := range []string{ready, `INFO msg="starting a new epoch"`} {
		if n := strings.Count(p.Log(), once); n != 1 {
			t.Errorf("%s was logged %d times", once, n)
		}
	}
}

func TestInterruptedCommandBlamesNoServer(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	s := newSetup(t, db)
	s.table(t, db)
	s.sink = fmt.Sprintf("kafka: {brokers: %q}", testenv.Kafka(t).Bootstrap[0])
	p := process.Start(t, s.text()) // verify needs a cursor
	p.Await("the sink", patience, func(r *admin.Report) bool { return r.Ready() && r.Destinations[0].Sinks[0].State == "running" })
	p.Stop()
	for _, name := range []string{"verify", "check"} {
		silent, err := net.Listen("tcp", "127.0.0.1:0")
		succeeds(t, err)
		defer silent.Close()
		s.address = silent.Addr().String()
		cmd := shell{t: t, dir: t.TempDir()}.command(name, "-c", s.file(t))
		var out strings.Builder
		cmd.Stdout, cmd.Stderr = &out, &out
		succeeds(t, cmd.Start())
		go func() {
			if conn, err := silent.Accept(); err == nil {
				defer conn.Close()
				_ = cmd.Process.Signal(terminate)
				_, _ = io.Copy(io.Discard, conn)
			}
		}()
		if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != 1 || out.String() != "binlogmq: [CLI_FAILED] interrupted before it finished (signal: terminated)\n" {
			t.Errorf("%s: %v:\n%s", name, cmd.ProcessState, &out)
		}
	}
}

func TestIncidentsOnTerminal(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	db, kafka := testenv.NewMySQL(t, "mysql"), testenv.Kafka(t)
	table := newSetup(t, db).table(t, db)
	sh, listen := shell{t, t.TempDir(), db.ReplPassword}, process.FreeAddress(t)
	sh.onTerminal(0, "", "init", sourceURL(db, table), "--kafka", kafka.Bootstrap[0], "--admin", listen, "--format", "maxwell")
	p := process.StartFile(t, filepath.Join(sh.dir, "config.yaml"), listen, process.Options{Env: []string{"MYSQL_PWD=" + db.ReplPassword}})
	green(t, p)
	publishRow(p, db, table, 1)
	holds(t, "status", sh.onTerminal(0, "", "status"), "healthy")
	holds(t, "recover", sh.onTerminal(0, "", "recover"), "nothing to recover")
	shownOnce := func(code string, exit int, args ...string) {
		t.Helper()
		screen := sh.onTerminal(exit, "", args...)
		if strings.Count(screen, code) != 1 || strings.Count(screen, "(recommended)") != 1 {
			t.Errorf("%v: want %s once, with one recommendation", args, code)
		}
		lacks(t, args[0], screen, "reading stopped", "stopped at")
	}
	await := func(code string) {
		p.Await(code, patience, func(r *admin.Report) bool {
			d := r.Destinations[0]
			return strings.Contains(d.Error+d.Sinks[0].Error, code) && (d.Phase == "failed" || code == "KAFKA_TOPIC_DELETED")
		})
	}

	session := db.Connect("")
	defer session.Close()
	execute := func(statements ...string) {
		for _, s := range statements {
			_, err := session.Execute(s)
			succeeds(t, err)
		}
	}
	execute("SET SESSION binlog_format = STATEMENT", "UPDATE "+table+" SET v = 'y'", "SET SESSION binlog_format = ROW")
	await("BINLOG_STATEMENT_FORMAT")
	shownOnce("BINLOG_STATEMENT_FORMAT", 0, "status")
	shownOnce("BINLOG_STATEMENT_FORMAT", 1, "recover")
	lacks(t, "a choice", sh.onTerminal(0, "", "recover", "--choice", "skip", "--yes"), "Other choices")

	execute("ALTER TABLE "+table+" MODIFY v LONGBLOB", "SET SESSION group_concat_max_len = 9999999",
		"INSERT INTO "+table+" SELECT 2, GROUP_CONCAT(RANDOM_BYTES(1000)) FROM (SELECT 1 FROM information_schema.COLUMNS LIMIT 2000) n")
	await("KAFKA_MESSAGE_TOO_LARGE")
	shownOnce("KAFKA_MESSAGE_TOO_LARGE", 0, "status")
	shownOnce("KAFKA_MESSAGE_TOO_LARGE", 1, "recover")
	sh.onTerminal(0, "", "recover", "--choice", "skip", "--yes")

	publishRow(p, db, table, 3)
	transport := new(kafkago.Transport)
	defer transport.CloseIdleConnections()
	client := &kafkago.Client{Addr: kafkago.TCP(kafka.Bootstrap...), Transport: transport}
	_, err := client.DeleteTopics(t.Context(), &kafkago.DeleteTopicsRequest{Topics: []string{table}})
	succeeds(t, err)
	db.Exec("INSERT INTO " + table + " VALUES (4, 'x')")
	await("KAFKA_TOPIC_DELETED")
	shownOnce("KAFKA_TOPIC_DELETED", 0, "recover")
	holds(t, "recover --json", sh.expect(0, `"blocked"`, "recover", "--json"), `"code": "KAFKA_TOPIC_DELETED"`, `"command": "binlogmq reload`)
	p.Kill() // a shutdown would wait for the topic
}

func TestInitAsksForTables(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	database, user := db.Database(), fmt.Sprint("asked", os.Getpid())
	createReplica(db, user, "GRANT SELECT ON "+database+".* TO "+user)
	defer db.Exec("DROP USER " + user)
	sh := shell{t, t.TempDir(), secret}
	screen := sh.onTerminal(0, "no-pattern\n"+database+".*\n", "init", "mysql://"+user+"@"+db.Addr, "--tables", "!*.tmp_*")
	holds(t, "init", screen, "Tables (", "not of the form schema.table")
	text, err := os.ReadFile(filepath.Join(sh.dir, "config.yaml"))
	succeeds(t, err)
	holds(t, "the file", string(text), `tables: ["`+database+`.*", "!*.tmp_*"]`)
}
