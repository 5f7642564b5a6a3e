package engine

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// mayChangeTableList reports whether a statement may add, remove or rename a captured table.
func mayChangeTableList(s *event.Statement, captured *tablefilter.Filter) bool {
	if !s.Whole {
		return true
	}
	changesNames := slices.ContainsFunc(s.Changes, func(c event.Change) bool {
		return c.Action != event.ActionAlter && c.Action != event.ActionTruncate
	})
	f := captured.For(s.Caseless)
	return changesNames && !s.NoEffect && s.Concerns(f.Match, f.MatchSchema)
}
