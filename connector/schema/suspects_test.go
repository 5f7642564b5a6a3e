package schema

import (
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func TestSuspectsOutlastTheDefinitions(t *testing.T) {
	carts, h := tablename.Name{Schema: "shop", Table: "carts"}, NewHistory(nil)
	h.Suspect(carts, "mark")
	saved, err := h.encode(nil)
	if err != nil {
		t.Fatal(err)
	}
	loaded := NewHistory(nil)
	if err := loaded.decode(WithoutDefinitions(saved)); err != nil {
		t.Fatal(err)
	}
	marks := loaded.Lineage(carts).(tableLineage).SuspectedBy()
	if !slices.Equal(marks, []string{"mark"}) || !slices.Equal(loaded.Copies(), []tablename.Name{carts}) {
		t.Errorf("got the marks %q, and the tables %v", marks, loaded.Copies())
	}
}
