package schema

import (
	"fmt"
	"testing"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func aliasesOf(l event.Lineage, column string) (names string) {
	for _, a := range l.Aliases(column) {
		names += a.Table + "." + a.Column + " "
	}
	return names
}

// I16: lineage cannot be looked up again, so nothing that drops definitions may drop it.
func TestLineageOutlivesDefinitions(t *testing.T) {
	k := &box{cursors: []event.Position{positionAt(900)}}
	h := begun(k, 100, 100)
	v := h.View(positionAt(100), ViewOptions{Source: &present{}, Server: srv})
	_ = v.Changed(said(200, "CREATE TABLE w LIKE t"))
	_ = v.Changed(said(300, "ALTER TABLE w CHANGE a z INT"))
	h.saver.added = compactAfter
	if err := h.Save(t.Context(), positionAt(900)); err != nil {
		t.Fatal(err)
	}
	imported, detached := NewHistory(nil), &box{data: k.data}
	if exported, err := imported.Adopt(k.data); err != nil || !exported {
		t.Fatal(exported, err)
	}
	large := reload(t, detached)
	large.Detach()
	large.Forget(shopT)
	if err := large.Save(t.Context(), positionAt(900)); err != nil {
		t.Fatal(err)
	}
	h.Forget(tablename.Name{})
	for name, h := range map[string]*History{
		"compacted": reload(t, k), "forgotten": h, "reduced": reload(t, &box{data: WithoutDefinitions(k.data)}), "imported": imported, "detached": reload(t, detached),
	} {
		if got := aliasesOf(h.Lineage(tablename.Name{Schema: "shop", Table: "w"}), "z"); got != "w.a t.a " {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestLaterNamesInABacklog(t *testing.T) {
	h := begun(nil, 100, 100)
	src := &present{log: []*binlog.Statement{said(200, "RENAME TABLE t TO w"), said(300, "CREATE TABLE t (a INT)")}}
	for range 2 {
		v := h.View(positionAt(100), ViewOptions{Source: src, Server: srv})
		if err := v.TraceLaterNames(positionAt(400)); err != nil {
			t.Fatal(err)
		}
		before := v.Lineage(shopT)
		for _, st := range src.log {
			_ = v.Changed(st)
		}
		if got := aliasesOf(before, "a") + "|" + aliasesOf(v.Lineage(shopT), "a"); got != "w.a |" || len(h.lineage.steps) != 2 || src.scans != 1 {
			t.Errorf("got %q from %d steps and %d scans", got, len(h.lineage.steps), src.scans)
		}
	}
}

func TestFullHistoryDropsUnusedLineage(t *testing.T) {
	for _, unprotected := range []bool{true, false} {
		h := begun(&smallBox{box{cursors: []event.Position{positionAt(900)}}}, 100, 100)
		v := h.View(positionAt(100), ViewOptions{Source: &present{}, Server: srv, Unprotected: unprotected})
		for i := range uint64(10) {
			_ = v.Changed(said(200+20*i, fmt.Sprintf("CREATE TABLE t%d LIKE t", i)))
		}
		if err := h.Save(t.Context(), positionAt(900)); (err == nil) != unprotected {
			t.Errorf("unprotected %t: %v", unprotected, err)
		}
	}
}
