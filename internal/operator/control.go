package operator

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"syscall"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/internal/state"
	"github.com/binlogmq/binlogmq/meta"
)

// Status returns the report of the running process.
func (o *Operator) Status(ctx context.Context) (report admin.Report, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err = o.callAPI(ctx, "/api/status", nil, &report)
	return report, err
}

// Reload makes the running process reread its configuration file.
func (o *Operator) Reload(ctx context.Context, request admin.ReloadRequest) (result admin.ReloadResult, err error) {
	err = o.callAPI(ctx, "/api/reload", request, &result)
	return result, err
}

// SetPaused pauses or resumes a sink, or all sinks for "".
func (o *Operator) SetPaused(ctx context.Context, d *config.Destination, sink string, paused bool) (Target, error) {
	action := "/resume"
	if paused {
		action = "/pause"
	}
	err := o.callAPI(ctx, sinkPath(d, sink)+action, struct{}{}, new(admin.Answer))
	if !o.isStopped(err) {
		return Target{Running: true, Location: o.adminURL()}, err
	}
	var names []string
	for _, s := range d.Sinks {
		if sink == "" || s.Name == sink {
			names = append(names, s.Name)
		}
	}
	return Target{Location: factory.StateLocation(o.Config)}, o.editStopped(ctx, d, err, func(store meta.Backend) error {
		pauses, err := state.LoadPauses(ctx, store, d.Name)
		if err != nil {
			return err
		}
		return pauses.Set(ctx, paused, names...)
	})
}

// Rewind starts or cancels the rewind of one sink, after confirmation. Without a
// running process it needs the source's password, which requireSource verifies.
func (o *Operator) Rewind(ctx context.Context, d *config.Destination, sink string, request admin.RewindRequest, requireSource func() error) (Target, error) {
	id, path, preview := state.SinkID(d.Name, sink), sinkPath(d, sink)+"/rewind", request
	preview.DryRun = true
	var plan admin.RewindResult
	err := o.callAPI(ctx, path, preview, &plan)
	if o.isStopped(err) {
		if err := requireSource(); err != nil && !request.Cancel {
			return Target{}, err
		}
		return Target{Location: factory.StateLocation(o.Config)}, o.editStopped(ctx, d, err, func(store meta.Backend) error {
			return o.rewindStopped(ctx, store, d, id, request)
		})
	}
	if err == nil {
		err = o.confirmRewind(id, request, plan)
	}
	if err == nil {
		err = o.callAPI(ctx, path, request, &plan)
	}
	return Target{Running: true, Location: o.adminURL()}, err
}

func (o *Operator) rewindStopped(ctx context.Context, store state.Store, d *config.Destination, id meta.Identity, request admin.RewindRequest) error {
	record, err := store.Load(ctx, id)
	if errors.Is(err, meta.ErrNotFound) {
		return errcode.CLINotFound.Errorf("%s has no cursor in %s; fix: run the sink once", id, factory.StateLocation(o.Config))
	}
	if err != nil {
		return err
	}
	rewind, cursor := state.NewRewind(store, id), record.Cursor.Position
	start, err := rewind.Plan(ctx, d, request, cursor, o.Drivers, o.Log)
	if err == nil {
		err = o.confirmRewind(id, request, admin.RewindResult{From: state.PositionText(start), Until: state.PositionText(cursor)})
	}
	switch {
	case err != nil:
		return err
	case request.Cancel:
		return rewind.End(ctx)
	}
	return rewind.Begin(ctx, start)
}

func (o *Operator) confirmRewind(id meta.Identity, request admin.RewindRequest, plan admin.RewindResult) error {
	effect := "REPEATS the changes in between, with new sequence numbers; other sinks are not affected"
	if request.Cancel {
		effect = "SKIPS the rest of the rewind; consumers may keep OLD VALUES until you take a snapshot"
	}
	o.printf("%s\n  from    %s\n  until   %s\n  effect  %s", id, plan.From, plan.Until, effect)
	return o.Confirm()
}

// isStopped reports whether the error of a request suggests that no process runs.
func (o *Operator) isStopped(err error) bool {
	return o.AdminURL == "" && (o.adminURL() == "" || errors.Is(err, syscall.ECONNREFUSED))
}

// editStopped changes the saved state instead of a process that was unreachable.
func (o *Operator) editStopped(ctx context.Context, d *config.Destination, unreachable error, change func(meta.Backend) error) error {
	if err := o.Config.RequireSecrets("meta"); err != nil {
		return errors.Join(unreachable, err)
	}
	err := o.withLease(ctx, d.Name, change)
	if owned, ok := errors.AsType[*meta.OwnedError](err); ok {
		return fmt.Errorf("destination %s runs on %s: %w", d.Name, owned.Owner, unreachable)
	}
	if errcode.Of(err) == errcode.StateInUse {
		return unreachable
	}
	return err
}

func sinkPath(d *config.Destination, sink string) string {
	path := "/api/destinations/" + url.PathEscape(d.Name)
	if sink != "" {
		path += "/sinks/" + url.PathEscape(sink)
	}
	return path
}

// refuseRewinding fails if one of the sinks is rewinding. Its state is then with
// the rewind, so its cursor must not be replaced or copied alone.
func refuseRewinding(ctx context.Context, store state.Store, ids ...meta.Identity) error {
	for _, id := range ids {
		if err := state.NewRewind(store, id).RequireInactive(ctx); err != nil {
			return err
		}
	}
	return nil
}
