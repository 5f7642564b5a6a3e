package layered

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/internal/manifest"
	"github.com/binlogmq/binlogmq/meta/internal/patch"
)

const (
	// maxValue is the largest value that is layered. It still fits a record in base64, so
	// it can be exported. The underlying store decides about larger ones.
	maxValue = meta.MaxRecord/4*3 - 1<<20

	// maxCursorGrowth limits the additions that stay in a cursor's head, because a cursor
	// is saved far more often than its state grows.
	maxCursorGrowth = 256
)

// writer saves one value under one lease.
type writer struct {
	lease     meta.Lease // may be nil
	threshold int
	broken    atomic.Bool // a reader has missed a part, so the next save must not rely on any

	mu       sync.Mutex
	layers   layers
	known    bool               // layers were loaded or written
	settled  bool               // the head exists and names layers, and no other write of it is in flight
	searched bool               // parts includes those of earlier leases
	parts    []string           // that may exist
	spent    [baseLevel + 1]int // bytes written to each level since a deeper one was written
}

func (w *writer) save(ctx context.Context, at *location, value []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.broken.Swap(false) {
		w.layers, w.known, w.settled = nil, true, false
	}
	var err error
	switch {
	case len(value) <= w.threshold || len(value) > maxValue:
		err = w.saveWhole(ctx, at, value)
	case w.settled:
		err = w.saveLayered(ctx, at, value)
	default:
		err = w.settle(ctx, at, value)
	}
	if w.settled {
		w.search(ctx, at)
		w.deleteUnused(ctx, at)
	}
	return err
}

// commit writes a head that names the given layers.
func (w *writer) commit(ctx context.Context, at *location, named layers, head []byte) error {
	err := at.saveHead(ctx, head)
	if w.settled = err == nil; w.settled {
		w.layers, w.known = named, true
	}
	return err
}

func (w *writer) saveWhole(ctx context.Context, at *location, value []byte) error {
	if manifest.Is(value) { // a reader would misinterpret it
		value = manifest.Encode(nil, new(patch.Source).Diff(value))
	}
	return w.commit(ctx, at, nil, value)
}

// settle saves a value without knowing which parts the stored head names.
func (w *writer) settle(ctx context.Context, at *location, value []byte) (err error) {
	if !w.known {
		w.adopt(ctx, *at)
	}
	changes := w.layers.top().Diff(value)
	if len(changes) > len(value)/2 {
		err = w.saveWhole(ctx, at, value)
	} else if err = w.commit(ctx, at, w.layers, w.layers.head(changes)); errors.Is(err, meta.ErrTooLarge) {
		err = w.saveWhole(ctx, at, value) // it compresses better
	}
	if err == nil && !w.fits(headLevel, at, value, changes) {
		killpoint.Hit("layered.settled")
		_ = w.saveLayered(ctx, at, value) // the value is durable either way
	}
	return err
}

// adopt continues the stored layers, if they can be read. at is a copy, because reading
// replaces its record.
func (w *writer) adopt(ctx context.Context, at location) {
	ctx, cancel := w.whileOwner(ctx)
	defer cancel()
	_, parts, err := read(ctx, &at)
	if w.known = err == nil; !w.known {
		return
	}
	for _, part := range parts {
		l := &layer{Part: part.Part, level: part.level}
		l.value.Set(part.value)
		w.layers = append(w.layers, l)
	}
}

// fits reports whether changes may be written to a level.
func (w *writer) fits(level int, at *location, value, changes []byte) bool {
	if level == headLevel && at.isCursor && len(value) > w.layers.top().Len()+maxCursorGrowth {
		return false
	}
	budget := min(w.threshold<<(3*level), 4*len(value))
	return level == baseLevel || len(changes) <= len(value)/2 && w.spent[level]+len(changes) <= budget
}

// chooseLevel returns the cheapest level that has room for the value, and its patch.
func (w *writer) chooseLevel(at *location, value []byte) (level int, changes []byte) {
	kept := w.layers
	changes = kept.top().Diff(value)
	for !w.fits(level, at, value, changes) {
		level++
		if fewer := kept.below(level); len(fewer) < len(kept) {
			kept, changes = fewer, fewer.top().Diff(value)
		}
	}
	return level, changes
}

func (w *writer) saveLayered(ctx context.Context, at *location, value []byte) error {
	level, changes := w.chooseLevel(at, value)
	clear(w.spent[:level])
	w.spent[level] += len(changes)
	if level == headLevel {
		return w.commit(ctx, at, w.layers, w.layers.head(changes))
	}

	name := slices.DeleteFunc(at.partNames(level), w.layers.uses)[0]
	w.notePart(name)
	part, err := at.savePart(ctx, name, changes)
	if err != nil {
		return w.saveWhole(ctx, at, value)
	}
	killpoint.Hit("layered.part")
	added := &layer{Part: part, level: level}
	kept := w.layers.below(level)
	replaced, named := w.layers[len(kept):], append(kept, added)
	if err := w.commit(ctx, at, named, named.head(patch.Unchanged(len(value)))); err != nil {
		return err
	}
	killpoint.Hit("layered.committed")
	added.value = *replaced.top() // reuses its memory
	added.value.Set(value)
	return nil
}

// delete removes the head last if it can, because nobody would look for the parts
// after a crash.
func (w *writer) delete(ctx context.Context, at *location) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.search(ctx, at); len(w.parts) > 0 {
		reading, cancel := w.whileOwner(ctx)
		defer cancel()
		if value, _, err := read(reading, at); err == nil && w.saveWhole(ctx, at, value) == nil {
			w.deleteUnused(ctx, at)
		}
	}
	w.settled = false
	if err := at.deleteHead(ctx); err != nil {
		return err
	}
	w.layers = nil
	w.deleteUnused(ctx, at)
	return nil
}

func (w *writer) notePart(name string) {
	w.parts = lists.AppendNew(w.parts, name)
}

// search finds the parts that earlier leases have left. After a failure, the next call retries.
func (w *writer) search(ctx context.Context, at *location) {
	if w.searched {
		return
	}
	ctx, cancel := w.whileOwner(ctx)
	defer cancel()
	for level := baseLevel; level > headLevel; level-- {
		for _, name := range at.partNames(level) {
			switch _, err := at.records.LoadDocument(ctx, at.destination, name); {
			case err == nil || errors.Is(err, meta.ErrDamaged):
				w.notePart(name)
			case !errors.Is(err, meta.ErrNotFound):
				return
			}
		}
	}
	w.searched = true
}

// deleteUnused deletes the parts that the head does not name. After a failure, the next call retries.
func (w *writer) deleteUnused(ctx context.Context, at *location) {
	w.parts = slices.DeleteFunc(w.parts, func(name string) bool {
		return !w.layers.uses(name) && at.records.SaveDocument(ctx, at.destination, name, nil) == nil
	})
}

// whileOwner bounds reads, which otherwise wait for an unreachable store after the lease has ended.
func (w *writer) whileOwner(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	if w.lease != nil {
		go func() {
			select {
			case <-w.lease.Lost():
				cancel()
			case <-ctx.Done():
			}
		}()
	}
	return ctx, cancel
}
