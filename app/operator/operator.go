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
	"io/fs"
	"log/slog"
	"path/filepath"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/meta"
)

// Operator works on the state of one configuration.
type Operator struct {
	Config     *config.Config
	AdminURL   string // of the running process; "" uses admin.listen or the socket in the state directory
	AnyProcess bool   // AdminURL need not belong to Config, which the user has not named
	AdminCA    string // file with the authorities of its certificate
	Local      bool   // the process answers only for itself, not for its cluster
	Log        *slog.Logger
	Drivers    *factory.Drivers

	verified  bool   // the running process is known to use the configured state
	socketDir string // has the socket that requests go to; "" sends them to the listener
	socketErr error  // why the socket could not be used, with the fix

	Out     io.Writer    // receives the description and result of a change
	Notes   io.Writer    // receives remarks that scripts do not expect in Out; may be nil
	Confirm func() error // returns nil to apply the described change
}

func (o *Operator) printf(format string, args ...any) { fmt.Fprintf(o.Out, format+"\n", args...) }

func (o *Operator) stateLocation() string { return factory.StateLocation(o.Config) }

// edit describes the state's location and calls change while holding the lease
// of a stopped destination.
func (o *Operator) edit(ctx context.Context, destination string, change func(meta.Backend, meta.Lease) error) error {
	if process := o.findProcess(ctx, destination); process != nil {
		return errcode.StateInUse.Errorf("pipeline %s is in use by the process at %s, with state in %q", destination, o.adminURL(), process.StateLocation).
			WithFix("stop it, then rerun the command from its working directory")
	}
	return o.withLease(ctx, destination, func(store meta.Backend, lease meta.Lease) error {
		o.printf("State: %s", o.stateLocation())
		if err := change(store, lease); err != nil {
			return err
		}
		return state.SaveFailures(ctx, store, destination, nil) // the next run finds those that remain
	})
}

// proposal is a change that has been described to the user.
type proposal struct {
	write recovery.Write
	done  string // printed once it is saved
}

// editCursors is edit for a change that the planner works out. It asks for confirmation.
func (o *Operator) editCursors(ctx context.Context, d *config.Destination, propose func(*executor.Executor, recovery.Editor, *state.Saved) (*proposal, error)) error {
	return o.edit(ctx, d.Name, o.withExecutor(ctx, d, func(x *executor.Executor) error {
		var p *proposal
		err := x.Edit(ctx, func(editor recovery.Editor, saved *state.Saved) (_ recovery.Write, err error) {
			if p, err = propose(x, editor, saved); err != nil {
				return recovery.Write{}, err
			}
			o.warnOfOutboxes(d, recovery.MovesEvents, p.write.Drift.Sinks()...)
			return p.write, o.Confirm()
		})
		if err == nil {
			o.printf("%s", p.done)
		}
		return err
	}))
}

func (o *Operator) withLease(ctx context.Context, destination string, change func(meta.Backend, meta.Lease) error) error {
	store, lease, release, err := state.Take(ctx, o.Config, o.Drivers, destination)
	// The store would advise to make another user's directory writable.
	if errors.Is(err, fs.ErrPermission) && errors.Is(o.socketErr, fs.ErrPermission) {
		err = o.socketErr
	}
	if err != nil {
		return errcode.StateAccess.Wrap(err)
	}
	return errors.Join(change(store, lease), release())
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
	ctx, cancel := silence.Limit(ctx, state.Timeout) // the reads grow with the number of destinations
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

// withExecutor adapts a change that needs an executor to edit and editStopped.
func (o *Operator) withExecutor(ctx context.Context, d *config.Destination, change func(*executor.Executor) error) func(meta.Backend, meta.Lease) error {
	return func(store meta.Backend, lease meta.Lease) error {
		x, err := executor.Offline(ctx, o.Config, d, store, lease, o.Drivers, o.Log)
		if err != nil {
			return err
		}
		return change(x)
	}
}
