package transform

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
)

// Release 0.9 published generated columns whatever their inputs. Release 1.0 removed them, but
// missed the derived inputs: those of a DEFAULT, and those that the server shows under a wrong name.
// The saved rules of each keep their meaning for a replay (I5), and their sinks lose no column
// without a decision.

func isEarlier(r *columnRule) bool    { return r.earlier }
func omitsDerived(r *columnRule) bool { return r.omitsDerived }

// Earlier returns the rules with the meaning that they had in release 0.9.
func (r Rules) Earlier() Rules {
	return r.editColumns(func(c *ColumnRule) { c.earlier = true })
}

// WithoutDerived returns the rules with the meaning that they had in release 1.0.
func (r Rules) WithoutDerived() Rules {
	return r.editColumns(func(c *ColumnRule) { c.omitsDerived = true })
}

func (r Rules) editColumns(edit func(*ColumnRule)) Rules {
	r.Columns = slices.Clone(r.Columns)
	r.Captured = slices.Clone(r.Captured)
	for _, list := range [][]ColumnRule{r.Columns, r.Captured} {
		for i := range list {
			edit(&list[i])
		}
	}
	return r
}

// IsEarlier reports whether r is a result of [Rules.Earlier], and has column rules.
func (r Rules) IsEarlier() bool {
	return slices.ContainsFunc(slices.Concat(r.Columns, r.Captured), func(c ColumnRule) bool { return c.earlier })
}

// RemovesLess reports whether r has column rules with the meaning of release 0.9 or 1.0.
func (r Rules) RemovesLess() bool {
	return slices.ContainsFunc(slices.Concat(r.Columns, r.Captured), func(c ColumnRule) bool { return c.earlier || c.omitsDerived })
}

// WithoutKeep returns the rules as they were before the user added keep to them.
func (r Rules) WithoutKeep() Rules {
	without := func(list []ColumnRule) (rest []ColumnRule) {
		for _, c := range list {
			c.Keep = nil
			if c.NoInherit || c.Hides() || c.Reshapes() {
				rest = append(rest, c)
			}
		}
		return rest
	}
	r.Columns = without(r.Columns)
	r.Captured = without(r.Captured)
	return r
}

// Undecided returns the generated columns of t that the earlier rules publish, and p removes
// without naming them. It distinguishes those that the destination removes.
func (p *Program) Undecided(earlier *Program, t *event.Table) (ofSink, ofDestination []string) {
	removed := slices.Concat(earlier.generatedColumns(t), earlier.capture.checked.generatedColumns(t))
	names := func(all []generatedColumn) (found []string) {
		for _, g := range all {
			if slices.ContainsFunc(removed, func(r generatedColumn) bool { return r.name == g.name }) {
				continue
			}
			treatments := []treatment{
				earlier.namedTreatment(t, g.name), earlier.capture.checked.namedTreatment(t, g.name),
				p.namedTreatment(t, g.name), p.capture.checked.namedTreatment(t, g.name),
			}
			if !slices.ContainsFunc(treatments, func(how treatment) bool { return how.action >= omitted }) {
				found = append(found, g.name)
			}
		}
		return slices.Compact(found)
	}
	if p.IsOutbox(t) { // its rule names the columns that it publishes
		return nil, nil
	}
	return names(p.generatedColumns(t)), names(p.capture.checked.generatedColumns(t))
}
