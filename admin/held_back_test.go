package admin

import (
	"slices"
	"testing"
)

func TestGroupHeldBack(t *testing.T) {
	var got []string
	for _, d := range GroupHeldBack([]Drift{
		{Table: "a", Original: "cards", Detail: "copy"},
		{Table: "t", Detail: "cascade"},
		{Table: "b", Original: "cards", Detail: "copy", HasRows: true},
		{Table: "c", Original: "cards", Detail: "lost", HasRows: true, Dropped: true},
		{Table: "d", Original: "users", Detail: "copy"},
	}) {
		got = append(got, d.Table+": "+d.Detail)
	}
	if want := []string{"b: copy; likewise a", "t: cascade", "c: lost", "d: copy"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
