package admin

import (
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/listing"
)

// maxNamedCopies bounds the tables that one line names.
const maxNamedCopies = 5

// GroupHeldBack merges the records of the held-back tables of one original into the first that
// has rows, or else the first. Its Detail names the others. All other records stay as they are.
func GroupHeldBack(records []Drift) (grouped []Drift) {
	type group struct {
		original string
		dropped  bool
	}
	members := map[group][]Drift{}
	for _, d := range records {
		if d.Original != "" {
			key := group{d.Original, d.Dropped}
			members[key] = append(members[key], d)
		}
	}
	for _, d := range records {
		key := group{d.Original, d.Dropped}
		if d.Original == "" {
			grouped = append(grouped, d)
		} else if all := members[key]; all != nil {
			grouped = append(grouped, merge(all))
			delete(members, key)
		}
	}
	return grouped
}

func merge(all []Drift) Drift {
	shown := all[max(0, slices.IndexFunc(all, func(d Drift) bool { return d.HasRows }))]
	var others []string
	for _, d := range all {
		if d.Table != shown.Table {
			others = append(others, d.Table)
		}
	}
	if len(others) > 0 {
		shown.Detail += "; likewise " + listing.Tables(others, maxNamedCopies)
	}
	return shown
}
