package placement

import (
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/cluster"
)

// KeepStops returns the members as if only its owner offered to run a stopped destination.
// That destination then stays, and still counts as load, so no other one moves in its place.
func KeepStops(members []Member, view cluster.View) []Member {
	members = slices.Clone(members)
	for i := range members {
		m := &members[i]
		m.Destinations = maps.Clone(m.Destinations)
		for destination, owner := range view.Owners {
			if !owner.KeepsStop {
				continue
			}
			delete(m.Destinations, destination)
			if owner.Session == m.Session {
				m.Destinations[destination] = true
			}
		}
	}
	return members
}
