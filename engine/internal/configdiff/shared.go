package configdiff

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
)

// localKey matches the keys that depend on the machine: paths, the replica ID, and a share of its memory.
var localKey = regexp.MustCompile(`(_file|\.file\.path|\.tls\.(ca|cert|key)|^source\.(server_id|max_event))$`)

// SharedSettings lists the keys of a destination that all nodes should have in common, as
// additions. It does not show the values of secrets.
func SharedSettings(d *config.Destination) []Change {
	all := Compare(config.Destination{}, *d)
	for _, s := range d.Sinks {
		all = append(all, compare("sinks["+s.Name+"]", reflect.ValueOf(config.Sink{}), reflect.ValueOf(s))...)
	}
	slices.SortFunc(all, func(a, b Change) int { return strings.Compare(a.Key, b.Key) })
	return slices.DeleteFunc(all, func(c Change) bool { return localKey.MatchString(c.Key) })
}
