package transform

import (
	"bytes"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const createUsers = "CREATE TABLE users (id INT, ssn VARCHAR(9), name TEXT)"

// I16: CREATE TABLE ... SELECT inherits the rules of each table whose columns match.
func TestBackupCopiesInherit(t *testing.T) {
	mask := []ColumnRule{{Table: "shop.users", Mask: list("ssn"), IfExists: true}}
	include := []ColumnRule{{Table: "shop.users", Include: list("id")}}
	const all = "CREATE TABLE bak (id INT, ssn VARCHAR(9), name TEXT)$"
	for _, c := range []struct {
		name, script  string // $ marks CREATE TABLE ... SELECT
		rules         []ColumnRule
		columns, want string
	}{
		{"equal", all, mask, "id ssn name", "id name"},
		{"subset", "CREATE TABLE bak (ID INT, SSN VARCHAR(20))$", mask, "ID SSN", "ID"},
		{"superset", "CREATE TABLE bak (id INT, ssn VARCHAR(9), name TEXT, at DATE)$", include, "id ssn name at", "id at"},
		{"generated key", "CREATE TABLE bak (my_row_id BIGINT INVISIBLE, ssn VARCHAR(9))$", mask, "my_row_id ssn", "my_row_id"},
		{"overlap", "CREATE TABLE bak (ref INT, ssn VARCHAR(9))$", mask, "ref ssn", "ref ssn"},
		{"other type", "CREATE TABLE bak (id INT, ssn INT)$", mask, "id ssn", "id ssn"},
		{"dump", strings.TrimSuffix(all, "$"), mask, "id ssn name", "id ssn name"},
		{"released", all, append(mask, ColumnRule{Table: "shop.bak", NoInherit: true}), "id ssn name", "id ssn name"},
		{"original dropped later", all + "; DROP TABLE users", mask, "id ssn name", "id name"},
		{"original dropped before", "DROP TABLE users; " + all, mask, "id ssn name", "id ssn name"},
		{"renamed column", "ALTER TABLE users CHANGE ssn tax TEXT; CREATE TABLE bak (id INT, tax TEXT)$", mask, "id tax", "id"},
		{"copy of a copy", "CREATE TABLE one (ssn VARCHAR(9))$; ALTER TABLE one ADD id DATE; CREATE TABLE bak (id DATE, ssn VARCHAR(9))$", mask, "id ssn", "id"},
		{"two originals", "CREATE TABLE staff (id INT, name TEXT); " + all, append(mask, ColumnRule{Table: "shop.staff", Mask: list("name")}), "id ssn name", "id"},
		{"tenants that differ", "CREATE TABLE t1 (id INT); CREATE TABLE t2 (id INT, ssn VARCHAR(9)); " + all, []ColumnRule{{Table: "shop.t?", Include: list("id")}}, "id ssn name", "id name"},
		{"original without a grant", all, []ColumnRule{{Table: "crm.people", Mask: list("name")}}, "id ssn name", "id ssn"},
		{"original that never existed", all, []ColumnRule{{Table: "shop.later", Include: list("id")}}, "id ssn name", "id ssn name"},
		{"if not exists", strings.Replace(all, "TABLE", "TABLE IF NOT EXISTS", 1), mask, "id ssn name", "id name"},
		{"or replace", "CREATE TABLE bak (x INT); " + strings.Replace(all, "CREATE", "CREATE OR REPLACE", 1), mask, "id ssn name", "id name"},
		{"renamed over another table", "CREATE TABLE bak (x INT); CREATE TABLE new (ssn VARCHAR(9))$; RENAME TABLE bak TO old, new TO bak", mask, "ssn", ""},
		{"no column left", "CREATE TABLE bak (ssn VARCHAR(9), name TEXT)$", include, "ssn name", ""},
		{"rule for a later name", all + "; RENAME TABLE users TO people", []ColumnRule{{Table: "shop.people", Mask: list("ssn")}}, "id ssn name", "id name"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &savedReader{t: t, scans: true}
			for _, rule := range c.rules {
				r.ruled += rule.Table + " "
			}
			r.log("%s; %s", createUsers, strings.ReplaceAll(c.script, "$", selected))
			p := compile(t, Rules{Columns: c.rules})
			for _, pass := range []string{"first read", "replay"} {
				r.restart()
				if got := strings.Join(r.published(p, "bak", list(c.columns)...), " "); got != c.want {
					t.Errorf("%s: %q are published, want %q", pass, got, c.want)
				}
			}
		})
	}
}

// I5: a replay gives the messages of the release that read the statement first.
func TestReplayMakesNoNewGuess(t *testing.T) {
	p := compile(t, Rules{Columns: []ColumnRule{{Table: "shop.users", Mask: list("ssn")}}})
	r := &savedReader{t: t, release: true}
	r.log("%s; CREATE TABLE old (id INT, ssn VARCHAR(9))"+selected, createUsers)
	r.restart()
	r.release = false
	r.scans = true
	r.log("CREATE TABLE new (id INT, ssn VARCHAR(9))" + selected)
	r.restart()
	if old, new := r.published(p, "old", "id", "ssn"), r.published(p, "new", "id", "ssn"); len(old) != 2 || len(new) != 1 {
		t.Errorf("the old copy publishes %q, and the new one %q", old, new)
	}
}

// I9: a backup needs one step, however many tenants and older backups match it.
func TestBackupsRecordFewSteps(t *testing.T) {
	r := &savedReader{t: t, ruled: "shop.users*"}
	const tables = 30
	for i := range tables {
		r.log("CREATE TABLE users%d (id INT, ssn TEXT); CREATE TABLE bak%[1]d (id INT, ssn TEXT)"+selected, i)
	}
	r.restart()
	if n := bytes.Count(r.saved, []byte(`"guessed"`)); n != tables {
		t.Errorf("%d backups have %d steps", tables, n)
	}
}

// An inherited rule that does not suit a column's type removes the column, and stops nothing.
func TestGuessMeetsUnsuitableType(t *testing.T) {
	r := &savedReader{t: t}
	r.log("%s; CREATE TABLE bak (id INT, ssn VARCHAR(9))"+selected+"; ALTER TABLE bak MODIFY ssn INT", createUsers)
	r.restart()
	table := &event.Table{Schema: "shop", Name: "bak", Columns: []event.Column{textColumn("id", 9), {Name: "ssn", Type: event.TypeLong}}}
	table.Lineage = r.view.Lineage(tablename.Name{Schema: "shop", Table: "bak"})
	r.must(table.Compile())
	p := compile(t, Rules{Columns: []ColumnRule{{Table: "shop.users", Truncate: map[string]int{"ssn": 2}}}})
	bound, err := p.Columns(table, []int{0}, Routing{})
	r.must(err)
	if columns := bound.Value.Table.Columns; len(columns) != 1 || columns[0].Name != "id" {
		t.Errorf("published: %+v", columns)
	}
}

func TestGuessHidesKey(t *testing.T) {
	r := &savedReader{t: t}
	r.log("%s; CREATE TABLE bak (id INT, ssn VARCHAR(9))"+selected+"; CREATE TABLE twin LIKE users", createUsers)
	r.restart()
	for _, c := range []struct {
		table string
		rule  ColumnRule
		want  bool
	}{
		{"bak", ColumnRule{Mask: list("ssn")}, true},
		{"bak", ColumnRule{Include: list("id")}, true},
		{"bak", ColumnRule{Truncate: map[string]int{"ssn": 2}}, true},
		{"bak", ColumnRule{Hash: list("ssn")}, false},
		{"bak", ColumnRule{Mask: list("ssn"), ClearKey: true}, false},
		{"bak", ColumnRule{Mask: list("id")}, false},
		{"twin", ColumnRule{Mask: list("ssn")}, false},
	} {
		c.rule.Table = "shop.users"
		table := &event.Table{Schema: "shop", Name: c.table, Columns: []event.Column{textColumn("id", 9), textColumn("ssn", 9)}}
		table.Lineage = r.view.Lineage(tablename.Name{Schema: "shop", Table: c.table})
		r.must(table.Compile())
		if got := compile(t, Rules{Columns: []ColumnRule{c.rule}}).GuessHidesKey(table, []int{1}); got != c.want {
			t.Errorf("%s with %+v: got %t", c.table, c.rule, got)
		}
	}
}
