package check

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// removeHeldBack reports the tables that a sink holds back, and removes them from c.tables.
func (c *sinkCheck) removeHeldBack(ctx context.Context) {
	selection := factory.NewSelection(c.Config, c.sink, c.History)
	var names []tablename.Ref
	var held []admin.Drift
	var others []connector.CapturedTable
	for _, t := range c.tables {
		names = append(names, t.Ref)
		hold := selection.Hold(t.Ref, nil)
		if hold == nil || !selection.Matches(t.Ref) {
			others = append(others, t)
			continue
		}
		held = append(held, admin.Drift{Table: t.String(), Detail: hold.Reason, Fix: hold.Fix, Original: hold.Original})
	}
	c.tables = others
	for _, h := range admin.GroupHeldBack(held) {
		c.warn(fmt.Sprintf("table %s is held back, because %s", h.Table, h.Detail), h.Fix)
	}
	if c.History != nil && !c.stateUnknown {
		c.failedEach(c.CheckPublishedCopies(ctx, c.cfg, c.sink, func() ([]tablename.Ref, error) { return names, nil }))
		c.publishedLookalikes(ctx)
	}
}

// publishedLookalikes names the tables that a sink publishes whole, and that a first start would hold back or filter.
func (c *sinkCheck) publishedLookalikes(ctx context.Context) {
	if !factory.HasRowRules(c.Config) || len(c.tables) == 0 {
		return
	}
	history := factory.FirstHistory(c.Config)
	if err := c.source.FindCopies(ctx, history); err != nil {
		c.warnOf("failed to search for copies of excluded and filtered tables", err)
		return
	}
	now, first := factory.NewSelection(c.Config, c.sink, c.History), factory.NewSelection(c.Config, c.sink, history)
	var found []admin.Drift
	for _, t := range c.tables {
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
