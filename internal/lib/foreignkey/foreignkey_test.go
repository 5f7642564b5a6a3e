package foreignkey

import (
	"reflect"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func TestEffects(t *testing.T) {
	a, b, c := tablename.Name{Schema: "db", Table: "a"}, tablename.Name{Schema: "db", Table: "b"}, tablename.Name{Schema: "db", Table: "c"}
	g := NewGraph([]*Key{
		{b, a, []string{"x", "y"}, []string{"id", "n"}, "", Cascade},
		{c, b, []string{"z"}, []string{"x"}, Cascade, SetNull},
		{a, a, []string{"boss"}, []string{"id"}, Cascade, ""},
	})
	for column, want := range map[string][]Effect{
		"":      {{a, nil}},
		"id":    {{b, []string{"x"}}, {c, nil}},
		"n":     {{b, []string{"y"}}},
		"other": nil,
	} {
		if got := g.Effects(a, column); !reflect.DeepEqual(got, want) {
			t.Errorf("column %q: got %v, want %v", column, got, want)
		}
	}
}

func FuzzTuple(f *testing.F) {
	f.Add(string(Unknown), "")
	f.Fuzz(func(t *testing.T, a, b string) {
		Tuple(a).Values() // must not panic
		if got := NewTuple([]string{a, b}).Values(); !slices.Equal(got, []string{a, b}) {
			t.Errorf("got %q", got)
		}
	})
}
