package connector

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/commit"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
)

// commitGate implements source.wait_for_commit for one stream. It holds each transaction back at
// its first event. The other events stay in the socket, so memory is bounded (I9), and nothing
// after the reader learns of them. One answer covers all that has committed, also a whole backlog.
type commitGate struct {
	r       *reader
	sv      *source.Server // as it was at connection time
	own     *source.Server // sv, if it makes a secondary reader wait
	machine *binlog.Machine
	guard   *dump.Guard
	asker   commitAsker
	prover  commit.Prover

	// What is proven to have committed. MySQL's transactions need one of these, and MariaDB's both.
	gtids event.GTIDSet
	upTo  event.Position
}

func newCommitGate(r *reader, cat *catalog.Catalog, sv *source.Server) *commitGate {
	g := &commitGate{r: r, sv: sv, asker: newCommitAsker(cat, r.c.opt.ReadTimeout)}
	g.prover.Query = g.asker.query
	if !r.main && sv.AwaitsCommits() { // no primary reader may be watching the settings
		g.own = sv
	}
	return g
}

// admitter returns the function for binlog.Options.Admit.
func (g *commitGate) admitter(ctx context.Context) func(event.GTID) error {
	if mode := g.sv.WaitForCommit; mode != source.WaitAuto && mode != source.WaitAlways {
		return nil
	}
	return func(gtid event.GTID) error {
		current := g.r.c.watcher.Awaiting()
		if current == nil {
			current = g.own
		}
		if current == nil || g.proven(gtid) {
			return nil
		}
		return g.wait(ctx, current, gtid)
	}
}

// proven reports whether the next transaction is known to have committed.
func (g *commitGate) proven(gtid event.GTID) bool {
	switch {
	case gtid.IsZero():
		return g.beforeProof()
	case g.sv.MariaDB:
		return g.gtids.Contains(gtid) && g.beforeProof()
	}
	return g.gtids.Contains(gtid)
}

func (g *commitGate) beforeProof() bool {
	file, start := g.machine.Position()
	if file == g.upTo.File {
		return start < g.upTo.Offset
	}
	return event.FileNumber(file) < event.FileNumber(g.upTo.File)
}

func (g *commitGate) byGTID(gtid event.GTID) bool { return !g.sv.MariaDB && !gtid.IsZero() }

// wait returns once the next transaction has committed. current has the server's latest settings.
func (g *commitGate) wait(ctx context.Context, current *source.Server, gtid event.GTID) error {
	if err := g.r.beforeBlocking(ctx, g.machine, binlog.TypeGTID); err != nil {
		return err
	}
	defer stuck.Wait(ctx).End() // for the commit
	if !current.Is(g.sv) {      // a secondary reader has not followed a failover yet
		current = g.sv
	}
	w := newCommitWait(g, current, gtid)
	defer w.end()
	g.prover.Server = current.Commits()
	g.prover.Poll = w.poll
	err := g.prove(ctx, gtid, w.start)
	g.r.lookedUp = false // no later transaction waits for these questions
	if errors.Is(err, errReleased) {
		return nil
	}
	return err
}

func (g *commitGate) prove(ctx context.Context, gtid event.GTID, start event.Position) error {
	if g.byGTID(gtid) {
		var awaited event.GTIDSet
		awaited.Add(gtid)
		return g.prover.Poll(ctx, func() (_ bool, err error) {
			g.gtids, err = g.prover.Committed(ctx, awaited)
			return g.proven(gtid), err
		})
	}
	var end event.Position
	var err error
	if g.sv.MariaDB {
		end, err = g.proveMariaDB(ctx, start)
	} else {
		end, err = g.proveAnonymous(ctx, start)
	}
	if err == nil {
		g.upTo = end
	}
	return err
}

// proveMariaDB first notes the GTIDs that are logged, because a view says nothing about later ones.
func (g *commitGate) proveMariaDB(ctx context.Context, start event.Position) (view event.Position, err error) {
	logged, err := g.prover.Logged(ctx)
	if err != nil {
		return view, err
	}
	g.gtids = logged
	g.upTo = event.Position{}
	start.Offset++ // any view after a transaction's start includes it
	return g.prover.MariaDB(ctx, start)
}

// proveAnonymous waits for all transactions without a GTID that are logged now, and returns where they end.
func (g *commitGate) proveAnonymous(ctx context.Context, start event.Position) (end event.Position, err error) {
	err = g.asker.withSession(ctx, func(s *source.SQLSession) (err error) {
		status := s.LoggedStatus
		if s.Hung() {
			status = s.BinlogStatus
		}
		end.File, end.Offset, _, err = status(ctx, g.sv)
		return err
	})
	switch {
	case err != nil:
		return end, err
	case event.FileNumber(end.File) > event.FileNumber(start.File): // a rotation waits for all commits in its file
		return event.Position{File: end.File}, nil
	case end.File != start.File || end.Offset <= start.Offset:
		return end, errBinlogReplaced
	}
	return end, g.prover.Anonymous(ctx, end, nil)
}
