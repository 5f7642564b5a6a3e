// Package operator implements the maintenance operations on saved state:
// cursors, sink resets, schema history and snapshot requests.
//
// An operation that can skip or repeat data takes the destination's lease,
// describes the effect, and writes only after confirmation.
package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/internal/state"
	"github.com/binlogmq/binlogmq/meta"
)

// Operator works on the state of one configuration.
type Operator struct {
	Config   *config.Config
	AdminURL string // of the running process; "" derives it from admin.listen
	AdminCA  string // file with the authorities of its certificate
	Log      *slog.Logger
	Drivers  *factory.Drivers

	Out     io.Writer    // receives the description and result of a change
	Confirm func() error // returns nil to apply the described change
}

func (o *Operator) printf(format string, args ...any) { fmt.Fprintf(o.Out, format+"\n", args...) }

// edit describes the state's location and calls change while holding the lease
// of a stopped destination.
func (o *Operator) edit(ctx context.Context, destination string, change func(meta.Backend) error) error {
	if process := o.findProcess(ctx, destination); process != nil {
		return errcode.StateInUse.Errorf("destination %s is in use by the process at %s, with state in %q; fix: stop it, then rerun the command from its working directory",
			destination, o.adminURL(), process.StateLocation)
	}
	return o.withLease(ctx, destination, func(store meta.Backend) error {
		o.printf("State: %s", factory.StateLocation(o.Config))
		return change(store)
	})
}

func (o *Operator) withLease(ctx context.Context, destination string, change func(meta.Backend) error) error {
	store, release, err := state.Take(ctx, o.Config, o.Drivers, destination)
	if err != nil {
		return errcode.StateAccess.Wrap(err)
	}
	return errors.Join(change(store), release())
}

// inspect calls read without taking a lock, and returns the state's location. It
// prefers the directory that the running process uses. Missing state is empty.
func (o *Operator) inspect(ctx context.Context, read func(context.Context, state.Store) error) (location string, err error) {
	cfg := *o.Config
	if process := o.findProcess(ctx, ""); process != nil && filepath.IsAbs(process.StateLocation) && factory.HasState(&cfg, process.StateLocation) {
		cfg.Meta.File.Directory = process.StateLocation
	}
	store, release, err := state.Inspect(&cfg, o.Drivers)
	if err != nil {
		return "", errcode.StateAccess.Wrap(err)
	}
	if store == nil {
		store = new(meta.Memory)
	}
	ctx, cancel := context.WithTimeout(ctx, state.Timeout)
	defer cancel()
	err = factory.ExplainStateTimeout(&cfg, read(ctx, store))
	return factory.StateLocation(&cfg), errors.Join(err, release())
}

// destinations returns the given name, or all configured names for "".
func (o *Operator) destinations(name string) (names []string) {
	for i := range o.Config.Destinations {
		if d := &o.Config.Destinations[i]; name == "" || d.Name == name {
			names = append(names, d.Name)
		}
	}
	return names
}

// records holds saved cursors by subscription.
type records map[meta.Identity]*meta.Record

// loadRecords returns the cursors of a destination, or of all for "". If some are
// corrupt, it returns the others with an error that wraps meta.ErrDamaged.
func loadRecords(ctx context.Context, store meta.Store, destination string) ([]meta.Identity, records, error) {
	ids, err := store.List(ctx, destination)
	if err != nil {
		return nil, nil, err
	}
	saved := records{}
	var corrupt []error
	for _, id := range ids {
		switch r, err := store.Load(ctx, id); {
		case errors.Is(err, meta.ErrDamaged):
			corrupt = append(corrupt, err)
		case err != nil:
			return nil, nil, err
		default:
			saved[id] = r
		}
	}
	return ids, saved, errors.Join(corrupt...)
}
