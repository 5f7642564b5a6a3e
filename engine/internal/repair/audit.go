package repair

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/state"
	"github.com/binlogmq/binlogmq/internal/verify"
)

var errYield = errors.New("a table with drift is due")

// allTables is the key of an audit's attempts, and the name in records for all tables.
func (j *job) allTables() state.SinkTable { return state.SinkTable{Sink: j.sink.Name} }

// auditDue reports whether an audit is unfinished, and starts one when it is time.
func (j *job) auditDue() bool {
	a, every := j.Drifts.Audit(j.sink.Name), j.policy.Every.Value()
	if a.Started.IsZero() && every > 0 { // the first interval begins
		a.Started = time.Now().UTC()
		j.Drifts.SetAudit(j.sink.Name, a)
	}
	called := slices.ContainsFunc(j.Drifts.Records(j.sink.Name), func(r state.DriftRecord) bool { return r.Schema == "" && j.due(&r, j.allTables()) })
	if !a.Running && (called || every > 0 && time.Since(a.Started) >= every) {
		a = state.Audit{Started: time.Now().UTC(), Running: true}
		j.Drifts.SetAudit(j.sink.Name, a)
		delete(j.audited, j.sink.Name)
	}
	return a.Running && time.Now().After(j.attempts[j.allTables()].notBefore)
}

// audit compares the tables that the current audit has not done, and turns differences
// into drift records. It stops between two topics if a repair is due.
func (j *job) audit(ctx context.Context) {
	started, all := j.Drifts.Audit(j.sink.Name).Started, j.allTables()
	done := j.audited[j.sink.Name]
	if done == nil {
		done = map[state.SinkTable]bool{}
		for _, t := range j.Drifts.Checked(j.sink.Name) { // before a restart
			done[t.SinkTable] = t.Equal.After(started)
		}
		j.audited[j.sink.Name] = done
	}
	err := j.compareRemaining(ctx, done)
	switch {
	case ctx.Err() != nil || errors.Is(err, errYield):
		return
	case err != nil && errcode.Of(err) != errcode.VerifyNotComparable:
		j.log.Warn("audit interrupted; it continues later", "error", errcode.Line(err))
		j.postpone(all, true, false)
		return
	case err != nil:
		j.Drifts.Check(all, func(t *state.CheckedTable) {
			t.Checked, t.Problem, t.Uncovered = time.Now().UTC(), errcode.Text(err), true
		})
		j.postpone(all, true, false)
	default:
		j.Drifts.Resolve(func(r *state.DriftRecord) bool { return r.SinkTable == all }, started)
		j.postpone(all, false, false)
		j.log.Info("audit finished", "tables", len(done), "took", time.Since(started).Round(time.Second))
	}
	j.Drifts.SetAudit(j.sink.Name, state.Audit{Started: started})
	delete(j.audited, j.sink.Name)
}

func (j *job) compareRemaining(ctx context.Context, done map[state.SinkTable]bool) error {
	ctx, yield := context.WithCancelCause(ctx)
	defer yield(nil)
	v, err := j.newVerifier(ctx, verify.Options{Skip: func(n connector.TableName) bool {
		return done[state.SinkTable{Sink: j.sink.Name, Schema: n.Schema, Table: n.Table}]
	}})
	if err != nil {
		return err
	}
	defer v.Close()
	finding := state.DriftRecord{Cause: event.DriftAudit}
	records := j.Drifts.Records(j.sink.Name)
	for _, r := range records {
		if r.Schema == "" && !finding.Requested {
			finding.Cause, finding.Requested = r.Cause, r.Requested
		}
	}
	err = v.Compare(ctx, func(r *verify.Result) {
		finding.SinkTable, finding.Detail = j.tableOf(r), problem(r)
		if finding.Topics = ""; state.TopicRecreated(records, r.Topic) {
			finding.Topics = r.Topic // the record for all tables ends with the audit
		}
		done[finding.SinkTable] = true
		if j.record(r); !r.Settled() && !r.Refused() {
			j.Drifts.Report(j.Log, j.cfg.Path(), j.destination, finding)
		}
		if _, due := j.dueTable(); due {
			yield(errYield)
		}
	})
	if err != nil && errors.Is(context.Cause(ctx), errYield) {
		return errYield
	}
	if failed, ok := errors.AsType[*verify.TopicError](err); ok && ctx.Err() == nil { // one topic must not block the others
		for _, n := range failed.Tables {
			finding.SinkTable, finding.Detail = state.SinkTable{Sink: j.sink.Name, Schema: n.Schema, Table: n.Table}, errcode.Text(err)
			done[finding.SinkTable] = true
			j.Drifts.Report(j.Log, j.cfg.Path(), j.destination, finding)
		}
	}
	return err
}
