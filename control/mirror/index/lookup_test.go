package index

import (
	"fmt"
	"strings"
	"testing"
)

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

// A repair updates the index between two batches of a lookup.
func TestLookupSeesTheWritesOfItsVisitor(t *testing.T) {
	table := open(t, nil).NewTopic(false).NewTable()
	must(t, table.Put(row("a", "old", 5)), table.Put(row("b", "old", 6)), table.Put(row("c", "old", 5)))
	var got []string
	must(t, table.Lookup(0, []Parent{5, 6}, func(last *Entry, referenced []byte, deleted bool) error {
		if deleted {
			got = append(got, string(referenced)+" deleted")
			return nil
		}
		got = append(got, fmt.Sprintf("%s=%s", last.Key, last.Value))
		must(t, table.Put(row("b", "new", 6)), table.Delete(0, []byte("c")))
		return nil
	}))
	if got, want := strings.Join(got, ", "), "a=old, b=new, c deleted"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
