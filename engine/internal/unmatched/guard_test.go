package unmatched

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// world is a source that captures the database shop, and the saved state.
type world struct {
	factory.Source
	tables  []*event.Table
	denied  bool // the server does not say whether a table exists
	err     error
	lookups int
	matched []string
	history *schema.History // of the tables from traced
	saveErr error
}

func (w *world) Has(id string) bool                   { return slices.Contains(w.matched, id) }
func (w *world) Add(_ context.Context, ids ...string) { w.matched = append(w.matched, ids...) }

func (w *world) Missing(_ context.Context, patterns []string) (map[string]bool, error) {
	w.lookups++
	absent := map[string]bool{}
	for _, pattern := range patterns {
		f, _ := tablefilter.New([]string{pattern})
		if !slices.ContainsFunc(w.tables, func(t *event.Table) bool { return f.Match(t.Schema, t.Name) }) {
			absent[pattern] = !w.denied
		}
	}
	return absent, w.err
}

func (w *world) Outlines(_ context.Context, _ []tablename.Ref, visit func(connector.Outline)) error {
	w.lookups++
	for _, t := range w.tables {
		visit(connector.Outline{Table: t})
	}
	return w.err
}

func (w *world) guard(t *testing.T, rules transform.Rules, tables ...string) *Guard {
	t.Helper()
	all, err := transform.Protections(rules, tables, tables, func(t *event.Table) bool { return t.Schema == "shop" })
	if err != nil {
		t.Fatal(err)
	}
	return New(all, w, w, w.holdBack)
}

func table(name string, columns ...string) *event.Table {
	t := new(event.Table)
	t.Schema, t.Name, _ = strings.Cut(name, ".")
	for _, c := range columns {
		t.Columns = append(t.Columns, event.Column{Name: c})
	}
	return t
}

func rowsOf(t *event.Table) []*event.Event { return []*event.Event{{Kind: event.Rows, Table: t}} }

func hide(table string, columns ...string) transform.ColumnRule {
	return transform.ColumnRule{Table: table, Exclude: columns}
}

func columns(rules ...transform.ColumnRule) transform.Rules { return transform.Rules{Columns: rules} }
func filters(rules ...transform.FilterRule) transform.Rules { return transform.Rules{Filters: rules} }

type renamedFrom string

func (renamedFrom) Origin(event.OriginSearch) (tablename.Name, bool) { return tablename.Name{}, false }

func (r renamedFrom) Aliases(column string) []event.Alias {
	return []event.Alias{{Schema: "shop", Table: string(r), Column: column}}
}

func TestWhatStops(t *testing.T) {
	renamed := table("shop.people", "id", "ssn")
	renamed.Lineage = renamedFrom("persons")
	tables := []*event.Table{table("shop.staff", "id", "ssn"), table("shop.users", "id", "ssn", "email"), table("shop.orders", "id", "tenant"), renamed, table("hr.pay", "amount")}
	const (
		users  = "shop.users has a similar name"
		orders = "shop.orders has a similar name"
		email  = "shop.users has no such rule"
	)
	for name, c := range map[string]struct {
		rules  transform.Rules
		tables []string
		denied bool
		want   string
	}{
		"the name counts before the columns": {rules: columns(hide("shop.user", "ssn")), want: users},
		"two typos":                          {rules: columns(hide("shop.user", "snn")), want: users},
		"columns":                            {rules: columns(hide("shop.customers", "SSN", "email")), want: email},
		"a column pattern":                   {rules: columns(hide("shop.customers", "e*l")), want: email},
		"a table pattern":                    {rules: columns(hide("shop.customer_*", "email")), want: email},
		"a rule for other columns":           {rules: columns(hide("shop.users", "ssn"), hide("shop.user", "email")), want: users},
		"only some columns":                  {rules: columns(hide("shop.customers", "email", "phone"))},
		"ahead of a migration":               {rules: columns(hide("shop.cards", "pan"))},
		"a protected table":                  {rules: columns(hide("shop.users", "email"), hide("shop.user", "email"))},
		"protected by include":               {rules: columns(transform.ColumnRule{Table: "shop.users", Include: []string{"id"}}, hide("shop.user", "email"))},
		"protected by the destination":       {rules: transform.Rules{Columns: []transform.ColumnRule{hide("shop.user", "email")}, Captured: []transform.ColumnRule{hide("shop.users", "email")}}},
		"a released table":                   {rules: columns(transform.ColumnRule{Table: "shop.users", NoInherit: true}, hide("shop.user", "email"))},
		"if_exists":                          {rules: columns(transform.ColumnRule{Table: "shop.user", Exclude: []string{"ssn"}, IfExists: true})},
		"a renamed table":                    {rules: columns(hide("shop.persons", "ssn"))},
		"an unpublished near miss":           {rules: columns(hide("hr.pays", "amount"))},
		"the rule's table is unpublished":    {rules: columns(hide("hr.pay", "email"))},
		"its table may be invisible":         {rules: columns(hide("shop.customers", "email")), denied: true},
		"invisible and not captured":         {rules: columns(hide("prod.users", "email")), denied: true, want: email},
		"invisible, but a near miss":         {rules: columns(hide("shop.user", "email")), denied: true, want: users},

		"where":              {rules: filters(transform.FilterRule{Table: "shop.order", Where: "tenant == 1"}), want: orders},
		"where, by columns":  {rules: filters(transform.FilterRule{Table: "shop.sales", Where: "tenant == 1 && tenant < 5"}), want: "shop.orders has no such rule for its columns tenant;"},
		"where, if_exists":   {rules: filters(transform.FilterRule{Table: "shop.order", Where: "tenant == 1", IfExists: true})},
		"where, no columns":  {rules: filters(transform.FilterRule{Table: "shop.sales", Where: "false"})},
		"a filtered table":   {rules: filters(transform.FilterRule{Table: "shop.orders", Where: "tenant == 1"}, transform.FilterRule{Table: "shop.sales", Where: "tenant == 1"})},
		"skip hides no rows": {rules: filters(transform.FilterRule{Table: "shop.order", Skip: []string{"delete"}})},

		"exclusion":               {tables: []string{"shop.*", "!shop.order"}, want: orders},
		"exclusion, accepted":     {tables: []string{"shop.*", "!shop.order", "shop.orders"}},
		"exclusion, unknown":      {tables: []string{"shop.*", "!shop.order"}, denied: true},
		"exclusion, wildcard":     {tables: []string{"shop.*", "!shop.order?_*"}},
		"exclusion, any database": {tables: []string{"shop.*", "!*.order"}, want: orders},
		"exclusion, not a miss":   {tables: []string{"shop.*", "!shop.cards"}},
	} {
		w := &world{tables: tables, denied: c.denied}
		err := w.guard(t, c.rules, c.tables...).Check(t.Context())
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestStopEndsWithTheRulesTable(t *testing.T) {
	ctx, rules, users := t.Context(), columns(hide("shop.user", "ssn")), table("shop.users", "ssn")
	w := &world{tables: []*event.Table{users}}
	g := w.guard(t, rules)
	stop, ok := errors.AsType[*Stop](g.Admit(ctx, rowsOf(users)))
	if !ok || !stop.Lasts(ctx) || g.Admit(ctx, rowsOf(users)) == nil {
		t.Fatalf("a near miss passes: %v", stop)
	}
	w.tables = []*event.Table{table("shop.user", "ssn")}
	if stop.Lasts(ctx) || g.Admit(ctx, rowsOf(users)) != nil {
		t.Error("the stop outlasts the creation of the table")
	}
	w.tables = []*event.Table{users}
	if w.guard(t, rules) != nil {
		t.Error("a rule whose table was dropped still costs lookups")
	}
	if w.guard(t, columns(hide("shop.user", "ssn", "email"))).Check(ctx) == nil {
		t.Error("a changed rule counts as old")
	}
}

func TestUnrelatedTablesCostNoLookup(t *testing.T) {
	w := new(world)
	g := w.guard(t, columns(hide("shop.user", "ssn")))
	for range 3 {
		if err := g.Admit(t.Context(), rowsOf(table("shop.orders", "id"))); err != nil || w.lookups != 2 {
			t.Fatalf("got %v after %d lookups", err, w.lookups)
		}
	}
}

func TestFailedLookupIsNoAnswer(t *testing.T) {
	ctx, users := t.Context(), table("shop.users", "ssn")
	w := &world{tables: []*event.Table{table("shop.user", "ssn"), users}, err: errors.New("down")}
	g := w.guard(t, columns(hide("shop.user", "ssn")))
	stop, ok := errors.AsType[*Stop](g.Admit(ctx, rowsOf(users)))
	if !ok || stop.Lasts(ctx) || len(w.matched) > 0 {
		t.Fatalf("got %v, and matched %v", stop, w.matched)
	}
	w.err = nil
	if err := g.Admit(ctx, rowsOf(users)); err != nil {
		t.Error(err)
	}
}

func TestStatementsProveATable(t *testing.T) {
	for want, changes := range map[bool][]event.Change{
		true:  {{Action: event.ActionCreate, Name: "card"}, {Action: event.ActionRename, Name: "x", Old: tablename.Name{Schema: "shop", Table: "card"}}},
		false: {{Action: event.ActionDrop, Name: "card"}, {Action: event.ActionCreate, Name: "cards"}},
	} {
		for _, c := range changes {
			c.Object, c.Schema = event.ObjectTable, "shop"
			w := new(world)
			w.guard(t, transform.Rules{}, "!shop.card").NoteStatements(t.Context(), []*event.Event{{Kind: event.DDL, Stmt: &event.Statement{Changes: []event.Change{c}}}})
			if got := len(w.matched) > 0; got != want {
				t.Errorf("%+v: matched is %t", c, got)
			}
		}
	}
}

func TestStopListsEveryTableThatExclusionsSuspect(t *testing.T) {
	w := &world{tables: []*event.Table{table("shop.cards", "id"), table("shop.orders", "id"), table("shop.tokens", "id")}}
	err := w.guard(t, transform.Rules{}, "shop.*", "!other.cards", "!*.token").Check(t.Context())
	stop, ok := errors.AsType[*Stop](err)
	if !ok {
		t.Fatalf("got %v, want a stop", err)
	}
	all := stop.OfExclusions()
	if len(all) != 2 || all[0].Error() != stop.Error() || !strings.Contains(all[1].Error(), `append "shop.tokens"`) {
		t.Errorf("got %q", all)
	}
}
