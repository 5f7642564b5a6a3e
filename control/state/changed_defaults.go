package state

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
)

// CheckDefaults returns the stop of a sink whose messages a changed default would alter.
// changes are the defaults that differ from what the sink last ran with.
func (d *Destination) CheckDefaults(ctx context.Context, source factory.Source, cfg *config.Config, s *config.Sink) (changes []factory.DefaultChange, _ error) {
	saved, err := d.SinkState(ctx, s)
	changes = factory.DefaultChanges(s, LastRecipe(saved))
	if len(changes) == 0 {
		return nil, err
	}
	return changes, factory.CheckDefaultChanges(ctx, source, cfg, d.Config, s, saved, changes)
}

// KeepingDefaults returns the configuration as if each sink that keeps proofs had the lines
// that [Destination.CheckDefaults] may ask for. Its proofs then outlast that stop.
func (d *Destination) KeepingDefaults(ctx context.Context) (*config.Destination, error) {
	kept := *d.Config
	kept.Sinks = slices.Clone(kept.Sinks)
	for i := range kept.Sinks {
		s := &kept.Sinks[i]
		if s.AutoRepair == nil {
			continue
		}
		saved, err := d.SinkState(ctx, s)
		if err != nil {
			return nil, err
		}
		*s = *factory.Keeping(s, factory.DefaultChanges(s, LastRecipe(saved))...)
	}
	return &kept, nil
}
