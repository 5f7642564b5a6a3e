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

const declaredPeriod = " (id INT PRIMARY KEY, v INT, since TIMESTAMP(6) AS ROW START, till TIMESTAMP(6) AS ROW END, " +
	"PERIOD FOR SYSTEM_TIME (since, till)) WITH SYSTEM VERSIONING"

var defaultLines = regexp.MustCompile("to keep them, add to [^`]*`([^`]+)`; to change them, add `([^`]+)`")

// requireChangedDefault returns the two lines that both check and run offer.
func (w *workspace) requireChangedDefault(binary string) (keep, change string) {
	w.t.Helper()
	var lines []string
	for _, command := range []string{"check", "run --once"} {
		out, err := w.command(binary, command).CombinedOutput()
		lines = defaultLines.FindStringSubmatch(string(out))
		if err == nil || lines == nil || !strings.Contains(string(out), "ENGINE_DEFAULT_CHANGED") {
			w.t.Fatalf("%s did not stop: %v\n%s", command, err, out)
		}
	}
	return lines[1], lines[2]
}

// crashAfter kills a binary before it has saved the cursor after the statements.
func (w *workspace) crashAfter(binary string, statements ...string) (epochs []int64) {
	w.edit("/data } }", "/data }, save_interval: 1m }")
	p := w.start(binary)
	w.sql(statements...)
	w.catchUp(p)
	p.Kill()
	return w.epochs(binary)
}

// crashRelease is crashAfter for a release, whose state becomes a fixture.
func (w *workspace) crashRelease(r release, statements ...string) (epochs []int64) {
	epochs = w.crashAfter(r.binary, statements...)
	w.saveFixture(r)
	return epochs
}

// keysOf returns the keys of a topic's messages. Each topic here has one partition.
func (w *workspace) keysOf(topic string) (keys []string) {
	for _, m := range w.topic(topic) {
		keys = append(keys, w.generalize(string(m.Key)))
	}
	return keys
}

func (w *workspace) requireKeyList(topic string, want ...string) {
	w.t.Helper()
	if got := w.keysOf(topic); !slices.Equal(got, want) {
		w.t.Errorf("the keys of %s are %s, want %s", topic, got, want)
	}
}

func (w *workspace) configureOneSink(destinationKeys, sinkKeys string) {
	w.configure("\n    " + destinationKeys + "\n    sinks: [{ name: k, kafka: { brokers: [$KAFKA], topics: { partitions: 1 } }, " + sinkKeys + " }]")
}

// TestUpgradeWithAChangedDefault applies each line that a stop offers after a crash of 0.9. The replay
// must add no message (I5), and the line that keeps the messages must keep the epoch.
func TestUpgradeWithAChangedDefault(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for name, c := range map[string]struct {
		server, table, sink string
		before              string // the text of the file that the line precedes
		separator           string
	}{
		"unique_keys":      {"mysql", " (id INT PRIMARY KEY, v INT)", "codec: flat, topic: $DB.t", "codec:", ", "},
		"avro.types":       {"mysql", " (id INT PRIMARY KEY, v INT)", `codec: avro, topic: "{schema}.{table}", avro: { registry: { url: $REGISTRY } }`, "registry:", ", "},
		"system_versioned": {"mariadb", declaredPeriod, "codec: flat", "tables:", "\n    "},
	} {
		for _, keeps := range []bool{true, false} {
			t.Run(name+map[bool]string{true: " kept", false: " changed"}[keeps], func(t *testing.T) {
				t.Parallel()
				w, current := newWorkspace(t, testenv.MySQL(t, c.server)), process.Binary(t)
				if name == "avro.types" {
					w.placeholders = append(w.placeholders, "$REGISTRY", testenv.SchemaRegistry(t).URL)
				}
				w.sql("CREATE TABLE t" + c.table)
				w.configureOneSink("tables: [$DB.*]", c.sink)
				epochs := w.crashRelease(checkout(t, release09), "INSERT INTO t (id, v) VALUES (1, 1)", "UPDATE t SET v = 2")
				published := w.keysOf("$DB.t")

				keep, change := w.requireChangedDefault(current)
				w.edit(c.before, map[bool]string{true: keep, false: change}[keeps]+c.separator+c.before)
				w.mustRun(current, "check")
				p := w.start(current)
				w.catchUp(p)
				w.sql("UPDATE t SET v = 3")
				w.catchUp(p)
				p.Stop()

				keys := w.keysOf("$DB.t")
				if len(keys) <= len(published) || !slices.Equal(keys[:len(published)], published) {
					t.Fatalf("the keys %s became %s", published, keys)
				}
				if added := keys[len(published):]; slices.Contains(published, added[0]) != keeps || !keeps && len(added) != 1 {
					t.Errorf("after the keys %s came %s", published, added)
				}
				if now := w.epochs(current); slices.Equal(now, epochs) != keeps {
					t.Errorf("the epochs were %d, and are %d", epochs, now)
				}
			})
		}
	}
}

// TestUpgradeWithKeysInARepeatedHour stops only a sink with a TIMESTAMP in a key. The replay must add no message (I5).
func TestUpgradeWithKeysInARepeatedHour(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	const plain = `{"at":"2026-10-25 02:30:00"}`
	for next, keeps := range map[string]bool{plain: true, `{"at":"2026-10-25 02:30:00+01:00"}`: false} {
		w, current := newWorkspace(t, testenv.MySQL(t, "mysql")), process.Binary(t)
		w.sql("SET time_zone = '+00:00'", "CREATE TABLE t (at TIMESTAMP NOT NULL PRIMARY KEY, v INT)", "CREATE TABLE other (id INT PRIMARY KEY, at TIMESTAMP NULL)")
		common := "time_zone: Europe/Berlin, kafka: { brokers: [$KAFKA], topics: { partitions: 1 } }"
		w.configure(`
    tables: [$DB.*]
    sinks:
      - { name: k, tables: [$DB.t], ` + common + ` }
      - { name: other, tables: [$DB.other], ` + common + ` }`)
		epochs := w.crashRelease(checkout(t, release09), "INSERT INTO t VALUES ('2026-10-25 01:30:00', 1)", "INSERT INTO other VALUES (1, NULL)")
		keep, change := w.requireChangedDefault(current)
		w.edit("name: k,", "name: k, "+map[bool]string{true: keep, false: change}[keeps]+",")
		p := w.start(current)
		w.catchUp(p)
		w.sql("UPDATE t SET v = 2")
		w.catchUp(p)
		p.Stop()
		w.requireKeyList("$DB.t", plain, next)
		if now := w.epochs(current); (now[0] == epochs[0]) != keeps {
			t.Errorf("the epochs were %d, and are %d", epochs, now)
		}
	}
}

// TestUpgradeWithAvroOnPulsar stops only the sink whose table has a column that gets another type.
func TestUpgradeWithAvroOnPulsar(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	w, current := newWorkspace(t, testenv.MySQL(t, "mysql")), process.Binary(t)
	w.sql("CREATE TABLE wide (id BIGINT PRIMARY KEY, v TEXT)", "CREATE TABLE narrow (id BIGINT PRIMARY KEY, v DECIMAL(4,2))")
	pulsar := `codec: avro, pulsar: { url: "` + testenv.Pulsar(t).URL + `" }`
	w.configure(`
    tables: [$DB.*]
    sinks:
      - { name: wide, tables: [$DB.wide], ` + pulsar + ` }
      - { name: narrow, tables: [$DB.narrow], ` + pulsar + ` }`)
	w.crashRelease(checkout(t, release09), "INSERT INTO wide VALUES (1, 'a')", "INSERT INTO narrow VALUES (1, 12.34)")
	keep, _ := w.requireChangedDefault(current)
	w.edit("name: narrow,", "name: narrow, avro: { "+keep+" },")
	w.sql("INSERT INTO wide VALUES (2, 'b')", "INSERT INTO narrow VALUES (2, 1)")
	w.mustRun(current, "run --once")
}

// TestUpgradeOfAMirrorWithMergedTables changes a row without logging that, so that a comparison would show in the topic.
func TestUpgradeOfAMirrorWithMergedTables(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	w, current := newWorkspace(t, testenv.MySQL(t, "mysql")), process.Binary(t)
	w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "INSERT INTO t VALUES (1, 1)")
	w.configureOneSink("tables: [$DB.*]", "mirror: true, auto_repair: { load: 100%, delay: 1s }, topic: $DB.all")
	p := w.start(checkout(t, release09).binary)
	w.awaitSnapshot(p)
	w.awaitProof(p, "t")
	p.Stop()

	w.sql("SET sql_log_bin = 0", "UPDATE t SET p = 2", "SET sql_log_bin = 1")
	keep, _ := w.requireChangedDefault(current)
	w.edit("mirror: true,", "mirror: true, "+keep+",")
	w.mustRun(current, "run --once")
	w.requireKeyList("$DB.all", `{"id":"1"}`)
}

// TestUpgradeWithoutDeclaredPeriods expects the same epoch, and current rows of a table that is created later.
func TestUpgradeWithoutDeclaredPeriods(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	w, current := newWorkspace(t, testenv.MySQL(t, "mariadb")), process.Binary(t)
	w.sql("CREATE TABLE t (id INT PRIMARY KEY) WITH SYSTEM VERSIONING")
	w.configureOneSink("tables: [$DB.*]", "codec: flat")
	epochs := w.crashRelease(checkout(t, release09), "INSERT INTO t VALUES (1)")
	w.mustRun(current, "check")
	w.crashAfter(current, "CREATE TABLE later"+declaredPeriod, "INSERT INTO later (id, v) VALUES (1, 1)", "UPDATE later SET v = 2")

	// Stating the default changes nothing, and neither does moving the state.
	w.edit("tables:", "system_versioned: current\n    tables:")
	w.mustRun(current, "run --once")
	w.edit("system_versioned: current\n    ", "")
	w.write("export.json", w.mustRun(current, "cursor export"))
	w.edit("/data }", "/moved }")
	w.mustRun(current, "cursor import --from export.json --yes")
	w.crashAfter(current, "UPDATE later SET v = 3")
	if now := w.epochs(current); !slices.Equal(now, epochs) {
		t.Errorf("the epochs changed from %d to %d", epochs, now)
	}

	// A replay with the saved settings must not count history rows either.
	w.edit("codec: flat", "codec: flat, flat: { metadata: [op] }")
	w.sql("UPDATE later SET v = 4")
	w.mustRun(current, "run --once")
	w.requireKeyList("$DB.t", `{"id":1}`)
	w.requireKeyList("$DB.later", slices.Repeat([]string{`{"id":1}`}, 4)...)

	w.edit("tables:", "system_versioned: live\n    tables:")
	w.requireStop(current, "cannot return to system_versioned: live")
}

// TestEditsThatWouldChangeKeys makes a fixed topic merge tables, and then ends that.
func TestEditsThatWouldChangeKeys(t *testing.T) {
	t.Parallel()
	w, current := newWorkspace(t, testenv.MySQL(t, "mysql")), process.Binary(t)
	w.sql("CREATE TABLE a (id INT PRIMARY KEY)", "CREATE TABLE b LIKE a", "INSERT INTO a VALUES (1)", "INSERT INTO b VALUES (1)")
	w.configureOneSink("tables: [$DB.*]", "codec: flat, mirror: true, auto_repair: { load: 100%, delay: 1s }, tables: [$DB.a], topic: $DB.first")
	p := w.start(current)
	w.awaitSnapshot(p)
	w.edit("tables: [$DB.a]", "tables: [$DB.a, $DB.b]")
	if out, err := w.command(current, "reload").CombinedOutput(); err == nil || !strings.Contains(string(out), "`unique_keys: false`") {
		t.Fatalf("reload: %v\n%s", err, out)
	}
	w.requireKeyList("$DB.first", `{"id":1}`)

	// A new topic has no keys to keep.
	w.edit("$DB.first", "$DB.second")
	w.mustRun(current, "reload")
	w.awaitTableState(p, "a", admin.TableEqual, "")
	w.awaitTableState(p, "b", admin.TableEqual, "")
	p.Stop()
	if keys := slices.Sorted(slices.Values(w.keysOf("$DB.second"))); !slices.Equal(keys, []string{`{"id":1,"__source":"$DB.$DB.a"}`, `{"id":1,"__source":"$DB.$DB.b"}`}) {
		t.Errorf("the merged tables have the keys %s", keys)
	}

	w.edit("tables: [$DB.a, $DB.b]", "tables: [$DB.a]")
	if keep, _ := w.requireChangedDefault(current); keep != "unique_keys: true" {
		t.Errorf("the stop offers %s", keep)
	}
}
