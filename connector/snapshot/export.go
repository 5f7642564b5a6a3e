package snapshot

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Document is a saved document of a Log.
type Document struct {
	Name string          `json:"name"`
	Data json.RawMessage `json:"data"`
}

// Export returns the current documents, state first, or none if no snapshot was
// ever requested. If another process is changing them, it may fail or return an
// inconsistent set. Two identical results are consistent.
func Export(ctx context.Context, k Store) ([]Document, error) {
	l := NewLog(k)
	data, err := k.Load(ctx, logDocument)
	if err != nil || data == nil {
		return nil, err
	}
	var s state
	if err := decodeState(data, &s); err != nil {
		return nil, l.damaged(logDocument, err)
	}
	docs := []Document{{logDocument, data}}
	for n := s.First; ; n++ {
		h, err := l.head(ctx, s.Life, n)
		if err != nil {
			return nil, err
		}
		if h == nil {
			return docs, nil
		}
		names := []string{headName(n)}
		for i := range h.Pieces {
			names = append(names, pieceName(n, i))
		}
		for _, name := range names {
			if data, err = k.Load(ctx, name); err != nil {
				return nil, err
			}
			if data == nil {
				return nil, l.damaged(name, errors.New("document is missing"))
			}
			docs = append(docs, Document{name, data})
		}
	}
}

// Import loads documents exported from the same destination. oldest is the
// lowest ordinal of the cursors exported with them. Call it before saving those
// cursors, with no reader running. It fails if the cursors could not reproduce
// the ordinals published since the export.
func (l *Log) Import(ctx context.Context, docs []Document, oldest int64) error {
	theirs := &memory{docs: map[string][]byte{}}
	for _, d := range docs {
		var compact bytes.Buffer
		if err := json.Compact(&compact, d.Data); err != nil {
			return l.damaged(d.Name, err)
		}
		theirs.docs[d.Name] = compact.Bytes()
	}
	if len(docs) > 0 && theirs.docs[logDocument] == nil {
		return l.damaged(logDocument, errors.New("document is missing"))
	}
	from := &Log{store: labelled{theirs, l.store.Destination()}}
	t, err := from.load(ctx)
	if err != nil {
		return err
	}
	if err := from.readAll(ctx); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	v, err := l.settle(ctx)
	if err != nil {
		return err
	}
	if since := max(v.last(), v.Passed, v.Reached); since > oldest && (v.Life != t.Life || v.next() != t.next() || v.Base != t.Base) {
		return errcode.SnapshotPositionLost.Errorf("pipeline %s: the export predates snapshot chunks up to ordinal %d, so its ordinals are obsolete", l.store.Destination(), since).
			WithFix("move to that position instead: binlogmq cursor set")
	}
	if len(docs) == 0 {
		if v.Base <= oldest {
			return nil
		}
		s := v.state
		s.Base = 0 // numbers begin again below it
		return l.saveState(ctx, v, s)
	}
	next := t.state
	if len(t.chunks) == 0 {
		next.First = max(next.First, v.next()) // no number is given twice
	}
	next.From = min(next.From, v.From) // so that leftover local chunks are deleted
	if next.First-next.From > maxLeft {
		next.From = next.First
	}
	data, err := encodeState(&next)
	if err != nil {
		return err
	}
	unsettled := *v
	unsettled.settled = false
	l.setView(&unsettled)
	for n := max(v.First, t.next()); n < v.next(); n++ {
		if err := l.discard(ctx, n, l.remove); err != nil {
			return err
		}
	}
	for i := range t.chunks { // re-encode them, because stores differ in their limits
		n := t.First + int64(i)
		c, err := from.chunk(ctx, t.Life, n, &t.chunks[i])
		if err != nil {
			return err
		}
		if _, err := l.chunk(ctx, t.Life, n, &t.chunks[i]); err == nil {
			continue // it is already here
		}
		if _, err := l.write(ctx, t.Life, n, c); err != nil {
			return fmt.Errorf("snapshots: %w", err)
		}
	}
	if err := l.store.Save(ctx, logDocument, data); err != nil {
		return fmt.Errorf("snapshots: %w", err)
	}
	l.setView(nil)
	l.clean, l.unsure = true, 0 // its cursors come
	return nil
}

// labelled is a Store with the name of a destination.
type labelled struct {
	Store
	destination string
}

func (n labelled) Destination() string { return n.destination }
