package position

import (
	"context"
	"strconv"
	"uuid"

	"github.com/binlogmq/binlogmq/event"
)

// beforeFirstGTID translates a position with an empty GTID set. Every transaction with a GTID
// is unread, so the position is just before the first, provided that the binlog has them all.
func (b *Binlog) beforeFirstGTID(ctx context.Context, cursor *event.Cursor) (pos event.Position, more bool, err error) {
	old := &cursor.Position
	refuse := func(class error, why string) (event.Position, bool, error) {
		return event.Position{}, false, b.otherServer(class, old, why)
	}
	pos, first, err := b.firstGTID(ctx)
	if err != nil {
		return pos, false, err
	}
	complete, err := b.logsAllGTIDs(ctx)
	if err != nil {
		return pos, false, err
	}
	// An empty set fits any server, also one that is configured by mistake.
	origin := uuid.UUID(first.SID).String()
	if first.IsMariaDB() {
		origin = strconv.FormatUint(uint64(first.Server), 10)
	}
	switch {
	case !b.Failover && origin != old.ServerUUID:
		return refuse(event.ErrNoPosition, "no transaction has been read by which to find it")
	case pos.File == "" || !complete:
		return refuse(event.ErrPurged, "its binlog lacks its first transactions, which have not been read")
	case cursor.Progress > 0 && !cursor.Open.IsZero() && cursor.Open != first:
		return pos, false, &behindError{error: b.otherServer(event.ErrNoPosition, old, "its first transaction is not the one that is partly published")}
	}
	pos.Fingerprint, err = b.Fingerprint(ctx, &pos)
	return pos, !first.IsZero(), err
}

// firstGTID returns the server's first GTID, if it has one, and the position before it. The
// position is empty if it is purged.
func (b *Binlog) firstGTID(ctx context.Context) (pos event.Position, first event.GTID, err error) {
	file, err := b.newestFile(ctx, event.GTIDSet.IsEmpty)
	if file == "" {
		return pos, first, err
	}
	for step, err := range b.Dumps.Events(ctx, b.scan(startOf(file))) {
		if err != nil {
			return pos, first, err
		}
		if end := step.End(); end != nil && !end.Txn.GTID.IsZero() {
			return pos, end.Txn.GTID, nil
		}
		pos = event.Position{File: step.After.File, Offset: step.After.Offset, ServerUUID: b.sv.UUID}
	}
	return pos, first, nil
}

// logsAllGTIDs reports whether the server got no transactions from a backup or a clone.
func (b *Binlog) logsAllGTIDs(ctx context.Context) (bool, error) {
	if !b.sv.MariaDB {
		purged, err := b.s.GTIDVariable(ctx, "gtid_purged")
		return purged.IsEmpty(), err
	}
	replicated, err := b.s.GTIDVariable(ctx, "gtid_slave_pos")
	for _, g := range lastGTIDs(replicated) {
		g.Seq = 1
		if found, err := b.findGTID(ctx, g); found.IsZero() {
			return false, err
		}
	}
	return !b.sv.Galera(), err // a state transfer leaves no trace
}
