//go:build integration

package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const rehearsedTables = `
CREATE DATABASE shop CHARSET utf8mb4
USE shop
CREATE TABLE users (id INT PRIMARY KEY, name VARCHAR(20) NOT NULL, born DATE, avatar VARBINARY(9))
CREATE TABLE orders (id BIGINT PRIMARY KEY, user_id INT, total DECIMAL(8,2), state ENUM('new','paid'), doc JSON, seen DATETIME(6), at TIMESTAMP(3) NULL, FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE CASCADE)`

// The writer leaves user 1 and its orders alone.
const rehearsedRows = `
INSERT INTO users VALUES (1, 'Zoë', '1990-02-28', X'00FF80'), (2, 'Ben', NULL, NULL), (3, '😀', '2001-01-01', '')
INSERT INTO orders VALUES (1, 1, 9.99, 'new', '{"a": [1, "é"]}', '2024-02-29 12:34:56.789012', '2024-01-01 00:00:00.120'), (2, 1, -0.5, NULL, NULL, NULL, NULL)
INSERT INTO orders SELECT id + 2, 2, total, state, doc, seen, at FROM orders
INSERT INTO orders SELECT id + 4, 3, total, state, doc, seen, at FROM orders`

const rehearsedMessages = 3 + 8

// TestRehearsal rehearses the migrated files of a real Debezium and a real Maxwell, while both publish.
func TestRehearsal(t *testing.T) {
	testenv.FullOnly(t)
	k := testenv.Kafka(t)
	t.Run("Debezium", func(t *testing.T) { rehearseDebezium(t, testenv.NewMySQL(t, "mysql"), k) })
	t.Run("Maxwell", func(t *testing.T) { rehearseMaxwell(t, testenv.NewMySQL(t, "mysql57"), k) })
}

func rehearseDebezium(t *testing.T, db *testenv.Server, k *testenv.KafkaCluster) {
	execScript(t, db, "", rehearsedTables)
	cases := connectorCases(t, k, db, db, map[string]map[string]string{
		"bare":    {"key.converter.schemas.enable": "false", "value.converter.schemas.enable": "false"},
		"schemas": {},
		"unwrap":  {"transforms": "unwrap", "transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState"},
	})
	var files []string
	for _, c := range cases {
		k.CreateTopic(c.prefix+".shop.users", 3)
		k.CreateTopic(c.prefix+".shop.orders", 3)
		files = append(files, c.file)
	}
	startJava(t.Context(), t, debeziumWithTransforms, "DebeziumProducers", files...)
	execScript(t, db, "shop", rehearsedRows)
	for _, c := range cases {
		awaitRehearsedRows(t, k, c.prefix+".")
	}
	defer keepWriting(t, db)()

	for _, c := range cases {
		requireNoDifference(t, rehearseMigrated(t, db, c.file, 0))
		text, err := os.ReadFile(c.file)
		if err != nil {
			t.Fatal(err)
		}
		changed := tempFile(t, "changed.json", strings.Replace(string(text), "{", `{"decimal.handling.mode":"string",`, 1))
		tables := rehearseMigrated(t, db, changed, 1)
		if m := findMismatch(t, tables["shop.orders"].Differences, "value"); m.Column != "total" || m.Setting != "debezium.decimal.handling.mode" {
			t.Errorf("%s: %+v", c.name, m)
		}
		if tables["shop.users"].Status != verify.Same {
			t.Errorf("%s: %+v", c.name, tables["shop.users"])
		}
	}
	requireMissedCascade(t, db, cases[0].file)
}

func rehearseMaxwell(t *testing.T, db *testenv.Server, k *testenv.KafkaCluster) {
	execScript(t, db, "", rehearsedTables)
	host, port, _ := strings.Cut(db.Addr, ":")
	topic := k.Topic(3)
	properties := fmt.Sprintf("host=%s\nport=%s\nuser=%s\npassword=\njdbc_options=useSSL=false&serverTimezone=UTC\nfilter=exclude: *.*, include: shop.*\n"+
		"producer=kafka\nkafka.bootstrap.servers=%s\nkafka_topic=%s\n", host, port, db.User, k.Bootstrap[0], topic)
	file := tempFile(t, "config.properties", properties)
	startMaxwell(t.Context(), t, file)
	execScript(t, db, "shop", rehearsedRows)
	awaitRehearsedRows(t, k, topic)
	defer keepWriting(t, db)()

	requireNoDifference(t, rehearseMigrated(t, db, file, 0))
	changed := tempFile(t, "config.properties", properties+"producer_partition_by=primary_key\n")
	if m := findMismatch(t, rehearseMigrated(t, db, changed, 1)["shop.orders"].Differences, "partition"); m.Setting != "partitioning" {
		t.Errorf("%+v", m)
	}
	requireMissedCascade(t, db, file)
}

func awaitRehearsedRows(t *testing.T, k *testenv.KafkaCluster, topics string) {
	process.Eventually(t, "the old tool's messages", patience, func() bool { return len(readTopics(t, k, topics)) >= rehearsedMessages })
}

// keepWriting updates a few rows all the time, and inserts, moves and deletes others.
func keepWriting(t *testing.T, db *testenv.Server) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	conn := db.Connect("shop")
	var writer sync.WaitGroup
	writer.Go(func() {
		pace := time.NewTicker(50 * time.Millisecond)
		defer pace.Stop()
		for id := 100; ctx.Err() == nil; id++ {
			for _, statement := range []string{
				"UPDATE orders SET total = total + 0.01, seen = NOW(6) WHERE id IN (3, 4, 5)",
				fmt.Sprintf("UPDATE users SET name = 'Ben %d' WHERE id = 2", id),
				fmt.Sprintf("INSERT INTO orders VALUES (%d, 3, 1.25, 'paid', '[]', NOW(6), NOW(3))", id),
				fmt.Sprintf("UPDATE orders SET id = -id WHERE id = %d AND id >= 100", id-3),
				fmt.Sprintf("DELETE FROM orders WHERE id = %d", 10-id),
			} {
				if _, err := conn.Execute(statement); err != nil {
					t.Errorf("%s: %v", statement, err)
					return
				}
			}
			<-pace.C
		}
	})
	return func() {
		cancel()
		writer.Wait()
	}
}

// rehearseMigrated rehearses the output of binlogmq migrate, and returns the results by table.
func rehearseMigrated(t *testing.T, db *testenv.Server, file string, code int) map[string]verify.Rehearsal {
	t.Helper()
	config, _, _ := strings.Cut(process.Command(t, "migrate", file).ExpectResult(0).Stdout, "\nadmin:")
	path := tempFile(t, "config.yaml", fmt.Sprintf("%s\nmeta: {file: {directory: %q}}", config, t.TempDir()))
	cmd := process.Command(t, "verify", "--rehearse", "--json", "--config", path)
	cmd.Env = append(cmd.Environ(), "MYSQL_PWD="+db.ReplPassword)
	output := cmd.ExpectResult(code).Stdout
	var report struct{ Tables []verify.Rehearsal }
	if err := json.Unmarshal([]byte(output), &report); err != nil || len(report.Tables) != 2 {
		t.Fatalf("%v: %s", err, output)
	}
	tables := map[string]verify.Rehearsal{}
	for _, r := range report.Tables {
		tables[r.Table] = r
	}
	return tables
}

func requireNoDifference(t *testing.T, tables map[string]verify.Rehearsal) {
	t.Helper()
	for _, r := range tables {
		if r.Status != verify.Same || r.Compared < 3 || len(r.OldTool) > 0 {
			t.Errorf("%+v", r)
		}
	}
}

func findMismatch(t *testing.T, all []verify.Mismatch, kind string) verify.Mismatch {
	t.Helper()
	i := slices.IndexFunc(all, func(m verify.Mismatch) bool { return m.Kind == kind })
	if i < 0 {
		t.Fatalf("no %s in %+v", kind, all)
	}
	return all[i]
}

func requireMissedCascade(t *testing.T, db *testenv.Server, file string) {
	t.Helper()
	db.Exec("DELETE FROM shop.users WHERE id = 1")
	tables := rehearseMigrated(t, db, file, 0)
	orders := tables["shop.orders"]
	if m := findMismatch(t, orders.OldTool, "deleted"); m.Rows != 2 || len(orders.OldTool) != 1 || orders.MayBeLag {
		t.Errorf("%+v", orders)
	}
	if users := tables["shop.users"]; len(users.OldTool) > 0 {
		t.Errorf("the logged delete is blamed on the old tool: %+v", users)
	}
}
