package catalog

import (
	"fmt"
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func TestOnlyCapturedTablesExhaustTheDefinitionLimit(t *testing.T) {
	for pattern, want := range map[string]errcode.Code{"shop.t1": "", "shop.*": errcode.SchemaHistoryTooLarge} {
		captured, err := tablefilter.New([]string{pattern})
		set := &definitionSet{all: map[tablename.Name]*ddl.Table{}, captured: captured}
		columns := make([]ddl.Column, 4000)
		for i := 0; i < 80 && err == nil; i++ {
			err = set.add(tablename.Name{Schema: "shop", Table: fmt.Sprint("t", i)}, &ddl.Table{Columns: columns[i:]})
		}
		if errcode.Of(err) != want || len(set.all[tablename.Name{Schema: "shop", Table: "t1"}].Columns) == 0 {
			t.Errorf("%s: got %v, want %q and the definition of t1", pattern, err, want)
		}
	}
}
