package dump

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

const (
	shownAfter  = time.Second // most scans read only a few events
	logInterval = 10 * time.Second
)

// Progress describes a running scan of the binlog.
type Progress struct {
	Purpose   string // completes "scanning the binlog for"
	Since     time.Time
	File      string // "" while unknown
	Offset    uint64
	EndFile   string // "" if the scan ends where it finds something
	EndOffset uint64
}

// Tasks lists the running scans of a destination. It is safe for concurrent use.
type Tasks struct {
	mu      sync.Mutex
	running []*task
}

type task struct {
	Progress
	list  *Tasks
	timer *time.Timer
}

// Longest returns the scan that has run the longest, or nil if all have just begun.
func (l *Tasks) Longest() *Progress {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.running) == 0 || time.Since(l.running[0].Since) < shownAfter {
		return nil
	}
	return new(l.running[0].Progress)
}

// begin lists a scan, and logs its progress until it ends.
func (l *Tasks) begin(log *slog.Logger, p Progress) *task {
	l.mu.Lock()
	defer l.mu.Unlock()
	p.Since = time.Now()
	t := &task{Progress: p, list: l}
	t.timer = time.AfterFunc(shownAfter, func() { t.log(log) })
	l.running = append(l.running, t)
	return t
}

func (t *task) log(log *slog.Logger) {
	t.list.mu.Lock()
	defer t.list.mu.Unlock()
	if !slices.Contains(t.list.running, t) {
		return
	}
	log.Info("scanning the binlog", "purpose", t.Purpose, "file", t.File, "offset", t.Offset,
		"end_file", t.EndFile, "end_offset", t.EndOffset, "elapsed", time.Since(t.Since).Round(time.Second))
	t.timer.Reset(logInterval)
}

func (t *task) reached(file string, offset uint64) {
	t.list.mu.Lock()
	defer t.list.mu.Unlock()
	t.File, t.Offset = file, offset
}

func (t *task) end() {
	t.list.mu.Lock()
	defer t.list.mu.Unlock()
	t.timer.Stop()
	t.list.running = lists.Delete(t.list.running, t)
}
