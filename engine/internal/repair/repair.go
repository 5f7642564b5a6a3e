// Package repair implements auto_repair. It compares the topics of tables that have
// drift records, audits all tables regularly, and repairs the differences (I17).
//
// The drift records are its only queue, so a crash or a takeover loses no work. Repairs
// are snapshot requests, which the stream publishes exactly once and in order.
package repair

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/retry"
	"github.com/binlogmq/binlogmq/internal/state"
	"github.com/binlogmq/binlogmq/internal/verify"
)

const (
	tick       = 250 * time.Millisecond
	maxBackoff = time.Hour
	sinkWait   = time.Minute // see verify.Options.Wait
)

// Host is the running destination.
type Host interface {
	Settings() (*config.Config, *config.Destination)
	// Ready reports whether a sink is healthy and close to a source that is not stalled,
	// and no snapshot is queued.
	Ready(sink string) bool
	// Publish returns once the sink has published a request.
	Publish(context.Context, admin.SnapshotOrder) error
}

// Repairer works on the sinks of one destination, on the goroutine that calls Run.
type Repairer struct {
	Host   Host
	Store  state.Store
	Drifts *state.DriftLog
	Pacer  *Pacer
	Log    *slog.Logger

	attempts map[state.SinkTable]attempt         // of tables with records; Schema is "" for an audit
	audited  map[string]map[state.SinkTable]bool // the tables that each sink's current audit has done
}

// attempt delays the next try for a table.
type attempt struct {
	notBefore time.Time
	failures  int
	approved  bool // its deletes were; a new approval ends the delay
}

// job is one comparison for one sink.
type job struct {
	*Repairer
	cfg         *config.Config
	destination *config.Destination
	sink        *config.Sink
	policy      *config.AutoRepair
	log         *slog.Logger
}

// Run works until ctx ends.
func (r *Repairer) Run(ctx context.Context) {
	r.attempts, r.audited = map[state.SinkTable]attempt{}, map[string]map[state.SinkTable]bool{}
	for retry.Sleep(ctx, tick) == nil {
		cfg, d := r.Host.Settings()
		for i := range d.Sinks {
			if j := r.newJob(cfg, d, &d.Sinks[i]); j != nil && ctx.Err() == nil {
				j.step(ctx)
			}
		}
	}
}

// newJob returns nil for a sink that repairs nothing.
func (r *Repairer) newJob(cfg *config.Config, d *config.Destination, s *config.Sink) *job {
	policy := s.AutoRepair
	if policy == nil && slices.ContainsFunc(r.Drifts.Records(s.Name), func(d state.DriftRecord) bool { return d.Requested }) {
		policy = config.DefaultAutoRepair()
		*policy.Every = 0
	}
	if policy == nil || s.File != nil {
		return nil
	}
	return &job{r, cfg, d, s, policy, r.Log.With("destination", d.Name, "sink", s.Name)}
}

// step does the sink's most urgent work, if it has any.
func (j *job) step(ctx context.Context) {
	table, due := j.dueTable()
	if !due && !j.auditDue() || !j.Host.Ready(j.sink.Name) {
		return
	}
	release, err := j.Pacer.acquire(ctx)
	if err != nil {
		return
	}
	defer release()
	if due {
		j.repair(ctx, table)
	} else {
		j.audit(ctx)
	}
	if err := j.Drifts.Save(ctx); err != nil && ctx.Err() == nil {
		j.log.Warn("cannot save the result of a comparison", "error", err)
	}
}

// due reports whether a record should be worked on now.
func (j *job) due(r *state.DriftRecord, key state.SinkTable) bool {
	last := j.attempts[key]
	return (j.sink.AutoRepair != nil || r.Requested) && time.Since(r.Since) >= j.policy.Delay.Value() &&
		(time.Now().After(last.notBefore) || r.Approved && !last.approved)
}

// dueTable returns the table that has waited longest.
func (j *job) dueTable() (table state.SinkTable, due bool) {
	for _, r := range j.Drifts.Records(j.sink.Name) {
		if r.Table != "" && j.due(&r, r.SinkTable) && (!due || j.attempts[r.SinkTable].notBefore.Before(j.attempts[table].notBefore)) {
			table, due = r.SinkTable, true
		}
	}
	return table, due
}

// postpone sets the time of the next attempt. It grows while attempts fail.
func (j *job) postpone(key state.SinkTable, failed, approved bool) {
	a, delay := attempt{approved: approved}, j.policy.Delay.Value()
	if failed {
		a.failures = j.attempts[key].failures + 1
		delay = max(delay, min(max(delay, time.Second)<<min(a.failures, 12), maxBackoff))
	}
	a.notBefore = time.Now().Add(delay)
	j.attempts[key] = a
}

func (j *job) newVerifier(ctx context.Context, o verify.Options) (*verify.Verifier, error) {
	o.Wait, o.TempBytes, o.Unattended, o.Progress = sinkWait, int64(j.policy.TempBytes), true, j.Pacer.pace(ctx, j.policy.LoadShare())
	o.Drift = j.Drifts.Records(j.sink.Name)
	return verify.New(j.cfg, j.destination, j.sink, j.Store, o, slog.New(slog.DiscardHandler))
}

func (j *job) tableOf(r *verify.Result) state.SinkTable {
	return state.SinkTable{Sink: j.sink.Name, Schema: r.Name().Schema, Table: r.Name().Table}
}

// record saves the outcome of a comparison, and clears the drift that it rules out.
func (j *job) record(r *verify.Result) {
	table := j.tableOf(r)
	j.Drifts.Check(table, func(t *state.CheckedTable) {
		t.Checked, t.Problem, t.Uncovered = time.Now().UTC(), problem(r), r.Refused()
		if t.Problem == "" {
			t.Equal = r.Scanned.UTC()
		}
	})
	if r.Settled() {
		j.Drifts.Resolve(func(d *state.DriftRecord) bool { return d.SinkTable == table }, r.Scanned)
	}
}

// problem says why a result does not prove a table equal, or returns "".
func problem(r *verify.Result) string {
	switch {
	case r.Err != nil:
		return errcode.Text(r.Err)
	case len(r.Findings) > 0:
		f := r.Findings[0]
		return fmt.Sprintf("%d %s: %s", f.Count, f.Status, f.Description)
	}
	return ""
}

func hasCause(records []state.DriftRecord, causes ...event.DriftCause) bool {
	return slices.ContainsFunc(records, func(r state.DriftRecord) bool { return slices.Contains(causes, r.Cause) })
}
