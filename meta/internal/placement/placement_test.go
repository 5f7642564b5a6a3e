package placement

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
)

func TestAssign(t *testing.T) {
	all := []string{"a", "b", "c", "d"}
	type owners = map[string]int64
	for name, c := range map[string]struct {
		members []Member
		owners  owners
		want    owners
	}{
		"one takes all":                 {[]Member{NewMember(1, "n1", 1, all...)}, nil, owners{"a": 1, "b": 1, "c": 1, "d": 1}},
		"two share from the start":      {[]Member{NewMember(1, "n1", 1, all...), NewMember(2, "n2", 1, all...)}, nil, owners{"a": 1, "b": 2, "c": 1, "d": 2}},
		"one joins":                     {[]Member{NewMember(1, "n1", 1, all...), NewMember(2, "n2", 1, all...)}, owners{"a": 1, "b": 1, "c": 1, "d": 1}, owners{"a": 2, "b": 2, "c": 1, "d": 1}},
		"an even share stays":           {[]Member{NewMember(1, "n1", 1, all...), NewMember(2, "n2", 1, all...)}, owners{"a": 2, "b": 1, "c": 2, "d": 1}, owners{"a": 2, "b": 1, "c": 2, "d": 1}},
		"one destination does not move": {[]Member{NewMember(1, "n1", 1, "a"), NewMember(2, "n2", 1, "a")}, owners{"a": 2}, owners{"a": 2}},
		"to the heavier":                {[]Member{NewMember(1, "n1", 1, "a"), NewMember(2, "n2", 2, "a")}, owners{"a": 1}, owners{"a": 2}},
		"by weight":                     {[]Member{NewMember(1, "n1", 3, all...), NewMember(2, "n2", 1, all...)}, nil, owners{"a": 1, "b": 1, "c": 1, "d": 2}},
		"weight 0 gives all away":       {[]Member{NewMember(1, "n1", 0, all...), NewMember(2, "n2", 1, all...)}, owners{"a": 1, "b": 1, "c": 1, "d": 2}, owners{"a": 2, "b": 2, "c": 2, "d": 2}},
		"weight 0 is better than none":  {[]Member{NewMember(1, "n1", 0, all...)}, nil, owners{"a": 1, "b": 1, "c": 1, "d": 1}},
		"who does not want it":          {[]Member{NewMember(1, "n1", 1, "b"), NewMember(2, "n2", 1, "a", "b")}, owners{"a": 1, "b": 2}, owners{"a": 2, "b": 1}},
		"an owner that has died":        {[]Member{NewMember(2, "n2", 1, all...), NewMember(3, "n3", 1, all...)}, owners{"a": 1, "b": 1, "c": 2, "d": 3}, owners{"a": 2, "b": 3, "c": 2, "d": 3}},
		"nobody":                        {nil, owners{"a": 1}, owners{}},
	} {
		if got := Assign(c.members, c.owners); !maps.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// TestAssignSettles: for any members and owners, each destination gets one owner that wants it.
// Members with the same view agree, and a correct assignment is stable.
func TestAssignSettles(t *testing.T) {
	for seed := range uint64(2000) {
		rng := rand.New(rand.NewPCG(seed, 1))
		var members []Member
		for i := range 1 + rng.IntN(5) {
			m := NewMember(int64(i+1), fmt.Sprintf("n%d", rng.IntN(3)), rng.IntN(4))
			for d := range 12 {
				if rng.IntN(4) > 0 {
					m.Destinations[fmt.Sprint(d)] = true
				}
			}
			members = append(members, m)
		}
		owners := map[string]int64{}
		for d := range 12 {
			if rng.IntN(3) > 0 {
				owners[fmt.Sprint(d)] = int64(rng.IntN(7))
			}
		}
		got := Assign(members, owners)
		for d, s := range got {
			if m := members[s-1]; !m.Destinations[d] {
				t.Fatalf("seed %d: %s to %v", seed, d, m)
			}
		}
		for d := range 12 {
			wanted := false
			for _, m := range members {
				wanted = wanted || m.Destinations[fmt.Sprint(d)]
			}
			if _, has := got[fmt.Sprint(d)]; has != wanted {
				t.Fatalf("seed %d: destination %d: %v", seed, d, got)
			}
		}
		if again := Assign(members, got); !maps.Equal(got, again) {
			t.Fatalf("seed %d: %v, then %v", seed, got, again)
		}
		rng.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		if again := Assign(members, owners); !maps.Equal(got, again) {
			t.Fatalf("seed %d: %v, in another order %v", seed, got, again)
		}
	}
}
