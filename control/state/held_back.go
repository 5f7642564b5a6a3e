package state

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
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
		for _, name := range selection.Copies() {
			r.reviewCopy(i, name, nil)
		}
	}
}

// reviewRecords removes the records that no longer apply.
func (r *DriftRecorder) reviewRecords() {
	for i, s := range r.settings.Sinks {
		for _, h := range r.Log.HeldBack(s.Name) {
			caseless := h.Name() == strings.ToLower(h.Name())
			r.reviewCopy(i, connector.TableName{Schema: h.Schema, Table: h.Table, Caseless: caseless}, h.Columns)
		}
	}
}

// reviewChange follows a statement's effect on a table or a database.
func (r *DriftRecorder) reviewChange(s *event.Statement, c *event.Change) {
	if r.History == nil || c.Action == event.ActionTruncate {
		return
	}
	if c.Action == event.ActionRename || c.Object == event.ObjectDatabase {
		r.reviewRecords()
	}
	if c.Object != event.ObjectTable {
		return
	}
	var columns []string
	if _, after := s.Definition(c.Schema, c.Name); after != nil {
		for _, column := range after.Columns {
			columns = append(columns, column.Name)
		}
	}
	for i := range r.selections {
		r.reviewCopy(i, connector.TableName{Schema: c.Schema, Table: c.Name, Caseless: s.Caseless}, columns)
	}
}

func (r *DriftRecorder) reviewCopy(sink int, name connector.TableName, columns []string) {
	in := drift.HeldBack{Sink: r.settings.Sinks[sink].Name, Schema: name.Schema, Table: name.Table}
	known, gone := r.History.Latest(factory.Folded(name))
	hold := r.selections[sink].Hold(name, columns)
	if hold != nil && !gone && r.selections[sink].Matches(name) {
		in.Reason = hold.Reason
		in.Fix = hold.Fix
	}
	if known == nil {
		in.Columns = columns
	}
	r.Log.Report(r.Logger, r.Path, r.settings, in)
}

// CheckPublishedCopies returns an error for each table that a sink has published, and that would now
// be held back or filtered only because of its lineage. Consumers would not notice that its topic
// has gone quiet. existing lists the source's tables, and is called only if it matters.
func (d *Destination) CheckPublishedCopies(ctx context.Context, cfg *config.Config, s *config.Sink, existing func() ([]connector.TableName, error)) error {
	if !factory.HasRowRules(d.Config) {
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
	previewer, err := factory.NewPreviewer(cfg, d.Config, s, bridge.AutoKeys, func(string) int32 { return 0 })
	if err != nil {
		return err
	}
	before, now := factory.SavedSelection(last, d.History), factory.NewSelection(d.Config, s, d.History)
	var tables []connector.TableName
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
		to, _ := previewer.Preview(ctx, &event.Event{Table: &event.Table{Schema: name.Schema, Name: name.Table, Caseless: name.Caseless}}, nil)
		if !saved.HasUsed(to.Topic) {
			continue
		}
		if tables == nil {
			tables, err = existing()
			if err != nil {
				return err
			}
		}
		if slices.ContainsFunc(tables, func(t connector.TableName) bool { return factory.Folded(t) == factory.Folded(name) }) {
			stops = append(stops, errcode.SinkRuleEscaped.Errorf("sink %s has published table %s.%s, although %s; fix: %s", s.Name, name.Schema, name.Table, hold.Reason, hold.Fix))
		}
	}
	return errors.Join(stops...)
}
