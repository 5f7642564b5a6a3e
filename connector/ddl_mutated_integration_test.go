//go:build integration

package connector

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/mutate"
)

// tableStatement matches a statement that defines or alters a table, and captures the table's name.
var tableStatement = regexp.MustCompile(`^(?:CREATE TABLE|ALTER TABLE|(?:CREATE|CREATE UNIQUE|DROP) INDEX .*? ON) (\w+) `)

// I6: after any statement that the server accepts, the derived definition is the server's, or unknown.
func TestMutatedStatementsOnServers(t *testing.T) {
	testenv.FullOnly(t)
	var script []string
	for line := range strings.Lines(statementsOfDDL) {
		if line = strings.TrimSpace(strings.TrimPrefix(line, "? ")); tableStatement.MatchString(line) {
			script = append(script, line)
		}
	}
	aboutT := mutate.Literals(t, "ddl/*_test.go", `^(CREATE TABLE n|ALTER TABLE t|CREATE (UNIQUE )?INDEX .* ON t) `)
	for _, kind := range []string{"mysql", "mysql84", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			b := newDDLBench(t, kind, mutate.New(slices.Concat(script, aboutT), mutate.SQLKeywords(t, "ddl/*.go")))
			b.mustExec("CREATE TABLE originals.t (id INT PRIMARY KEY, a INT, b INT)")
			for _, statement := range aboutT {
				b.tryMutations(statement)
			}
			for _, statement := range script {
				b.tryMutations(statement)
				b.mustExec("USE originals")
				_, _ = b.conn.Execute(statement) // no server accepts the whole script
			}
			t.Logf("the server accepted %d statements, of which %d left a table unknown", b.accepted, b.unknown)
			if b.accepted < 200 || b.unknown > b.accepted/4 {
				t.Error("too few definitions were compared")
			}
		})
	}
}

// ddlBench runs statements in the database scratch, on copies of the tables in originals.
type ddlBench struct {
	t       *testing.T
	conn    *client.Conn
	mutator *mutate.Mutator
	server  ddl.Server
	read    func() map[tablename.Name]*ddl.Table // the definitions in scratch

	accepted, unknown int
}

// strictAllTables is the bit of the bench's sql_mode.
const strictAllTables = 1 << 22

func newDDLBench(t *testing.T, kind string, m *mutate.Mutator) *ddlBench {
	s := testenv.NewMySQL(t, kind) // a mutated statement may name any database
	s.Exec("CREATE DATABASE originals CHARACTER SET utf8mb4")
	c := newConnector(t, s, "latest", "scratch.*")
	session, sv, err := c.servers.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	catalog := c.defs.Catalog(t.Context(), s.Addr, sv)
	b := &ddlBench{t: t, conn: s.Connect(""), mutator: m, server: sv.Dialect()}
	t.Cleanup(func() { catalog.Close(); session.Close(); _ = b.conn.Close() })
	b.read = func() map[tablename.Name]*ddl.Table {
		all, err := catalog.Read(session, func(schema string) bool { return schema == "scratch" }, nil)
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	b.mustExec("SET NAMES utf8mb4", "SET sql_mode = "+strconv.Itoa(strictAllTables))
	return b
}

func (b *ddlBench) mustExec(statements ...string) {
	for _, statement := range statements {
		if _, err := b.conn.Execute(statement); err != nil {
			b.t.Fatalf("%s: %v", statement, err)
		}
	}
}

// reset leaves only a copy of one table in scratch, or none if there is no such original.
func (b *ddlBench) reset(table string) {
	b.mustExec("DROP DATABASE IF EXISTS scratch", "CREATE DATABASE scratch CHARACTER SET utf8mb4", "USE scratch")
	_, _ = b.conn.Execute("CREATE TABLE " + table + " LIKE originals." + table)
}

func (b *ddlBench) tryMutations(original string) {
	table := tableStatement.FindStringSubmatch(original)[1]
	b.reset(table)
	before := b.read()
	for range mutate.Count(60) {
		statement := b.mutator.Mutate(original)
		if !tableStatement.MatchString(statement) {
			continue
		}
		if _, err := b.conn.Execute(statement); err == nil {
			b.accepted++
			b.compare(statement, before)
			b.reset(table)
		}
	}
}

func (b *ddlBench) compare(statement string, before map[tablename.Name]*ddl.Table) {
	derived, actual := maps.Clone(before), b.read()
	st := &ddl.Statement{Text: statement, Schema: "scratch", SQLMode: strictAllTables, Connection: "utf8mb4"}
	for _, c := range ddl.Apply(st, b.server, followed{m: before}) {
		if derived[c.Name] = c.Table; c.State == ddl.Absent || c.Name.Schema != "scratch" {
			delete(derived, c.Name)
		}
	}
	for name := range merge(derived, actual) {
		switch got, listed := derived[name]; {
		case listed && got == nil:
			b.unknown++
		case got == nil || actual[name] == nil:
			b.t.Errorf("%s\n%s exists: got %v, want %v", statement, name, got != nil, actual[name] != nil)
		default:
			if g, w := differingParts(got, actual[name]); g != w {
				b.t.Errorf("%s\n got %s\nwant %s", statement, g, w)
			}
		}
	}
}

// differingParts describes two definitions, without what they agree on or may differ in.
func differingParts(derived, actual *ddl.Table) (got, want string) {
	describe := func(t *ddl.Table) (parts []string, hidden int) {
		visible := *t
		visible.Columns = slices.DeleteFunc(slices.Clone(t.Columns), func(c ddl.Column) bool { return c.Hidden != "" })
		for i, c := range visible.Columns {
			if i < len(derived.Columns) && derived.Columns[i].AsLogged {
				visible.Columns[i].Nullable = true // the binlog decides
			}
			if c.RowEnd {
				visible.Columns[i].Key = 0 // it is a part of every key
			}
			if c.Virtual {
				parts = append(parts, c.Name+" is virtual")
			}
		}
		// information_schema has no characters of four bytes.
		for i, part := range strings.Split(strings.ReplaceAll(shown(&visible), "😀", "?"), ", ") {
			parts = append(parts, strconv.Itoa(i)+": "+part)
		}
		return parts, len(t.Columns) - len(visible.Columns)
	}
	g, gotHidden := describe(derived)
	w, wantHidden := describe(actual)
	if gotHidden < wantHidden { // a surplus is harmless
		w = append(w, "more hidden columns")
	}
	gotKey, gotKnown := derived.PromotedKey()
	wantKey, wantKnown := actual.PromotedKey()
	hasPrimaryKey := slices.ContainsFunc(actual.Columns, func(c ddl.Column) bool { return c.Key > 0 })
	dependsOnBinlog := slices.ContainsFunc(gotKey, func(i int) bool { return derived.Columns[i].AsLogged })
	if gotKnown && wantKnown && !hasPrimaryKey && !dependsOnBinlog && !slices.Equal(gotKey, wantKey) {
		w = append(w, "another unique key")
	}
	only := func(a, b []string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(a), func(part string) bool { return slices.Contains(b, part) }), ", ")
	}
	return only(g, w), only(w, g)
}
