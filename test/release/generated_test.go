//go:build integration

package release

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var undecidedEntries = regexp.MustCompile(`add to the \w+'s columns: (\{.*?\}); to keep publishing them, add: (\{.*?\})`)

// awaitUndecided returns the entries that the stop of the first sink offers.
func (w *workspace) awaitUndecided(binary string) (remove, keep string) {
	w.t.Helper()
	out, code := w.run(binary, "check")
	if code == 0 || !strings.Contains(out, "SINK_GENERATED_COLUMN") {
		w.t.Errorf("check exits with %d:\n%s", code, out)
	}
	var entries []string
	p := process.StartFile(w.t, w.dir+"/config.yaml", w.admin, process.Options{Binary: binary, Dir: w.dir, Env: []string{"MYSQL_PWD=" + w.password}})
	process.Eventually(w.t, "the stop", patience, func() bool {
		entries = undecidedEntries.FindStringSubmatch(p.Log())
		return entries != nil
	})
	p.Kill()
	return entries[1], entries[2]
}

// TestUpgradeWithGeneratedColumns crashes 0.9 before it has saved its cursor. Only the generated column makes
// an update visible, so a replay that skipped it would lose a later message (I5).
func TestUpgradeWithGeneratedColumns(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, name := range []string{"sink keeps", "sink removes", "destination keeps", "destination removes"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			owner, decision, _ := strings.Cut(name, " ")
			w, old, current := newWorkspace(t, testenv.MySQL(t, "mysql")), checkout(t, release09).binary, process.Binary(t)
			w.sql("CREATE TABLE users (id INT PRIMARY KEY, email VARCHAR(20), lc VARCHAR(20) AS (LOWER(email)) STORED)")
			configure := func(entry string) {
				rules := map[string]string{owner: "{ table: $DB.users, exclude: [email] }, " + entry}
				w.configure(`
    tables: [$DB.*]
    columns: [` + rules["destination"] + `]
    sinks: [{ name: kafka, kafka: { brokers: [$KAFKA] }, skip_unchanged: true, columns: [` + rules["sink"] + `] }]`)
				w.edit("/data } }", "/data }, save_interval: 1m }")
			}
			configure("")
			p := w.start(old)
			w.sql("INSERT INTO users (id, email) VALUES (1, 'OLD')", "UPDATE users SET email = 'OLDER'")
			w.catchUp(p)
			p.Kill()
			w.saveFixture(checkout(t, release09))
			epochs := w.epochs(old)

			w.sql("INSERT INTO users (id, email) VALUES (2, 'NEW')")
			w.awaitUndecided(current)
			remove, keep := w.awaitUndecided(current)
			if n := len(w.topic("$DB.users")); n != 2 {
				t.Fatalf("the stopped sink has %d messages, want 2", n)
			}
			configure(map[string]string{"keeps": keep, "removes": remove}[decision])
			p = w.start(current)
			w.catchUp(p)
			w.sql("ALTER TABLE users ADD later VARCHAR(30) AS (CONCAT('later', email)) STORED", "INSERT INTO users (id, email) VALUES (3, 'NEW')")
			w.catchUp(p)
			p.Stop()
			p = w.start(current)
			w.catchUp(p)
			p.Stop()

			var values string
			messages := w.topic("$DB.users")
			for _, m := range messages {
				values += string(m.Value)
			}
			kept := map[string]int{"keeps": 2}[decision]
			if len(messages) != 4 || strings.Count(values, `"lc":"new"`) != kept || strings.Contains(values, "later") {
				t.Errorf("got %d messages, want 4, of which %d have the new value: %s", len(messages), kept, values)
			}
			if now := w.epochs(current); decision == "keeps" && !slices.Equal(now, epochs) {
				t.Errorf("the epochs changed from %d to %d", epochs, now)
			}
		})
	}
}

// TestUpgradeOfAMirrorWithGeneratedColumns changes a row without logging that, so that a comparison would show in the topic.
func TestUpgradeOfAMirrorWithGeneratedColumns(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	w, old, current := newWorkspace(t, testenv.MySQL(t, "mysql")), checkout(t, release09).binary, process.Binary(t)
	w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT, email TEXT, lc TEXT AS (LOWER(email)))", "INSERT INTO t (id, p, email) VALUES (1, 1, 'A')")
	w.configureMirror("tables: [$DB.*]")
	w.edit("delay: 1h", "delay: 1s")
	w.edit("mirror: true,", "mirror: true, columns: [{ table: $DB.t, mask: [email] }],")
	p := w.start(old)
	w.awaitSnapshot(p)
	w.awaitProof(p, "t")
	p.Stop()

	w.sql("SET sql_log_bin = 0", "UPDATE t SET p = 2", "SET sql_log_bin = 1")
	_, keep := w.awaitUndecided(current)
	w.edit("mask: [email] }", "mask: [email] }, "+keep)
	w.mustRun(current, "run --once")
	if got := len(w.topic("$DB.t")); got != 1 {
		t.Errorf("keep has caused a comparison: the topic has %d messages", got)
	}

	// From now on, keep counts like any other rule.
	w.edit(", "+keep, "")
	p = w.start(current)
	p.Await("the repair", patience, func(*admin.Report) bool { return len(w.topic("$DB.t")) == 2 })
	w.awaitTableState(p, "t", admin.TableEqual, "")
	w.mustRun(current, "verify")
	p.Stop()
	if value := string(w.topic("$DB.t")[1].Value); strings.Contains(value, `"lc"`) {
		t.Errorf("the repair has published the generated column: %s", value)
	}
}

// TestUpgradeWithACopyOfAGeneratedColumn has a plain column that only the saved lineage connects with its input.
func TestUpgradeWithACopyOfAGeneratedColumn(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	w, current := newWorkspace(t, testenv.MySQL(t, "mysql")), process.Binary(t)
	w.sql("CREATE TABLE users (id INT PRIMARY KEY, email TEXT, lc TEXT AS (LOWER(email)))")
	w.configure(kafkaDestination)
	w.edit("name: kafka,", `name: kafka, tables: [$DB.bak], columns: [{ table: $DB.users, mask: [email] }],`)
	p := w.start(checkout(t, release09).binary)
	w.sql("CREATE TABLE bak (PRIMARY KEY (id)) SELECT * FROM users")
	w.saveAndStop(p, (*process.Child).Stop)
	remove, _ := w.awaitUndecided(current)
	if want := w.expand(`{table: '$DB.bak', exclude: ['lc'], if_exists: true}`); remove != want {
		t.Errorf("the stop offers %s, want %s", remove, want)
	}
	if _, code := w.run(current, "run --once"); code == 0 {
		t.Error("run --once has succeeded with a stopped sink")
	}
}
