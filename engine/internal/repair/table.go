package repair

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/state"
	"github.com/binlogmq/binlogmq/internal/verify"
)

var errGone = errors.New("the table does not exist or is not published, so its keys are left in the topic")

// repair compares one table and publishes what differs.
func (j *job) repair(ctx context.Context, table state.SinkTable) {
	began, approved := time.Now(), isApproved(j.recordsOf(table))
	settled, waiting, err := j.repairTable(ctx, table)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		j.Drifts.Check(table, func(t *state.CheckedTable) {
			t.Checked, t.Problem, t.Uncovered = time.Now().UTC(), errcode.Text(err), errors.Is(err, errGone) || errcode.Of(err) == errcode.VerifyNotComparable
			if j.attempts[table].failures == 0 {
				j.log.Warn("cannot repair a table", "table", table.Name(), "error", errcode.Line(err))
			}
		})
	}
	remaining := j.recordsOf(table)
	if !slices.ContainsFunc(remaining, func(r state.DriftRecord) bool { return r.Table != "" }) {
		delete(j.attempts, table)
		return
	}
	// Differences that newer events explain are no failure.
	newer := slices.ContainsFunc(remaining, func(r state.DriftRecord) bool { return r.Last.After(began) })
	j.postpone(table, err != nil || waiting || !settled && !newer, approved)
}

// recordsOf returns the records that apply to a table, including those of its database.
func (j *job) recordsOf(table state.SinkTable) []state.DriftRecord {
	return slices.DeleteFunc(j.Drifts.Records(table.Sink), func(r state.DriftRecord) bool {
		return r.Schema != table.Schema || r.Table != "" && r.Table != table.Table
	})
}

func (j *job) repairTable(ctx context.Context, table state.SinkTable) (settled, waiting bool, err error) {
	records := j.recordsOf(table)
	if len(records) == 0 {
		return true, false, nil // they were acknowledged
	}
	// The table's own records name the cause, not an old one of its database.
	slices.SortStableFunc(records, func(a, b state.DriftRecord) int { return len(b.Table) - len(a.Table) })
	v, err := j.newVerifier(ctx, verify.Options{Tables: []string{table.Pattern()}, Repair: true, DeleteExtra: true,
		OlderColumns: hasCause(records, event.DriftAlter), Reason: string(records[0].Cause)})
	if err != nil {
		return false, false, err
	}
	defer v.Close()
	var results []*verify.Result // several if tables share keys in one topic
	if err := v.Compare(ctx, func(r *verify.Result) { results = append(results, r) }); err != nil {
		return false, false, err
	}
	if len(results) == 0 {
		return false, false, errGone
	}
	own, planned, charged := results[0], false, map[state.SinkTable]bool{}
	for _, r := range results {
		if j.tableOf(r) == table {
			own = r
		}
		j.record(r)
		allowed, exempt := j.mayDelete(r)
		if charged[j.tableOf(r)] = !exempt; !allowed {
			j.withhold(v, r)
			waiting = true
		}
		planned = planned || r.Plan != verify.Repairs{}
	}
	if own.Err != nil || !planned {
		return own.Settled(), waiting, own.Err
	}
	scanned, complete := own.Scanned, own.Plan.Rows+own.Plan.Deletes >= own.Differences()
	if err := v.Repair(ctx, func(o admin.SnapshotOrder) error { return j.publish(ctx, o, charged) }, j.record); err != nil {
		return false, waiting, err
	}
	if own.Repaired != (verify.Repairs{}) {
		j.log.Info("table repaired", "table", table.Name(), "cause", records[0].Cause, "rows", own.Repaired.Rows, "deleted_keys", own.Repaired.Deletes)
	}
	// Under constant cascades, the second comparison may never be clean.
	j.Drifts.Resolve(func(r *state.DriftRecord) bool { return complete && r.SinkTable == table && r.Last.After(scanned) }, scanned)
	return own.Settled(), waiting, nil
}

// mayDelete decides about the planned deletes of a table. It allows all or none, so that
// a wrong source does not drain the topic a little every day.
func (j *job) mayDelete(r *verify.Result) (allowed, exempt bool) {
	table := j.tableOf(r)
	records := j.recordsOf(table)
	switch {
	case r.Plan.Deletes == 0:
		j.Drifts.Edit(func(d *state.DriftRecord) bool { return d.SinkTable == table }, func(d *state.DriftRecord) { d.Waiting, d.Approved = 0, false })
		return true, true
	case isApproved(records):
		return true, true
	case hasCause(records, event.DriftDrop):
		return false, false
	case hasCause(records, event.DriftTruncate, event.DriftPartitionDrop):
		return true, true
	}
	checked := j.Drifts.Check(table, func(*state.CheckedTable) {})
	recent := checked.RecentDeletes()
	return recent+r.Plan.Deletes <= j.policy.AllowedDeletes(r.Rows+r.Extra+recent), false
}

func isApproved(records []state.DriftRecord) bool {
	return slices.ContainsFunc(records, func(r state.DriftRecord) bool { return r.Approved })
}

// withhold leaves the deletes of a plan to an operator. It notes them in the table's first record.
func (j *job) withhold(v *verify.Verifier, r *verify.Result) {
	table, deletes := j.tableOf(r), r.Plan.Deletes
	v.WithholdDeletes(r)
	if !slices.ContainsFunc(j.recordsOf(table), func(d state.DriftRecord) bool { return d.Table != "" }) {
		j.Drifts.Record(state.DriftRecord{SinkTable: table, Cause: event.DriftAudit, Detail: problem(r)})
	}
	var noted state.DriftRecord
	isNew := false
	j.Drifts.Edit(func(d *state.DriftRecord) bool { return d.SinkTable == table && noted.Waiting == 0 }, func(d *state.DriftRecord) {
		isNew, d.Waiting = d.Waiting == 0, deletes
		noted = *d
	})
	if isNew {
		j.log.Warn("a repair's deletes wait for approval", "table", table.Name(), "keys", deletes, "hint",
			"the table was dropped, or they exceed max_deletes; if the source is right, run: "+j.Drifts.Describe(&noted, j.cfg.Path(), j.destination).Fix)
	}
}

// publish counts a request before it is queued, so that a crash cannot lift the limit.
func (j *job) publish(ctx context.Context, o admin.SnapshotOrder, charged map[state.SinkTable]bool) error {
	if !j.Host.Ready(j.sink.Name) {
		return errors.New("the sink or the source is no longer ready")
	}
	if r := o.Repair; r != nil {
		table, deletes := state.SinkTable{Sink: j.sink.Name, Schema: r.Schema, Table: r.Table}, int64(len(r.Deletes)+len(r.Tombstones))
		j.Drifts.Check(table, func(t *state.CheckedTable) {
			if t.Rows, t.Deletes = t.Rows+int64(len(r.Keys)), t.Deletes+deletes; deletes > 0 && charged[table] {
				t.Charge(deletes)
			}
		})
	}
	if err := j.Drifts.Save(ctx); err != nil {
		return err
	}
	defer j.Pacer.idle()
	return j.Host.Publish(ctx, o)
}
