//go:build integration

package verify

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// shortPipeline has the shortest file, and the documented grants. It uses run --once, which repairs without the delay.
type shortPipeline struct {
	*pipeline
	onPulsar bool
}

func newShortPipeline(t *testing.T, broker string, statements ...string) shortPipeline {
	p := shortPipeline{newPipeline(t, testenv.MySQL(t, "mysql"), statements...), broker == "pulsar"}
	p.useAccount("`$DB`.*")
	return p
}

// write adds keys to the destination and to the sink.
func (p shortPipeline) write(destinationKeys, sinkKeys string) {
	var broker string
	if p.onPulsar {
		broker = fmt.Sprintf("pulsar: {url: %q, admin_url: %q}", testenv.Pulsar(p.t).URL, testenv.Pulsar(p.t).AdminURL)
	} else {
		broker = fmt.Sprintf("kafka: {brokers: %q}", testenv.Kafka(p.t).Bootstrap[0])
	}
	text := fmt.Sprintf(`meta: {%s}
destinations:
  - source: mysql://%s:%s@%s/$DB
    sinks: [{%s, %s}]
    %s
`, p.meta, p.mysql.ReplUser, p.mysql.ReplPassword, p.mysql.Addr, broker, sinkKeys, destinationKeys)
	if err := os.WriteFile(p.file, []byte(p.expand(text)), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

// publish runs statements and then binlogmq. The remaining drift must be want, as "table cause".
func (p shortPipeline) publish(statements []string, want ...string) {
	p.t.Helper()
	p.exec(statements...)
	log := p.command(0, "", "run --once").stderr
	var report struct {
		Drift  []admin.Drift
		Tables []admin.TableState
	}
	out := p.command(0, "", "recover --json").stdout
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		p.t.Fatal(err)
	}
	var got []string
	for _, d := range report.Drift {
		got = append(got, strings.TrimPrefix(d.Table, p.db+".")+" "+d.Cause)
		if d.NeedsApproval || d.Automatic {
			p.t.Errorf("a record still waits: %+v", d)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) || len(report.Tables) > 0 {
		p.t.Fatalf("after %q, want the drift %q:\n%s\n%s", statements, want, out, log)
	}
}

// consumed returns the "id:v" of a table's rows, for a consumer that keeps the last message of each key.
func (p shortPipeline) consumed(topic, table string) string {
	rows := map[string]string{}
	each := func(m workload.Message) {
		delete(rows, string(m.Key))
		if len(m.Value) == 0 {
			return
		}
		var value struct {
			Type, Table string
			Data        [1]struct{ ID, V string }
		}
		if err := json.Unmarshal(m.Value, &value); err != nil {
			p.t.Fatalf("%s: %v", m.Value, err)
		}
		if value.Type != "DELETE" && value.Table == table {
			rows[string(m.Key)] = value.Data[0].ID + ":" + value.Data[0].V
		}
	}
	if p.onPulsar {
		consume.Pulsar(p.t, testenv.Pulsar(p.t).URL, p.db+"."+topic, each)
	} else {
		consume.Kafka(p.t, testenv.Kafka(p.t).Bootstrap, p.db+"."+topic, true, each)
	}
	return strings.Join(slices.Sorted(maps.Values(rows)), " ")
}

// expectRows reads one topic, or with "" that of each table.
func (p shortPipeline) expectRows(topic string, want map[string]string) {
	p.t.Helper()
	for table, rows := range want {
		if got := p.consumed(cmp.Or(topic, table), table); got != rows {
			p.t.Errorf("the consumer of %s has %.100q, want %q", table, got, rows)
		}
	}
}

func TestShortFileRepairsCascadesAndRemovals(t *testing.T) {
	t.Parallel()
	for _, broker := range testenv.ByTier([]string{"kafka"}, []string{"kafka", "pulsar"}) {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			p := newShortPipeline(t, broker, threeLevels()...)
			const child = "CREATE TABLE %s (id INT PRIMARY KEY, v INT, FOREIGN KEY (v) REFERENCES top (id) ON DELETE %s)"
			p.exec(fmt.Sprintf(child, "nulled", "SET NULL"), "INSERT INTO nulled VALUES (1, 1)", fmt.Sprintf(child, "unused", "CASCADE"),
				"INSERT INTO leaf SELECT n + 10, 1 FROM "+numbers(150), // more than max_deletes
				"CREATE TABLE emptied LIKE top", "INSERT INTO emptied SELECT n, n FROM "+numbers(150),
				"CREATE TABLE parted (id INT PRIMARY KEY, v INT) PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (2), PARTITION b VALUES LESS THAN (9))",
				"INSERT INTO parted VALUES (1, 1), (2, 2)",
				"CREATE TABLE codes (v VARCHAR(5) PRIMARY KEY)", "INSERT INTO codes VALUES ('a')",
				"CREATE TABLE coded (v VARCHAR(5), id INT, PRIMARY KEY (v, id), FOREIGN KEY (v) REFERENCES codes (v) ON UPDATE CASCADE)",
				"INSERT INTO coded SELECT 'a', n FROM "+numbers(200))
			p.write("", "mirror: true")
			p.publish(nil)

			p.publish([]string{"DELETE FROM top WHERE id = 1", "ALTER TABLE parted DROP PARTITION a", "TRUNCATE emptied", "INSERT INTO emptied VALUES (5, 0)",
				"UPDATE codes SET v = 'A'"}) // the old keys still match their parent by collation
			p.expectRows("", map[string]string{"top": "2:2 3:3", "middle": "2:2 3:3", "leaf": "2:2 3:3", "nulled": "1:", "emptied": "5:0", "parted": "2:2"})
			if rows := p.consumed("coded", "coded"); strings.Count(rows, ":A") != 200 || strings.Contains(rows, ":a") {
				t.Errorf("the consumer of coded has %s", rows)
			}

			// A rewind publishes the deleted rows again, so their repair must follow again.
			file, offset := p.mysql.LogEnd()
			p.publish([]string{"INSERT INTO top VALUES (4, 4)", "INSERT INTO middle VALUES (4, 4)", "DELETE FROM top WHERE id = 4",
				"INSERT INTO emptied VALUES (6, 0)", "TRUNCATE emptied", "INSERT INTO emptied VALUES (5, 0)"})
			p.command(0, "", fmt.Sprintf("sink rewind --sink %s --at %s:%d --yes", broker, file, offset))
			p.publish(nil)
			p.expectRows("", map[string]string{"top": "2:2 3:3", "middle": "2:2 3:3", "emptied": "5:0"})
		})
	}
}

func TestShortFileRepairsTablesThatShareATopic(t *testing.T) {
	t.Parallel()
	p := newShortPipeline(t, "kafka", threeLevels()...) // all three have the same IDs
	p.write("", "topic: $DB.all, mirror: true")
	p.publish(nil)
	p.publish([]string{"DELETE FROM middle WHERE id = 1"})
	p.expectRows("all", map[string]string{"top": "1:1 2:2 3:3", "middle": "2:2 3:3", "leaf": "2:2 3:3"})
	p.publish([]string{"TRUNCATE leaf"})
	p.expectRows("all", map[string]string{"top": "1:1 2:2 3:3", "middle": "2:2 3:3", "leaf": ""})
}

func TestShortFileFollowsASwapAndARestore(t *testing.T) {
	t.Parallel()
	p := newShortPipeline(t, "kafka", threeRows("prices", "restored")...)
	p.write("", "mirror: true")
	p.publish(nil)
	p.exec("CREATE TABLE prices_new LIKE prices", "INSERT INTO prices_new VALUES (1, 10), (4, 40)",
		"RENAME TABLE prices TO prices_old, prices_new TO prices",
		"DROP TABLE restored", "CREATE TABLE restored (id INT PRIMARY KEY, v INT NOT NULL)", "INSERT INTO restored VALUES (2, 20)")

	// Only the topic of the name that is gone needs an approval.
	_, failure, _ := strings.Cut(p.command(1, "", "run --once").stderr, "ENGINE_INCOMPLETE")
	p.expectText(failure, "table $DB.prices_new is not repaired", "!table $DB.prices is", "!table $DB.restored is")
	p.expectRows("", map[string]string{"prices": "1:10 4:40", "restored": "2:20"})
}

func TestSnapshotNeedsTheKindOfSink(t *testing.T) {
	t.Parallel()
	p := newShortPipeline(t, "kafka", threeLevels()...)
	const start = "start: snapshot"
	refusal := []string{"line 4: destinations[0].sinks[0]: ", "mirror: true   keeps each key's last message", "mirror: false  publishes the existing rows"}
	p.write(start, `filters: [{table: $DB.top, where: "misspelled > 0"}]`)
	p.expectText(p.command(2, "", "run --once").stderr, refusal...)
	p.expectText(p.command(2, "", "check").stdout, append(refusal, "misspelled")...)

	t.Log("a change log begins with the existing rows, and only records what the binlog lacks")
	p.write(start, changeLog)
	p.publish(nil)
	p.publish([]string{"DELETE FROM top WHERE id = 1", "TRUNCATE leaf"}, "leaf cascade", "leaf truncate", "middle cascade")
	p.expectRows("", map[string]string{"top": "2:2 3:3", "middle": "1:1 2:2 3:3", "leaf": "1:1 2:2 3:3"})

	t.Log("auto_repair repairs those records")
	p.write(start, "auto_repair: {every: 0}")
	p.publish(nil)
	p.expectRows("", map[string]string{"middle": "2:2 3:3", "leaf": ""})
}

// TestAddingASinkWithoutItsSnapshot follows the guide's recipe for a sink without the existing rows.
func TestAddingASinkWithoutItsSnapshot(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...)
	first := p.flatSink("k", "", "auto_repair: {every: 0}")
	second := p.flatSink("news", "", `filters: [{skip: [snapshot]}], `+changeLog)
	p.start("snapshot", first)

	p.child.WriteConfig(p.configure("latest", first, second))
	o := p.command(0, "", "reload --dry-run --admin "+p.child.Admin())
	p.expectText(o.stdout+o.stderr, "ends the loads of added tables")

	p.child.WriteConfig(p.configure("snapshot", first, second))
	o = p.command(0, "", "reload --admin "+p.child.Admin())
	p.expectText(o.stdout+o.stderr, "!ends the")
	p.child.Await("the second snapshot", patience, func(r *admin.Report) bool {
		d := r.Destinations[0]
		return d.Connected && len(d.Sinks) == 2 && len(d.Snapshot.Queue) == 0
	})
	p.exec("TRUNCATE t", "INSERT INTO t VALUES (4, 4)")
	p.catchUp(2)
	p.control("status --require-healthy")
	p.child.Stop()
	p.command(0, "", "run --once")
	p.holds("k.t", "4")
	var messages int
	consume.Kafka(t, testenv.Kafka(t).Bootstrap, p.db+".news.t", true, func(workload.Message) { messages++ })
	if messages != 1 {
		t.Errorf("the new sink has %d messages, want only the insert", messages)
	}
}

// I11: binlogmq does not harm the source.
func TestIdleChangeLogOpensNoConnection(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	m := newCountedMirror(t, testenv.NewMySQL(t, "mysql84", "--performance-schema=ON"), threeLevels()...)
	e := &everydayMirror{countedMirror: m}
	e.start("snapshot", strings.Replace(e.flatSink("k", "", changeLog), testenv.Kafka(t).Bootstrap[0], e.broker.Addr, 1))
	e.awaitPolls(2)
	sourceBefore, brokerBefore := e.totals()
	e.awaitPolls(10)
	source, broker := e.totals()
	if source.logins > sourceBefore.logins {
		t.Errorf("it has logged in to the source; the statements were %v", e.statementKinds())
	}
	if broker.connections > brokerBefore.connections {
		t.Errorf("it has opened connections to the broker: %+v, and before %+v", broker, brokerBefore)
	}
}
