package config

import (
	"cmp"
	"regexp"
)

var usableName = regexp.MustCompile(`[A-Za-z0-9][\w-]{0,63}`)

// destinationName returns the default name for a source URL with this database, which may be empty.
func destinationName(database string) string {
	return cmp.Or(usableName.FindString(database), "mysql")
}

// defaultNames has what the source URLs imply, because resolving removes them.
type defaultNames struct {
	byDestination map[string]string
	implied       string // the name of a destination that the file does not name
}

// DefaultName returns the name that a destination would have if it were the only one, and had no name key.
func (c *Config) DefaultName(destination string) string {
	return c.origin.defaultNames.byDestination[destination]
}

// OmitsName reports whether a destination has its name only by default.
func (c *Config) OmitsName(destination string) bool {
	return destination == c.origin.defaultNames.implied
}

// Kind returns "kafka", "pulsar" or "file". It is also the default name of a destination's only sink of that kind.
func (s *Sink) Kind() string {
	switch {
	case s.Kafka != nil:
		return "kafka"
	case s.Pulsar != nil:
		return "pulsar"
	}
	return "file"
}

// sinksOfKind counts the destination's sinks of one kind.
func (d *Destination) sinksOfKind(kind string) (n int) {
	for i := range d.Sinks {
		if d.Sinks[i].Kind() == kind {
			n++
		}
	}
	return n
}

// defaultName names the entry at key, if no other of its kind is in the list. Among several, a
// default could give one of them the cursor of another, so each needs an explicit name.
func (r *report) defaultName(key string, name *string, fallback, kind string, entries int) {
	key += ".name"
	switch {
	case *name != "":
	case r.given(key): // an empty variable must not rename it
	case entries == 1:
		*name = fallback
	default:
		r.unreadable(key, "required, because the list has several "+kind+"s").
			withFix("name each. If this one has run alone, it keeps its position with name: " + fallback)
	}
}
