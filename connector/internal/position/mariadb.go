package position

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/event"
)

// checkMariaDB is [Binlog.Check] for a position with MariaDB's GTIDs.
func (b *Binlog) checkMariaDB(ctx context.Context, pos *event.Position) (passed bool, err error) {
	if err := b.CheckGTID(ctx, pos); err != nil {
		return false, err
	}
	if err := b.checkDeletedDomains(ctx, pos); err != nil {
		return false, err
	}
	moved := pos.ServerUUID != "" && !b.sv.WasNamed(pos.ServerUUID)
	if moved {
		if err := b.CheckExecuted(ctx, pos.GTIDs); err != nil {
			return false, err
		}
	}
	if moved || pos.File == "" {
		if err := b.checkReplicated(ctx, pos.GTIDs); err != nil {
			return false, err
		}
		if err := b.checkErrantPurge(ctx, pos); err != nil {
			return false, err
		}
	}
	return b.CheckReset(ctx, pos) // the dump thread looks for each domain's transaction in strict mode
}

// checkReplicated handles GTIDs that a replica has passed without logging them. MariaDB has no
// gtid_purged to show that a backup contained them, and logs nothing for a filtered transaction.
func (b *Binlog) checkReplicated(ctx context.Context, read event.GTIDSet) error {
	replicated, err := b.s.GTIDVariable(ctx, "gtid_slave_pos")
	if err != nil {
		return err
	}
	for _, g := range lastGTIDs(read) {
		if !slices.ContainsFunc(lastGTIDs(replicated), func(r event.GTID) bool { return r.Domain == g.Domain && r.Seq > g.Seq }) {
			continue // the server accepts its own replica position
		}
		logged, err := b.lastLogged(ctx, g, read)
		if err != nil {
			return withoutServerError(err)
		}
		if logged == g {
			continue
		}
		filters, err := b.filtersOnlyOthers(ctx)
		if err != nil {
			return err
		}
		if logged.IsZero() || !filters {
			return b.Diag.Purged("the source is past GTID "+g.String()+", but has not logged it, probably because it was copied from another server since", nil)
		}
		b.Dumps.Substitute(b.sv, g, logged)
	}
	return nil
}

// lastLogged returns the last transaction of read that the binlog has or had in the domain of
// g, which is the last of read there. It is zero if there is none.
func (b *Binlog) lastLogged(ctx context.Context, g event.GTID, read event.GTIDSet) (logged event.GTID, err error) {
	file, err := b.fileOf(ctx, g)
	if file == "" {
		return g, err // the dump reports a purge
	}
	for step, err := range b.Dumps.Events(ctx, b.scan(startOf(file))) {
		if err != nil {
			return logged, err
		}
		var seen []event.GTID
		if end := step.End(); end != nil {
			seen = append(seen, end.Txn.GTID)
		} else if step.IsGTIDHeader() {
			seen = lastGTIDs(step.After.GTIDs)
		}
		for _, other := range seen {
			if other.Domain == g.Domain && read.Contains(other) {
				logged = other
			}
		}
		if step.After.GTIDs.Contains(g) {
			break
		}
	}
	return logged, nil
}

// filtersOnlyOthers reports whether replication filters explain a gap in the binlog, and spare
// all captured tables.
func (b *Binlog) filtersOnlyOthers(ctx context.Context) (bool, error) {
	replica, err := b.s.Replication(ctx, b.sv)
	if err != nil || !replica.HasFilters() || !b.sv.LogsReplicaUpdates() {
		return false, err
	}
	filtered, err := b.FilteredTables(ctx, replica)
	return len(filtered) == 0, err
}

// lastGTIDs returns the last transaction of each domain.
func lastGTIDs(set event.GTIDSet) []event.GTID { return origins(set.LastOfDomains()) }
