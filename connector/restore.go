package connector

import (
	"context"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
)

// checkUnlogged fails if the server has transactions that are neither in read nor were
// ever in its binlog. A loaded dump adds such transactions to gtid_purged. lost also
// has the unread transactions of purged files.
func (p *positionChecker) checkUnlogged(ctx context.Context, read event.GTIDSet) (lost event.GTIDSet, err error) {
	if p.sv.MariaDB {
		return lost, nil
	}
	purged, err := p.s.GTIDVariable(ctx, "gtid_purged")
	if lost = purged.Subtract(read); err != nil || lost.IsEmpty() {
		return lost, err
	}
	if !p.sv.LogsReplicaUpdates() { // such a replica reports all that it applies as purged
		if replica, err := p.s.Replication(ctx, p.sv); err != nil || len(replica.For(p.c.tables(p.sv)).Channels) > 0 {
			return lost, err
		}
	}
	files, err := p.s.Binlogs(ctx)
	if len(files) == 0 {
		if source.Denied(err) {
			err = nil
		}
		return lost, err
	}
	first, err := p.c.readHeader(ctx, p.s.Address, p.sv, files[0].Name)
	if err != nil {
		return lost, withoutServerError(err)
	}
	if unlogged := lost.Subtract(first.before); !unlogged.IsEmpty() {
		return lost, &classified{p.c.diag.fatal(errcode.SourceUnloggedTransactions,
			"the source has transactions that were never in its binlog, probably from a restored dump or a clone: "+unlogged.String(),
			"its rows and table definitions may have changed; run `binlogmq recover --choice snapshot`, which reads both again", nil), event.ErrUnlogged}
	}
	return lost, nil
}

// restoreWatch runs checkUnlogged while a stream is read. A restore leaves no trace
// in the binlog, but a table that it replaces gets a new table ID.
type restoreWatch struct {
	r       *reader
	sv      *source.Server
	catalog *catalog.Catalog
	machine *binlog.Machine
	checked event.Position // the end of the binlog before the last check
}

// watches reports whether a stream can be compared with gtid_purged.
func (w *restoreWatch) watches() bool { return w.sv.GTIDs && !w.sv.MariaDB && !w.r.hideGTIDs }

// beforeRows is called when a table has a new ID. One check covers a whole backlog.
func (w *restoreWatch) beforeRows(ctx context.Context) error {
	at := event.Position{ServerUUID: w.sv.UUID}
	if at.File, at.Offset = w.machine.Position(); w.checked.Reached(&at) {
		return nil
	}
	return w.check(ctx)
}

func (w *restoreWatch) check(ctx context.Context) error {
	if !w.watches() {
		return nil
	}
	return w.catalog.WithSession(func(s *source.Session) error {
		file, offset, _, err := s.BinlogStatus(ctx, w.sv)
		if err != nil && !source.Denied(err) {
			return err
		}
		if _, err = (&positionChecker{w.r.c, s, w.sv}).checkUnlogged(ctx, w.r.last.GTIDs); err == nil {
			w.checked = event.Position{File: file, Offset: offset, ServerUUID: w.sv.UUID}
		}
		return err
	})
}
