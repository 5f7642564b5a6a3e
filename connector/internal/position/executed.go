package position

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/internal/commit"
	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/event"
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
	has, part, err := b.s.ExecutedGTIDs(ctx, b.sv, set)
	switch missing := part.Subtract(has); {
	case err != nil || missing.IsEmpty():
		return err
	case committing.ContainsSet(missing):
		return fmt.Errorf("%s: %w: %s", b.s.Address, errCommitting, missing.String())
	default:
		return &behindError{b.Diag.Gone(event.ErrNoPosition, "the source lacks transactions that have been published: "+missing.String(), remedy.Reset, nil)}
	}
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
