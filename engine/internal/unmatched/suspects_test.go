package unmatched

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func (w *world) holdBack(_ context.Context, t *event.Table, mark string) error {
	w.history.Suspect(tablename.Name{Schema: t.Schema, Table: t.Name}, mark)
	return w.saveErr
}

// traced returns a table with the lineage of the world's history.
func (w *world) traced(name string, columns ...string) *event.Table {
	t := table(name, columns...)
	t.Lineage = w.history.Lineage(tablename.Name{Schema: t.Schema, Table: t.Name})
	return t
}

// file has the protections of a sink.
type file struct {
	rules  transform.Rules
	tables []string
}

func shopAnd(patterns ...string) file { return file{tables: append([]string{"shop.*"}, patterns...)} }

func (f file) holds(t *testing.T, table *event.Table) bool {
	t.Helper()
	p, err := transform.Compile(f.rules)
	if err != nil {
		t.Fatal(err)
	}
	return p.Hold(table, transform.NewExclusions(f.tables, nil)) != nil
}

// I16: a file that has moved to a database of another name must not publish what it excludes.
func TestExclusionInAnotherDatabase(t *testing.T) {
	tables := []*event.Table{table("shop.cards"), table("shop.audit_2026"), table("shop.user"), table("staging.cards")}
	for patterns, stopsAt := range map[string]string{
		"!staging.cards":            "shop.cards", // although it exists
		"!shp.Cards":                "shop.cards",
		"!staging.audit_*":          "shop.audit_2026",
		"!staging.cards shop.cards": "",
		"staging.* !staging.cards":  "",
		"!staging.*":                "",
		"!staging.notes":            "",
		"!mysql.user":               "",
	} {
		w := &world{tables: tables, denied: true}
		err := w.guard(t, transform.Rules{}, shopAnd(strings.Fields(patterns)...).tables...).Check(t.Context())
		if (err == nil) != (stopsAt == "") || err != nil && !strings.Contains(err.Error(), stopsAt+" has its name") {
			t.Errorf("%s: got %v, want a stop at %q", patterns, err, stopsAt)
		}
		if stop, ok := errors.AsType[*Stop](err); ok && !stop.Lasts(t.Context()) {
			t.Errorf("%s: the stop ends by itself", patterns)
		}
	}
}

func TestLaterSuspectIsHeldBack(t *testing.T) {
	rule := hide("shop.api_keys", "token")
	optional := rule
	optional.IfExists = true
	filter := transform.FilterRule{Table: "shop.cart", Where: "token == 'x'"}
	for name, c := range map[string]struct{ file, answered file }{
		"near miss":        {shopAnd("!shop.cards"), shopAnd("!shop.cards", "shop.carts")},
		"another database": {shopAnd("!staging.carts"), shopAnd()},
		"column rule":      {file{rules: columns(rule)}, file{rules: columns(optional)}},
		"its own rule":     {file{rules: columns(rule)}, file{rules: columns(rule, hide("shop.carts", "token"))}},
		"filter":           {file{rules: filters(filter)}, file{}},
	} {
		ctx, w := t.Context(), &world{history: schema.NewHistory(nil)}
		restart := func() *Guard { return w.guard(t, c.file.rules, c.file.tables...) }
		if err := restart().Check(ctx); err != nil {
			t.Fatal(err)
		}
		carts, notes := w.traced("shop.carts", "id", "token"), w.traced("shop.notes", "id")
		w.tables = []*event.Table{carts, notes}
		if err := restart().Admit(ctx, append(rowsOf(carts), rowsOf(notes)...)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if !c.file.holds(t, carts) || c.file.holds(t, notes) {
			t.Errorf("%s: carts must be held back, and notes must not", name)
		}
		if c.answered.holds(t, carts) {
			t.Errorf("%s: the answer does not release the table", name)
		}
	}
}

// I5: the rows from before a table got the rule's column stay published in a replay.
func TestMarkSparesEarlierRows(t *testing.T) {
	w, rule := &world{history: schema.NewHistory(nil)}, hide("shop.api_keys", "token")
	before, after := w.traced("shop.invites", "id"), w.traced("shop.invites", "id", "token")
	if err := w.guard(t, columns(rule)).Admit(t.Context(), append(rowsOf(before), rowsOf(after)...)); err != nil {
		t.Fatal(err)
	}
	for _, rules := range []transform.Rules{columns(rule), {Captured: []transform.ColumnRule{rule}}} {
		if f := (file{rules: rules}); f.holds(t, before) || !f.holds(t, after) {
			t.Errorf("%+v: only the rows with a token must be held back", rules)
		}
	}
}

func TestSuspectWaitsForItsMark(t *testing.T) {
	ctx, w := t.Context(), &world{history: schema.NewHistory(nil), saveErr: errors.New("disk full")}
	g, carts := w.guard(t, transform.Rules{}, "shop.*", "!shop.cards"), rowsOf(w.traced("shop.carts"))
	for range 2 {
		if g.Admit(ctx, carts) == nil {
			t.Error("rows pass although the mark is not saved")
		}
	}
	w.saveErr = nil
	if err := g.Admit(ctx, carts); err != nil {
		t.Error(err)
	}
	if g.Admit(ctx, rowsOf(table("shop.card"))) == nil {
		t.Error("rows pass although their lineage lacks the mark")
	}
}

func TestEditIsAFirstStart(t *testing.T) {
	w := &world{tables: []*event.Table{table("shop.carts")}}
	if err := w.guard(t, transform.Rules{}, "shop.*", "!shop.cards", "shop.carts").Check(t.Context()); err != nil {
		t.Fatal(err)
	}
	if w.guard(t, transform.Rules{}, "shop.*", "!shop.cards").Check(t.Context()) == nil {
		t.Error("a published table would be held back without a stop")
	}
}
