package tableread

import (
	"context"
	"fmt"
	"slices"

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
	n := min(len(images), q.Rows)
	if !absent { // rows that do not fit the chunk would be read in vain
		n = min(n, maxIntegerLookup)
	}
	for mayForceKey := true; ; {
		truncated := false
		chunk, err := r.read(ctx, q, func(s *selection) error {
			asList := mayForceKey && n > maxLookup && hasIntegerKey(s.def.Table)
			if !asList && !absent {
				n = min(n, maxLookup)
			}
			err := s.lookUp(ctx, layout, images[:n], absent, asList)
			s.chunk.Scanned, truncated = n, s.discarded > 0
			return err
		})
		switch {
		case mayForceKey && n > maxLookup && mysqldial.ServerCode(err) == mysql.ER_KEY_DOES_NOT_EXITS: // the index is invisible
			mayForceKey = false
		case err != nil:
			return nil, err
		case truncated && n > 1:
			n = max(1, n/4)
		case absent && chunk.Definition != nil:
			return chunk.complement(images[:n])
		default:
			return chunk, nil
		}
	}
}

// lookUp collects the rows with the keys of images, with as many statements as that takes.
func (s *selection) lookUp(ctx context.Context, layout string, images [][]byte, absent, asList bool) error {
	from := s.selectRows()
	if absent {
		from = s.selectKeys()
	}
	perStatement := maxLookup
	if asList {
		from += s.forceKey()
		perStatement = maxIntegerLookup
	}
	for some := range slices.Chunk(images, perStatement) {
		condition, err := s.matchKeys(layout, some, absent, asList)
		if err == nil {
			err = s.collect(ctx, from+" WHERE "+condition, s.add)
		}
		if err != nil || s.discarded > 0 {
			return err
		}
	}
	return nil
}

func hasIntegerKey(t *event.Table) bool {
	key := t.WithUniqueKey().Key
	return len(key) == 1 && (t.Columns[key[0]].Class == event.ClassInt || t.Columns[key[0]].Class == event.ClassUint)
}

// matchKeys validates images and returns the condition that selects their keys. asList
// writes integers with IN, because the server's time for OR grows faster than the number of terms.
// Images that may be published need valid values outside their keys too.
func (s *selection) matchKeys(layout string, images [][]byte, published, asList bool) (string, error) {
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
	var text []byte // scratch space
	for i, image := range images {
		if i > 0 {
			condition = append(condition, separator...)
		}
		one.Raw = image
		ok := false
		for scanner.Reset(one); scanner.Next(); {
			row := scanner.Row().After
			condition, ok = appendTerm(condition, row)
			if ok && published {
				text, ok = validate(text, row)
			}
		}
		if scanner.Err() != nil || !ok {
			return "", fmt.Errorf("%w: a row image is invalid", ErrBadKeys)
		}
	}
	return string(condition) + closing, nil
}

// validate reports whether all values of a row have a text. It returns buffer for the next call.
func validate(buffer []byte, row []event.Value) (_ []byte, valid bool) {
	for i := range row {
		if v := &row[i]; !v.IsNull() && !v.IsAbsent() {
			var err error
			if buffer, err = v.AppendText(buffer[:0]); err != nil {
				return buffer, false
			}
		}
	}
	return buffer, true
}

// complement returns a chunk of the images whose keys are not in c.
func (c *Chunk) complement(images [][]byte) (*Chunk, error) {
	found, err := c.Keys()
	if err != nil {
		return nil, err
	}
	all := *c
	all.Raw = slices.Concat(images...)
	all.Ends = make([]int, len(images))
	end := 0
	for i, image := range images {
		end += len(image)
		all.Ends[i] = end
	}
	var id []byte
	return all.Filter(func(row []event.Value) bool {
		var ok bool
		id, ok = snapshot.AppendIdentity(id[:0], c.Definition.Table, row)
		return ok && !found[string(id)]
	})
}
