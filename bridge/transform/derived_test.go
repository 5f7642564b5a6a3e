package transform

import (
	"fmt"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func excludeFromUsers(columns string) Rules {
	return Rules{Columns: []ColumnRule{{Table: "shop.users", Exclude: list(columns), IfExists: true}}}
}

// I16: a default that is computed from a hidden column is removed. I5: a replay of release 1.0 keeps it.
func TestExpressionDefaultsAreRemoved(t *testing.T) {
	const create = "CREATE TABLE users (id TEXT, email TEXT, login TEXT DEFAULT (LOWER(email)))"
	for _, c := range []struct{ script, table, want string }{
		{create, "users id email login", "id"},
		{create + "; ALTER TABLE users ALTER login DROP DEFAULT", "users id email login", "id"},
		{create + "; ALTER TABLE users ALTER login SET DEFAULT (id)", "users id email login", "id"},
		{create + "; ALTER TABLE users RENAME COLUMN email TO mail, RENAME COLUMN login TO nick", "users id mail nick", "id"},
		{create + "; CREATE TABLE bak LIKE users", "bak id email login", "id"},
		{create + "; ALTER TABLE users DROP login; ALTER TABLE users ADD login TEXT", "users id email login", "id login"},
	} {
		r := &savedReader{t: t}
		r.log("%s", c.script)
		r.restart()
		rules, table := excludeFromUsers("email"), list(c.table)
		if got := r.published(compile(t, rules), table[0], table[1:]...); !slices.Equal(got, list(c.want)) {
			t.Errorf("%s: %q are published, want %s", c.script, got, c.want)
		}
		if got := r.published(compile(t, rules.WithoutDerived()), table[0], table[1:]...); len(got) != 2 {
			t.Errorf("%s: release 1.0 would publish %q", c.script, got)
		}
	}
}

func TestInputsOfAnyName(t *testing.T) {
	for name, shown := range map[string]string{"téléphone": "`tÃ©lÃ©phone`", "İsim": "`İsim`", "电话": "`??`"} {
		r := &savedReader{t: t}
		r.restart()
		columns := []ddl.ShownColumn{{Name: "id"}, {Name: name}, {Name: "g", Generation: "lower(" + shown + ")"}}
		r.history.ShowGenerated(tablename.Name{Schema: "shop", Table: "users"}, ddl.ShownGenerated(columns, ddl.Server{Version: 80400}))
		if got := r.published(compile(t, excludeFromUsers(name)), "users", "id", name, "g"); !slices.Equal(got, list("id")) {
			t.Errorf("%s: %q are published", name, got)
		}
	}
}

func TestOnlyDerivedColumnsAreUndecidedAfterRelease10(t *testing.T) {
	table := tableAfter(t, "CREATE TABLE users (id TEXT, email TEXT, lc TEXT AS (email), login TEXT DEFAULT (email))", "users id email lc login")
	rules := excludeFromUsers("email")
	earlier := compile(t, rules.WithoutDerived())
	if got := fmt.Sprint(compile(t, rules).Undecided(earlier, table)); got != "[login] []" {
		t.Errorf("got %s", got)
	}
	if IsGenerated(table, "login") || !IsGenerated(table, "lc") {
		t.Error("only lc is a column that a server may omit from the binlog")
	}
}
