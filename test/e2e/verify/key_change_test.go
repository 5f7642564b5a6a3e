//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestKeyChangesAreRecordedWithoutARow(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	const keyed, unique = "id INT PRIMARY KEY, n INT NOT NULL", "id INT NOT NULL UNIQUE, n INT NOT NULL"
	const online = "CREATE TABLE _$T_gho LIKE $T; ALTER TABLE _$T_gho "
	tables := map[string]struct{ columns, migration, detail string }{
		"renamed":   {keyed, "ALTER TABLE $T CHANGE id k INT", "key (id int) became (k int)"},
		"extended":  {keyed, "ALTER TABLE $T DROP PRIMARY KEY, ADD PRIMARY KEY (id, n)", "key (id int) became (id int, n int)"},
		"lost":      {keyed, "ALTER TABLE $T DROP PRIMARY KEY", "the table lost its key (id int)"},
		"gained":    {"id INT, n INT", "ALTER TABLE $T ADD PRIMARY KEY (id)", "the table gained the key (id int)"},
		"indexed":   {"id INT NOT NULL, n INT", "CREATE UNIQUE INDEX u ON $T (id)", "the table gained the key (id int)"},
		"unindexed": {unique, "DROP INDEX id ON $T", "the table lost its key (id int)"},
		"returned":  {keyed, "ALTER TABLE $T CHANGE id k INT; UPDATE $T SET n=2; ALTER TABLE $T CHANGE k id INT", "key (k int) became (id int)"},
		"swapped":   {keyed, online + "CHANGE id k INT; RENAME TABLE $T TO _$T_del, _$T_gho TO $T", "key (id int) became (k int)"},
		"stepwise":  {keyed, online + "CHANGE id k INT; RENAME TABLE $T TO _$T_del; RENAME TABLE _$T_gho TO $T", "key (id int) became (k int)"},
		"hashed":    {keyed, "ALTER TABLE $T CHANGE id k INT", "key (id int) became (k int)"},
		"reordered": {"id ENUM('a','b') PRIMARY KEY, n INT", "ALTER TABLE $T MODIFY id ENUM('b','a')", "key (id enum of 2 values) changed its ENUM or SET values"},
		"widened":   {keyed, "ALTER TABLE $T MODIFY id BIGINT, ADD c INT FIRST", ""},
		"promoted":  {unique, "ALTER TABLE $T ADD PRIMARY KEY (id)", ""},
		"rebuilt":   {keyed, online + "ADD c INT; RENAME TABLE $T TO _$T_del, _$T_gho TO $T", ""},
	}
	p := newPipeline(t, testenv.MySQL(t, "mysql"))
	for name, c := range tables {
		p.exec("CREATE TABLE "+name+" ("+c.columns+")", "INSERT INTO "+name+" VALUES (1, 1)")
	}
	sink := p.kafka("k", "sequenced", `tables: ["$DB.*", "!$DB._*"], columns: [{table: $DB.hashed, hash: [id], hash_secret: pepper}]`)
	p.start("snapshot", sink)
	p.child.Stop()
	p.exec("CREATE TABLE unused (id INT)", "ALTER TABLE unused ADD PRIMARY KEY (id)")
	for name, c := range tables {
		p.exec(strings.Split(strings.ReplaceAll(c.migration, "$T", name), "; ")...)
	}
	p.start("latest", sink)
	got := p.keyChanges()
	for name, c := range tables {
		if got[name] != c.detail {
			t.Errorf("%s: recorded %q, want %q", name, got[name], c.detail)
		}
	}
	if got["unused"] != "" {
		t.Error("a table without messages has a record")
	}

	p.control("recover --choice acknowledge --yes")
	p.child.Stop()
	for name := range tables {
		p.exec("UPDATE " + name + " SET n=n+1")
	}
	p.start("latest", sink)
	if again := p.keyChanges(); len(again) > 0 {
		t.Errorf("rows have recorded the changes again: %v", again)
	}
}

// keyChanges returns the details of the only sink's key_change records, by table.
func (p *pipeline) keyChanges() map[string]string {
	details := map[string]string{}
	p.child.Await("the status", patience, func(r *admin.Report) bool {
		for _, d := range r.Destinations[0].Sinks[0].Notes().Drift {
			if d.Cause == "key_change" {
				details[strings.TrimPrefix(d.Table, p.db+".")] = d.Detail
			}
		}
		return true
	})
	return details
}

// The keys move in both directions, so some update is read before the message of its old key.
func TestUpdatedKeysEndInEveryPartition(t *testing.T) {
	p := newPipeline(t, testenv.MySQL(t, "mysql"), items...)
	p.start("snapshot", p.kafka("k", "sequenced", "codec: debezium, key_change: update"))
	p.exec("UPDATE items SET id=id+100")
	p.expect(0, "--strict", nil)
}
