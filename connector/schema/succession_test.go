package schema

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// inherits reports whether a reader after from transactions knows a column as a copy of one of shop.t.
func (s *node) inherits(k *box, from int, column string) bool {
	table, column, _ := strings.Cut(column, ".")
	aliases := s.open(reload(s.t, k), from).opt.View.Lineage(tablename.Name{Schema: "shop", Table: table}).Aliases(column)
	return slices.Contains(aliases, event.Alias{Schema: "shop", Table: "t", Column: column})
}

// I16: the tables that appear with a new server inherit from those that vanish.
func TestSuccession(t *testing.T) {
	for name, c := range map[string]struct{ unread, unlogged, later, heirs, others string }{
		"rename":           {unlogged: "RENAME TABLE t TO u; CREATE TABLE v (n INT, x INT)", heirs: "u.n v.n", others: "old.n v.x"},
		"nothing vanishes": {unlogged: "CREATE TABLE u (n INT)", others: "u.n"},
		"logged drop":      {unread: "DROP TABLE t", unlogged: "CREATE TABLE u (n INT)", others: "u.n"},
		"renamed before":   {unread: "RENAME TABLE t TO u", unlogged: "RENAME TABLE u TO v", heirs: "v.n"},
		"renamed later":    {unlogged: "RENAME TABLE t TO u", later: "RENAME TABLE u TO v", heirs: "u.n v.n"},
		"altered later":    {unlogged: "RENAME TABLE t TO u", later: "ALTER TABLE u ADD x INT", heirs: "u.n"},
		"logged tables":    {unlogged: "RENAME TABLE t TO u", later: "CREATE TABLE v (n INT); RENAME TABLE old TO w", heirs: "u.n", others: "v.n w.n"},
	} {
		t.Run(name, func(t *testing.T) {
			eachPair(t, func(t *testing.T, a, b *node, k *box) {
				a.write(b, "CREATE TABLE old (n INT)")
				a.read(k, 2)
				a.write(b, strings.Split(c.unread, "; ")...)
				for statement := range strings.SplitSeq(c.unlogged, "; ") {
					b.unlogged(statement)
				}
				b.write(nil, strings.Split(c.later, "; ")...)
				b.read(k, 3)
				for column := range strings.FieldsSeq(c.heirs + " " + c.others) {
					if got := b.inherits(k, len(b.log), column); got != strings.Contains(c.heirs, column) {
						t.Errorf("%s inherits: %v", column, got)
					}
				}
			})
		})
	}
}

func TestSuccessionForAnEarlierReader(t *testing.T) {
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		a.write(b, row)
		a.read(k, 2)
		b.unlogged("RENAME TABLE t TO u")
		b.read(k, 3)
		if !b.inherits(k, 2, "u.n") {
			t.Error("u.n inherits nothing")
		}
	})
}

func TestSuccessionAfterForgottenDefinitions(t *testing.T) {
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		h := reload(t, k)
		h.SetTraced("rules", a.after(2))
		if err := h.Save(t.Context(), event.Position{}); err != nil {
			t.Fatal(err)
		}
		k.data = WithoutDefinitions(WithoutDefinitions(k.data))
		b.unlogged("RENAME TABLE t TO u")
		b.read(k, 2)
		if !b.inherits(k, 2, "u.n") || reload(t, k).servers.roster != nil {
			t.Errorf("saved as %s", k.data)
		}
	})
}
