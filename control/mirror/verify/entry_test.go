package verify

import (
	"fmt"
	"testing"
)

func TestEntriesSurviveTheirGroup(t *testing.T) {
	entries := []entry{
		{key: keyDigest{1, 15: 2}, phase: phaseLater, index: 1 << 40, table: otherTable, partition: 300, producer: 1000,
			flags: flagSelected | flagOwn, keyBytes: 1<<63 + 1, keyNames: 1 << 31, snapshot: 2, sequence: 1 << 55, time: -1,
			columns: make(digests, 240), unmasked: digests("u"), label: []byte("label"), image: []byte("image"), computed: []byte("{}"), stored: []byte("key")},
		{phase: phaseRow, table: 70000, partition: -1, label: []byte("row")},
	}
	var g keyGroup
	var record []byte
	for round := range 2 {
		g.reset(keyDigest{})
		var decoded []*entry
		for i := range 2 * len(g.reusable) {
			record = entries[(round+i)%2].append(record[:0])
			decoded = append(decoded, g.decode(record))
		}
		for i, got := range decoded {
			if want := entries[(round+i)%2]; fmt.Sprint(*got) != fmt.Sprint(want) {
				t.Errorf("entry %d: got %v, want %v", i, *got, want)
			}
		}
	}
}
