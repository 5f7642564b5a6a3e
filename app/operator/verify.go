package operator

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// Verify compares a sink's topics with their tables, and repairs them if opts
// ask for it. It calls show with each result, and again after a repair. With an
// error, it returns the results that it has.
func (o *Operator) Verify(ctx context.Context, d *config.Destination, s *config.Sink, opts verify.Options, show func(*verify.Result)) (results []*verify.Result, failed error) {
	live := o.liveSink(ctx, d, s)
	cascades := o.newCascadeWaiter(d, s, &opts)
	if s.AutoRepair != nil && live.err == nil {
		opts.AfterScan = cascades.afterScan
	}
	var caseless bool
	// The verifier limits each access to the store, not the whole run.
	_, err := o.inspect(ctx, func(bounded context.Context, store state.Store) (err error) {
		if opts.Drift, err = state.LoadDrift(bounded, store, d.Name); err != nil && !errors.Is(err, meta.ErrDamaged) {
			return err
		}
		var v *verify.Verifier
		if d, failed = state.KeepVersioned(bounded, store, d); failed != nil {
			return nil
		}
		if d, failed = state.KeepSpelling(bounded, store, d); failed != nil {
			return nil
		}
		if v, failed = verify.New(o.Config, d, s, store, opts, o.Log); failed != nil {
			return nil
		}
		defer v.Close()
		compare := v.Compare
		if len(opts.Key) > 0 {
			compare = v.FollowKey
		}
		failed = compare(ctx, func(r *verify.Result) {
			saved := opts.Drift.Of(drift.TableOf(s.Name, r.Name.Name), "")
			queued := s.AutoRepair != nil && saved.HasPending(event.DriftCascade)
			awaitsProcess := live.err != nil && queued
			r.CascadesWaiting = r.Differences() > 0 && (cascades.waiting[r.Table] || awaitsProcess)
			results = append(results, r)
			show(r)
		})
		caseless = v.Caseless()
		if failed == nil {
			for _, table := range v.Dropped() {
				o.Log.Warn("dropped table not verified; its keys may remain", "sink", s.Name, "table", table, "hint", errcode.Command("recover", o.Config.Path()))
			}
			results, failed = o.addUnreadable(ctx, v, s, results, show)
		}
		if failed != nil || !o.describeRepairs(s, results) {
			return nil
		}
		if failed = o.Confirm(); failed == nil {
			failed = v.Repair(ctx, func(r *verify.Request) error { return o.repair(ctx, d, r.Order("verify"), opts.Wait) })
		}
		if failed == nil {
			failed = v.Confirm(ctx, show)
		}
		return nil
	})
	err = errors.Join(failed, err)
	// One key says nothing about the state of its table.
	if opts.Drift != nil && ctx.Err() == nil && len(opts.Key) == 0 {
		o.reportResults(ctx, d, s, live, verdicts(s, results, err == nil, len(opts.Tables) == 0), opts.Drift)
		// They come last, because they say nothing about the tables that were compared.
		describer := state.NewDescriber(o.Config.Path(), d, s.Name)
		for _, problem := range opts.Drift.HeldBackErrors(describer, s.Name, factory.MatchTables(opts.Tables), caseless) {
			results = append(results, &verify.Result{Destination: d.Name, Sink: s.Name, Err: problem})
			show(results[len(results)-1])
		}
	}
	return results, err
}

// addUnreadable adds the tables that the source hides. They fail only a sink that promises to
// keep all its tables equal.
func (o *Operator) addUnreadable(ctx context.Context, v *verify.Verifier, s *config.Sink, results []*verify.Result, show func(*verify.Result)) ([]*verify.Result, error) {
	unreadable, err := v.Unreadable(ctx)
	if s.AutoRepair == nil {
		for _, r := range unreadable {
			o.Log.Warn("table not verified", "sink", s.Name, "table", r.Table, "error", errcode.Line(r.Err))
		}
		return results, nil
	}
	for _, r := range unreadable {
		show(r)
	}
	return append(results, unreadable...), err
}

// describeRepairs prints the plan, and reports whether there is one.
func (o *Operator) describeRepairs(s *config.Sink, results []*verify.Result) (planned bool) {
	for _, r := range results {
		if r.Plan == (verify.Repairs{}) {
			continue
		}
		if !planned {
			o.printf("\nRepair plan for sink %s:", s.Name)
		}
		planned = true
		o.printf("  %s -> %s: rows to republish: %d, keys to delete: %d", r.Table, r.Topic, r.Plan.Rows, r.Plan.Deletes)
		if r.Snapshot {
			o.printf("    Then all its rows are republished, because a database may map a deleted key to a live row.")
		}
		if r.Risky > 0 {
			o.printf("    WARNING: %d deleted keys may be in another partition than their rows. A consumer that reads the tombstone last loses the row.", r.Risky)
		}
	}
	if planned {
		o.printf("Rows are reread and published in stream order. A key is deleted only if its row does not exist then.")
	}
	return planned
}

// repair has the running process publish one request. It withdraws a request
// that does not finish, so that no repair happens unattended.
func (o *Operator) repair(ctx context.Context, d *config.Destination, order admin.SnapshotOrder, wait time.Duration) error {
	if order.Repair == nil {
		wait = math.MaxInt64 // a whole table
	}
	id, target, err := o.StartSnapshot(ctx, d, order)
	if err != nil {
		return err
	}
	err = errcode.VerifySinkBehind.New("a repair needs a running process").WithFix("start binlogmq, then rerun the command")
	if target.Running {
		err = o.awaitRepair(ctx, d, id, wait)
	}
	if err != nil {
		_, _ = o.CancelSnapshot(context.WithoutCancel(ctx), d, id) // it may have ended
	}
	return err
}

func (o *Operator) awaitRepair(ctx context.Context, d *config.Destination, id string, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	result, err := o.WaitSnapshot(ctx, d, id, nil)
	if result.Canceled {
		return errcode.VerifySinkBehind.Errorf("repair %s was canceled, by an operator or because the table was altered", id).WithFix("rerun the command")
	}
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errcode.VerifySinkBehind.Errorf("repair %s was not published within %v", id, wait).
			WithFix("resume paused sinks and let earlier snapshots finish (see binlogmq status), or raise --wait")
	}
	return err
}
