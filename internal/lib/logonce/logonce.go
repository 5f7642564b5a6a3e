// Package logonce keeps a component that is built again, as in a reload, from repeating its
// warnings about a lasting condition. Warnings about events do not belong here.
package logonce

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"sync"
)

// maxRemembered bounds the memory of a Set. Further texts always count as new.
const maxRemembered = 1 << 16

// Set remembers texts. The zero value is empty, and it is safe for concurrent use.
type Set struct {
	mu   sync.Mutex
	seen map[[sha256.Size]byte]bool
}

// Add reports whether text is new.
func (s *Set) Add(text string) bool {
	key := sha256.Sum256([]byte(text))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen == nil {
		s.seen = map[[sha256.Size]byte]bool{}
	}
	known := s.seen[key]
	if len(s.seen) < maxRemembered {
		s.seen[key] = true
	}
	return !known
}

// Has reports whether text was added.
func (s *Set) Has(text string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen[sha256.Sum256([]byte(text))]
}

type onceKey struct{}

// Warn logs a warning. A logger from [Filter] drops it if it has had one with the same fields.
func Warn(log *slog.Logger, message string, args ...any) {
	log.WarnContext(context.WithValue(context.Background(), onceKey{}, true), message, args...)
}

// Filter returns a logger that remembers the calls of [Warn], together with those derived from it.
func Filter(log *slog.Logger) *slog.Logger {
	return slog.New(&handler{Handler: log.Handler(), logged: new(Set)})
}

type handler struct {
	slog.Handler
	logged *Set
	scope  string // its groups and fields
}

func (h *handler) Handle(ctx context.Context, r slog.Record) error {
	if ctx.Value(onceKey{}) != nil {
		text := h.scope + r.Message
		for a := range r.Attrs {
			text += " " + a.String()
		}
		if !h.logged.Add(text) {
			return nil
		}
	}
	return h.Handler.Handle(ctx, r)
}

func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &handler{h.Handler.WithAttrs(attrs), h.logged, h.scope + fmt.Sprint(attrs)}
}

func (h *handler) WithGroup(name string) slog.Handler {
	return &handler{h.Handler.WithGroup(name), h.logged, h.scope + name + "."}
}
