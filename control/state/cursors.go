package state

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/meta"
)

// Cursor is one saved record.
type Cursor struct {
	ID     meta.Identity
	Record *meta.Record // nil if it is corrupt, or not saved yet
	Err    error        // why it cannot be used
	// Attached reports that its ordinal belongs to the destination's newest
	// numbering. Only such a cursor holds snapshot chunks and may subscribe.
	Attached bool
}

// Sink returns the name of the cursor's sink, or false for a client.
func (c *Cursor) Sink() (string, bool) { return strings.CutPrefix(c.ID.Client, SinkPrefix) }

// Name returns the sink's name or the client's ID.
func (c *Cursor) Name() string { return strings.TrimPrefix(c.ID.Client, SinkPrefix) }

// HasPosition is false for a corrupt cursor, and for one that was forgotten while
// its sink was configured.
func (c *Cursor) HasPosition() bool { return c.Record != nil && !IsEmpty(c.Record.Cursor.Position) }

// Forgotten reports whether only a sink's state is left, without a position.
func (c *Cursor) Forgotten() bool {
	return c.Record != nil && c.Record.Numbering.Detached && !c.HasPosition()
}

// Ordinal returns 0 without a record.
func (c *Cursor) Ordinal() int64 {
	if c.Record == nil {
		return 0
	}
	return c.Record.Cursor.Ordinal
}

// IsEmpty reports whether p names no position.
func IsEmpty(p event.Position) bool { return p.File == "" && p.GTIDs.IsEmpty() }

// Cursors is a list sorted by destination and client.
type Cursors []Cursor

// ListCursors loads the cursors of a destination, or of all for "". A corrupt one
// is no error here: it concerns only its own subscription.
func ListCursors(ctx context.Context, store meta.Store, destination string) (Cursors, error) {
	ids, err := store.List(ctx, destination)
	if err != nil {
		return nil, err
	}
	var all Cursors
	for _, id := range ids {
		switch record, err := store.Load(ctx, id); {
		case err == nil || errors.Is(err, meta.ErrDamaged):
			all = append(all, Cursor{ID: id, Record: record, Err: err})
		case !errors.Is(err, meta.ErrNotFound):
			return nil, err
		}
	}
	all.markAttached()
	return all, nil
}

// ListCursors is [ListCursors] for this destination.
func (d *Destination) ListCursors(ctx context.Context) (Cursors, error) {
	return ListCursors(ctx, d.Store, d.Config.Name)
}

func (all Cursors) markAttached() {
	newest := map[string]int64{}
	for _, c := range all {
		if c.Record != nil {
			newest[c.ID.Destination] = max(newest[c.ID.Destination], c.Record.Numbering.ID)
		}
	}
	for i := range all {
		c := &all[i]
		c.Attached = c.Record != nil && !c.Record.Numbering.Detached && c.Record.Numbering.ID == newest[c.ID.Destination]
	}
}

// Numbering returns the ID of the newest numbering of one destination's cursors.
func (all Cursors) Numbering() (id int64) {
	for _, c := range all {
		if c.Record != nil {
			id = max(id, c.Record.Numbering.ID)
		}
	}
	return id
}

func (all Cursors) ordinals(include func(*Cursor) bool) map[string]int64 {
	ordinals := map[string]int64{}
	for i := range all {
		if c := &all[i]; include(c) {
			ordinals[c.ID.Client] = c.Ordinal()
		}
	}
	return ordinals
}

// Find returns the cursor of id, or nil.
func (all Cursors) Find(id meta.Identity) *Cursor {
	return lists.Find(all, func(c Cursor) bool { return c.ID == id })
}

// Err joins the errors of the corrupt cursors.
func (all Cursors) Err() error {
	var errs []error
	for _, c := range all {
		errs = append(errs, c.Err)
	}
	return errors.Join(errs...)
}

// Destinations returns the distinct destinations.
func (all Cursors) Destinations() (names []string) {
	for _, c := range all {
		names = append(names, c.ID.Destination)
	}
	return slices.Compact(names)
}

// Skips returns the transactions that any cursor lists. They apply to all, so a
// skip takes effect with its first save.
func (all Cursors) Skips() (skips []meta.Skip) {
	for _, c := range all {
		if c.Record == nil {
			continue
		}
		for _, skip := range c.Record.Skips {
			if !slices.ContainsFunc(skips, func(s meta.Skip) bool { return s.Transaction() == skip.Transaction() }) {
				skips = append(skips, skip)
			}
		}
	}
	return skips
}
