package parentkeys

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// Document is the name of the saved keys. It exists while a sink repairs cascades.
const Document = "cascades"

const (
	documentVersion = 1
	maxSavedBytes   = 4 << 20 // of keys; each save encodes them all
)

// fateNames has the stored name of each fate but ArrivedLate, which follows from Arrived.
var fateNames = []string{Deleted: "deleted", Arrived: "arrived", Moved: "moved", Suspect: "suspect", Left: "left"}

type document struct {
	Version int                  `json:"version"`
	Sinks   map[string]savedSink `json:"sinks"`

	keyBytes int
}

type savedSink struct {
	Batches []savedBatch           `json:"batches,omitempty"`
	Unsaved []foreignkey.SavedName `json:"unsaved,omitempty"` // keys that lead to these tables were left out
}

type savedBatch struct {
	Since       time.Time         `json:"since"`
	ForeignKeys []*foreignkey.Key `json:"foreign_keys"` // all those of the tables that Parents lead to, and the shared keys
	Parents     []savedParents    `json:"parents"`
}

type savedParents struct {
	Key    uint              `json:"key"` // index in ForeignKeys
	Types  []foreignkey.Type `json:"types"`
	Fate   string            `json:"fate"`
	Values []byte            `json:"values"`
}

// Save makes the keys durable, or else the need for full comparisons after a restart. It must
// succeed before a sink's cursor is saved. It writes nothing if nothing has changed.
func (s *Store) Save(ctx context.Context) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	d, revision := s.changedDocument()
	if d == nil {
		return nil
	}
	// The records must show the comparisons that have replaced the keys which d lacks.
	if err := s.drift.Save(ctx); err != nil {
		return err
	}
	var data []byte
	if len(d.Sinks) > 0 {
		data, _ = json.Marshal(d) // plain data
	}
	killpoint.Hit("cascade.save")
	s.saved = -1 // a failed write may still take effect
	err := s.documents.SaveDocument(ctx, s.destination, Document, data)
	killpoint.Hit("cascade.saved")
	if err == nil {
		s.saved, s.failing = revision, false
		return nil
	}
	if errors.Is(err, meta.ErrTooLarge) {
		s.room = d.keyBytes * 3 / 4
	}
	// Without the document, a start compares. The next save tries again.
	if ctx.Err() != nil || s.documents.SaveDocument(ctx, s.destination, Document, nil) != nil {
		return err
	}
	if !s.failing {
		s.log.Warn("cannot save the parent keys of cascades; a restart would compare whole tables", "destination", s.destination, "error", err)
	}
	s.failing = true
	return nil
}

// changedDocument returns nil if the saved document is current.
func (s *Store) changedDocument() (_ *document, revision int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if revision = s.revision(); revision == s.saved {
		return nil, revision
	}
	d := &document{Version: documentVersion, Sinks: map[string]savedSink{}}
	for sink, queue := range s.queues {
		var out savedSink
		for _, b := range queue {
			saved, omitted := s.selectLists(d, b)
			if len(saved) > 0 {
				out.Batches = append(out.Batches, encodeBatch(b, saved))
			}
			for _, table := range reach(b.Graph, omitted) {
				out.Unsaved = append(out.Unsaved, foreignkey.SavedName(table))
			}
		}
		d.Sinks[sink] = out
	}
	return d, revision
}

// selectLists takes the room for those keys of a batch that can be saved.
func (s *Store) selectLists(d *document, b *Batch) (saved, omitted []*keyList) {
	for _, l := range b.lists {
		size := 0
		for _, values := range l.all {
			size += len(values)
		}
		if d.keyBytes+size > s.room || s.isHidden(b, l.key) {
			omitted = append(omitted, l)
		} else {
			saved, d.keyBytes = append(saved, l), d.keyBytes+size
		}
	}
	return saved, omitted
}

// isHidden reports whether column rules hide a key's values in any table that has them.
func (s *Store) isHidden(b *Batch, key *foreignkey.Key) bool {
	if s.hides == nil { // a command rewrites only keys that were saved before
		return false
	}
	referenced := foreignkey.NewTuple(append([]string{key.Parent.Schema, key.Parent.Table}, key.ParentColumns...))
	if _, known := b.hidden[referenced]; !known {
		b.hidden[referenced] = slices.ContainsFunc(b.Graph.Linked(key), s.hides)
	}
	return b.hidden[referenced]
}

// reach returns the tables that the keys of some lists lead to.
func reach(graph *foreignkey.Graph, lists []*keyList) []tablename.Name {
	var children []tablename.Name
	for _, l := range lists {
		children = append(children, l.key.Child)
	}
	return graph.Subtrees(children)
}

func encodeBatch(b *Batch, lists []*keyList) savedBatch {
	out := savedBatch{Since: b.since.UTC()}
	for _, table := range reach(b.Graph, lists) {
		out.ForeignKeys = append(out.ForeignKeys, b.Graph.ByChild[table]...)
	}
	for _, l := range lists {
		if isShared(l.key) {
			out.ForeignKeys = append(out.ForeignKeys, l.key)
		}
	}
	indexes := map[*foreignkey.Key]uint{}
	for i, key := range out.ForeignKeys {
		indexes[key] = uint(i)
	}
	for _, l := range lists {
		for f, name := range fateNames {
			if len(l.all[f]) > 0 {
				out.Parents = append(out.Parents, savedParents{indexes[l.key], l.types, name, l.all[f]})
			}
		}
	}
	return out
}
