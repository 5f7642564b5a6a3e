package transform

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func nameOf(full string) tablename.Name {
	database, table, _ := strings.Cut(full, ".")
	return tablename.Name{Schema: database, Table: table}
}

// outline returns a table with its newest lineage.
func (r *savedReader) outline(full string, columns ...string) *event.Table {
	n := nameOf(full)
	t := &event.Table{Schema: n.Schema, Name: n.Table, Lineage: r.history.Lineage(n)}
	for _, column := range columns {
		t.Columns = append(t.Columns, event.Column{Name: column})
	}
	return t
}

func (r *savedReader) holds(full string) bool {
	return NewExclusions(r.lists[0], nil).Hold(r.outline(full)) != nil
}

// follows names the kinds of rules that a table inherits, if its original has one of each.
func (r *savedReader) follows(original, full string) string {
	p := compile(r.t, Rules{Columns: []ColumnRule{{Table: original, Mask: list("name")}}, Filters: []FilterRule{{Table: original, Where: "id > 0"}}})
	t := r.outline(full, "id", "name")
	var kinds []string
	if p.Protects(t, "name") {
		kinds = append(kinds, "mask")
	}
	if p.InheritsFilter(t) {
		kinds = append(kinds, "filter")
	}
	if r.holds(full) {
		kinds = append(kinds, "exclusion")
	}
	return strings.Join(kinds, " ")
}

const allKinds = "mask filter exclusion"

func protecting(t *testing.T, table string) *savedReader {
	return &savedReader{t: t, ruled: table, filtered: list(table), lists: [][]string{{"!" + table}}}
}

func TestResemblance(t *testing.T) {
	const small, usual, wide = "id name", "id name created updated", "id name a b c d e f"
	for _, c := range []struct{ original, created, columns, want string }{
		{small, "shop.bak_cards", small, allKinds},
		{small, "shop.cards2027", small, allKinds},
		{small, "shop.cards_archive", small + " day", allKinds},
		{small, "other.bak_cards", small, "mask"},
		{small, "other.cards_archive", small + " day", "mask"},
		{usual, "shop.archive", usual, "mask"},
		{wide, "shop.archive", wide + " day", "mask"},

		{small, "shop.archive", small, ""},
		{small, "shop.discards", small, ""},
		{usual, "shop.products", usual + " sku price", ""},
		{usual, "shop.gift_cards", usual + " giver", ""},
		{usual, "shop.cards_archive", "id name created", ""},
	} {
		r := protecting(t, "shop.cards")
		r.log("CREATE DATABASE other CHARSET utf8mb4; CREATE TABLE cards %s; INSERT INTO cards", definitionOf(c.original))
		r.log("CREATE TABLE %s %s", c.created, definitionOf(c.columns))
		for _, pass := range []string{"first read", "replay"} {
			r.restart()
			if got := r.follows("shop.cards", c.created); got != c.want {
				t.Errorf("%s: %s (%s) beside cards (%s) inherits %q, want %q", pass, c.created, c.columns, c.original, got, c.want)
			}
		}
	}
}

func TestDumpKeepsTheRulesOfItsTable(t *testing.T) {
	columns := definitionOf("id name created updated")
	r := protecting(t, "shop.orders")
	r.log("CREATE TABLE orders_archive %s; CREATE TABLE orders %[1]s; INSERT INTO orders; CREATE TABLE orders_bak %[1]s", columns)
	for range 3 {
		r.log("DROP TABLE IF EXISTS orders_archive; CREATE TABLE orders_archive %s; DROP TABLE orders_bak; CREATE TABLE orders_bak %[1]s", columns)
		r.restart()
		if published, copied := r.follows("shop.orders", "shop.orders_archive"), r.follows("shop.orders", "shop.orders_bak"); published != "" || copied != allKinds {
			t.Fatalf("the published table inherits %q, and the copy %q", published, copied)
		}
	}
}

// I16: a backup is protected, although it was made before the first start.
func TestFirstStartFindsCopies(t *testing.T) {
	defs := map[tablename.Name]*ddl.Table{}
	want := map[string]string{}
	for _, c := range [][3]string{
		{"shop.cards", "id name"}, {"shop.cards_bak", "id name", allKinds}, {"shop._cards_del", "id name day", allKinds},
		{"other.cards_bak", "id name", "mask"}, {"shop.cards_log", "id name day"}, {"shop.twin", "id name"},
	} {
		def := new(ddl.Table)
		for _, column := range list(c[1]) {
			def.Columns = append(def.Columns, ddl.Column{Name: column, DataType: "text"})
		}
		defs[nameOf(c[0])] = def
		want[c[0]] = c[2]
	}
	delete(want, "shop.cards")
	catalog := schema.Catalog{
		Tables: func() (names []tablename.Name, _ error) {
			for n := range defs {
				names = append(names, n)
			}
			return names, nil
		},
		Captured:    func(n tablename.Name) bool { return n.Table != "cards" },
		Definitions: func(func(string) bool) (map[tablename.Name]*ddl.Table, error) { return defs, nil },
	}
	r := protecting(t, "shop.cards")
	for range 2 { // as after a crash before the first cursor
		r.restart()
		r.must(r.history.FindCopies(catalog))
		r.catchUp()
	}
	r.restart()
	for table, kinds := range want {
		if got := r.follows("shop.cards", table); got != kinds {
			t.Errorf("%s inherits %q, want %q", table, got, kinds)
		}
	}
	if steps := strings.Count(string(r.saved), `"kind"`); steps != 3 {
		t.Errorf("%d steps are saved", steps)
	}
}

// seeEmpty answers the query for empty tables at the end of the binlog. meanwhile precedes the answer.
func (r *savedReader) seeEmpty(table string, meanwhile func()) {
	r.must(r.history.FindEmpty(r.history, func(wanted func(tablename.Name) bool) ([]tablename.Name, event.Position, error) {
		if !wanted(nameOf(table)) {
			r.t.Fatalf("%s is not asked for", table)
		}
		meanwhile()
		return []tablename.Name{nameOf(table)}, after(len(r.binlog)), nil
	}))
}

func TestEmptyTemplateHidesNothing(t *testing.T) {
	for _, c := range []struct {
		script, table string
		held          bool
	}{
		{"CREATE TABLE month LIKE template", "month", false},
		{"CREATE TABLE template_1 (id TEXT, at TEXT)", "template_1", false},
		{"CREATE TABLE month (id TEXT, at TEXT)" + selected, "month", false},
		{"ALTER TABLE template ADD n INT; CREATE TABLE month LIKE template", "month", false},
		{"CREATE TABLE month LIKE template; INSERT INTO template", "month", false},

		{"INSERT INTO template; CREATE TABLE month LIKE template; TRUNCATE template", "month", true},
		{"RENAME TABLE template TO month", "month", true},
		{"CREATE TABLE _template_gho LIKE template", "_template_gho", true},
		{"DROP TABLE template; RENAME TABLE cards TO template; CREATE TABLE month LIKE template", "month", true},
		{"ALTER TABLE template EXCHANGE PARTITION p WITH TABLE cards; CREATE TABLE month LIKE template", "month", true},
		{"DROP TABLE template; CREATE TABLE template LIKE cards; CREATE TABLE month LIKE template", "month", true},
		{"CREATE TABLE IF NOT EXISTS cards (pan TEXT); CREATE TABLE month LIKE cards", "month", true},
	} {
		for _, scans := range []bool{false, true} {
			r := &savedReader{t: t, lists: [][]string{list("!shop.template !shop.cards")}}
			r.log("CREATE TABLE template (id TEXT, at TEXT); CREATE TABLE cards (pan TEXT); INSERT INTO cards")
			r.restart()
			r.scans = scans
			r.log("%s", c.script)
			for _, pass := range []string{"first read", "replay"} {
				r.restart()
				if got := r.holds("shop." + c.table); got != c.held {
					t.Errorf("%s (scan ahead: %t): held back is %t after %s", pass, scans, got, c.script)
				}
			}
		}
	}
}

// I16: an archive job empties its original, so a query proves nothing about earlier copies.
func TestTemplateIsEmptyOnlyFromTheQueryOn(t *testing.T) {
	for _, writesMeanwhile := range []bool{false, true} {
		r := &savedReader{t: t, lists: [][]string{list("!shop.cards")}}
		r.log("CREATE TABLE cards (id TEXT); INSERT INTO cards")
		r.restart()
		r.cursor = r.read
		r.log("CREATE TABLE earlier LIKE cards; TRUNCATE cards")
		r.seeEmpty("shop.cards", func() {
			if writesMeanwhile {
				r.history.Wrote("shop", "cards")
			}
		})
		r.catchUp()
		r.log("CREATE TABLE later LIKE cards")
		r.restart()
		r.history.WroteUnseen([]byte("insert into CARDS values (1)"))
		r.log("CREATE TABLE last LIKE cards")
		r.catchUp()
		if got, want := fmt.Sprint(r.holds("shop.earlier"), r.holds("shop.later"), r.holds("shop.last")), fmt.Sprint(true, writesMeanwhile, true); got != want {
			t.Errorf("held back: %s, want %s", got, want)
		}
	}
}

func TestPrintedLineReleasesFutureTables(t *testing.T) {
	r := &savedReader{t: t, lists: [][]string{list("shop.* !shop.tmp_* !shop.cards shop.report*")}}
	r.log("CREATE TABLE tmp_a (id TEXT); INSERT INTO tmp_a; CREATE TABLE report_1 LIKE tmp_a; RENAME TABLE tmp_a TO report_2; RENAME TABLE cards TO report_3")
	r.restart()
	hold := NewExclusions(r.lists[0], nil).Hold(r.outline("shop.report_1"))
	if hold == nil || hold.Original != "shop.tmp_a" || !strings.Contains(hold.Fix, `change "!shop.tmp_*" to "!(?only)shop.tmp_*"`) {
		t.Fatalf("a later pattern has released the table, or the fix is wrong: %+v", hold)
	}
	r.lists[0][1] = "!(?only)shop.tmp_*"
	if got := fmt.Sprint(r.holds("shop.report_1"), r.holds("shop.report_2"), r.holds("shop.report_3")); got != "false false true" {
		t.Errorf("held back: %s", got)
	}
}

func TestCopyKeepsItsDeletes(t *testing.T) {
	const migration = "; CREATE TABLE _a_gho LIKE a; RENAME TABLE a TO _a_del, _a_gho TO a"
	for _, c := range []struct {
		script, skip string
		inherits     bool
	}{
		{"CREATE TABLE a LIKE orders", "delete", false},
		{"CREATE TABLE a LIKE orders" + migration, "delete", false},
		{"CREATE TABLE a LIKE orders", "insert delete", true},
		{"RENAME TABLE orders TO a", "delete", true},
		{"RENAME TABLE orders TO a" + migration, "delete", true},
	} {
		p := compile(t, Rules{Filters: []FilterRule{{Table: "shop.orders", Skip: list(c.skip)}}})
		r := newRowReader(t)
		r.log("%s", c.script)
		r.restart()
		if got := p.InheritsFilter(r.outline("shop.a")); got != c.inherits {
			t.Errorf("skip of %s after %s: inherited is %t", c.skip, c.script, got)
		}
		r.saved = []byte(strings.ReplaceAll(string(r.saved), `,"own_deletes":true`, ""))
		r.restart()
		if !p.InheritsFilter(r.outline("shop.a")) {
			t.Errorf("I5: the steps that 1.0 saved for %s have changed their meaning", c.script)
		}
	}
}

func TestInheritedRulesAreShownUntilAnswered(t *testing.T) {
	r := &savedReader{t: t}
	r.log("CREATE TABLE users_1 LIKE users; CREATE TABLE users_2 LIKE users; CREATE TABLE _users_gho LIKE users")
	r.restart()
	mask, filter := ColumnRule{Table: "shop.users", Mask: list("name")}, FilterRule{Table: "shop.users", Where: "id > 0"}
	inheriting := Rules{Columns: []ColumnRule{mask}, Filters: []FilterRule{filter}}
	shown := func(rules Rules) (lines []string) {
		x := compile(t, rules).Exposures()
		for _, table := range list("users users_1 users_2 _users_gho") {
			x.Add(r.outline("shop."+table, "id", "name"), true)
		}
		x.Inheritances(func(finding, fix string) { lines = append(lines, finding+"; "+fix) })
		return append(lines, x.Findings()...)
	}
	const line = `%s[0] is for shop.users, and is inherited by shop.users_1, shop.users_2; ` +
		`to confirm that, repeat the rule for "shop.users_*"; to end it, add {table: "shop.users_*", inherit: false} to %[1]s`
	if got := shown(inheriting); !slices.Equal(got, []string{fmt.Sprintf(line, "columns"), fmt.Sprintf(line, "filters")}) {
		t.Errorf("shown: %q", got)
	}
	confirmed := Rules{
		Columns: []ColumnRule{mask, {Table: "shop.users_*", Mask: mask.Mask}},
		Filters: []FilterRule{filter, {Table: "shop.users_*", Where: filter.Where}},
	}
	ended := Rules{
		Columns: []ColumnRule{mask, {Table: "shop.users_*", NoInherit: true}},
		Filters: []FilterRule{filter, {Table: "shop.users_*", NoInherit: true}},
	}
	if got := slices.Concat(shown(confirmed), shown(ended)); got != nil {
		t.Errorf("still shown: %q", got)
	}
	copied := r.outline("shop.users_1")
	for _, edit := range []Rules{{Columns: ended.Columns, Filters: inheriting.Filters}, {Columns: inheriting.Columns, Filters: ended.Filters}} {
		if releases := NewReleases(inheriting, edit); !releases.Has(copied) || releases.Has(r.outline("shop.users_other")) {
			t.Errorf("%+v does not load exactly the released tables", edit)
		}
	}
	if NewReleases(inheriting, confirmed).Has(copied) || NewReleases(ended, ended).Has(copied) {
		t.Error("a table is loaded without a release")
	}
}

// I16: a wildcard that releases copies must not end the rule of a renamed column.
func TestWildcardReleaseKeepsOwnRules(t *testing.T) {
	p := compile(t, Rules{Columns: []ColumnRule{{Table: "shop.users", Mask: list("ssn")}, {Table: "shop.user*", NoInherit: true}}})
	if !p.Protects(tableAfter(t, "ALTER TABLE users RENAME COLUMN ssn TO tax", "users id tax"), "tax") {
		t.Error("the renamed column is published")
	}
}

func TestCostOfAStatementIgnoresTheTenants(t *testing.T) {
	allocations := func(tenants int) float64 {
		r := &savedReader{t: t, ruled: "t*.users", lists: [][]string{list("!t*.cards")}}
		next := 0
		addTenant := func() {
			next++
			r.log("CREATE DATABASE t%d CHARSET utf8mb4", next)
			for table, columns := range map[string]string{"users": "id email a b", "cards": "id pan"} {
				r.log("CREATE TABLE t%d.%s %s; CREATE TABLE t%[1]d.%[2]s_like LIKE t%[1]d.%[2]s", next, table, definitionOf(columns))
				r.log("CREATE TABLE t%d.new %s"+selected+"; RENAME TABLE t%[1]d.new TO t%[1]d.%[3]s_saved", next, definitionOf(columns), table)
			}
			for ; r.read < len(r.binlog); r.read++ {
				r.must(r.view.Changed(r.statement(r.read)))
			}
		}
		r.restart()
		for range tenants {
			addTenant()
		}
		count := testing.AllocsPerRun(5, addTenant)
		saved := r.outline(fmt.Sprintf("t%d.users_saved", next), "email")
		if !compile(t, Rules{Columns: []ColumnRule{{Table: r.ruled, Mask: list("email")}}}).Protects(saved, "email") {
			t.Error("the last backup has inherited nothing")
		}
		return count
	}
	if few, many := allocations(10), allocations(100); many > 1.5*few {
		t.Errorf("a tenant takes %.0f allocations after 10 others, and %.0f after 100", few, many)
	}
}

// deal creates a table that only resembles another, and returns it with its columns and its due treatment.
func (m *rowModel) deal(round int) (name, columns, want string) {
	original := m.pick("cards", "orders", "items")
	columns = rowColumns[original]
	switch m.random.IntN(3) {
	case 0:
		name = "purchase_" + original
		columns += " supplier"
		want = "published"
		m.log("CREATE TABLE %s %s", name, definitionOf(columns))
	case 1:
		name = "bak_" + original
		want = map[string]string{"cards": "held", "orders": "filtered", "items": "published"}[original]
		m.log("CREATE TABLE %s %s", name, definitionOf(columns))
	default:
		name = fmt.Sprint("month", round)
		columns = "at event"
		want = m.pick("published", "held")
		m.log("CREATE TABLE tmp_%d %s", round, definitionOf(columns))
		if want == "held" {
			m.log("INSERT INTO tmp_%d", round)
		}
		m.log("CREATE TABLE %s LIKE tmp_%d; INSERT INTO tmp_%[2]d; DROP TABLE tmp_%[2]d", name, round)
	}
	for range m.random.IntN(3) {
		m.log("DROP TABLE %s; CREATE TABLE %[1]s %s", name, definitionOf(columns)) // from a dump
	}
	return name, columns, want
}

// I16 in both directions: among migrations and restarts, look-alikes, templates and dumps neither reveal nor lose rows.
func TestGuessesAmongRandomStatements(t *testing.T) {
	p := compile(t, Rules{Filters: rowFilters})
	for seed := range uint64(12) {
		m := &rowModel{savedReader: newRowReader(t), random: rand.New(rand.NewPCG(seed, 1)), tables: map[string]string{}, published: map[string]bool{}}
		m.scans = seed%3 == 1
		m.check = m.catchUp
		for kind := range rowColumns {
			m.put(kind, kind)
		}
		for round := range 40 {
			m.act()
			name, columns, want := m.deal(round)
			if m.random.IntN(4) == 0 {
				m.restart()
			}
			m.catchUp()
			if got := m.treatment(p, name, columns); got != want {
				t.Fatalf("seed %d: %s is %s instead of %s after:\n%s", seed, name, got, want, strings.Join(m.binlog, "\n"))
			}
			m.log("DROP TABLE %s", name)
		}
	}
}
