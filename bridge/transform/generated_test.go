package transform

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestRulesForGeneratedColumns(t *testing.T) {
	const script = "CREATE TABLE users (id TEXT, email TEXT, lc TEXT AS (LOWER(email)), host TEXT AS (RIGHT(lc, 3)) STORED, tag TEXT AS (UPPER(id)))"
	for _, c := range []struct {
		rule ColumnRule
		want string
	}{
		{ColumnRule{Exclude: list("email")}, "id tag"},
		{ColumnRule{Mask: list("email")}, "id tag"},
		{ColumnRule{Hash: list("email")}, "id tag"},
		{ColumnRule{Truncate: map[string]int{"email": 3}}, "id email tag"},
		{ColumnRule{Mask: list("email"), Keep: list("LC")}, "id lc host tag"},
		{ColumnRule{Mask: list("email"), Keep: list("h* absent")}, "id host tag"},
		{ColumnRule{Mask: list("email lc")}, "id tag"},
		{ColumnRule{Mask: list("lc"), Keep: list("*")}, "id email host tag"},
		{ColumnRule{Include: list("id host")}, "id host"},
		{ColumnRule{Include: list("id"), Keep: list("host")}, "id"},
		{ColumnRule{Include: list("*"), Exclude: list("email")}, "id tag"},
		{ColumnRule{Exclude: list("email"), Truncate: map[string]int{"host": 2}}, "id host tag"},
		{ColumnRule{Exclude: list("email"), Truncate: map[string]int{"h*": 2}}, "id tag"},
	} {
		r := &savedReader{t: t}
		r.log(script)
		r.restart()
		c.rule.Table = "shop.users"
		rules := Rules{Columns: []ColumnRule{c.rule}}
		if got := r.published(compile(t, rules), "users", list("id email lc host tag")...); !slices.Equal(got, list(c.want)) {
			t.Errorf("%+v: %q are published, want %s", c.rule, got, c.want)
		}
	}
}

func TestGeneratedColumnsFollowStatements(t *testing.T) {
	const (
		declared = "CREATE TABLE users (id TEXT, email TEXT, g TEXT AS (LOWER(email)))"
		shown    = "CREATE TABLE users (id TEXT, email TEXT, g TEXT)" // only information_schema has the expression
	)
	for _, c := range []struct{ script, table, want string }{
		{"ALTER TABLE users MODIFY g TEXT", "users id email g", "id"},
		{"ALTER TABLE users MODIFY g TEXT AS (id)", "users id email g", "id g"},
		{"ALTER TABLE users ADD COLUMN IF NOT EXISTS g TEXT AS (id)", "users id email g", "id"},
		{"CREATE TABLE IF NOT EXISTS users (id TEXT, g TEXT AS (id))", "users id email g", "id"},
		{"ALTER TABLE users DROP g; ALTER TABLE users ADD g TEXT", "users id email g", "id g"},
		{"ALTER TABLE users RENAME COLUMN email TO mail, RENAME COLUMN g TO h", "users id mail h", "id"},
		{"ALTER TABLE users ADD h TEXT AS (g), RENAME TO people", "people id email g h", "id"},
		{"CREATE TABLE bak LIKE users", "bak id email g", "id"},
		{"CREATE TABLE bak (id TEXT, g TEXT)" + selected + "; DROP TABLE users", "bak id g", "id"},
		{"CREATE TABLE other (id TEXT, g TEXT, n INT)" + selected, "other id g", "id g"},
	} {
		for _, creation := range []string{declared, shown} {
			for _, pattern := range []string{"shop.users", "*.*"} {
				r := &savedReader{t: t, ruled: pattern}
				r.log("%s", creation)
				r.restart()
				r.history.ShowGenerated(tablename.Name{Schema: "shop", Table: "users"}, ddl.Generated{"g": {"email"}})
				r.log("%s", c.script)
				r.catchUp()
				p := compile(t, Rules{Columns: []ColumnRule{{Table: pattern, Exclude: list("email"), IfExists: true}}})
				for _, pass := range []string{"first read", "replay"} {
					table := list(c.table)
					if got := r.published(p, table[0], table[1:]...); !slices.Equal(got, list(c.want)) {
						t.Errorf("%s of %s; %s with a rule for %s: %q are published", pass, creation, c.script, pattern, got)
					}
					r.restart()
				}
			}
		}
	}
}

func TestUndecidedColumns(t *testing.T) {
	table := tableAfter(t, "CREATE TABLE users (id TEXT, a TEXT, b TEXT, ga TEXT AS (a), gb TEXT AS (b))", "users id a b ga gb")
	rule := func(exclude, keep string) []ColumnRule {
		return []ColumnRule{{Table: "shop.users", Exclude: list(exclude), Keep: list(keep)}}
	}
	saved := Rules{Columns: rule("a", ""), Captured: rule("b", "")}
	earlier := compile(t, saved.Earlier())
	if notes := earlier.Generated(table); len(notes) > 0 {
		t.Errorf("the rules of release 0.9 remove generated columns: %q", notes)
	}
	for want, rules := range map[string]Rules{
		"[ga] [gb]": saved,
		"[] [gb]":   {Columns: rule("a", "ga gb"), Captured: saved.Captured},
		"[ga] []":   {Columns: rule("a gb", ""), Captured: saved.Captured},
		"[] []":     {Columns: rule("a ga", ""), Captured: rule("b", "gb")},
	} {
		if got := fmt.Sprint(compile(t, rules).Undecided(earlier, table)); got != want {
			t.Errorf("%+v: got %s, want %s", rules, got, want)
		}
	}
}

// modelColumn is generated if it has an input. Otherwise, secret describes its values.
type modelColumn struct {
	name, input string
	secret      bool
}

type modelColumns []modelColumn

func (t modelColumns) isSecret(name string) bool {
	c := t[slices.IndexFunc(t, func(c modelColumn) bool { return c.name == name })]
	if c.input != "" {
		return t.isSecret(c.input)
	}
	return c.secret
}

func (c modelColumn) String() string {
	if c.input == "" {
		return c.name + " TEXT"
	}
	return fmt.Sprintf("%s TEXT AS (LOWER(%s)) STORED", c.name, c.input)
}

func (t modelColumns) String() string {
	var columns []string
	for _, c := range t {
		columns = append(columns, c.String())
	}
	return strings.Join(columns, ", ")
}

// generatedModel follows the values of generated columns through copies of one table.
type generatedModel struct {
	*savedReader
	random  *rand.Rand
	tables  map[string]modelColumns
	names   int
	sources map[string][]string // all that a column of a name has ever been computed or renamed from
}

func (m *generatedModel) newName() string {
	m.names++
	return fmt.Sprint("n", m.names)
}

// isOrdinary reports whether no column of this name ever had a secret value.
func (m *generatedModel) isOrdinary(name string) bool {
	reached := []string{name}
	for i := 0; i < len(reached); i++ {
		reached = lists.AppendNew(reached, m.sources[reached[i]]...)
	}
	return !slices.Contains(reached, "ssn")
}

// alter returns a table after a random ALTER TABLE.
func (m *generatedModel) alter(name string, t modelColumns) modelColumns {
	t = slices.Clone(t)
	i := m.random.IntN(len(t))
	c := &t[i]
	switch action := m.random.IntN(6); {
	case action == 0:
		old := c.name
		c.name = m.newName()
		for j := range t {
			if t[j].input == old {
				t[j].input = c.name
			}
		}
		m.sources[c.name] = append(m.sources[c.name], old)
		m.sources[old] = append(m.sources[old], c.name)
		m.log("ALTER TABLE %s RENAME COLUMN %s TO %s", name, old, c.name)
	case action == 1 && c.input != "":
		*c = modelColumn{name: c.name, secret: t.isSecret(c.name)}
		m.log("ALTER TABLE %s MODIFY %s", name, c)
	case action == 2 && i > 1:
		c.input = t[m.random.IntN(i)].name
		m.sources[c.name] = append(m.sources[c.name], c.input)
		m.log("ALTER TABLE %s MODIFY %s", name, c)
	case action == 3 && len(t) > 2:
		m.log("ALTER TABLE %s DROP %s", name, t[len(t)-1].name)
		return t[:len(t)-1]
	default:
		added := modelColumn{name: m.newName(), input: c.name}
		m.sources[added.name] = []string{c.name}
		m.log("ALTER TABLE %s ADD %s", name, added)
		return append(t, added)
	}
	return t
}

func (m *generatedModel) act() {
	names := slices.Sorted(maps.Keys(m.tables))
	name := names[m.random.IntN(len(names))]
	t := m.tables[name]
	switch m.random.IntN(14) {
	case 0:
		m.restart()
	case 1:
		m.cursor = m.read
	case 2:
		m.log("DROP TABLE %s; CREATE TABLE %[1]s (%s)", name, t)
	case 3:
		other := m.newName()
		m.log("RENAME TABLE %s TO %s", name, other)
		m.tables[other] = t
		delete(m.tables, name)
	case 4:
		other := m.newName()
		m.log("CREATE TABLE %s LIKE %s", other, name)
		m.tables[other] = t
	case 5:
		other := m.newName()
		for _, c := range t {
			m.tables[other] = append(m.tables[other], modelColumn{name: c.name, secret: t.isSecret(c.name)})
		}
		m.log("CREATE TABLE %s (%s)"+selected, other, m.tables[other])
	case 6:
		m.log("CREATE TABLE _%s_gho LIKE %[1]s", name)
		m.tables[name] = m.alter("_"+name+"_gho", t)
		m.log("RENAME TABLE %s TO trash, _%[1]s_gho TO %[1]s; DROP TABLE trash", name)
	case 7:
		m.log("CREATE TABLE _%s_new (%s)", name, t)
		m.tables[name] = m.alter("_"+name+"_new", t)
		m.log("RENAME TABLE %s TO trash, _%[1]s_new TO %[1]s; DROP TABLE trash", name)
	case 8:
		if len(names) > 2 {
			m.log("DROP TABLE %s", name)
			delete(m.tables, name)
		}
	default:
		m.tables[name] = m.alter(name, t)
	}
}

// I16: no value that is computed from a protected one is published, and no other column is removed.
func TestNoComputedSecretIsPublished(t *testing.T) {
	var hidden, shown int
	covered := func() bool { return shown >= hidden/2 && hidden >= shown/2 }
	for seed := range uint64(40) {
		if !testenv.Full() && seed >= 16 && covered() {
			break
		}
		pattern := []string{"shop.users", "shop.*"}[seed%2]
		p := compile(t, Rules{Columns: []ColumnRule{{Table: pattern, Mask: list("ssn"), IfExists: true}}})
		m := &generatedModel{savedReader: &savedReader{t: t, ruled: pattern}, random: rand.New(rand.NewPCG(seed, 0)), sources: map[string][]string{}}
		m.tables = map[string]modelColumns{"users": {{name: "id"}, {name: "ssn", secret: true}}}
		m.log("CREATE TABLE users (%s)", m.tables["users"])
		m.restart()
		for round := range 40 {
			m.act()
			if seed%8 > 5 && round%15 == 14 {
				(&dataModel{savedReader: m.savedReader}).churn()
			}
			m.catchUp()
			for name, table := range m.tables {
				var columns []string
				for _, c := range table {
					columns = append(columns, c.name)
				}
				published := m.published(p, name, columns...)
				for _, column := range columns {
					switch isPublished := slices.Contains(published, column); {
					case isPublished && table.isSecret(column), !isPublished && m.isOrdinary(column):
						script := slices.DeleteFunc(m.binlog, func(sql string) bool { return strings.Contains(sql, " day") })
						t.Fatalf("seed %d: %s.%s is published: %t, after:\n%s", seed, name, column, isPublished, strings.Join(script, "\n"))
					case isPublished:
						shown++
					default:
						hidden++
					}
				}
			}
		}
	}
	if !covered() {
		t.Errorf("%d values were hidden, and %d published", hidden, shown)
	}
}
