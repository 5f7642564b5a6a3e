package binlog

import (
	"math/rand/v2"
	"testing"
)

// Tables exchange IDs, and IDs collide in the cache of recent table maps.
func TestRepeatedTableMapsEqualParsedOnes(t *testing.T) {
	newCache := func(reopened *int) *tableCache {
		count := func() error {
			*reopened++
			return nil
		}
		return &NewMachine(Options{Tables: oneColumn{}, Reopened: count, Match: func(string, string) bool { return true }}).tables
	}
	var got, want int
	cached, parsed := newCache(&got), newCache(&want)
	random, b := rand.New(rand.NewPCG(3, 4)), newBuilder()
	b.sum = false
	for step := range 2000 {
		if random.IntN(20) == 0 {
			cached.clear()
			parsed.clear()
		}
		id, name := random.Uint64N(4)*recentTables/2, string('a'+random.Int32N(3))
		clear(parsed.recent[:])
		for _, c := range []*tableCache{cached, parsed} {
			if err := c.tableMap(&Raw{Data: b.event(TypeTableMap, 0, tableMapBody(id, "shop", name))}, 4); err != nil {
				t.Fatal(err)
			}
		}
		if ref := cached.find(id); ref.table.Name != name || got != want {
			t.Fatalf("step %d: table %s after %d calls of Reopened, want %s after %d", step, ref.table.Name, got, name, want)
		}
	}
}
