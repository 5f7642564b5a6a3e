//go:build integration

package compat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/app/migrate"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var debeziumWithTransforms = []string{"io.debezium:debezium-embedded:3.6.1.Final", "io.debezium:debezium-connector-mysql:3.6.1.Final", "io.debezium:debezium-connect-plugins:3.6.1.Final"}

const shopTables = `
CREATE DATABASE other
CREATE TABLE other.users (id INT PRIMARY KEY)
CREATE DATABASE shop
USE shop
CREATE TABLE users (id INT PRIMARY KEY, email VARCHAR(40) NOT NULL, phone VARCHAR(20), password CHAR(8), bio TEXT, avatar VARBINARY(9), born DATE, seen DATETIME(6))
CREATE TABLE orders_1 (id BIGINT PRIMARY KEY, total DECIMAL(8,2), state ENUM('new','paid'), note TEXT, at TIMESTAMP(3) NULL)
CREATE TABLE orders_2 LIKE orders_1
CREATE TABLE log (line VARCHAR(20))
CREATE TABLE outbox (id CHAR(2) PRIMARY KEY, aggregatetype VARCHAR(20) NOT NULL, aggregateid VARCHAR(20) NOT NULL, type VARCHAR(20), payload TEXT)
CREATE TABLE seed (id INT PRIMARY KEY, price DECIMAL(6,2))
INSERT INTO seed VALUES (1, 1), (2, 2.5), (3, NULL)`

const shopChanges = `
INSERT INTO users VALUES (1, 'zoë@example.com', '555-0100', 'hunter2', 'Größe', X'00FF801020', '1990-02-28', '2024-02-29 12:34:56.789'), (2, 'b@example.com', NULL, NULL, NULL, NULL, NULL, NULL)
INSERT INTO other.users VALUES (1)
BEGIN
INSERT INTO orders_1 VALUES (1, 9.99, 'new', 'gift', '2024-01-01 00:00:00.120'), (2, -0.5, NULL, NULL, NULL)
INSERT INTO orders_2 SELECT * FROM orders_1
UPDATE orders_1 SET state = 'paid'
INSERT INTO outbox VALUES ('e1', 'Order', '7', 'Created', '{"id":7,"lines":[{"n":1},{"n":2}],"gift":null,"tags":[],"who":"Zoë"}')
DELETE FROM outbox
COMMIT
UPDATE users SET bio = 'ab', password = 'secret' WHERE id = 2
UPDATE users SET id = 3 WHERE id = 1
UPDATE users SET email = 'c@example.com' WHERE id = 3
DELETE FROM orders_2 WHERE id = 1
INSERT INTO log VALUES ('a'), ('b')
UPDATE log SET line = 'c' WHERE line = 'a'
ALTER TABLE users ADD COLUMN badge INT
UPDATE users SET badge = 7 WHERE id = 3
DELETE FROM users WHERE id = 2
INSERT INTO outbox VALUES ('e2', 'Customer', '1', 'Deleted', NULL), ('e3', 'Customer', '2', 'Noted', 'not JSON')
UPDATE outbox SET type = 'Sent' WHERE id = 'e3'
DO SLEEP(0.5)
INSERT INTO outbox VALUES ('e4', 'Order', '8', 'Closed', '{"note":"the-end"}')`

// connectorCase is one entry of testdata/connectors.yaml.
type connectorCase struct {
	name, prefix, file string
	db                 *testenv.Server
	child              *process.Child
}

func readConnectors(t *testing.T) (all map[string]map[string]string) {
	text, err := os.ReadFile("testdata/connectors.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &all)
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func connectorCases(t *testing.T, k *testenv.KafkaCluster, plain, withGTIDs *testenv.Server, all map[string]map[string]string) (cases []*connectorCase) {
	for i, name := range slices.Sorted(maps.Keys(all)) {
		c := &connectorCase{name: name, prefix: testenv.Name(t), db: plain}
		if strings.HasSuffix(name, "gtid") {
			c.db = withGTIDs
		}
		host, port, _ := strings.Cut(c.db.Addr, ":")
		options := map[string]string{
			"name": name, "connector.class": "io.debezium.connector.mysql.MySqlConnector", "topic.prefix": c.prefix,
			"database.hostname": host, "database.port": port, "database.user": c.db.ReplUser, "database.password": c.db.ReplPassword,
			"database.server.id": strconv.Itoa(7000 + i), "database.include.list": "shop", "include.schema.changes": "false",
			"snapshot.mode": "no_data", "snapshot.locking.mode": "none", "poll.interval.ms": "200",
			"bootstrap.servers": k.Bootstrap[0], "topic.creation.default.partitions": "1",
			"key.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter": "org.apache.kafka.connect.json.JsonConverter",
		}
		maps.Copy(options, all[name])
		text, _ := json.Marshal(options)
		c.file = tempFile(t, name+".json", strings.ReplaceAll(string(text), "PREFIX", c.prefix))
		cases = append(cases, c)
	}
	return cases
}

// TestMigratedDebezium gives the same connector files to Debezium and to binlogmq
// migrate. Topics, order, keys, values and the transforms' headers must be equal,
// except for the differences that docs/guide/migrating.md lists.
func TestMigratedDebezium(t *testing.T) {
	testenv.FullOnly(t)
	k, plain, withGTIDs := testenv.Kafka(t), testenv.NewMySQL(t, "mysql"), testenv.NewMySQL(t, "mysql84")
	onBoth := func(schema, script string) {
		execScript(t, plain, schema, script)
		execScript(t, withGTIDs, schema, script)
	}
	onBoth("", shopTables)
	cases := connectorCases(t, k, plain, withGTIDs, readConnectors(t))
	var files []string
	for _, c := range cases {
		files, c.child = append(files, c.file), startMigrated(t, c.db, c.file)
		if c.name == "snapshot" {
			process.Eventually(t, "the snapshot", patience, func() bool { return len(readTopics(t, k, c.prefix+".shop.seed")) >= 2 })
		}
	}
	optionNames, wait := startJava(t.Context(), t, debeziumWithTransforms, "DebeziumConnectors", files...)
	onBoth("shop", shopChanges)
	if err := wait(); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		if strings.HasPrefix(c.name, "transactions") {
			process.Eventually(t, "a heartbeat", patience, func() bool { return len(readTopics(t, k, "heartbeat."+c.prefix)) > 0 })
		}
		catchUpAndStop(c.db, c.child)
	}
	onBoth("shop", "INSERT INTO log VALUES ('after the switch')")
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			ours := readTopics(t, k, c.prefix)
			c.compare(t, ours)
			if c.name == "unwrap" || c.name == "rewrite_gtid" {
				catchUpAndStop(c.db, startMigrated(t, c.db, c.file, "--offsets", c.file+".offsets"))
				now := readTopics(t, k, c.prefix)
				if len(now) > len(ours)+2 || !slices.ContainsFunc(now, func(r record) bool { return bytes.Contains(r.Value, []byte("after the switch")) }) {
					t.Errorf("%d rows after Debezium's offset, want the new row and at most its last transaction", len(now)-len(ours))
				}
			}
		})
	}
	t.Run("every option is known", func(t *testing.T) { checkOptionsAreKnown(t, strings.Fields(optionNames)) })
}

func (c *connectorCase) compare(t *testing.T, ours []record) {
	var theirs []record
	text, err := os.ReadFile(c.file + ".records")
	if err == nil {
		err = json.Unmarshal(text, &theirs)
	}
	if err != nil || len(theirs) < 4 {
		t.Fatalf("%d records of Debezium, %v", len(theirs), err)
	}
	got, want := c.byTopic(ours), c.byTopic(theirs)
	if g, w := slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)); !slices.Equal(g, w) {
		t.Errorf("topics %v, Debezium has %v", g, w)
	}
	for topic := range want {
		if g, w := strings.Join(got[topic], "\n"), strings.Join(want[topic], "\n"); g != w {
			at := 0
			for at < min(len(g), len(w)) && g[at] == w[at] {
				at++
			}
			t.Errorf("%s: message %d of %d (Debezium: %d) differs\nbinlogmq %.400s\nDebezium %.400s",
				topic, strings.Count(g[:at], "\n"), len(got[topic]), len(want[topic]), g[max(at-150, 0):], w[max(at-150, 0):])
		}
	}
	t.Logf("%d messages in %d topics", len(theirs), len(want))
}

var (
	processingTime = regexp.MustCompile(`("op":"\w"),"ts_ms":\d+,"ts_us":\d+,"ts_ns":\d+|\{"ts_ms":\d+\}`)
	snapshotSource = regexp.MustCompile(`"source":\{[^{}]*\},"transaction":null,"op":"r"`)
	needsGTIDs     = regexp.MustCompile(`"ts_[mun]s":\d+|,pos=\d+`)
	tableCounts    = regexp.MustCompile(`(\{"data_collection":[^{}]*\},?)+`)
	ddlText        = regexp.MustCompile(`"ddl":"ALTER[^"]*"`)
	toolHeader     = regexp.MustCompile(`^(seq|sub|gtid|origin_txn|row|snapshot|tables|__debezium\.context\..*)$`)
)

// byTopic renders the records without their documented differences.
func (c *connectorCase) byTopic(records []record) map[string][]string {
	all := map[string][]string{}
	for _, r := range records {
		if _, keyChange := r.header("__debezium.newkey"); keyChange && c.name == "skipped" {
			continue
		}
		value := snapshotSource.ReplaceAll(processingTime.ReplaceAll(r.Value, []byte("$1")), []byte("SNAPSHOT"))
		value = tableCounts.ReplaceAllFunc(value, func(list []byte) []byte {
			return bytes.Join(slices.SortedFunc(bytes.SplitSeq(bytes.Trim(list, "{}"), []byte("},{")), bytes.Compare), nil)
		})
		if r.Topic == c.prefix {
			if value = ddlText.Find(value); value == nil {
				continue // Debezium's description of the existing tables
			}
		}
		line := fmt.Sprintf("key %s value %s tombstone %t", r.Key, value, r.Value == nil)
		if !strings.HasSuffix(c.name, "gtid") {
			line = needsGTIDs.ReplaceAllString(line, "")
		}
		if op, ok := r.header("__op"); ok && r.Value == nil {
			r.Headers = []header{{[]byte("__op"), []byte(op)}}
		}
		if strings.Contains(r.Topic, "heartbeat") {
			all[r.Topic] = slices.Compact(append(all[r.Topic], line))
			continue
		}
		for _, h := range r.Headers {
			if !toolHeader.Match(h.Name) {
				line += fmt.Sprintf(" %s=%s", h.Name, h.Value)
			}
		}
		all[r.Topic] = append(all[r.Topic], line)
	}
	return all
}

func checkOptionsAreKnown(t *testing.T, names []string) {
	result, err := migrate.Translate(migrate.Input{Files: []migrate.File{{Data: []byte(strings.Join(names, "=1\n") + "=1")}}})
	if len(result.Findings) < 50 {
		t.Fatalf("%d options, %v", len(result.Findings), err)
	}
	for _, f := range result.Findings {
		if strings.HasPrefix(f.Detail, "unknown option") {
			t.Errorf("migrate does not know %s", f.Option)
		}
	}
}
