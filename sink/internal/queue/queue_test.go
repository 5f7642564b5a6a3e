package queue

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestQueueMatchesASlice(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var q Queue[int]
	var want []int
	for step := 1; step < 20_000; step++ {
		var removed []int
		switch action := random.IntN(100); {
		case action == 0:
			q.Clear()
			want = nil
		case action < 5:
			removed = q.Take(nil, random.IntN(len(want)+1))
		case action < 70 || len(want) == 0:
			q.Push(step)
			want = append(want, step)
		case action < 95:
			removed = []int{q.Pop()}
		default:
			q.PopBack()
			want = want[:len(want)-1]
		}
		parts := q.Front(q.Len())
		if got := slices.Concat(removed, parts[0], parts[1]); !slices.Equal(got, want) {
			t.Fatalf("step %d: got %v, want %v", step, got, want)
		}
		want = want[len(removed):]
		for i := q.Len(); i < len(q.items); i++ {
			if q.At(i) != 0 {
				t.Fatalf("step %d: the buffer retains the removed item %d", step, q.At(i))
			}
		}
	}
}
