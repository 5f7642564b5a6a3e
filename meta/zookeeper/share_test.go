package zookeeper

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/meta/internal/placement"
)

// FuzzNodes: what anybody writes into our nodes is read or refused.
func FuzzNodes(f *testing.F) {
	f.Add([]byte(`{"node":"a","weight":1,"destinations":["shop"]}`))
	f.Add([]byte(`{"node":"a","epoch":7,"since":"2026-01-31T12:00:00Z"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		if m, _, err := parseMember(data); err == nil && (m.Name == "" || m.Weight < 0 || m.Weight > MaxWeight) {
			t.Errorf("%s: %+v", data, m)
		}
		if o := parseOwner(data); o.Node == "" {
			t.Errorf("%s: an owner without name", data)
		}
	})
}

// TestDifferentLists: processes with different lists of destinations read the same owners, and so reckon the same.
func TestDifferentLists(t *testing.T) {
	lists := [][]string{{"a", "b", "c", "d"}, {"c", "d"}, {"a", "b", "c", "d"}}
	var members []placement.Member
	for i, own := range lists {
		members = append(members, placement.NewMember(int64(i+1), fmt.Sprint("n", i+1), 1, own...))
	}
	owner := map[string]int64{"a": 3, "b": 3, "c": 1, "d": 2} // in ZooKeeper
	for i, own := range lists {
		read := map[string]int64{}
		for _, d := range allDestinations(members, own) {
			read[d] = owner[d]
		}
		if got := placement.Assign(members, read); !maps.Equal(got, owner) {
			t.Errorf("n%d: %v, want %v", i+1, got, owner)
		}
	}
	// What a process has declined is among its own all the same.
	if got := allDestinations(members[1:2], []string{"x", "c"}); !slices.Equal(got, []string{"c", "d", "x"}) {
		t.Error(got)
	}
}
