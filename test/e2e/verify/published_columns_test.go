//go:build integration

package verify

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// publishedColumns renames a key and a foreign key, adds and replaces columns, and replaces another foreign key.
const publishedColumns = `, columns: [{table: $DB.parent, rename: {id: parent_id}}, {table: $DB.tag, compute: {owner: "string(owner)"}}, ` +
	`{table: $DB.child, rename: {id: child_id, parent: parent_id}, compute: {region: "'eu'", share: "1000 / v", v: "string(v + 1)"}}]`

// The first three also run in the quick tier. Each renames the columns in the test's own statements.
var childMigrations = []struct{ clause, from, to string }{
	{"CHANGE id cid INT NOT NULL", "$id", "cid"},
	{"CHANGE parent mother INT", "$parent", "mother"},
	{"CHANGE v amount INT NOT NULL", "$v", "amount"},
	{"ADD COLUMN note INT DEFAULT 5", "", ""},
	{"MODIFY amount BIGINT NOT NULL", "", ""},
	{"CHANGE cid number INT NOT NULL", "$id", "number"},
	{"DROP COLUMN note", "", ""},
}

func TestMirrorWithPublishedColumns(t *testing.T) {
	t.Parallel()
	const cascades = "ON DELETE CASCADE ON UPDATE CASCADE"
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE parent (id INT PRIMARY KEY)", "CREATE TABLE owner (id INT PRIMARY KEY)",
		"CREATE TABLE child (id INT PRIMARY KEY, parent INT, v INT NOT NULL, FOREIGN KEY (parent) REFERENCES parent (id) "+cascades+")",
		"CREATE TABLE tag (id INT PRIMARY KEY, owner INT, FOREIGN KEY (owner) REFERENCES owner (id) "+cascades+")",
		"INSERT INTO parent SELECT n FROM "+numbers(30), "INSERT INTO child SELECT 10*id+n, id, n FROM parent, "+numbers(3),
		"INSERT INTO owner VALUES (1), (2)", "INSERT INTO tag VALUES (1, 1), (2, 2)")
	sinks := []string{
		p.kafka("k", "sequenced", "flat: {json_strings: true}, "+eagerMirror+publishedColumns),
		p.kafka("d", "sequenced", "codec: debezium, debezium: {schemas.enable: false}, "+quickMirror+publishedColumns),
	}
	temp := t.TempDir()
	p.startMirrors(temp, sinks...)
	p.expectText(p.command(0, "", "preview --sink k --tables $DB.child --limit 1").stdout, `{"child_id":11}`, `"parent_id":1,"v":"2","region":"eu","share":1000`)
	p.expectText(p.command(0, "", "recipe flink --sink k").stdout, "child_id", "region", "share")

	p.cascadeByKey("DELETE FROM parent WHERE id = 1", "UPDATE parent SET id = 1002 WHERE id = 2")
	p.expectDeletesShowLastValues("d.child", 3)
	p.exec("DELETE FROM owner WHERE id = 1") // no index has the replaced column, so this needs a comparison

	names := map[string]string{"$id": "id", "$parent": "parent", "$v": "v"}
	spell := func(statement string) string {
		return strings.NewReplacer("$id", names["$id"], "$parent", names["$parent"], "$v", names["$v"]).Replace(statement)
	}
	for round := range testenv.ByTier(3, 10) {
		if round < len(childMigrations) {
			m := childMigrations[round]
			p.exec("ALTER TABLE child " + m.clause)
			names[m.from] = m.to
		}
		p.exec(spell("UPDATE child SET $v = $v + 1 WHERE $id % 2 = 0"),
			spell(fmt.Sprintf("INSERT INTO child ($id, $parent, $v) VALUES (%d, 30, 9)", 1000+round)),
			fmt.Sprintf("DELETE FROM parent WHERE id = %d", 3+round), fmt.Sprintf("UPDATE parent SET id = id + 1000 WHERE id = %d", 15+round))
		if round%2 == 1 { // the kill then meets the repairs instead of the changes
			p.catchUp(len(sinks))
		}
		p.child.Kill()
		p.child = process.StartWith(t, p.configure("snapshot", sinks...), process.Options{Env: []string{"TMPDIR=" + temp}})
		p.child.AwaitReady()
	}
	p.awaitProofs()
	p.expect(0, "--strict", nil)

	// verify applies the sink's own rules, so the server computes the expected values.
	var want []string
	for _, row := range p.mysql.Query(p.expand(spell("SELECT $id, $parent, $v + 1, 1000 DIV $v FROM $DB.child"))) {
		want = append(want, fmt.Sprintf(`{"child_id":%s} {"child_id":%[1]s,"parent_id":%s,"v":"%s","region":"eu","share":%s}`, row[0], row[1], row[2], row[3]))
	}
	slices.Sort(want)
	live := map[string]string{}
	consume.Kafka(t, testenv.Kafka(t).Bootstrap, p.db+".k.child", true, func(m workload.Message) {
		live[string(m.Key)] = string(m.Key) + " " + string(m.Value)
		if len(m.Value) == 0 {
			delete(live, string(m.Key))
		}
	})
	if got := slices.Sorted(maps.Values(live)); !slices.Equal(got, want) {
		t.Errorf("the topic has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// expectDeletesShowLastValues requires that each delete in a topic of Debezium envelopes repeats its key's last row.
func (p *pipeline) expectDeletesShowLastValues(topic string, want int) {
	p.t.Helper()
	last, deletes := map[string]string{}, 0
	consume.Kafka(p.t, testenv.Kafka(p.t).Bootstrap, p.db+"."+topic, true, func(m workload.Message) {
		var envelope struct {
			Op            string
			Before, After json.RawMessage
		}
		if len(m.Value) == 0 {
			return
		}
		if err := json.Unmarshal(m.Value, &envelope); err != nil {
			p.t.Fatal(err)
		}
		if envelope.Op == "d" {
			deletes++
			if string(envelope.Before) != last[string(m.Key)] {
				p.t.Errorf("the delete has %s, but the last message %s", envelope.Before, last[string(m.Key)])
			}
		}
		last[string(m.Key)] = string(envelope.After)
	})
	if deletes != want {
		p.t.Errorf("got %d deletes, want %d", deletes, want)
	}
}

// The sink stops inside a transaction of which it has published some rows. The error's advice must get it past that row.
func TestFailedExpressionCanBeGuarded(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, n INT NOT NULL)")
	sink := func(expression string) string {
		return p.kafka("k", "sequenced", fmt.Sprintf(`codec: flat, columns: [{table: $DB.t, compute: {share: %q}}]`, expression))
	}
	p.configure("latest", sink("6000 / (3000 - n)"))
	p.command(0, "", "run --once")
	p.exec("SET cte_max_recursion_depth = 4000",
		"INSERT INTO t WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 3001) SELECT n, n FROM c")
	p.expectText(p.command(1, "", "run --once").stderr, "SINK_COMPUTE_FAILED", "guard the operation")

	p.configure("latest", sink("n != 3000 ? 6000 / (3000 - n) : -1"))
	p.command(0, "", "run --once")
	values := p.kafkaValues("$DB.k.t")
	p.expectText(values, `{"id":2999,"n":2999,"share":6000}`, `{"id":3000,"n":3000,"share":-1}`)
	if n := strings.Count(values, `"share"`); n != 3001 {
		t.Errorf("the topic has %d messages for 3001 rows", n)
	}
}

func TestPublishedColumnsInAvro(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE parent (id INT PRIMARY KEY)", "INSERT INTO parent VALUES (1), (2)",
		"CREATE TABLE child (id INT PRIMARY KEY, parent INT, v INT NOT NULL, FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE)",
		"INSERT INTO child VALUES (1, 1, 4), (2, 2, 8)")
	avro := fmt.Sprintf("codec: avro, avro: {registry: {url: %q}}, ", testenv.SchemaRegistry(t).URL)
	p.start("snapshot", p.kafka("k", "sequenced", avro+quickMirror+publishedColumns))
	p.exec("DELETE FROM parent WHERE id = 1", "ALTER TABLE child CHANGE id cid INT NOT NULL", "UPDATE child SET v = 10")
	p.awaitProofs()
	p.expect(0, "--strict", nil)
	p.expectText(p.command(0, "", "preview --tables $DB.child").stdout, "child_id", "parent_id", "region", "share", "!cid")
}
