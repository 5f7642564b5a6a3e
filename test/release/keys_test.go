//go:build integration

package release

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// keyTables have what a compatibility profile would change: defaults in keys, emoji,
// empty strings and an odd name.
var keyTables = map[string]string{
	"price":      "(tenant INT NOT NULL DEFAULT 0, id INT, v INT, PRIMARY KEY (tenant, id)) SELECT n % 3 tenant, n id, 0 v FROM seed",
	"order$line": "(id VARCHAR(20) DEFAULT 'x' PRIMARY KEY, v INT) CHARSET utf8mb4 SELECT REPEAT(CONCAT('👍', n), n % 2) id, 0 v FROM seed WHERE n % 2 OR n = 2",
	"widened":    "(id INT PRIMARY KEY, v INT) SELECT n id, 0 v FROM seed",
}

// TestUpgradeKeepsKeys updates every row under a release and again after the upgrade.
// Both updates must have the same topic, key and partition. A key that is widened
// before its table's first row after the upgrade must keep its partition.
func TestUpgradeKeepsKeys(t *testing.T) {
	forReleasesSince(t, release01, func(t *testing.T, r release) {
		t.Parallel()
		keyTables := maps.Clone(keyTables)
		if r.commit == release01 {
			keyTables["order_line"] = keyTables["order$line"] // it stops at such a name
			delete(keyTables, "order$line")
		}
		db, kafka, pulsar := testenv.NewMySQL(t, "mysql"), testenv.Kafka(t), testenv.Pulsar(t)
		schema := db.Database()
		db.Exec("USE " + schema)
		db.Exec("SET NAMES utf8mb4")
		db.Exec("CREATE TABLE seed WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 24) SELECT n FROM s")
		for name, definition := range keyTables {
			db.Exec("CREATE TABLE `" + name + "` " + definition)
		}
		config := fmt.Sprintf(`
meta: { file: { directory: %q } }
destinations:
  - name: %[2]s
    source: { address: %[3]q, user: %s, password: %s }
    tables: ["%[2]s.*"]
    sinks:
`, t.TempDir(), schema, db.Addr, db.ReplUser, db.ReplPassword)
		codecs := []string{"debezium", "maxwell", "canal-json"}
		for _, codec := range codecs {
			config += fmt.Sprintf("      - { name: k-%[1]s, codec: %[1]s, topic: '%[2]s.%[1]s.{table}', kafka: { brokers: [%[3]q], topics: { partitions: 3 } } }\n", codec, schema, kafka.Bootstrap[0])
			config += fmt.Sprintf("      - { name: p-%[1]s, codec: %[1]s, tombstones: false, topic: %[2]s.%[1]s, pulsar: { url: %[3]q, admin_url: %q, topics: { partitions: 3 } } }\n", codec, schema, pulsar.URL, pulsar.AdminURL)
		}
		updateAll := func(o process.Options, first string) (rows int) {
			p := process.StartWith(t, config, o)
			p.Await("streaming", patience, func(r *admin.Report) bool { return r.Destinations[0].Connected })
			db.Exec(first)
			for name := range keyTables {
				rows += int(db.Exec("UPDATE `" + name + "` SET v = v + 1").AffectedRows)
			}
			awaitPublished(p, db)
			p.Stop()
			return rows
		}
		updateAll(r.options(), "DO 0")
		rows := updateAll(process.Options{}, "ALTER TABLE widened MODIFY id BIGINT")

		topics, err := kafka.Admin().ListTopics(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, codec := range codecs {
			places := map[string]int{}
			count := func(m workload.Message) {
				key := string(m.Key)
				if strings.Contains(key, ".widened.Key") {
					key = strings.Replace(key, `"int64"`, `"int32"`, 1)
				}
				places[fmt.Sprintf("%s partition %d key %s", m.Topic, m.Partition, key)]++
			}
			for _, topic := range topics.Names() {
				if strings.HasPrefix(topic, schema+"."+codec+".") {
					consume.Kafka(t, kafka.Bootstrap, topic, false, count)
				}
			}
			consume.Pulsar(t, pulsar.URL, "persistent://public/default/"+schema+"."+codec, count)
			total := 0
			for place, n := range places {
				if total += n; n%2 != 0 {
					t.Errorf("%s: %d messages in %s", codec, n, place)
				}
			}
			if total != 4*rows {
				t.Errorf("%s: %d messages, want %d", codec, total, 4*rows)
			}
		}
	})
}
