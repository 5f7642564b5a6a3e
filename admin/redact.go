package admin

import (
	"slices"
	"strings"
)

// hideValues removes the column values from a report: snapshot conditions, and
// the row keys in errors. It copies what it changes, because reports can share it.
func hideValues(r *Report) {
	r.Destinations = slices.Clone(r.Destinations)
	for i := range r.Destinations {
		d := &r.Destinations[i]
		d.Error, d.Sinks = hideRowKey(d.Error), slices.Clone(d.Sinks)
		for j := range d.Sinks {
			d.Sinks[j].Error = hideRowKey(d.Sinks[j].Error)
		}
		if d.Snapshot == nil {
			continue
		}
		s := *d.Snapshot
		s.Error, s.Queue, s.TableProgress = hideRowKey(s.Error), slices.Clone(s.Queue), slices.Clone(s.TableProgress)
		for j := range s.Queue {
			s.Queue[j].Where = nil
		}
		for j := range s.TableProgress {
			s.TableProgress[j].Error = hideRowKey(s.TableProgress[j].Error)
		}
		d.Snapshot = &s
	}
}

// hideRowKey cuts an error where it names a row's key. A key can contain any
// text, so nothing after it is kept.
func hideRowKey(text string) string {
	if before, _, found := strings.Cut(text, ", key "); found {
		return before + " (the rest names a row; send the admin token to see it)"
	}
	return text
}
