package transform

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// savedReader applies statements to a real history, and is its store and its source.
type savedReader struct {
	schema.Source
	t       *testing.T
	history *schema.History
	view    *schema.View
	saved   []byte
	binlog  []string
	read    int // statements
	cursor  int

	ruled    string // table patterns; "": shop.users
	filtered []string
	lists    [][]string
	scans    bool // a restart scans the backlog first, as after a change of rules
	release  bool // it reads like a release that makes no guesses
}

func after(statements int) event.Position {
	return event.Position{File: "binlog.000001", Offset: uint64(100 + statements), ServerUUID: "s"}
}

func (r *savedReader) Here() (event.Position, error)        { return after(r.read), nil }
func (r *savedReader) Load(context.Context) ([]byte, error) { return r.saved, nil }

func (r *savedReader) Describe(tablename.Name) (*ddl.Table, event.Position, error) {
	return nil, event.Position{}, schema.ErrNoTable
}

func (r *savedReader) Scan(from, to event.Position, tell func(*binlog.Statement)) error {
	for i := int(from.Offset - after(0).Offset); after(i).Offset < to.Offset; i++ {
		if !strings.HasPrefix(r.binlog[i], rowEvent) {
			tell(r.statement(i))
		}
	}
	return nil
}

func (r *savedReader) Save(_ context.Context, data []byte) error {
	r.saved = data
	return nil
}

func (r *savedReader) Cursors(context.Context) ([]event.Position, error) {
	return []event.Position{after(r.cursor)}, nil
}

func (r *savedReader) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// restart loads the saved history, and replays the binlog from the cursor.
func (r *savedReader) restart() {
	r.history = schema.NewHistory(r)
	r.history.SetRules(schema.Rules{Columns: list(cmp.Or(r.ruled, "shop.users")), Filters: r.filtered, Lists: r.lists})
	r.must(r.history.Load(r.t.Context()))
	r.read = r.cursor
	begin := func() (map[tablename.Name]*ddl.Table, event.Position, error) {
		return map[tablename.Name]*ddl.Table{{Schema: "shop"}: {Charset: "utf8mb4"}}, after(0), nil
	}
	var err error
	options := schema.ViewOptions{Source: r, Server: ddl.Server{Version: 80033}, Scope: func(name string) bool { return name != "crm" }}
	r.view, err = r.history.Open(after(r.read), options, schema.Opening{Begin: begin})
	r.must(err)
	if r.scans {
		r.must(r.view.TraceLaterNames(after(len(r.binlog))))
	}
	r.catchUp()
}

func (r *savedReader) log(format string, args ...any) {
	r.binlog = append(r.binlog, strings.Split(fmt.Sprintf(format, args...), "; ")...)
}

// rowEvent, followed by the name of a table, stands for its rows.
const rowEvent = "INSERT INTO "

// selected ends the statement that MySQL logs for CREATE TABLE ... SELECT.
const selected = " START TRANSACTION"

func (r *savedReader) statement(i int) *binlog.Statement {
	at := after(i)
	return &binlog.Statement{
		Text: []byte(r.binlog[i]), Schema: []byte("shop"), ServerUUID: at.ServerUUID, File: at.File, Start: at.Offset, Next: at.Offset + 1,
		Selected: strings.HasSuffix(r.binlog[i], selected) && !r.release,
	}
}

func (r *savedReader) catchUp() {
	for ; r.read < len(r.binlog); r.read++ {
		if table, isRow := strings.CutPrefix(r.binlog[r.read], rowEvent); isRow {
			r.history.Wrote("shop", table)
		} else {
			r.must(r.view.Changed(r.statement(r.read)))
		}
	}
	r.must(r.history.Save(r.t.Context(), after(r.read)))
}

// published returns those of a table's columns that a sink would publish unchanged.
func (r *savedReader) published(p *Program, name string, columns ...string) (plain []string) {
	table := &event.Table{Schema: "shop", Name: name, Lineage: r.view.Lineage(tablename.Name{Schema: "shop", Table: name})}
	for _, column := range columns {
		table.Columns = append(table.Columns, textColumn(column, 10))
	}
	r.must(table.Compile())
	bound, err := p.Columns(table, nil, Routing{})
	r.must(err)
	for _, c := range bound.Value.tableOr(table).Columns {
		if !c.Masked {
			plain = append(plain, c.Name)
		}
	}
	return plain
}

// content is all that the model knows of a table or a dump: the column besides id, and its data.
type content struct {
	column string
	secret bool
}

// dataModel follows the data, and knows nothing of lineage.
type dataModel struct {
	*savedReader
	random  *rand.Rand
	tables  map[string]content
	dumps   map[string][]content // each state that a table has had
	vacated map[string]bool      // the name's last table was renamed away
}

func (m *dataModel) pick(options ...string) string { return options[m.random.IntN(len(options))] }

func (m *dataModel) put(name string, c content) {
	m.tables[name] = c
	m.dumps[name] = append(m.dumps[name], c)
	m.vacated[name] = false
}

func (m *dataModel) restore(name string, c content) {
	verb := m.pick("DROP TABLE IF EXISTS %[1]s; CREATE TABLE", "DROP TABLE IF EXISTS %[1]s; CREATE TABLE IF NOT EXISTS", "CREATE OR REPLACE TABLE")
	m.log(verb+" %[1]s (id TEXT, %[2]s TEXT)", name, c.column)
	m.put(name, c)
}

func (m *dataModel) migrate(name string, c content, column string) {
	work := m.pick("scratch", "_"+name+"_gho", "_"+name+"_new")
	if strings.HasSuffix(work, "_new") {
		m.log("CREATE TABLE %s (id TEXT, %s TEXT)", work, c.column)
	} else {
		m.log("DROP TABLE IF EXISTS %s; CREATE TABLE %[1]s LIKE %s", work, name)
	}
	m.log("ALTER TABLE %s CHANGE %s %s TEXT", work, c.column, column)
	m.log("RENAME TABLE %s TO trash, %s TO %[1]s; DROP TABLE trash", name, work)
	m.put(name, content{column, c.secret})
}

// backUp copies a table with CREATE TABLE ... SELECT, which may omit or add a column.
func (m *dataModel) backUp(name string, c content) {
	verb := m.pick("CREATE TABLE", "CREATE TABLE IF NOT EXISTS", "CREATE OR REPLACE TABLE")
	switch m.random.IntN(3) {
	case 0:
		m.log("%s %s (id TEXT, %s TEXT)"+selected, verb, name, c.column)
	case 1:
		m.log("%s %s (%s TEXT)"+selected+"; ALTER TABLE %[2]s ADD id TEXT FIRST", verb, name, c.column)
	default:
		m.log("%s %s (id TEXT, %s TEXT, extra INT)"+selected+"; ALTER TABLE %[2]s DROP extra", verb, name, c.column)
	}
	m.put(name, c)
}

// act performs a random operation, if it is possible.
func (m *dataModel) act() {
	names := list("users plain a b c")
	name := m.pick(names...)
	other := m.pick(names...)
	column := m.pick(list("ssn c1 c2 c3 c4 c5")...)
	c, exists := m.tables[name]
	_, taken := m.tables[other]
	switch action := m.random.IntN(13); {
	case action == 0:
		m.restart()
	case action == 1:
		m.cursor = m.read
	case action == 2 && len(m.dumps[name]) > 0:
		m.restore(name, m.dumps[name][m.random.IntN(len(m.dumps[name]))])
	case !exists:
	case action == 3:
		m.log("DROP DATABASE shop; CREATE DATABASE shop CHARSET utf8mb4")
		for _, name := range slices.Sorted(maps.Keys(m.tables)) {
			m.restore(name, m.tables[name])
		}
	case action == 4:
		m.log("DROP TABLE %s", name)
		delete(m.tables, name)
	case action == 5:
		m.log("ALTER TABLE %s CHANGE %s %s TEXT", name, c.column, column)
		m.put(name, content{column, c.secret})
	case action == 6:
		m.migrate(name, c, m.pick(column, c.column))
	case taken:
	case action <= 8:
		m.log("RENAME TABLE %s TO %s", name, other)
		m.put(other, c)
		delete(m.tables, name)
		m.vacated[name] = true
	case action <= 10:
		m.backUp(other, c)
	default:
		if m.vacated[other] { // the documented limit: such a copy begins afresh
			delete(m.dumps, other)
		}
		m.log("CREATE TABLE %s LIKE %s", other, name)
		m.put(other, c)
	}
}

// churn logs enough unrelated statements for the history to prune its lineage.
func (r *savedReader) churn() {
	for i := range 200 {
		r.log("CREATE TABLE day%d LIKE template; DROP TABLE day%[1]d", i)
	}
	r.cursor = r.read
}

// I16: a protected value is never published, whatever happens to its table.
func TestNoProtectedValueIsPublished(t *testing.T) {
	programs := []*Program{
		compile(t, Rules{Columns: []ColumnRule{{Table: "shop.users", Mask: list("ssn"), IfExists: true}}}),
		compile(t, Rules{Columns: []ColumnRule{{Table: "shop.users", Include: list("id")}}}),
	}
	var hidden, shown int
	covered := func() bool { return shown >= hidden/2 && hidden > 0 }
	for seed := range uint64(100) {
		if !testenv.Full() && seed >= 24 && covered() {
			break
		}
		m := &dataModel{&savedReader{t: t}, rand.New(rand.NewPCG(seed, 0)), map[string]content{}, map[string][]content{}, map[string]bool{}}
		m.restart()
		m.restore("users", content{"ssn", true})
		m.restore("plain", content{"ssn", false})
		for round := range 80 {
			m.act()
			if seed%4 == 3 && round%30 == 25 {
				m.churn()
			}
			m.catchUp()
			for name, c := range m.tables {
				published := slices.Contains(m.published(programs[seed/4%2], name, "id", c.column), c.column)
				switch {
				case published && c.secret:
					script := slices.DeleteFunc(m.binlog, func(sql string) bool { return strings.Contains(sql, " day") })
					t.Fatalf("seed %d: %s.%s is published after:\n%s", seed, name, c.column, strings.Join(script, "\n"))
				case published:
					shown++
				case c.secret:
					hidden++
				}
			}
		}
	}
	if !covered() {
		t.Errorf("%d protected values were hidden, and %d others published", hidden, shown)
	}
}

func TestIncludeHidesOnlyColumnsOfTheDroppedTable(t *testing.T) {
	p := compile(t, Rules{Columns: []ColumnRule{{Table: "shop.users", Include: list("id")}}})
	for _, drop := range []string{"DROP TABLE a; CREATE", "DROP DATABASE shop; CREATE DATABASE shop; CREATE", "CREATE OR REPLACE"} {
		r := &savedReader{t: t}
		r.log("CREATE TABLE users (id INT, ssn INT); RENAME TABLE users TO a; %s TABLE a (id INT, ssn INT, note INT)", drop)
		for _, pass := range []string{"first read", "replay"} {
			r.restart()
			if got := r.published(p, "a", "id", "ssn", "note"); !slices.Equal(got, list("id note")) {
				t.Errorf("%s of %s: %q are published", pass, drop, got)
			}
		}
	}
}
