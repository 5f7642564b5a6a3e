package replay

import (
	"math/rand/v2"
	"testing"

	"github.com/binlogmq/binlogmq/event"
)

func TestBarrierStopsAllReadersAtOneTransaction(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 1))
		var log []*event.Event
		var ends []int64
		ord := int64(0)
		for range 12 {
			log = append(log, &event.Event{Kind: event.Begin})
			for range rng.IntN(4) {
				rows := 1 + rng.IntN(3)
				log = append(log, &event.Event{Kind: event.Rows, Ordinal: ord + 1, Rows: uint32(rows)})
				ord += int64(rows)
			}
			ord++
			log = append(log, &event.Event{Kind: event.End, Ordinal: ord})
			ends = append(ends, ord)
		}
		type reader struct {
			at    int
			last  int64
			ended bool
		}
		g := &barrier{limit: -1}
		readers := make([]reader, 3)
		step := func(r *reader) {
			if r.ended || r.at == len(log) {
				return
			}
			n := min(len(log)-r.at, 1+rng.IntN(6))
			open, ended := g.pass(log[r.at:r.at+n], &r.last)
			r.at, r.ended = r.at+len(open), ended
		}
		closeAt := rng.IntN(20)
		for range closeAt {
			step(&readers[rng.IntN(3)])
		}
		least := int64(0)
		if rng.IntN(3) == 0 {
			least = ends[rng.IntN(6)]
		}
		limit := g.close(least)
		if g.close(1<<40) != limit {
			t.Fatal("the limit moves")
		}
		for range 400 {
			step(&readers[rng.IntN(3)])
		}
		want := int64(0)
		for _, e := range ends {
			if want == 0 && e >= limit {
				want = e
			}
		}
		if limit == 0 {
			want = 0
		}
		for i := range readers {
			if r := &readers[i]; r.last != want {
				t.Fatalf("seed %d: reader %d ends at %d, limit %d, want %d", seed, i, r.last, limit, want)
			}
		}
	}
}
