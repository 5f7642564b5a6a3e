package state

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/parentkeys"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// ConfigureParentKeys makes d.ParentKeys follow the sinks and column rules of cfg.
func (d *Destination) ConfigureParentKeys(cfg *config.Destination) {
	var sinks []string
	for _, s := range cfg.Sinks {
		if s.AutoRepair != nil && s.File == nil {
			sinks = append(sinks, s.Name)
		}
	}
	if len(sinks) == 0 {
		d.ParentKeys.Configure(nil, nil)
		return
	}
	hides := factory.HiddenColumns(cfg)
	d.ParentKeys.Configure(sinks, func(c foreignkey.Column) bool {
		return hides(&event.Table{Schema: c.Table.Schema, Name: c.Table.Table, Columns: []event.Column{{Name: c.Name}},
			Lineage: d.History.Lineage(c.Table)}, c.Name)
	})
}

// CursorStore is the store for cursors that follow a reader. It first saves the parent keys
// of the cascades that the cursor has passed, because no replay would find them.
type CursorStore struct {
	meta.Store
	ParentKeys func(destination string) *parentkeys.Store // may return nil
}

// Save implements meta.Store.
func (s CursorStore) Save(ctx context.Context, id meta.Identity, r *meta.Record) error {
	if keys := s.ParentKeys(id.Destination); keys != nil {
		if err := keys.Save(ctx); err != nil {
			return err
		}
	}
	return s.Store.Save(ctx, id, r)
}

// cascadeDrift implements parentkeys.Drift.
type cascadeDrift struct{ *DriftLog }

func (d cascadeDrift) Cascades() (all []parentkeys.Record) {
	for _, r := range d.Records("") {
		if r.Cause == event.DriftCascade && r.Needs != drift.Nothing {
			all = append(all, parentkeys.Record{Sink: r.Sink, Table: r.TableName(), ByKeys: r.Needs == drift.Keys})
		}
	}
	return all
}

func (d cascadeDrift) RequireScan(sink string, t tablename.Name) {
	d.Apply(drift.ScanNeeded{Table: drift.TableOf(sink, t)})
}

func (d cascadeDrift) Resolve(sink string, t tablename.Name, upTo time.Time) {
	d.Apply(drift.KeysRepaired{Table: drift.TableOf(sink, t), UpTo: upTo})
}
