package parentkeys

import (
	"maps"
	"strconv"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func TestParkedKeysOutlastLaterBatchesAndRestarts(t *testing.T) {
	for _, release := range []func(*world){func(w *world) { w.keys.Resume("k") }, (*world).restart} {
		w := newWorld(t)
		for i := range 2 * maxWaitingBytes / batchOverhead {
			w.read("a", strconv.Itoa(i%2))
			w.read("x", "9")
			w.keys.Park("k", w.keys.Begin("k", Children), w.graph.Subtree(table("b")))
		}
		w.read("b", "5")
		w.keys.Finish("k", w.keys.Begin("k", Children))
		if want := map[tablename.Name]bool{table("b"): true, table("c"): true}; !maps.Equal(w.records, want) {
			t.Errorf("the records are %v, want %v", w.records, want)
		}
		w.save()
		release(w)
		w.expect("b:deleted:0 b:deleted:1", "")
	}
}
