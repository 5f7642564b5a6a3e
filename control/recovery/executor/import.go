package executor

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
)

// importState writes the cursors last, because they depend on the documents.
func (x *Executor) importState(ctx context.Context, plan *recovery.Import) error {
	name := x.Config.Name
	// First, so that no node runs the imported cursors with settings that they have left behind.
	if plan.Generation != nil {
		if err := plan.Generation.Save(ctx, x.Store, name); err != nil {
			return err
		}
	}
	if err := x.saveUnchanged(ctx, plan.Detached); err != nil {
		return err
	}
	// x.Snapshots has seen the cursors before they were detached.
	if err := state.NewSnapshotLog(x.Store, name).Import(ctx, plan.Snapshots, plan.Oldest); err != nil {
		return err
	}
	if len(plan.Paused) > 0 {
		if err := x.Pauses.Set(ctx, true, plan.Paused...); err != nil {
			return err
		}
	}
	if err := x.inheritDocuments(ctx, plan.Documents); err != nil {
		return err
	}
	if err := x.SetCurrentRows(ctx, plan.CurrentRows); err != nil {
		return err
	}
	if plan.History != nil {
		if err := x.importHistory(ctx, plan.History); err != nil {
			return err
		}
	}
	if plan.Drift != nil {
		if err := x.Drifts.Import(ctx, plan.Drift); err != nil {
			return err
		}
		// Nothing shows that the export is the newest state.
		if err := state.VoidProofs(ctx, x.Store, name, "the state was imported"); err != nil {
			return err
		}
	}
	return x.saveUnchanged(ctx, plan.Cursors)
}

// inheritDocuments keeps a predecessor's whole schema history, which its backlog may need.
func (x *Executor) inheritDocuments(ctx context.Context, documents map[string][]byte) error {
	for name, data := range documents {
		if err := x.Store.SaveDocument(ctx, x.Config.Name, name, data); err != nil {
			return err
		}
	}
	if history := documents[meta.SchemaHistory]; history != nil {
		_, err := x.History.Adopt(history) // a pipeline that has loaded its own must get the lineage too
		return err
	}
	return nil
}

// saveUnchanged keeps the time of each record, which shows the one that was last in use.
func (x *Executor) saveUnchanged(ctx context.Context, cursors []recovery.Change) error {
	for _, c := range cursors {
		if err := x.Store.Save(ctx, c.ID, c.Record); err != nil {
			return err
		}
	}
	return nil
}

func (x *Executor) importHistory(ctx context.Context, data []byte) error {
	if err := x.History.Load(ctx); err != nil {
		return err
	}
	if _, err := x.History.Adopt(data); err != nil {
		return fmt.Errorf("schema history of pipeline %s: %w", x.Config.Name, err)
	}
	return x.History.Save(ctx, event.Position{})
}

// CountImport reads the binlog that an import of positions needs, and returns its write.
func (x *Executor) CountImport(ctx context.Context, source factory.Source, plan *recovery.PositionImport) (recovery.Write, error) {
	if !plan.Counted() {
		from, to := plan.Range()
		err := readUpTo(ctx, source, event.Cursor{Position: from}, to, func(events []*event.Event) error {
			if err := plan.Count(events); err != nil || !plan.Counted() {
				return err
			}
			return errFound
		})
		if err != nil && !errors.Is(err, errFound) && !errors.Is(err, errEndReached) {
			return recovery.Write{}, err
		}
	}
	return plan.Write(x.Snapshots.Lacks)
}
