//go:build integration

package compat

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var jdbcSink = []string{"org.apache.kafka:connect-runtime:4.4.0", "io.debezium:debezium-connector-jdbc:3.4.0.Final", "com.mysql:mysql-connector-j:26.10.0"}

const storeTables = `
CREATE TABLE customer (id INT AUTO_INCREMENT PRIMARY KEY, email VARCHAR(80) NOT NULL, country CHAR(2) NULL DEFAULT 'DE', born DATE, tier ENUM('basic','gold') NOT NULL DEFAULT 'basic', active TINYINT(1) NOT NULL DEFAULT 1, created TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP)
CREATE TABLE orders (id BIGINT PRIMARY KEY, customer INT NOT NULL, total DECIMAL(10,2) NOT NULL DEFAULT 0, placed DATETIME(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3), note TEXT, receipt BLOB, weight DOUBLE)
CREATE TABLE line (order_id BIGINT, n SMALLINT DEFAULT 1, sku VARCHAR(20) NOT NULL DEFAULT '', PRIMARY KEY (order_id, n))
CREATE TABLE handle (name VARCHAR(20) PRIMARY KEY, customer INT)
INSERT INTO customer (email, country, born) WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 60) SELECT CONCAT('zoë', n, '@example.com'), IF(n % 3, 'FR', NULL), '1990-01-01' + INTERVAL n DAY FROM s
INSERT INTO orders (id, customer, total, note, receipt, weight) SELECT id, id, id * 1.25, IF(id % 2, '😀 gift', NULL), X'00FF', id / 8 FROM customer
INSERT INTO line (order_id) SELECT id FROM orders
INSERT INTO handle SELECT CONCAT('User', id), id FROM customer`

// The process is killed after each step.
var storeSteps = []string{`
UPDATE customer SET country = NULL, tier = 'gold' WHERE id % 4 = 0
UPDATE orders SET id = id + 1000 WHERE id % 2 = 0
UPDATE handle SET name = LOWER(name)`, `
ALTER TABLE orders ADD cost DECIMAL(6,2) NOT NULL DEFAULT 9.50, ADD quantity INT NOT NULL DEFAULT 1, ADD channel VARCHAR(10) NOT NULL DEFAULT 'web'
UPDATE orders SET cost = 3 WHERE id % 5 = 0
DELETE FROM line WHERE order_id % 3 = 0`, `
ALTER TABLE customer ADD since DATE NOT NULL DEFAULT '2020-02-29', ADD nick VARCHAR(20)
ALTER TABLE customer ADD seen DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP, ADD changed TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP
ALTER TABLE line ADD seen DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6), ADD changed TIMESTAMP(3) NOT NULL DEFAULT NOW(3)
INSERT INTO customer (email) VALUES ('new@example.com')
UPDATE line SET n = 2 WHERE order_id % 2 = 0
DELETE FROM handle WHERE customer > 50`}

const jdbcConnector = `{"name": "copy", "config": {
  "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
  "topics.regex": "cdc[.]%s[.].*",
  "connection.url": "jdbc:mysql://%s/%s?nullDatabaseMeansCurrent=true",
  "connection.username": %q,
  "connection.password": %q,
  "insert.mode": "upsert",
  "primary.key.mode": "record_key",
  "delete.enabled": "true",
  "schema.evolution": "basic",
  "collection.name.format": "${source.table}",
  "quote.identifiers": "true"
}}`

// TestJDBCSinkCopiesADatabase runs a user's own connector on Debezium's schemas.
// Package consumers tests the recipe, which has portable ones.
func TestJDBCSinkCopiesADatabase(t *testing.T) {
	testenv.FullOnly(t)
	source, target, k := testenv.MySQL(t, "mysql84"), testenv.MySQL(t, "mysql"), testenv.Kafka(t)
	schema, copied := source.Database(), target.Database()
	execScript(t, source, schema, storeTables)
	config := fmt.Sprintf(`
meta: {file: {directory: %q}}
destinations:
  - name: %[2]s
    source: {address: %[3]q, user: %s, password: %s}
    tables: [%[2]s.*]
    start: snapshot
    sinks:
      - name: out
        kafka: {brokers: [%[6]q], topics: {partitions: 3}}
        auto_repair: {delay: 1s, after_alter: true}
        codec: debezium
        debezium: {topic.prefix: cdc, timestamp_defaults: true}
        topic: "cdc.{schema}.{table}"
        partitioning: [{hash: collation}]
`, t.TempDir(), schema, source.Addr, source.ReplUser, source.ReplPassword, k.Bootstrap[0])
	p := process.Start(t, config)

	rest := process.FreeAddress(t)
	worker := tempFile(t, "worker.properties", fmt.Sprintf(`
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
consumer.isolation.level=read_committed
bootstrap.servers=%s
listeners=http://%s
offset.storage.file.filename=%s/offsets
plugin.discovery=service_load
consumer.metadata.max.age.ms=1000
consumer.enable.metrics.push=false`, k.Bootstrap[0], rest, t.TempDir()))
	connector := tempFile(t, "copy.json", fmt.Sprintf(jdbcConnector, schema, target.Addr, copied, target.User, target.Password))
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	startJava(ctx, t, jdbcSink, "ConnectWorker", worker, connector)

	awaitEqual := func() {
		t.Helper()
		for deadline := time.Now().Add(patience); ; time.Sleep(500 * time.Millisecond) {
			difference := ""
			for _, table := range source.Query("SHOW TABLES FROM " + schema) {
				if want, got := dump(source, schema, table[0]), dump(target, copied, table[0]); got != want {
					difference = fmt.Sprintf("table %s has\n%.600s\nwant\n%.600s", table[0], got, want)
				}
			}
			if difference == "" {
				return
			}
			if status := connectorStatus(rest); strings.Contains(status, "FAILED") || time.Now().After(deadline) {
				t.Fatalf("%s\n%s", difference, strings.ReplaceAll(status, `\n`, "\n"))
			}
		}
	}
	awaitEqual()
	for _, step := range storeSteps {
		execScript(t, source, schema, step)
		p.Kill()
		p = process.Start(t, config)
		p.AwaitReady()
	}
	awaitEqual() // the older rows of an altered table need a repair
}

// dump returns a table's rows. It shows times with six digits, as the sink creates them.
func dump(db *testenv.Server, schema, table string) string {
	var values []string
	for _, c := range db.Query("SELECT column_name, data_type FROM information_schema.columns WHERE table_schema = ? AND table_name = ? ORDER BY 1", schema, table) {
		value := "`" + c[0] + "`"
		if c[1] == "datetime" || c[1] == "timestamp" {
			value = "CAST(" + value + " AS DATETIME(6))"
		} else if strings.HasSuffix(c[1], "blob") {
			value = "HEX(" + value + ")"
		}
		values = append(values, "QUOTE("+value+")")
	}
	if len(values) == 0 {
		return "no table"
	}
	return fmt.Sprintf("%q", db.Query(fmt.Sprintf("SELECT CAST(CONCAT_WS(' ', %s) AS BINARY) FROM %s.%s ORDER BY 1", strings.Join(values, ", "), schema, table)))
}

func connectorStatus(address string) string {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
	response, err := client.Get("http://" + address + "/connectors/copy/status")
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return string(text)
}
