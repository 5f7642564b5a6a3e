package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// loadConfig loads the configuration for run.
func (a *app) loadConfig() (*config.Config, error) {
	cfg, err := config.Load(a.configPath)
	if err != nil {
		return nil, configError{err}
	}
	if i := libraryDestination(cfg); i >= 0 {
		return nil, configError{errcode.ConfigInvalid.Errorf("%s: destinations[%d].sinks: at least one sink is required, unless canal is configured", cfg.Path(), i)}
	}
	return cfg, nil
}

// libraryDestination returns the index of the first destination that only a program which embeds the engine can consume, or -1.
func libraryDestination(cfg *config.Config) int {
	return slices.IndexFunc(cfg.Destinations, func(d config.Destination) bool { return len(d.Sinks) == 0 && cfg.Canal == nil })
}

// onState makes cmd call run with access to the saved state. Only the state
// store's password must be set.
func (a *app) onState(cmd *cobra.Command, run func(context.Context, *operator.Operator) error) {
	a.destinationFlag(cmd, "only the pipeline with this `name`")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := config.LoadWithoutSecrets(a.configPath)
		if err == nil {
			err = cfg.RequireSecrets("meta")
		}
		if err != nil {
			return configError{err}
		}
		return run(cmd.Context(), a.newOperator(cmd.Context(), cfg))
	}
}

func (a *app) newOperator(ctx context.Context, cfg *config.Config) *operator.Operator {
	level := "warn" // keeps routine messages out of a command's output
	if cfg.Log.Level == "debug" {
		level = "debug"
	}
	return &operator.Operator{
		Config: cfg, AdminURL: a.adminURL, AdminCA: a.adminCA, Out: a.out, Notes: a.errs,
		Log:     factory.NewLogger(config.Log{Level: level, Format: cfg.Log.Format}, a.errs),
		Confirm: func() error { return a.confirm(ctx) },
	}
}

type destinationFunc func(context.Context, *operator.Operator, *config.Destination) error

// onDestination is onState for a command that works on exactly one destination.
func (a *app) onDestination(cmd *cobra.Command, run destinationFunc) {
	a.onState(cmd, func(ctx context.Context, o *operator.Operator) error {
		i, err := choose("destination", a.destination, o.Config.DestinationNames())
		if err != nil {
			return err
		}
		return run(ctx, o, &o.Config.Destinations[i])
	})
	cmd.Flag("destination").Usage = "pipeline `name` (required if there are several)"
}

// onSource is onDestination for a command that also connects to the source.
func (a *app) onSource(cmd *cobra.Command, run destinationFunc) {
	a.onDestination(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		if err := requireSource(o.Config, d); err != nil {
			return err
		}
		return run(ctx, o, d)
	})
}

func requireSource(cfg *config.Config, d *config.Destination) error {
	i := slices.Index(cfg.DestinationNames(), d.Name)
	if err := cfg.RequireSecrets(fmt.Sprintf("destinations[%d].source", i)); err != nil {
		return configError{err}
	}
	return nil
}

// checkDestinationFilter rejects an optional --destination that is not configured.
func (a *app) checkDestinationFilter(cfg *config.Config) (err error) {
	if a.destination != "" {
		_, err = choose("destination", a.destination, cfg.DestinationNames())
	}
	return err
}

// choose returns the index of a flag's value in names. The flag is optional if
// there is only one name.
func choose(flag, value string, names []string) (int, error) {
	noun := strings.Replace(flag, "destination", "pipeline", 1)
	switch i := slices.Index(names, value); {
	case i >= 0:
		return i, nil
	case len(names) == 0:
		return 0, errcode.CLIUsage.Errorf("no %s is configured", noun)
	case value != "":
		return 0, errcode.CLIUsage.Errorf("unknown %s %q; expected one of: %s", noun, value, strings.Join(names, ", "))
	case len(names) > 1:
		return 0, errcode.CLIUsage.Errorf("--%s is required; expected one of: %s", flag, strings.Join(names, ", "))
	}
	return 0, nil
}

func sinkNames(d *config.Destination) (names []string) {
	for i := range d.Sinks {
		names = append(names, d.Sinks[i].Name)
	}
	return names
}

type selectedSink struct {
	destination        *config.Destination
	sink               *config.Sink
	sourceKey, sinkKey string // in the configuration
}

// selectSinks returns the sinks that --destination and a name select. An empty name selects all.
func (a *app) selectSinks(cfg *config.Config, name string) (selected []selectedSink, err error) {
	if err := a.checkDestinationFilter(cfg); err != nil {
		return nil, err
	}
	var names []string
	for i := range cfg.Destinations {
		d, key := &cfg.Destinations[i], fmt.Sprintf("destinations[%d]", i)
		if a.destination != "" && a.destination != d.Name {
			continue
		}
		names = append(names, sinkNames(d)...)
		for j := range d.Sinks {
			if name == "" || name == d.Sinks[j].Name {
				selected = append(selected, selectedSink{d, &d.Sinks[j], key + ".source", fmt.Sprintf("%s.sinks[%d]", key, j)})
			}
		}
	}
	if len(selected) == 0 {
		_, err = choose("sink", name, names)
	}
	return selected, err
}

// requireSecrets fails if a secret of the source, or of a section of the sink, is not set.
func (s selectedSink) requireSecrets(cfg *config.Config, section string) error {
	if err := errors.Join(cfg.RequireSecrets(s.sourceKey), cfg.RequireSecrets(s.sinkKey+section)); err != nil {
		return configError{err}
	}
	return nil
}
