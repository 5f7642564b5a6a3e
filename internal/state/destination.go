package state

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
)

// Destination is the state of one destination whose lease this process holds.
type Destination struct {
	factory.SourceState

	Config *config.Destination
	Store  meta.Backend
	Lease  meta.Lease
	Pauses *Pauses
	Log    *slog.Logger

	// SinksOnly means that no Canal client or embedding program can subscribe, so
	// automatic snapshots may skip the tables that no sink publishes.
	SinksOnly bool
}

// Load returns the saved state of a destination. The schema history and the
// snapshot log are read on first use. lease may be nil if nothing is written.
func Load(ctx context.Context, cfg *config.Destination, store meta.Backend, lease meta.Lease, log *slog.Logger) (*Destination, error) {
	skips, err := loadSkips(ctx, store, cfg.Name)
	if err != nil {
		return nil, err
	}
	pauses, err := LoadPauses(ctx, store, cfg.Name)
	if err != nil {
		return nil, err
	}
	return &Destination{
		SourceState: factory.SourceState{History: NewHistory(store, cfg.Name), Snapshots: NewSnapshotLog(store, cfg.Name), Skips: skips},
		Config:      cfg, Store: store, Lease: lease, Pauses: pauses, Log: log,
	}, nil
}

// With returns a view of the same state under another configuration.
func (d *Destination) With(cfg *config.Destination) *Destination {
	view := *d
	view.Config = cfg
	return &view
}

// SubscribeOptions makes Subscribe retry writes to a remote store, whose outages
// are usually temporary. Local errors need an operator, so they fail immediately.
func (d *Destination) SubscribeOptions() []server.SubscribeOption {
	if _, remote := d.Store.(meta.Remote); remote {
		return []server.SubscribeOption{server.UntilSaved()}
	}
	return nil
}

// loadSkips returns the transactions to skip. Every cursor before such a
// transaction must list it, or subscriptions would disagree about ordinals.
func loadSkips(ctx context.Context, store meta.Store, destination string) (map[event.GTID]int64, error) {
	ids, err := store.List(ctx, destination)
	if err != nil {
		return nil, err
	}
	all := map[event.GTID]int64{}
	records := make([]*meta.Record, 0, len(ids))
	for _, id := range ids {
		r, err := store.Load(ctx, id)
		if errors.Is(err, meta.ErrNotFound) || errors.Is(err, meta.ErrDamaged) {
			continue // its subscriber reports this
		}
		if err != nil {
			return nil, err
		}
		records = append(records, r)
		for _, k := range r.Skips {
			g, err := event.ParseGTID(k.GTID)
			if err != nil {
				return nil, err
			}
			all[g] = k.Ordinals
		}
	}
	for g, n := range all {
		k := meta.Skip{GTID: g.String(), Ordinals: n}
		for _, r := range records {
			if !r.Cursor.Position.GTIDs.Contains(g) && !slices.Contains(r.Skips, k) {
				return nil, errcode.StateSkipInterrupted.Errorf("the skip of transaction %[1]s was interrupted before all cursors of destination %[2]s were updated; "+
					"fix: rerun binlogmq cursor skip --destination %[2]s --gtid %[1]s", g, destination)
			}
		}
	}
	return all, nil
}
