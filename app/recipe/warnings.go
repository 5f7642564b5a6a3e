package recipe

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/listing"
)

// The number of subjects that a warning names. All placeholders must fit.
const (
	shownSubjects = 10
	shownColumns  = 5
)

// warnings collects the subjects of each problem, so that a large schema gives few lines.
type warnings []*warning

type warning struct {
	problem  string
	subjects []string
	rank     int // 0 for a fact; for a risk, it rises as the risk falls
}

// add notes something that is known to apply.
func (w *warnings) add(problem string, subjects ...string) {
	found := w.find(problem, 0)
	found.subjects = append(found.subjects, subjects...)
}

// addRisk notes a problem that only some values of a column cause.
func (w *warnings) addRisk(rank int, problem string, c *column) {
	found := w.find(problem, rank)
	if c.suspect() {
		found.subjects = slices.Insert(found.subjects, 0, c.origins...)
	} else {
		found.subjects = append(found.subjects, c.origins...)
	}
}

func (w *warnings) find(problem string, rank int) *warning {
	i := slices.IndexFunc(*w, func(other *warning) bool { return other.problem == problem })
	if i < 0 {
		i = len(*w)
		*w = append(*w, &warning{problem: problem, rank: rank})
	}
	return (*w)[i]
}

func (w warnings) lines() (lines []string) {
	slices.SortStableFunc(w, func(a, b *warning) int { return cmp.Compare(a.rank, b.rank) })
	for _, warning := range w {
		lines = append(lines, warning.String())
	}
	return lines
}

func (w *warning) String() string {
	if len(w.subjects) == 0 {
		return w.problem
	}
	limit := shownSubjects
	if w.rank > 0 {
		limit = shownColumns
	}
	return fmt.Sprintf("%s (%d): %s", w.problem, len(w.subjects), listing.Abridged(w.subjects, limit))
}

var (
	openEndedName  = regexp.MustCompile(`(?i)(^|_)(from|to|until|end)(_|$)|expir`)
	serializedName = regexp.MustCompile(`(?i)serial|payload|(data|value)$`)
	extremeYear    = regexp.MustCompile(`^(0|1[0-8]|9)`)
)

// suspect guesses from its name and default that a column has extreme dates or serialized objects.
func (c *column) suspect() bool {
	if !slices.Contains(dateTypes, c.sourceType) {
		return serializedName.MatchString(c.Name)
	}
	var byDefault []byte
	if d := c.source.Default; d != nil && !d.Now {
		byDefault, _ = d.Value.AppendText(nil) // without it, the name decides
	}
	return extremeYear.Match(byDefault) || openEndedName.MatchString(c.Name)
}
