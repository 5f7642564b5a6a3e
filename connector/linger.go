package connector

import (
	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/event"
)

// mayLinger reports whether a reader that has processed all it received can wait for more
// changes to accumulate. end is that of the binlog at connection time.
//
// A short read proves nothing, because a distant source also sends a backlog in small pieces.
// But those hardly ever end exactly between two transactions.
func (r *reader) mayLinger(m *binlog.Machine, end *event.Position) bool {
	if m.Open() || r.chunks.live.Pending() {
		return false
	}
	here := event.Position{ServerUUID: end.ServerUUID}
	here.File, here.Offset = m.Position()
	return !end.Reached(&here)
}
