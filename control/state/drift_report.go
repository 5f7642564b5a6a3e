package state

import (
	"context"
	"log/slog"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
)

// maxLoggedTables bounds the warnings for one input, such as a revoked grant on a database.
const maxLoggedTables = 10

// DriftSettings returns the settings of a sink that the rules of package drift depend on.
func DriftSettings(s *config.Sink) drift.Settings {
	out := drift.Settings{AutoRepair: s.AutoRepair != nil, Mirror: s.Mirror && s.AutoRepair != nil, HasTopics: s.File == nil}
	if out.AutoRepair {
		out.Delay, out.Every = s.AutoRepair.Delay.Value(), s.AutoRepair.Every.Value()
		out.KeepDropped = s.AutoRepair.OnDrop == "keep"
	}
	return out
}

// NewDescriber returns the describer of a sink, which may have been removed. path is the
// configuration file, or "".
func NewDescriber(path string, d *config.Destination, sink string) drift.Describer {
	w := drift.Describer{Path: path, Destination: d.Name}
	if s := d.FindSink(sink); s != nil {
		w.Settings = DriftSettings(s)
	}
	return w
}

// Describe is [drift.Describer.Record].
func (l *DriftLog) Describe(w drift.Describer, r *drift.Record) admin.Drift {
	return read(l, func() admin.Drift { return w.Record(&l.ledger, r) })
}

// DescribeAll returns the records of a sink for its status. Those of kept tables are no drift,
// because the operator has chosen to leave their keys.
func (l *DriftLog) DescribeAll(w drift.Describer, sink string) (all []admin.Drift) {
	for _, h := range l.HeldBack(sink) {
		all = append(all, w.HeldBack(h))
	}
	for _, r := range l.Records(sink) {
		if !w.Settings.KeepDropped || drift.Decide(l.Of(r.SinkTable, ""), w.Settings).State != admin.TableKept {
			all = append(all, l.Describe(w, &r))
		}
	}
	return all
}

// Report is like Apply, and logs the new breaks, records and obstacles.
func (l *DriftLog) Report(log *slog.Logger, path string, d *config.Destination, input drift.Input) {
	effect := l.Apply(input)
	for _, sink := range effect.Broken {
		if s := NewDescriber(path, d, sink).Settings; s.AutoRepair && s.HasTopics {
			log.Info("all tables will be compared again", "destination", d.Name, "sink", sink, "reason", l.Sink(sink).Break.Reason)
		}
	}
	for _, r := range effect.Added {
		described, level := l.Describe(NewDescriber(path, d, r.Sink), &r), slog.LevelInfo
		if described.Automatic && r.Cause == event.DriftCascade { // routine, and often without any effect
			level = slog.LevelDebug
		}
		log.Log(context.Background(), level, "topic may no longer match its table", "destination", d.Name, "sink", r.Sink, "table", r.Name(),
			"cause", r.Cause, "detail", r.Detail, "hint", described.Fix)
	}
	for _, r := range effect.Gaps {
		log.Warn("outbox events may be missing", "destination", d.Name, "sink", r.Sink, "table", r.Name(),
			"cause", r.Cause, "detail", r.Detail, "hint", NewDescriber(path, d, r.Sink).OutboxRecord(&r).Fix)
	}
	for _, h := range effect.Held {
		log.Info("table is held back", "destination", d.Name, "sink", h.Sink, "table", h.Name(), "reason", h.Reason, "hint", h.Fix)
	}
	for _, table := range effect.Blocked[:min(len(effect.Blocked), maxLoggedTables)] {
		s, log := NewDescriber(path, d, table.Sink).Table(l.Of(table, "")), log.With("destination", d.Name, "sink", table.Sink)
		switch {
		case s.State == admin.TableKept:
			log.Info("the keys of a dropped table stay in its topic", "table", s.Table)
		case s.OnlyLacksKey:
			log.Info("a table without a key is not compared", "table", s.Table)
		case s.Choice == drift.ApproveDelete:
			log.Warn("a repair's deletes wait for approval", "table", s.Table, "keys", s.DeletesWaiting, "reason", s.Reason, "hint", s.Fix)
		default:
			log.Warn("topic does not converge to its table", "table", s.Table, "state", s.State, "reason", s.Reason, "hint", s.Fix)
		}
	}
}
