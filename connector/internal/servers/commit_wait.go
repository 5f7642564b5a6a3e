package servers

import (
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// CommitWait describes a primary reader that has waited long for the next transaction's commit.
type CommitWait struct {
	GTIDs event.GTIDSet // that it has delivered; empty for a stream by file

	// CompleteAt is when the server last showed that it had committed nothing else. It is
	// zero if a committed transaction may be undelivered.
	CompleteAt time.Time
}

// Waiting records the reader's wait, or with nil its end. The caller must not modify wait afterward.
func (w *Watcher) Waiting(wait *CommitWait) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wait = wait
}

// Awaiting returns the current settings of the server that is read, or nil unless they make readers wait for commits.
func (w *Watcher) Awaiting() *source.Server { return w.awaiting.Load() }

func (w *Watcher) noteSettings(sv *source.Server) {
	if !sv.AwaitsCommits() {
		sv = nil
	}
	if was := w.awaiting.Swap(sv); sv != nil && was == nil {
		w.list.Log.Info("transactions are published after their commit")
	} else if sv == nil && was != nil {
		w.list.Log.Info("transactions are published as soon as they are logged")
	}
}

// correct keeps uncommitted transactions from counting as lag. c may be nil.
func (c *CommitWait) correct(r *Report) {
	if c == nil || c.CompleteAt.IsZero() {
		return
	}
	r.SourceFile = r.File
	r.SourceAt = r.Offset
	r.SourceAsked = c.CompleteAt
	r.ReadUpTo = c.CompleteAt.Add(-r.ReplicaDelay)
	r.LagBytes = 0
	r.Behind = false
}

// committed removes the uncommitted transactions from an observation of the reader's server, because
// clients keep adding those to an old primary. c may be nil.
func (c *CommitWait) committed(o Observation) Observation {
	if c == nil || o.Server == nil {
		return o
	}
	o.file = ""
	o.offset = 0
	if o.Server.MariaDB && !c.GTIDs.IsEmpty() { // MySQL counts a GTID only once it has committed
		o.Executed = c.GTIDs
	}
	return o
}
