package servers

import (
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// binlogEnd is a position that follows everything that was committed before a time.
type binlogEnd struct {
	position event.Position
	time     time.Time
}

// advance updates ReadUpTo with the latest end of the binlog. Under constant writes, a reader
// is never at the latest end. So goal keeps an earlier one, until the reader has passed it.
func (r *Report) advance(goal *binlogEnd, latest binlogEnd) {
	read := event.Position{File: r.File, Offset: r.Offset}
	switch {
	case read.Reached(&latest.position):
		r.ReadUpTo = latest.time
	case read.Reached(&goal.position):
		r.ReadUpTo = goal.time
	case goal.position.File != "":
		return
	}
	*goal = latest
}
