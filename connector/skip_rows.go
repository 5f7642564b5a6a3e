package connector

import (
	"log/slog"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
)

// unreadEvery is how often a table's skipped rows are logged. The counter
// includes every row.
const unreadEvery = time.Second

// maxSkipTables bounds the number of tables whose last log time is tracked (I9).
const maxSkipTables = 1024

// tableSkips holds a table's unreported skips and the last skipped event.
type tableSkips struct {
	at     time.Time
	events int64
	rows   int64
	last   binlog.Unread
}

// unreadRows logs skipped rows. It is not safe for concurrent use.
type unreadRows struct {
	log    *slog.Logger
	tables map[string]*tableSkips
}

// take records a skipped rows event.
func (w *unreadRows) take(u *binlog.Unread) {
	name := u.String()
	t := w.tables[name]
	if t == nil {
		if len(w.tables) >= maxSkipTables {
			w.flush()
		}
		t = &tableSkips{}
		w.tables[name] = t
	}
	t.events++
	t.rows += int64(u.Rows)
	t.last = *u
	if time.Since(t.at) >= unreadEvery {
		w.report(name, t)
	}
}

func (w *unreadRows) report(name string, t *tableSkips) {
	u := &t.last
	w.log.Warn("skipped rows that cannot be decoded", "table", name, "rows", t.rows, "events", t.events,
		"reason", u.Why.Reason(), "file", u.File, "offset", u.Start, "gtid", u.GTID.String(), "hint", "on_table_error skips these rows; they are not published")
	*t = tableSkips{at: time.Now()}
}

// due logs pending skips whose interval has elapsed, so that the end of a burst
// is also reported (I3).
func (w *unreadRows) due() {
	for name, t := range w.tables {
		if t.events > 0 && time.Since(t.at) >= unreadEvery {
			w.report(name, t)
		}
	}
}

// flush logs all pending skips and clears the tables.
func (w *unreadRows) flush() {
	for name, t := range w.tables {
		if t.events > 0 {
			w.report(name, t)
		}
	}
	clear(w.tables)
}

// unread returns the options for rows whose table definition is unknown. Earlier
// decisions apply regardless of the current settings, so that replays match (I5).
func (r *reader) unread(b *schema.Builder, caseless bool) *binlog.UnreadOptions {
	o := &binlog.UnreadOptions{Decided: b.Decided, Tell: func(u *binlog.Unread) {
		if r.main {
			r.c.state.update(func(s *Status) { s.Unread += int64(u.Rows) })
		}
		r.skipLog.take(u)
		r.c.recordDrift(event.NewDrift(u.WithCaseless(caseless), event.DriftSkipped, "rows that cannot be decoded"))
	}}
	if r.c.opt.Config.OnTableError == config.TableSkip {
		o.Decide = b.Decide
	}
	return o
}
