package connector

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/commit"
	"github.com/binlogmq/binlogmq/connector/internal/servers"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	longCommitWait     = time.Second // from then on, the reader looks for the reason
	reportedCommitWait = 10 * time.Second

	// The pause between two questions.
	shortestCommitPause = 2 * time.Millisecond
	longestCommitPause  = 250 * time.Millisecond
)

var (
	// errReleased ends a wait whose transaction may pass, although the Prover has not finished.
	errReleased = errors.New("the transaction may pass")

	errServerLeft = errors.New("leaving a server that does not commit")
)

// commitWait is the wait for one transaction. It has no deadline.
type commitWait struct {
	gate  *commitGate
	sv    *source.Server
	gtid  event.GTID
	start event.Position // of the transaction
	since time.Time

	long     bool
	hung     bool // no other evidence can come until that ends, and questions could wait for the binlog's lock
	reported bool

	// The search for the last commit. During a hang, it is repeated only after another commit.
	searchedAt time.Time
	foundIn    *commit.Progress // of the hang, if the search has succeeded during one
}

func newCommitWait(g *commitGate, sv *source.Server, gtid event.GTID) *commitWait {
	w := &commitWait{gate: g, sv: sv, gtid: gtid, since: time.Now()}
	w.start.ServerUUID = sv.UUID
	w.start.File, w.start.Offset = g.machine.Position()
	return w
}

// poll implements commit.Prover.Poll.
func (w *commitWait) poll(ctx context.Context, proven func() (bool, error)) error {
	for {
		asked := time.Now()
		if !w.hung {
			if ok, err := proven(); ok || err != nil {
				return err
			}
		}
		if time.Since(w.since) >= longCommitWait {
			if err := w.attend(ctx, asked); err != nil {
				return err
			}
		}
		// Most commits take a few milliseconds. A pause adds at most a quarter to a longer wait.
		pause := min(max(time.Since(w.since)/4, shortestCommitPause), longestCommitPause)
		if err := retry.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// attend does the reader's other work during a long wait. asked is when the latest question began.
func (w *commitWait) attend(ctx context.Context, asked time.Time) error {
	g, r := w.gate, w.gate.r
	w.long = true
	if r.c.servers.Selector.Left(w.sv) {
		return errServerLeft
	}
	if err := r.beforeBlocking(ctx, g.machine, binlog.TypeGTID); err != nil {
		return err
	}
	if g.guard.Idle != nil {
		if _, err := g.guard.Idle(); err != nil {
			return err
		}
	}
	complete := w.sv.GTIDs && r.last.GTIDs.ContainsSet(g.gtids)
	if !g.byGTID(w.gtid) {
		if err := g.asker.withSession(ctx, func(s *source.SQLSession) (err error) {
			complete, err = w.lookCloser(ctx, s)
			return err
		}); err != nil {
			return err
		}
		if g.beforeProof() {
			return errReleased
		}
	}
	if r.main {
		w.announce(complete, asked)
	}
	return w.report(ctx)
}

// announce tells the other parts of the Connector where the primary reader waits.
func (w *commitWait) announce(complete bool, asked time.Time) {
	r := w.gate.r
	wait := &servers.CommitWait{}
	if !r.byFile() {
		wait.GTIDs = r.last.GTIDs.Clone()
	}
	if complete {
		wait.CompleteAt = asked
	}
	r.c.watcher.Waiting(wait)
	if !r.byFile() || !w.sv.MariaDB { // MySQL reports its committed GTIDs itself
		here := w.start
		here.GTIDs = wait.GTIDs
		r.c.positions.NoteCommitted(here)
	}
}

// lookCloser finds the last commit in the binlog, because the server's counters do not prove all
// that is logged. complete means that no committed transaction follows the reader.
//
// Either commits hang, or MySQL counts a transaction that is not logged yet. For example, a backup
// blocks a replica's applier, so the count stays at one. That hides only the last logged transaction.
func (w *commitWait) lookCloser(ctx context.Context, s *source.SQLSession) (complete bool, err error) {
	g, c := w.gate, w.gate.r.c
	hang, err := s.Hang(ctx, w.sv)
	w.hung = hang != nil
	if err != nil {
		return false, err
	}
	upToDate := w.hung && w.foundIn != nil && w.foundIn.Released == hang.Released
	searchable := w.hung || !w.sv.MariaDB
	if searchable && !upToDate && time.Since(w.searchedAt) > reportedCommitWait {
		last, err := c.positions.On(s, w.sv).LastCommit(ctx, w.start)
		w.searchedAt = time.Now()
		w.foundIn = nil
		if err != nil {
			c.log.Debug("cannot find the source's last commit", "error", err)
			return false, nil // the next question notices a lost connection
		}
		w.foundIn = hang
		g.upTo = last
		upToDate = true
	}
	if w.hung || g.beforeProof() {
		return upToDate && w.sv.MariaDB, nil // MySQL's count also has sessions that have logged nothing
	}
	fellBack, err := s.FellBack(ctx, w.sv)
	if fellBack {
		g.upTo = w.start
		g.upTo.Offset++
	}
	return false, err
}

// report tells the operator of a wait once.
func (w *commitWait) report(ctx context.Context) error {
	if w.reported || time.Since(w.since) < reportedCommitWait {
		return nil
	}
	p, err := commit.Sample(ctx, w.gate.asker.query, w.sv.Commits())
	if err != nil {
		return err
	}
	w.reported = true
	r, cause := w.gate.r, causeOfWait(p)
	outage.WarnOfSource(r.c.log, "the source has not committed the next transaction", "file", w.start.File, "offset", w.start.Offset, "hint", cause)
	if r.main {
		text := fmt.Sprintf("the source has not committed the transaction at %s:%d; %s", w.start.File, w.start.Offset, cause)
		r.c.state.update(func(s *Status) { s.CommitWait = text })
	}
	return nil
}

func causeOfWait(p commit.Progress) string {
	switch {
	case p.Waiting && p.Replicas == 0:
		return "it waits for a semi-synchronous replica, and none is connected"
	case p.Waiting:
		return "it waits for a semi-synchronous replica, which may be slow or cut off"
	}
	return "its disk may be slow, or without GTIDs another transaction in progress may hide the commit"
}

func (w *commitWait) end() {
	r := w.gate.r
	if w.reported {
		r.c.log.Info("no longer waiting for the commit", "waited", time.Since(w.since).Round(time.Second))
	}
	if w.long && r.main {
		r.c.watcher.Waiting(nil)
		r.c.state.update(func(s *Status) { s.CommitWait = "" })
	}
}
