package zookeeper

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
	return &layered.Store{Open: open, Lease: s.heldLease, Threshold: layered.DefaultThreshold}
}

func (s *Store) heldLease(destination string) meta.Lease {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.leases[destination]; l != nil {
		return l
	}
	return nil
}

// Load implements meta.Store. It waits while ZooKeeper is unreachable.
// Processes other than the owner may see a slightly stale record. With
// Options.Canal, a client whose only cursor was left by Canal gets an error
// instead of ErrNotFound.
func (s *Store) Load(ctx context.Context, id meta.Identity) (*meta.Record, error) {
	return s.values.Load(ctx, id)
}

// Save implements meta.Store. It is refused with meta.ErrFenced unless this process holds the destination's lease.
func (s *Store) Save(ctx context.Context, id meta.Identity, r *meta.Record) error {
	return s.values.Save(ctx, id, r)
}

// Delete implements meta.Store, on the conditions of Save.
func (s *Store) Delete(ctx context.Context, id meta.Identity) error {
	return s.values.Delete(ctx, id)
}

// LoadDocument implements meta.Documents. It waits while ZooKeeper is unreachable.
func (s *Store) LoadDocument(ctx context.Context, destination, name string) ([]byte, error) {
	return s.values.LoadDocument(ctx, destination, name)
}

// SaveDocument implements meta.Documents. It is refused with meta.ErrFenced unless this process holds the destination's lease.
func (s *Store) SaveDocument(ctx context.Context, destination, name string, data []byte) error {
	return s.values.SaveDocument(ctx, destination, name, data)
}
