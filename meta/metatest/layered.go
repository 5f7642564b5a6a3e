package metatest

import (
	"context"
	"encoding/json"
	"sync"

	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/internal/layered"
)

// Layered makes a test's backend split the values above threshold bytes into parts, as
// the built-in stores do with large ones. The result has no optional interfaces.
func Layered(b meta.Backend, threshold int) meta.Backend {
	leases := &leaseRecorder{Backend: b}
	open := func() layered.Records { return textDocuments{b} }
	return struct {
		*layered.Store // its methods hide those of the backend
		*leaseRecorder
	}{&layered.Store{Open: open, Lease: leases.latest, Threshold: threshold}, leases}
}

// leaseRecorder remembers the latest lease of each destination.
type leaseRecorder struct {
	meta.Backend
	leases sync.Map
}

func (r *leaseRecorder) Acquire(ctx context.Context, destination string) (meta.Lease, error) {
	return r.record(ctx, destination, r.Backend.Acquire)
}

func (r *leaseRecorder) TryAcquire(ctx context.Context, destination string) (meta.Lease, error) {
	return r.record(ctx, destination, r.Backend.TryAcquire)
}

func (r *leaseRecorder) record(ctx context.Context, destination string, acquire func(context.Context, string) (meta.Lease, error)) (meta.Lease, error) {
	lease, err := acquire(ctx, destination)
	if err == nil {
		r.leases.Store(destination, lease)
	}
	return lease, err
}

func (r *leaseRecorder) latest(destination string) meta.Lease {
	stored, _ := r.leases.Load(destination)
	lease, _ := stored.(meta.Lease)
	return lease
}

// textDocuments saves binary documents as JSON.
type textDocuments struct{ meta.Backend }

func (d textDocuments) SaveBinaryDocument(ctx context.Context, destination, name string, data []byte) error {
	text, _ := json.Marshal(data) // bytes cannot fail
	return d.SaveDocument(ctx, destination, name, text)
}
