// Package bugs logs and counts violations of internal accounting rules, for the
// whole process.
package bugs

import (
	"log/slog"
	"sync/atomic"
)

var count atomic.Int64

// Report logs err and counts it.
func Report(log *slog.Logger, err error) {
	log.Error("internal accounting error", "error", err, "count", count.Add(1), "hint", "report this as a bug")
}

// Count returns the number of reports.
func Count() int64 { return count.Load() }
