package check

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// withoutHeldBack reports the tables that a sink holds back, and returns the others.
func (c *checker) withoutHeldBack(ctx context.Context, d *state.Destination, s *config.Sink, source *connector.Connector, tables []connector.CapturedTable) (others []connector.CapturedTable) {
	selection := factory.NewSelection(d.Config, s, d.History)
	var names []tablename.Ref
	var held []admin.Drift
	for _, t := range tables {
		names = append(names, t.Ref)
		hold := selection.Hold(t.Ref, nil)
		if hold == nil || !selection.Matches(t.Ref) {
			others = append(others, t)
			continue
		}
		held = append(held, admin.Drift{Table: t.String(), Detail: hold.Reason, Fix: hold.Fix, Original: hold.Original})
	}
	for _, h := range admin.GroupHeldBack(held) {
		c.warn(fmt.Sprintf("table %s is held back, because %s", h.Table, h.Detail), h.Fix)
	}
	if d.History != nil && !c.stateUnknown {
		c.failedEach(d.CheckPublishedCopies(ctx, c.cfg, s, func() ([]tablename.Ref, error) { return names, nil }))
		c.publishedLookalikes(ctx, d, s, source, others)
	}
	return others
}

// publishedLookalikes names the tables that a sink publishes whole, and that a first start would hold back or filter.
func (c *checker) publishedLookalikes(ctx context.Context, d *state.Destination, s *config.Sink, source *connector.Connector, tables []connector.CapturedTable) {
	if !factory.HasRowRules(d.Config) || len(tables) == 0 {
		return
	}
	history := factory.FirstHistory(d.Config)
	if err := source.FindCopies(ctx, history); err != nil {
		c.warnOf("failed to search for copies of excluded and filtered tables", err)
		return
	}
	now, first := factory.NewSelection(d.Config, s, d.History), factory.NewSelection(d.Config, s, history)
	var found []admin.Drift
	for _, t := range tables {
		hold := first.Hold(t.Ref, nil)
		if hold == nil && now.NewlyFiltered(t.Ref) == nil {
			hold = first.NewlyFiltered(t.Ref)
		}
		if hold != nil && now.Matches(t.Ref) {
			found = append(found, admin.Drift{Table: t.String(), Detail: hold.Reason, Fix: hold.Fix, Original: hold.Original})
		}
	}
	for _, h := range admin.GroupHeldBack(found) {
		c.warn(fmt.Sprintf("table %s stays published, but a first start would find that %s", h.Table, h.Detail), h.Fix)
	}
}
