package repair

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/control/verify"
	"github.com/binlogmq/binlogmq/internal/control/verify/policy"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

var errGone = errors.New("the table does not exist, and its keys cannot be deleted without a definition that has a key")

// conclude turns what is left after the repairs into the table's state. An error means
// that the table must be compared again.
func (c *convergence) conclude(ctx context.Context, r *verify.Result, began time.Time) error {
	known, o := c.known(r), &r.Outcome
	switch {
	case r.Refused() && r.Dropped:
		return c.concludeGone(ctx, known.SinkTable, began)
	case r.Refused():
		c.block(known.SinkTable, began, 0, func(t *state.CheckedTable) { refuse(t, r.Err) })
		return nil
	case r.Err != nil:
		return r.Err
	case o.Unproven > 0 || o.Applicable > 0 && !c.overtaken:
		return errors.New(problem(r))
	}
	c.Drifts.AddActiveProducers(c.sink.Name, o.ActiveProducers)
	// A sink without auto_repair promises nothing about rows that cannot be judged.
	if o.Action < policy.Ask || c.sink.AutoRepair == nil && r.Differences() == 0 {
		c.Drifts.Note(known.SinkTable, func(t *state.CheckedTable) { noteResult(t, r, known.Audit) })
		c.resolve(known.SinkTable, r.Scanned)
		return nil
	}
	basis, err := c.basis(ctx, c.verifier, known.SinkTable, o.Obstacle)
	if err != nil {
		return err
	}
	c.block(known.SinkTable, r.Scanned, o.DeletesWaiting, func(t *state.CheckedTable) {
		noteResult(t, r, known.Audit)
		noteObstacle(t, r, basis)
	})
	// The rows of a table that was created again may still be arriving.
	if !r.Dropped && known.Has(event.DriftDrop) && o.DeletesWaiting > 0 && o.Keys != known.Blocked {
		c.Drifts.RequireScan(known.SinkTable)
	}
	return nil
}

func noteResult(t *state.CheckedTable, r *verify.Result, audit state.Audit) {
	o := &r.Outcome
	t.Unblock()
	t.Topic, t.HasTopic, t.Checked, t.Absent, t.Problem = r.Topic, !o.NoTopic, r.Scanned.UTC(), o.AbsentRows, problem(r)
	if o.Others.Counted = t.Others.Counted; o.Others.Adoptable != t.Others.Adoptable {
		o.Others.Counted = t.Checked
	}
	o.Others.Adopted = t.Others.Adopted && o.Others.Keys > 0 && (o.Others.Adoptable == 0 && o.DeletesWaiting > 0 || o.Others.Adoptable == t.Others.Adoptable)
	if !o.Others.Adopted {
		t.Others = o.Others
	}
	if !r.Converged() {
		return
	}
	if t.Equal = t.Checked; o.AbsentRows == 0 && !t.Covered.After(r.Scanned) {
		t.WasExcluded = false
		if !t.Covered.After(audit.Selection.Since) { // the messages can be as old as the settings
			t.Covered = audit.Selection.Since.Add(time.Millisecond)
		}
	}
}

func noteObstacle(t *state.CheckedTable, r *verify.Result, basis string) {
	t.Obstacle, t.Blocked, t.Basis, t.Problem = r.Outcome.Obstacle, r.Outcome.Keys, basis, problem(r)
	if t.Obstacle == policy.TopicExpires {
		t.Fix = r.Outcome.CompactCommand
	}
}

func refuse(t *state.CheckedTable, err error) {
	t.Checked, t.Obstacle, t.Uncovered = time.Now().UTC(), state.NotComparable, true
	t.Problem, t.Fix = errcode.Split(errcode.Text(err))
}

// concludeKeys records what a repair of some keys has left. That can only worsen a state.
func (c *convergence) concludeKeys(r *verify.Result) {
	if r.Converged() {
		return
	}
	known, o := c.known(r), &r.Outcome
	c.keepRecords(known, event.DriftCascade, problem(r), time.Now())
	reported := known.Obstacle != "" && (o.DeletesWaiting == 0 || known.Waiting() > 0)
	if r.Err != nil || o.Applicable+o.Unproven > 0 || !reported {
		c.Drifts.RequireScan(known.SinkTable) // a state has the numbers of the whole table
		return
	}
	if o.Obstacle == known.Obstacle && o.Obstacle != policy.SilentProducer { // only a full comparison counts keys to adopt
		c.Drifts.Note(known.SinkTable, func(t *state.CheckedTable) { t.Blocked += o.Keys })
	}
	c.Drifts.Edit(func(d *state.DriftRecord) bool { return d.SinkTable == known.SinkTable && d.Waiting > 0 && !d.Approved }, func(d *state.DriftRecord) { d.Waiting += o.DeletesWaiting })
}

// concludeGone handles a table that does not exist, and cannot be compared as an empty one.
func (c *convergence) concludeGone(ctx context.Context, table state.SinkTable, began time.Time) error {
	topic, err := c.verifier.TopicSettings(ctx, connector.TableName{Schema: table.Schema, Table: table.Table})
	switch known := c.Drifts.Of(table, ""); {
	case err != nil:
	case topic == "" || len(known.Records) == 0:
		c.Drifts.Note(table, func(t *state.CheckedTable) {
			t.Unblock()
			t.Checked, t.HasTopic = began.UTC(), false
		})
		c.resolve(table, began)
	default:
		c.block(table, began, 0, func(t *state.CheckedTable) { refuse(t, errGone) })
	}
	return err
}

func (j *job) resolve(table state.SinkTable, upTo time.Time) {
	j.Drifts.Resolve(func(r *state.DriftRecord) bool { return r.SinkTable == table }, upTo)
}

// block gives a table an obstacle. Its records remain, but the events up to a time need no
// further comparison. The first record has the deletes that wait.
func (j *job) block(table state.SinkTable, upTo time.Time, waiting int64, edit func(*state.CheckedTable)) {
	before := j.Drifts.Of(table, "").Obstacle
	j.Drifts.Check(table, func(t *state.CheckedTable) {
		t.Basis = j.basisHash("")
		edit(t)
	})
	j.Drifts.Edit(func(r *state.DriftRecord) bool { return r.SinkTable == table }, func(r *state.DriftRecord) {
		// An approval may have come too late for this comparison. It must not grow to cover more keys.
		r.Approved = r.Approved && r.Scan.After(upTo) && waiting > 0 && (waiting <= r.Waiting || r.Waiting == 0)
		if r.Waiting, waiting = waiting, 0; !r.Scan.After(upTo) {
			r.Scan, r.Compared = time.Time{}, !r.Last.After(upTo)
		}
	})
	known := j.Drifts.Of(table, "")
	switch s := known.Describe(j.cfg.Path(), j.destination); {
	case known.Obstacle == before || len(known.Records) == 0:
	case s.Choice == state.ApproveDelete:
		j.log.Warn("a repair's deletes wait for approval", "table", s.Table, "keys", s.DeletesWaiting, "reason", s.Reason, "hint", s.Fix)
	default:
		j.log.Warn("topic does not converge to its table", "table", s.Table, "state", s.State, "reason", s.Reason, "hint", s.Fix)
	}
}

// keepRecords makes sure that a table which differs has records of its own. It copies those
// for several tables, or else adds one with the given cause.
func (j *job) keepRecords(known *state.TableDrift, cause event.DriftCause, detail string, at time.Time) {
	explained := false
	for _, r := range known.Records {
		if r.Table == "" {
			j.report(state.DriftRecord{SinkTable: known.SinkTable, Cause: r.Cause, Detail: detail, Columns: r.Columns, Requested: r.Requested, Last: at})
		}
		// The repair of its parent keys would clear a cascade's record.
		explained = explained || r.NeedsScan() || known.Obstacle != "" && known.Obstacle != state.Failing
	}
	if !explained {
		j.report(state.DriftRecord{SinkTable: known.SinkTable, Cause: cause, Detail: detail, Requested: j.sink.AutoRepair == nil, Last: at})
	}
}

func (j *job) report(r state.DriftRecord) { j.Drifts.Report(j.Log, j.cfg.Path(), j.destination, r) }

// problem says why a result does not prove a table equal, or returns "".
func problem(r *verify.Result) string {
	switch {
	case r.Err != nil:
		return errcode.Text(r.Err)
	case r.Converged():
		return ""
	case len(r.Findings) == 0:
		return fmt.Sprintf("%d keys differ", r.Outcome.Keys)
	}
	f := r.Findings[0]
	return fmt.Sprintf("%d %s: %s", f.Count, f.Status, f.Description)
}
