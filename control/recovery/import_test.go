package recovery_test

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
)

// Abandoned cursors do not prevent an import, but that of a configured sink on another server does.
func TestImportIgnoresAbandonedCursors(t *testing.T) {
	f := newFixture(t, "")
	for client, server := range map[string]string{"sink-a": "B", "sink-removed": "B", "1": "B", "2": "A"} {
		f.save(client, event.Cursor{Position: at(t, server, ""), Ordinal: 7})
	}
	added := []recovery.ImportedPosition{{ID: meta.Identity{Destination: "shop", Client: "3"}, At: at(t, "B", "")}}
	begin := func() (*recovery.PositionImport, error) {
		return recovery.Edit(f.load(), f.executor().Settings(), new(recovery.Facts)).ImportPositions(added)
	}
	plan, err := begin()
	must(t, err)
	w, err := f.executor().CountImport(t.Context(), f, plan)
	must(t, err)
	if len(plan.Ignored) != 2 || len(w.Cursors) != 1 || w.Cursors[0].Record.Cursor.Ordinal != 7 {
		t.Errorf("ignored %q, and planned %+v", plan.Ignored, w.Cursors)
	}

	f.save("sink-b", event.Cursor{Position: at(t, "A", ""), Ordinal: 7})
	if _, err := begin(); err == nil || !strings.Contains(err.Error(), "sink-b") {
		t.Errorf("got %v, want a refusal that names sink-b", err)
	}
}
