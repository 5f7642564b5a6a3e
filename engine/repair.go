package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/parentkeys"
	"github.com/binlogmq/binlogmq/control/mirror/repair"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	repairPatience = 10 * time.Minute // for one request
	sinkPatience   = time.Minute      // for one whose sink is not ready, which holds up the scans of all sinks
	lockPatience   = 5 * time.Second  // for one whose table is locked, which holds up all later ones
)

// driftRecorder returns the recorder for one sink, or for "" all.
func (p *pipeline) driftRecorder(sink string) *state.DriftRecorder {
	return &state.DriftRecorder{Log: p.Drifts, Logger: p.Log, Path: p.engine.cfg.Path(), Only: sink, Keep: p.cascades.Keep, History: p.History,
		Settings: p.currentConfig}
}

// repairsCascades reports whether any sink needs the parent keys of cascades.
func (p *pipeline) repairsCascades() bool {
	return slices.ContainsFunc(p.currentConfig().Sinks, func(s config.Sink) bool { return s.AutoRepair != nil })
}

// trackSettings voids the proofs that the settings or the server outdate, before a sink runs.
func (p *pipeline) trackSettings(s *settings) error {
	ctx, cancel := context.WithTimeout(p.soft, state.Timeout)
	defer cancel()
	p.trackServer(s)
	if err := p.SaveFiles(ctx, s.Sinks); err != nil {
		return errcode.StateAccess.Wrap(err)
	}
	if factory.MayHoldBack(s.Destination) {
		if err := p.History.Load(ctx); err != nil {
			return errcode.StateAccess.Wrap(err)
		}
	}
	recorder := p.driftRecorder("")
	recorder.Settings = func() *config.Destination { return s.Destination }
	recorder.ReviewCopies()
	kept, err := p.With(s.Destination).KeepingDefaults(ctx) // until adoptDefaults
	if err != nil {
		return errcode.StateAccess.Wrap(err)
	}
	return errcode.StateAccess.Wrap(repair.TrackSettings(ctx, p.Destination, s.global, kept))
}

// parentKeys returns those of a destination's current or last pipeline, or nil.
func (e *Engine) parentKeys(destination string) *parentkeys.Store {
	for _, s := range e.supervisors() {
		if p := s.observe().pipeline; s.name == destination && p != nil {
			return p.ParentKeys
		}
	}
	return nil
}

func (p *pipeline) runRepairs() {
	if p.engine.drivers == nil { // a comparison opens connections of its own, which no driver replaces
		r := &repair.Repairer{Host: repairHost{p, p.source}, Store: p.Store, Drifts: p.Drifts, Pacer: p.engine.pacer, Space: p.engine.space, Log: p.Log,
			Once: p.engine.opts.Once, FlushCascades: p.cascades.Flush, Cursor: p.engine.server.Cursor, Selector: p.Selector, History: p.History}
		r.TempBytes = p.engine.tempBytes
		r.OnLateErasures = p.noteLateErasures
		r.OnTopicCommands = p.noteTopicCommands
		p.tasks.Go(func() { p.cascades.Run(p.soft, r) })
		p.tasks.Go(p.watchServer)
		r.Run(p.soft)
		ctx, cancel := context.WithTimeout(p.hard, saveTimeout)
		defer cancel()
		_ = p.Drifts.SaveAll(ctx) // a failure costs only the newest proofs
	}
}

func (p *pipeline) noteLateErasures(sink string, late []factory.LateErasure) {
	if r := p.sink(sink); r != nil {
		r.lateErasures.Store(&late)
	}
}

func (p *pipeline) noteTopicCommands(sink, warning string) {
	if r := p.sink(sink); r != nil {
		r.topicCommands.Store(&warning)
	}
}

// topicWarnings has the commands for a mirror's topics, and one fix for each other reason for a late erasure.
func (r *sinkRunner) topicWarnings() (warnings []string) {
	if commands := r.topicCommands.Load(); commands != nil && *commands != "" {
		warnings = append(warnings, *commands)
	}
	late := r.lateErasures.Load()
	if r.cfg.AutoRepair == nil && r.cfg.ErasureDeadline() > 0 { // nothing watches its topics
		late = new(factory.LateErasures(r.cfg, nil))
	}
	if late == nil {
		return warnings
	}
	for _, l := range *late {
		text := errcode.Join(l.Message, l.Fixes[0])
		if len(l.Fixes) > 1 {
			text += ", and likewise for the other topics"
		}
		warnings = append(warnings, text)
	}
	return warnings
}

// repairHost implements repair.Host. It asks the stream's own connector, whose foreign keys decide
// which cascades are seen.
type repairHost struct {
	*pipeline
	factory.Source
}

func (h repairHost) Settings() (*config.Config, *config.Destination) {
	s := h.settings.Load()
	return s.global, s.Destination
}

func (h repairHost) Published(sink string, since time.Time) (tables []drift.SinkTable) {
	if r := h.sink(sink); r != nil {
		for _, t := range r.traffic.ActiveSince(since) {
			tables = append(tables, drift.TableOf(sink, t))
		}
	}
	return tables
}

func (h repairHost) LastChange(t drift.SinkTable) time.Time {
	if r := h.sink(t.Sink); r != nil {
		return r.traffic.LastChange(t.TableName())
	}
	return time.Time{}
}

func (h repairHost) Confirmed(sink, topic string) ownership.Confirmed {
	if r := h.sink(sink); r != nil {
		if broker := factory.Ownership(r.publisher.Load().Sink); broker != nil {
			return broker.Confirmed(topic)
		}
	}
	return ownership.Confirmed{}
}

func (h repairHost) ObserveKeys(ctx context.Context, sink, topic string, keyless bool) error {
	if r := h.sink(sink); r != nil {
		return factory.ObserveKeys(ctx, r.publisher.Load().Sink, topic, keyless)
	}
	return nil
}

func (h repairHost) Ready(sink string) bool {
	d := h.status()
	snapshotting := slices.ContainsFunc(d.Snapshot.Queue, func(o admin.SnapshotOrder) bool { return o.Reason != snapshot.ReasonRepair })
	return d.Connected && d.Error == "" && !snapshotting && slices.ContainsFunc(d.Sinks, func(s admin.Sink) bool {
		return s.Name == sink && s.State == bridge.Running.String() && s.Error == "" && !s.Replaying && s.LagSeconds < drift.MaxLag.Seconds()
	})
}

func (h repairHost) Acknowledged(sink string) event.Cursor {
	for _, sub := range h.ring().Subscriptions {
		if sub.Identity == state.SinkID(h.Config.Name, sink) {
			return sub.Cursor
		}
	}
	return event.Cursor{}
}

func (h repairHost) AwaitRead(ctx context.Context, end event.Position) (err error) {
	read, moved := uint64(0), time.Now()
	for began := time.Now(); err == nil; err = retry.Sleep(ctx, 10*time.Millisecond) {
		s := h.source.Status()
		if s.Offset != read {
			read, moved = s.Offset, time.Now()
		}
		switch {
		case hasRead(&s, end, began):
			return nil
		case !s.Connected || time.Since(moved) > repairPatience:
			return errors.New("the stream has not reached the end of the binlog")
		}
	}
	return err
}

// hasRead reports whether the stream has passed end, which was the end of the binlog at a time.
func hasRead(s *connector.Status, end event.Position, asked time.Time) bool {
	at := event.Position{File: s.File, Offset: s.Offset, ServerUUID: s.ServerUUID}
	atLaterEnd := isAtEnd(s) && s.SourceAsked.After(asked)
	return at.Reached(&end) || atLaterEnd
}

func (h repairHost) Finish() *repair.Finish { return h.finish.Load() }

// Publish withdraws a request that cannot finish, because its evidence would be old by then.
func (h repairHost) Publish(ctx context.Context, r *verify.Request, cause event.DriftCause) error {
	o := r.Order(string(cause))
	request, err := state.NewAutomaticRequest(h.settings.Load().Destination, &o)
	for began := time.Now(); err == nil; err = retry.Sleep(ctx, 50*time.Millisecond) {
		// The repairs of other sinks and of cascades share the queue.
		if err = h.Snapshots.Order(ctx, request); !errors.Is(err, snapshot.ErrQueueFull) || time.Since(began) > repairPatience {
			break
		}
	}
	polls := retry.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}
	for began := time.Now(); err == nil; err = context.Cause(ctx) {
		changed := h.Snapshots.Changed()
		status, acknowledged := h.Snapshots.Status(), h.Acknowledged(o.Sinks[0])
		source := h.source.Status()
		sinkIsDown := time.Since(began) > sinkPatience && !h.Ready(r.Table.Sink)
		isFirst := len(status.Queue) > 0 && status.Queue[0].ID == request.ID
		i := slices.IndexFunc(status.Ended, func(e snapshot.Ended) bool { return e.Request.ID == request.ID })
		switch {
		case i >= 0 && status.Ended[i].Cancelled:
			return errors.New("the repair was canceled, by an operator or because the table was altered")
		case i >= 0 && !slices.Contains(status.Unacknowledged, request.ID):
			return nil
		case i >= 0 && status.Ended[i].End > 0 && acknowledged.Last() >= status.Ended[i].End:
			return nil // the snapshot log learns of that only at the cursor's next save
		case isFirst && repair.IsLocked(source.Snapshot.Err) && time.Since(began) > lockPatience:
			return errors.Join(source.Snapshot.Err, h.Snapshots.Cancel(ctx, request.ID))
		case source.Stalled != nil || sinkIsDown || time.Since(began) > repairPatience:
			return errors.Join(errors.New("the repair was not published; the source is stalled, or the sink is not running"), h.Snapshots.Cancel(ctx, request.ID))
		}
		pause := polls.Max
		if i >= 0 { // only the acknowledgment is missing, and the stream's hot path signals none
			pause = polls.Next()
		}
		select {
		case <-changed:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
	return err
}

// addDrift adds the drift records and table states to the status of sinks. Its cost grows
// with the tables, so the checks of Ready do without it.
func (p *pipeline) addDrift(sinks []admin.Sink) {
	path, settings := p.engine.cfg.Path(), p.currentConfig()
	for i := range sinks {
		name, out := sinks[i].Name, sinks[i].SinkNotes
		if out == nil { // a client
			continue
		}
		out.Comparing = p.engine.pacer.Running(settings.Name, name)
		out.Indexing = p.engine.pacer.Indexing(settings.Name, name)
		for _, d := range p.Drifts.OutboxRecords(name) { // first, because short reports show only a few
			out.Drift = append(out.Drift, state.NewDescriber(path, settings, name).OutboxRecord(&d))
		}
		out.Drift = append(out.Drift, p.Drifts.DescribeAll(state.NewDescriber(path, settings, name), name)...)
		for _, t := range p.Drifts.Compared(name) {
			out.Checked = append(out.Checked, admin.CheckedTable{Table: t.Name(), Equal: t.Equal, Rows: t.Rows, Deletes: t.Deletes, Problem: t.Problem, Uncovered: t.Incomparable()})
		}
		if r := p.sink(name); r != nil && out.AutoRepair {
			w := p.describer(r)
			for _, t := range p.Drifts.Tables(name) {
				out.Tables = append(out.Tables, w.Table(t))
			}
		}
	}
}
