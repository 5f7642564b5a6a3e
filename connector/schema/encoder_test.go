package schema

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// I5, I6: Each save has all changes since the one before.
func TestEverySaveIsComplete(t *testing.T) {
	k, random := &box{}, rand.New(rand.NewPCG(1, 1))
	h := begun(k, 100, 100)
	v := h.View(positionAt(100), ViewOptions{Source: &present{}, Server: srv})
	for step := range uint64(400) {
		at := positionAt(200 + 100*step)
		n, other := tablename.Name{Schema: "shop", Table: fmt.Sprint("t", random.IntN(20))}, fmt.Sprint("t", random.IntN(20))
		statements := []string{
			"CREATE TABLE %s (a INT)", "CREATE TABLE %s LIKE " + other, "RENAME TABLE %s TO " + other, "DROP TABLE %s",
			"ALTER TABLE %s ADD " + other + " INT", "ALTER TABLE %s FROBNICATE",
		}
		switch state, def := v.def(n); random.IntN(12) {
		case 0:
			h.Forget(n)
		case 1:
			v.remember(n, integer("found"), ddl.Known, &at)
		case 2:
			if state == ddl.Known {
				v.amend(n, def, integer("amended"))
			}
		case 3:
			k.cursors, h.saver.added = []event.Position{h.defs.read}, compactAfter
		case 4:
			h.defs.inherit(n, &inherited{Digest: other, Def: def})
		default:
			if err := v.Changed(said(at.Offset, fmt.Sprintf(statements[random.IntN(len(statements))], n.Table))); err != nil {
				t.Fatal(err)
			}
		}
		if err := h.Save(t.Context(), positionAt(at.Offset+50)); err != nil {
			t.Fatal(err)
		}
		content := func(h *History) []any {
			return []any{h.defs.base, h.defs.lists, len(h.defs.earlier), h.lineage.saved(), nameless{&View{h: h}}.Names("shop")}
		}
		if !reflect.DeepEqual(content(reload(t, k)), content(h)) {
			t.Fatalf("step %d saved an outdated history:\n%s", step, k.data)
		}
		inUse := map[*ddl.Table]bool{}
		for def := range h.defs.all {
			inUse[def] = true
		}
		if saved := len(h.defs.encoder.shared.refs); saved != len(inUse) {
			t.Fatalf("step %d saved %d definitions, but %d are in use", step, saved, len(inUse))
		}
	}
}

type discardingBox struct{ box }

func (*discardingBox) Save(context.Context, []byte) error { return nil }

func TestStatementsDoNotGrowWithTheTables(t *testing.T) {
	allocated := func(databases int) uint64 {
		base, def := map[tablename.Name]*ddl.Table{}, integer("a")
		for i := range databases * 50 {
			schema := fmt.Sprint("tenant", i/50)
			base[tablename.Name{Schema: schema}], base[tablename.Name{Schema: schema, Table: fmt.Sprint("t", i%50)}] = &ddl.Table{}, def
		}
		h := NewHistory(&discardingBox{})
		h.ReuseSavedData()
		h.begin(srv, positionAt(100), positionAt(100), base)
		v, at := h.View(positionAt(100), ViewOptions{Source: &present{}, Server: srv}), uint64(100)
		var before, after runtime.MemStats
		for i := range 30 {
			if i == 1 { // the first save encodes everything
				runtime.ReadMemStats(&before)
			}
			for _, text := range []string{"ALTER TABLE tenant%d.t7 ADD c INT", "CREATE TABLE tenant%d.copy LIKE tenant29.t1", "DROP DATABASE tenant%d"} {
				at += 100
				if err := v.Changed(said(at, fmt.Sprintf(text, i))); err != nil {
					t.Fatal(err)
				}
				if err := h.Save(t.Context(), positionAt(at+50)); err != nil {
					t.Fatal(err)
				}
			}
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if small, large := allocated(30), allocated(300); large > 2*small {
		t.Errorf("the statements allocate %d bytes, and %d with ten times the tables", small, large)
	}
}
