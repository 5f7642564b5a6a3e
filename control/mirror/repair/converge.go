package repair

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// maxIdleRounds is how many repairs may leave no fewer differences than an earlier one did.
const maxIdleRounds = 3

var errNotReady = errors.New("the sink or the source is no longer ready")

// convergence compares some tables of one topic, and repairs them until nothing more applies.
type convergence struct {
	*job
	comparer  comparer
	scan      *scan            // nil if only some keys are compared
	results   []*verify.Result // each comparison updates them
	overtaken bool             // the last plan was carried out, and newer events will have it confirmed
}

func (c *convergence) collect(r *verify.Result) { c.results = append(c.results, r) }

func (j *job) sinkTable(n tablename.Ref) drift.SinkTable {
	return drift.TableOf(j.sink.Name, n.Name)
}

func (j *job) known(r *verify.Result) *drift.Table {
	return j.Drifts.Of(j.sinkTable(r.Name), r.Topic)
}

// repairKeys compares the keys that a cascade nominates. It may run during a full comparison.
func (j *job) repairKeys(ctx context.Context, v *verify.Verifier, n *verify.Nomination) error {
	if j.Drifts.Of(j.sinkTable(n.Table), "").Incomparable() {
		return nil
	}
	c := &convergence{job: j, comparer: v}
	if err := v.CompareKeys(ctx, n, c.collect); err != nil {
		return err
	}
	if err := c.repair(ctx); err != nil {
		return err
	}
	for _, r := range c.results {
		c.concludeKeys(r)
	}
	return nil
}

// repair carries out the plans, and compares again.
func (c *convergence) repair(ctx context.Context) error {
	defer c.logRepairs(ctx)
	for fewest, idle := int64(math.MaxInt64), 0; ; {
		if c.scan != nil {
			c.scan.recordDifferences(c.results)
		}
		planned, applicable, before := c.totals()
		if applicable >= fewest {
			idle++
		}
		fewest = min(fewest, applicable)
		if planned == 0 || idle > maxIdleRounds {
			return nil
		}
		if err := c.comparer.Repair(ctx, func(r *verify.Request) error { return c.publish(ctx, r) }); err != nil {
			return err
		}
		// Under constant events, no confirmation would be clean.
		_, _, after := c.totals()
		c.overtaken = after-before >= max(planned, applicable) && !slices.ContainsFunc(c.results, c.needsConfirmation)
		if c.overtaken {
			return nil
		}
		if err := c.comparer.Confirm(ctx, func(*verify.Result) {}); err != nil {
			return err
		}
	}
}

func (c *convergence) totals() (planned, applicable, repaired int64) {
	for _, r := range c.results {
		planned += r.Plan.Rows + r.Plan.Deletes
		applicable += r.Outcome.Applicable
		repaired += r.Repaired.Rows + r.Repaired.Deletes
	}
	return planned, applicable, repaired
}

func (c *convergence) needsConfirmation(r *verify.Result) bool {
	known := c.known(r)
	newerEvent := slices.ContainsFunc(known.Records, func(d drift.Record) bool { return c.settings.Repairs(&d) && d.Last.After(r.Scanned) })
	scanFollows := newerEvent && known.NeedsScanAfter(r.Scanned)
	undoneByWrites := (known.Partial.Last.After(r.Scanned) || known.Unsearched.After(r.Scanned)) && r.Plan.Deletes == 0
	nextScanConfirms := (scanFollows || undoneByWrites) && c.scan != nil && !known.Has(event.DriftOversized)
	return r.Outcome.Applicable > 0 && !nextScanConfirms
}

// publish counts a request before it is queued, so that a crash cannot lift the limit.
func (c *convergence) publish(ctx context.Context, r *verify.Request) error {
	if err := c.awaitSink(ctx); err != nil {
		return err
	}
	c.report(drift.Published{Table: r.Table, Rows: int64(len(r.Keys)), Deletes: int64(len(r.Deletes) + len(r.Tombstones)), Charged: r.Charged})
	if err := c.Drifts.Save(ctx); err != nil {
		return err
	}
	if c.scan != nil && len(r.Keys) == 0 { // the stream reads rows on the comparison's behalf
		defer c.scan.schedule.slot.pacer.idle()
	} else if c.scan != nil {
		defer c.scan.discountOutage(ctx)()
	}
	c.Pacer.steps.Add(1)
	return c.Host.Publish(ctx, r, c.cause(r.Table))
}

func (c *convergence) awaitSink(ctx context.Context) error {
	if c.scan != nil {
		return c.scan.awaitSink(ctx)
	}
	if _, d := c.Host.Settings(); d != c.destination || !c.Host.Ready(c.sink.Name) {
		return errNotReady // a round can resume
	}
	return nil
}

// cause returns the cause that a table's repair names in its messages.
func (c *convergence) cause(table drift.SinkTable) event.DriftCause {
	if c.scan == nil {
		return event.DriftCascade
	}
	t := c.Drifts.Of(table, "")
	for _, r := range t.Records {
		firstCascade := r.Cause == event.DriftCascade && t.Checked.IsZero()
		leftToScan := (r.Needs == drift.Keys || firstCascade) && !t.Due.IsZero()
		if r.Needs == drift.Scan || leftToScan {
			return r.Cause
		}
	}
	return event.DriftAudit
}

func (c *convergence) logRepairs(ctx context.Context) {
	level := slog.LevelInfo
	if c.scan == nil {
		level = slog.LevelDebug
	}
	for _, r := range c.results {
		if r.Repaired != (verify.Repairs{}) {
			c.log.Log(ctx, level, "table repaired", "table", r.Table, "cause", c.cause(c.sinkTable(r.Name)), "rows", r.Repaired.Rows, "deleted_keys", r.Repaired.Deletes)
		}
	}
}
