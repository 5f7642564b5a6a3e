package state

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

const generationDocument = "generation"

// Revision is the stamp of the output settings that one node has for a destination.
type Revision struct {
	Digest   string    `json:"digest"`
	Secrets  string    `json:"secrets,omitempty"` // check value of the hash secrets; absent before 0.3
	Loaded   time.Time `json:"loaded"`
	Reloaded bool      `json:"reloaded,omitempty"` // loaded by a reload, not at startup
	Modified time.Time `json:"modified,omitzero"`  // of the configuration file
}

// Same reports whether the settings of both stamps publish the same messages.
func (r Revision) Same(other Revision) bool {
	return r.Digest == other.Digest && (r.Secrets == other.Secrets || r.Secrets == "" || other.Secrets == "")
}

// Generation is the stamp that a destination last ran with. It keeps a node
// with an older file from undoing a change when it takes over.
type Generation struct{ Revision }

// LoadGeneration returns the saved generation, or the zero value.
func LoadGeneration(ctx context.Context, store meta.Documents, destination string) (g Generation, err error) {
	err = loadJSON(ctx, store, destination, generationDocument, &g)
	return g, err
}

// Outdates reports whether r differs from the generation and was chosen before it.
// A restart counts as a choice. After a reload it does so only with a file that is
// at least as new, because other nodes may have missed the edit.
func (g Generation) Outdates(r Revision) bool {
	chosen := r.Loaded
	if g.Reloaded && !r.Reloaded && !r.Modified.Equal(g.Modified) {
		chosen = r.Modified
	}
	return !g.Same(r) && chosen.Before(g.Loaded)
}

// Admit returns an error if the generation outdates r.
func (g Generation) Admit(destination string, r Revision) error {
	if !g.Outdates(r) {
		return nil
	}
	return errcode.ControlConfigOutdated.Errorf("this node's settings for pipeline %s were replaced at %s", destination, g.Loaded.UTC().Format(time.RFC3339))
}

// Advance saves r as the successor of g, if it differs.
func (g Generation) Advance(ctx context.Context, store meta.Documents, destination string, r Revision) error {
	if g.Same(r) {
		if g.Secrets == r.Secrets {
			return nil
		}
		r.Loaded, r.Reloaded, r.Modified = g.Loaded, g.Reloaded, g.Modified
	}
	return Generation{r}.Save(ctx, store, destination)
}

// Save replaces the saved generation.
func (g Generation) Save(ctx context.Context, store meta.Documents, destination string) error {
	return saveJSON(ctx, store, destination, generationDocument, g)
}
