package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/file"
)

// Target says whether an operation reached the running process or saved state.
type Target struct {
	Running  bool   `json:"running"`
	Location string `json:"location"` // the admin URL or socket, or the state's location
}

func (o *Operator) runningTarget() Target { return Target{Running: true, Location: o.adminURL()} }

func (o *Operator) savedTarget() Target { return Target{Location: o.stateLocation()} }

// SnapshotStatus is the snapshot queue and progress of a destination.
type SnapshotStatus struct {
	Destination string `json:"destination"`
	Target
	admin.Snapshot
}

// StartSnapshot queues a snapshot and returns its ID.
func (o *Operator) StartSnapshot(ctx context.Context, d *config.Destination, wanted admin.SnapshotOrder) (string, Target, error) {
	request, err := state.NewSnapshotRequest(d, &wanted)
	if err != nil {
		return "", Target{}, errcode.CLIUsage.Errorf("%w", err)
	}
	o.warnOfSnapshot(d, &request)
	answer := admin.Answer{ID: request.ID}
	target, err := o.changeSnapshots(ctx, d.Name,
		func() error { return o.callProcess(ctx, d.Name, "/snapshot", wanted, &answer) },
		func(log *snapshot.Log) error {
			if err := o.checkTables(ctx, d, wanted.Tables); err != nil {
				return err
			}
			return log.Order(ctx, request)
		})
	return answer.ID, target, err
}

// checkTables asks the source as a running process would.
func (o *Operator) checkTables(ctx context.Context, d *config.Destination, patterns []string) error {
	if len(patterns) == 0 {
		return nil
	}
	source, err := o.Drivers.NewReader(d, factory.SourceState{}, o.Log, factory.SideReader())
	if err != nil {
		return nil // a request does not need the source's credentials
	}
	if err := source.CheckTables(ctx, patterns); err != nil {
		return errcode.CLIUsage.Errorf("pipeline %s: %w", d.Name, err)
	}
	return nil
}

// CancelSnapshot removes one snapshot from the queue, or all for an empty ID.
func (o *Operator) CancelSnapshot(ctx context.Context, d *config.Destination, id string) (Target, error) {
	return o.changeSnapshots(ctx, d.Name,
		func() error {
			return o.callProcess(ctx, d.Name, "/snapshot/cancel", admin.CancelOrder{ID: id}, new(admin.Answer))
		},
		func(log *snapshot.Log) error {
			if err := log.Load(ctx); err != nil {
				return err
			}
			if !slices.ContainsFunc(log.Status().Queue, func(r snapshot.Request) bool { return id == "" || r.ID == id }) {
				return errcode.CLINotFound.Errorf("no matching snapshot is queued for pipeline %s", d.Name).WithFix("list them with: binlogmq snapshot status")
			}
			return log.Cancel(ctx, id)
		})
}

// changeSnapshots calls online if a process runs the destination, else offline.
func (o *Operator) changeSnapshots(ctx context.Context, destination string, online func() error, offline func(*snapshot.Log) error) (Target, error) {
	var owned *meta.OwnedError
	if o.findProcess(ctx, destination) == nil && !o.useSocket(ctx) {
		err := o.withLease(ctx, destination, func(store meta.Backend, _ meta.Lease) error { return offline(state.NewSnapshotLog(store, destination)) })
		if !errors.As(err, new(*file.LockedError)) && !errors.As(err, &owned) {
			return o.savedTarget(), err
		}
	}
	err := online()
	if err != nil && owned != nil {
		err = fmt.Errorf("pipeline %s runs on %s: %w", destination, owned.Owner, err)
	}
	return o.runningTarget(), err
}

// Snapshots reports on a destination, or on all for "". It reads the saved state
// if the running process does not answer, unless AdminURL is set.
func (o *Operator) Snapshots(ctx context.Context, destination string) ([]SnapshotStatus, error) {
	var all []SnapshotStatus
	for _, name := range o.destinations(destination) {
		s := SnapshotStatus{Destination: name}
		err := o.callProcess(ctx, name, "/snapshot", nil, &s.Snapshot)
		s.Target = o.runningTarget()
		if err != nil && o.AdminURL == "" && errcode.Of(err) != errcode.ControlOtherState {
			s.Running = false
			s.Location, err = o.inspect(ctx, func(ctx context.Context, store state.Store) error {
				log := state.NewSnapshotLog(store, name)
				if err := log.Load(ctx); err != nil {
					return err
				}
				s.Snapshot = *state.SnapshotReport(log.Status(), connector.Snapshot{})
				return nil
			})
		}
		if err != nil {
			return all, err
		}
		all = append(all, s)
	}
	return all, nil
}
