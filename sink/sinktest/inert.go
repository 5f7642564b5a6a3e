package sinktest

import (
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink"
)

// Inert has the methods that [sink.Broker] adds to [sink.Sink], for a broker that keeps no state,
// knows nothing about its topics and cannot be read. A fake embeds it, and overrides what it simulates.
type Inert struct{}

var _ sink.Broker = struct {
	sink.Sink
	Inert
}{}

// Traits implements sink.Broker.
func (Inert) Traits() sink.Traits { return sink.Traits{} }

// SetCheckpoint implements sink.Broker.
func (Inert) SetCheckpoint(func(context.Context) error, bool) {}

// Restore implements sink.Broker.
func (Inert) Restore(context.Context, []byte, sink.Continuation) (bool, error) {
	return false, errors.ErrUnsupported
}

// Mark implements sink.Broker.
func (Inert) Mark() int64 { return 0 }

// Acknowledge implements sink.Broker.
func (Inert) Acknowledge(int64) {}

// AppendState implements sink.Broker.
func (Inert) AppendState(dst []byte) []byte { return dst }

// Notes implements sink.Broker.
func (Inert) Notes() int64 { return 0 }

// Replayed implements sink.Broker.
func (Inert) Replayed(context.Context) (func() bool, error) { return nil, nil }

// AcknowledgedCounts implements sink.Broker.
func (Inert) AcknowledgedCounts() map[string][]int64 { return nil }

// StoredCounts implements sink.Broker.
func (Inert) StoredCounts(context.Context) (map[string][]int64, error) { return nil, nil }

// ReadMarker implements sink.Broker.
func (Inert) ReadMarker(context.Context) (string, error) { return "", sink.ErrMarkerUnavailable }

// WriteMarker implements sink.Broker.
func (Inert) WriteMarker(context.Context, string) error { return sink.ErrMarkerUnavailable }

// Ownership implements sink.Broker.
func (Inert) Ownership() ownership.Broker { return nil }

// ReadBack implements sink.Broker.
func (Inert) ReadBack(context.Context, string, int32, sink.From, func(*sink.Stored) error) error {
	return errors.ErrUnsupported
}

// Scan implements sink.Broker.
func (Inert) Scan(context.Context, *sink.ScanCursor, func(*sink.Record) error) error {
	return errors.ErrUnsupported
}

// Survey implements sink.Broker.
func (Inert) Survey(context.Context, map[string]int32) (sink.ScanFunc, error) { return nil, nil }

// Recount implements sink.Broker.
func (Inert) Recount(context.Context, []string) (map[string]int32, error) { return nil, nil }

// MessageLimit implements sink.Broker.
func (Inert) MessageLimit(context.Context, string) (int, error) { return 0, nil }

// KeepAllMessages implements sink.Broker.
func (Inert) KeepAllMessages(string) {}

// SetKeyless implements sink.Broker.
func (Inert) SetKeyless(string, string, bool) {}

// CheckCompaction implements sink.Broker.
func (Inert) CheckCompaction(context.Context, map[string]string) []sink.Finding { return nil }

// CompactedTopics implements sink.Broker.
func (Inert) CompactedTopics(context.Context, []string) []string { return nil }

// CompactCommand implements sink.Broker.
func (Inert) CompactCommand(context.Context, string) (string, error) { return "", nil }

// KeepsKeysFor implements sink.Broker.
func (Inert) KeepsKeysFor(context.Context, string) (time.Duration, error) { return sink.Forever, nil }

// MirrorCommands implements sink.Broker.
func (Inert) MirrorCommands(context.Context, []string) (map[string][]string, error) { return nil, nil }

// InspectErasure finds no problem, and nothing to do.
func (Inert) InspectErasure(context.Context, []string) (map[string]sink.Erasure, error) {
	return nil, nil
}
