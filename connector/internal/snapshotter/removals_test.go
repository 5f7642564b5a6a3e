package snapshotter

import (
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/removal"
)

type secondIsRewritten struct{ removal.Guard }

func (secondIsRewritten) Rewritten(row int) bool { return row == 1 }

func TestRewrittenKeysLeaveWithTheirPlaceholders(t *testing.T) {
	table := &event.Table{Key: []int{0}, Columns: []event.Column{{Name: "id", Type: event.TypeLong}, {Name: "v", Type: event.TypeLong}}}
	if err := table.Compile(); err != nil {
		t.Fatal(err)
	}
	w := &keyWatch{chunk: chunkOf(table, 1, 2, 3), guard: secondIsRewritten{}}
	chunk, kept, err := w.dropRewritten([]event.StoredKey{{Partition: 1}, {Partition: 2}, {Partition: 3}})
	if err != nil || !slices.Equal(idsOf(chunk.Raw), []int{1, 3}) || len(kept) != 2 || kept[1].Partition != 3 {
		t.Errorf("got the rows %v and the tombstones %v: %v", idsOf(chunk.Raw), kept, err)
	}
}
