package outage

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// service is what an outage affects: the state store, a destination's source, or a sink.
type service struct{ kind, destination, sink string }

// atFault returns the service at fault when a component in this scope gets an error.
func (s service) atFault(code errcode.Code) service {
	ofProcess := s.destination == "" && code == ""
	ofReader := s.destination != "" && s.sink == ""
	switch {
	case strings.HasPrefix(string(code), "STATE_") || ofProcess:
		return service{kind: "state store"}
	case strings.HasPrefix(string(code), "SOURCE_") || ofReader:
		return s.source()
	}
	s.kind = "sink"
	return s
}

func (s service) source() service { return service{kind: "source", destination: s.destination} }

// limiter holds the outages of a process.
type limiter struct {
	mu     sync.Mutex
	down   map[service]bool
	ended  map[service]time.Time
	warned map[errcode.Code]time.Time

	lastWarning map[service]time.Time
	failovers   map[service]failover
}

// admit reports whether a lasting failure starts an outage, or is due as a reminder.
func (l *limiter) admit(s service, code errcode.Code) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	reported := l.down[s] && time.Since(l.warned[code]) < reminderInterval
	straggler := time.Since(l.ended[s]) < grace // it may have begun during the outage
	failingOver := time.Since(l.failovers[s].at) < reminderInterval
	if reported || straggler || failingOver {
		return false
	}
	l.down[s] = true
	l.warned[code] = time.Now()
	l.lastWarning[s] = time.Now()
	return true
}

// end reports whether the service had an outage.
func (l *limiter) end(s service) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	wasDown := l.down[s]
	delete(l.down, s)
	l.ended[s] = time.Now()
	return wasDown
}

// Limit returns a logger that shares one limiter with those derived from it. Their fields
// "destination" and "sink" distinguish the services. With any other logger, each [Retry] limits only itself.
func Limit(log *slog.Logger) *slog.Logger { return slog.New(newHandler(log)) }

// handler carries the limiter to every component that has a logger.
type handler struct {
	slog.Handler
	limiter *limiter
	scope   service
}

func newHandler(log *slog.Logger) handler {
	return handler{Handler: log.Handler(), limiter: &limiter{
		down:   map[service]bool{},
		ended:  map[service]time.Time{},
		warned: map[errcode.Code]time.Time{},

		lastWarning: map[service]time.Time{},
		failovers:   map[service]failover{},
	}}
}

type lookupKey struct{}

// handlerOf returns the handler of Limit, or a new one. It asks through Enabled, because
// other handlers may wrap it, and they pass that call on.
func handlerOf(log *slog.Logger) handler {
	found := newHandler(log)
	log.Enabled(context.WithValue(context.Background(), lookupKey{}, &found), slog.LevelWarn)
	return found
}

func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	if found, asked := ctx.Value(lookupKey{}).(*handler); asked {
		*found = h
	}
	return h.Handler.Enabled(ctx, level)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	h.Handler = h.Handler.WithAttrs(attrs)
	for _, a := range attrs {
		switch a.Key {
		case "destination":
			h.scope.destination = a.Value.String()
		case "sink":
			h.scope.sink = a.Value.String()
		}
	}
	return h
}
