package state

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// pausesDocument maps each paused sink to the start of its pause. It exists only
// while a sink is paused.
const pausesDocument = "pauses"

// Pauses holds the paused sinks of a destination. It is safe for concurrent use.
type Pauses struct {
	store       meta.Documents
	destination string
	saving      sync.Mutex
	since       atomic.Pointer[map[string]time.Time]
}

// LoadPauses reads the saved pauses.
func LoadPauses(ctx context.Context, store meta.Documents, destination string) (*Pauses, error) {
	p, since := &Pauses{store: store, destination: destination}, map[string]time.Time{}
	p.since.Store(&since)
	return p, loadJSON(ctx, store, destination, pausesDocument, &since)
}

// Since returns when a sink was paused, or the zero time.
func (p *Pauses) Since(sink string) time.Time {
	if p == nil {
		return time.Time{}
	}
	return (*p.since.Load())[sink]
}

// Sinks returns the paused sinks, sorted.
func (p *Pauses) Sinks() []string { return slices.Sorted(maps.Keys(*p.since.Load())) }

// Set durably pauses or resumes sinks.
func (p *Pauses) Set(ctx context.Context, paused bool, sinks ...string) (err error) {
	p.saving.Lock()
	defer p.saving.Unlock()
	next := map[string]time.Time{}
	maps.Copy(next, *p.since.Load())
	for _, sink := range sinks {
		if !paused {
			delete(next, sink)
		} else if next[sink].IsZero() {
			next[sink] = time.Now().UTC()
		}
	}
	var data []byte
	if len(next) > 0 {
		data, _ = json.Marshal(next) // current times always encode
	}
	if err = p.store.SaveDocument(ctx, p.destination, pausesDocument, data); err == nil {
		p.since.Store(&next)
	}
	return err
}

// ForgetSink deletes the pause and the rewind of a sink whose cursor is about to
// be deleted, so that a later sink of that name inherits neither.
func ForgetSink(ctx context.Context, store Store, pauses *Pauses, sink string) error {
	if err := pauses.Set(ctx, false, sink); err != nil {
		return err
	}
	id := SinkID(pauses.destination, sink)
	return NewRewind(store, id).Delete(ctx, id)
}

// loadJSON decodes a document into v. A missing document leaves v unchanged.
func loadJSON(ctx context.Context, store meta.Documents, destination, name string, v any) error {
	data, err := store.LoadDocument(ctx, destination, name)
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, v); err != nil {
		return errcode.Errorf("document %s of pipeline %s is %w: %w", name, destination, meta.ErrDamaged, err).WithFix("restore it from a backup")
	}
	return nil
}

func saveJSON(ctx context.Context, store meta.Documents, destination, name string, v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return store.SaveDocument(ctx, destination, name, data)
}
