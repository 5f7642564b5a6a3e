package state

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/internal/tablefilter"
)

// The choices of binlogmq recover that apply to drift.
const (
	Acknowledge   = "acknowledge"
	ApproveDelete = "delete"
	Adopt         = "adopt"
)

// IsDriftChoice reports whether a recovery choice applies to drift instead of a stop.
func IsDriftChoice(choice string) bool {
	return choice == Acknowledge || choice == ApproveDelete || choice == Adopt
}

// needsApproval reports whether ApproveDelete applies. That includes a dropped table
// whose keys have not been counted yet.
func (r *DriftRecord) needsApproval() bool {
	return !r.Approved && (r.Waiting > 0 || r.Definition != "")
}

// DriftRecorder implements event.DriftRecorder. It gives each sink that publishes a
// table its own record, and logs the new ones.
type DriftRecorder struct {
	Log      *DriftLog
	Logger   *slog.Logger
	Path     string                     // of the configuration, for commands; may be ""
	Settings func() *config.Destination // the current ones
	Only     string                     // a sink; "" means all

	mu       sync.Mutex
	settings *config.Destination
	takes    []func(connector.TableName) bool // for each sink of settings
}

// Record implements event.DriftRecorder.
func (r *DriftRecorder) Record(e event.Drift) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if d := r.Settings(); d != r.settings {
		r.settings, r.takes = d, nil
		for _, s := range d.Sinks {
			patterns := []string{"*.*"} // an outbox has no state to compare
			for _, o := range s.Outbox {
				patterns = append(patterns, "!"+o.Table)
			}
			r.takes = append(r.takes, factory.MatchTables(s.Tables, patterns))
		}
	}
	for i := range r.settings.Sinks {
		r.recordFor(i, e)
	}
}

func (r *DriftRecorder) recordFor(sink int, e event.Drift) {
	s := &r.settings.Sinks[sink]
	switch {
	case r.Only != "" && s.Name != r.Only:
	case e.Cause == event.DriftAlter && (s.AutoRepair == nil || !s.AutoRepair.AfterAlter):
	case e.Table != "" && !r.takes[sink](connector.TableName{Schema: e.Schema, Table: e.Table, Caseless: e.Caseless}):
	case s.AutoRepair != nil && len(e.Tables) > 0 && len(e.Tables) <= maxDriftRecords/2: // repairs work on tables
		for _, table := range e.Tables {
			r.recordFor(sink, table)
		}
	default:
		record := DriftRecord{SinkTable: SinkTable{s.Name, e.Schema, e.Table}, Cause: e.Cause, Detail: e.Detail}
		if s.AutoRepair != nil {
			record.Definition, record.Topics = e.Definition, e.Topic
		}
		r.Log.Report(r.Logger, r.Path, r.settings, record)
	}
}

// Save implements event.DriftRecorder.
func (r *DriftRecorder) Save(ctx context.Context) error { return r.Log.Save(ctx) }

// Report is like Record, and logs a new record.
func (l *DriftLog) Report(log *slog.Logger, path string, d *config.Destination, r DriftRecord) {
	if added := l.Record(r); added != nil {
		log.Info("topic may no longer match its table", "destination", d.Name, "sink", added.Sink, "table", added.Name(), "cause", added.Cause,
			"detail", added.Detail, "hint", l.Describe(added, path, d).Fix)
	}
}

// Pattern returns the table pattern that selects t.
func (t SinkTable) Pattern() string {
	switch {
	case t.Schema == "":
		return "*.*"
	case t.Table == "":
		return tablefilter.Literal(t.Schema, "") + "*"
	}
	return tablefilter.Literal(t.Schema, t.Table)
}

// Describe converts a record for display. path is the configuration file, or "".
func (l *DriftLog) Describe(r *DriftRecord, path string, d *config.Destination) admin.Drift {
	command := func(name, flags string) string {
		if abs, err := filepath.Abs(path); err == nil && path != "" {
			name += " -c " + errcode.ShellWord(abs)
		}
		return fmt.Sprintf("binlogmq %s --destination %s --sink %s --tables %s %s", name, d.Name, r.Sink, errcode.ShellWord(r.Pattern()), flags)
	}
	out := admin.Drift{Table: r.Name(), Cause: string(r.Cause), Detail: r.Detail, Since: r.Since, Last: r.Last, NeedsApproval: r.needsApproval()}
	i := slices.IndexFunc(d.Sinks, func(s config.Sink) bool { return s.Name == r.Sink })
	dropped := r.Cause == event.DriftDrop
	repairable := i >= 0 && d.Sinks[i].File == nil && (!dropped || r.Approved) && !l.uncovered(r)
	switch {
	case out.NeedsApproval:
		out.Fix, out.DeletesWaiting = command("recover", "--choice "+ApproveDelete), r.Waiting
	case !repairable || dropped: // verify cannot compare the table
		out.Fix = command("recover", "--choice "+Acknowledge)
	case r.Cause == event.DriftTopicRecreated:
		out.Fix = command("verify", "--repair --strict")
	default:
		out.Fix = command("verify", "--repair --delete-extra")
	}
	out.Automatic = repairable && !out.NeedsApproval && (d.Sinks[i].AutoRepair != nil || r.Requested)
	return out
}

// ApplyChoice applies Acknowledge or ApproveDelete to the records that a request
// selects, and returns those as they were. With another choice, it only lists them.
func (l *DriftLog) ApplyChoice(ctx context.Context, path string, d *config.Destination, request admin.RecoverRequest) (listed []admin.SinkDrift, err error) {
	filter, err := tablefilter.New(request.Tables)
	if err != nil {
		return nil, errcode.ControlChoiceInvalid.Errorf("%w: tables: %w", admin.ErrOrder, err)
	}
	selected := func(r *DriftRecord) bool {
		named := len(request.Tables) == 0 || slices.Contains(request.Tables, r.Pattern()) || r.Table != "" && !request.Exact && filter.Match(r.Schema, r.Table)
		return named && (request.Sink == "" || r.Sink == request.Sink) && (request.Choice != ApproveDelete || r.needsApproval())
	}
	for _, r := range l.Records(request.Sink) {
		if selected(&r) {
			listed = append(listed, admin.SinkDrift{Destination: d.Name, Sink: r.Sink, Drift: l.Describe(&r, path, d)})
		}
	}
	switch request.Choice {
	case Acknowledge:
		if request.UpTo.IsZero() {
			request.UpTo = time.Now()
		}
		l.Resolve(selected, request.UpTo)
	case ApproveDelete:
		l.Edit(selected, func(r *DriftRecord) { r.Approved = true })
	default:
		return listed, nil
	}
	return listed, l.Save(ctx)
}
