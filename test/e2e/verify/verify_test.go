//go:build integration

package verify

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const repairAll = "--repair --delete-extra --yes"

var items = []string{
	"CREATE TABLE items (id INT PRIMARY KEY, qty INT, note TEXT)",
	"INSERT INTO items SELECT n, n, 'note' FROM " + numbers(30),
}

// everyCodec returns sinks that cover the codecs, brokers and exactly-once modes.
func (p *pipeline) everyCodec(settings string) []string {
	sinks := []string{
		p.kafka("canal", "sequenced", "codec: canal-json, time_zone: Asia/Shanghai, "+settings),
		p.kafka("maxwell", "transactional", "codec: maxwell, maxwell: {output_nulls: false}, "+settings),
		p.kafka("debezium", "sequenced", "codec: debezium, debezium: {"+wrapsUnsigned+"}, "+settings),
		p.kafka("flat", "sequenced", "codec: flat, flat: {deletes: flag, metadata: [op, ts_ms]}, "+settings),
		p.kafka("unwrap", "sequenced", "codec: debezium, debezium: {"+wrapsUnsigned+", key.converter: string, binary.handling.mode: hex, unwrap: {add.fields: [op, source.ts_ms]}}, "+settings),
		p.pulsar("protobuf", "batching: true, compression: zstd, topics: {partitions: 2}", "codec: canal-protobuf, "+settings),
		p.pulsar("native", "", "codec: avro, debezium: {"+wrapsUnsigned+"}, "+settings),
	}
	if testenv.Full() {
		sinks = append(sinks, p.kafka("avro", "sequenced", fmt.Sprintf("codec: avro, debezium: {%s}, avro: {layout: flat, registry: {url: %q}}, %s", wrapsUnsigned, testenv.SchemaRegistry(p.t).URL, settings)))
	}
	return sinks
}

func TestFindsAndRepairsUnloggedChanges(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"),
		"CREATE TABLE users (id INT PRIMARY KEY)",
		"INSERT INTO users SELECT n FROM "+numbers(20),
		"CREATE TABLE orders (ID BIGINT UNSIGNED, token BINARY(4), at TIMESTAMP(3), buyer INT NOT NULL, seller INT, total DECIMAL(8,2) NOT NULL,"+
			" state ENUM('new','paid'), doc JSON, `e-mail` VARCHAR(40) CHARSET latin1, PRIMARY KEY (ID, token, at),"+
			" FOREIGN KEY (buyer) REFERENCES users (id) ON DELETE CASCADE, FOREIGN KEY (seller) REFERENCES users (id) ON DELETE SET NULL)",
		`INSERT INTO orders SELECT n, 0xff00fe, '2026-01-02 03:04:05.060', n, 21-n, n*1.5, 'new', '{"a": [1, 2.0, "}"]}', 'zoë' FROM `+numbers(20))
	const rules = changeLog + `, tables: ["$DB.orders"], partitioning: [{columns: [buyer]}], filters: [{where: "total > 2"}]`
	p.start("snapshot", p.everyCodec(rules)...)
	p.exec("UPDATE orders SET state='paid', buyer=buyer+1 WHERE id BETWEEN 10 AND 14", "DELETE FROM orders WHERE id IN (8, 9)",
		"DELETE FROM users WHERE id=3") // deletes order 3 and changes order 18
	p.unlogged("UPDATE orders SET total=total*10 WHERE id=4", "DELETE FROM orders WHERE id=5",
		"INSERT INTO orders (id, token, at, buyer, total) VALUES (8, 0xff00fe, '2026-01-02 03:04:05.060', 8, 5), (99, '', NOW(), 1, 5)")
	p.says(1, "no\n", "--sink canal --repair", "differs in total", "differs in seller", "rows to republish: 4, keys to delete: 0", "CLI_NOT_CONFIRMED")
	p.expect(1, "", findings{"orders": "no_message=1 deleted=1 values=2 no_row=2"})
	p.says(1, "yes\n", "--sink canal --repair", "after the repair: 17 equal, 0 missing, 0 stale, 2 extra, 0 unknown")
	p.expect(0, repairAll, findings{"orders": ""})

	// Older messages raise no alarm after a migration or a new rule, and hide nothing.
	p.exec("ALTER TABLE orders ADD COLUMN coupon INT AFTER buyer, MODIFY total DECIMAL(12,4) NOT NULL, MODIFY state ENUM('new','paid','sent')")
	p.expect(0, "--strict", nil)
	p.child.Stop()
	masked := p.everyCodec(rules + `, columns: [{table: "$DB.orders", mask: [e-mail], exclude: [doc]}]`)
	p.configure("snapshot", masked...)
	p.says(1, "", "--sink canal", "VERIFY_SETTINGS_DIFFER")
	p.start("snapshot", masked...)
	p.exec("ALTER TABLE orders ADD COLUMN tax INT NOT NULL DEFAULT 7", "UPDATE orders SET tax=8 WHERE id=6")
	p.unlogged("UPDATE orders SET state='sent' WHERE id=7")
	p.expect(1, "", findings{"orders": "values=1 older_columns=15"})
	p.expect(0, "--strict "+repairAll, nil)
}

// write changes the items with IDs up to 20, and their keys, until the test ends.
func (p *pipeline) write() {
	ctx, cancel := context.WithCancel(context.Background())
	conn := p.mysql.Connect(p.db)
	var writer sync.WaitGroup
	writer.Go(func() {
		statements := []string{"UPDATE items SET qty=qty+1 WHERE id IN (1, %d)", "DELETE FROM items WHERE id=%d", "REPLACE INTO items VALUES (%d, 0, UUID())",
			"UPDATE IGNORE items SET id=-id WHERE ABS(id)=%d", "REPLACE INTO items VALUES (%d, NULL, NULL)"}
		for i := 0; retry.Sleep(ctx, 10*time.Millisecond) == nil; i++ {
			p.writing.Lock()
			_, err := conn.Execute(fmt.Sprintf(statements[i%len(statements)], 2+i%19))
			p.writing.Unlock()
			if err != nil {
				p.t.Error(err)
				return
			}
		}
	})
	p.t.Cleanup(func() {
		cancel()
		writer.Wait()
	})
}

func TestNoFalseAlarmUnderLoad(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mysql"}, []string{"mysql", "mysql57", "mysql84", "mariadb"}) {
		t.Run(kind, func(t *testing.T) {
			p := newPipeline(t, testenv.MySQL(t, kind), items...)
			p.write()
			p.start("snapshot", p.kafka("split", "transactional", "codec: debezium, partitioning: [{columns: [qty]}]"),
				p.kafka("update", "sequenced", "codec: maxwell, key_change: update, maxwell: {kafka_key_format: array}"), p.pulsar("pulsar", "", "codec: flat"))
			p.expect(0, "--strict --rate 60", nil)
			p.unlogged("UPDATE items SET qty=0 WHERE id=25", "DELETE FROM items WHERE id=26")
			p.expect(1, "", findings{"items": "values=1 no_row=1", "split/items": "values=1 no_row=1 other_partition=1"})
			p.expect(0, "--strict "+repairAll, nil)
		})
	}
}

func TestTablesThatShareATopic(t *testing.T) {
	p := newPipeline(t, testenv.MySQL(t, "mysql"), items...)
	p.exec("CREATE TABLE copy LIKE items", "INSERT INTO copy SELECT id + 100, -qty, note FROM items")
	p.start("snapshot", p.kafka("unique", "sequenced", `codec: flat, routes: [{table: "$DB.*", topic: $DB.unique}]`),
		p.kafka("named", "sequenced", `codec: debezium, debezium: {schemas.enable: false}, routes: [{table: "$DB.*", topic: $DB.named, unique_keys: false}]`))
	p.exec("DELETE FROM copy WHERE id=101")
	p.unlogged("DELETE FROM copy WHERE id=102", "UPDATE copy SET qty=3 WHERE id=103")
	p.expect(0, "--sink unique --tables $DB.items", findings{"items": ""})
	p.expect(1, "--sink named --tables $DB.items", findings{"items": "", "copy": "values=1 no_row=1"}) // they can have the same keys
	p.expect(1, "", findings{"copy": "values=1 no_row=1"})
	p.expect(0, repairAll, nil)
}

func TestLargeMessagesAndTruncate(t *testing.T) {
	testenv.FullOnly(t)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), items...)
	p.exec("UPDATE items SET note=REPEAT('x', 60000) WHERE id <= 2")
	p.start("snapshot", p.kafka("split", "sequenced", "oversize: split, max_message_bytes: 20000, "+changeLog),
		p.kafka("stub", "sequenced", "oversize: stub, max_message_bytes: 20000, codec: debezium, debezium: {skipped.operations: none}, "+changeLog))
	p.unlogged("UPDATE items SET note=CONCAT(note, 'y') WHERE id=2")
	p.expect(1, "", findings{"split/items": "values=1", "stub/items": "oversized=2"})
	p.exec("TRUNCATE items", "INSERT INTO items VALUES (3, 0, '')")
	p.expect(1, "", findings{"split/items": "no_row=29"})
	p.expect(0, repairAll, nil)
}

func TestRefusals(t *testing.T) {
	p := newPipeline(t, testenv.MySQL(t, "mysql"), items...)
	p.exec("CREATE TABLE keyless (n INT)", "CREATE TABLE audit LIKE items", "CREATE TABLE notes LIKE items", "INSERT INTO notes SELECT * FROM items",
		"CREATE TABLE outbox (id INT PRIMARY KEY, aggregateid TEXT, aggregatetype TEXT, payload TEXT)")
	p.start("latest", p.kafka("drops", "sequenced", "codec: flat, flat: {deletes: drop}"), p.kafka("k", "sequenced",
		`outbox: [{table: $DB.outbox}], filters: [{table: $DB.audit, skip: [delete]}], key_columns: [{table: $DB.notes, columns: [note]}]`))
	p.says(0, "", "", "the sink drops deletes", "the table has no key", "drops the table's deletes", "the same message key", "an outbox", "30 unknown")
	p.says(2, "", "--tables $DB.keyless,$DB.items", "VERIFY_NOT_COMPARABLE")
	p.says(2, "", "--sink drops", "VERIFY_NOT_COMPARABLE")
	p.says(2, "", "--tables $DB.typo --sink k", "no published table matches")
	p.says(2, "", "--delete-extra", "needs --repair")

	// A stopped sink is no obstacle until the table changes.
	const one = "--sink k --tables $DB.items "
	p.child.Stop()
	p.exec("INSERT INTO keyless VALUES (1)")
	p.expect(0, one, findings{"items": "not_snapshotted=30"})
	p.says(1, "", one+"--strict --repair --yes", "a repair needs a running process")
	p.exec("DELETE FROM items WHERE id=1")
	p.says(1, "", one+"--wait 100ms", "VERIFY_SINK_BEHIND")
}

func TestNodesWithSharedState(t *testing.T) {
	server := testenv.MySQL(t, "mysql")
	p := newPipeline(t, server, items...)
	p.meta = fmt.Sprintf("mysql: {address: %q, user: %q, password: %q, database: %s, lease_timeout: 1m, rebalance_delay: 1h}", server.Addr, server.User, server.Password, server.Database())
	sink := p.kafka("k", "sequenced", "")
	p.start("snapshot", sink)
	first := p.child
	p.child = process.Start(t, p.configure("snapshot", sink))
	p.child.AwaitReady()
	p.unlogged("DELETE FROM items WHERE id=1", "INSERT INTO items VALUES (0, 0, '')")
	p.expect(1, "", findings{"items": "no_message=1 no_row=1"})
	first.Stop()
	p.exec("UPDATE items SET qty=0") // verify waits until the second node has published this
	p.expect(0, repairAll, nil)
}
