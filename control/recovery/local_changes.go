package recovery

import (
	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// continueAtMatch offers to pass the changes that a new server made by itself before the position.
// The cursors only come to count them as read. An ordinary failover follows, with all its checks.
func (c *chooser) continueAtMatch() {
	if c.failure.Cure != errcode.Continue {
		return
	}
	w := Write{Message: "skipping the new server's own changes; sinks without auto_repair may differ from their tables", DiscardParentKeys: true}
	w.Drift = driftOf(c.subs, event.DriftSkipped, "the new source server's own changes")
	for _, s := range c.subs {
		if s.Err != nil || !s.HasPosition() || !byFile(s) {
			continue
		}
		w.addCursor(s.ID, s.Record.Clone())
		if s.Rewind != nil {
			w.Rewinds = append(w.Rewinds, Change{s.ID, s.Rewind.Clone()})
		}
	}
	c.add(Choice{Write: w, Exclusive: true}, Continue, "continue after the same transaction on the new server, with its table definitions"+c.afterGap(c.subs),
		admin.Effect{Skips: "the changes that only the new server made before that transaction"})
}
