// Package changedvalues reports the columns whose values a format has changed, to the log and
// to the status of their sink. A codec knows nothing of its sink but the logger, so the list
// travels with that.
package changedvalues

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
)

// maxListed bounds a List (I9).
const maxListed = 100

// List holds the columns of one sink. The zero value is empty, and it is safe for concurrent use.
type List struct {
	mu    sync.Mutex
	texts []string
}

// Attach returns a logger through which [Report] fills l, as it does through those made by With.
func (l *List) Attach(log *slog.Logger) *slog.Logger { return slog.New(handler{log.Handler(), l}) }

// Warnings describes each column, with its fix.
func (l *List) Warnings() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.texts)
}

func (l *List) add(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case len(l.texts) > maxListed, slices.Contains(l.texts, text):
	case len(l.texts) == maxListed:
		l.texts = append(l.texts, "the format has changed values of more columns, which the log names")
	default:
		l.texts = append(l.texts, text)
	}
}

type handler struct {
	slog.Handler
	list *List
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs), h.list}
}

// Report notes a column, whatever the logger's level. The texts must not contain a value.
func Report(log *slog.Logger, table, column, change, hint string) {
	logonce.Warn(log, "format changes a value", "table", table, "column", column, "change", change, "hint", hint)
	if h, ok := log.Handler().(handler); ok {
		h.list.add(errcode.Join(fmt.Sprintf("the format has changed values of %s.%s: %s", table, column, change), hint))
	}
}
