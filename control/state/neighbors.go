package state

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/meta"
)

// deploymentStore is a store that several processes and deployments use.
type deploymentStore interface {
	OtherDeployments(context.Context) ([]string, error)
	OpenDeployment(name string) (meta.Backend, error)
	Leased(ctx context.Context, destination string) (bool, error)
}

// Neighbor is another destination in the store, with only the cursors that the file does not configure.
type Neighbor struct {
	*Saved
	Deployment string
	Files      map[string]string // the paths of its file sinks, if they were saved

	// Load sets these.
	Unfinished  map[string]bool   // by client ID: it still lacks rows of a snapshot
	Documents   map[string][]byte // that its cursors depend on
	Drift       []byte
	CurrentRows bool // see LoadCurrentRows

	store      meta.Backend
	configured *config.Destination // nil unless the file has it
}

// VisitNeighbors calls visit for each other destination, also of other deployments, that has
// cursors which cfg does not configure. A neighbor can be read only during that call.
func (d *Destination) VisitNeighbors(ctx context.Context, cfg *config.Config, visit func(*Neighbor) error) error {
	err := visitDeployment(ctx, d.Store, cfg.Deployment, cfg.Destinations, visit)
	shared, ok := d.Store.(deploymentStore)
	if err != nil || !ok {
		return err
	}
	names, err := shared.OtherDeployments(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		store, err := shared.OpenDeployment(name)
		if err != nil {
			return err
		}
		err = visitDeployment(ctx, store, name, nil, visit)
		if err := errors.Join(err, store.Close()); err != nil {
			return err
		}
	}
	return nil
}

func visitDeployment(ctx context.Context, store meta.Backend, deployment string, configured []config.Destination, visit func(*Neighbor) error) error {
	ids, err := store.List(ctx, "")
	if err != nil {
		return err
	}
	visited := map[string]bool{}
	for _, id := range ids {
		n := &Neighbor{Deployment: deployment, store: store}
		n.configured = lists.Find(configured, func(d config.Destination) bool { return d.Name == id.Destination })
		if visited[id.Destination] || n.isConfigured(id) {
			continue
		}
		visited[id.Destination] = true
		if err := n.loadCursors(ctx, id.Destination); err != nil {
			return err
		}
		if err := visit(n); err != nil {
			return err
		}
	}
	return nil
}

// IsSibling reports whether the file has the neighbor's destination too.
func (n *Neighbor) IsSibling() bool { return n.configured != nil }

// isConfigured is false for a sink that was removed from a configured destination, perhaps to move it.
func (n *Neighbor) isConfigured(id meta.Identity) bool {
	if n.configured == nil {
		return false
	}
	name, isSink := (&Cursor{ID: id}).Sink()
	return !isSink || n.configured.FindSink(name) != nil
}

func (n *Neighbor) loadCursors(ctx context.Context, name string) error {
	cursors, err := ListCursors(ctx, n.store, name)
	if err != nil {
		return err
	}
	saved := &Saved{Name: name, config: &config.Destination{Name: name}, cursors: cursors}
	saved.classify()
	n.keepUnconfigured(saved)
	n.Files, err = loadFiles(ctx, n.store, name)
	return err
}

func (n *Neighbor) keepUnconfigured(saved *Saved) {
	saved.Subscriptions = slices.DeleteFunc(saved.Subscriptions, func(s *Subscription) bool { return n.isConfigured(s.ID) })
	n.Saved = saved
}

// Leased reports whether a process with another file may use the cursors.
func (n *Neighbor) Leased(ctx context.Context) (bool, error) {
	if shared, ok := n.store.(deploymentStore); ok && n.configured == nil {
		return shared.Leased(ctx, n.Name)
	}
	return false, nil
}

// Load reads the cursors again, with all that a successor needs to continue from them.
func (n *Neighbor) Load(ctx context.Context) error {
	d, err := Open(ctx, n.config, n.store, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	saved, err := d.Load(ctx)
	if err != nil {
		return err
	}
	n.keepUnconfigured(saved)
	n.Unfinished = map[string]bool{}
	for _, s := range saved.Subscriptions {
		n.Unfinished[s.ID.Client] = saved.Err != nil || d.Snapshots.Awaited(s.ID.Client, s.Ordinal())
	}
	n.Documents = map[string][]byte{}
	for _, name := range []string{meta.SchemaHistory, matchedDocument, clientColumnsDocument, gapDocument, purgeDocument, DriftDocument} {
		n.Documents[name], err = n.store.LoadDocument(ctx, n.Name, name)
		if err != nil && !errors.Is(err, meta.ErrNotFound) && !errors.Is(err, meta.ErrDamaged) {
			return err
		}
	}
	n.Drift = n.Documents[DriftDocument]
	delete(n.Documents, DriftDocument)
	n.CurrentRows, err = LoadCurrentRows(ctx, n.store, n.Name)
	return err
}

// IsPaused reports whether a sink of a loaded neighbor is paused.
func (n *Neighbor) IsPaused(s *Subscription) bool { return !n.pauses.Since(s.Name()).IsZero() }
