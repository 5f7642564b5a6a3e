package connector

import (
	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/event"
)

// mayLinger reports whether a reader that has processed all it received can wait for more
// changes to accumulate. last is the latest event, and end the end of the binlog at connection time.
//
// A short read proves nothing, because a distant source also sends a backlog in small pieces.
// But those hardly ever end exactly between two transactions.
func (r *reader) mayLinger(m *binlog.Machine, last binlog.EventType, end *event.Position) bool {
	quiet := last == binlog.TypeHeartbeat || last == binlog.TypeHeartbeatV2
	if quiet || m.Open() || r.chunks.live.Pending() {
		return false
	}
	here := event.Position{ServerUUID: end.ServerUUID}
	here.File, here.Offset = m.Position()
	return !end.Reached(&here)
}
