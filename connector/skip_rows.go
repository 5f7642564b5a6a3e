package connector

import (
	"log/slog"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
)

// unreadEvery is how often a table's skipped rows are logged. The counter
// includes every row.
const unreadEvery = time.Second

// maxTold bounds the number of tables whose last log time is tracked (I9).
const maxTold = 1024

// toldOf holds a table's unreported skips and the last skipped event.
type toldOf struct {
	at     time.Time
	events int64
	rows   int64
	last   binlog.Unread
}

// unreadRows logs skipped rows. It is not safe for concurrent use.
type unreadRows struct {
	log  *slog.Logger
	told map[string]*toldOf
}

// take records a skipped rows event.
func (w *unreadRows) take(u *binlog.Unread) {
	name := u.Schema + "." + u.Table
	t := w.told[name]
	if t == nil {
		if len(w.told) >= maxTold {
			w.rest()
		}
		t = &toldOf{}
		w.told[name] = t
	}
	t.events++
	t.rows += int64(u.Rows)
	t.last = *u
	if time.Since(t.at) >= unreadEvery {
		w.tell(name, t)
	}
}

func (w *unreadRows) tell(name string, t *toldOf) {
	u := &t.last
	w.log.Warn("skipped rows that cannot be decoded", "table", name, "rows", t.rows, "events", t.events,
		"reason", u.Why.Reason(), "file", u.File, "offset", u.Start, "gtid", u.GTID.String(), "hint", "on_table_error skips these rows; they are not published")
	*t = toldOf{at: time.Now()}
}

// due logs pending skips whose interval has elapsed, so that the end of a burst
// is also reported (I3).
func (w *unreadRows) due() {
	for name, t := range w.told {
		if t.events > 0 && time.Since(t.at) >= unreadEvery {
			w.tell(name, t)
		}
	}
}

// rest logs all pending skips and clears the tables.
func (w *unreadRows) rest() {
	for name, t := range w.told {
		if t.events > 0 {
			w.tell(name, t)
		}
	}
	clear(w.told)
}

// unread returns what becomes of rows of tables that cannot be described. I5: what has been decided holds whatever is configured now.
func (r *reader) unread(b *schema.Builder) *binlog.UnreadOptions {
	o := &binlog.UnreadOptions{Decided: b.Decided, Tell: func(u *binlog.Unread) {
		if r.main {
			r.c.state.update(func(s *Status) { s.Unread += int64(u.Rows) })
		}
		r.passing.take(u)
		r.c.recordDrift(event.Drift{Schema: u.Schema, Table: u.Table, Cause: event.DriftSkipped, Detail: "rows that cannot be decoded"})
	}}
	if r.c.opt.PassTables {
		o.Decide = b.Decide
	}
	return o
}
