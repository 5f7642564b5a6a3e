package commit

import (
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// ErrNoEvidence means that the server does not report which transactions have committed.
var ErrNoEvidence = errors.New("the server does not report pending commits")

// Query runs a statement, and returns its rows with "" for NULL.
type Query func(ctx context.Context, sql string) ([][]string, error)

// Value returns the last column of the first row, or "" without rows.
func (q Query) Value(ctx context.Context, sql string) (string, error) {
	rows, err := q(ctx, sql)
	if len(rows) == 0 {
		return "", err
	}
	return rows[0][len(rows[0])-1], err
}

// Server is what the evidence depends on.
type Server struct {
	UUID      string
	Version   int
	MariaDB   bool
	GTIDs     bool // gtid_mode is ON
	AfterSync bool // semi-synchronous replication, if it is on, waits before the commit
}

// Prover waits for commits on one server. A restart of the server invalidates it.
// It is not safe for concurrent use.
type Prover struct {
	Server Server
	Query  Query

	// Poll calls proven until that returns true or an error. It decides how often, and for how long.
	Poll func(ctx context.Context, proven func() (bool, error)) error

	orderedAt time.Time // when binlog_order_commits was last seen to be ON
	views     views
}

// Position waits until every transaction before pos has committed. later is as for [Prover.Anonymous].
func (p *Prover) Position(ctx context.Context, pos event.Position, later func() uint64) error {
	if p.Server.MariaDB {
		_, err := p.MariaDB(ctx, pos)
		return err
	}
	if p.Server.GTIDs && !pos.GTIDs.IsEmpty() {
		_, err := p.GTIDs(ctx, pos.GTIDs)
		return err
	}
	// Both kinds count, because gtid_mode can be permissive or change online.
	if err := p.owned(ctx); err != nil {
		return err
	}
	err := p.Anonymous(ctx, pos, later)
	if errors.Is(err, ErrNoEvidence) && p.Server.GTIDs {
		return nil // MySQL 5.6 cannot mix the two kinds
	}
	return err
}
