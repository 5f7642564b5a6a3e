package state

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"

	"github.com/binlogmq/binlogmq/meta"
)

const replicaDocument = "replica"

// replica holds the random value that distinguishes the replica identities of two deployments
// on one host. An export omits it, so that a copy of the state gets its own.
type replica struct {
	Seed string `json:"seed"`
}

// ensureReplicaSeed returns the seed of a destination's replica identities. New state gets one,
// so call it before the first cursor is saved. State that has cursors but no seed keeps its
// identities, or the source would not drop the connection of a process that has crashed.
func ensureReplicaSeed(ctx context.Context, store meta.Documents, destination string, cursors Cursors) (string, error) {
	var saved replica
	switch err := loadJSON(ctx, store, destination, replicaDocument, &saved); {
	case errors.Is(err, meta.ErrDamaged): // no message depends on it, so any value will do
	case err != nil, saved.Seed != "", len(cursors) > 0:
		return saved.Seed, err
	}
	saved.Seed = rand.Text()
	data, _ := json.Marshal(saved) // plain data
	return saved.Seed, store.SaveDocument(ctx, destination, replicaDocument, data)
}
