package position

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/event"
)

// NoteDeletedDomains saves the MariaDB domains of pos that its own server no longer has. They stay
// in the position, because a server that still has one would otherwise send it from its beginning.
func (b *Binlog) NoteDeletedDomains(ctx context.Context, pos *event.Position) error {
	if !pos.GTIDs.IsMariaDB() || !b.sv.WasNamed(pos.ServerUUID) {
		return nil
	}
	has, _, err := b.s.ExecutedGTIDs(ctx, b.sv, pos.GTIDs)
	deleted := otherDomains(pos.GTIDs, has)
	if err != nil || deleted.IsEmpty() {
		return err
	}
	return b.Diag.StopOf(b.History.NoteDeletedDomains(ctx, deleted))
}

// deletedDomains returns the last transactions of the deleted domains that this server lacks.
// It has executed has.
func (b *Binlog) deletedDomains(ctx context.Context, read, has event.GTIDSet) (deleted event.GTIDSet, err error) {
	absent := otherDomains(read, has)
	if absent.IsEmpty() {
		return deleted, nil
	}
	deleted, err = b.History.DeletedDomains(ctx)
	deleted = otherDomains(deleted, has)
	unexplained := lastGTIDs(absent.Subtract(deleted))
	rest := otherDomains(read, absent)
	if err != nil || !slices.ContainsFunc(unexplained, b.wrote) || rest.IsEmpty() {
		return deleted, b.Diag.StopOf(err)
	}
	// This server wrote a domain, so it has deleted it. That needs a purge of the domain's files.
	// If a later file has a transaction that was read, so were they.
	first, err := b.Resolver(dump.Identity{}).earliest(ctx)
	if err != nil || first.GTIDs.ContainsSet(rest.LastOfDomains()) || rest.Behind(first.GTIDs) {
		return deleted, err
	}
	for _, g := range unexplained {
		if b.wrote(g) {
			deleted.Add(g)
		}
	}
	return deleted, nil
}

// checkDeletedDomains fails if a domain was deleted before pos had all of it. The server would ignore that.
func (b *Binlog) checkDeletedDomains(ctx context.Context, pos *event.Position) error {
	deleted, _ := b.History.DeletedDomains(ctx) // the reader reports a history that it cannot load
	if !pos.GTIDs.Behind(deleted) {
		return nil
	}
	has, _, err := b.s.ExecutedGTIDs(ctx, b.sv, pos.GTIDs)
	deleted = otherDomains(deleted, has)
	if err == nil && pos.GTIDs.Behind(deleted) {
		return b.Diag.Purged("the source has deleted a GTID domain with transactions that have not been read yet: "+deleted.Subtract(pos.GTIDs).String(), nil)
	}
	return err
}

// otherDomains returns the part of set in the domains that has lacks.
func otherDomains(set, has event.GTIDSet) (other event.GTIDSet) {
	known := lastGTIDs(has)
	for _, g := range origins(set) {
		if !slices.ContainsFunc(known, func(k event.GTID) bool { return k.Domain == g.Domain }) {
			other.Add(g)
		}
	}
	return other
}
