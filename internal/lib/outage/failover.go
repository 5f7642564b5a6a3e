package outage

import (
	"context"
	"log/slog"
	"time"
)

// failover is the last change of a source's server.
type failover struct {
	server string
	at     time.Time
}

// Failover logs that a source now has another server. log must have the field "destination".
//
// One incident gives one warning. So this line is one only if it is the first about this server,
// and the trouble that led to it has not had a warning. For the next minute, the source's outages do
// not warn either: a replica is read at once, but gets no changes until somebody has promoted it.
func Failover(log *slog.Logger, server, message string, args ...any) {
	h, level := handlerOf(log), slog.LevelInfo
	if h.limiter.admitFailover(h.scope.source(), server) {
		level = slog.LevelWarn
	}
	log.Log(context.Background(), level, message, args...)
}

// WarnOfSource logs a warning about trouble that a [Failover] may end.
func WarnOfSource(log *slog.Logger, message string, args ...any) {
	h := handlerOf(log)
	h.limiter.mu.Lock()
	h.limiter.lastWarning[h.scope.source()] = time.Now()
	h.limiter.mu.Unlock()
	log.Warn(message, args...)
}

func (l *limiter) admitFailover(s service, server string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last, found := l.failovers[s]; found && last.server == server { // each cursor may follow by itself
		return false
	}
	l.failovers[s] = failover{server, time.Now()}
	// A reminder waits for the next failed attempt, so it can be later than its interval.
	warned := time.Since(l.lastWarning[s]) < 2*reminderInterval
	delete(l.lastWarning, s) // it does not stand for a second failover
	return !warned
}
