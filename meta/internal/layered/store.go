package layered

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/meta"
)

// DefaultThreshold is the size up to which a value is saved whole.
const DefaultThreshold = 16 << 10

// Values loads and saves cursors and documents. A state store embeds a *Store
// as this interface, which hides its settings.
type Values interface {
	Load(ctx context.Context, id meta.Identity) (*meta.Record, error)
	Save(ctx context.Context, id meta.Identity, r *meta.Record) error
	Delete(ctx context.Context, id meta.Identity) error
	meta.Documents
}

// Records is a store that writes each cursor and document as it is given.
type Records interface {
	Values
	meta.BinaryDocuments
}

// Store has the methods of meta.Store and meta.Documents that load and save values.
// It is safe for concurrent use.
type Store struct {
	// Open returns the records for one call. None of their reads may see an older
	// state than the read before.
	Open func() Records
	// Lease returns the lease under which a destination is written, or nil if none is
	// held. The field is nil if no other process can write.
	Lease     func(destination string) meta.Lease
	Threshold int

	mu      sync.Mutex
	writers map[key]*writer
}

const snapshotLog = "snapshot"

// canGrow selects the documents that are layered. The others are small, or are
// written once, so they should not pay for the search for parts.
func canGrow(document string) bool {
	switch document {
	case meta.SchemaHistory, "drift", "cascades", snapshotLog:
		return true
	}
	return strings.HasPrefix(document, "rewind-")
}

func (s *Store) cursor(id meta.Identity, r *meta.Record) *location {
	return &location{key: key{id.Destination, id.Client, true}, records: s.Open(), record: r}
}

func (s *Store) document(destination, name string) *location {
	return &location{key: key{destination, name, false}, records: s.Open()}
}

// Load implements meta.Store.
func (s *Store) Load(ctx context.Context, id meta.Identity) (*meta.Record, error) {
	at := s.cursor(id, nil)
	state, err := s.load(ctx, at)
	if err != nil {
		return nil, err
	}
	at.record.Cursor.State = state
	return at.record, nil
}

// Save implements meta.Store.
func (s *Store) Save(ctx context.Context, id meta.Identity, r *meta.Record) error {
	at := s.cursor(id, r)
	return s.writer(at.key).save(ctx, at, r.Cursor.State)
}

// Delete implements meta.Store.
func (s *Store) Delete(ctx context.Context, id meta.Identity) error {
	at := s.cursor(id, nil)
	err := s.writer(at.key).delete(ctx, at)
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.writers, at.key)
	}
	return err
}

// LoadDocument implements meta.Documents.
func (s *Store) LoadDocument(ctx context.Context, destination, name string) ([]byte, error) {
	at := s.document(destination, name)
	if canGrow(name) {
		return s.load(ctx, at)
	}
	data, err := at.loadHead(ctx)
	reportProgress(ctx, err)
	return data, err
}

// SaveDocument implements meta.Documents.
func (s *Store) SaveDocument(ctx context.Context, destination, name string, data []byte) error {
	switch at := s.document(destination, name); {
	case !canGrow(name):
		return at.saveHead(ctx, data)
	case data == nil:
		return s.writer(at.key).delete(ctx, at)
	default:
		return s.writer(at.key).save(ctx, at, data)
	}
}

func (s *Store) load(ctx context.Context, at *location) ([]byte, error) {
	value, _, err := read(ctx, at)
	reportProgress(ctx, err)
	if !errors.As(err, new(*brokenError)) {
		return value, err
	}
	s.writer(at.key).broken.Store(true)
	if !at.isCursor {
		return nil, errcode.StateCorrupt.Errorf("document %s of %s is %w: %v", at.name, at.destination, meta.ErrDamaged, err)
	}
	return nil, errcode.StateCorrupt.Errorf("the saved position of %s is %w: %v", at.identity(), meta.ErrDamaged, err).WithFix("restore the whole state from a backup")
}

// reportProgress restarts the caller's limits on silence if a load has its answer. Single records
// do not count, because read starts over for as long as a writer replaces parts.
func reportProgress(ctx context.Context, loadErr error) {
	if loadErr == nil || errors.Is(loadErr, meta.ErrNotFound) {
		silence.Progress(ctx)
	}
}

// writer returns a value's writer for the current lease. What an earlier one knows is
// outdated, because another process may have written since.
func (s *Store) writer(k key) *writer {
	var lease meta.Lease
	if s.Lease != nil {
		if lease = s.Lease(k.destination); lease == nil {
			// It does not wait for reads, since the records will refuse its write.
			return &writer{threshold: maxValue, searched: true}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.writers[k]; w != nil && w.lease == lease {
		return w
	}
	maps.DeleteFunc(s.writers, func(_ key, w *writer) bool { return w.lease != nil && w.lease.Err() != nil })
	if s.writers == nil {
		s.writers = map[key]*writer{}
	}
	s.writers[k] = &writer{lease: lease, threshold: s.Threshold}
	return s.writers[k]
}
