//go:build integration

package operations

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestRunOnceReportsItsOutcome(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	s := newSetup(t, db)
	table := s.table(t, db)
	s.start = "snapshot"
	expect := func(code int, inLastLine ...string) {
		t.Helper()
		r := command(t, patience, "", "run", "--once", "-c", s.file(t))
		if r.code != code || strings.Contains(r.errs, "is ready") {
			t.Errorf("exit code %d, want %d and no claim to be ready:\n%s", r.code, code, r.errs)
		}
		lines := strings.Split(strings.TrimSpace(r.errs), "\n")
		holds(t, "the last line", lines[len(lines)-1], inLastLine...)
	}
	db.Exec("INSERT INTO " + table + " VALUES (1, ''), (2, ''), (3, '')")
	expect(0, " published_rows=3 repaired_rows=0 deleted_keys=0")
	db.Exec("DELETE FROM " + table + " WHERE id < 3")
	expect(0, " published_rows=2 repaired_rows=0 deleted_keys=0")
	expect(0, " published_rows=0 ")

	s.password = ""
	expect(1, "no password was given", "binlogmq run --once -c ", " published_rows=0 ")
	s.password = secret
	expect(1, "check the account's user name, password and host")
}

func TestRunOnceDoesNotWaitForAMissingTopic(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db, kafka := testenv.MySQL(t, "mysql"), testenv.Kafka(t)
	s := newSetup(t, db)
	db.Exec("INSERT INTO " + s.table(t, db) + " VALUES (1, '')")
	s.start = "snapshot"
	s.sink = fmt.Sprintf("kafka: { brokers: [%q], topics: { create: false } }\n        mirror: false", kafka.Bootstrap[0])
	out := process.Command(t, "run", "--once", "-c", s.file(t)).Within(2 * time.Minute).Expect(1)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	holds(t, "the last line", lines[len(lines)-1], "KAFKA_TOPIC_MISSING")
}
