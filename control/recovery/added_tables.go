package recovery

import (
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Addition is a set of tables that were added to sinks since their last run, and need a snapshot.
type Addition struct {
	Sinks  []string
	Tables []string // a pattern for each
}

// AddedTables returns the additions of these sinks, or the question that it needs
// answered. Sinks that gained the same tables share a snapshot.
//
// Act on the result after any replay with the old tables, which would skip the rows,
// and before the sinks save their new settings, which hides the addition.
func AddedTables(saved *state.Saved, settings *Settings, facts *Facts, sinks []string) ([]Addition, *Ask) {
	p := &planner{saved, settings, facts}
	var all []Addition
	for i := range settings.Sinks {
		sink := &settings.Sinks[i]
		s := p.Find(state.SinkPrefix + sink.Name)
		if !slices.Contains(sinks, sink.Name) || !p.mayLackRows(s, sink) {
			continue
		}
		if facts.Tables == nil {
			return nil, &Ask{Kind: Tables}
		}
		added := p.addedTo(s, sink)
		if same := slices.IndexFunc(all, func(a Addition) bool { return slices.Equal(a.Tables, added) }); same >= 0 {
			all[same].Sinks = append(all[same].Sinks, sink.Name)
		} else if len(added) > 0 {
			all = append(all, Addition{Sinks: []string{sink.Name}, Tables: added})
		}
	}
	return all, nil
}

// mayLackRows reports whether the sink may have gained a table whose existing rows it is to publish.
func (p *planner) mayLackRows(s *subscription, sink *config.Sink) bool {
	d := p.settings.Destination
	if s.Recipe == nil {
		return false
	}
	if d.LoadsReleasedTables(sink) && factory.Released(s.Recipe, d, sink) != nil {
		return true
	}
	mayRelease := d.LoadsReleasedTables(sink) && factory.MayHaveHeldBack(s.Recipe)
	return (d.LoadsAddedTables(sink) || mayRelease) && !factory.SameSelection(s.Recipe, d, sink)
}

func (p *planner) addedTo(s *subscription, sink *config.Sink) (added []string) {
	d := p.settings.Destination
	before := factory.SavedSelection(s.Recipe, p.facts.History)
	wasLeftOut := factory.SavedCopies(s.State, s.Recipe)
	now := factory.NewSelection(d, sink, p.facts.History)
	wants := factory.MatchTables(d.Snapshot.Tables, state.WithoutOutboxes(sink))
	released := factory.Released(s.Recipe, d, sink)
	isDue := func(t tablename.Ref) bool {
		columns := p.facts.Columns[t.Folded()]
		if now.Hold(t, columns) != nil {
			return false
		}
		if before.Matches(t) && !wasLeftOut(t) {
			endsRule := released != nil && released(t, p.facts.History)
			return endsRule || before.Hold(t, columns) != nil // the edit has released it
		}
		return d.LoadsAddedTables(sink)
	}
	// A named table that the source does not list may only lack its grant, for which the snapshot waits.
	named := factory.UnlistedTables(*p.facts.Tables, d.Tables, sink.Tables, d.Snapshot.Tables)
	for _, t := range slices.Concat(*p.facts.Tables, named) {
		if now.Matches(t) && wants(t) && isDue(t) {
			added = append(added, tablefilter.Literal(t.Name))
		}
	}
	return added
}
