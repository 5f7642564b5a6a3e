package ddl

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv/mutate"
)

func TestMutatedStatements(t *testing.T) {
	servers := []Server{{Version: 80400}, {MariaDB: true, Version: 101106, InnoDB: true, LongKeys: true}}
	m := mutate.New(mutate.Literals(t, "*_test.go", `^(CREATE|ALTER|DROP|RENAME|TRUNCATE|SET|REPAIR) `), mutate.SQLKeywords(t, "*.go"))
	mutate.Run(t, m, 15_000, func(sql string) error {
		st, srv := &Statement{Text: sql, Schema: "shop", Charset: "utf8mb4"}, servers[len(sql)%2]
		// The budget would hide an endless loop from the deadline.
		a, d := &applier{st: st, srv: srv, known: shop()}, &describer{st: st, srv: srv}
		a.run()
		if d.run(); a.p.budget.exceeded || d.p.budget.exceeded {
			return errors.New("it exceeds the budget")
		}
		AddedColumns(st, srv)
		if _, undo := Unwind(st, srv, tablename.Name{Schema: "shop", Table: "t"}); undo != nil {
			undo(shop()[tablename.Name{Schema: "shop", Table: "t"}])
		}
		return nil
	})
}

func TestBudgetEndsAnyMistake(t *testing.T) {
	var recurse, backtrack func(p *parser) bool
	recurse = func(p *parser) bool { return !p.done() && recurse(p) }
	backtrack = func(p *parser) bool {
		rest := p.t[min(1, len(p.t)):]
		first, second := p.over(rest), p.over(rest)
		return !p.done() && (backtrack(&first) || backtrack(&second))
	}
	loop := func(p *parser) bool {
		for !p.done() {
		}
		return true
	}
	for name, c := range map[string]struct {
		rule   func(*parser) bool
		tokens int
	}{"loop": {loop, 10}, "backtracking": {backtrack, 100}, "recursion": {recurse, maxTokens - 1}} {
		list, _ := tokens(strings.Repeat("a ", c.tokens), 0, Server{})
		if p := newParser(list); p.budget.within(func() bool { return c.rule(&p) }) || !p.budget.exceeded {
			t.Errorf("%s stayed within the budget", name)
		}
	}
}

func TestLongStatements(t *testing.T) {
	list := func(n int, format string) string {
		items := make([]string, n)
		for i := range items {
			items[i] = strings.ReplaceAll(format, "#", fmt.Sprint(i))
		}
		return strings.Join(items, ",")
	}
	for sql, want := range map[string]State{
		"CREATE TABLE t (" + list(4096, "c# INT") + ")":                                            Known,
		"CREATE TABLE t (e ENUM(" + list(65535, "'#'") + "))":                                      Known,
		"CREATE TABLE t (a INT) PARTITION BY KEY (a) (" + list(8192, "PARTITION p#") + ")":         Known,
		"ALTER TABLE t " + list(50_000, "ADD IF NOT EXISTS c# INT"):                                Unknown,
		"ALTER TABLE t " + list(3000, "ADD KEY ((a))"):                                             Unknown,
		"ALTER TABLE t " + list(3000, "ADD UNIQUE (a)"):                                            Unknown,
		"ALTER TABLE t ADD c INT DEFAULT " + strings.Repeat("(", 9999) + strings.Repeat(")", 9999): Known,
	} {
		if changes := Apply(&Statement{Text: sql, Schema: "shop"}, Server{Version: 80400}, shop()); len(changes) != 1 || changes[0].State != want {
			t.Errorf("%.60s: got %.60s, want state %d", sql, brief(changes), want)
		}
	}
}
