package state

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// maxDroppedTables is the size up to which a dropped database gets a record for each table.
const maxDroppedTables = 500

// DriftRecorder implements event.DriftRecorder. It gives each sink that publishes a
// table its own record, and logs the new ones.
type DriftRecorder struct {
	Log      *DriftLog
	Logger   *slog.Logger
	Path     string                     // of the configuration, for commands; may be ""
	Settings func() *config.Destination // the current ones
	History  *schema.History            // nil if no table is held back
	Only     string                     // a sink; "" means all

	// Keep, if set, reports whether a sink's cascade will be repaired by its parent keys.
	Keep func(sink string, e event.Drift) bool

	mu         sync.Mutex
	settings   *config.Destination
	captured   func(tablename.Ref) bool
	takes      []func(tablename.Ref) bool // for each sink of settings
	outboxes   [][]outboxRule             // likewise
	selections []*factory.Selection       // likewise
}

// Record implements event.DriftRecorder.
func (r *DriftRecorder) Record(e event.Drift) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loadSettings()
	if e.Cause == event.DriftAlter { // a new server can rename without a statement, and comparisons must follow that
		r.Log.statements.Add(1)
	}
	for i := range r.settings.Sinks {
		if r.concerns(&r.settings.Sinks[i], &e) {
			r.recordFor(i, e)
			r.recordOutboxes(i, &e)
		}
	}
}

// Statement notes the tables that a DDL statement creates, renames or drops. The stream
// publishes every row of a table whose creation it has read.
func (r *DriftRecorder) Statement(s *event.Statement) {
	if s.NoEffect {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loadSettings()
	r.Log.statements.Add(1)
	for _, c := range s.Changes {
		if c.Action == event.ActionCreate || c.Action == event.ActionRename || c.Action == event.ActionDrop {
			r.Log.tablesVersion.Add(1)
		}
		r.reviewChange(s, &c)
		name := c.Target().WithCaseless(s.Caseless)
		if c.Action != event.ActionCreate || c.Object != event.ObjectTable || !r.captured(name) {
			continue
		}
		_, after := s.Definition(c.Target())
		for i, sink := range r.settings.Sinks {
			if sink.AutoRepair != nil && r.takes[i](name) {
				r.Log.Apply(drift.Created{Table: drift.TableOf(sink.Name, c.Target()), IsNew: after != nil})
			}
		}
	}
}

func (r *DriftRecorder) loadSettings() {
	if d := r.Settings(); d != r.settings {
		r.settings = d
		r.captured = factory.MatchTables(d.Tables)
		r.takes = nil
		r.outboxes = nil
		r.selections = nil
		for _, s := range d.Sinks {
			matches, selection := factory.MatchTables(factory.PublishedTables(d, &s), WithoutOutboxes(&s)), factory.NewSelection(d, &s, r.History)
			r.takes = append(r.takes, func(t tablename.Ref) bool { return matches(t) && selection.Hold(t, nil) == nil })
			r.selections = append(r.selections, selection)
			r.outboxes = append(r.outboxes, outboxesOf(d, s.Name))
		}
	}
}

func (r *DriftRecorder) concerns(s *config.Sink, e *event.Drift) bool {
	concernsAll := r.Only == "" || e.Cause == event.DriftLostPosition // sinks share the state, and files have no marker
	return concernsAll || s.Name == r.Only
}

// recordOutboxes ignores RepairOnly, because even a small doubt about an event needs a person.
func (r *DriftRecorder) recordOutboxes(sink int, e *event.Drift) {
	if e.Clients == nil || slices.Contains(e.Clients, SinkPrefix+r.settings.Sinks[sink].Name) {
		r.Log.reportOutboxes(r.Logger, r.Path, r.settings, r.outboxes[sink], e)
	}
}

func (r *DriftRecorder) recordFor(sink int, e event.Drift) {
	s := &r.settings.Sinks[sink]
	switch {
	case e.RepairOnly && s.AutoRepair == nil:
	case e.Clients != nil && s.AutoRepair == nil && !slices.Contains(e.Clients, SinkPrefix+s.Name):
	case e.Cause == event.DriftRepeated && !getsDuplicates(s, &e):
	case e.Cause == event.DriftAlter && (s.AutoRepair == nil || s.File != nil && !s.AutoRepair.AfterAlter):
	case e.Table != "" && !r.takes[sink](e.Ref()):
	case e.Cause == event.DriftPartialRow && s.AutoRepair != nil && s.File == nil:
		r.Log.Apply(drift.PartialRowPublished{Table: drift.TableOf(s.Name, e.Ref().Name), Column: cmp.Or(e.Columns...)})
	case e.Topic != "" && len(e.Tables) > 0:
		for _, table := range e.Tables {
			r.recordFor(sink, table)
		}
	case s.AutoRepair != nil && e.Tables != nil && len(e.Tables) <= maxDroppedTables: // repairs work on tables
		for _, table := range e.Tables {
			r.recordFor(sink, table)
		}
		if len(e.Tables) == 0 { // the schema history may lack tables that only a snapshot has read
			for _, t := range r.Log.Tables(s.Name) {
				if t.Schema == e.Schema && t.Table != "" {
					r.recordFor(sink, event.NewDrift(t.TableName().WithCaseless(e.Caseless), e.Cause, e.Detail))
				}
			}
		}
	default:
		if drift.HasTrait(e.Cause, drift.VoidsProofs) {
			r.Log.Apply(drift.Broken{Sink: s.Name, Reason: e.Detail})
		}
		in := drift.Event{Table: drift.TableOf(s.Name, e.Ref().Name), Cause: e.Cause, Detail: e.Detail, Topic: e.Topic, Columns: e.Columns}
		in.Swapped = e.Swapped
		in.AutoRepair = s.AutoRepair != nil
		if in.AutoRepair {
			in.Definition = e.Definition
			in.HasKeys = e.Cause == event.DriftCascade && r.Keep != nil && r.Keep(s.Name, e)
			in.FromExcluded = e.Cause == event.DriftRename && r.wasExcluded(sink, e)
		}
		r.Log.Report(r.Logger, r.Path, r.settings, in)
	}
}

// getsDuplicates reports whether a sink publishes the repeated rows of a snapshot, and without a message key.
func getsDuplicates(s *config.Sink, e *event.Drift) bool {
	name := e.Ref()
	givesKey := func(k config.KeyColumns) bool { return factory.MatchTables([]string{k.Table})(name) }
	receives := covers(e.Clients, []string{SinkPrefix + s.Name}) && factory.FilledTables(new(config.Destination), s, true)(name)
	return receives && !slices.ContainsFunc(s.KeyColumns, givesKey)
}

// wasExcluded reports whether a renamed table has the rows of one that was excluded or held back.
func (r *DriftRecorder) wasExcluded(sink int, e event.Drift) bool {
	s := &r.settings.Sinks[sink]
	if e.Refreshed { // its work name says nothing about its rows
		e.From = e.Ref().Name
	}
	excludes := func(patterns []string) bool {
		return tablefilter.Exclusions(patterns).For(e.Caseless).MatchName(e.From)
	}
	heldBack := r.selections[sink].Hold(e.From.WithCaseless(e.Caseless), nil) != nil
	unapproved := r.Log.Of(drift.TableOf(s.Name, e.From), "").WasExcluded
	return excludes(r.settings.Tables) || excludes(s.Tables) || heldBack || unapproved
}

// Save implements event.DriftRecorder.
func (r *DriftRecorder) Save(ctx context.Context) error { return r.Log.Save(ctx) }
