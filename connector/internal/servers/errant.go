package servers

import (
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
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

// errantWatch remembers what another server wrote by itself as a replica of the current one. That is no
// lead once its replication breaks, because only later writes show a promotion. It does no I/O.
type errantWatch struct {
	server *source.Server
	own    event.GTIDSet
}

// update returns those of the other server's errant transactions that the current one lacks.
func (w *errantWatch) update(current, other *Observation) event.GTIDSet {
	first := w.server == nil || !w.server.Is(other.Server)
	if first || current.Server.ReadOnly() { // then the other may be the primary
		*w = errantWatch{server: other.Server}
	}
	disconnected := first && other.Replica.Applying() && !other.Replicating()
	isReplica := other.Follows(current) || disconnected
	if isReplica && !current.Server.ReadOnly() {
		w.own = other.Executed.From(other.Server.UUID)
	}
	return w.own.Subtract(current.Executed)
}
