//go:build integration

package operations

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

var advisedCommand = regexp.MustCompile(`binlogmq (recover [^(;"\n]*--yes)`)

// followAdvice runs the command that an error prints.
func followAdvice(t *testing.T, errorText, choice string) result {
	t.Helper()
	match := advisedCommand.FindStringSubmatch(errorText)
	if match == nil || !strings.Contains(match[1], "--choice "+choice) {
		t.Fatalf("no command with the choice %s in: %s", choice, errorText)
	}
	r := command(t, patience, "", strings.Fields(match[1])...)
	if r.code != 0 {
		t.Fatalf("%s: %+v", match[0], r)
	}
	return r
}

// withSecondSink returns a view of the file of a sink named "second".
func (s *setup) withSecondSink(t *testing.T, settings string) *setup {
	second := &setup{lines: filepath.Join(t.TempDir(), "second")}
	s.sink = fmt.Sprintf("codec: maxwell\n        file: { path: %q, sync: false }\n      - { name: second, codec: maxwell, %s file: { path: %q, sync: false } }",
		s.lines, settings, second.lines)
	return second
}

// awaitIDs waits until the file sink has exactly these changes of table t.
func (s *setup) awaitIDs(t *testing.T, p *process.Child, want ...int) {
	t.Helper()
	var got []int
	p.Await(fmt.Sprint("the rows ", want), patience, func(*admin.Report) bool {
		got = nil
		text, _ := os.ReadFile(s.lines) // it may not exist yet
		for _, match := range regexp.MustCompile(`"table":"t".*"data":\{"id":(\d+)`).FindAllSubmatch(text, -1) {
			id, _ := strconv.Atoi(string(match[1]))
			got = append(got, id)
		}
		return len(got) >= len(want)
	})
	if !slices.Equal(got, want) {
		t.Fatalf("got the rows %v, want %v", got, want)
	}
}

func control(t *testing.T, p *process.Child, args ...string) result {
	t.Helper()
	r := command(t, patience, "", append(args, "-c", p.ConfigFile())...)
	if r.code != 0 {
		t.Fatalf("%v: %+v", args, r)
	}
	return r
}

// I14: The sink that has lost its binlog is recovered alone.
func TestRecoverPurgedSink(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mysql"}, []string{"mysql", "mysql84", "mariadb"}) {
		t.Run(kind, func(t *testing.T) {
			db := testenv.NewMySQL(t, kind)
			s := newSetup(t, db)
			table, second := s.table(t, db), s.withSecondSink(t, "")
			p := process.Start(t, s.text())
			p.AwaitReady()
			db.Exec("INSERT INTO " + table + " (id) VALUES (1)")
			second.awaitIDs(t, p, 1)

			control(t, p, "pause", "--sink", "second")
			db.Exec("INSERT INTO " + table + " (id) VALUES (2)")
			db.Exec("FLUSH BINARY LOGS")
			db.Exec("INSERT INTO " + table + " (id) VALUES (3)")
			s.awaitIDs(t, p, 1, 2, 3)
			file, _ := db.LogEnd()
			purge(t, db, file)
			p.Await("status to notice the purge", patience, func(*admin.Report) bool { // it reuses a recent measurement
				out := control(t, p, "status").out
				return strings.Contains(out, "UNHEALTHY") && strings.Contains(out, "SOURCE_BINLOG_PURGED")
			})
			control(t, p, "resume", "--sink", "second")
			p.Await("the sink to stop", patience, func(*admin.Report) bool { return strings.Contains(p.Log(), "stopped until an operator acts") })
			if p.Signal(syscall.SIGTERM); p.Wait(patience) != 1 {
				t.Fatal("the exit code hides the unresolved failure")
			}

			db.Exec("INSERT INTO " + table + " (id) VALUES (4)")
			p = process.Start(t, s.text())
			s.awaitIDs(t, p, 1, 2, 3, 4)
			followAdvice(t, awaitUnhealthy(t, p, patience, "SOURCE_BINLOG_PURGED", "--sink second --choice"), "snapshot")
			second.awaitIDs(t, p, 1, 1, 2, 3, 4)
			db.Exec("INSERT INTO " + table + " (id) VALUES (5)")
			second.awaitIDs(t, p, 1, 1, 2, 3, 4, 5)
			s.awaitIDs(t, p, 1, 2, 3, 4, 5)
			green(t, p)
			holds(t, "recover", control(t, p, "recover").out, "nothing to recover")
		})
	}
}

func TestRecoverSkipsOneTransaction(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mysql"}, []string{"mysql", "mysql57", "mysql84", "mariadb"}) {
		t.Run(kind, func(t *testing.T) {
			db := testenv.NewMySQL(t, kind)
			s := newSetup(t, db)
			table, session := s.table(t, db), db.Connect("")
			s.withSecondSink(t, "")
			writeStatement := func(before, after int) {
				db.Exec(fmt.Sprintf("INSERT INTO %s (id) VALUES (%d)", table, before))
				for _, statement := range []string{"SET binlog_format = STATEMENT", "UPDATE " + table + " SET v = 'x'"} {
					if _, err := session.Execute(statement); err != nil {
						t.Fatal(err)
					}
				}
				db.Exec(fmt.Sprintf("INSERT INTO %s (id) VALUES (%d)", table, after))
			}

			// Without on_failure the process exits, and the command changes the saved state.
			p := process.Start(t, s.text())
			p.AwaitReady()
			config, err := os.ReadFile(p.ConfigFile())
			if err != nil {
				t.Fatal(err)
			}
			writeStatement(1, 2)
			if code := p.Wait(patience); code != 1 {
				t.Fatalf("exit code %d", code)
			}
			file := writeFile(t, string(config))
			status := command(t, patience, "", "status", "-c", file)
			holds(t, "status", status.errs, "not running", "BINLOG_STATEMENT_FORMAT")
			firstAdvice := strings.ReplaceAll(p.Log(), p.ConfigFile(), file)
			followAdvice(t, firstAdvice, "skip")

			s.top = "on_failure: wait"
			p = process.Start(t, s.text())
			s.awaitIDs(t, p, 1, 2)
			writeStatement(3, 4)
			problem := awaitUnhealthy(t, p, patience, "BINLOG_STATEMENT_FORMAT", "--choice skip")
			if r := command(t, patience, "", "recover", "--yes", "-c", p.ConfigFile()); r.code != 1 {
				t.Fatalf("--yes alone must not skip: %+v", r)
			}
			again := strings.ReplaceAll(advisedCommand.FindStringSubmatch(firstAdvice)[1], file, p.ConfigFile())
			holds(t, "the first skip, repeated", command(t, patience, "", strings.Fields(again)...).errs, "CONTROL_CHOICE_INVALID")
			holds(t, "recover", followAdvice(t, problem, "skip").out, "Nothing is stopped now")
			s.awaitIDs(t, p, 1, 2, 3, 4)
			green(t, p)
		})
	}
}

// I14: A row that one sink cannot publish is skipped for that sink only.
func TestRecoverSkipsForOneSink(t *testing.T) {
	t.Parallel()
	db, kafka := testenv.MySQL(t, "mysql"), testenv.Kafka(t)
	s := newSetup(t, db)
	table, topic := s.table(t, db), testenv.Name(t)
	s.top = "on_failure: wait"
	s.sink = fmt.Sprintf("codec: maxwell\n        file: { path: %q, sync: false }\n      - { name: second, codec: maxwell, topic: %s, kafka: { brokers: [%q], compression: none, topics: { partitions: 1 } } }",
		s.lines, topic, kafka.Bootstrap[0])
	p := process.Start(t, s.text())
	green(t, p)
	for id, size := range []int{1, 1900_000, 1} {
		db.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d, REPEAT('x', %d))", table, id+1, size))
	}
	awaitUnhealthy(t, p, patience, "MESSAGE_TOO_LARGE", `key {"id":2}`, "max.message.bytes=", "--choice retry")
	retried := command(t, patience, "", "recover", "--choice", "retry", "--yes", "-c", p.ConfigFile())
	holds(t, "a retry that fails again", retried.out, "Applied, but this remains")
	holds(t, "recover", control(t, p, "recover", "--choice", "skip", "--yes").out, "Nothing is stopped now")
	s.awaitIDs(t, p, 1, 2, 3)
	p.Await("both rows that fit", patience, func(r *admin.Report) bool { return r.Healthy() && r.Destinations[0].Sinks[1].Rows == 2 })
	p.Stop()
	messages := 0
	consume.Kafka(t, kafka.Bootstrap, topic, false, func(workload.Message) { messages++ })
	if messages != 2 {
		t.Errorf("%d messages", messages)
	}
}

// I14: A sink returns, and another is moved forward, after the tables have changed.
func TestSinkReturnsAfterATableChange(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mysql"}, []string{"mysql", "mysql84", "mariadb"}) {
		t.Run(kind, func(t *testing.T) {
			db := testenv.MySQL(t, kind)
			s := newSetup(t, db)
			table, second := s.table(t, db), s.withSecondSink(t, "")
			other, both := table+"2", s.sink
			db.Exec("CREATE TABLE " + other + " LIKE " + table)
			p := process.Start(t, s.text())
			green(t, p)
			reload := func() {
				p.WriteConfig(s.text())
				control(t, p, "reload")
			}
			insert := func(id int) {
				db.Exec(fmt.Sprintf("INSERT INTO %s (id) VALUES (%d), (%d)", other, id, -id))
				db.Exec(fmt.Sprintf("INSERT INTO %s (id) VALUES (%d)", table, id))
			}
			s.sink, _, _ = strings.Cut(both, "\n      - ")
			reload()
			insert(1)
			s.awaitIDs(t, p, 1)
			s.tables = table
			reload()
			insert(2)
			s.sink = both
			reload()
			second.awaitIDs(t, p, 1, 2)

			control(t, p, "pause", "--sink", "second")
			insert(3)
			holds(t, "cursor set", control(t, p, "cursor", "set", "--sink", "second", "--at", "latest", "--yes").out, "SKIPS")
			p.Stop()
			insert(4)
			p = process.Start(t, s.text())
			p.AwaitReady()
			control(t, p, "resume")
			second.awaitIDs(t, p, 1, 2, 4)
			s.awaitIDs(t, p, 1, 2, 3, 4)

			s.meta = t.TempDir()
			r := command(t, patience, "", "pause", "-c", writeFile(t, fmt.Sprintf("%s\nadmin: { listen: %q }", s.text(), p.Admin())))
			holds(t, "a command for other state", r.errs, "CONTROL_OTHER_STATE")
		})
	}
}
