package connector

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
)

// attempt connects and reads until an error occurs.
func (r *reader) attempt(ctx context.Context) error {
	c := r.c
	r.batch, r.size = r.batch[:0], 0
	if err := r.loadSnapshots(ctx); err != nil {
		return err
	}
	s, sv, err := c.servers.ConnectFor(ctx, r.last)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := r.verifySource(ctx, s, sv); err != nil {
		return err
	}
	charsets, err := s.Charsets(ctx, sv)
	if err != nil {
		return err
	}
	lookups := stuck.Shared(ctx)
	cat := c.defs.Catalog(lookups, s.Address, sv)
	defer cat.Close()
	r.full = sv.Vars["binlog_row_metadata"] == "FULL"
	look := &schemaSource{ctx: lookups, r: r, cat: cat, sv: sv, addr: s.Address, charsets: charsets}
	view, err := look.view()
	if err != nil {
		return err
	}
	r.restores = &restoreWatch{r: r, sv: sv, catalog: cat}
	cat.OnLookup = func() { r.lookedUp = true }
	r.commits = newCommitGate(r, cat, sv)
	m := r.newMachine(ctx, look, view)
	r.restores.machine = m
	r.commits.machine = m
	defer m.Close()
	return r.recheckLoss(r.readStream(ctx, s, look, m), sv)
}

// loadSnapshots verifies that all snapshot chunks after the cursor still exist.
func (r *reader) loadSnapshots(ctx context.Context) error {
	log := r.c.opt.Snapshots
	if log == nil {
		return nil
	}
	if err := log.Load(ctx); err != nil {
		return &stateError{r.c.diag.StopOf(err)}
	}
	if log.Lacks(r.ordinal) {
		return r.chunksMisplaced(fmt.Errorf("%w: chunks after ordinal %d were already deleted", snapshot.ErrMissed, r.ordinal))
	}
	return nil
}

// verifySource checks the position, the replica identity and, for the primary
// reader, that the source logs the captured tables.
func (r *reader) verifySource(ctx context.Context, s *source.SQLSession, sv *source.Server) error {
	c := r.c
	if err := c.diag.CheckCommitEvidence(sv); err != nil {
		return err
	}
	if err := r.patience.Judge(ctx, s, sv, &r.last, r.checkServer(ctx, s, sv)); err != nil {
		return err
	}
	if err := r.claim.Admit(ctx, s, sv); err != nil || !r.main {
		return err
	}
	if err := c.servers.NoteRole(ctx, s, sv, &r.last); err != nil {
		return err
	}
	if err := c.servers.Selector.Primary.Save(ctx); err != nil {
		return &stateError{c.diag.StopOf(err)}
	}
	c.tableWarnings.Do(func() { r.background(func(ctx context.Context) { c.checker.WarnAboutTables(ctx, s.Address, sv) }) })
	return c.watcher.ReportUnlogged(ctx, s, sv)
}

// newMachine returns the decoder for a stream that starts at r.last.
func (r *reader) newMachine(ctx context.Context, look *schemaSource, view *schema.View) (m *binlog.Machine) {
	c, sv, charsets := r.c, look.sv, look.charsets
	from := r.last
	from.GTIDs = r.last.GTIDs.Clone()
	xa := &prepared{ctx: ctx, c: c, scan: look.scanAs(dump.RereadSlot, "the rows of a prepared or large transaction")}
	tables := c.opt.tables(sv)
	var ended func() error
	if c.opt.Snapshots != nil {
		ended = func() error { return r.insertChunks(ctx) }
	}
	build := schema.New(schema.Options{
		MariaDB: sv.MariaDB, Version: sv.Version, Caseless: sv.Caseless(), From: c.opt.Config.Schema, AllVersions: c.opt.allVersions(), Charsets: charsets, View: view,
		Narrowed: c.defs.narrows, DeclaredPeriods: c.opt.declaredPeriods(), Defaults: c.opt.Defaults, Built: c.opt.OnRows,
	})
	var reorders func(uint32) bool
	if !sv.KeepsCommitOrder() {
		reorders = func(origin uint32) bool { return origin != sv.ID }
	}
	return binlog.NewMachine(binlog.Options{
		Admit: r.commits.admitter(ctx), Reorders: reorders, Harmless: r.wroteAsReplica(ctx, look), Reopened: func() error { return r.restores.beforeRows(ctx) },
		Destination: c.opt.Config.Name, ServerUUID: sv.UUID, Server: sv.Dialect(), Match: tables.Match, Charsets: charsets, Tables: build, Unread: r.unread(build, sv.Caseless()),
		Emit: func(e *event.Event) error { return r.emit(ctx, e) }, Ended: ended, HideGTIDs: r.hideGTIDs, Position: from, Behind: r.passed, Ordinal: r.ordinal,
		Skip: func(g event.GTID) int64 { return c.opt.Skips[g] }, SkipAt: r.skipAt(), Skipped: func(g event.GTID, n int64) { r.skipped(m, g, n) },
		MatchSchema: tables.MatchSchema, Spared: r.uncapturedDML(), RowQueryLength: c.opt.RowQueryLength,
		Passed: r.passedDML(), Reread: xa.read, MaxEvent: int(c.opt.Config.Source.MaxEvent), OnLarge: c.dumps.OnLarge, HeldXA: c.opt.HeldXA,
		Lookback: look.lookback, WritesIndirectly: look.cat.WritesIndirectly, Reach: c.defs.reach(look),
		Cascades: c.defs.cascades(ctx, look), CascadesVersion: &c.defs.foreignKeys.Reloads, Drift: c.recordDrift, WantsParents: c.opt.WantsParents,
		Wrote: r.history.Wrote, WroteSQL: r.history.WroteUnseen,
	})
}

// readStream requests the binlog on s and feeds it to m until an error occurs.
func (r *reader) readStream(ctx context.Context, s *source.SQLSession, look *schemaSource, m *binlog.Machine) (err error) {
	c, sv := r.c, look.sv
	end := event.Position{ServerUUID: sv.UUID}
	takesSnapshots := r.main && c.snapshots != nil
	if takesSnapshots || c.opt.Config.Linger > 0 {
		if end.File, end.Offset, _, err = s.BinlogStatus(ctx, sv); err != nil {
			return err
		}
	}
	defer s.InterruptOn(ctx)()
	guard := c.dumps.Guard(ctx, s, &c.state.bytes)
	r.commits.guard = guard
	if c.opt.Config.Linger > 0 {
		defer guard.LingerFor(c.opt.Config.Linger.Value())()
	}
	stream, err := c.dumps.Open(ctx, s, sv, r.id, r.request, guard)
	if err != nil {
		return err
	}
	killpoint.Hit("connector.dump")
	// The request comes first, because the server does not purge a file that it is sending.
	if err := look.traceLaterNames(r.view); err != nil {
		return err
	}
	if r.main && c.opt.History.HasRowRules() {
		c.findTemplates(look.ctx, r.history)
		if err := r.saveHistoryIfChanged(ctx); err != nil {
			return err
		}
	}
	r.delivered = event.GTIDSet{}
	if sv.MariaDB && !r.passed {
		r.delivered = r.last.GTIDs.Clone()
	}
	r.replay = r.open != nil
	if r.main {
		c.watcher.Delivered(&r.last, r.byFile())
		c.watcher.Connected(s, sv)
		defer c.watcher.Disconnected()
		c.state.update(func(st *Status) {
			st.Connected, st.Err, st.Address, st.Version, st.ServerUUID = true, nil, s.Address, sv.Version, sv.UUID
			c.state.readErr = nil
			st.OldestUnread = time.Time{}
		})
		defer c.state.noteUnread(m)
	}
	c.log.Info("reading the source", "address", s.Address, "version", sv.Version, "server_uuid", sv.UUID, "gtids", r.last.GTIDs.String(),
		"file", r.last.File, "offset", r.last.Offset, "ordinal", r.ordinal, "server_id", r.id.ServerID)
	if c.opt.Snapshots != nil {
		defer r.connectSnapshots(ctx, sv, m, guard, end)()
		err = r.insertChunks(ctx) // a saved chunk may follow the start position directly
	}
	if err == nil {
		err = r.follow(ctx, stream, m, guard, &end)
	}
	if errors.As(err, new(*putError)) {
		return err
	}
	err = r.finish(ctx, err)
	r.history.Advance(r.last)
	return err
}

// finish delivers the events that precede a failure, unless the state that they
// depend on could not be saved.
func (r *reader) finish(ctx context.Context, fault error) error {
	if errors.As(fault, new(*stateError)) {
		return fault
	}
	return errors.Join(r.flush(ctx), fault)
}

// follow feeds the stream to m until an error occurs. end is that of the binlog at connection time.
func (r *reader) follow(ctx context.Context, stream *binlog.Stream, m *binlog.Machine, guard *dump.Guard, end *event.Position) error {
	var raw binlog.Raw
	for {
		if !stream.Ready() {
			if err := r.beforeBlocking(ctx, m, raw.Type); err != nil {
				return err
			}
			if raw.Type == binlog.TypeHeartbeat || raw.Type == binlog.TypeHeartbeatV2 {
				r.tries.Succeeded() // the source is idle, so its next change does not linger either
			} else if r.c.opt.Config.Linger > 0 && stream.Drained() && r.mayLinger(m, end) {
				guard.Linger()
			}
		}
		if err := m.Next(stream, &raw); err != nil {
			return r.withPosition(m, r.restores.explain(ctx, dump.ExplainEOF(err)))
		}
		r.stalled = false
		if raw.Type == binlog.TypeRotate {
			if err := r.restores.rotated(ctx, &raw); err != nil {
				return err
			}
		}
		if raw.Type == binlog.TypeAnonymousGTID && r.chunks.live != nil {
			r.chunks.live.CountAnonymous()
		}
		if err := m.Feed(&raw); err != nil {
			return r.withPosition(m, err)
		}
	}
}

// beforeBlocking delivers the batch, so that batching adds no latency, and does the work
// that must not wait for the next event. last is the type of the latest one.
func (r *reader) beforeBlocking(ctx context.Context, m *binlog.Machine, last binlog.EventType) error {
	if err := r.flush(ctx); err != nil {
		return err
	}
	if r.main {
		r.reportPosition(m)
	}
	if err := r.saveHistoryIfIdle(ctx, m, last); err != nil {
		return err
	}
	r.skipLog.due()
	if r.main && r.c.watcher.TakeDoubt() {
		return r.restores.recheck(ctx)
	}
	return nil
}

// withPosition adds the binlog position to the error for an oversized event.
func (r *reader) withPosition(m *binlog.Machine, err error) error {
	if !errors.As(err, new(*binlog.TooLargeError)) {
		return err
	}
	stop := r.c.diag.EventTooLarge(err)
	stop.File, stop.Offset = m.Position()
	return stop
}

// reportPosition updates Status at transaction boundaries.
func (r *reader) reportPosition(m *binlog.Machine) {
	if m.Open() {
		return
	}
	r.c.watcher.Reached(m.Position())
}
