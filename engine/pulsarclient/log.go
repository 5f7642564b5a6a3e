package pulsarclient

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	clientlog "github.com/apache/pulsar-client-go/pulsar/log"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/pulsar"
)

// lastErrorTTL is how long a warning may serve to explain an error.
const lastErrorTTL = time.Minute

// clientLog adapts the log of pulsar-client-go. It drops debug messages and
// most fields, which can contain row data, and logs the rest at debug level. It
// keeps the last warning, because the library reports some rejections only
// there.
type clientLog struct {
	log    *slog.Logger
	memory *errorMemory
	err    error // of WithError
}

type errorMemory struct {
	mu  sync.Mutex
	err error
	at  time.Time
}

func newClientLog(l *slog.Logger) *clientLog { return &clientLog{log: l, memory: &errorMemory{}} }

// LastError returns the last warning, if it is recent.
func (l *clientLog) LastError() error {
	l.memory.mu.Lock()
	defer l.memory.mu.Unlock()
	if time.Since(l.memory.at) > lastErrorTTL {
		return nil
	}
	return l.memory.err
}

// record keeps the cause as a value, because a failed login has a code of ours.
func (l *clientLog) record(warn bool, format string, args ...any) {
	err := fmt.Errorf(format, args...)
	if l.err != nil {
		err = fmt.Errorf("%w: %w", err, l.err)
	}
	if warn {
		l.memory.mu.Lock()
		// Do not let follow-up errors hide a permanent rejection.
		if !pulsar.IsFinalRejection(errcode.Line(l.memory.err)) || time.Since(l.memory.at) > lastErrorTTL {
			l.memory.err, l.memory.at = err, time.Now()
		}
		l.memory.mu.Unlock()
	}
	l.log.Debug("pulsar: client library event", "detail", err.Error())
}

func (l *clientLog) enabled() bool { return l.log.Enabled(context.Background(), slog.LevelDebug) }

// Fields may hold message properties; topic and broker are worth showing.
func (l *clientLog) with(fields clientlog.Fields) *clientLog {
	if !l.enabled() {
		return l
	}
	log := l.log
	for _, name := range []string{"topic", "producer_name", "remote_addr"} {
		if v, ok := fields[name]; ok {
			log = log.With(name, fmt.Sprint(v))
		}
	}
	return &clientLog{log: log, memory: l.memory, err: l.err}
}

func (l *clientLog) SubLogger(f clientlog.Fields) clientlog.Logger { return l.with(f) }
func (l *clientLog) WithFields(f clientlog.Fields) clientlog.Entry { return l.with(f) }
func (l *clientLog) WithField(string, any) clientlog.Entry         { return l }
func (l *clientLog) Debug(...any)                                  {}
func (l *clientLog) Debugf(string, ...any)                         {}
func (l *clientLog) Warn(args ...any)                              { l.record(true, "%s", fmt.Sprint(args...)) }
func (l *clientLog) Warnf(format string, args ...any) {
	l.record(true, format, args...)
}
func (l *clientLog) Error(args ...any) { l.record(true, "%s", fmt.Sprint(args...)) }
func (l *clientLog) Errorf(format string, args ...any) {
	l.record(true, format, args...)
}
func (l *clientLog) WithError(err error) clientlog.Entry { return &clientLog{l.log, l.memory, err} }

func (l *clientLog) Info(args ...any) {
	if l.enabled() {
		l.record(false, "%s", strings.TrimSpace(fmt.Sprint(args...)))
	}
}

func (l *clientLog) Infof(format string, args ...any) {
	if l.enabled() {
		l.record(false, format, args...)
	}
}
