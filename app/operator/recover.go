package operator

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Recover lists the stops of a destination, and applies request.Choice unless that
// is empty. It asks the running process, or else works on the saved state.
func (o *Operator) Recover(ctx context.Context, d *config.Destination, request admin.RecoverRequest) (result admin.RecoverResult, _ Target, err error) {
	if path := sinkPath(d, "") + "/recover"; request.Choice == "" {
		err = o.callAPI(ctx, path+"?sink="+url.QueryEscape(request.Sink), nil, &result)
	} else {
		err = o.callAPI(ctx, path, request, &result)
	}
	if !o.isStopped(err) {
		return result, o.runningTarget(), err
	}
	if err := o.Config.RequireSecrets(fmt.Sprintf("destinations[%d].source", slices.Index(o.Config.DestinationNames(), d.Name))); err != nil {
		return result, Target{}, err
	}
	// The lease proves that no process runs, even for a listing.
	err = o.editStopped(ctx, d, err, o.withExecutor(ctx, d, func(x *executor.Executor) (err error) {
		result, err = o.recoverStopped(ctx, d, x, request)
		return err
	}))
	return result, o.savedTarget(), err
}

// EndLoginPauses asks a running process to try refused logins again now. It retries no stop.
// Errors are left to the listing that follows.
func (o *Operator) EndLoginPauses(ctx context.Context, d *config.Destination) {
	request := admin.RecoverRequest{Choice: recovery.Retry, Stops: []string{mysqldial.PauseID}}
	_ = o.callAPI(ctx, sinkPath(d, "")+"/recover", request, new(admin.RecoverResult))
}

// findRollback returns the error of a store that has lost writes of a destination, or nil.
func (o *Operator) findRollback(ctx context.Context, d *config.Destination, x *executor.Executor) error {
	only := *o.Config
	only.Destinations = []config.Destination{*d}
	if _, err := factory.CheckStateDatabase(ctx, &only, x.Store); errcode.Of(err) == errcode.StateRolledBack {
		return err
	}
	return nil
}

func (o *Operator) recoverStopped(ctx context.Context, d *config.Destination, x *executor.Executor, request admin.RecoverRequest) (result admin.RecoverResult, err error) {
	if request.Choice == drift.Acknowledge {
		request.UpTo = time.Time{} // nothing has been read since the listing, but each load has new stamps
	}
	known, err := state.LoadFailures(ctx, x.Store, d.Name)
	if err != nil {
		return result, err
	}
	// A store that has lost writes lets no process save that failure.
	if err := o.findRollback(ctx, d, x); err != nil {
		known = []state.Failure{recovery.NewFailure("", err, time.Time{})}
	}
	return x.Recover(ctx, request, known, executor.Exited, func(stops []executor.Stop) error {
		for _, stop := range stops {
			if err := x.Resolve(ctx, stop.Failure, request); err != nil {
				return err
			}
			known = slices.DeleteFunc(known, func(f state.Failure) bool { return f.Client == stop.Client })
			if err := state.SaveFailures(ctx, x.Store, d.Name, known); err != nil {
				return err
			}
		}
		return nil
	})
}
