package state

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// HistoryStore saves the schema history of one destination.
type HistoryStore struct {
	Store Store
	Name  string // of the destination
}

// NewHistory returns the schema history of a destination, not loaded yet.
func NewHistory(s Store, destination string) *schema.History {
	h := schema.NewHistory(&HistoryStore{Store: s, Name: destination})
	if factory.CopiesDocuments(s) {
		h.ReuseSavedData()
	}
	return h
}

// Load implements schema.Store.
func (k *HistoryStore) Load(ctx context.Context) ([]byte, error) {
	data, err := k.Store.LoadDocument(ctx, k.Name, meta.SchemaHistory)
	switch {
	case errors.Is(err, meta.ErrNotFound):
		return nil, nil
	case errors.Is(err, meta.ErrDamaged):
		return nil, &connector.StopError{Destination: k.Name, Code: errcode.StateCorrupt, Problem: "the saved schema history cannot be used",
			Fix: "restore it from a backup", Err: err}
	}
	return data, err
}

// Save implements schema.Store.
func (k *HistoryStore) Save(ctx context.Context, data []byte) error {
	err := k.Store.SaveDocument(ctx, k.Name, meta.SchemaHistory, data)
	if errors.Is(err, meta.ErrTooLarge) {
		err = &connector.StopError{Destination: k.Name, Code: errcode.StateTooLarge, Problem: "the schema history cannot be saved",
			Fix: "capture fewer databases, set binlog_row_metadata=FULL on the source, or use meta.file or meta.mysql",
			Err: fmt.Errorf("%w: %w", schema.ErrTooLarge, err)}
	}
	return err
}

// Cursors implements schema.Store. A corrupt cursor needs no definitions, because
// it cannot resume where it was.
func (k *HistoryStore) Cursors(ctx context.Context) (positions []event.Position, err error) {
	cursors, err := ListCursors(ctx, k.Store, k.Name)
	for _, c := range cursors {
		if c.HasPosition() {
			positions = append(positions, c.Record.Cursor.Position)
		}
	}
	return positions, err
}

// ForgetHistory deletes the schema history, because it describes another
// binlog. It keeps the lineage, on which column rules depend (I16). It also
// clears h, which may be nil. No reader may be running.
func ForgetHistory(ctx context.Context, s Store, destination string, h *schema.History) error {
	data, err := s.LoadDocument(ctx, destination, meta.SchemaHistory)
	if err != nil && !errors.Is(err, meta.ErrNotFound) && !errors.Is(err, meta.ErrDamaged) {
		return err
	}
	lineage := schema.WithoutDefinitions(data)
	if err := s.SaveDocument(ctx, destination, meta.SchemaHistory, lineage); err != nil || h == nil {
		return err
	}
	h.Forget(tablename.Name{})
	if lineage != nil {
		_, err := h.Adopt(lineage) // it may not have been loaded
		return err
	}
	return nil
}
