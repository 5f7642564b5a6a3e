package state

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// DriftDocument holds a destination's [drift.Ledger]. It exists only while that is not empty.
const DriftDocument = "drift"

// How long a change that can wait does so: for each table of the document, and at most.
const (
	lazySaveDelay    = 10 * time.Millisecond
	maxLazySaveDelay = 15 * time.Second
)

// DriftLog timestamps, locks and saves a [drift.Ledger]. It is safe for concurrent use. Changes
// are durable after Save.
type DriftLog struct {
	store       meta.Documents
	destination string
	unsaved     atomic.Bool // cleared only after a successful write

	saving  sync.Mutex // guards the next field
	refused int        // the size of the last document that was too large for the store, or 0

	tablesVersion atomic.Int64
	statements    atomic.Int64

	mu      sync.Mutex
	ledger  drift.Ledger
	clock   drift.Clock
	started time.Time // when the clock was first read
	changes int64
	noted   time.Time // of the oldest change that can wait
}

// LoadDrift reads a destination's drift. It discards a corrupt document, because
// drift reports must not stop a pipeline, and returns meta.ErrDamaged with the log.
func LoadDrift(ctx context.Context, store meta.Documents, destination string) (*DriftLog, error) {
	l := &DriftLog{store: store, destination: destination}
	var document drift.Document
	if err := loadJSON(ctx, store, destination, DriftDocument, &document); err != nil {
		return l, err
	}
	l.clock.Resume(document.Newest())
	ledger, err := drift.Decode(&document, l.timestamp())
	if err != nil {
		return l, fmt.Errorf("document %s of pipeline %s: %w", DriftDocument, destination, errors.Join(meta.ErrDamaged, err))
	}
	l.ledger = *ledger
	return l, nil
}

// VoidProofs saves a break for all sinks of a stopped destination.
func VoidProofs(ctx context.Context, store meta.Documents, destination, reason string) error {
	l, err := LoadDrift(ctx, store, destination)
	if err != nil && !errors.Is(err, meta.ErrDamaged) { // a corrupt document proves nothing
		return err
	}
	l.Apply(drift.Broken{Reason: reason})
	return l.Save(ctx)
}

// Import replaces the saved document with an exported one, to which it adds the log's records of
// outboxes. The log must not be saved afterwards.
func (l *DriftLog) Import(ctx context.Context, exported []byte) error {
	kept := l.OutboxRecords("")
	if len(kept) == 0 {
		return l.store.SaveDocument(ctx, l.destination, DriftDocument, exported)
	}
	var document drift.Document
	if err := json.Unmarshal(exported, &document); err != nil {
		return errcode.CLIImportInvalid.Errorf("the drift records of pipeline %s are invalid: %w", l.destination, err)
	}
	document.Outboxes = append(document.Outboxes, kept...)
	return saveJSON(ctx, l.store, l.destination, DriftDocument, document)
}

func (l *DriftLog) timestamp() time.Time {
	now := time.Now()
	if l.started.IsZero() {
		l.started = now
	}
	return l.clock.Timestamp(now, now.Sub(l.started))
}

// read calls f with the lock held.
func read[T any](l *DriftLog, f func() T) T {
	l.mu.Lock()
	defer l.mu.Unlock()
	return f()
}

// Now returns a timestamp that follows all earlier inputs, and precedes all later ones.
func (l *DriftLog) Now() time.Time { return read(l, l.timestamp) }

// Apply is [drift.Apply].
func (l *DriftLog) Apply(input drift.Input) drift.Effect {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.apply(input)
}

func (l *DriftLog) apply(input drift.Input) drift.Effect {
	effect := drift.Apply(&l.ledger, input, l.timestamp())
	switch {
	case effect.Save == drift.SaveNow:
		l.markUnsaved()
	case effect.Save == drift.SaveLater && l.noted.IsZero():
		l.noted = time.Now()
	}
	if effect.Relist {
		l.tablesVersion.Add(1)
	}
	return effect
}

func (l *DriftLog) markUnsaved() {
	l.changes++
	l.unsaved.Store(true)
}

// Save writes the log if it has a change that cannot wait.
func (l *DriftLog) Save(ctx context.Context) error {
	if !l.unsaved.Load() {
		return nil
	}
	l.saving.Lock()
	defer l.saving.Unlock()
	if !l.unsaved.Load() {
		return nil
	}
	for {
		size, err := l.write(ctx)
		canShrink := l.refused == 0 || size < l.refused
		if !errors.Is(err, meta.ErrTooLarge) || !canShrink {
			return err
		}
		l.refused = size
	}
}

// write saves as much of the ledger as the store is likely to take, and returns that size.
func (l *DriftLog) write(ctx context.Context) (size int, err error) {
	room := cmp.Or(l.refused*3/4, drift.MaxDocumentBytes)
	l.mu.Lock()
	changes := l.changes
	data, err := drift.Encode(&l.ledger, l.timestamp(), room)
	l.noted = time.Time{}
	l.mu.Unlock()
	if err == nil {
		err = l.store.SaveDocument(ctx, l.destination, DriftDocument, data)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil && changes == l.changes {
		l.unsaved.Store(false)
	}
	return len(data), err
}

// Flush is like Save, and includes the changes that have waited long enough.
func (l *DriftLog) Flush(ctx context.Context) error { return l.saveAfter(ctx, lazySaveDelay) }

// SaveAll is like Save, but no change waits.
func (l *DriftLog) SaveAll(ctx context.Context) error { return l.saveAfter(ctx, 0) }

func (l *DriftLog) saveAfter(ctx context.Context, perTable time.Duration) error {
	l.mu.Lock()
	delay := min(time.Duration(l.ledger.Entries())*perTable, maxLazySaveDelay)
	if !l.noted.IsZero() && time.Since(l.noted) >= delay {
		l.markUnsaved()
	}
	l.mu.Unlock()
	return l.Save(ctx)
}

// TablesVersion changes whenever the source's list of tables may have.
func (l *DriftLog) TablesVersion() int64 { return l.tablesVersion.Load() }

// Statements counts the DDL statements that the stream has read.
func (l *DriftLog) Statements() int64 { return l.statements.Load() }

// Records is [drift.Ledger.Records].
func (l *DriftLog) Records(sink string) []drift.Record {
	return read(l, func() []drift.Record { return l.ledger.Records(sink) })
}

// OutboxRecords is [drift.Ledger.OutboxRecords].
func (l *DriftLog) OutboxRecords(sink string) []drift.Record {
	return read(l, func() []drift.Record { return l.ledger.OutboxRecords(sink) })
}

// Sink is [drift.Ledger.Sink].
func (l *DriftLog) Sink(name string) drift.Sink {
	return read(l, func() drift.Sink { return l.ledger.Sink(name) })
}

// Of is [drift.Ledger.Of].
func (l *DriftLog) Of(table drift.SinkTable, topic string) *drift.Table {
	return read(l, func() *drift.Table { return l.ledger.Of(table, topic) })
}

// FindRecords is [drift.Ledger.FindRecords]. selected runs with the log locked.
func (l *DriftLog) FindRecords(sink string, selected func(*drift.Record) bool) []drift.Record {
	return read(l, func() []drift.Record { return l.ledger.FindRecords(sink, selected) })
}

// AwaitingRows is [drift.Ledger.AwaitingRows].
func (l *DriftLog) AwaitingRows(sink string) []drift.SinkTable {
	return read(l, func() []drift.SinkTable { return l.ledger.AwaitingRows(sink) })
}

// NextScan is [drift.Ledger.NextScan]. eligible runs with the log locked.
func (l *DriftLog) NextScan(sink string, s drift.Settings, eligible func(*drift.Table) bool) *drift.Table {
	return read(l, func() *drift.Table { return l.ledger.NextScan(sink, s, l.timestamp(), eligible) })
}

// Tables is [drift.Ledger.Tables].
func (l *DriftLog) Tables(sink string) []*drift.Table {
	return read(l, func() []*drift.Table { return l.ledger.Tables(sink) })
}

// Routes is drift.Ledger.Routes.
func (l *DriftLog) Routes(sink string, hasCompared bool) ([]drift.ListedTable, time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ledger.Routes(sink, hasCompared)
}

// SweepOrder is [drift.Ledger.SweepOrder].
func (l *DriftLog) SweepOrder(sink string) []drift.ListedTable {
	return read(l, func() []drift.ListedTable { return l.ledger.SweepOrder(sink) })
}

// CannotList is [drift.Ledger.CannotList].
func (l *DriftLog) CannotList(sink string) bool {
	return read(l, func() bool { return l.ledger.CannotList(sink) })
}

// NeedsRowImage is [drift.Ledger.NeedsRowImage].
func (l *DriftLog) NeedsRowImage(sink string) bool {
	return read(l, func() bool { return l.ledger.NeedsRowImage(sink) })
}

// MayLackGenerated is [drift.Ledger.MayLackGenerated].
func (l *DriftLog) MayLackGenerated(sink string) []drift.SinkTable {
	return read(l, func() []drift.SinkTable { return l.ledger.MayLackGenerated(sink) })
}

// Promised is [drift.Ledger.Promised].
func (l *DriftLog) Promised(sink string, s drift.Settings, after, upTo time.Time) []drift.Record {
	return read(l, func() []drift.Record { return l.ledger.Promised(sink, s, after, upTo) })
}

// HasWorkBefore is [drift.Ledger.HasWorkBefore].
func (l *DriftLog) HasWorkBefore(sink string, s drift.Settings, cutoff time.Time) bool {
	return read(l, func() bool { return l.ledger.HasWorkBefore(sink, s, cutoff) })
}

// Unrepaired is [drift.Ledger.Unrepaired].
func (l *DriftLog) Unrepaired(sink string, s drift.Settings) []*drift.Table {
	return read(l, func() []*drift.Table { return l.ledger.Unrepaired(sink, s) })
}

// Compared is [drift.Ledger.Compared].
func (l *DriftLog) Compared(sink string) []drift.Entry {
	return read(l, func() []drift.Entry { return l.ledger.Compared(sink) })
}

// HasUnpublished is [drift.Ledger.HasUnpublished].
func (l *DriftLog) HasUnpublished(sink, topic string) bool {
	return read(l, func() bool { return l.ledger.HasUnpublished(sink, topic) })
}
