package state

import (
	"context"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/test/fixtures"
)

// smallDocuments has the loader of each document that this package owns.
var smallDocuments = map[string]func(context.Context, *Destination) (any, error){
	clientColumnsDocument: func(ctx context.Context, d *Destination) (any, error) { return d.SwapClientColumns(ctx, nil) },
	currentRowsDocument:   loadWith(LoadCurrentRows),
	failuresDocument:      loadWith(LoadFailures),
	filesDocument:         loadWith(loadFiles),
	generationDocument:    loadWith(LoadGeneration),
	primaryDocument:       loadAs[connector.Primary](primaryDocument),
	replicaDocument:       loadAs[replica](replicaDocument),
	firstStartDocument: func(ctx context.Context, d *Destination) (any, error) {
		f, err := LoadFirstStart(ctx, d.Store, d.Config.Name)
		if f == nil {
			return nil, err
		}
		_, hasPosition := f.Position(f.Start)
		return map[string]any{"saved": f, "has_position": hasPosition}, nil
	},
	gapDocument: func(ctx context.Context, d *Destination) (any, error) {
		err := d.loadGap(ctx)
		return d.Gap, err
	},
	purgeDocument: func(ctx context.Context, d *Destination) (any, error) {
		err := d.loadGap(ctx)
		return d.Purge, err
	},
	matchedDocument: func(ctx context.Context, d *Destination) (any, error) {
		m, err := d.LoadMatched(ctx)
		if err != nil {
			return nil, err
		}
		ids := map[string]bool{}
		for id := range m.ids.Range {
			ids[id.(string)] = true
		}
		return ids, nil
	},
	pausesDocument: func(ctx context.Context, d *Destination) (any, error) {
		p, err := LoadPauses(ctx, d.Store, d.Config.Name)
		return p.since.Load(), err
	},
	settingsDocument: func(ctx context.Context, d *Destination) (any, error) {
		return LoadSettingsLog(ctx, d.Store, d.Config.Name, Revision{})
	},
}

func loadWith[S, T any](load func(context.Context, S, string) (T, error)) func(context.Context, *Destination) (any, error) {
	return func(ctx context.Context, d *Destination) (any, error) {
		return load(ctx, any(d.Store).(S), d.Config.Name)
	}
}

func loadAs[T any](name string) func(context.Context, *Destination) (any, error) {
	return func(ctx context.Context, d *Destination) (any, error) {
		value := new(T)
		return value, loadJSON(ctx, d.Store, d.Config.Name, name, value)
	}
}

func TestFixtures(t *testing.T) {
	for name, load := range smallDocuments {
		t.Run(name, func(t *testing.T) {
			fixtures.Check(t, name, func(saved fixtures.Document) (any, error) {
				d := &Destination{Config: &config.Destination{Name: saved.Destination}, Store: new(meta.Memory)}
				if err := d.Store.SaveDocument(t.Context(), saved.Destination, name, saved.Data); err != nil {
					return nil, err
				}
				return load(t.Context(), d)
			})
		})
	}
}
