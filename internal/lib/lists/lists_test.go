package lists

import (
	"slices"
	"testing"
)

func TestEdits(t *testing.T) {
	list := AppendNew([]int{1, 2, 1}, 2, 3, 3)
	if !slices.Equal(list, []int{1, 2, 1, 3}) {
		t.Fatalf("AppendNew: %v", list)
	}
	if got := Without(list, 1, 3); !slices.Equal(got, []int{2}) || !slices.Equal(list, []int{1, 2, 1, 3}) {
		t.Errorf("Without returned %v, and left %v", got, list)
	}
	if got := Delete(list, 1); !slices.Equal(got, []int{2, 3}) {
		t.Errorf("Delete: %v", got)
	}
}

func TestSearches(t *testing.T) {
	list := []string{"a", "b", "b"}
	for name, holds := range map[string]bool{
		"Find returns the first element": Find(list, func(s string) bool { return s == "b" }) == &list[1],
		"Find without a match":           Find(list, func(string) bool { return false }) == nil,
		"ContainsAll":                    ContainsAll(list, []string{"b", "a"}) && !ContainsAll(list, []string{"a", "c"}),
		"ContainsAll of nothing":         ContainsAll(list, nil),
		"Overlap":                        Overlap(list, []string{"c", "b"}) && !Overlap(list, []string{"c"}),
		"ContainsFold":                   ContainsFold(list, "A") && !ContainsFold(list, "c"),
	} {
		if !holds {
			t.Error(name)
		}
	}
}
