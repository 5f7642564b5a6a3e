//go:build integration

package verify

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

const release08 = "787a52b4"

// loader watches the header "loading" of the sink k, which may publish the tables a, b and c.
type loader struct {
	*pipeline
	read func(topic string, each func(workload.Message))
	seen int // heartbeats
}

func newLoader(t *testing.T) *loader {
	t.Parallel()
	l := &loader{pipeline: newPipeline(t, testenv.MySQL(t, "mysql"))}
	for _, table := range []string{"a", "b", "c"} {
		l.exec("CREATE TABLE "+table+" (id INT PRIMARY KEY, v INT)", "INSERT INTO "+table+" VALUES (1, 1), (2, 2), (3, 3)")
	}
	testenv.Kafka(t).CreateTopic(l.db+".beat", 1)
	l.read = func(topic string, each func(workload.Message)) {
		consume.Kafka(t, testenv.Kafka(t).Bootstrap, topic, false, each)
	}
	return l
}

func (l *loader) sink(settings string) string {
	return l.sinkNamed("k", "heartbeat: {topic: $DB.beat, interval: 100ms}, "+settings)
}

// lock keeps snapshots and fills from reading a table.
func (l *loader) lock(table string) (unlock func()) {
	conn := l.mysql.Connect(l.db)
	unlock = sync.OnceFunc(func() { conn.Close() })
	l.t.Cleanup(unlock)
	if _, err := conn.Execute("LOCK TABLES " + table + " WRITE"); err != nil {
		l.t.Fatal(err)
	}
	return unlock
}

// news returns the header of each heartbeat since the last call, with "" for none.
func (l *loader) news() (values []string) {
	l.read(l.db+".beat", func(m workload.Message) {
		values = append(values, m.Headers["loading"])
	})
	values = values[l.seen:]
	l.seen += len(values)
	return values
}

// await waits for three new heartbeats in a row with a value, and returns all that it has read.
func (l *loader) await(want string) (all []string) {
	l.t.Helper()
	all = l.news()
	old := len(all)
	process.Retry(l.t, patience, func() error {
		all = append(all, l.news()...)
		last := all[max(old, len(all)-3):]
		if !slices.Equal(last, []string{want, want, want}) {
			return fmt.Errorf("the last heartbeats have loading=%q, want %q", last, want)
		}
		return nil
	})
	return all
}

// awaitWithoutZero also fails if any heartbeat since the last wait had 0.
func (l *loader) awaitWithoutZero(want string) {
	l.t.Helper()
	if all := l.await(want); slices.Contains(all, "0") {
		l.t.Fatalf("loading was 0 too early: %q", all)
	}
}

// awaitLoaded checks that some tables are complete at the first 0.
func (l *loader) awaitLoaded(tables ...string) {
	l.t.Helper()
	process.Eventually(l.t, "loading=0", patience, func() bool { return slices.Contains(l.news(), "0") })
	for _, table := range tables {
		l.holds("k."+table, "1 2 3")
	}
}

func (l *loader) expectOnlyZeros() {
	l.t.Helper()
	if all := l.await("0"); slices.ContainsFunc(all, func(v string) bool { return v != "0" }) {
		l.t.Errorf("loading was not always 0: %q", all)
	}
}

func TestLoadingAcrossACrash(t *testing.T) {
	l := newLoader(t)
	unlockB := l.lock("b") // a is read first, and then no longer counts
	l.lock("c")
	config := l.configure("", l.sink(eagerMirror+", tables: [$DB.a, $DB.b]"), l.sinkNamed("other", "codec: flat"))
	l.child = process.Start(t, config)
	l.awaitWithoutZero("1")
	l.child.Kill()
	l.child = process.Start(t, config)
	l.child.AwaitReady()
	l.reach("k", "a", admin.TableUnchecked, "")
	l.awaitWithoutZero("1")

	t.Log("the snapshot is enough, while that of another sink holds up the fill")
	l.control("snapshot start --sinks other --tables $DB.c")
	unlockB()
	l.awaitLoaded("a", "b")
}

func TestLoadingAcrossATakeover(t *testing.T) {
	testenv.FullOnly(t)
	l := newLoader(t)
	l.meta = fmt.Sprintf("mysql: {address: %q, user: %q, password: %q, database: %s, lease_timeout: 1m, rebalance_delay: 1h}",
		l.mysql.Addr, l.mysql.User, l.mysql.Password, l.mysql.Database())
	unlock := l.lock("b")
	config := l.configure("", l.sink(eagerMirror+", tables: [$DB.b]"))
	first := process.Start(t, config)
	l.awaitWithoutZero("1")
	l.child = process.Start(t, config)
	l.child.AwaitReady()
	first.Stop()
	l.awaitWithoutZero("1")

	t.Log("a fill makes up for the canceled snapshot")
	l.control("snapshot cancel")
	l.awaitWithoutZero("1")
	unlock()
	l.awaitLoaded("b")
}

func TestLoadingInARunningMirror(t *testing.T) {
	testenv.FullOnly(t)
	l := newLoader(t)
	l.start("", l.sink(eagerMirror+", tables: [$DB.a]"))
	l.awaitLoaded("a")
	l.reach("k", "a", admin.TableEqual, "")

	t.Log("a repair")
	l.exec("ALTER TABLE a ADD w INT NOT NULL DEFAULT 7")
	process.Eventually(t, "the repair", patience, func() bool { return l.liveValues("k.a", "w") == "7 7 7" })
	l.expectOnlyZeros()

	t.Log("an added table")
	unlock := l.lock("b")
	l.reloadSinks(l.sink(eagerMirror + ", tables: [$DB.a, $DB.b]"))
	l.news()
	l.awaitWithoutZero("1")
	unlock()
	l.awaitLoaded("b")
}

func TestLoadingInAnAddedSink(t *testing.T) {
	testenv.FullOnly(t)
	l := newLoader(t)
	first := l.sinkNamed("first", eagerMirror)
	l.start("", first)
	l.reach("first", "b", admin.TableEqual, "")
	unlock := l.lock("b")
	l.reloadSinks(first, l.sink(eagerMirror+", tables: [$DB.b]"))
	l.awaitWithoutZero("1")
	unlock()
	l.awaitLoaded("b")
}

func TestLoadingOnPulsar(t *testing.T) {
	testenv.FullOnly(t)
	l := newLoader(t)
	broker := testenv.Pulsar(t)
	l.read = func(topic string, each func(workload.Message)) {
		// A reader would create the topic, in a race with the sink.
		if strings.Contains(broker.Admin("GET", "persistent://public/default", ""), topic) {
			consume.Pulsar(t, broker.URL, "persistent://public/default/"+topic, each)
		}
	}
	unlock := l.lock("b")
	l.child = process.Start(t, l.configure("", l.sinkNamed("p", eagerMirror+", heartbeat: {topic: $DB.beat, interval: 100ms}, tables: [$DB.b]")))
	l.awaitWithoutZero("1")
	unlock()
	process.Eventually(t, "loading=0", patience, func() bool { return slices.Contains(l.news(), "0") })
	rows := 0
	l.read(l.db+".p.b", func(workload.Message) { rows++ })
	if rows != 3 {
		t.Errorf("the topic has %d of 3 rows", rows)
	}
}

func TestLoadingAfterCanceledSnapshots(t *testing.T) {
	testenv.FullOnly(t)
	l := newLoader(t)
	sink := l.sink("codec: flat, tables: [$DB.b]")
	l.start("latest", sink)
	l.expectOnlyZeros()

	t.Log("the first load")
	unlock := l.lock("b")
	l.control("snapshot start")
	l.await("1")
	l.control("snapshot cancel")
	l.child.Kill()
	l.start("latest", sink)
	l.awaitWithoutZero("1")
	unlock()
	l.control("snapshot start")
	l.awaitLoaded("b")

	t.Log("a repeat")
	l.lock("b")
	l.control("snapshot start")
	l.await("1")
	l.control("snapshot cancel")
	l.await("0")
}

func TestLoadingAfterAnUpgradeFrom08(t *testing.T) {
	testenv.FullOnly(t)
	_, old := testenv.Release(t, release08)
	t.Parallel()
	for name, c := range map[string]struct{ start, settings string }{
		"loaded":      {"", eagerMirror},
		"interrupted": {"", eagerMirror},
		"canceled":    {"snapshot", "codec: flat"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLoader(t)
			config := l.configure(c.start, l.sink(c.settings+", tables: [$DB.b]"))
			unlock := l.lock("b")
			l.child = process.StartWith(t, config, process.Options{Binary: old})
			l.await("")
			switch name {
			case "loaded":
				unlock()
				l.reach("k", "b", admin.TableEqual, "")
				l.child.Stop()
				l.lock("b")
			case "canceled":
				l.control("snapshot cancel")
				l.child.Stop()
			default:
				l.child.Kill()
			}

			l.child = process.Start(t, config)
			if name == "loaded" {
				if all := strings.Join(l.await("0"), ""); strings.Trim(all, "0") != "" {
					t.Errorf("loading was not always 0: %q", all)
				}
				return
			}
			l.awaitWithoutZero("1")
			unlock()
			if name == "canceled" {
				l.control("snapshot start")
			}
			l.awaitLoaded("b")
		})
	}
}
