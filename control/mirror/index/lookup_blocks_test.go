//go:build !race

package index

import (
	"fmt"
	"strings"
	"testing"
)

// With the race detector, Pebble turns off its optimization of ascending seeks at random.
func TestLookupReadsEachBlockOnce(t *testing.T) {
	const rows, parents, valueBytes = 20_000, 200, 400
	s := open(t, nil)
	table := s.NewTopic(false).NewTable()
	var wanted []Parent
	for i := range rows {
		parent := Unknown + 1 + Parent(i%parents)
		must(t, table.Put(row(fmt.Sprint(i), strings.Repeat("v", valueBytes), parent)))
		if i < parents && i%2 == 0 {
			wanted = append(wanted, parent)
		}
	}
	must(t, s.commit())
	blocksRead := func() int64 {
		cache := s.db.Metrics().BlockCache
		return cache.Hits + cache.Misses
	}
	before, visits := blocksRead(), 0
	must(t, table.Lookup(0, wanted, func(*Entry, []byte, bool) error {
		visits++
		return nil
	}))
	const blocks = rows * valueBytes / blockBytes
	if read := blocksRead() - before; visits != rows/2 || read == 0 || read > 2*blocks {
		t.Errorf("%d visits read %d blocks of about %d", visits, read, blocks)
	}
}
