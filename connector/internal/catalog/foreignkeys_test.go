package catalog

import (
	"reflect"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
)

var withForeignKeys = strings.ReplaceAll(`CREATE TABLE ~c~ (
  ~a~ int COMMENT '\n  CONSTRAINT ~x~ FOREIGN KEY (~a~) REFERENCES ~x~ (~id~) ON DELETE CASCADE',
  CONSTRAINT ~plain~ FOREIGN KEY (~a~) REFERENCES ~p~ (~id~) ON DELETE RESTRICT,
  CONSTRAINT ~two~ FOREIGN KEY (~A~, ~b~~)~) REFERENCES ~o.db~.~p~ (~x~, ~Y~) ON DELETE SET NULL ON UPDATE CASCADE,
  CONSTRAINT ~own~ FOREIGN KEY (~a~) REFERENCES ~c~ (~id~) ON DELETE CASCADE ON UPDATE NO ACTION
)`, "~", "`")

func TestParseForeignKeys(t *testing.T) {
	child := ddl.Name{Schema: "db", Table: "c"}
	want := []ForeignKey{
		{child, ddl.Name{Schema: "o.db", Table: "p"}, []string{"a", "b`)"}, []string{"x", "y"}, SetNull, Cascade},
		{child, child, []string{"a"}, []string{"id"}, Cascade, ""},
	}
	if got := parseForeignKeys(child, withForeignKeys, ddl.Server{}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func FuzzParseForeignKeys(f *testing.F) {
	f.Add(withForeignKeys)
	f.Fuzz(func(t *testing.T, statement string) {
		for _, key := range parseForeignKeys(ddl.Name{Schema: "db", Table: "c"}, statement, ddl.Server{}) {
			if len(key.Columns) != len(key.ParentColumns) || key.OnDelete+key.OnUpdate == "" {
				t.Errorf("%+v", key)
			}
		}
	})
}
