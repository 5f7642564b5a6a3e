package tableread

import (
	"context"
	"fmt"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// These keep a condition within the range optimizer's memory limit. It keeps a copy of each key,
// at its declared length, for every index that it considers.
const (
	maxLookup        = 256
	maxIntegerLookup = 4096 // in one index
)

// Lookup reads the current rows with the keys of the given images, which have the
// given snapshot.Layout. With absent, it instead returns the images for which no
// row has a byte-identical key. It handles only the first Chunk.Scanned images.
func (r *Reader) Lookup(ctx context.Context, q Query, layout string, images [][]byte, absent bool) (*Chunk, error) {
	for n := min(len(images), q.Rows, maxIntegerLookup); ; n = max(1, n/4) {
		truncated := false
		chunk, err := r.read(ctx, q, func(s *selection) error {
			asList := n > maxLookup && !absent && hasIntegerKey(s.def.Table)
			if !asList {
				n = min(n, maxLookup)
			}
			condition, err := s.matchKeys(layout, images[:n], asList)
			if err != nil {
				return err
			}
			from := s.selectRows()
			if absent {
				from = s.selectKeys()
			}
			if asList {
				from += s.forceKey()
			}
			err = s.collect(ctx, from+" WHERE "+condition, s.add)
			s.chunk.Scanned, truncated = n, s.discarded > 0
			return err
		})
		switch {
		case n > maxLookup && mysqldial.ServerCode(err) == mysql.ER_KEY_DOES_NOT_EXITS: // the index is invisible
		case err != nil:
			return nil, err
		case truncated && n > 1:
		case absent && chunk.Definition != nil:
			return chunk.complement(images[:n])
		default:
			return chunk, nil
		}
	}
}

func hasIntegerKey(t *event.Table) bool {
	key := t.WithUniqueKey().Key
	return len(key) == 1 && (t.Columns[key[0]].Class == event.ClassInt || t.Columns[key[0]].Class == event.ClassUint)
}

// matchKeys validates images and returns the condition that selects their keys. asList
// writes integers with IN, because the server's time for OR grows faster than the number of terms.
func (s *selection) matchKeys(layout string, images [][]byte, asList bool) (string, error) {
	d := s.def
	if d.Key == nil || layout != snapshot.Layout(d.Table) {
		return "", fmt.Errorf("%w: its definition changed, or it has no key", ErrBadKeys)
	}
	key := d.Table.WithUniqueKey().Key[0]
	var opening, closing string
	separator := " OR "
	appendTerm := func(dst []byte, row []event.Value) ([]byte, bool) {
		term, ok := s.columns.Match(row)
		return append(dst, term...), ok
	}
	if asList {
		opening = tablename.Quote(d.Table.Columns[key].Name) + " IN ("
		separator = ","
		closing = ")"
		appendTerm = func(dst []byte, row []event.Value) ([]byte, bool) {
			dst, err := row[key].AppendText(dst)
			return dst, err == nil && !row[key].IsNull()
		}
	}
	condition := []byte(opening)
	one := (&Chunk{Definition: d, Ends: []int{0}}).Event()
	var scanner event.Scanner
	for i, image := range images {
		if i > 0 {
			condition = append(condition, separator...)
		}
		one.Raw = image
		ok := false
		for scanner.Reset(one); scanner.Next(); {
			condition, ok = appendTerm(condition, scanner.Row().After)
		}
		if scanner.Err() != nil || !ok {
			return "", fmt.Errorf("%w: a row image is invalid", ErrBadKeys)
		}
	}
	return string(condition) + closing, nil
}

// complement returns a chunk of the images whose keys are not in c.
func (c *Chunk) complement(images [][]byte) (*Chunk, error) {
	found, err := c.Keys()
	if err != nil {
		return nil, err
	}
	all := *c
	all.Raw, all.Ends = nil, nil
	for _, image := range images {
		all.Raw = append(all.Raw, image...)
		all.Ends = append(all.Ends, len(all.Raw))
	}
	return all.Filter(func(row []event.Value) bool {
		id, ok := snapshot.AppendIdentity(nil, c.Definition.Table, row)
		return ok && !found[string(id)]
	})
}
