package connector

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/snapshotter"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func (c *Connector) newSnapshotRunner() *snapshotter.Runner {
	tables := c.tableReader()
	tables.Budget = c.dialer.Budget
	return snapshotter.New(snapshotter.Options{
		Limits: c.opt.Config.Snapshot, ChunkRows: c.opt.ChunkRows, Destination: c.opt.Config.Name, User: c.opt.Config.Source.User,
		Captured: c.opt.Tables, Numbering: c.numbering(), Store: c.opt.Snapshots, Logger: c.log,
		Reader: tables, Classify: c.diag.Classify, SkipsUpdates: c.opt.SkipsUpdates, NewGuard: c.opt.GuardRemovals, HeldBack: c.heldBack,
		Recipients: c.recipients, Drift: c.opt.Drift,
		OnLarge: func(size int) {
			if c.dumps.OnLarge != nil {
				c.dumps.OnLarge(size)
			}
		},
	})
}

// heldBack is snapshotter.Options.HeldBack.
func (c *Connector) heldBack(clients []string, caseless bool) func(tablename.Name) bool {
	if c.opt.HeldBack == nil {
		return func(tablename.Name) bool { return false }
	}
	matches := c.opt.HeldBack(clients)
	return func(n tablename.Name) bool {
		return matches(n.WithCaseless(caseless))
	}
}

// recipients is snapshotter.Options.Recipients.
func (c *Connector) recipients(ctx context.Context, r *snapshot.Request, caseless bool) (snapshotter.RecipientsOf, error) {
	if c.opt.Recipients == nil {
		return nil, nil
	}
	of, err := c.opt.Recipients(ctx, r)
	if of == nil {
		return nil, err
	}
	return func(n tablename.Name) ([]string, bool) {
		return of(n.WithCaseless(caseless))
	}, err
}

// numbering names the capture settings that ordinals depend on. It is stored.
func (c *Connector) numbering() string {
	name := fmt.Sprintf("%t %q", c.opt.allVersions(), tablefilter.Identity(c.opt.Tables.Patterns()))
	if c.opt.Config.Versioned == config.VersionedCurrent { // the default is not part of the name
		name += " declared periods"
	}
	return name
}

func (c *Connector) snapshotStatus() Snapshot {
	if c.snapshots == nil {
		return Snapshot{}
	}
	s := c.snapshots.Status()
	chunks, bytes := c.opt.Snapshots.Pending()
	return Snapshot{
		State: SnapshotState(s.State), Since: s.Since, Request: s.Request, Reason: s.Reason, Table: s.Table, Tables: s.Tables, Done: s.Done, Rows: s.Rows,
		PendingChunks: chunks, PendingBytes: bytes, Warning: s.Warning, Err: s.Err, Report: s.Report,
	}
}

// chunkInserter is the part of a reader that puts snapshot chunks into the stream.
type chunkInserter struct {
	log       *snapshot.Reading   // saved chunks; nil without snapshots
	live      *snapshotter.Stream // new chunks; nil except for the primary reader
	machine   *binlog.Machine
	numbering string
}

// connectSnapshots prepares a connection for chunks. end is the binlog end at
// connection time.
func (r *reader) connectSnapshots(ctx context.Context, sv *source.Server, m *binlog.Machine, guard *dump.Guard, end event.Position) (disconnect func()) {
	r.chunks = chunkInserter{log: r.chunks.log, machine: m, numbering: r.c.numbering()}
	if !r.main || r.c.snapshots == nil {
		return func() {}
	}
	r.chunks.live = r.c.snapshots.Attach(ctx, snapshotter.Source{
		Machine: m, Reading: r.chunks.log, Caseless: sv.Caseless(), End: end, GTIDs: r.emittedGTIDs, Wake: guard.Wake,
		StoreError: func(err error) error { return &stateError{r.c.diag.StopOf(err)} },
		NeededColumns: func(clients []string, t *event.Table) ([]bool, error) {
			if r.c.opt.NeededColumns == nil {
				return nil, nil
			}
			t, err := r.chunkTables.withLineage(t)
			if err != nil {
				return nil, err
			}
			return r.c.opt.NeededColumns(ctx, clients, t)
		},
	})
	guard.Idle = func() (bool, error) {
		if !r.canServeSnapshots() {
			return false, nil
		}
		if err := r.chunks.live.Serve(); err != nil {
			return true, err
		}
		return true, r.flush(ctx)
	}
	return r.chunks.live.Detach
}

func (r *reader) canServeSnapshots() bool {
	return r.chunks.live.Pending() && !r.chunks.machine.Open() && !r.replay
}

// emittedGTIDs returns the transactions that are delivered or in the batch.
func (r *reader) emittedGTIDs() event.GTIDSet {
	at := r.last
	at.GTIDs = at.GTIDs.Clone()
	for _, e := range r.batch {
		if e.Kind == event.End {
			at.Advance(e)
		}
	}
	return at.GTIDs
}

// insertChunks runs between transactions. It emits the chunks that were saved at
// this position, and then new ones.
func (r *reader) insertChunks(ctx context.Context) error {
	for m := r.chunks.machine; ; {
		chunk, err := r.chunks.log.At(ctx, m.Ordinal(), r.chunks.numbering)
		switch {
		case errors.Is(err, snapshot.ErrMissed):
			return r.chunksMisplaced(err)
		case err != nil:
			return &stateError{r.c.diag.StopOf(err)}
		case chunk == nil && r.canServeSnapshots():
			return r.chunks.live.Serve()
		case chunk == nil:
			return nil
		}
		if err := m.Insert(snapshotter.Insertion(chunk)); err != nil {
			return err
		}
	}
}

// chunksMisplaced returns the stop error for a stream whose ordinals changed after
// a chunk was inserted (I5: a replay gives the same sequences).
func (r *reader) chunksMisplaced(err error) error {
	stop := r.c.diag.Fatal(errcode.SnapshotPositionLost, "saved snapshot chunks do not fit the stream",
		"unless the source lost transactions, restore the whole state from one backup", err)
	stop.File, stop.Offset = r.last.File, r.last.Offset
	if m := r.chunks.machine; m != nil {
		stop.File, stop.Offset = m.Position()
	}
	return stop
}
