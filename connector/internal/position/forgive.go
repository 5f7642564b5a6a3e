package position

import (
	"context"
	"errors"
	"slices"
	"uuid"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// IsReplica reports whether a server has the role of a replica. A promoted one may keep its
// channels, but it takes writes and does not run them.
func IsReplica(sv *source.Server, r source.Replication) bool {
	standsBy := sv.ReadOnly() && (len(r.Channels) > 0 || r.Group.Online)
	return standsBy || slices.ContainsFunc(r.Channels, source.Channel.Running)
}

// IsReplica asks for the server's current role.
func (b *Binlog) IsReplica(ctx context.Context) (bool, error) {
	sv, err := b.s.Refresh(ctx, b.sv)
	if err != nil {
		return false, err
	}
	replication, err := b.s.ReplicationOf(ctx, sv)
	return IsReplica(sv, replication.For(b.captured())), err
}

// LastFromPrimary reports whether the server wrote the last transaction of a fingerprint, and is not
// forgiven for it. Whatever its role is now, the transactions that follow may be from that time too.
func LastFromPrimary(f *event.Fingerprint, sv *source.Server) bool {
	return uuid.UUID(f.Last.GTID.SID).String() == sv.UUID && !f.Errant.Forgiven().Contains(f.Last.GTID)
}

// NoteFirstStart forgives a replica's own transactions before pos, which has its fingerprint.
func (b *Binlog) NoteFirstStart(ctx context.Context, pos *event.Position) error {
	if !b.sv.HasMySQLGTIDs() || pos.ServerUUID != b.sv.UUID {
		return nil
	}
	if replica, err := b.IsReplica(ctx); err != nil || !replica {
		return err
	}
	// Its own clock has stamped those transactions.
	now, err := b.s.Query(ctx, "SELECT CAST(UNIX_TIMESTAMP(NOW(6)) * 1000000 AS UNSIGNED)")
	if err != nil {
		return err
	}
	return b.setErrant(ctx, pos, &event.Errant{Unread: pos.GTIDs.From(b.sv.UUID), Since: int64(now.Number(0, 0))})
}

// PredictErrant gives the end of the binlog what a reader from the saved position would know there.
func (b *Binlog) PredictErrant(ctx context.Context, end *event.Position, saved event.Position) error {
	if saved.File == "" && saved.GTIDs.IsEmpty() {
		return b.NoteFirstStart(ctx, end)
	}
	if !b.sv.HasMySQLGTIDs() || saved.GTIDs.IsEmpty() {
		return nil
	}
	if err := b.Forgive(ctx, &saved); err != nil {
		return err
	}
	backlog := end.GTIDs.Subtract(saved.GTIDs)
	own := backlog.From(b.sv.UUID)
	stillPrimary := own.Equal(backlog) && LastFromPrimary(&saved.Fingerprint, b.sv)
	replica, err := b.IsReplica(ctx)
	if err == nil && replica && !stillPrimary {
		err = b.classify(ctx, own, 0, func(t *event.Txn, harmless bool) {
			if harmless {
				saved.Fingerprint.NoteHarmless(t.GTID)
			}
		})
	}
	if err != nil {
		return err
	}
	return b.setErrant(ctx, end, saved.Fingerprint.Errant.Copy())
}

// setErrant completes e, and adds it to the fingerprint of pos.
func (b *Binlog) setErrant(ctx context.Context, pos *event.Position, e *event.Errant) error {
	pos.Fingerprint.Errant = e
	forgiven := e.Forgiven()
	if last := pos.Fingerprint.Last.GTID; last.IsZero() || !forgiven.Contains(last) {
		return nil
	}
	earlier, err := b.fingerprint(ctx, pos, forgiven)
	e.Before = earlier.Elsewhere().Last
	return withoutServerError(err)
}

// Forgive adapts pos to the errant transactions that this server has; see [event.Errant].
func (b *Binlog) Forgive(ctx context.Context, pos *event.Position) error {
	e := pos.Fingerprint.Errant
	if e == nil || b.sv.MariaDB || pos.GTIDs.IsEmpty() {
		return nil
	}
	forgiven := e.Forgiven()
	moved := pos.ServerUUID != b.sv.UUID
	if !moved { // only a program that keeps its own position can have taken another server's along
		forgiven = forgiven.Subtract(forgiven.From(b.sv.UUID))
	}
	if !moved && forgiven.IsEmpty() {
		return nil
	}
	executed, err := b.s.GTIDVariable(ctx, "gtid_executed")
	if err != nil {
		return err
	}
	if !moved {
		if lacking := forgiven.Subtract(executed); !lacking.IsEmpty() {
			pos.Forgive(e.Forgiven().Subtract(lacking))
		}
		return nil
	}
	shared := forgiven.Union(e.Omitted.Subtract(pos.GTIDs)).Intersect(executed)
	reused, err := b.reused(ctx, e, shared)
	if err == nil {
		pos.Forgive(shared.Subtract(reused))
	}
	return err
}

// reused returns the errant GTIDs that this server has used for changes of captured tables. Left
// out of the position, they are published, or their purge stops the stream (I3).
func (b *Binlog) reused(ctx context.Context, e *event.Errant, shared event.GTIDSet) (reused event.GTIDSet, _ error) {
	if shared.IsEmpty() {
		return reused, nil
	}
	reused, err := b.purgedSinceReset(ctx, e, shared.Intersect(e.Omitted).From(b.sv.UUID))
	if err != nil {
		return reused, err
	}
	err = b.classify(ctx, shared, e.Since, func(t *event.Txn, harmless bool) {
		if !harmless && t.Time > e.Since {
			reused.Add(t.GTID)
		}
	})
	return reused, withoutServerError(err)
}

// purgedSinceReset returns those of this server's own GTIDs that it has purged after a reset. A
// server that was rebuilt from a copy no longer lists as logged what was read from its binlog.
func (b *Binlog) purgedSinceReset(ctx context.Context, e *event.Errant, own event.GTIDSet) (none event.GTIDSet, _ error) {
	if own.IsEmpty() {
		return none, nil
	}
	purged, err := b.s.GTIDVariable(ctx, "gtid_purged")
	if err != nil || !purged.Contains(e.Before.GTID) {
		return none, err
	}
	logged, err := b.newestFile(ctx, func(before event.GTIDSet) bool { return before.Contains(e.Before.GTID) })
	if err != nil || logged != "" {
		return none, err
	}
	return own.Intersect(purged), nil
}

// classify reads the transactions of a set, and reports whether each leaves the captured tables
// alone. It covers about the last 1 GiB of binlog that has any, and no file that ended before since.
func (b *Binlog) classify(ctx context.Context, set event.GTIDSet, since int64, visit func(t *event.Txn, harmless bool)) error {
	if set.IsEmpty() {
		return nil
	}
	from, err := b.startOfSet(ctx, set, since)
	set = set.Subtract(from.GTIDs)
	if err != nil || from.File == "" || set.IsEmpty() {
		return err
	}
	changes := changeWatch{tables: b.captured()}
	var tables seenTables
	scan := b.scan(from)
	scan.Purpose = "a replica's own transactions"
	scan.Configure = func(o *binlog.Options) {
		o.Match = changes.tables.Match
		o.MatchSchema = changes.tables.MatchSchema
		o.Tables = &tables
		o.Harmless = func(*event.Txn, bool) (bool, error) { return true, nil }
	}
	hasRows := false
	for s, err := range b.Dumps.Events(ctx, scan) {
		if err != nil {
			return err
		}
		onlyOtherTables := s.Raw.Type == binlog.TypePayload && !tables.captured && !s.Truncated()
		if changes.touchesRows(s) && !onlyOtherTables {
			hasRows = true
		}
		end := s.End()
		if end == nil {
			continue
		}
		if t := end.Txn; !t.GTID.IsZero() && set.Contains(t.GTID) {
			visit(t, t.Evidence.Harmless && !hasRows)
		}
		if s.After.GTIDs.ContainsSet(set) {
			break
		}
		hasRows = false
	}
	return nil
}

// startOfSet returns the request of classify, with which the server skips all other transactions.
// It is empty if there is nothing to read.
func (b *Binlog) startOfSet(ctx context.Context, set event.GTIDSet, since int64) (from event.Position, _ error) {
	newest, err := b.newestFile(ctx, func(before event.GTIDSet) bool { return !before.ContainsSet(set) })
	if newest == "" {
		return from, err
	}
	files, err := b.s.Binlogs(ctx)
	last := indexOf(files, newest)
	if last < 0 {
		return from, err
	}
	oldest := lastFiles(files[:last+1], searchForLocalWrites)[0].Name
	files = files[indexOf(files, oldest):]
	first, err := lastAccepted(files, func(file string) (bool, error) {
		header, err := b.readHeader(ctx, file)
		return int64(header.Created) < since/1e6, err
	})
	if err != nil {
		return from, err
	}
	from = startOf(files[max(first, 0)].Name)
	header, err := b.readHeader(ctx, from.File)
	if err != nil {
		return from, err
	}
	executed, err := b.s.GTIDVariable(ctx, "gtid_executed")
	from.GTIDs = executed.Subtract(set).Union(header.Before)
	return from, err
}

// seenTables implements binlog.Tables. Only that sees into compressed transactions, and each table only once.
type seenTables struct{ captured bool }

func (t *seenTables) Table(*binlog.TableMap) (*event.Table, error) {
	t.captured = true
	return nil, nil
}

func (*seenTables) Changed(*binlog.Statement) error { return nil }

// Excused returns the GTIDs of pos that this server lacks, but need not have. It has executed has.
func (b *Binlog) Excused(ctx context.Context, pos *event.Position, has event.GTIDSet) (event.GTIDSet, error) {
	if b.sv.MariaDB {
		return b.deletedDomains(ctx, pos.GTIDs, has)
	}
	return pos.Fingerprint.Errant.Forgiven().Subtract(has), nil
}

// MayReplicate reports whether lag can explain err, a [IsBehind] error of a replica that has executed
// has, and does not replicate from this server. It never gets what only this server has.
func (b *Binlog) MayReplicate(err error, has event.GTIDSet, isReplica bool) bool {
	behind, _ := errors.AsType[*behindError](err)
	return !slices.ContainsFunc(origins(behind.missing), func(g event.GTID) bool {
		if b.wrote(g) {
			return isReplica
		}
		return !hasOrigin(has, g)
	})
}
