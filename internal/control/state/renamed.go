package state

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/config"
)

// What to say about the result of [Destination.PossibleFormerName].
const (
	RenamedWarning = "new destination, but state of another one is unused"
	RenamedHint    = "if it was renamed, restore its name or set the position with `binlogmq cursor set`; otherwise changes since its last run are skipped"
)

// PossibleFormerName returns a destination that has cursors but is not
// configured, provided that d has none.
func (d *Destination) PossibleFormerName(ctx context.Context, cfg *config.Config) (name string) {
	ids, _ := d.Store.List(ctx, "") // only a warning depends on it
	for _, id := range ids {
		if id.Destination == d.Config.Name {
			return ""
		}
		if !slices.ContainsFunc(cfg.Destinations, func(c config.Destination) bool { return c.Name == id.Destination }) {
			name = id.Destination
		}
	}
	return name
}
