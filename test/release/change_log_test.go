//go:build integration

package release

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestChangeLogSafeguardsWaitForTheReplay expects the work table's rows and the dates of 1970 that 1.0
// sent after its cursor to be repeated (I5), and the next ones to be right.
func TestChangeLogSafeguardsWaitForTheReplay(t *testing.T) {
	t.Parallel()
	old, current := checkout(t, release10), process.Binary(t)
	w := newWorkspace(t, testenv.MySQL(t, "mysql"))
	w.sql("SET sql_mode = ''", "CREATE TABLE t (id INT PRIMARY KEY, d DATE NOT NULL)", "CREATE TABLE _t_new LIKE t")
	w.configure(`
    tables: [$DB.*]
    sinks: [{ name: out, kafka: { brokers: [$KAFKA] }, codec: debezium, topic: $DB.all, unique_keys: true }]`)
	w.edit("meta: {", "meta: { save_interval: 1h,")
	write := func(p *process.Child, id string) {
		w.sql("INSERT INTO _t_new VALUES ("+id+", '1970-01-02')", "INSERT INTO t VALUES ("+id+", '0000-00-00')")
		w.catchUp(p)
	}
	p := w.start(old.binary)
	write(p, "1")
	write(p, "2") // no new topic saves the cursor
	p.Kill()
	epochs := w.epochs(old.binary)

	p = w.start(current)
	w.catchUp(p)
	write(p, "3")
	p.Stop()
	want := []string{`{"id":1,"d":1}`, `{"id":1,"d":0}`, `{"id":2,"d":1}`, `{"id":2,"d":0}`, `{"id":3,"d":null}`}
	var got []string
	for _, m := range w.topic("$DB.all") {
		_, rest, _ := strings.Cut(string(m.Value), `"after":`)
		row, _, _ := strings.Cut(rest, `,"source"`)
		got = append(got, row)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the topic has %q, want %q", got, want)
	}
	if now := w.epochs(current); !slices.Equal(now, epochs) {
		t.Errorf("the epochs changed from %d to %d", epochs, now)
	}

	// The old message is a difference that a repair ends.
	w.sql("DELETE FROM t WHERE id = 1")
	p = w.start(current)
	w.catchUp(p)
	if out, code := w.run(current, "verify"); code != 1 {
		t.Errorf("verify accepts the date of 1970:\n%s", out)
	}
	w.mustRun(current, "verify --repair --yes")
	w.mustRun(current, "verify")
}

func TestStopAtALargeRowEndsWithTheUpgrade(t *testing.T) {
	t.Parallel()
	old, current := checkout(t, release10), process.Binary(t)
	w := newWorkspace(t, testenv.MySQL(t, "mysql"))
	w.sql("CREATE TABLE options (id INT PRIMARY KEY, v LONGTEXT)")
	w.configure(`
    tables: [$DB.*]
    sinks: [{ name: out, kafka: { brokers: [$KAFKA] } }]`)
	w.mustRun(old.binary, "run --once")
	w.sql("INSERT INTO options VALUES (1, REPEAT('cache ', 100000))", "UPDATE options SET v = CONCAT(v, '!')", "INSERT INTO options VALUES (2, '')")
	w.requireStop(old.binary, "KAFKA_MESSAGE_TOO_LARGE")
	w.mustRun(current, "run --once")
	w.requireMessages(3, "options")
}
