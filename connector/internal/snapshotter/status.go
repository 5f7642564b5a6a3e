package snapshotter

import (
	"cmp"
	"time"

	"github.com/binlogmq/binlogmq/connector/snapshot"
)

// maxReported bounds the finished tables in a report, and the pending ones.
const maxReported = 100

// State has the values of connector.SnapshotState.
type State uint8

// The states of a Runner.
const (
	Idle State = iota
	Reading
	Waiting
	Failing
)

// Status describes the active request; see connector.Snapshot.
type Status struct {
	State           State
	Since           time.Time
	Request, Reason string
	Table           string
	Tables, Done    int
	Rows            int64
	Warning         string
	Err             error
	Report          *snapshot.Report
}

// Status returns the recent status without blocking.
func (r *Runner) Status() Status { return *r.status.Load() }

// publishStatus updates Status. r.mu is held.
func (r *Runner) publishStatus() {
	old := r.status.Load()
	s := &Status{Since: old.Since, Warning: old.Warning, Err: r.storeErr}
	if j := r.job; j != nil && !j.ended {
		j.describe(s)
	}
	r.describeSetbacks(s)
	if s.Err != nil && s.State != Waiting {
		s.State = Failing
	}
	if s.State != old.State || s.Since.IsZero() {
		s.Since = time.Now()
	}
	r.status.Store(s)
}

func (j *job) describe(s *Status) {
	s.State, s.Request, s.Reason, s.Report = Reading, j.request.ID, j.request.Reason, j.report()
	s.Done, s.Rows = int(j.progress.Done), j.progress.Rows
	s.Tables = s.Done + len(j.active) + len(j.pending)
	if j.request.Repair == nil {
		s.Warning = j.warning()
	}
	if j.throttle.full {
		s.State = Waiting
	}
	s.Err = cmp.Or(s.Err, j.throttle.stallErr, j.planning.err, j.connecting.err)
	for _, t := range j.active {
		s.Table, s.Err = cmp.Or(s.Table, t.name.String()), cmp.Or(s.Err, t.failure.err)
	}
}

func (j *job) report() *snapshot.Report {
	r := &snapshot.Report{EstimatedRows: j.progress.Rows, RowsPerSecond: j.speed.rate(j.progress.Rows)}
	for _, t := range j.active {
		table := j.reportActive(t)
		r.Tables = append(r.Tables, table)
		r.EstimatedRows += table.EstimatedRows - table.Rows
	}
	for i, name := range j.pending {
		r.EstimatedRows += j.estimates[name]
		if i < maxReported {
			r.Tables = append(r.Tables, snapshot.TableReport{Table: name.String(), State: "pending", EstimatedRows: j.estimates[name]})
		}
	}
	r.Tables = append(r.Tables, j.lastDone...)
	r.Left = j.speed.timeLeft(j.progress.Rows, r.EstimatedRows)
	return r
}

func (j *job) reportActive(t *table) snapshot.TableReport {
	r := snapshot.TableReport{Table: t.name.String(), State: "failing", Rows: t.rows, EstimatedRows: max(t.rows, j.estimates[t.name]), Err: t.failure.err}
	if r.Err == nil {
		r.State, r.Left = "reading", t.speed.timeLeft(r.Rows, r.EstimatedRows)
	}
	return r
}

func (j *job) reportDone(t *table) {
	if len(j.lastDone) == maxReported {
		j.lastDone = j.lastDone[1:]
	}
	j.lastDone = append(j.lastDone, snapshot.TableReport{Table: t.name.String(), State: "done", Rows: t.rows, EstimatedRows: t.rows})
}

func (j *job) logProgress() {
	if j.throttle.stallErr != nil {
		return
	}
	total := j.report()
	for _, t := range total.Tables[:len(j.active)] {
		if t.Err == nil {
			j.log.Info("snapshot progress", "table", t.Table, "rows", t.Rows, "estimated_rows", t.EstimatedRows, "time_left", timeText(t.Left),
				"total_rows", j.progress.Rows, "total_estimated_rows", total.EstimatedRows, "total_time_left", timeText(total.Left))
		}
	}
}

func timeText(left time.Duration) string {
	if left == 0 {
		return "unknown"
	}
	return left.String()
}

// speed measures the rows published since a starting point.
type speed struct {
	since time.Time
	rows  int64
}

func newSpeed(rows int64) speed { return speed{time.Now(), rows} }

func (s speed) elapsed() time.Duration { return time.Since(s.since).Round(time.Millisecond) }

func (s speed) rate(rows int64) float64 {
	return float64(rows-s.rows) / max(s.elapsed(), tick).Seconds()
}

// timeLeft returns whole seconds, or 0 if there is no basis for an estimate.
func (s speed) timeLeft(rows, total int64) time.Duration {
	const maxSeconds = 1e9 // fits a Duration
	if rows <= s.rows || total <= rows {
		return 0
	}
	return time.Duration(1+min(float64(total-rows)/s.rate(rows), maxSeconds)) * time.Second
}
