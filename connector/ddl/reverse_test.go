package ddl

import (
	"reflect"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// reversals maps statements to the name of shop.t afterwards; "": irreversible.
var reversals = map[string]string{
	"ALTER TABLE t ADD c ENUM(0x41) FIRST, ADD UNIQUE (c), ALGORITHM=COPY":    "t",
	"ALTER TABLE t RENAME COLUMN a TO b, RENAME COLUMN b TO a, RENAME n":      "n",
	"ALTER TABLE t ADD FOREIGN KEY (a) REFERENCES u (x), ADD KEY f ((a + 1))": "t",
	"ALTER TABLE t PARTITION BY HASH (id)":                                    "t",
	"CREATE UNIQUE INDEX i ON t (a)":                                          "t",
	"DROP INDEX i ON t":                                                       "t",
	"CREATE TABLE n LIKE t":                                                   "t",
	"RENAME TABLE t TO old, u TO t":                                           "old",
	"ALTER TABLE t ADD COLUMN IF NOT EXISTS a INT":                            "",
	"ALTER TABLE t DROP COLUMN IF EXISTS a":                                   "",
	"ALTER TABLE t MODIFY IF EXISTS a INT":                                    "",
	"ALTER TABLE t RENAME COLUMN IF EXISTS z TO a":                            "",
	"ALTER TABLE t ADD PRIMARY KEY IF NOT EXISTS (id)":                        "",
	"ALTER TABLE t CHANGE a c INT":                                            "",
	"ALTER TABLE t ALTER a SET INVISIBLE":                                     "",
	"ALTER TABLE t ADD SYSTEM VERSIONING":                                     "",
	"ALTER TABLE t FROBNICATE":                                                "",
	"DROP INDEX `PRIMARY` ON t":                                               "",
	"CREATE OR REPLACE TABLE t (a INT)":                                       "",
	"DROP DATABASE shop":                                                      "",
}

func TestReverse(t *testing.T) {
	srv, name := Server{Version: 80033}, tablename.Name{Schema: "shop", Table: "t"}
	for sql, want := range reversals {
		st := &Statement{Text: sql, Schema: "shop"}
		after, undo := Reverse(st, srv, name)
		if (undo != nil) != (want != "") || undo != nil && after.Table != want {
			t.Errorf("%s: reversible %t, name %s; want %q", sql, undo != nil, after, want)
			continue
		}
		if undo == nil {
			continue
		}
		tables := shop()
		for _, c := range Apply(st, srv, tables) {
			tables[c.Name] = c.Table
		}
		if got := undo(tables[after]); !reflect.DeepEqual(got, shop()[name]) {
			t.Errorf("%s: undone to %+v", sql, got)
		}
	}
}

func FuzzReverse(f *testing.F) {
	for sql := range reversals {
		f.Add(sql)
	}
	keyed := func() world {
		w := shop()
		w[tablename.Name{Schema: "shop", Table: "t"}].Keys = &Keys{Unique: []UniqueKey{{Name: "i", Parts: []KeyPart{{Column: "a"}}}}}
		return w
	}
	f.Fuzz(func(t *testing.T, sql string) {
		st, srv, tables := &Statement{Text: sql, Schema: "shop"}, Server{Version: 80033}, keyed()
		AddedColumns(st, srv)
		_, undo := Unwind(st, srv, tablename.Name{Schema: "shop", Table: "t"}) // it includes Reverse
		for _, c := range Apply(st, srv, tables) {
			if c.Table != nil && undo != nil {
				c.Table.PromotedKey()
				undo(c.Table)
			}
		}
		if !reflect.DeepEqual(tables, keyed()) {
			t.Errorf("%s modified a shared definition", sql)
		}
	})
}
