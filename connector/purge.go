package connector

import (
	"context"

	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
)

// reportPurge warns and records drift, once, before the reader passes purged files that may
// have had transactions without GTIDs.
func (r *reader) reportPurge(ctx context.Context, binlog *position.Binlog, sv *source.Server) error {
	c, pos := r.c, r.last
	if previous := r.restores; previous != nil && previous.sv.UUID == sv.UUID {
		pos.File, _ = previous.machine.Position() // reading empty files does not move a position
	}
	purge, err := binlog.CheckPurge(ctx, pos)
	if purge == nil || purge.Files == c.opt.Purge || c.purges.Has(purge.Files) {
		return err
	}
	logonce.Warn(c.log, "purged binlog files may have had unread transactions without GTIDs", "files", purge.Files, "reason", purge.Reason,
		"hint", "nothing is missing if gtid_mode was always ON; otherwise, for sinks without auto_repair, run: binlogmq verify")
	if drift := c.opt.Drift; drift != nil {
		drift.Record(event.Drift{Cause: event.DriftSkipped, Detail: "purged binlog files that may have had transactions without GTIDs", RepairOnly: true})
		err = drift.Save(ctx)
		if err == nil && c.opt.OnPurge != nil && c.opt.Reader == 0 { // other readers record drift for only one sink
			err = c.opt.OnPurge(ctx, purge.Files)
		}
	}
	if err != nil {
		return &stateError{c.diag.StopOf(err)}
	}
	c.purges.Add(purge.Files)
	return nil
}
