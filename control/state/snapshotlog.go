package state

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// SnapshotStore saves the snapshot log of one destination.
type SnapshotStore struct {
	Store Store
	Name  string // of the destination
}

// NewSnapshotLog returns the snapshot log of a destination, not loaded yet.
func NewSnapshotLog(s Store, destination string) *snapshot.Log {
	return snapshot.NewLog(&SnapshotStore{Store: s, Name: destination})
}

// Destination implements snapshot.Store.
func (k *SnapshotStore) Destination() string { return k.Name }

// Load implements snapshot.Store.
func (k *SnapshotStore) Load(ctx context.Context, name string) ([]byte, error) {
	data, err := k.Store.LoadDocument(ctx, k.Name, name)
	switch {
	case errors.Is(err, meta.ErrNotFound):
		return nil, nil
	case errors.Is(err, meta.ErrDamaged):
		return nil, snapshot.Damaged(k.Name, name, err)
	}
	return data, err
}

// Save implements snapshot.Store.
func (k *SnapshotStore) Save(ctx context.Context, name string, data []byte) error {
	err := k.Store.SaveDocument(ctx, k.Name, name, data)
	if errors.Is(err, meta.ErrTooLarge) {
		err = &connector.StopError{Destination: k.Name, Code: errcode.StateTooLarge, Problem: "the snapshot state cannot be saved",
			Fix: "request snapshots of fewer tables at a time, or use meta.file or meta.mysql", Err: err}
	}
	return err
}

// SaveBinary implements snapshot.Store.
func (k *SnapshotStore) SaveBinary(ctx context.Context, name string, data []byte) error {
	if store, ok := k.Store.(meta.BinaryDocuments); ok {
		return store.SaveBinaryDocument(ctx, k.Name, name, data)
	}
	text, err := json.Marshal(data)
	if err != nil {
		return err
	}
	return k.Save(ctx, name, text)
}

// Discard implements snapshot.Store.
func (k *SnapshotStore) Discard(ctx context.Context, name string) error {
	if store, ok := k.Store.(meta.Discarder); ok {
		return store.DiscardDocument(k.Name, name)
	}
	return k.Save(ctx, name, nil)
}

// Local implements snapshot.Store.
func (k *SnapshotStore) Local() bool {
	_, binary := k.Store.(meta.BinaryDocuments)
	_, remote := k.Store.(meta.Remote)
	return binary && !remote
}

// Cursors implements snapshot.Store. Between two numberings no cursor is attached,
// and the members of the last one decide which chunks are read again.
func (k *SnapshotStore) Cursors(ctx context.Context) (map[string]int64, error) {
	cursors, err := ListCursors(ctx, k.Store, k.Name)
	if attached := cursors.ordinals(func(c *Cursor) bool { return c.Attached }); len(attached) > 0 {
		return attached, err
	}
	newest := cursors.Numbering()
	return cursors.ordinals(func(c *Cursor) bool { return c.HasPosition() && c.Record.Numbering.ID == newest }), err
}

// Detached implements snapshot.Store. A corrupt cursor has missed every
// chunk.
func (k *SnapshotStore) Detached(ctx context.Context) (map[string]int64, error) {
	cursors, err := ListCursors(ctx, k.Store, k.Name)
	return cursors.ordinals(func(c *Cursor) bool { return !c.Attached && (c.HasPosition() || c.Err != nil) }), err
}
