package catalog

import (
	"reflect"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

var withForeignKeys = strings.ReplaceAll(`CREATE TABLE ~c~ (
  ~a~ int COMMENT '\n  CONSTRAINT ~x~ FOREIGN KEY (~a~) REFERENCES ~x~ (~id~) ON DELETE CASCADE',
  CONSTRAINT ~plain~ FOREIGN KEY (~a~) REFERENCES ~p~ (~id~) ON DELETE RESTRICT,
  CONSTRAINT ~two~ FOREIGN KEY (~A~, ~b~~)~) REFERENCES ~o.db~.~p~ (~x~, ~Y~) ON DELETE SET NULL ON UPDATE CASCADE,
  CONSTRAINT ~own~ FOREIGN KEY (~a~) REFERENCES ~c~ (~id~) ON DELETE CASCADE ON UPDATE NO ACTION
)`, "~", "`")

func TestParseForeignKeys(t *testing.T) {
	child := tablename.Name{Schema: "db", Table: "c"}
	want := []foreignkey.Key{
		{Child: child, Parent: tablename.Name{Schema: "o.db", Table: "p"}, Columns: []string{"a", "b`)"}, ParentColumns: []string{"x", "y"},
			OnDelete: foreignkey.SetNull, OnUpdate: foreignkey.Cascade},
		{Child: child, Parent: child, Columns: []string{"a"}, ParentColumns: []string{"id"}, OnDelete: foreignkey.Cascade},
	}
	if got := parseForeignKeys(tablename.Name(child), withForeignKeys, ddl.Server{}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func FuzzParseForeignKeys(f *testing.F) {
	f.Add(withForeignKeys)
	f.Fuzz(func(t *testing.T, statement string) {
		for _, key := range parseForeignKeys(tablename.Name{Schema: "db", Table: "c"}, statement, ddl.Server{}) {
			if len(key.Columns) != len(key.ParentColumns) || key.OnDelete+key.OnUpdate == "" {
				t.Errorf("%+v", key)
			}
		}
	})
}
