package parentkeys

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// Load reads a destination's parent keys. It asks for full comparisons wherever drift relies
// on keys that the document does not have.
func Load(ctx context.Context, documents meta.Documents, destination string, drift Drift, log *slog.Logger) (*Store, error) {
	s := &Store{documents: documents, destination: destination, drift: drift, log: log, room: maxSavedBytes, queues: map[string][]*Batch{}}
	data, err := documents.LoadDocument(ctx, destination, Document)
	if err == nil {
		err = s.restore(data)
	}
	switch {
	case errors.Is(err, meta.ErrDamaged):
		log.Warn("the saved parent keys of cascades are corrupt; comparing whole tables", "destination", destination, "error", err)
		clear(s.queues)
		s.saved = -1
	case err != nil && !errors.Is(err, meta.ErrNotFound):
		return nil, err
	default:
		s.saved = s.revision()
	}
	for _, r := range drift.Cascades() {
		if _, listed := s.queues[r.Sink]; listed {
			s.adopt(r)
		} else if r.ByKeys {
			drift.RequireScan(r.Sink, r.Table)
		}
	}
	return s, nil
}

// adopt makes a sink's last batch clear a record. The record may have no saved keys, if they
// were repaired or will be read again.
func (s *Store) adopt(r Record) {
	if len(s.queues[r.Sink]) == 0 {
		s.seal(s.addBatch(r.Sink, noGraph, time.Now()))
	}
	for _, b := range s.queues[r.Sink] {
		b.tables[r.Table] = true
	}
}

func (s *Store) restore(data []byte) error {
	var d document
	if err := json.Unmarshal(data, &d); err != nil {
		return fmt.Errorf("%w: %w", meta.ErrDamaged, err)
	}
	if d.Version != documentVersion {
		return fmt.Errorf("%w: unknown version %d", meta.ErrDamaged, d.Version)
	}
	for sink, saved := range d.Sinks {
		s.queues[sink] = nil
		for i := range saved.Batches {
			if !s.restoreBatch(sink, &saved.Batches[i]) {
				return fmt.Errorf("%w: batch %d of sink %s is invalid", meta.ErrDamaged, i, sink)
			}
		}
		for _, table := range saved.Unsaved {
			s.drift.RequireScan(sink, tablename.Name(table))
		}
	}
	return nil
}

func (s *Store) restoreBatch(sink string, saved *savedBatch) (ok bool) {
	keys := saved.ForeignKeys
	invalid := func(k *foreignkey.Key) bool {
		return k == nil || len(k.Columns) == 0 || len(k.Columns) != len(k.ParentColumns)
	}
	if slices.ContainsFunc(keys, invalid) {
		return false
	}
	age := max(time.Since(saved.Since), 0) // the clock may have been set back
	graphs := [Kinds]*foreignkey.Graph{Children: foreignkey.NewGraph(slices.DeleteFunc(slices.Clone(keys), isShared)), MovedRows: noGraph}
	var batches [Kinds]*Batch // release 0.7 saved both kinds in one
	for _, p := range saved.Parents {
		f := slices.Index(fateNames, p.Fate)
		values := foreignkey.Tuple(p.Values).Values()
		if f < 0 || len(values) == 0 || p.Key >= uint(len(keys)) || len(p.Types) != len(keys[p.Key].Columns) {
			return false
		}
		kind := Children
		if isShared(keys[p.Key]) {
			kind = MovedRows
		}
		b := batches[kind]
		if b == nil {
			b = s.addBatch(sink, graphs[kind], time.Now().Add(-age))
			b.kind = kind
			b.sealed = true
			batches[kind] = b
		}
		for _, value := range values {
			tuple := foreignkey.Tuple(value)
			if len(tuple.Values()) != len(p.Types) || b.add(keys[p.Key], p.Types, Fate(f), tuple, maxBatchBytes) != nil {
				return false
			}
		}
	}
	return true
}
