package transform

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// tableAfter returns a table, given as its name and columns, with its lineage
// at the statement "ROW" of a script, or else at the end.
func tableAfter(t *testing.T, script, table string) *event.Table {
	t.Helper()
	words := strings.Fields(table)
	out := &event.Table{Schema: "shop", Name: words[0]}
	for _, name := range words[1:] {
		out.Columns = append(out.Columns, textColumn(name, 10))
	}
	if err := out.Compile(); err != nil {
		t.Fatal(err)
	}
	v := schema.NewHistory(nil).View(event.Position{File: "binlog.000001", Offset: 4, ServerUUID: "s"}, schema.ViewOptions{Server: ddl.Server{Version: 80033}})
	if !strings.Contains(script, "ROW") {
		script += "; ROW"
	}
	for i, sql := range strings.Split(script, "; ") {
		if sql == "ROW" {
			out.Lineage = v.Lineage(tablename.Name{Schema: out.Schema, Table: out.Name})
		} else if err := v.Changed(&binlog.Statement{Text: []byte(sql), Schema: []byte("shop"), ServerUUID: "s", File: "binlog.000001", Start: uint64(100 + i)}); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

// I16: a rule covers a column's earlier and later names, and its copies.
func TestRulesFollowTheData(t *testing.T) {
	const ghost = "CREATE TABLE _users_gho LIKE users; ALTER TABLE _users_gho CHANGE %s TEXT; RENAME TABLE users TO _users_del, _users_gho TO users; DROP TABLE _users_del"
	const percona = "CREATE TABLE _users_new (id INT); ALTER TABLE _users_new CHANGE %s TEXT; RENAME TABLE users TO _users_old, _users_new TO users"
	mask, include := ColumnRule{Table: "shop.users", Mask: list("ssn")}, ColumnRule{Table: "shop.users", Include: list("id name")}
	release := func(table string) ColumnRule { return ColumnRule{Table: table, NoInherit: true} }
	for _, c := range []struct {
		script, table string
		rules         []ColumnRule
		want          string // * marks a masked column
	}{
		{"ALTER TABLE users RENAME COLUMN ssn TO tax", "users id tax", nil, "id tax*"},
		{"ALTER TABLE users CHANGE ssn old TEXT, ADD ssn TEXT", "users old ssn", nil, "old* ssn*"},
		{"ALTER TABLE users RENAME TO people, CHANGE SSN tax TEXT", "people id tax", nil, "id tax*"},
		{"RENAME TABLE users TO other.u; ALTER TABLE other.u CHANGE ssn tax TEXT; RENAME TABLE other.u TO people", "people id tax", nil, "id tax*"},
		{"CREATE TABLE lhmn_users LIKE users", "lhmn_users id ssn", nil, "id ssn*"},
		{"CREATE TABLE a LIKE users; CREATE TABLE b (LIKE a); DROP TABLE a; CREATE TABLE IF NOT EXISTS b (id INT)", "b id ssn", nil, "id ssn*"},
		{"ALTER TABLE users EXCHANGE PARTITION p WITH TABLE archive", "archive id ssn", nil, "id ssn*"},
		{fmt.Sprintf(ghost, "ssn tax"), "users id tax", nil, "id tax*"},
		{strings.Repeat(fmt.Sprintf(ghost, "a b")+"; ", 50) + fmt.Sprintf(ghost, "ssn tax"), "users id tax", nil, "id tax*"},
		{fmt.Sprintf(percona, "ssn tax") + "; " + fmt.Sprintf(percona, "tax nr"), "users id nr", nil, "id nr*"},
		{"ALTER TABLE users CHANGE ssn tax TEXT; CREATE TABLE __users_new (id INT)", "__users_new id tax", nil, "id tax*"},
		{"CREATE TABLE a LIKE users; DROP TABLE a; CREATE TABLE a (id INT)", "a id ssn", nil, "id ssn*"},
		{"CREATE TABLE a LIKE users; DROP TABLE a; CREATE TABLE a (id INT)", "a id ssn", []ColumnRule{mask, release("shop.a")}, "id ssn"},

		// The rule has only the later name.
		{"RENAME TABLE a TO b; ROW; DROP TABLE b; CREATE TABLE b (id INT); RENAME TABLE b TO users", "b id ssn", nil, "id ssn*"},
		{"ROW; RENAME TABLE clients TO users", "clients id ssn", nil, "id ssn*"},
		{"ROW; ALTER TABLE users CHANGE pin ssn TEXT", "users id pin", nil, "id pin*"},
		{"ROW; " + fmt.Sprintf(ghost, "pin ssn"), "users id pin", nil, "id pin*"},
		{"CREATE TABLE backup LIKE clients; RENAME TABLE clients TO users", "backup id ssn", nil, "id ssn*"},

		// Unrelated data.
		{"CREATE TABLE users LIKE template; CREATE TABLE staff LIKE template", "staff id ssn", nil, "id ssn"},
		{"ROW; CREATE TABLE users LIKE template", "template id ssn", nil, "id ssn"},
		{"CREATE TABLE new LIKE users; RENAME TABLE users TO old, new TO users; DROP TABLE IF EXISTS new; CREATE TABLE new LIKE a", "new id ssn", nil, "id ssn"},
		{"CREATE TABLE b LIKE a; ROW; DROP TABLE b; CREATE TABLE b LIKE users; RENAME TABLE users TO old, b TO users", "b id ssn", nil, "id ssn"},
		{"RENAME TABLE a TO users; CREATE TABLE a (id INT)", "a id ssn", nil, "id ssn"},
		{"CREATE TABLE b LIKE a; RENAME TABLE a TO users, b TO a", "a id ssn", nil, "id ssn"},

		{"RENAME TABLE users TO old", "old id ssn", []ColumnRule{mask, {Table: "shop.old", Exclude: list("id"), IfExists: true}}, "ssn*"},
		{"RENAME TABLE users TO old", "old id ssn", []ColumnRule{mask, release("shop.old")}, "id ssn"},
		{"RENAME TABLE users TO old", "old id ssn", []ColumnRule{mask, release("shop.o*")}, "id ssn"},
		{"RENAME TABLE users TO old", "old id ssn", []ColumnRule{mask, release("shop.OLD")}, "id ssn*"},

		{"CREATE TABLE a LIKE users; ALTER TABLE a ADD note TEXT, CHANGE ssn tax TEXT, CHANGE name title TEXT", "a id title tax note", []ColumnRule{include}, "id title note"},
		{"ALTER TABLE users ADD note TEXT, CHANGE name title TEXT", "users id title ssn note", []ColumnRule{include}, "id title"},
		{"ALTER TABLE users EXCHANGE PARTITION p WITH TABLE a; ALTER TABLE staff EXCHANGE PARTITION p WITH TABLE a", "a id name ssn",
			[]ColumnRule{include, {Table: "shop.staff", Include: list("id ssn")}}, "id"},
		{"ALTER TABLE users CHANGE label name TEXT", "users id name ssn", []ColumnRule{include}, "id name"},
	} {
		if c.rules == nil {
			c.rules = []ColumnRule{mask}
		}
		table := tableAfter(t, c.script, c.table)
		columns, err := compile(t, Rules{Columns: c.rules}).Columns(table, nil, Routing{})
		if err != nil {
			t.Errorf("%.200s: %v", c.script, err)
			continue
		}
		var got []string
		for _, k := range columns.Value.tableOr(table).Columns {
			if k.Masked {
				k.Name += "*"
			}
			got = append(got, k.Name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%.200s: %s has %q, want %q", c.script, table.Name, got, c.want)
		}
	}
}

func TestInheritedRuleKeepsKeys(t *testing.T) {
	table := tableAfter(t, "CREATE TABLE a LIKE users", "a ssn id")
	table.Key = []int{0}
	rules := []ColumnRule{{Table: "shop.users", Exclude: list("ssn")}}
	if _, err := compile(t, Rules{Columns: rules}).Columns(table, table.Key, Routing{}); err == nil {
		t.Error("a sink's rule removed a key column")
	}
	capture, _ := NewCapture(rules, nil)
	if _, err := capture.Removed(table, 0); err == nil || !capture.Covers(table) {
		t.Error("a destination's rule removed a key column")
	}
}

func TestRuleOfADroppedTable(t *testing.T) {
	p := compile(t, Rules{Columns: []ColumnRule{{Table: "shop.users", Mask: list("ssn")}}, Filters: []FilterRule{{Table: "shop.users", Where: "id > 0"}}})
	for _, create := range []string{"TABLE", "TABLE IF NOT EXISTS"} {
		table := tableAfter(t, "CREATE TABLE a LIKE users; DROP TABLE a; CREATE "+create+" a (id INT)", "a id ssn")
		table.Columns[1] = event.Column{Name: "ssn", Type: event.TypeLong}
		if err := table.Compile(); err != nil {
			t.Fatal(err)
		}
		if c, err := p.Columns(table, []int{0}, Routing{}); err != nil || len(c.Value.Table.Columns) != 1 {
			t.Errorf("%s: a column that cannot be masked was not removed: %v", create, err)
		}
		if _, err := p.Columns(table, []int{1}, Routing{}); err == nil {
			t.Errorf("%s: a protected key did not stop the sink", create)
		}
		if notes := p.InheritedFilters(table); notes != nil {
			t.Errorf("%s: the filter has outlived its table: %q", create, notes)
		}
	}
}

func TestInheritanceIsDescribed(t *testing.T) {
	p := compile(t, Rules{Columns: []ColumnRule{{Table: "shop.users", Exclude: list("ssn")}}, Filters: []FilterRule{{Table: "shop.users", Where: "id > 0"}}})
	table := tableAfter(t, "CREATE TABLE a LIKE users", "a id ssn")
	if got := fmt.Sprint(p.Inherited(table), p.InheritedFilters(table)); got != "[columns[0].exclude covers column ssn through shop.users.ssn] [filters[0].table applies through shop.users]" {
		t.Error(got)
	}
}

// modelTable is a table of a random migration history.
type modelTable struct {
	name, column string
	origin       *modelTable // the table that it was copied from
}

func (m *modelTable) descendsFrom(other *modelTable) bool {
	return m != nil && (m == other || m.origin.descendsFrom(other))
}

// moment is the names that a table has after some statements.
type moment struct {
	table        *modelTable
	name, column string
	statements   int
}

// randomMigrations returns statements, and the names of each table between migrations.
func randomMigrations(r *rand.Rand, steps int) (script []string, moments []moment) {
	tables := []*modelTable{{name: "users", column: "ssn"}}
	for n := range steps {
		m, table, column := tables[r.IntN(len(tables))], fmt.Sprint("t", n), fmt.Sprint("c", n)
		swap := "; ALTER TABLE NEW CHANGE $c $d TEXT; RENAME TABLE $t TO OLD, NEW TO $t; DROP TABLE OLD"
		kinds := []string{
			"RENAME TABLE $t TO $u",
			"CREATE TABLE $u LIKE $t",
			"ALTER TABLE $t CHANGE $c $d TEXT",
			"ALTER TABLE $t CHANGE $c $d TEXT, RENAME TO $u",
			strings.NewReplacer("NEW", "$u", "OLD", "$u_old").Replace("CREATE TABLE NEW LIKE $t" + swap),
			strings.NewReplacer("NEW", "scratch", "OLD", "trash").Replace("CREATE TABLE NEW LIKE $t" + swap),
			strings.NewReplacer("NEW", "_$t_new", "OLD", "_$t_old").Replace("CREATE TABLE NEW (id INT)" + swap),
		}
		kind := r.IntN(len(kinds))
		script = append(script, strings.Split(strings.NewReplacer("$t", m.name, "$u", table, "$c", m.column, "$d", column).Replace(kinds[kind]), "; ")...)
		if kind == 1 {
			tables = append(tables, &modelTable{table, m.column, m})
		}
		if kind == 0 || kind == 3 {
			m.name = table
		}
		if kind >= 2 {
			m.column = column
		}
		for _, m := range tables {
			moments = append(moments, moment{m, m.name, m.column, len(script)})
		}
	}
	return script, moments
}

// I16: a rule with the names that a table has at any time covers that table and its
// copies at all times, and no other table.
func TestRulesFollowRandomMigrations(t *testing.T) {
	for seed := range uint64(1500) {
		r := rand.New(rand.NewPCG(seed, 0))
		script, moments := randomMigrations(r, 2+r.IntN(12))
		ruled, row := moments[r.IntN(len(moments))], moments[r.IntN(len(moments))]
		text := strings.Join(slices.Insert(script, row.statements, "ROW"), "; ")
		table := tableAfter(t, text, row.name+" id "+row.column)
		rule := ColumnRule{Table: "shop." + ruled.name, Exclude: list(ruled.column)}
		columns, err := compile(t, Rules{Columns: []ColumnRule{rule}}).Columns(table, nil, Routing{})
		if err != nil || len(columns.Value.tableOr(table).Columns) == 1 != row.table.descendsFrom(ruled.table) {
			t.Fatalf("seed %d: wrong result (%v) for %s.%s under a rule for %s.%s: %s", seed, err, row.name, row.column, ruled.name, ruled.column, text)
		}
	}
}
