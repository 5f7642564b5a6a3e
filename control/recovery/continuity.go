package recovery

import (
	"cmp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// The values of Write.Action that are not the name of a choice.
const (
	// Bookkeeping changes how a cursor is stored or numbered, but not which changes its sink gets.
	Bookkeeping = "bookkeeping"
	// Rewinding begins, moves or ends a rewind, which voids the proofs of the tables that it repeats.
	Rewinding = "rewind"
)

// unbroken lists the actions after which a sink continues the same stream. Any other write,
// also one without an action, voids its proofs.
var unbroken = []string{Bookkeeping, Rewinding, Retry, CancelRewind, Forget}

// Breaks returns the breaks to save before a write (I17: a table is equal only on evidence).
func (w *Write) Breaks() (breaks []drift.Input) {
	if slices.Contains(unbroken, w.Action) {
		return nil
	}
	reason := cmp.Or(w.Drift.Detail, "the saved state was edited")
	if w.Action != "" {
		reason = "recovery with the choice " + w.Action
	}
	changes := slices.Concat(w.Cursors, w.Rewinds)
	if len(changes) == 0 || w.ForgetHistory {
		return []drift.Input{drift.Broken{Reason: reason}}
	}
	for _, c := range changes {
		sink, isSink := strings.CutPrefix(c.ID.Client, state.SinkPrefix)
		var broken drift.Input = drift.Broken{Sink: sink, Reason: reason}
		if isSink && c.Record != nil {
			breaks = lists.AppendNew(breaks, broken)
		}
	}
	return breaks
}

// Resumption returns what the cursor of a sink with auto_repair says about its proofs, or nil.
// Ask before recovery changes the cursor. known is the server that the proofs rest on.
func Resumption(s *state.Subscription, known string) drift.Input {
	switch {
	case known == "" && s.HasPosition(): // releases up to 0.6 saved the server only in the cursor
		return drift.ServerObserved{Sink: s.Name(), Server: s.Record.Cursor.Position.ServerUUID}
	case known != "" && s.IsNew():
		return drift.Broken{Sink: s.Name(), Reason: "the sink had no cursor"}
	}
	return nil
}
