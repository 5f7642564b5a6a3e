//go:build integration

package corner

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
	"github.com/binlogmq/binlogmq/test/testenv/sqlvalues"
)

var (
	conditionSeed  = flag.Uint64("condition-seed", 1, "the seed of TestFiltersAgreeWithSelect")
	conditionCount = flag.Int("conditions", testenv.ByTier(10, 100), "conditions per column in TestFiltersAgreeWithSelect")
)

// conditionTable holds columns that can be compared with each other.
type conditionTable struct {
	*family
	name    string
	columns []*conditionColumn
	events  map[string][]*event.Event // by origin: the binlog, or SELECT as in a snapshot
}

type conditionColumn struct {
	sqlvalues.Column
	typ    string   // such as varchar
	values []string // as the server shows them, without NULL
}

// TestFiltersAgreeWithSelect compares the rows that random conditions select in a
// filter and on the server. The SQL differs only by the manual's rules for NULL,
// collations and exact literals.
func TestFiltersAgreeWithSelect(t *testing.T) {
	for _, kind := range testenv.ByTier([]string{"mysql"}, testenv.Kinds) {
		t.Run(kind, func(t *testing.T) {
			s := testenv.MySQL(t, kind)
			db, r := s.Database(), rand.New(rand.NewPCG(*conditionSeed, 0))
			for _, q := range append(sqlvalues.Session(kind), "USE "+db) {
				s.Exec(q)
			}
			tables := conditionTables(t, kind)
			readTables(t, s, db, tables, func() {
				for _, table := range tables {
					table.fill(s, db, r)
				}
			})
			var total, selective, refused, failures int
			for _, table := range tables {
				g := &generator{Rand: r, table: table, kind: kind}
				for i := range *conditionCount * len(table.columns) {
					c := g.condition(table.columns[i%len(table.columns)], 2)
					want := slices.Concat(s.Query(fmt.Sprintf("SELECT id FROM %s WHERE %s ORDER BY id", table.name, c.sql))...)
					if total++; len(want) > 0 && len(want) < conditionRows {
						selective++
					}
					problem := table.compare(c.cel, want)
					if strings.Contains(problem, "because letter case matters") { // an ENUM or SET value that SQL would match
						refused++
					} else if problem != "" {
						t.Errorf("-condition-seed %d: %s\n  CEL: %.500s\n  SQL: %.700s", *conditionSeed, problem, c.cel, c.sql)
						if failures++; failures == 20 {
							t.FailNow()
						}
					}
				}
			}
			if t.Logf("%d conditions, of which %d select some rows but not all", total, selective); selective < total/2 {
				t.Error("too few conditions distinguish rows")
			}
			if refused > total/20 {
				t.Errorf("%d conditions were refused", refused)
			}
		})
	}
}

// conditionTables spreads the columns of every type over one table per family.
func conditionTables(t *testing.T, kind string) (tables []*conditionTable) {
	for _, f := range families {
		tables = append(tables, &conditionTable{family: f, name: "t_" + f.types[0], events: map[string][]*event.Event{}})
	}
	for _, c := range sqlvalues.Columns(kind) {
		typ := strings.FieldsFunc(c.Decl, func(r rune) bool { return r == ' ' || r == '(' })[0]
		if (typ == "float" || typ == "double") && strings.Contains(c.Decl, ",") {
			typ = "fixed_" + typ
		}
		i := slices.IndexFunc(families, func(f *family) bool { return slices.Contains(f.types, typ) })
		if i < 0 {
			t.Fatalf("no conditions for type %s", typ)
		}
		c.Name = typ + "_" + c.Name // b64 is both a BIGINT and a BIT
		tables[i].columns = append(tables[i].columns, &conditionColumn{Column: c, typ: typ})
	}
	return slices.DeleteFunc(tables, func(table *conditionTable) bool { return len(table.columns) == 0 })
}

const conditionRows = 48

// fill inserts edge values, random values, NULLs, and values that columns share.
func (table *conditionTable) fill(s *testenv.Server, db string, r *rand.Rand) {
	definition := sqlvalues.Table{Name: table.name}
	for _, c := range table.columns {
		definition.Columns = append(definition.Columns, c.Column)
	}
	s.Exec(definition.Create(db) + " ROW_FORMAT=DYNAMIC")
	for id := range conditionRows {
		row := []string{fmt.Sprint(id), "0"}
		for _, c := range table.columns {
			value := sqlvalues.Pick(r, c.Edges...)
			switch {
			case id < len(table.shared) && c.typ != "json":
				value = table.shared[id]
			case r.IntN(8) == 0:
				value = "NULL"
			case c.Random != nil && r.IntN(2) == 0:
				value = c.Random(r)
			}
			row = append(row, value)
		}
		s.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%s)", table.name, strings.Join(row, ",")))
	}
	for _, c := range table.columns {
		shown := sqlvalues.Shown(s.Kind, c.Name, c.Decl)
		for _, row := range s.Query(fmt.Sprintf("SELECT UNHEX(%s) FROM %s WHERE LENGTH(%[1]s) < 1000 ORDER BY id", shown, table.name)) {
			c.values = append(c.values, row[0])
		}
	}
}

// readTables collects the rows that write inserts, from the binlog and from the tables.
func readTables(t *testing.T, s *testenv.Server, db string, tables []*conditionTable, write func()) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	filter, err := tablefilter.New([]string{db + ".*"})
	must(err)
	c, err := connector.New(connector.Options{Config: configtest.Reading(testenv.Name(t), s.Addr, s.ReplUser, s.ReplPassword),
		Tables: filter, Logger: slog.New(slog.NewTextHandler(t.Output(), nil))})
	must(err)
	from, err := c.Start(t.Context())
	must(err)
	write()
	s.Exec("CREATE TABLE finished (id INT)")
	keep := func(origin string, e *event.Event) {
		table := tables[slices.IndexFunc(tables, func(table *conditionTable) bool { return table.name == e.Table.Name })]
		table.events[origin] = append(table.events[origin], e)
	}
	err = c.Read(t.Context(), from, func(_ context.Context, events []*event.Event) error {
		for _, e := range events {
			if e.Kind == event.Rows {
				keep("binlog", e)
			} else if e.Kind == event.DDL && strings.Contains(string(e.Raw), "TABLE finished") {
				return errRead
			}
		}
		return nil
	})
	if !errors.Is(err, errRead) {
		t.Fatal(err)
	}
	for _, table := range tables {
		must(c.Sample(t.Context(), []tablename.Ref{{Schema: db, Table: table.name}}, conditionRows, func(_ tablename.Ref, e *event.Event, err error) error {
			if err == nil {
				keep("snapshot", e)
			}
			return err
		}))
	}
}

// compare describes how a filter's rows differ from the wanted ones, or returns "".
func (table *conditionTable) compare(where string, want []string) string {
	for _, origin := range []string{"binlog", "snapshot"} {
		got, err := selectRows(table.events[origin], where)
		if err != nil {
			return err.Error()
		}
		if !slices.Equal(got, want) {
			return fmt.Sprintf("of the %s's rows, the filter selects %v, but SELECT %v", origin, got, want)
		}
	}
	return ""
}

func selectRows(events []*event.Event, where string) (ids []string, err error) {
	program, err := transform.Compile(transform.Rules{Filters: []transform.FilterRule{{Where: where}}})
	if err != nil {
		return nil, err
	}
	filter, err := program.Filter(events[0].Table, nil)
	if err != nil {
		return nil, err
	}
	var rows event.Scanner
	var buffer transform.Buffer
	for _, e := range events {
		for rows.Reset(e); rows.Next(); {
			row, err := filter.Apply(rows.Row(), &buffer)
			if err != nil {
				return nil, err
			}
			if row != nil {
				id, _ := row.After[0].Int64() // an INT NOT NULL
				ids = append(ids, fmt.Sprint(id))
			}
		}
		if err := rows.Err(); err != nil {
			return nil, err
		}
	}
	return ids, nil
}
