package position

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/commit"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	commitPatience = time.Second // after which End looks for another way than waiting
	commitAttempts = 10
)

var errUnproven = errors.New("no proof of a commit yet")

// End returns the current end of the binlog. If the destination waits for commits, only committed
// transactions precede that position. On MySQL without GTIDs, each transaction that a replica has
// been applying for a while may hide one more commit, which then follows it.
func (b *Binlog) End(ctx context.Context) (event.Position, error) { return b.end(ctx, false) }

// ExactEnd is [Binlog.End] for a caller that relates the position to what the tables show.
// It fails instead of ending before commits that a replica's applier hides.
func (b *Binlog) ExactEnd(ctx context.Context) (event.Position, error) { return b.end(ctx, true) }

func (b *Binlog) end(ctx context.Context, exact bool) (event.Position, error) {
	if !b.sv.AwaitsCommits() {
		return b.loggedEnd(ctx)
	}
	for range commitAttempts {
		end, err := b.committedEnd(ctx, exact)
		if !errors.Is(err, errUnproven) {
			return end, err
		}
	}
	if !b.sv.MariaDB && !b.s.Hung() {
		return event.Position{}, errcode.SourceCommitPending.Errorf("%s has a transaction in progress, which without GTIDs hides its last commit", b.s.Address).
			WithFix("wait for that transaction, or for the backup that blocks it")
	}
	return event.Position{}, b.s.CommitPending("the end of its binlog is unknown")
}

// committedEnd waits a moment for the logged transactions, and otherwise ends before them.
func (b *Binlog) committedEnd(ctx context.Context, exact bool) (event.Position, error) {
	end, err := b.loggedEnd(ctx)
	if err != nil {
		return end, err
	}
	if !b.s.Hung() {
		logged := end
		logged.GTIDs = event.GTIDSet{} // MySQL reports only the committed ones
		if err := b.prover().Position(ctx, logged, nil); !errors.Is(err, errUnproven) {
			return end, err
		}
	}
	hang, err := b.s.Hang(ctx, b.sv)
	switch {
	case err != nil:
		return end, err
	case hang != nil, b.sv.HasMySQLGTIDs(): // a replica's applier owns a GTID long before it logs that
		return b.cachedLastCommit(ctx)
	}
	if excused, err := b.s.FellBack(ctx, b.sv); excused || err != nil {
		return end, err
	}
	if exact || b.sv.MariaDB {
		return end, errUnproven
	}
	return b.cachedLastCommit(ctx)
}

// NoteCommitted records a transaction boundary, with its GTIDs, that only committed transactions precede.
// While commits hang, [Binlog.End] searches from there. The caller must not modify pos afterward.
func (i *Inspector) NoteCommitted(pos event.Position) { i.committed.Store(&pos) }

// cachedLastCommit reads each part of the binlog only once during a hang.
func (b *Binlog) cachedLastCommit(ctx context.Context) (event.Position, error) {
	known := cmp.Or(b.committed.Load(), &event.Position{})
	end, err := b.LastCommit(ctx, *known)
	if err != nil {
		b.committed.Store(nil) // the binlog may have been reset
		return end, err
	}
	b.NoteCommitted(end)
	end.GTIDs = end.GTIDs.Clone()
	return end, nil
}

func (b *Binlog) prover() *commit.Prover {
	deadline := time.Now().Add(commitPatience)
	poll := func(ctx context.Context, proven func() (bool, error)) error {
		pause := retry.Backoff{Min: 2 * time.Millisecond, Max: 100 * time.Millisecond}
		for time.Now().Before(deadline) {
			if ok, err := proven(); ok || err != nil {
				return err
			}
			if err := pause.Wait(ctx); err != nil {
				return err
			}
		}
		return errUnproven
	}
	return &commit.Prover{Server: b.sv.Commits(), Query: b.s.Rows, Poll: poll}
}

// LastCommit returns the position before the first uncommitted transaction. It is for a server
// whose commits stay unproven, because it reads the last file. known may be a transaction boundary that
// only committed transactions precede, from which that read begins. On MariaDB, it must have its GTIDs.
func (b *Binlog) LastCommit(ctx context.Context, known event.Position) (event.Position, error) {
	if b.sv.MariaDB {
		p, err := commit.Sample(ctx, b.s.Rows, b.sv.Commits())
		if err != nil {
			return p.View, err
		}
		return b.confirmView(ctx, startOfSearch(known, p.View), p.View)
	}
	end, pending, err := b.pendingAtEnd(ctx)
	if err == nil {
		end.Offset, err = b.firstPending(ctx, startOfSearch(known, end).Offset, end, pending)
	}
	return end, err
}

func startOfSearch(known, end event.Position) event.Position {
	if known.ServerUUID == end.ServerUUID && known.File == end.File && known.Offset <= end.Offset {
		return known
	}
	return event.Position{File: end.File, Offset: fileStart}
}

// pendingAtEnd returns the reported end, and how many of the transactions without a GTID before it are pending.
func (b *Binlog) pendingAtEnd(ctx context.Context) (end event.Position, pending uint64, err error) {
	end, err = b.reportedEnd(ctx)
	if err != nil || b.sv.GTIDs {
		return end, 0, err
	}
	for range commitAttempts {
		before := end
		if pending, err = b.prover().Pending(ctx); err != nil {
			return end, 0, err
		}
		if end, err = b.reportedEnd(ctx); err != nil || before.Reached(&end) {
			return end, pending, err
		}
	}
	return end, 0, errUnproven
}

// firstPending returns the offset of MySQL's first uncommitted transaction, or else that of end.
// Commits follow the binlog's order, so those without a GTID are the last ones.
func (b *Binlog) firstPending(ctx context.Context, from uint64, end event.Position, pending uint64) (uint64, error) {
	committed := end.GTIDs
	if !b.sv.GTIDs || b.sv.Dialect().Version < 50700 {
		var err error
		if committed, err = b.prover().Committed(ctx, event.GTIDSet{}); err != nil {
			return 0, err
		}
	}
	var last []uint64 // the starts of the latest transactions without a GTID
	for t, err := range b.transactions(ctx, source.BinlogFile{Name: end.File, Size: end.Offset}, from) {
		switch {
		case err != nil:
			return 0, err
		case t.anonymous():
			last = append(last, t.start)
			last = last[len(last)-min(len(last), int(pending)):]
		case !committed.Contains(t.gtid):
			return t.start, nil
		}
	}
	return append(last, end.Offset)[0], nil
}

// confirmView returns MariaDB's view with its GTIDs, if a commit has moved the view there.
// The last event of a file's header is a checkpoint too; see [commit.Prover.MariaDB].
func (b *Binlog) confirmView(ctx context.Context, from, view event.Position) (event.Position, error) {
	view.GTIDs = from.GTIDs
	if from.Offset == view.Offset {
		return view, nil
	}
	for step, err := range b.Dumps.Events(ctx, b.scan(event.Position{File: from.File, Offset: from.Offset})) {
		if err != nil {
			return view, err
		}
		if step.After.Offset < view.Offset {
			continue
		}
		if step.Raw.Type == binlog.TypeBinlogCheckpoint || step.After.Offset > view.Offset {
			break
		}
		view.GTIDs = from.GTIDs.Union(step.After.GTIDs)
		return view, nil
	}
	return view, b.s.CommitPending("the position of its last commit is unknown")
}
