package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/store"
)

// Identity names one subscription: a destination and a client on it.
type Identity = meta.Identity

// Source is the database side of a destination.
type Source interface {
	// Start returns the initial cursor for a destination with no saved cursor. It
	// must be a transaction end with no progress beyond it, and its Ordinal must
	// not have been used by an earlier instance of the destination.
	Start(ctx context.Context) (event.Cursor, error)

	// Read emits every event after the transaction end from.Position, with
	// ordinals starting at from.Ordinal+1. It ignores from.Progress and
	// from.State.
	//
	// Read calls put with one or more events at a time, in order, from one
	// goroutine. put takes ownership of the events but not of the slice. If put
	// fails, Read returns that error, optionally wrapped.
	//
	// Read returns only on an error or when ctx ends, and recovers lost
	// connections itself. Several calls may run concurrently.
	Read(ctx context.Context, from event.Cursor, put func(context.Context, []*event.Event) error) error

	// ReadBeside is Read for a catch-up reader, which runs alongside the main one.
	ReadBeside(ctx context.Context, from event.Cursor, put func(context.Context, []*event.Event) error) error
}

// Defaults and limits of Options.
const (
	DefaultCatchUpReaders = 4
	DefaultBatchEvents    = 1024
)

// Options configures the server. Zero fields use their defaults.
type Options struct {
	Meta   meta.Store   // where cursors are saved; nil: in memory only
	Logger *slog.Logger // nil: nothing is logged

	// SaveInterval is how often changed cursors are saved. If it is 0, Ack blocks
	// until the cursor is saved.
	SaveInterval time.Duration

	// IdleSaveInterval, if positive, is the least time between saves of a cursor
	// that has passed only transactions without captured changes. Set it if saves
	// appear in the source's binlog, where each would cause the next.
	IdleSaveInterval time.Duration
}

// DestinationOptions sets the limits of one destination. Start with [NewDestinationOptions].
//
// Memory is bounded by one ring, plus one for each connected subscription
// that lags or has just reconnected. This includes the events in outstanding
// batches.
type DestinationOptions struct {
	RingEvents int   // maximum events in a ring
	RingBytes  int64 // maximum bytes (Event.Size) in a ring; a larger event is held alone

	// ReadAhead is how many bytes a reader stays ahead of the fastest subscription
	// while that keeps taking events. A backlog then needs little memory. The ring
	// still fills if subscriptions stall or drift apart. 0 means RingBytes.
	ReadAhead int64

	// Budget, if set, is shared with other buffers. While it is used up, the reader
	// reads only what a subscription is waiting for.
	Budget *store.Budget

	// DetachAfter is how long a slow subscription may keep the ring full while
	// another is idle before it leaves the ring. If negative, it never leaves.
	DetachAfter time.Duration

	// HeldBack, if set, hides the rows of a table from a subscription, whatever its filter. It is
	// called with a lock held, and must always give the same result for the same arguments.
	HeldBack func(Identity, *event.Table) bool

	// CatchUpReaders is how many catch-up readers may run at once; 0: DefaultCatchUpReaders; negative: none.
	CatchUpReaders int

	// Prepare is called before any of the destination's cursors is loaded or
	// saved, and not again once it succeeds. It must align the saved cursors with
	// the current source server (event.Position.ServerUUID). Readers then fail
	// with event.ErrAnotherServer if the source server changes. If Prepare is
	// nil, cursors are not aligned and readers continue.
	Prepare func(ctx context.Context) error

	// Admit, if set, is called by each Subscribe of a subscription that is not
	// connected, without any lock. It may create or change the saved cursor, and
	// then calls connect.
	Admit func(ctx context.Context, id Identity, connect func() error) error

	// CheckFilter, if set, can refuse the table patterns of a Subscribe call. It is not
	// called for an empty filter, or with [WithMatcher].
	CheckFilter func(ctx context.Context, id Identity, patterns []string) error

	// Failed is called when a reader fails permanently or a cursor does not match
	// the stream. It must not block or call the server. If it is nil, only gets
	// report the error.
	Failed func(err error)
}

// NewDestinationOptions returns the limits that the keys of a validated destination set.
func NewDestinationOptions(d *config.Destination) DestinationOptions {
	o := DestinationOptions{RingEvents: d.Ring.Events, RingBytes: int64(d.Ring.Bytes), DetachAfter: cmp.Or(d.DetachAfter.Value(), -1)}
	if len(d.Sinks) > 0 { // Canal clients take large batches without waiting, so they need a full ring
		o.ReadAhead = 1 << 20
	}
	return o
}

// Matcher decides which tables a subscription sees. It must be safe for
// concurrent use and always give the same answer.
type Matcher interface {
	Match(schema, table string) bool
}

// StatementMatcher is an optional interface for a [Matcher] that also filters
// statements. Without it, a subscription receives all statements.
type StatementMatcher interface {
	MatchStatement(e *event.Event) bool
}

// TableMatcher is an optional interface for a [Matcher] that needs more than a
// table's names, such as event.Table.Caseless.
type TableMatcher interface {
	MatchTable(t *event.Table) bool
}

// Weigher is an optional interface for a [Matcher] whose subscriber converts
// events to another format. Size.Bytes then counts the results of Weight, which
// must be fast and must not call the server.
type Weigher interface {
	Weight(e *event.Event) int
}

// SubscribeOption configures a Subscribe call.
type SubscribeOption func(*subscribeOptions)

type subscribeOptions struct {
	matcher     Matcher
	untilSaved  bool
	singleBegin bool
}

// WithMatcher filters with m instead of parsing the filter text as table
// patterns. The text is still saved and listed.
func WithMatcher(m Matcher) SubscribeOption {
	return func(o *subscribeOptions) { o.matcher = m }
}

// WithoutRepeatedBegin resumes a partly acknowledged transaction without
// delivering its Begin event again, as Canal does after a reconnect.
func WithoutRepeatedBegin() SubscribeOption {
	return func(o *subscribeOptions) { o.singleBegin = true }
}

// UntilSaved makes Subscribe retry saving the initial cursor until its context
// ends. By default a failed save is an error.
func UntilSaved() SubscribeOption {
	return func(o *subscribeOptions) { o.untilSaved = true }
}

// Size limits a batch, which is full once it reaches any positive limit. The
// last event may take it over Rows or Bytes. If no limit is set,
// DefaultBatchEvents applies.
type Size struct {
	Events int   // events, begins and ends included
	Rows   int   // row changes
	Bytes  int64 // bytes in memory (Event.Size), or as reported by a [Weigher]
}

// Wait specifies how long a get blocks.
type Wait struct {
	mode waitMode
	d    time.Duration
}

type waitMode uint8

const (
	waitNone waitMode = iota
	waitAny
	waitFull
	waitAtMost
)

// Wait modes.
var (
	// NoWait returns the available events immediately.
	NoWait = Wait{mode: waitNone}
	// WaitAny blocks until at least one event is available.
	WaitAny = Wait{mode: waitAny}
	// WaitFull waits until the batch is full, or the ring is full and nothing more can come.
	WaitFull = Wait{mode: waitFull}
)

// WaitAtMost waits up to d for a full batch, then returns the available events.
func WaitAtMost(d time.Duration) Wait { return Wait{mode: waitAtMost, d: d} }

// NoBatch is the ID of an empty batch, which needs no acknowledgement.
const NoBatch int64 = -1

// Batch is the result of one get. It may end inside a transaction. Events are
// shared with other subscriptions and must not be modified.
type Batch struct {
	ID     int64 // increases per subscription, also across restarts; NoBatch if empty
	Events []*event.Event
}

// Sentinel errors of subscriber calls. Returned errors wrap them with details.
var (
	ErrUnknownDestination = errors.New("no such pipeline")
	ErrNotSubscribed      = errors.New("not subscribed")
	ErrUnknownBatch       = errors.New("unknown batch id")
	ErrBatchOrder         = errors.New("batch acknowledged out of order")
	ErrOutstanding        = errors.New("an earlier batch is not acknowledged")
	ErrStopped            = errors.New("server stopped")
	ErrBatchIDs           = errors.New("the reserved batch IDs are exhausted")

	// ErrFenced is [meta.ErrFenced]: another process owns the destination now.
	ErrFenced = meta.ErrFenced
)

// BatchError is returned by Ack and RollbackTo for an invalid batch ID. It
// wraps ErrUnknownBatch or ErrBatchOrder.
type BatchError struct {
	Identity Identity
	Op       string // "ack" or "rollback"
	ID       int64  // the id given
	Oldest   int64  // the oldest outstanding id; NoBatch when there is none
	Err      error
}

func (e *BatchError) Error() string {
	if e.Oldest == NoBatch {
		return fmt.Sprintf("%s: %s of batch %d: %v: no batch is outstanding", e.Identity, e.Op, e.ID, e.Err)
	}
	return fmt.Sprintf("%s: %s of batch %d: %v: the oldest outstanding batch is %d", e.Identity, e.Op, e.ID, e.Err, e.Oldest)
}

// Unwrap returns ErrUnknownBatch or ErrBatchOrder.
func (e *BatchError) Unwrap() error { return e.Err }

// DestinationError reports that a destination's reader or a subscription's
// catch-up reader has stopped. No data is lost: [Server.Restart] resumes from
// the same position.
type DestinationError struct {
	Destination string
	Client      string // the subscription whose catch-up reader failed; "" for the destination's reader
	Err         error
}

func (e *DestinationError) Error() string {
	// A source's errors name the destination too.
	cause := strings.TrimPrefix(e.Err.Error(), "pipeline "+e.Destination+": ")
	cause = strings.Replace(cause, "(pipeline "+e.Destination+", ", "(", 1)
	if e.Client != "" {
		return fmt.Sprintf("pipeline %s: catch-up reader of client %s stopped: %s", e.Destination, e.Client, cause)
	}
	return fmt.Sprintf("pipeline %s: reading stopped: %s", e.Destination, cause)
}

// Unwrap returns the reader's error.
func (e *DestinationError) Unwrap() error { return e.Err }

// SaveError reports that a cursor moved in memory but is not saved yet. The
// server retries in the background.
type SaveError struct {
	Identity Identity
	Err      error
}

func (e *SaveError) Error() string {
	return fmt.Sprintf("%s: acknowledged, but the position is not saved: %v", e.Identity, e.Err)
}

// Unwrap returns why saving failed.
func (e *SaveError) Unwrap() error { return e.Err }

// SubscriptionInfo describes a subscription, connected or not.
type SubscriptionInfo struct {
	Identity  Identity
	Filter    string
	Connected bool
}

// State is the state of a destination's reader.
type State uint8

// The states of a destination.
const (
	Idle    State = iota // not started, or no subscription is connected yet
	Reading              // its reader runs
	Failed               // its reader has stopped with an error
)

// String returns the state's name in lower case.
func (s State) String() string {
	switch s {
	case Reading:
		return "reading"
	case Failed:
		return "failed"
	}
	return "idle"
}

// DestinationStatus describes a destination for health checks and metrics.
type DestinationStatus struct {
	Name          string
	State         State
	Err           error // why State is Failed
	RingEvents    int   // events in the main ring
	RingBytes     int64 // their bytes
	MaxEvents     int   // bounds of the ring
	MaxBytes      int64
	FullSince     time.Time      // when a full ring began to block the reader; zero if not blocked
	Put           int64          // ordinal of the last counted event read
	Ack           int64          // lowest ordinal that all connected subscriptions have acknowledged
	Position      event.Position // last transaction end read
	Events        int64          // events read into the main ring since start
	Rows          int64          // row changes read into the main ring since start
	Bytes         int64          // bytes read into the main ring since start
	Subscriptions []SubscriptionStatus
	Unsaved       []Identity // disconnected subscriptions whose cursors have yet to be saved

	// Left has, by client, the backlog of each subscription when it last disconnected.
	Left map[string]Backlog
}

// SubscriptionStatus describes a connected subscription for health checks and
// metrics.
type SubscriptionStatus struct {
	Identity      Identity
	Filter        string
	Feed          Feed
	Err           error        // why its own reader has stopped
	Cursor        event.Cursor // acknowledged
	Lag           int64        // ordinals that the destination has read and this subscription has not acknowledged
	Batches       int          // outstanding
	OldestUnacked time.Time    // when the oldest outstanding batch was delivered; zero if none
	OldestEvent   time.Time    // commit time of the oldest event that is not acknowledged; zero when none is known
	RingEvents    int          // events in its private ring
	RingBytes     int64
	Saved         int64     // ordinal of the saved cursor
	SavedAt       time.Time // when it was written
	SaveErr       error     // why the cursor cannot be saved now; it is retried
	Rows          int64     // row changes acknowledged since it connected, filtered-out ones included
	Detached      int64     // times it left the main ring since it connected
}

// Feed identifies where a connected subscription gets its events.
type Feed uint8

// The feeds.
const (
	FeedRing    Feed = iota // the main ring
	FeedAhead               // the main ring, which has not reached the cursor yet
	FeedOwn                 // a private ring with the events pending when it left the main ring; no reader runs
	FeedCatchUp             // a private ring filled by a catch-up reader
	FeedQueued              // a private ring waiting for a free catch-up reader
)

// String returns the feed's name in lower case.
func (f Feed) String() string {
	switch f {
	case FeedAhead:
		return "ahead"
	case FeedOwn:
		return "own"
	case FeedCatchUp:
		return "catch-up"
	case FeedQueued:
		return "queued"
	}
	return "ring"
}
