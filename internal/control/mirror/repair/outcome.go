package repair

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/control/mirror/drift"
	"github.com/binlogmq/binlogmq/internal/control/mirror/policy"
	"github.com/binlogmq/binlogmq/internal/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (j *job) report(input drift.Input) { j.Drifts.Report(j.Log, j.cfg.Path(), j.destination, input) }

func (j *job) attempt(table drift.SinkTable, topic string, began time.Time) drift.Attempt {
	return drift.Attempt{Table: table, Topic: topic, Began: began, Digest: j.digest, Settings: j.settings}
}

// conclude reports what is left after the repairs. An error means that the table must be
// compared again.
func (c *convergence) conclude(ctx context.Context, r *verify.Result, began time.Time) (err error) {
	table, o := c.sinkTable(r.Name), &r.Outcome
	switch {
	case r.Refused():
		c.refuse(c.attempt(table, r.Topic, began), r.Err)
		return nil
	case r.Err != nil:
		return r.Err
	case o.Unproven > 0 || o.Applicable > 0 && !c.overtaken:
		return errors.New(problem(r))
	}
	in := drift.Compared{Attempt: c.attempt(table, r.Topic, r.Scanned), Verdict: drift.Verdict{Problem: problem(r), Others: o.Others},
		Absent: o.AbsentRows, HasTopic: !o.NoTopic, Dropped: r.Dropped, ActiveProducers: o.ActiveProducers}
	// A sink without auto_repair promises nothing about rows that cannot be judged.
	if o.Action >= policy.Ask && (c.settings.AutoRepair || r.Differences() > 0) {
		in.Obstacle, in.Blocked, in.DeletesWaiting = o.Obstacle, o.Keys, o.DeletesWaiting
		if o.Obstacle == policy.TopicExpires {
			in.Fix = o.CompactCommand
		}
		if in.Basis, err = c.basis(ctx, c.verifier, table, o.Obstacle); err != nil {
			return err
		}
	}
	c.report(in)
	return nil
}

func (j *job) refuse(a drift.Attempt, err error) {
	in := drift.Refused{Attempt: a, Basis: j.basisHash("")}
	in.Problem, in.Fix = errcode.Split(errcode.Text(err))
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
func (s *schedule) concludeGone(ctx context.Context, table drift.SinkTable, began time.Time) error {
	wasDenied := s.Drifts.Of(table, "").TableDenied
	if err := s.observeAccess(ctx); err != nil || s.Drifts.Of(table, "").TableDenied != wasDenied {
		return err
	}
	topic, err := s.verifier.Observer().TopicSettings(ctx, connector.TableName{Schema: table.Schema, Table: table.Table})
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
