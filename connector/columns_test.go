package connector

import (
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/event"
)

// withoutColumn removes one column of every table.
type withoutColumn struct {
	ColumnSelector
	index int
}

func (withoutColumn) Covers(*event.Table) bool { return true }

func (w withoutColumn) Removed(t *event.Table, _ int) ([]bool, error) {
	removed := make([]bool, len(t.Columns))
	removed[w.index] = true
	return removed, nil
}

// narrowing returns a function that removes a column from a copy of source.
func narrowing(t testing.TB, source *event.Event, index int) func() *event.Event {
	opt := Options{Columns: withoutColumn{index: index}}
	r, e := &reader{c: &Connector{opt: opt, defs: &definitions{opt: &opt}}}, new(event.Event)
	var raw []byte
	return func() *event.Event {
		raw = append(raw[:0], source.Raw...)
		*e = *source
		e.Raw = raw
		if err := r.narrow(e); err != nil {
			t.Fatal(err)
		}
		return e
	}
}

func TestNarrowingKeepsOtherValues(t *testing.T) {
	source := codectest.Bench(t)
	for removed := 1; removed < len(source.Table.Columns); removed++ {
		var whole, narrowed event.Scanner
		whole.Reset(source)
		narrowed.Reset(narrowing(t, source, removed)())
		for whole.Next() {
			want := slices.Delete(slices.Clone(whole.Row().After), removed, removed+1)
			if !narrowed.Next() || !slices.EqualFunc(narrowed.Row().After, want, func(a, b event.Value) bool { return a.Equal(b) }) {
				t.Fatalf("without column %d, row %d differs: %v", removed, whole.Row().Index, narrowed.Err())
			}
		}
	}
}

func BenchmarkNarrowing(b *testing.B) {
	source := codectest.Bench(b)
	narrow := narrowing(b, source, 3)
	b.ReportAllocs()
	for b.Loop() {
		narrow()
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N)/float64(source.Rows), "ns/row")
}
