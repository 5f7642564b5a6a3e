package file

import (
	"context"

	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/internal/layered"
)

// records implements layered.Records: it stores each cursor and document as it is given.
type records struct{ *Store }

// newValues returns the layer that splits large values into records.
func newValues(s *Store) *layered.Store {
	open := func() layered.Records { return records{s} }
	return &layered.Store{Open: open, Threshold: layered.DefaultThreshold}
}

// Load implements meta.Store.
func (s *Store) Load(ctx context.Context, id meta.Identity) (*meta.Record, error) {
	return s.values.Load(ctx, id)
}

// Save implements meta.Store.
func (s *Store) Save(ctx context.Context, id meta.Identity, r *meta.Record) error {
	return s.values.Save(ctx, id, r)
}

// Delete implements meta.Store.
func (s *Store) Delete(ctx context.Context, id meta.Identity) error {
	return s.values.Delete(ctx, id)
}

// LoadDocument implements meta.Documents.
func (s *Store) LoadDocument(ctx context.Context, destination, name string) ([]byte, error) {
	return s.values.LoadDocument(ctx, destination, name)
}

// SaveDocument implements meta.Documents.
func (s *Store) SaveDocument(ctx context.Context, destination, name string, data []byte) error {
	return s.values.SaveDocument(ctx, destination, name, data)
}
