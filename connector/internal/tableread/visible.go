package tableread

import (
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/commit"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// The stream may have delivered a transaction that has not committed; see package commit.
// A chunk read then would publish an old row after its newer change (I4: changes of a key
// arrive in order), so each chunk first waits for those commits.

const (
	// visibleTimeout is how long a chunk waits before it is reported and retried.
	visibleTimeout = time.Minute

	// DefaultSettle is how long a commit is assumed to take on servers that offer
	// no evidence: MySQL 5.6 without GTIDs, and MariaDB while an XA transaction
	// stays prepared.
	DefaultSettle = time.Second
)

// Watermark is a binlog position whose transactions a read must see. The zero
// value demands nothing.
type Watermark struct {
	Position event.Position

	// Tracked is how long before Position the caller began to track changes. It
	// counts toward Reader.Settle, so that the waits of successive chunks overlap.
	Tracked time.Duration

	// Later counts the transactions without a GTID that the stream has read after
	// Position. If it is nil, the Reader looks at the binlog itself.
	Later func() uint64
}

// visibility is what a link knows about committed transactions.
type visibility struct {
	prover *commit.Prover // nil until the first wait

	position event.Position // of the latest watermark
	since    time.Time      // when it was first seen
	proven   bool

	xaCommits string    // the server's count of XA COMMIT statements
	xaSince   time.Time // when that count was first seen
}

// WaitVisible waits until SELECT sees every transaction that is logged now.
func (r *Reader) WaitVisible(ctx context.Context) error {
	return r.use(ctx, "", func(l *link) error {
		end, err := l.BinlogEnd(ctx)
		if err == nil {
			_, err = l.waitVisible(ctx, Watermark{Position: end})
		}
		return err
	})
}

// waitVisible waits until SELECT sees every transaction up to the watermark. It
// reports whether it had to rely on elapsed time.
func (l *link) waitVisible(ctx context.Context, w Watermark) (assumed bool, err error) {
	v, pos := &l.visibility, w.Position
	switch {
	case pos.File == "" && pos.GTIDs.IsEmpty():
		return false, nil
	case pos.File != v.position.File || pos.Offset != v.position.Offset || !pos.GTIDs.Equal(v.position.GTIDs):
		v.position, v.since = pos, time.Now()
	case v.proven:
		return false, nil
	}
	if v.prover == nil {
		v.prover = &commit.Prover{Server: l.server.Commits, Query: l.Query, Poll: l.poll}
	}
	if l.server.MariaDB {
		assumed, err = l.waitXACommits(ctx, w)
	}
	if err == nil {
		err = v.prover.Position(ctx, pos, w.Later)
	}
	if errors.Is(err, commit.ErrNoEvidence) {
		return true, retry.Sleep(ctx, l.reader.Settle-max(w.Tracked, time.Since(v.since)))
	}
	v.proven = err == nil && !assumed
	return assumed, err
}

// waitXACommits covers MariaDB's XA COMMIT, which a consistent snapshot does not
// wait for. XA RECOVER lists a transaction until its commit is visible. It does
// not say which ones are committing, so those that outlast Settle count as idle.
func (l *link) waitXACommits(ctx context.Context, w Watermark) (assumed bool, err error) {
	commits, err := queryValue(ctx, l, "SHOW GLOBAL STATUS LIKE 'Com_xa_commit'")
	if err != nil || commits == "0" {
		return false, err
	}
	v := &l.visibility
	if commits != v.xaCommits {
		v.xaCommits, v.xaSince = commits, time.Now()
	}
	var pending map[string]bool
	err = l.poll(ctx, func() (bool, error) {
		if time.Since(v.xaSince) > l.reader.Settle {
			return true, nil
		}
		rows, err := l.Query(ctx, "XA RECOVER")
		remaining := map[string]bool{}
		for _, row := range rows {
			if xid := row[len(row)-1]; pending == nil || pending[xid] {
				remaining[xid] = true
			}
		}
		pending = remaining
		return len(pending) == 0 || w.Tracked >= l.reader.Settle, err
	})
	return len(pending) > 0, err
}

// poll waits until visible returns true, for at most visibleTimeout.
func (l *link) poll(ctx context.Context, visible func() (bool, error)) error {
	begin := time.Now()
	backoff := retry.Backoff{Min: time.Millisecond, Max: 100 * time.Millisecond}
	for {
		if ok, err := visible(); ok || err != nil {
			return err
		}
		if time.Since(begin) > visibleTimeout {
			return errcode.SnapshotCommitPending.Errorf("logged transactions are not confirmed as committed after %v on %s", visibleTimeout, l.server.Address)
		}
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
}
