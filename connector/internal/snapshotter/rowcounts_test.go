package snapshotter

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A consumer ends with the table's rows, however changes to identical rows
// interleave with the scan.
func TestKeylessCountsMatchTheTable(t *testing.T) {
	table, all := stock(t), []byte{3}
	for seed := range uint64(2000) {
		rng := rand.New(rand.NewPCG(seed, 1))
		tables := keylessTables{counts: map[tablename.Name]*rowCounts{}, initial: "1"}
		var source, consumer [4]int // copies by value
		write := func() {
			for range rng.IntN(4) {
				v, op, images, delta := rng.Uint32N(4), event.Insert, event.Images{After: all}, 1
				if source[v] > 0 && rng.IntN(3) > 0 {
					op, images, delta = event.Delete, event.Images{Before: all}, -1
				}
				source[v], consumer[v] = source[v]+delta, max(0, consumer[v]+delta)
				tables.observeRows(rowEvent(table, op, images, image(v, v)), false)
			}
		}
		for v := range source {
			source[v] = rng.IntN(8)
		}
		write()
		counts := tables.begin(shop("stock"), "1")
		var view []int
		for v, n := range source {
			view = append(view, slices.Repeat([]int{v}, n)...)
		}
		for counts.phase = firstPass; ; counts.phase = secondPass {
			rng.Shuffle(len(view), func(i, j int) { view[i], view[j] = view[j], view[i] })
			for rows := range slices.Chunk(view, 3) {
				_, undo, _ := counts.filter(chunkOf(table, rows...))
				undo()
				write()
				kept, _, err := counts.filter(chunkOf(table, rows...))
				if err != nil {
					t.Fatal(err)
				}
				for _, v := range idsOf(kept.Raw) {
					consumer[v]++
				}
			}
			if !counts.needsSecondPass() {
				break
			}
		}
		if source != consumer {
			t.Fatalf("seed %d: the table has %v copies, the consumer %v", seed, source, consumer)
		}
	}
}

// I9: beyond the bound, changes are counted as missed and no row is withheld.
func TestKeylessCountsAreBounded(t *testing.T) {
	tables := keylessTables{counts: map[tablename.Name]*rowCounts{}, tracked: maxTrackedRows - 1}
	counts := tables.begin(shop("stock"), "1")
	counts.phase = firstPass
	tables.observeRows(rowEvent(stock(t), event.Delete, event.Images{Before: []byte{3}}, image(1, 1), image(2, 2)), false)
	if kept, _, err := counts.filter(chunkOf(stock(t), 1, 2)); err != nil || !slices.Equal(idsOf(kept.Raw), []int{2}) || counts.missed != 1 {
		t.Errorf("kept %v and missed %d: %v", kept, counts.missed, err)
	}
}
