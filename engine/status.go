package engine

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
)

// Status returns the report that the health endpoints and metrics show.
func (e *Engine) Status() admin.Report {
	report := admin.Report{Version: e.opts.Version, Started: e.started, Deployment: e.cfg.Deployment, Node: e.node}
	if path := e.cfg.Path(); path != "" {
		report.Config, _ = filepath.Abs(path)
	}
	if e.opts.State == nil {
		report.StateLocation = factory.StateLocation(e.cfg)
	}
	for _, s := range e.supervisors() {
		report.Destinations = append(report.Destinations, s.status())
	}
	return report
}

func (s *supervisor) status() admin.Destination {
	now := s.observe()
	out := admin.Destination{Name: s.name, State: server.Idle.String(), LagUnknown: true}
	if now.pipeline != nil {
		out = now.pipeline.status()
		now.pipeline.addDrift(out.Sinks)
	}
	var storeErr error
	if remote, ok := s.engine.store.(meta.Remote); ok {
		storeErr = remote.Health()
		out.OutputDigest = s.settings.Load().stamp.Digest
	}
	out.Phase, out.Meta, out.Lost = string(now.phase), storeErr == nil, s.relocations.Load()
	out.Owner = now.phase.holdsLease() && now.pipeline.Lease.Err() == nil
	out.Source = cmp.Or(out.Source, strings.Join(s.settings.Load().Source.Address, ", "))
	if out.OwnerNode = s.engine.node; !out.Owner {
		out.OwnerNode = cmp.Or(s.otherOwner(), s.engine.member.roster.View().Owners[s.name].Name)
	}
	switch {
	case now.phase == standby:
		out.State, out.Error = admin.Standby, statusText(storeErr)
		out.Warning, _ = s.settingsCheck.warning.Load().(string)
		out.Retention = nil
		out.RuleWarnings = nil
		out.InheritedRules = nil
		out.LagSeconds = 0
		out.LagUnknown = true
		out.Connected, out.Since, out.LagKnown, out.Sinks, out.Snapshot = false, "", false, nil, nil
	case now.err != nil && !now.pipeline.hasStopBesides(now.err):
		out.Error = statusText(now.err)
	}
	out.StartPending = now.phase != running && s.awaitsStart()
	out.RuleWarnings = slices.Concat(s.settings.Load().disagreement(s.engine.node, s.engine.member.roster.View().Nodes), out.RuleWarnings)
	addIncidents(&out, s.monitor.Incidents())
	return out
}

func (p *pipeline) status() admin.Destination {
	p.mu.Lock()
	startErr := p.startErr
	p.mu.Unlock()
	// The reader comes first. Otherwise a ring that it fills in between would look caught up.
	main := p.source.Status()
	ring := p.ring()
	link := main
	if ring.State == server.Idle { // a replay may be the only reader
		for _, r := range p.sinks() {
			if parts := r.replaying.Load(); parts != nil {
				link = parts.Source.Status()
			}
		}
	}
	if ring.Err == nil && startErr == nil {
		link.Err = p.showSourceError(link.Err)
	}
	out := admin.Destination{
		Name: p.Config.Name, State: ring.State.String(), Epoch: p.Lease.Epoch(), Position: state.PositionText(ring.Position),
		Error: statusText(cmp.Or(startErr, p.showStop("", ring.Err, statusPatience), link.Err, link.Unlogged, link.Stalled)), Connected: link.Connected,
		LagKnown: link.LagKnown, LagBytes: int64(link.LagBytes),
		Bytes: main.Bytes, Events: main.Events, Rows: main.Rows, Reconnects: main.Reconnects,
		Skipped: main.Skipped, PassedDML: main.PassedDML, Unread: main.Unread,
		Source: link.Address, Retention: p.retention.Load().report(),
		RingEvents: int64(ring.RingEvents), RingBytes: ring.RingBytes, RingLimit: ring.MaxBytes,
		Snapshot: state.SnapshotReport(p.Snapshots.Status(), main.Snapshot),
		Scan:     (*admin.Scan)(main.Scan),
		ReadUpTo: main.ReadUpTo,

		CommitWait:   link.CommitWait,
		RuleWarnings: p.exposures.warnings(), InheritedRules: p.exposures.inheritedRules(),
	}
	if out.Stalled = link.Stalled != nil; link.ReplicaDelayKnown {
		out.ReplicaDelay = new(link.ReplicaDelay.Seconds())
	}
	if !link.Since.IsZero() {
		out.Since = link.Since.UTC().Format(time.RFC3339)
	}
	// Like a sink, a Consume call is not ready until its start position is fixed.
	if ring.State == server.Idle && len(p.sinks()) == 0 && p.engine.consuming.Load() == 0 {
		out.State = admin.Waiting
	}
	for _, r := range p.sinks() {
		sink := r.status(ring, main)
		sink.HoldsSnapshot = r.suspended() && slices.ContainsFunc(out.Snapshot.Queue, func(q admin.SnapshotOrder) bool {
			return len(p.sinks()) == 1 || slices.Equal(q.Sinks, []string{sink.Name})
		})
		out.Sinks = append(out.Sinks, sink)
	}
	out.Sinks = append(out.Sinks, p.clientStatus(ring, &main)...)
	if len(out.Sinks) > 0 && ring.Err == nil && !slices.ContainsFunc(out.Sinks, func(s admin.Sink) bool { return s.State != admin.Paused }) {
		out.State = admin.Paused
	}
	out.LagSeconds, out.LagUnknown = highestLag(out.Sinks, ring.Put, &link)
	return out
}

func (r *sinkRunner) status(ring server.DestinationStatus, reader connector.Status) admin.Sink {
	id, active := r.client.Identity(), r.publisher.Load().Bridge
	read, parts := ring.Put, r.replaying.Load()
	if parts != nil {
		active = parts.Bridge
		reader = parts.Source.Status()
		ring = parts.Server.StatusOf(id.Destination)
	}
	var sub server.SubscriptionStatus
	for _, candidate := range ring.Subscriptions {
		if candidate.Identity == id {
			sub = candidate
		}
	}
	b := active.Status()
	if parts == nil && !r.open.Load() {
		b.Err = nil // it was closed on purpose
	}
	out := admin.Sink{
		Name: r.cfg.Name, Kind: r.cfg.Kind(), State: b.State.String(), Traffic: r.traffic,
		Messages: b.Messages, Bytes: b.Bytes, InFlight: b.Sink.InFlight, FlightBytes: b.Sink.Bytes,
		Retries: b.Sink.Retries, Commits: b.Sink.Commits, Spread: b.Sink.Spread, Hanging: b.Sink.Hanging,
		Throttled: b.Sink.Throttled, ThrottledSeconds: b.Sink.ThrottledFor.Seconds(),
		Rollbacks: b.Failures, Stubs: b.Stubs, Splits: b.Splits, DeadLetters: b.DeadLetters, InternalErrors: b.Bugs,
		OutboxBadRows: b.OutboxBadRows, OutboxUpdates: b.OutboxUpdates, HeartbeatFailures: b.HeartbeatFailures,
	}
	out.SinkNotes = &admin.SinkNotes{Warnings: slices.Concat(active.Warnings(), r.changed.Warnings(), r.topicWarnings()), AutoRepair: r.mirrors()}
	addSubscription(&out, &sub)
	at := backlogView{client: id.Client, ordinal: unknownOrdinal}
	if sub.Identity == id {
		at = viewOf(&sub)
	} else if halted := r.haltedAt.Load(); halted >= 0 { // and not subscribed again yet
		out.Ordinal = halted
		if out.Behind = max(0, read-out.Ordinal); out.Behind >= recovery.NumberingGap {
			out.Behind = 1 // its ordinal is of an earlier numbering
		}
		at.ordinal = halted
		at.behind = out.Behind
	}
	out.LagSeconds, out.LagUnknown = r.pipeline.lags.measure(at, &ring, &reader)
	out.Rows = r.earlierRows.Load() + r.publisher.Load().Bridge.Status().PublishedRows
	if parts != nil {
		out.Rows += b.PublishedRows
	}
	out.Replaying = parts != nil && !r.rewinding.Load()
	if r.rewinding.Load() {
		out.State, out.Behind = admin.Rewinding, max(1, out.Behind) // the rest of the rewind is not counted yet
	}
	if out.PausedSince = r.pipeline.Pauses.Since(r.cfg.Name); !out.PausedSince.IsZero() {
		out.State = admin.Paused
	}
	err := cmp.Or(r.failure(), b.Err, sub.Err)
	if stopped := b.State == bridge.Stopped || b.Err == nil; stopped && !isSourceFailure(err) {
		err = r.pipeline.showStop(id.Client, err, statusPatience)
	}
	if isSourceFailure(err) && ring.Err != nil {
		err = nil // the destination shows it
	}
	out.Error = errcode.Text(errors.Join(sub.SaveErr, cmp.Or(err, r.pipeline.purgedError(id.Client))))
	return out
}

// clientStatus reports the connected subscriptions that are not sinks.
func (p *pipeline) clientStatus(ring server.DestinationStatus, reader *connector.Status) (clients []admin.Sink) {
	kind := "canal"
	if p.engine.cfg.Canal == nil {
		kind = "embedded"
	}
	for _, sub := range ring.Subscriptions {
		if strings.HasPrefix(sub.Identity.Client, state.SinkPrefix) {
			continue
		}
		out := admin.Sink{Name: sub.Identity.Client, Kind: kind, State: "connected", Error: errcode.Text(errors.Join(sub.Err, sub.SaveErr))}
		addSubscription(&out, &sub)
		out.LagSeconds, out.LagUnknown = p.lags.measure(viewOf(&sub), &ring, reader)
		clients = append(clients, out)
	}
	p.lags.forgetClients(clients)
	return clients
}

func addSubscription(out *admin.Sink, sub *server.SubscriptionStatus) {
	out.Rows, out.Ordinal, out.Behind = sub.Rows, sub.Cursor.Last(), sub.Lag
	out.CatchingUp = catchesUp(sub)
	if (sub.SaveErr != nil || sub.Saved < sub.Cursor.Last()) && !sub.SavedAt.IsZero() {
		out.CursorAge = time.Since(sub.SavedAt).Seconds()
	}
}
