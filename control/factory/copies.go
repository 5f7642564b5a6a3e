package factory

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// FollowedRules returns the patterns of all rules of a destination and its sinks that follow renames and copies.
func FollowedRules(d *config.Destination) schema.Rules {
	all := schema.Rules{Lists: [][]string{d.Tables}}
	for _, rule := range d.Columns {
		all.Columns = append(all.Columns, rule.Table)
	}
	for _, s := range d.Sinks {
		all.Lists = append(all.Lists, tablefilter.AsWritten(s.Tables))
		for _, rule := range s.Columns {
			all.Columns = append(all.Columns, rule.Table)
		}
		for _, rule := range s.Filters {
			if rule.Table != "" {
				all.Filters = append(all.Filters, rule.Table)
			}
		}
	}
	return all
}

// FirstHistory returns a history with a destination's rules that has read nothing, and is not saved.
func FirstHistory(d *config.Destination) *schema.History {
	h := schema.NewHistory(nil)
	h.SetRules(FollowedRules(d))
	return h
}

// HasRowRules reports whether a destination or one of its sinks has an exclusion or a filter.
func HasRowRules(d *config.Destination) bool {
	hasRules := func(s config.Sink) bool { return len(s.Filters)+len(transform.NewExclusions(nil, s.Tables)) > 0 }
	return len(transform.NewExclusions(d.Tables, nil)) > 0 || slices.ContainsFunc(d.Sinks, hasRules)
}

// Selection knows which tables a sink publishes, by their names and by the lineage as of the
// newest known statement. It is safe for concurrent use.
type Selection struct {
	Matches func(tablename.Ref) bool // the patterns select the table

	history    *schema.History // nil if nothing is held back
	exclusions transform.Exclusions
	filters    *transform.Program
}

// NewSelection needs a loaded history, or nil. A zero Sink stands for the destination's clients.
func NewSelection(d *config.Destination, s *config.Sink, history *schema.History) *Selection {
	return newSelection(d.Tables, PublishedTables(d, s), protectingRules(rules(d, s)), history)
}

// SavedSelection is like [NewSelection] for saved output settings.
func SavedSelection(r *bridge.Recipe, history *schema.History) *Selection {
	patterns := r.FilterPatterns()
	return newSelection(r.Tables, patterns, protectingRules(r.Rules), history)
}

// MayHaveHeldBack reports whether saved output settings have a rule that can hold back a table.
func MayHaveHeldBack(r *bridge.Recipe) bool {
	rules := len(r.Rules.Filters) + len(r.Rules.Columns) + len(r.Rules.Captured) + len(transform.NewExclusions(r.Tables, strings.Split(r.Filter, ",")))
	return rules > 0 && !r.Rules.ByName
}

// SameSelection reports whether a sink has the patterns, filters and column rules of saved output settings.
func SameSelection(r *bridge.Recipe, d *config.Destination, s *config.Sink) bool {
	sameFilters := slices.Equal(transform.IdentifyFilters(r.Rules.Filters), transform.IdentifyFilters(rules(d, s).Filters))
	sameColumns := RulesText(columnRules(r.Rules)) == RulesText(columnRules(rules(d, s)))
	return sameFilters && sameColumns && slices.Equal(r.Tables, d.Tables) && r.Filter == Filter(s)
}

// Released returns nil unless a sink has an entry with inherit: false that saved output settings lack. Its
// result reports whether that ends a rule which a table inherited. The history must be loaded, or nil.
func Released(r *bridge.Recipe, d *config.Destination, s *config.Sink) func(tablename.Ref, *schema.History) bool {
	releases := transform.NewReleases(r.Rules, rules(d, s))
	if releases == nil {
		return nil
	}
	return func(name tablename.Ref, history *schema.History) bool {
		return history != nil && releases.Has(&event.Table{Schema: name.Schema, Name: name.Table, Caseless: name.Caseless, Lineage: history.Lineage(name.Folded())})
	}
}

func newSelection(captured, own []string, filters transform.Rules, history *schema.History) *Selection {
	s := &Selection{Matches: MatchTables(captured, own), exclusions: transform.NewExclusions(captured, own)}
	var err error
	s.filters, err = transform.Compile(filters)
	if err == nil && len(s.exclusions)+len(filters.Filters)+len(filters.Columns)+len(filters.Captured) > 0 { // an invalid rule stops its sink
		s.history = history
	}
	return s
}

// Publishes reports whether the patterns select a table, and it is not held back.
func (s *Selection) Publishes(name tablename.Ref) bool {
	return s.Matches(name) && s.Hold(name, nil) == nil
}

// Hold returns why a table is held back, or nil. columns are used if the history lacks the definition.
func (s *Selection) Hold(name tablename.Ref, columns []string) *transform.Hold {
	if s.history == nil {
		return nil
	}
	return s.filters.Hold(s.outline(name, columns), s.exclusions)
}

// HoldAt is like Hold, but goes by the lineage and the columns that t has at its position in the stream.
func (s *Selection) HoldAt(t *event.Table) *transform.Hold {
	if s.history == nil {
		return nil
	}
	return s.filters.Hold(t, s.exclusions)
}

// NewlyFiltered is [transform.Program.NewlyFiltered].
func (s *Selection) NewlyFiltered(name tablename.Ref) *transform.Hold {
	if s.history == nil {
		return nil
	}
	return s.filters.NewlyFiltered(s.outline(name, nil))
}

func (s *Selection) outline(name tablename.Ref, columns []string) *event.Table {
	n := name.Folded()
	t := &event.Table{Schema: name.Schema, Name: name.Table, Caseless: name.Caseless, Lineage: s.history.Lineage(n)}
	if known, _ := s.history.Latest(n); known != nil {
		columns = known
	}
	for _, column := range columns {
		t.Columns = append(t.Columns, event.Column{Name: column})
	}
	return t
}

// Copies returns the selected tables that may be held back.
func (s *Selection) Copies() (names []tablename.Ref) {
	if s.history == nil {
		return nil
	}
	for _, n := range s.history.Copies() {
		// The history has the names of a caseless source in lower case.
		name := n.WithCaseless(n.String() == strings.ToLower(n.String()))
		if s.Matches(name) {
			names = append(names, name)
		}
	}
	return names
}

// UndefinedCopies asks the source for the columns of the copies whose definitions the history
// lacks, as after an ALTER with schema: log. The history must be loaded, or nil.
func UndefinedCopies(ctx context.Context, source Source, history *schema.History) (map[tablename.Name][]string, error) {
	if history == nil {
		return nil, nil
	}
	var undefined []tablename.Ref
	for _, n := range history.Copies() {
		if known, _ := history.Latest(n); known == nil {
			undefined = append(undefined, tablename.Ref{Name: n})
		}
	}
	if len(undefined) == 0 {
		return nil, nil
	}
	columns := map[tablename.Name][]string{}
	err := source.Outlines(ctx, undefined, func(o connector.Outline) {
		n := o.Table.Ref().Folded()
		for i := range o.Table.Columns {
			columns[n] = append(columns[n], o.Table.Columns[i].Name)
		}
	})
	return columns, err
}
