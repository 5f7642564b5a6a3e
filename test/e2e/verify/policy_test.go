//go:build integration

package verify

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const (
	withAudits    = "auto_repair: {delay: 100ms, every: 2s, load: 100%}"
	compactTopics = "configs: {cleanup.policy: compact}"
)

// threeRows creates tables whose rows have the IDs and values 1 to 3.
func threeRows(tables ...string) (statements []string) {
	for _, name := range tables {
		statements = append(statements, "CREATE TABLE "+name+" (id INT PRIMARY KEY, v INT NOT NULL)", "INSERT INTO "+name+" VALUES (1,1), (2,2), (3,3)")
	}
	return statements
}

func TestMovedKeysKeepTheirRows(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("parent", "older")...)
	p.start("latest", p.flatSink("k", compactTopics, withAudits))
	p.exec("CREATE TABLE child (p INT, v INT, PRIMARY KEY (p, v), FOREIGN KEY (p) REFERENCES parent (id) ON UPDATE CASCADE)",
		"INSERT INTO child VALUES (1,1), (1,2), (2,3)", "UPDATE parent SET id=9 WHERE id=1", "INSERT INTO older VALUES (4,4)")
	p.catchUp(1)
	p.endsEqual("k", "child", "1 2 3")
	if got := p.liveValues("k.child", "p"); got != "2 9 9" {
		t.Errorf("the children have the parents %s", got)
	}

	// Rows that are older than the sink need no message, until one may be a moved row.
	if s := p.reach("k", "older", admin.TableEqual, ""); s.AbsentRows != 3 {
		t.Errorf("%+v", s)
	}
	p.unlogged("UPDATE older SET id=5 WHERE id=4")
	s := p.reach("k", "older", admin.TableNeedsApproval, "may have moved")
	p.holds("k.older", "4")
	p.runPrinted(s)
	p.endsEqual("k", "older", "1 2 3 4")
}

func TestMirrorFollowsMigrations(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("renamed", "widened", "replaced", "regained", "rebuilt", "columns_")...)
	p.start("snapshot", p.flatSink("one", "", "mirror: true, "+promptly), p.flatSink("four", "partitions: 4", "mirror: true, tables: [$DB.widened], "+promptly))
	p.exec("ALTER TABLE renamed RENAME COLUMN id TO k",
		"ALTER TABLE widened DROP PRIMARY KEY, ADD PRIMARY KEY (id, v)",
		"ALTER TABLE replaced DROP PRIMARY KEY, ADD pk BIGINT AUTO_INCREMENT PRIMARY KEY",
		"ALTER TABLE regained DROP PRIMARY KEY",
		"CREATE TABLE gained (id INT NOT NULL, v INT)", "INSERT INTO gained VALUES (1,1), (2,2), (3,3)", "ALTER TABLE gained ADD PRIMARY KEY (id)",
		"DROP TABLE rebuilt", "CREATE TABLE rebuilt LIKE columns_", "INSERT INTO rebuilt VALUES (2,2), (4,3)",
		"ALTER TABLE columns_ ADD n INT NOT NULL DEFAULT 7",
		"CREATE TABLE scaled (id INT PRIMARY KEY, v DECIMAL(4,1))", "INSERT INTO scaled VALUES (1,1)", "ALTER TABLE scaled MODIFY v DECIMAL(5,2)",
		"CREATE TABLE unused LIKE columns_", "DROP TABLE unused", "DROP TABLE IF EXISTS never")
	tables := []string{"renamed", "widened", "replaced", "regained", "gained", "rebuilt", "columns_"}
	for _, table := range tables {
		p.exec("DELETE FROM "+table+" WHERE v=1", "UPDATE "+table+" SET v=8 WHERE v=2")
	}
	p.reach("one", "regained", admin.TableCannotConverge, "no key")
	p.exec("ALTER TABLE regained ADD PRIMARY KEY (id)")
	p.catchUp(2)
	for _, table := range tables {
		p.endsEqual("one", table, "3 8")
	}
	p.endsEqual("one", "scaled", "1.00")
	p.awaitDrift("one")
	if got := p.liveValues("one.columns_", "n"); got != "7 7" {
		t.Errorf("the added column has the values %s", got)
	}
	p.runPrinted(p.reach("four", "widened", admin.TableNeedsApproval, "another partition"))
	p.endsEqual("four", "widened", "3 8")
}

func TestCascadesConvergeUnderRules(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("parent")...)
	for i, name := range []string{"filtered", "custom", "hashed", "stubbed", "item_1", "item_2"} {
		p.exec("CREATE TABLE "+name+" (id INT PRIMARY KEY, v INT NOT NULL UNIQUE, p INT, q INT, note TEXT,"+
			" FOREIGN KEY (p) REFERENCES parent (id) ON DELETE CASCADE, FOREIGN KEY (q) REFERENCES parent (id) ON DELETE SET NULL)",
			fmt.Sprintf("INSERT INTO %s (id, v, p, q) VALUES (%[2]d1,1,1,3), (%[2]d2,2,3,1), (%[2]d3,3,3,3), (%[2]d4,4,2,3)", name, i))
	}
	p.exec("UPDATE stubbed SET note=REPEAT('x', 30000)")
	sink := func(filter string) string {
		return p.flatSink("k", "partitions: 2", "mirror: true, oversize: stub, max_message_bytes: 20000, "+promptly+
			`, filters: [{table: $DB.filtered, where: "`+filter+`"}], key_columns: [{table: $DB.custom, columns: [v]}]`+
			`, columns: [{table: $DB.hashed, hash: [id], hash_secret: pepper}], routes: [{table: "$DB.item_?", topic: $DB.k.item_1, unique_keys: false}]`)
	}
	expect := func(rows, filtered, merged string) {
		t.Helper()
		p.catchUp(1)
		p.awaitDrift("k")
		for table, want := range map[string]string{"custom": rows, "hashed": rows, "stubbed": rows, "filtered": filtered, "item_1": merged} {
			p.endsEqual("k", table, want)
		}
	}
	p.start("snapshot", sink("q != null"))
	p.exec("DELETE FROM parent WHERE id=1")
	expect("2 3 4", "3 4", "2 2 3 3 4 4")
	if got := p.liveValues("k.stubbed", "q"); got != "3 3 null" {
		t.Errorf("the stubs have the parents %s", got)
	}

	// A narrower filter deletes nothing by itself. Hashed keys of earlier settings can still be removed.
	p.restartWith(sink("q != null && v != 3"))
	s := p.reach("k", "filtered", admin.TableNeedsApproval, "filter")
	p.holds("k.filtered", "3 4")
	p.runPrinted(s)
	p.exec("DELETE FROM parent WHERE id=2")
	expect("2 3", "", "2 2 3 3")
}

func TestRenameOutOfAnExclusionWaits(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t", "cards")...)
	sink := p.flatSink("k", "", `mirror: true, tables: ["$DB.*", "!$DB.cards"], `+withAudits)
	p.start("snapshot", sink)
	// Under a new name, the table would be held back. This one is already published.
	p.exec("CREATE TABLE archive LIKE t", "RENAME TABLE cards TO cards_old", "RENAME TABLE archive TO archive_old, cards_old TO archive", "DROP TABLE archive_old")
	p.reach("k", "archive", admin.TableNeedsApproval, "excluded")
	p.control("recover --choice delete --yes")
	p.control("recover --choice acknowledge --yes")
	p.restartWith(sink)
	s := p.reach("k", "archive", admin.TableNeedsApproval, "excluded")
	p.holds("k.archive", "")
	p.runPrinted(s)
	p.endsEqual("k", "archive", "1 2 3")
}

func TestMirrorFillsWhatIsMissing(t *testing.T) {
	t.Parallel()
	p, k := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("used", "idle", "part", "skipped", "added")...), testenv.Kafka(t)
	p.destination = `snapshot: {tables: ["$DB.*", "!$DB.skipped"], where: {$DB.part: "id > 1"}}`
	const tables = `tables: ["$DB.*", "!$DB.added"]`
	p.start("latest", p.flatSink("k", "", tables))
	p.exec("UPDATE used SET v=0 WHERE id=1")
	p.catchUp(1)
	p.restartWith(p.flatSink("k", "", tables+", mirror: true, "+promptly))
	p.endsEqual("k", "idle", "1 2 3")
	p.endsEqual("k", "part", "2 3")
	p.endsEqual("k", "skipped", "")

	if s := p.reach("k", "used", admin.TableCannotConverge, "expires"); !strings.Contains(s.Fix, "cleanup.policy=compact") {
		t.Errorf("%+v", s)
	}
	p.holds("k.used", "0")
	if _, err := k.Admin().AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, p.db+".k.used"); err != nil {
		t.Fatal(err)
	}
	p.endsEqual("k", "used", "0 2 3")

	sink := p.flatSink("k", "", "mirror: true, "+promptly)
	p.restartWith(sink)
	p.endsEqual("k", "added", "1 2 3")
	p.restartWith(strings.Replace(sink, "$DB.k.", "$DB.new.", 1))
	p.reach("k", "idle", admin.TableEqual, "")
	p.holds("new.idle", "1 2 3")
}

func TestAuditFindsADeletedTopic(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...)
	p.start("snapshot", p.flatSink("k", compactTopics, withAudits))
	if _, err := testenv.Kafka(t).Admin().DeleteTopic(t.Context(), p.db+".k.t"); err != nil {
		t.Fatal(err)
	}
	p.reach("k", "t", admin.TableCannotConverge, "does not exist")
	p.restartWith(p.flatSink("k", "recreate: true, "+compactTopics, promptly))
	p.endsEqual("k", "t", "1 2 3")
}

// produceAsOther writes a message to a Kafka topic of the pipeline, as another program would.
func (p *pipeline) produceAsOther(topic, key, value string, at time.Time) {
	p.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(testenv.Kafka(p.t).Bootstrap...))
	if err != nil {
		p.t.Fatal(err)
	}
	defer client.Close()
	r := &kgo.Record{Topic: p.db + "." + topic, Key: []byte(key), Value: []byte(value), Timestamp: at}
	if err := client.ProduceSync(p.t.Context(), r).FirstErr(); err != nil {
		p.t.Fatal(err)
	}
}

func TestVerifyListsAnotherProducersKeysInAMirror(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p, k := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...), testenv.Kafka(t)
	k.CreateTopic(p.db+".k.t", 1)
	for _, key := range []string{`8`, `{"t_id":8}`} { // not the form of the sink's keys
		p.produceAsOther("k.t", key, `{"id":8,"v":8}`, time.Now().Add(-time.Hour))
	}
	p.start("snapshot", p.flatSink("k", "", "mirror: true, allow_used_topics: true, auto_repair: {delay: 100ms}"))
	s := p.reach("k", "t", admin.TableNeedsApproval, "2 keys")
	p.expect(1, "", findings{"t": "other_producer=2"})
	p.runPrinted(s)
	p.endsEqual("k", "t", "1 2 3")
	p.expect(0, "", findings{"t": ""})
}

func TestAdoptsOnlyTheKeysOfAReplacedProducer(t *testing.T) {
	t.Parallel()
	p, k := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...), testenv.Kafka(t)
	k.CreateTopic(p.db+".k.t", 1)
	produce := func(at time.Time, ids ...int) {
		for _, id := range ids {
			p.produceAsOther("k.t", fmt.Sprintf(`{"id":%d}`, id), fmt.Sprintf(`{"id":%d,"v":%[1]d}`, id), at)
		}
	}
	produce(time.Now().Add(-time.Hour), 1, 7, 8)
	p.start("snapshot", p.flatSink("k", "", "allow_used_topics: true, auto_repair: {delay: 100ms, every: 0}"))
	p.unlogged("DELETE FROM t WHERE id=1") // the last message of this key is the sink's
	p.restartWith(p.flatSink("k", "", withAudits))
	s := p.reach("k", "t", admin.TableNeedsApproval, "2 keys")
	p.control("recover --choice delete --yes")
	p.holds("k.t", "2 3 7 8")
	p.runPrinted(s)
	p.endsEqual("k", "t", "2 3")

	produce(time.Now(), 9)
	p.reach("k", "t", admin.TableCannotConverge, "has written since")
	if out := p.command(1, "", "recover --choice adopt --tables $DB.t --yes --admin "+p.child.Admin()); !strings.Contains(out.stderr, "cannot adopt") {
		t.Errorf("%+v", out)
	}
	p.holds("k.t", "2 3 9")
}

func TestAuditsGetTurnsAmongConstantEvents(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("a", "b", "c", "quiet")...)
	p.start("snapshot", p.flatSink("k", "", "auto_repair: {delay: 0s, every: 1s, load: 100%}"))
	p.unlogged("UPDATE quiet SET v=0 WHERE id=1")
	p.awaitNotes("the audit's repair", func(n admin.SinkNotes) bool {
		p.exec("TRUNCATE a", "TRUNCATE b", "TRUNCATE c")
		return p.liveValues("k.quiet", "v") == "0 2 3"
	})
}

func TestApprovalResetsTheDeleteLimit(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t ("+shopColumns+")", "INSERT INTO t (id) SELECT n FROM "+numbers(300))
	p.start("snapshot", p.flatSink("k", "", withAudits))
	p.unlogged("DELETE FROM t WHERE id <= 90")
	p.awaitCopy("k", "t")
	p.unlogged("DELETE FROM t WHERE id <= 180")
	p.runPrinted(p.reach("k", "t", admin.TableNeedsApproval, "90 deletes"))
	p.reach("k", "t", admin.TableEqual, "")
	p.unlogged("DELETE FROM t WHERE id <= 270")
	p.awaitCopy("k", "t")
}

func TestDroppingAnEmptyDatabaseIsNoDrift(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"))
	p.mysql.Exec("DROP DATABASE " + p.db)
	p.start("latest", p.flatSink("k", "", promptly))
	for range 2 {
		p.mysql.Exec("DROP DATABASE IF EXISTS " + p.db)
		p.mysql.Exec("CREATE DATABASE " + p.db)
	}
	p.catchUp(1)
	p.awaitDrift("k")
}

func TestMirrorCatchesUpOnWhatItCouldNotSee(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("a", "b", "of_a", "of_b")...)
	p.exec("ALTER TABLE of_a ADD FOREIGN KEY (v) REFERENCES a (id) ON DELETE CASCADE", "ALTER TABLE of_b ADD CONSTRAINT f FOREIGN KEY (v) REFERENCES b (id) ON DELETE CASCADE")
	sink := p.flatSink("k", "", "mirror: true, "+promptly)
	p.start("snapshot", sink)
	for _, table := range []string{"b", "of_a", "of_b"} {
		p.reach("k", table, admin.TableEqual, "")
	}
	p.child.Stop()
	p.exec("DELETE FROM a WHERE id=1", "RENAME TABLE a TO c", "DELETE FROM b WHERE id=1", "ALTER TABLE of_b DROP FOREIGN KEY f")
	p.start("snapshot", sink)
	p.endsEqual("k", "of_a", "2 3")
	p.endsEqual("k", "of_b", "2 3")

	p.restartWith(p.flatSink("k", "", ""))
	p.exec("ALTER TABLE b ADD n INT DEFAULT 7")
	p.catchUp(1)
	p.restartWith(sink)
	p.reach("k", "b", admin.TableEqual, "")
	if got := p.liveValues("k.b", "n"); got != "7 7" {
		t.Errorf("the added column has the values %s", got)
	}
}
