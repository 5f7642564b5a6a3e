package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/adminsocket"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// Status returns the report of the running process.
func (o *Operator) Status(ctx context.Context) (report admin.Report, err error) {
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err = o.callAPI(limited, "/api/status", nil, &report); o.isStopped(err) && o.Config.Path() != "" {
		err = o.explainStopped(ctx, err)
	}
	return report, err
}

// StoppedError says that no process answers, and why the last one failed.
type StoppedError struct {
	Unreachable error
	Failures    []LastFailure
}

// LastFailure is a fatal error that a process has saved.
type LastFailure struct {
	Destination string       `json:"destination"`
	Sink        string       `json:"sink,omitempty"` // or client; "" for the destination
	Code        errcode.Code `json:"code"`
	Error       string       `json:"error"`
	Since       time.Time    `json:"since"`
	Command     string       `json:"command"` // lists the choices
}

func (e *StoppedError) Unwrap() error { return e.Unreachable }

func (e *StoppedError) Error() string {
	lines := []string{e.Unreachable.Error()}
	for _, f := range e.Failures {
		lines = append(lines, fmt.Sprintf("last fatal error, at %s: %s\nto see the choices, run: %s", f.Since.Format(time.RFC3339), f.Error, f.Command))
	}
	return strings.Join(lines, "\n")
}

func (o *Operator) explainStopped(ctx context.Context, unreachable error) error {
	if o.adminURL() != "" {
		fix := "start it with: binlogmq run"
		if o.Config.Meta.Shared() {
			fix = "if another node has taken over, pass its address with --admin; otherwise " + fix
		}
		unreachable = errcode.CLIAdminUnreachable.Errorf("binlogmq is not running: nothing listens at %s", o.adminURL()).WithFix(fix)
	}
	stopped := &StoppedError{Unreachable: unreachable}
	_, _ = o.inspect(ctx, func(ctx context.Context, store state.Store) error { // it only adds detail
		for _, name := range o.Config.DestinationNames() {
			failures, _ := state.LoadFailures(ctx, store, name)
			for _, f := range failures {
				stopped.Failures = append(stopped.Failures, LastFailure{
					Destination: name, Sink: strings.TrimPrefix(f.Client, state.SinkPrefix), Code: f.Code, Error: f.Error, Since: f.Since,
					Command: executor.Command(o.Config.Path(), name, "", ""),
				})
			}
		}
		return nil
	})
	return stopped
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
		return o.runningTarget(), err
	}
	var names []string
	for _, s := range d.Sinks {
		if sink == "" || s.Name == sink {
			names = append(names, s.Name)
		}
	}
	return o.savedTarget(), o.editStopped(ctx, d, err, func(store meta.Backend, _ meta.Lease) error {
		pauses, err := state.LoadPauses(ctx, store, d.Name)
		if err != nil {
			return err
		}
		return pauses.Set(ctx, paused, names...)
	})
}

// Rewind starts or cancels the rewind of one sink, or moves its cursor, after
// confirmation. Without a running process it needs the source's password, which
// requireSource verifies.
func (o *Operator) Rewind(ctx context.Context, d *config.Destination, sink string, request admin.RewindRequest, requireSource func() error) (plan admin.RewindResult, _ Target, _ error) {
	id, path, preview := state.SinkID(d.Name, sink), sinkPath(d, sink)+"/rewind", request
	preview.DryRun = true
	err := o.callAPI(ctx, path, preview, &plan)
	if !o.isStopped(err) {
		if err == nil {
			err = o.confirmRewind(id, request, plan)
		}
		if err == nil {
			err = o.callAPI(ctx, path, request, &plan)
		}
		return plan, o.runningTarget(), err
	}
	if err := requireSource(); err != nil && !request.Cancel {
		return plan, Target{}, err
	}
	err = o.editStopped(ctx, d, err, o.withExecutor(ctx, d, func(x *executor.Executor) (err error) {
		var change executor.Change
		if plan, change, err = x.PlanRewind(ctx, sink, request); err == nil {
			err = o.confirmRewind(id, request, plan)
		}
		if err == nil {
			err = x.Edit(ctx, change)
		}
		if err == nil {
			err = state.SaveFailures(ctx, x.Store, d.Name, nil)
		}
		return err
	}))
	return plan, o.savedTarget(), err
}

func (o *Operator) confirmRewind(id meta.Identity, request admin.RewindRequest, plan admin.RewindResult) error {
	effect := "REPEATS the changes in between, with new sequence numbers; other sinks are not affected"
	if request.Cancel {
		effect = "SKIPS the rest of the rewind; consumers may keep OLD VALUES until you take a snapshot; " + recovery.UnpublishedRewind
	}
	if plan.Moved != "" {
		o.printf("%s\n  old position  %s\n  new position  %s\n  effect        %s; other sinks are not affected", id, cmp.Or(plan.Until, "none"), plan.From, plan.Moved)
	} else {
		o.printf("%s\n  from    %s\n  until   %s\n  effect  %s", id, plan.From, plan.Until, effect)
	}
	if plan.Note != "" && o.Notes != nil {
		fmt.Fprintf(o.Notes, "  time    %s\n", plan.Note)
	}
	o.warn(plan.Warning)
	return o.Confirm()
}

// isStopped reports whether the error of a request suggests that no process runs.
func (o *Operator) isStopped(err error) bool {
	return err != nil && o.AdminURL == "" && (o.adminURL() == "" || errors.Is(err, syscall.ECONNREFUSED))
}

// editStopped changes the saved state instead of a process that was unreachable.
func (o *Operator) editStopped(ctx context.Context, d *config.Destination, unreachable error, change func(meta.Backend, meta.Lease) error) error {
	if err := o.Config.RequireSecrets("meta"); err != nil {
		return errors.Join(unreachable, err)
	}
	if o.adminURL() == "" && errors.Is(o.socketErr, adminsocket.ErrNoProcess) {
		unreachable = errcode.CLIAdminUnreachable.Errorf("the state in %s is in use, but no process listens at its socket", o.stateLocation()).
			WithFix("if binlogmq is starting or stopping, rerun the command; otherwise stop it first")
	}
	err := o.withLease(ctx, d.Name, change)
	if owned, ok := errors.AsType[*meta.OwnedError](err); ok {
		return errcode.CLIAdminUnreachable.Errorf("pipeline %s runs on %s, which this configuration does not lead to", d.Name, owned.Owner).
			WithFix("pass that node's admin.listen address with --admin")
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
