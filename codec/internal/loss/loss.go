// Package loss warns, once per column, when a format changes a value.
package loss

import (
	"log/slog"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/changedvalues"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
)

// Log remembers the columns of one codec that were reported. It is safe for concurrent use.
type Log struct {
	logger   *slog.Logger
	reported logonce.Set // outlasts a table's definitions
}

// NewLog returns a log. With a nil logger, it reports nothing.
func NewLog(logger *slog.Logger) *Log { return &Log{logger: logger} }

// Column returns the warning for column i of a table.
func (l *Log) Column(t *event.Table, i int) *Warning {
	if l.logger == nil {
		return nil
	}
	return &Warning{log: l, table: t, column: i}
}

// Warning belongs to one column. A nil Warning reports nothing.
type Warning struct {
	log    *Log
	table  *event.Table
	column int
	done   atomic.Bool // spares later values the log's lock
}

// Report logs the column's first change. The texts must not contain the value.
func (w *Warning) Report(change, hint string) {
	if w == nil || w.done.Load() {
		return
	}
	w.done.Store(true)
	table := w.table.FullName()
	column := w.table.Columns[w.column].Name
	if w.log.reported.Add(table + "\x00" + column + "\x00" + change) {
		changedvalues.Report(w.log.logger, table, column, change, hint)
	}
}

// Boolean converts a BIT(1) or a TINYINT(1), as a condition in MySQL does.
func (w *Warning) Boolean(v *event.Value) bool {
	n := v.Raw()[0]
	if n > 1 {
		w.Report("a number other than 0 and 1 becomes true", "set booleans: false")
	}
	return n != 0
}
