package servers

import (
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/event"
)

// SeesReplica reports whether the server of the stream was a replica at the latest poll.
func (w *Watcher) SeesReplica() bool {
	o, ok := w.lastObservation()
	return ok && position.IsReplica(o.Server, o.Replica)
}

// hasBut is has for a server that need not have the excused transactions.
func (o *Observation) hasBut(set, excused event.GTIDSet) bool {
	with := Observation{Executed: o.Executed.Union(excused)}
	return with.has(set)
}
