package snapshotter

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// One request runs at a time. When only failing work is left of it, it is paused
// and later requests run. It stays queued, its errors stay in the status, and it
// gets a turn to retry between those requests, or during a long one.

// retryShare limits retries during another request to one part in this many of
// the time, because a failure such as a lock timeout is slow.
const retryShare = 5

// setback is what the Runner remembers of a paused request that was failing.
type setback struct {
	err      error
	retryAt  time.Time
	took     time.Duration // the last attempts together
	planning failure
	tables   map[tablename.Name]failure
	reports  []snapshot.TableReport
}

// inheritFailures continues the backoff and the reports of the previous turn.
func (j *job) inheritFailures() {
	if s := j.setbacks[j.request.ID]; s != nil {
		delete(j.setbacks, j.request.ID)
		j.planning = s.planning.inherited()
		for _, t := range j.active {
			t.failure = s.tables[t.name].inherited()
		}
	}
}

// setback describes the failures, or returns nil if the job has other work.
func (j *job) setback() *setback {
	if j.planning.blocks() && binlog.IsStop(j.planning.err) && (!j.listed || len(j.active)+len(j.pending) == 0) {
		return &setback{err: j.planning.err, retryAt: j.planning.retryAt, planning: j.planning}
	}
	if !j.listed || j.listedAt != j.progress.Noted && len(j.pending) == 0 || len(j.active) == 0 || len(j.pending) > 0 && len(j.active) < maxActive ||
		slices.ContainsFunc(j.active, func(t *table) bool { return !t.failure.blocks() }) {
		return nil
	}
	first := &j.active[0].failure
	s := &setback{err: first.err, retryAt: first.retryAt, tables: map[tablename.Name]failure{}}
	for _, t := range j.active {
		if t.failure.retryAt.Before(s.retryAt) {
			s.retryAt = t.failure.retryAt
		}
		s.took += t.failure.took
		s.tables[t.name] = t.failure
		if len(s.reports) < maxReported {
			s.reports = append(s.reports, j.reportActive(t))
		}
	}
	return s
}

// successor returns the request that should run instead of this one, or "".
func (j *job) successor(stuck bool) string {
	saved := j.Store.Status()
	if len(saved.Queue) < 2 || j.keylessScans > 0 && !stuck { // such a scan cannot resume
		return ""
	}
	for _, p := range saved.Paused {
		if id := p.Progress.Request; p.Failing && j.setbacks[id] == nil {
			return id // it failed in an earlier process, and only a retry shows why
		}
	}
	due := ""
	for _, r := range saved.Queue[1:] {
		switch s := j.setbacks[r.ID]; {
		case s == nil && stuck:
			return r.ID
		case s == nil || time.Now().Before(s.retryAt):
		case !stuck && (!j.advanced || j.speed.elapsed() < max(j.blockedDelay, (retryShare-1)*s.took)):
		case due == "" || s.retryAt.Before(j.setbacks[due].retryAt):
			due = r.ID
		}
	}
	return due
}

// yield pauses the job if it is another request's turn. After an error the job
// continues, and tries again at the next call.
func (j *job) yield(ctx context.Context) {
	failing := j.setback()
	next := j.successor(failing != nil)
	if next == "" || j.saveProgress(ctx) != nil {
		return
	}
	if err := j.Store.Switch(ctx, j.request.ID, next, failing != nil); err != nil {
		j.log.Debug("snapshot not paused", "error", err)
		return
	}
	if failing != nil {
		j.setbacks[j.request.ID] = failing
	}
	j.log.Info("snapshot paused for another request", "next", next, "failing", failing != nil)
	j.ended = true
	j.publishStatus()
	j.stop()
}

// describeSetbacks adds the failures of paused requests to a status, and forgets
// those of canceled requests.
func (r *Runner) describeSetbacks(s *Status) {
	queue := r.Store.Status().Queue
	maps.DeleteFunc(r.setbacks, func(id string, _ *setback) bool {
		return !slices.ContainsFunc(queue, func(q snapshot.Request) bool { return q.ID == id })
	})
	for _, request := range queue {
		if failing := r.setbacks[request.ID]; failing != nil {
			s.Err, s.Report = cmp.Or(s.Err, failing.err), cmp.Or(s.Report, &snapshot.Report{})
			s.Report.Tables = append(s.Report.Tables, failing.reports...)
		}
	}
}
