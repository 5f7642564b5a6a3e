package state

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// Rewind is the saved state of one sink's rewind. The sink's cursor stays in place,
// because the destination's numbering may not reach back far enough. A second cursor, with its
// own numbering and schema history, runs from the earlier position up to it.
//
// Rewind is the [Store] of that second cursor, and keeps everything in documents.
type Rewind struct {
	store Store
	id    meta.Identity
}

const rewindCursor = "cursor"

// NewRewind returns the rewind of a subscription, which need not be active.
func NewRewind(store Store, id meta.Identity) *Rewind { return &Rewind{store, id} }

// Active reports whether the rewind has begun and not ended.
func (r *Rewind) Active(ctx context.Context) (bool, error) {
	if !strings.HasPrefix(r.id.Client, SinkPrefix) {
		return false, nil
	}
	_, err := r.Load(ctx, r.id)
	if errors.Is(err, meta.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// RequireInactive fails if the rewind is active.
func (r *Rewind) RequireInactive(ctx context.Context) error {
	if active, err := r.Active(ctx); !active {
		return err
	}
	return RewindingError(r.id)
}

// RewindingError refuses to change a rewinding sink, whose state is with the rewind.
func RewindingError(id meta.Identity) error {
	return errcode.ControlRewindActive.Errorf("%w: %s is rewinding", admin.ErrConflict, id).
		WithFixf("let it finish, or run: binlogmq sink rewind --cancel --destination %s --sink %s", id.Destination, strings.TrimPrefix(id.Client, SinkPrefix))
}

// Begin saves the second cursor, in a new epoch. The sink must be disconnected.
func (r *Rewind) Begin(ctx context.Context, start event.Position) error {
	if err := r.RequireInactive(ctx); err != nil {
		return err
	}
	own, err := r.store.Load(ctx, r.id)
	if err != nil {
		return err
	}
	second := &meta.Record{Cursor: event.Cursor{Position: start, Ordinal: own.Cursor.Last(), State: own.Cursor.State}, SavedAt: time.Now()}
	if err := RestartCursor(&second.Cursor, 0, time.Now()); err != nil {
		return err
	}
	history, err := (&HistoryStore{Store: r.store, Name: r.id.Destination}).Load(ctx)
	if err == nil {
		err = r.SaveDocument(ctx, r.id.Destination, meta.SchemaHistory, history)
	}
	if err != nil {
		return err
	}
	return r.Save(ctx, r.id, second)
}

// End makes the sink continue at its own cursor, in a new epoch. The sink must be
// disconnected. It publishes nothing until End succeeds, so End can be repeated
// after a crash.
func (r *Rewind) End(ctx context.Context) error {
	second, err := r.Load(ctx, r.id)
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	record, err := r.store.Load(ctx, r.id)
	if err != nil {
		return err
	}
	// Later sequences must exceed those of the rewind, or the broker drops them.
	lead := max(0, second.Cursor.Last()-record.Cursor.Ordinal)
	record.Cursor.State = second.Cursor.State
	// I4: Changes acknowledged after the position must follow the repeated ones.
	if err := RestartCursor(&record.Cursor, lead, time.Now()); err != nil {
		return err
	}
	if err := r.store.Save(ctx, r.id, record); err != nil {
		return err
	}
	return r.Delete(ctx, r.id)
}

// RestartCursor makes a sink start a new epoch at the last transaction end of c,
// with sequences raised by lead.
func RestartCursor(c *event.Cursor, lead int64, now time.Time) error {
	saved, err := bridge.ParseState(c.State)
	if err != nil {
		return errcode.SinkStateUnreadable.Wrap(err)
	}
	if saved == nil {
		saved = bridge.NewState(now)
	}
	saved.Moved()
	saved.Offset += lead
	*c = event.Cursor{Position: c.Position, Ordinal: c.Ordinal, Omit: c.Omit}
	c.State, err = saved.Encode()
	return err
}

// Load implements meta.Store.
func (r *Rewind) Load(ctx context.Context, id meta.Identity) (*meta.Record, error) {
	data, err := r.LoadDocument(ctx, id.Destination, rewindCursor)
	if err != nil {
		return nil, err
	}
	_, record, err := meta.DecodeRecord(data)
	if err != nil {
		return nil, errcode.Errorf("the rewind of %s is %w: %w", id, meta.ErrDamaged, err).WithFix("restore the state from a backup")
	}
	return record, nil
}

// Save implements meta.Store.
func (r *Rewind) Save(ctx context.Context, id meta.Identity, record *meta.Record) error {
	data, err := meta.EncodeRecord(id, record)
	if err != nil {
		return err
	}
	return r.SaveDocument(ctx, id.Destination, rewindCursor, data)
}

// Delete implements meta.Store. It also deletes the rewind's schema history.
func (r *Rewind) Delete(ctx context.Context, id meta.Identity) error {
	if err := r.SaveDocument(ctx, id.Destination, meta.SchemaHistory, nil); err != nil {
		return err
	}
	return r.SaveDocument(ctx, id.Destination, rewindCursor, nil)
}

// List implements meta.Store.
func (r *Rewind) List(context.Context, string) ([]meta.Identity, error) {
	return []meta.Identity{r.id}, nil
}

// LoadDocument implements meta.Documents.
func (r *Rewind) LoadDocument(ctx context.Context, destination, name string) ([]byte, error) {
	return r.store.LoadDocument(ctx, destination, r.document(name))
}

// SaveDocument implements meta.Documents.
func (r *Rewind) SaveDocument(ctx context.Context, destination, name string, data []byte) error {
	return r.store.SaveDocument(ctx, destination, r.document(name), data)
}

func (r *Rewind) document(name string) string {
	return "rewind-" + name + "-" + strings.TrimPrefix(r.id.Client, SinkPrefix)
}
