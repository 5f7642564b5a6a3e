package bridge

import (
	"sync/atomic"

	"github.com/binlogmq/binlogmq/internal/bugs"
	"github.com/binlogmq/binlogmq/sink"
)

// RunState is the lifecycle state of a [Bridge].
type RunState uint8

// The states.
const (
	Idle     RunState = iota // Run has not been called
	Running                  // publishing, or waiting for events
	Retrying                 // recovering from a failure
	Draining                 // stopping, and waiting for confirmations
	Stopped                  // Run has returned; Err explains an unrequested stop
)

// String returns the state's name in lower case.
func (s RunState) String() string {
	return name([]string{"idle", "running", "retrying", "draining", "stopped"}, int(s))
}

// Status describes a bridge for health checks and metrics.
type Status struct {
	State   RunState
	Err     error       // why it is not healthy now; nil when it is
	Sink    sink.Status // the sink's own
	Batches int         // fetched and not yet acknowledged
	Slabs   int64       // groups of messages handed to the sink and not done; Sink counts the messages
	Window  int64       // bytes of events and encoded messages held
	Acked   int64       // ordinal acknowledged last; 0 before the first acknowledgement
	Epoch   int64
	Offset  int64 // sequence = ordinal + Offset

	Reconciling bool // messages are being compared with the topic contents

	// Since New, replays included.
	Rows     int64 // row changes encoded and handed to the sink
	Messages int64 // messages confirmed
	Bytes    int64 // their payload
	Acks     int64 // batches acknowledged
	Failures int64 // sessions that failed and were replayed
	Epochs   int64 // epochs begun
	Present  int64 // messages skipped as already published
	Hidden   int64 // DDL statements not sent because they carry secrets
	Bugs     int64 // internal errors, counted for the whole process

	// PublishedRows counts the row changes since New for which the broker has
	// confirmed at least one message. Options.Confirmed reports the same rows.
	PublishedRows int64

	// Oversized messages since New by outcome, including replays. A stub with a
	// dead letter counts only in DeadLetters.
	Stubs, Splits, DeadLetters int64

	OutboxBadRows     int64 // skipped or diverted
	OutboxUpdates     int64 // skipped
	HeartbeatFailures int64
}

// stats holds the counters that Status reports.
type stats struct {
	rows, messages, bytes, acks, failures, epochs, hidden, acked, stubs, splits, deadLetters, present atomic.Int64

	publishedRows, outboxBadRows, outboxUpdates, heartbeatFailures atomic.Int64
}

// Status returns a snapshot.
func (b *Bridge) Status() Status {
	s := Status{
		Sink: b.o.Sink.Status(), Acked: b.stats.acked.Load(), Rows: b.stats.rows.Load(), Messages: b.stats.messages.Load(),
		Bytes: b.stats.bytes.Load(), Acks: b.stats.acks.Load(), Failures: b.stats.failures.Load(), Epochs: b.stats.epochs.Load(),
		Hidden: b.stats.hidden.Load(), Present: b.stats.present.Load(), Bugs: bugs.Count(), PublishedRows: b.stats.publishedRows.Load(),
		Stubs: b.stats.stubs.Load(), Splits: b.stats.splits.Load(), DeadLetters: b.stats.deadLetters.Load(),
		OutboxBadRows: b.stats.outboxBadRows.Load(), OutboxUpdates: b.stats.outboxUpdates.Load(), HeartbeatFailures: b.stats.heartbeatFailures.Load(),
	}
	b.mu.Lock()
	s.State, s.Err, s.Epoch, s.Offset = b.state, b.err, b.saved.Epoch, b.saved.Offset
	s.Reconciling = b.reconciling != nil
	se := b.session
	if s.Err == nil {
		s.Err = b.feedErr
	}
	b.mu.Unlock()
	if s.Err == nil {
		s.Err = s.Sink.Err
	}
	if se != nil {
		batches, bytes := se.held()
		s.Batches, s.Slabs = batches, se.outstanding.Load()
		s.Window = bytes + se.encoded.Load()
	}
	return s
}

// enter changes the state, unless that would hide that the bridge is stopping.
func (b *Bridge) enter(s RunState) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.state < Draining || s > b.state {
		b.state = s
	}
}

// unhealthy shows err in Status until healthy is called.
func (b *Bridge) unhealthy(err error) {
	b.mu.Lock()
	b.err = err
	b.mu.Unlock()
}

func (b *Bridge) healthy() {
	b.mu.Lock()
	was := b.err
	b.err = nil
	if b.state == Retrying {
		b.state = Running
	}
	b.mu.Unlock()
	if was != nil {
		b.o.Logger.Info("sink recovered")
	}
}

// feed records whether fetching from the server succeeds.
func (b *Bridge) feed(err error) {
	b.mu.Lock()
	b.feedErr = err
	b.mu.Unlock()
}
