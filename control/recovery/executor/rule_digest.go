package executor

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/event"
)

// movesCursors reports whether a write interrupts the stream of any subscription.
func movesCursors(w *recovery.Write) bool {
	deletes := slices.ContainsFunc(w.Cursors, func(c recovery.Change) bool { return c.Record == nil })
	return deletes || w.DiscardParentKeys || w.Cause != nil || w.Import != nil
}

// forgetRuleDigest makes the next reader scan its backlog for renames.
func (x *Executor) forgetRuleDigest(ctx context.Context) error {
	err := x.History.Load(ctx)
	if connector.IsStop(err) {
		return nil // no reader starts with it
	}
	if err != nil || !x.History.SetTraced("", event.Position{}) {
		return err
	}
	defer x.History.Retain()() // the cursor may move back
	return x.History.Save(ctx, event.Position{})
}
