//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestKeepsALiveRowOfAnotherTable(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE open ("+shopColumns+")", "CREATE TABLE paid LIKE open")
	p.start("snapshot", p.kafka("k", "sequenced", `codec: debezium, debezium: {schemas.enable: false}, routes: [{table: "$DB.*", topic: $DB.k.all, unique_keys: false}], `+changeLog))
	p.exec("INSERT INTO open (id) VALUES (31), (32)", "TRUNCATE open", "INSERT INTO open (id) VALUES (1)", "INSERT INTO paid (id) VALUES (31), (33)")
	p.says(0, "", "--tables $DB.open "+repairAll, "keys to delete: 1")
	p.expect(0, "--strict", nil)

	// A tombstone of one table also removes the other table's row from a consumer.
	p.exec("INSERT INTO open (id) VALUES (33)", "DELETE FROM open WHERE id=33")
	p.expect(1, "", findings{"paid": "deleted=1"})
	p.expect(0, repairAll, nil)
}

func TestFindsAnEmptiedTopic(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), items...)
	p.start("latest", p.kafka("k", "sequenced", "codec: maxwell"))
	p.child.Stop()
	p.start("latest", p.kafka("k", "sequenced", mirror)) // a new epoch
	p.control("snapshot start --wait")
	p.catchUp(1)
	p.expect(0, "--strict", findings{"items": ""})
	k, topic := testenv.Kafka(t), p.db+".k.items"
	if _, err := k.Admin().DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	k.CreateTopic(topic, 2)
	p.expect(1, "", findings{"items": "no_message=30"})
}

func TestRemovesOutdatedKeys(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t ("+shopColumns+")", "INSERT INTO t (id) SELECT n FROM "+numbers(10))
	p.start("snapshot", p.kafka("k", "sequenced", mirror), p.pulsar("p", "", mirror))
	p.awaitCopy("k", "t")
	p.awaitCopy("p", "t")
	p.exec("ALTER TABLE t DROP PRIMARY KEY, ADD PRIMARY KEY (id, v)", "UPDATE t SET other=1", "DELETE FROM t WHERE id <= 4")
	p.expect(1, "", findings{"t": "other_key_fields=10"})
	p.expect(0, repairAll, nil)
	for _, sink := range []string{"k", "p"} {
		p.awaitCopy(sink, "t")
		p.awaitDrift(sink)
	}
}

func TestKeepsProtectedKeysToItself(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, v INT)", "INSERT INTO t SELECT n, n FROM "+numbers(5))
	p.start("snapshot", p.pulsar("p", "", mirror))
	p.exec("ALTER TABLE t MODIFY id VARCHAR(12)", "UPDATE t SET v=0")
	p.expect(1, "", findings{"t": "outdated_key=5"})

	p.child.Stop()
	p.start("snapshot", p.pulsar("p", "", mirror+"columns: [{table: $DB.t, hash: [id], hash_secret: pepper}]"))
	p.expect(1, repairAll, findings{"t": "not_deletable=5 protected_key=5 retention=5"})
	if out := p.run(1, "", "").stdout; strings.Contains(out, `{"id":"1"}`) {
		t.Errorf("the report shows a key that is hashed now:\n%s", out)
	}
}
