package state

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// HeldBack is [drift.Ledger.HeldBack].
func (l *DriftLog) HeldBack(sink string) []drift.HeldBack {
	return read(l, func() []drift.HeldBack { return l.ledger.HeldBack(sink) })
}

// ReviewCopies brings the records of held-back tables up to date with the settings.
func (r *DriftRecorder) ReviewCopies() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loadSettings()
	r.reviewRecords()
	for i, selection := range r.selections {
		reviewed := map[string]bool{} // with the columns that only their records may know
		for _, h := range r.Log.HeldBack(r.settings.Sinks[i].Name) {
			reviewed[h.Name()] = !h.Dropped
		}
		for _, name := range selection.Copies() {
			if !reviewed[name.Folded().String()] {
				r.reviewCopy(i, name, nil, false)
			}
		}
	}
}

// reviewRecords removes the records that no longer apply.
func (r *DriftRecorder) reviewRecords() {
	for i, s := range r.settings.Sinks {
		for _, h := range r.Log.HeldBack(s.Name) {
			caseless := h.Name() == strings.ToLower(h.Name())
			r.reviewCopy(i, h.TableName().WithCaseless(caseless), h.Columns, false)
		}
	}
}

// reviewChange follows a statement's effect on a table or a database.
func (r *DriftRecorder) reviewChange(s *event.Statement, c *event.Change) {
	if r.History == nil || c.Action == event.ActionTruncate {
		return
	}
	empty := r.emptyRecords(c.Old) // before the review ends them
	if c.Action == event.ActionRename || c.Object == event.ObjectDatabase {
		r.reviewRecords()
	}
	if c.Object != event.ObjectTable {
		return
	}
	var columns []string
	if _, after := s.Definition(c.Target()); after != nil {
		for _, column := range after.Columns {
			columns = append(columns, column.Name)
		}
	}
	for i, sink := range r.settings.Sinks {
		if c.Replaces {
			r.Log.Apply(drift.HeldBack{SinkTable: drift.TableOf(sink.Name, c.Target()), Dropped: true})
		}
		mayKeepRows := c.Action == event.ActionRename && !empty[sink.Name]
		r.reviewCopy(i, c.Target().WithCaseless(s.Caseless), columns, c.Moved || mayKeepRows)
	}
}

// emptyRecords returns the sinks that hold back a table, and know that it has no rows.
func (r *DriftRecorder) emptyRecords(n tablename.Name) map[string]bool {
	sinks := map[string]bool{}
	if n.Table == "" || isWorkTable(n.Table) {
		return sinks
	}
	for _, h := range r.Log.HeldBack("") {
		if h.TableName() == n {
			sinks[h.Sink] = !h.HasRows
		}
	}
	return sinks
}

// isWorkTable reports whether a table's rows need no person, because a migration tool will rename or drop it.
func isWorkTable(name string) bool { return toolcopy.Originals(name) != nil }

// Rows is connector.Options.OnRows. It goes by the table's own lineage, because in a replay the
// history may already know that the table was dropped.
func (r *DriftRecorder) Rows(t *event.Table) {
	if r.History == nil || isWorkTable(t.Name) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loadSettings()
	name := t.Ref()
	for i, selection := range r.selections {
		hold := selection.HoldAt(t)
		if hold == nil || !selection.Matches(name) {
			continue
		}
		in := r.recordOf(i, name, hold, true)
		known, gone := r.History.Latest(name.Folded())
		if known == nil {
			for j := range t.Columns {
				in.Columns = append(in.Columns, t.Columns[j].Name)
			}
		}
		r.Log.Report(r.Logger, r.Path, r.settings, in)
		if gone {
			r.reviewCopy(i, name, in.Columns, false)
		}
	}
}

// FindRows asks the source about the held-back tables that have had no row event.
func (r *DriftRecorder) FindRows(ctx context.Context, withRows func(context.Context, []tablename.Name) ([]tablename.Name, error)) error {
	var asked []tablename.Name
	for _, h := range r.Log.HeldBack("") {
		if !h.HasRows && !isWorkTable(h.Table) && !slices.Contains(asked, h.TableName()) {
			asked = append(asked, h.TableName())
		}
	}
	if len(asked) == 0 {
		return nil
	}
	found, err := withRows(ctx, asked)
	if err != nil {
		return err
	}
	for _, h := range r.Log.HeldBack("") {
		if slices.Contains(found, h.TableName()) {
			r.Log.Apply(drift.HeldBackRows{Table: h.SinkTable})
		}
	}
	return r.Log.Save(ctx)
}

// HeldBackErrors returns an error for each original whose held-back tables have rows. selected may be nil.
// caseless says that the source ignores case in names, which the records do not store.
func (l *DriftLog) HeldBackErrors(w drift.Describer, sink string, selected func(tablename.Ref) bool, caseless bool) (errs []error) {
	var records []admin.Drift
	for _, h := range l.HeldBack(sink) {
		if h.HasRows && (selected == nil || selected(h.TableName().WithCaseless(caseless))) {
			records = append(records, w.HeldBack(h))
		}
	}
	for _, d := range admin.GroupHeldBack(records) {
		errs = append(errs, errcode.SinkTableHeldBack.Errorf("sink %s holds back the rows of table %s: %s", sink, d.Table, d.Detail).WithFix(d.Fix))
	}
	return errs
}

func (r *DriftRecorder) reviewCopy(sink int, name tablename.Ref, columns []string, hasRows bool) {
	known, gone := r.History.Latest(name.Folded())
	hold := r.selections[sink].Hold(name, columns)
	if gone || !r.selections[sink].Matches(name) {
		hold = nil
	}
	in := r.recordOf(sink, name, hold, hasRows)
	in.Dropped = r.History.Dropped(name.Folded())
	if known == nil {
		in.Columns = columns
	}
	r.Log.Report(r.Logger, r.Path, r.settings, in)
}

// recordOf returns the input that says whether a table is held back. hold may be nil.
func (r *DriftRecorder) recordOf(sink int, name tablename.Ref, hold *transform.Hold, hasRows bool) drift.HeldBack {
	n := name.Folded()
	in := drift.HeldBack{Sink: r.settings.Sinks[sink].Name, Schema: n.Schema, Table: n.Table}
	if hold != nil {
		in.Reason = hold.Reason
		in.Fix = hold.Fix
		in.Original = hold.Original
		in.HasRows = hasRows && !isWorkTable(n.Table)
	}
	return in
}

// CheckPublishedCopies returns an error for each table that a sink has published, and that would now
// be held back or filtered only because of its lineage. Consumers would not notice that its topic
// has gone quiet. existing lists the source's tables, and is called only if it matters.
func (d *Destination) CheckPublishedCopies(ctx context.Context, cfg *config.Config, s *config.Sink, existing func() ([]tablename.Ref, error)) error {
	if !factory.MayHoldBack(d.Config) {
		return nil
	}
	saved, err := d.SinkState(ctx, s)
	last := LastRecipe(saved)
	if last == nil {
		return err
	}
	if err := d.History.Load(ctx); err != nil {
		return err
	}
	previewer, err := factory.NewPreviewer(cfg, d.Config, s, bridge.AutoKeys, nil)
	if err != nil {
		return err
	}
	before, now := factory.SavedSelection(last, d.History), factory.NewSelection(d.Config, s, d.History)
	var tables []tablename.Ref
	var stops []error
	for _, name := range now.Copies() {
		hold := now.Hold(name, nil)
		if hold == nil && last.Rules.ByName {
			hold = now.NewlyFiltered(name)
		}
		selected := before.Matches(name)
		if !last.Rules.ByName {
			selected = before.Publishes(name)
		}
		if hold == nil || !selected {
			continue
		}
		to, _ := previewer.Preview(ctx, &event.Event{Table: event.TableOf(name)}, nil)
		if !saved.HasUsed(to.Topic) {
			continue
		}
		if tables == nil {
			tables, err = existing()
			if err != nil {
				return err
			}
		}
		if slices.ContainsFunc(tables, func(t tablename.Ref) bool { return t.Folded() == name.Folded() }) {
			stops = append(stops, errcode.SinkRuleEscaped.Errorf("sink %s has published table %s, although %s", s.Name, name.Name, hold.Reason).
				WithFix(hold.Fix))
		}
	}
	return errors.Join(stops...)
}
