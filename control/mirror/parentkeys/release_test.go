package parentkeys

import (
	"fmt"
	"maps"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func TestFamiliesShareNoChildren(t *testing.T) {
	w := newWorld(t)
	w.graph = foreignkey.NewGraph([]*foreignkey.Key{
		reference("b", "a"), reference("joint", "b"), reference("joint", "y"), reference("y", "x"),
		reference("alone", "other"), reference("alone", "global"), reference("b", "global"),
	})
	w.read("a", "1")
	w.read("other", "2")
	w.read("x", "3")
	if got, want := fmt.Sprint(w.keys.Begin("k", Children).Families()), "[[db.b db.joint db.y] [db.alone]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRepairedFamilyDoesNotWaitForTheOthers(t *testing.T) {
	w := newWorld(t)
	w.read("a", "1")
	w.read("x", "2")
	b := w.keys.Begin("k", Children)
	w.keys.Release("k", b, b.Families()[0])
	waiting := map[tablename.Name]bool{table("y"): true}
	if !maps.Equal(w.records, waiting) {
		t.Errorf("the records are %v, want %v", w.records, waiting)
	}
	w.read("a", "3")
	w.keys.Abandon("k", b)
	w.expect("b:deleted:3", "y")
}
