package transform

import (
	"fmt"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func TestExposures(t *testing.T) {
	copied := func(field string) []string {
		return []string{fmt.Sprintf("columns[0].%s protects column ssn, but a column of that name is unprotected in shop.copy", field)}
	}
	mask := ColumnRule{Table: "shop.users", Mask: list("ssn")}
	for name, c := range map[string]struct {
		rules    Rules
		creation string
		want     []string
	}{
		"name":      {rules: Rules{Columns: []ColumnRule{mask}}, want: copied("mask")},
		"pattern":   {rules: Rules{Columns: []ColumnRule{{Table: "shop.users", Exclude: list("s*")}}}, want: copied("exclude")},
		"include":   {rules: Rules{Columns: []ColumnRule{{Table: "shop.users", Include: list("id last4")}}}, want: copied("include")},
		"inherited": {rules: Rules{Columns: []ColumnRule{mask}}, creation: "CREATE TABLE copy LIKE users"},
		"released":  {rules: Rules{Columns: []ColumnRule{mask, {Table: "shop.copy", NoInherit: true}}}},
		"protected": {rules: Rules{Columns: []ColumnRule{{Table: "shop.*", Mask: list("ssn last4"), IfExists: true}}}},
		"removed":   {rules: Rules{Columns: []ColumnRule{mask}, Captured: []ColumnRule{{Table: "shop.*", Exclude: list("ssn last4"), IfExists: true}}}},
	} {
		x := compile(t, c.rules).Exposures()
		script := "CREATE TABLE other (id INT)"
		if c.creation != "" {
			script = c.creation
		}
		x.Add(tableAfter(t, script, "copy id SSN"), true)
		x.Add(tableAfter(t, script, "private id ssn"), false)
		x.Add(tableAfter(t, script, "users id ssn last4"), true)
		if got := x.Findings(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		x.Forget(func(n tablename.Name) bool { return n.Table != "private" })
		if got := x.Findings(); len(got) > 0 {
			t.Errorf("%s: dropped tables have %q", name, got)
		}
	}
}

func TestExposuresOfManyTablesAreCounted(t *testing.T) {
	x := compile(t, Rules{Columns: []ColumnRule{{Table: "shop.users", Exclude: list("ssn")}}}).Exposures()
	for i := range 7 {
		x.Add(tableAfter(t, "ROW", fmt.Sprintf("t%d ssn", i)), true)
	}
	want := "columns[0].exclude protects column ssn, but a column of that name is unprotected in shop.t0, shop.t1, shop.t2, shop.t3, shop.t4 and 2 more tables"
	if got := x.Findings(); !slices.Equal(got, []string{want}) {
		t.Error(got)
	}
}

func TestExposuresOfInheritedNames(t *testing.T) {
	for _, c := range []struct {
		script, users string
		want          int
	}{
		{"ALTER TABLE users CHANGE pw name TEXT", "users id name", 1},
		{"ALTER TABLE users CHANGE pw name TEXT, CHANGE name pw TEXT", "users id name pw", 0},
	} {
		x := compile(t, Rules{Columns: []ColumnRule{{Table: "shop.users", Exclude: list("pw")}}}).Exposures()
		x.Add(tableAfter(t, c.script, c.users), true)
		x.Add(tableAfter(t, c.script, "other id name"), true)
		if got := x.Findings(); len(got) != c.want {
			t.Errorf("%s: %q", c.script, got)
		}
	}
}
