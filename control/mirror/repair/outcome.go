package repair

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func (j *job) report(input drift.Input) { j.Drifts.Report(j.Log, j.cfg.Path(), j.destination, input) }

// recordDifferences gives each table that differs a record.
func (s *scan) recordDifferences(results []*verify.Result) {
	for _, r := range results {
		if r.Err != nil || r.Converged() {
			continue
		}
		lost := r.Outcome.NoTopic && r.Outcome.Obstacle != policy.TopicExpires
		s.report(drift.Differs{Attempt: s.attempt(s.sinkTable(r.Name), r.Topic, r.Scanned), Problem: problem(r), TopicLost: lost})
	}
}

// conclude reports what is left after the repairs. An error means that the table must be
// compared again.
func (s *scan) conclude(ctx context.Context, r *verify.Result, began time.Time, overtaken bool) (err error) {
	table, o := s.sinkTable(r.Name), &r.Outcome
	s.noteUnreachable(table, r.Unreachable)
	switch {
	case r.Refused():
		s.refuse(s.attempt(table, r.Topic, began), r.Err)
		return nil
	case r.Err != nil:
		return r.Err
	case s.readOnly && !r.Converged():
		return nil
	case o.Unproven > 0, o.Applicable > 0 && !overtaken:
		return errors.New(problem(r))
	}
	in := drift.Compared{Attempt: s.attempt(table, r.Topic, r.Scanned), Verdict: drift.Verdict{Problem: problem(r), Others: o.Others},
		Absent: o.AbsentRows, HasTopic: !o.NoTopic, Dropped: r.Dropped, ActiveProducers: o.ActiveProducers}
	// A sink without auto_repair promises nothing about rows that cannot be judged.
	if o.Action >= policy.Ask && (s.settings.AutoRepair || r.Differences() > 0) {
		in.Obstacle = o.Obstacle
		in.Blocked = o.Keys
		in.DeletesWaiting = o.DeletesWaiting
		if o.Obstacle == policy.TopicExpires {
			in.Fix = o.CompactCommand
		}
		if in.Basis, err = s.basis(ctx, s.schedule.conn.observer, table, o.Obstacle); err != nil {
			return err
		}
	}
	s.report(in)
	return nil
}

// noteUnreachable keeps a table's records of removed rows, unless reason is "".
func (j *job) noteUnreachable(table drift.SinkTable, reason string) {
	if reason == "" {
		return
	}
	scope := drift.Scope{Sinks: map[string]drift.Settings{table.Sink: j.settings}, Selects: func(t drift.SinkTable) bool { return t == table }}
	j.report(drift.KeysUnreachable{Scope: scope, Reason: reason})
}

func (j *job) refuse(a drift.Attempt, err error) {
	in := drift.Refused{Attempt: a, Basis: j.basisHash("")}
	m := errcode.Flatten(err)
	in.Problem, in.Fix = m.Summary(), m.Hint()
	j.report(in)
}

// concludeKeys reports what a repair of some keys has left.
func (c *convergence) concludeKeys(r *verify.Result) {
	if o := &r.Outcome; !r.Converged() {
		c.report(drift.KeysDiffer{Table: c.sinkTable(r.Name), Topic: r.Topic, Settings: c.settings, Problem: problem(r),
			Unfinished: r.Err != nil || o.Applicable+o.Unproven > 0, Obstacle: o.Obstacle, Blocked: o.Keys, DeletesWaiting: o.DeletesWaiting})
	}
}

// isAbsent reports whether a result is that of a dropped table that cannot be compared as an empty one.
func isAbsent(r *verify.Result) bool {
	return r.Dropped && (r.Refused() || errcode.Of(r.Err) == errcode.SnapshotTableUnreadable)
}

// concludeGone handles a table that the source does not list. It is gone only if the account
// could see it, or its DROP was read.
func (s *scan) concludeGone(ctx context.Context, table drift.SinkTable, began time.Time) error {
	wasDenied := s.Drifts.Of(table, "").TableDenied
	if err := s.schedule.worker.current().observeAccess(ctx); err != nil || s.Drifts.Of(table, "").TableDenied != wasDenied {
		return err
	}
	topic, err := s.schedule.conn.observer.TopicSettings(ctx, tablename.Ref{Name: table.TableName()})
	if err == nil {
		s.report(drift.Gone{Attempt: s.attempt(table, "", began), HasTopic: topic != "", Basis: s.basisHash("")})
	}
	return err
}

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

// noteFailure delays a table's next comparison, or for a shared name the next listing.
func (j *job) noteFailure(a drift.Attempt, err error) {
	in := drift.Failed{Attempt: a, Outage: !j.Host.Ready(j.sink.Name), Locked: IsLocked(err)}
	m := errcode.Flatten(err)
	in.Problem, in.Fix = m.Summary(), m.Hint()
	before := j.Drifts.Of(a.Table, "").Failures
	j.report(in)
	switch failures := j.Drifts.Of(a.Table, "").Failures; {
	case in.Locked:
		j.log.Info("comparison waits for a table lock", "table", a.Table.Name())
	case failures == before:
	case lacksConnection(err):
		j.unreachable.Failed(j.log, "comparisons wait for the source", err)
	case failures < drift.MaxFailures:
		j.log.Info("comparison failed; it is retried", "table", a.Table.Name(), "error", errcode.Line(err))
	case failures == drift.MaxFailures:
		j.log.Warn("cannot repair a table", "table", a.Table.Name(), "error", errcode.Line(err))
	}
}

// lacksConnection can be true while the stream runs: the server may be full, or shutting down.
func lacksConnection(err error) bool {
	code := errcode.Of(err)
	return code == errcode.SourceUnreachable || code == errcode.SourceConnectionLimit
}
