package position

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"uuid"

	"github.com/binlogmq/binlogmq/connector/internal/commit"
	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// errCommitting means that published transactions are still in progress on this server.
var errCommitting = errors.New("waiting for the source to commit transactions that have been published")

// CheckExecuted fails if the server lacks published transactions. The error is temporary
// if it is about to commit them.
func (b *Binlog) CheckExecuted(ctx context.Context, set event.GTIDSet) error {
	committing, err := b.ownedGTIDs(ctx) // first, because they move on to gtid_executed
	if err != nil {
		return err
	}
	missing, has, err := b.Missing(ctx, set)
	switch {
	case err != nil || missing.IsEmpty():
		return err
	case committing.ContainsSet(missing):
		return fmt.Errorf("%s: %w: %s", b.s.Address, errCommitting, missing.String())
	}
	lost := b.Diag.Gone(event.ErrNoPosition, "the source lacks transactions that have been published: "+missing.String(), remedy.Reset, nil)
	// A server has the earlier transactions of a lost primary, but none of a replica.
	replicated := func(g event.GTID) bool { return b.wrote(g) || hasOrigin(has, g) }
	if !missing.ContainsSet(set) && !slices.ContainsFunc(origins(missing), replicated) {
		return &behindError{errcode.Continue.Mark(lost), missing}
	}
	return &behindError{lost, missing}
}

// hasOrigin reports whether a set has any transaction of the server that wrote g. On MariaDB, that is assumed.
func hasOrigin(set event.GTIDSet, g event.GTID) bool {
	return g.IsMariaDB() || !set.From(uuid.UUID(g.SID).String()).IsEmpty()
}

// Missing returns the transactions of a set that the server lacks, apart from deleted domains, and all that it has.
func (b *Binlog) Missing(ctx context.Context, set event.GTIDSet) (missing, has event.GTIDSet, err error) {
	has, part, err := b.s.ExecutedGTIDs(ctx, b.sv, set)
	if err != nil {
		return missing, has, err
	}
	excused, err := b.Excused(ctx, &event.Position{GTIDs: part}, has)
	return part.Subtract(has).Subtract(excused), has, err
}

// checkLogged is [Binlog.CheckExecuted], but accepts commits in progress that were read from
// this very binlog. MySQL sends a transaction before a semi-synchronous replica has
// acknowledged it, and adds it to gtid_executed only afterward.
func (b *Binlog) checkLogged(ctx context.Context, pos *event.Position) error {
	err := b.CheckExecuted(ctx, pos.GTIDs)
	if errors.Is(err, errCommitting) && pos.ServerUUID == b.sv.UUID && pos.File != "" {
		return nil
	}
	return err
}

// ownedGTIDs returns the transactions that are in progress. MariaDB needs no such list,
// because its GTID state includes all that it has logged.
func (b *Binlog) ownedGTIDs(ctx context.Context) (event.GTIDSet, error) {
	if b.sv.MariaDB {
		return event.GTIDSet{}, nil
	}
	return commit.Owned(ctx, b.s.Rows)
}
