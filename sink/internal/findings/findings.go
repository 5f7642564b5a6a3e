// Package findings condenses the results of a sink's checks, so that a problem
// that many topics share is reported once.
package findings

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/listing"
	"github.com/binlogmq/binlogmq/sink"
)

// examples is how many names a merged warning lists. A merged error lists all,
// because each of them stops the sink.
const examples = 3

// Subject returns the name of the object that a Finding.Location refers to, or
// false for other kinds of objects.
type Subject func(where string) (name string, ok bool)

// member is a finding about one object.
type member struct {
	sink.Finding
	name  string
	words []string // of Message
}

// Merge replaces the findings that report the same problem for several objects
// with one that counts them. It takes the position of the first. noun names the
// kind of object, such as "topic".
func Merge(found []sink.Finding, noun string, subject Subject) []sink.Finding {
	var groups [][]member
	for _, f := range found {
		m, at := member{Finding: f}, -1
		if name, ok := subject(f.Location); ok {
			m.name, m.words = name, strings.Fields(f.Message)
			at = slices.IndexFunc(groups, func(g []member) bool { return g[0].name != "" && sameProblem(g[0], m) })
		}
		if at < 0 {
			groups = append(groups, []member{m})
		} else {
			groups[at] = append(groups[at], m)
		}
	}
	var merged []sink.Finding
	for _, g := range groups {
		merged = append(merged, summarize(g, noun))
	}
	return merged
}

// sameProblem reports whether two findings differ only in numbers and in the
// names of their objects.
func sameProblem(a, b member) bool {
	return a.Severity == b.Severity && a.Code == b.Code && slices.EqualFunc(a.words, b.words, func(x, y string) bool {
		return x == y || numeric(x) && numeric(y) ||
			strings.Contains(x, path.Base(a.name)) && strings.Contains(y, path.Base(b.name))
	})
}

func numeric(word string) bool { return word[0] >= '0' && word[0] <= '9' }

func summarize(group []member, noun string) sink.Finding {
	slices.SortStableFunc(group, func(a, b member) int { return strings.Compare(a.name, b.name) })
	group = slices.CompactFunc(group, func(a, b member) bool { return a.name == b.name })
	first := group[0]
	f := first.Finding
	if len(group) == 1 {
		return f
	}
	listed := len(group)
	if f.Severity != sink.SeverityError {
		listed = examples
	}
	var names []string
	for _, m := range group {
		names = append(names, m.name)
	}
	f.Location = fmt.Sprintf("%d %ss: %s", len(group), noun, listing.First(names, listed))
	if slices.ContainsFunc(group, func(m member) bool { return m.Message != first.Message }) {
		f.Message += fmt.Sprintf(" (%s %s; the others are similar)", noun, first.name)
	}
	if slices.ContainsFunc(group, func(m member) bool { return m.Fix != first.Fix }) {
		f.Fix += fmt.Sprintf("\n(that is for %s; do the same for each %s)", first.name, noun)
	}
	return f
}
