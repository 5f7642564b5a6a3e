package transform

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var (
	rowTables  = list("shop.* !shop.cards !shop.tmp_* shop.released")
	rowFilters = []FilterRule{{Table: "shop.orders", Where: "tenant == '1'"}, {Table: "shop.unfiltered", NoInherit: true}}

	// rowColumns has the columns of the three kinds of data.
	rowColumns = map[string]string{"cards": "id pan holder", "orders": "id tenant total", "items": "id sku price"}
)

func definitionOf(columns string) string {
	return "(" + strings.ReplaceAll(columns, " ", " TEXT, ") + " TEXT)"
}

func newRowReader(t *testing.T) *savedReader {
	r := &savedReader{t: t, lists: [][]string{rowTables}, filtered: list("shop.orders")}
	r.restart()
	for _, name := range slices.Sorted(maps.Keys(rowColumns)) {
		r.log("CREATE TABLE %s %s; INSERT INTO %[1]s", name, definitionOf(rowColumns[name]))
	}
	return r
}

// treatment returns what a sink does with the rows of a captured table.
func (r *savedReader) treatment(p *Program, name, columns string) string {
	table := &event.Table{Schema: "shop", Name: name, Lineage: r.view.Lineage(tablename.Name{Schema: "shop", Table: name})}
	for column := range strings.FieldsSeq(columns) {
		table.Columns = append(table.Columns, textColumn(column, 10))
	}
	r.must(table.Compile())
	if p.Hold(table, NewExclusions(rowTables, nil)) != nil {
		return "held"
	}
	f, err := p.Filter(table, nil)
	r.must(err)
	if f.HasConditions() {
		return "filtered"
	}
	return "published"
}

// I16: exclusions and filters follow a table's rows, and no others.
func TestExclusionsAndFiltersFollowCopies(t *testing.T) {
	p := compile(t, Rules{Filters: rowFilters})
	cards, orders, items := rowColumns["cards"], rowColumns["orders"], rowColumns["items"]
	for _, c := range []struct{ script, table, columns, want string }{
		{"CREATE TABLE a LIKE cards", "a", cards, "held"},
		{"CREATE TABLE a LIKE cards; RENAME TABLE a TO b; CREATE TABLE c LIKE b; DROP TABLE b", "c", cards, "held"},
		{"CREATE TABLE crm.a LIKE cards; RENAME TABLE crm.a TO a", "a", cards, "held"},
		{"CREATE TABLE _cards_new " + definitionOf(cards), "_cards_new", cards, "held"},
		{"DROP TABLE IF EXISTS a; RENAME TABLE cards TO a", "a", cards, "held"},
		{"CREATE TABLE a " + definitionOf(cards) + selected, "a", cards, "held"},
		{"CREATE TABLE a " + definitionOf("id pan") + selected, "a", "id pan", "held"},
		{"CREATE TABLE a " + definitionOf(cards+" day") + selected, "a", cards + " day", "held"},
		{"CREATE TABLE a " + definitionOf("pan") + selected, "a", "pan", "held"},
		{"CREATE TABLE a " + definitionOf("id pan day") + selected, "a", "id pan day", "held"},
		{"CREATE TABLE b " + definitionOf("id pan sum") + "; CREATE TABLE a " + definitionOf("id pan") + selected, "a", "id pan", "held"},
		{"ALTER TABLE cards ADD cvc TEXT; CREATE TABLE cards_archive " + definitionOf(cards+" cvc day"), "cards_archive", cards + " cvc day", "held"},
		{"CREATE TABLE cards_2027 " + definitionOf(cards), "cards_2027", cards, "held"},
		{"CREATE TABLE a LIKE cards; DROP TABLE a; CREATE TABLE a " + definitionOf(cards), "a", cards, "held"},
		{"CREATE TABLE a LIKE items; DROP TABLE a; CREATE TABLE a LIKE cards", "a", cards, "held"},
		{"CREATE TABLE a (id TEXT); ALTER TABLE cards EXCHANGE PARTITION p WITH TABLE a", "a", cards, "held"},
		{"CREATE TABLE tmp_a (id TEXT); RENAME TABLE tmp_a TO a", "a", "id", "held"},

		{"CREATE TABLE released LIKE cards", "released", cards, "published"},
		{"CREATE TABLE released LIKE cards; CREATE TABLE a LIKE released", "a", cards, "published"},
		{"CREATE TABLE a (id TEXT)" + selected, "a", "id", "published"},
		{"CREATE TABLE tmp_ids (id TEXT); CREATE TABLE a " + definitionOf(items) + selected, "a", items, "published"},
		{"CREATE TABLE tmp_ids (id TEXT); CREATE TABLE a " + definitionOf("id sum") + selected, "a", "id sum", "published"},
		{"CREATE TABLE tmp_ids (id TEXT); CREATE TABLE a (id TEXT)" + selected, "a", "id", "published"},
		{"CREATE TABLE tmp_a " + definitionOf(items) + "; CREATE TABLE items_bak " + definitionOf(items) + selected, "items_bak", items, "published"},
		{"CREATE TABLE a " + definitionOf("id pan a b c") + selected, "a", "id pan a b c", "published"},
		{"CREATE TABLE discards " + definitionOf(cards), "discards", cards, "published"},
		{"CREATE TABLE gift_cards " + definitionOf(cards+" day"), "gift_cards", cards + " day", "published"},
		{"CREATE TABLE a LIKE cards; DROP TABLE a; CREATE TABLE a (id TEXT)", "a", "id", "published"},
		{"CREATE TABLE a LIKE cards; DROP TABLE a; CREATE TABLE IF NOT EXISTS a (id TEXT)", "a", "id", "published"},
		{"CREATE TABLE a LIKE cards; DROP TABLE a; CREATE TABLE IF NOT EXISTS a LIKE items", "a", items, "published"},
		{"CREATE TABLE a LIKE items; RENAME TABLE items TO tmp_old", "a", items, "published"},
		{"CREATE TABLE IF NOT EXISTS items LIKE cards", "items", items, "published"},
		{"CREATE TABLE tmp_a LIKE items; ALTER TABLE items EXCHANGE PARTITION p WITH TABLE tmp_a", "items", items, "published"},
		{"CREATE TABLE tmp_a (id TEXT); RENAME TABLE items TO tmp_old, tmp_a TO items", "items", "id", "published"},
		{"CREATE TABLE tmp_a (id TEXT); DROP TABLE items; RENAME TABLE tmp_a TO items", "items", "id", "published"},
		{"CREATE TABLE tmp_a (id TEXT); DROP TABLE items; RENAME TABLE tmp_a TO items; CREATE TABLE a LIKE items", "a", "id", "published"},
		{"RENAME TABLE items TO tmp_old; CREATE TABLE items LIKE tmp_old", "items", items, "published"},
		{"CREATE TABLE tmp_a " + definitionOf(items) + "; DROP TABLE items; CREATE TABLE items " + definitionOf(items) + selected, "items", items, "published"},

		{"CREATE TABLE a LIKE orders", "a", orders, "filtered"},
		{"RENAME TABLE orders TO a", "a", orders, "filtered"},
		{"DROP TABLE items; RENAME TABLE orders TO items", "items", orders, "filtered"},
		{"CREATE TABLE a " + definitionOf("tenant total") + selected, "a", "tenant total", "filtered"},
		{"CREATE TABLE a " + definitionOf("id total") + selected, "a", "id total", "held"},
		{"CREATE TABLE _orders_gho LIKE orders; ALTER TABLE _orders_gho DROP tenant", "_orders_gho", "id total", "held"},
		{"CREATE TABLE unfiltered LIKE orders", "unfiltered", orders, "published"},
		{"CREATE TABLE unfiltered LIKE orders; CREATE TABLE a LIKE unfiltered", "a", orders, "published"},
	} {
		for _, scans := range []bool{false, true} {
			r := newRowReader(t)
			r.scans = scans
			r.log("%s", c.script)
			for _, pass := range []string{"first read", "replay"} {
				r.restart()
				if got := r.treatment(p, c.table, c.columns); got != c.want {
					t.Errorf("%s is %s in the %s (scan ahead: %t) after %s", c.table, got, pass, scans, c.script)
				}
			}
		}
	}
}

func TestEarlierSemanticsFollowNoCopy(t *testing.T) {
	r := newRowReader(t)
	r.log("CREATE TABLE a LIKE cards; CREATE TABLE b LIKE orders; CREATE TABLE _orders_gho LIKE orders")
	r.catchUp()
	p := compile(t, Versioned{Tables: rowTables, Rules: Rules{Filters: rowFilters}}.Restored(2).Rules)
	got := fmt.Sprintln(r.treatment(p, "a", "id"), r.treatment(p, "b", "tenant"), r.treatment(p, "_orders_gho", "tenant"))
	if got != "published published filtered\n" {
		t.Error(got)
	}
}

// rowModel follows the kind of data in each table, and knows nothing of lineage.
type rowModel struct {
	*savedReader
	random    *rand.Rand
	tables    map[string]string
	published map[string]bool // the name's last table was
	check     func()
}

func (m *rowModel) pick(options ...string) string { return options[m.random.IntN(len(options))] }

func (m *rowModel) put(name, kind string) {
	m.tables[name] = kind
	m.published[name] = kind != "cards"
}

// migrate replaces a table with a work table, whose name may be excluded.
func (m *rowModel) migrate(name, kind string) {
	work, old := m.pick("scratch", name+"_next", "tmp_new", "_"+name+"_gho", "_"+name+"_new"), m.pick("tmp_old", "_"+name+"_del")
	if strings.HasSuffix(work, name+"_new") {
		m.log("CREATE TABLE %s %s", work, definitionOf(rowColumns[kind]))
	} else {
		m.log("CREATE TABLE %s LIKE %s", work, name)
	}
	if work != "tmp_new" {
		m.put(work, kind)
		m.check()
	}
	delete(m.tables, work)
	m.log(m.pick("RENAME TABLE %[1]s TO %[3]s, %[2]s TO %[1]s; DROP TABLE %[3]s", "DROP TABLE %[1]s; RENAME TABLE %[2]s TO %[1]s%.0[3]s"), name, work, old)
}

// act performs a random operation, if it is possible.
func (m *rowModel) act() {
	name, other := m.pick(list("cards orders items a b c d")...), m.pick(list("a b c d")...)
	kind, exists := m.tables[name]
	_, taken := m.tables[other]
	isOriginal := name == kind
	switch action := m.random.IntN(12); {
	case action == 0:
		m.restart()
	case action == 1:
		m.cursor = m.read
	case !exists:
	case action == 2 && !isOriginal:
		m.log("DROP TABLE %s", name)
		delete(m.tables, name)
	case action == 3:
		m.log("DROP TABLE IF EXISTS %s; CREATE TABLE%s %[1]s %[3]s; INSERT INTO %[1]s", name, m.pick("", " IF NOT EXISTS"), definitionOf(rowColumns[kind]))
	case action <= 6:
		m.migrate(name, kind)
	case taken:
	case action <= 8 && !isOriginal && (kind != "cards" || !m.published[other]): // that would take over a published name
		m.log("RENAME TABLE %s TO %s", name, other)
		m.put(other, kind)
		delete(m.tables, name)
	case action == 9:
		m.log("CREATE TABLE %s %s"+selected, other, definitionOf(rowColumns[kind]))
		m.put(other, kind)
	default:
		m.log("CREATE TABLE%s %s LIKE %s", m.pick("", " IF NOT EXISTS"), other, name)
		m.put(other, kind)
	}
}

// I16: no hidden row is published, and no ordinary table is held back or filtered.
func TestOnlyHiddenRowsAreHeldBack(t *testing.T) {
	p := compile(t, Rules{Filters: rowFilters})
	want := map[string]string{"cards": "held", "orders": "filtered", "items": "published"}
	copies := map[string]int{}
	covered := func() bool { return min(copies["cards"], copies["orders"], copies["items"]) >= 1000 }
	for seed := range uint64(100) {
		if !testenv.Full() && seed >= 24 && covered() {
			break
		}
		m := &rowModel{savedReader: newRowReader(t), random: rand.New(rand.NewPCG(seed, 0)), tables: map[string]string{}, published: map[string]bool{}}
		m.scans = seed%3 == 1
		for kind := range rowColumns {
			m.put(kind, kind)
		}
		m.check = func() {
			m.catchUp()
			for name, kind := range m.tables {
				if name == "cards" {
					continue // it is not captured
				}
				copies[kind]++
				if got := m.treatment(p, name, rowColumns[kind]); got != want[kind] {
					script := slices.DeleteFunc(m.binlog, func(sql string) bool { return strings.Contains(sql, " day") })
					t.Fatalf("seed %d: %s has %s, and is %s after:\n%s", seed, name, kind, got, strings.Join(script, "\n"))
				}
			}
		}
		for round := range 80 {
			m.act()
			if seed%4 == 3 && round%30 == 25 {
				m.churn()
			}
			m.check()
		}
	}
	if !covered() {
		t.Errorf("too few tables were checked: %v", copies)
	}
}

// I16: pruning changes no result, also for an exclusion that is added afterwards.
func TestNightlyJobsSurvivePruning(t *testing.T) {
	p := compile(t, Rules{})
	for _, excluded := range []bool{true, false} {
		r := newRowReader(t)
		if !excluded {
			r.lists = nil
			r.restart()
		}
		for night := range 400 {
			r.log("DROP TABLE IF EXISTS cards_old; CREATE TABLE cards_new LIKE cards; RENAME TABLE cards TO cards_old, cards_new TO cards")
			r.log("CREATE TABLE tmp_items (id TEXT); DROP TABLE items; RENAME TABLE tmp_items TO items")
			r.cursor = r.read
			r.catchUp()
			if night%100 == 99 {
				r.restart()
			}
		}
		r.log("CREATE TABLE cards_new LIKE cards")
		r.catchUp()
		if got := fmt.Sprintln(r.treatment(p, "cards_new", "id"), r.treatment(p, "cards_old", "id"), r.treatment(p, "items", "id")); got != "held held published\n" {
			t.Errorf("excluded from the start: %t: %s", excluded, got)
		}
		if steps := strings.Count(string(r.saved), `"kind"`); steps > 1000 {
			t.Errorf("%d steps are saved", steps)
		}
	}
}

// I16: a table with exactly the columns of a protected one inherits its rules, however it was created.
func TestTableWithTheSameColumnsInherits(t *testing.T) {
	p := compile(t, Rules{Columns: []ColumnRule{{Table: "shop.users", Mask: list("ssn")}}})
	for _, c := range []struct {
		users, created string
		inherits       bool
	}{
		{"id INT, ssn TEXT, a INT, b INT", "id INT, ssn TEXT, a INT, b INT", true},
		{"id INT, ssn TEXT, a INT, b INT", "B INT, a INT, ssn TEXT, id INT", true},
		{"id INT, ssn TEXT, a INT, b INT", "day DATE, B INT, a INT, ssn TEXT, id INT", false},
		{"id INT, ssn TEXT, a INT, b INT", "id INT, ssn TEXT, a INT, c INT", false},
		{"id INT, ssn TEXT, a INT, b INT", "id INT, ssn TEXT, a INT, b DATE", false},
		{"id INT, ssn TEXT, a INT", "id INT, ssn TEXT, a INT, b INT", false},
	} {
		r := &savedReader{t: t}
		r.log("CREATE TABLE users (%s); CREATE TABLE archive (%s)", c.users, c.created)
		for _, pass := range []string{"first read", "replay"} {
			r.restart()
			if hidden := !slices.Contains(r.published(p, "archive", "id", "ssn"), "ssn"); hidden != c.inherits {
				t.Errorf("%s of (%s) after (%s): hidden is %t", pass, c.created, c.users, hidden)
			}
		}
	}
}
