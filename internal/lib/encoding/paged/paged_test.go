package paged

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestMapEncodesOnlyWhatChanged(t *testing.T) {
	calls := 0
	encode := func(dst []byte, previous, key string, value int) []byte {
		calls++
		return fmt.Appendf(dst, "%s<%s=%d ", previous, key, value)
	}
	var m Map[int]
	model, random := map[string]int{}, rand.New(rand.NewPCG(1, 1))
	for step := range 4000 {
		if key := fmt.Sprint(random.IntN(200)); step%2000 < 500 {
			m.Set(key, step)
			model[key] = step
		} else {
			m.Delete(key)
			delete(model, key)
		}
		var want []byte
		previous := ""
		for _, key := range slices.Sorted(maps.Keys(model)) {
			want, previous = encode(want, previous, key, model[key]), key
		}
		calls = 0
		if got := m.Append(nil, encode); !bytes.Equal(got, want) || m.Len() != len(model) || calls > 2*maxPageEntries {
			t.Fatalf("step %d: %d entries and %d calls yield\n%s\nwant\n%s", step, m.Len(), calls, got, want)
		}
	}
}
