package transform

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// entries turns "a", "b" into {a: b}.
func entries(pairs ...string) map[string]string {
	all := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		all[pair[0]] = pair[1]
	}
	return all
}

func showValue(v event.Value) string {
	switch {
	case v.IsAbsent():
		return "absent"
	case v.IsNull():
		return "NULL"
	}
	text, err := v.AppendText(nil)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func showImage(image []event.Value) string {
	var values []string
	for _, v := range image {
		values = append(values, showValue(v))
	}
	return strings.Join(values, " ")
}

// publishedNames returns "KEY / VALUE" for a table whose first column is its key, or the error.
func publishedNames(p *Program, table *event.Table) string {
	columns, err := p.Columns(table, []int{0}, Routing{})
	if err != nil {
		return err.Error()
	}
	names := []string{columns.Key.tableOr(table).Columns[0].Name, "/"}
	for _, c := range columns.Value.tableOr(table).Columns {
		names = append(names, c.Name)
	}
	return strings.Join(names, " ")
}

func TestPublishedNames(t *testing.T) {
	const ghost = "CREATE TABLE _t_gho LIKE t; ALTER TABLE _t_gho CHANGE a c TEXT; RENAME TABLE t TO _t_del, _t_gho TO t; DROP TABLE _t_del"
	const plain, aToC, idToKey = "ROW", "ALTER TABLE t CHANGE a c TEXT", "ALTER TABLE t CHANGE id k TEXT"
	for _, c := range []struct {
		script, table string
		rule          ColumnRule
		want          string // the names, or part of the error if it has no slash
	}{
		{plain, "t id a b", ColumnRule{Rename: entries("ID", "key", "a", "x")}, "key / key x b"},
		{plain, "t id a b", ColumnRule{Rename: entries("id", "key"), Compatible: true}, "id / key a b"},
		{plain, "t id a b", ColumnRule{Rename: entries("a", "b", "b", "a")}, "id / id b a"},
		{plain, "t id a b", ColumnRule{Compute: entries("z", "'eu'", "a", "size(a)", "y", "a + b")}, "id / id a b y z"},

		// Both follow RENAME COLUMN, whichever name the file has.
		{aToC, "t id c b", ColumnRule{Rename: entries("a", "a")}, "id / id a b"},
		{aToC, "t id c b", ColumnRule{Rename: entries("a", "x"), IfExists: true}, "id / id x b"},
		{"ROW; " + aToC, "t id a b", ColumnRule{Rename: entries("c", "x")}, "id / id x b"},
		{ghost, "t id c b", ColumnRule{Rename: entries("a", "x")}, "id / id x b"},
		{idToKey, "t k a b", ColumnRule{Rename: entries("id", "key")}, "key / key a b"},
		{idToKey, "t k a b", ColumnRule{Rename: entries("id", "key"), IfExists: true}, "k / k a b"}, // I5
		{aToC, "t id c b", ColumnRule{Compute: entries("a", "size(a)")}, "id / id a b"},
		{aToC, "t id c b", ColumnRule{Compute: entries("a", "size(c)")}, "id / id c b a"},
		{aToC, "t id c b", ColumnRule{Compute: entries("a", "size(a)", "c", "size(c)")}, "id / id c b"},

		// Other rules use the source's names.
		{plain, "t id a b", ColumnRule{Rename: entries("a", "b"), Exclude: list("b")}, "id / id b"},
		{plain, "t id a b", ColumnRule{Rename: entries("a", "x"), Exclude: list("x")}, `unknown column "x"`},
		{plain, "t id a b", ColumnRule{Include: list("id a"), Rename: entries("a", "x"), Compute: entries("a", "size(a)", "n", "1")}, "id / id x n"},
		{plain, "t id a b", ColumnRule{Exclude: list("a"), Rename: entries("a", "x"), Compute: entries("a", "size(a)")}, "id / id b"},

		// Stops.
		{plain, "t id a b", ColumnRule{Rename: entries("a", "B")}, `two columns would be published as "b"`},
		{plain, "t id a b", ColumnRule{Rename: entries("a", "x"), Compute: entries("x", "1")}, `two columns would be published as "x"`},
		{plain, "t id a b", ColumnRule{Compute: entries("id", "size(id)")}, `column "id" is part of the key`},
		{plain, "t id a b", ColumnRule{Compute: entries("x", "null")}, "the result has no column type"},
		{plain, "t id a b", ColumnRule{Compute: entries("x", "a + 1")}, "type mismatch"},
		{"ALTER TABLE t DROP a", "t id b", ColumnRule{Compute: entries("x", "size(a)")}, `columns[0].compute.x: unknown column "a"`},
		{"ALTER TABLE t DROP a", "t id b", ColumnRule{Rename: entries("a", "x")}, `columns[0].rename: unknown column "a"`},
		{"ALTER TABLE t DROP a", "t id b", ColumnRule{Rename: entries("a", "y"), Compute: entries("x", "size(a)"), IfExists: true}, "id / id b"},

		// I16: hidden inputs.
		{plain, "t id a b", ColumnRule{Exclude: list("a"), Compute: entries("x", "size(a)")}, `reads the hidden column "a"`},
		{plain, "t id a b", ColumnRule{Mask: list("a"), Compute: entries("x", "a")}, "add keep: [x]"},
		{plain, "t id a b", ColumnRule{Truncate: map[string]int{"a": 1}, Compute: entries("a", "a + b")}, `reads the hidden column "a"`},
		{plain, "t id a b", ColumnRule{Include: list("id b"), Compute: entries("b", "a + b")}, `reads the hidden column "a"`},
		{plain, "t id a b", ColumnRule{Exclude: list("a"), Compute: entries("x", "size(a)"), Keep: list("x")}, "id / id b x"},
		{aToC, "t id c b", ColumnRule{Exclude: list("c"), Compute: entries("x", "size(a)", "b", "a + b")}, "id / id"},
		{"CREATE TABLE t (id TEXT, a TEXT, b TEXT AS (a))", "t id a b", ColumnRule{Exclude: list("a"), Compute: entries("x", "size(b)")}, "id / id"},

		// Tables that a statement has made from t.
		{"RENAME TABLE t TO u", "u id a b", ColumnRule{Rename: entries("a", "x"), Compute: entries("n", "1")}, "id / id x b n"},
		{"CREATE TABLE u LIKE t; ALTER TABLE u DROP a", "u id b", ColumnRule{Rename: entries("b", "x"), Compute: entries("n", "size(a)")}, "id / id x"},
	} {
		c.rule.Table = "shop.t"
		got := publishedNames(compile(t, Rules{Columns: []ColumnRule{c.rule}}), tableAfter(t, c.script, c.table))
		if isError := !strings.Contains(c.want, "/"); got != c.want && !(isError && strings.Contains(got, c.want)) {
			t.Errorf("%s, %+v:\n got %s\nwant %s", c.script, c.rule, got, c.want)
		}
	}
}

// guessedCopy is the lineage of a table that only resembles shop.t.
type guessedCopy struct{}

func (guessedCopy) Origin(event.OriginSearch) (tablename.Name, bool) { return tablename.Name{}, false }

func (guessedCopy) Aliases(column string) []event.Alias {
	return []event.Alias{{Schema: "shop", Table: "t", Column: column, Guessed: true}}
}

func TestGuessedCopyInheritsOnlyWhatHides(t *testing.T) {
	table := tableAfter(t, "ROW", "bak id a b")
	table.Lineage = guessedCopy{}
	rule := ColumnRule{Table: "shop.t", Exclude: list("b"), Rename: entries("id", "key"), Compute: entries("n", "1")}
	if got := publishedNames(compile(t, Rules{Columns: []ColumnRule{rule}}), table); got != "id / id a" {
		t.Errorf("got %s", got)
	}
}

func TestInputThatTheDestinationRemoves(t *testing.T) {
	rules := Rules{Columns: []ColumnRule{{Table: "shop.t", Compute: entries("x", "size(a)")}}, Captured: []ColumnRule{{Table: "shop.t", Exclude: list("a")}}}
	_, err := compile(t, rules).Columns(tableAfter(t, "ROW", "t id b"), nil, Routing{})
	if _, missing := errors.AsType[*MissingColumnError](err); !missing {
		t.Errorf("got %v", err)
	}
}

// result returns the type and the value of an expression for a row.
func result(t *testing.T, r *event.Row, rule ColumnRule) string {
	columns, err := compile(t, Rules{Columns: []ColumnRule{rule}}).Columns(r.Table, r.Table.Key, Routing{})
	if err != nil {
		return string(errcode.Of(err))
	}
	projected, err := columns.Value.Row(r, new(Buffer))
	if err != nil {
		return string(errcode.Of(err))
	}
	i := columns.Value.Computed()[0]
	return columns.Value.Table.Columns[i].SQLType + " " + showValue(projected.After[i])
}

func TestComputedValues(t *testing.T) {
	r := typedRow(t)
	for expression, want := range map[string]string{
		"'eu'":                          "longtext eu",
		"''":                            "longtext ",
		"1 + 2":                         "bigint 3",
		"id * -2":                       "bigint -14",
		"big":                           "bigint unsigned 18446744073709551615",
		"big - 1":                       "bigint unsigned 18446744073709551614",
		"id > 5":                        "bit(1) 1",
		"double(price)":                 "double 0.1",
		"int(price * 100)":              "bigint 10",
		"int(price - 3)":                "bigint -2",
		"price * price":                 "decimal(60,4) 0.0100",
		"price + price":                 "decimal(31,2) 0.20",
		"price * 1.5":                   "decimal(32,3) 0.150",
		"decimal(id)":                   "decimal(20,0) 7",
		"string(id)":                    "longtext 7",
		"string(price)":                 "longtext 0.10",
		"string(total * 1)":             "longtext -12345678901234567890.01",
		"string(type)":                  "longtext paid",
		`string(row["größe"])`:          "longtext grüße",
		"name + '!'":                    "longtext alice!",
		"bytes(name)":                   "longblob alice",
		"day":                           "date 2026-01-31",
		"no_day":                        "date NULL",
		"no_int + 1":                    "bigint NULL",
		"no_int == 1":                   "bit(1) NULL",
		"string(no_int)":                "longtext NULL",
		"int(no_price * 100)":           "bigint NULL",
		"id > 5 ? id : no_int":          "bigint 7",
		"id < 5 ? id : null":            "bigint NULL",
		"no_int == null ? 0 : no_int":   "bigint 0",
		"size(unlogged)":                "bigint absent",
		"id > 5 ? name : unlogged":      "longtext absent",
		"id / (id - 7)":                 "SINK_COMPUTE_FAILED",
		"int(name)":                     "SINK_COMPUTE_FAILED",
		"int(total)":                    "SINK_COMPUTE_FAILED",
		"double(id) / (double(id) - 7)": "SINK_COMPUTE_FAILED",
	} {
		if got := result(t, r, ColumnRule{Compute: entries("x", expression)}); got != want {
			t.Errorf("%s: got %s, want %s", expression, got, want)
		}
	}
}

func TestCastThatConnectWritesDifferentlyIsRefused(t *testing.T) {
	r := typedRow(t)
	for column, want := range map[string]string{"price": "longtext 0.10", "type": "longtext paid", "day": "SINK_RULE_INVALID", "ratio": "SINK_RULE_INVALID"} {
		if got := result(t, r, ColumnRule{Compute: entries(column, "string("+column+")"), Compatible: true}); got != want {
			t.Errorf("%s: got %s, want %s", column, got, want)
		}
	}
	if got := result(t, r, ColumnRule{Compute: entries("day", "string(day) + ''"), Compatible: true}); got != "longtext 2026-01-31" {
		t.Errorf("the error's fix gives %s", got)
	}
}

// numberTable has the NOT NULL columns id, n and m. It publishes 100/n in place of n, and adds n+m.
func numberTable(t *testing.T) (*event.Table, *Projection) {
	table := &event.Table{Schema: "shop", Name: "t", Key: []int{0}}
	for _, name := range list("id n m") {
		table.Columns = append(table.Columns, event.Column{Name: name, Type: event.TypeLong})
	}
	codectest.Compile(t, table)
	table.Columns[1].Default = &event.Default{Value: event.NewValue(&table.Columns[1], codectest.Le(4, 4))}
	columns, err := compile(t, Rules{Columns: []ColumnRule{{Compute: entries("n", "100 / n", "sum", "n + m")}}}).Columns(table, table.Key, Routing{})
	if err != nil {
		t.Fatal(err)
	}
	return table, columns.Value
}

func TestComputedColumnsOfAnUpdate(t *testing.T) {
	table, p := numberTable(t)
	n, sum := p.Table.Columns[1], p.Table.Columns[3]
	if n.Nullable || !sum.Nullable || showValue(n.Default.Value) != "25" {
		t.Errorf("the columns are %+v and %+v", n, sum)
	}
	absent := codectest.Absent
	for want, images := range map[string][2][]codectest.Cell{
		"1 50 3 5 > 1 20 3 8":                         {{integer(1), integer(2), integer(3)}, {integer(1), integer(5), integer(3)}},
		"1 50 3 5 > absent 20 absent 8":               {{integer(1), integer(2), integer(3)}, {absent, integer(5), absent}},
		"1 absent absent absent > 1 20 absent absent": {{integer(1), absent, absent}, {integer(1), integer(5), absent}},
	} {
		r, err := p.Row(codectest.Row(t, table, images[0], images[1]), new(Buffer))
		if got := showImage(r.Before) + " > " + showImage(r.After); got != want || err != nil {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
	}
}

func TestRepairDeleteIsNotComputedAgain(t *testing.T) {
	table, p := numberTable(t)
	r := codectest.Row(t, table, []codectest.Cell{integer(1), integer(0), integer(3)}, nil) // 0 stands in for the replaced n
	last := map[string][]byte{}
	for i, value := range map[int]int64{1: 50, 3: 5} {
		last[ResultID(r.Before[:1], &p.Table.Columns[i])] = codectest.Le(value, 8)
	}
	for want, computed := range map[string]map[string][]byte{"1 50 3 5": last, "1 0 3 NULL": nil} {
		r.Event.Txn = &event.Txn{Snapshot: &event.Snapshot{ID: "repair", Chunk: 1, Computed: computed}}
		if got, err := p.Row(r, new(Buffer)); err != nil || showImage(got.Before) != want {
			t.Errorf("got %s (%v), want %s", showImage(got.Before), err, want)
		}
	}
}

func TestSnapshotChunksKeepInputs(t *testing.T) {
	rule := ColumnRule{Exclude: list("a b"), Compute: entries("x", "size(b)"), Keep: list("x")}
	columns, err := compile(t, Rules{Columns: []ColumnRule{rule}}).Deciding(tableAfter(t, "ROW", "t id a b"))
	if fmt.Sprint(columns) != "[2]" || err != nil {
		t.Errorf("got %v, %v", columns, err)
	}
}

func TestSinkWithoutTheKeysHasNoProjection(t *testing.T) {
	rule := ColumnRule{Table: "shop.other", Rename: entries("a", "x"), Compute: entries("n", "1")}
	for _, rules := range []Rules{{}, {Columns: []ColumnRule{rule}}} {
		if columns, err := compile(t, rules).Columns(tableAfter(t, "ROW", "t id a"), []int{0}, Routing{}); columns != (Columns{}) || err != nil {
			t.Errorf("%+v: got %+v, %v", rules, columns, err)
		}
	}
}
