package executor

import (
	"context"
	"log/slog"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/meta"
)

// NewSettings describes a destination to the planner. The sinks' fingerprints are
// known only for those among publishers.
func NewSettings(cfg *config.Config, d *config.Destination, publishers []*factory.Publisher) *recovery.Settings {
	s := &recovery.Settings{
		Destination: d, Global: cfg, Path: cfg.Path(), Capture: state.Capture(d.Tables, d.Versioned),
		Outputs: map[string]recovery.SinkSettings{}, Clients: cfg.Canal != nil || len(d.Sinks) == 0,
	}
	for i := range d.Sinks {
		sink := &d.Sinks[i]
		output := recovery.SinkSettings{Exact: factory.ExactlyOnce(sink), Transactional: factory.Transactional(sink)}
		output.Deployment = factory.SavedDeployment(cfg, sink)
		output.Drains = output.Exact && sink.Kafka != nil
		output.Readable = sink.File == nil && !output.Transactional
		for _, p := range publishers {
			if p.Config.Name == sink.Name {
				output.Fingerprint = p.Bridge.Fingerprint()
			}
		}
		s.Outputs[sink.Name] = output
	}
	return s
}

// Offline returns an executor for a destination that is not running. It needs the
// lease only to write.
func Offline(ctx context.Context, cfg *config.Config, d *config.Destination, store meta.Backend, lease meta.Lease, drivers *factory.Drivers, log *slog.Logger) (*Executor, error) {
	saved, err := state.Open(ctx, d, store, lease, log)
	if err != nil {
		return nil, err
	}
	return For(cfg, saved, drivers)
}

// For is Offline for state that is open already.
func For(cfg *config.Config, saved *state.Destination, drivers *factory.Drivers) (*Executor, error) {
	x, settings := &Executor{Destination: saved, Drivers: drivers}, NewSettings(cfg, saved.Config, nil)
	x.Settings = func() *recovery.Settings { return settings }
	if len(saved.Config.Source.Address) == 0 { // an import needs no source
		return x, nil
	}
	var err error
	x.Source, err = x.newScanner(factory.SourceState{Selector: saved.Selector, History: saved.History})
	return x, err
}
