package mysql

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/gzip"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

const (
	partBytes     = 256 << 10 // in hexadecimal, fits a max_allowed_packet of 1 MiB
	compressAbove = 16 << 10  // smaller values stay readable in SQL
)

// Values of the column kind.
const (
	cursorKind   = "cursor"
	documentKind = "document"
)

// key names a value in the state table.
type key struct{ kind, destination, name string }

const matchKey = "kind = %s AND destination = %s AND name = %s"

func cursorKey(id meta.Identity) key { return key{cursorKind, id.Destination, id.Client} }

func (k key) corrupt(cause error) error {
	return errcode.StateCorrupt.Errorf("%s %s/%s in the state database is %w: %v", k.kind, k.destination, k.name, meta.ErrDamaged, cause).
		WithFix("restore the state from a backup")
}

func (s *records) Load(ctx context.Context, id meta.Identity) (*meta.Record, error) {
	if err := id.Validate(); err != nil {
		return nil, err
	}
	data, err := s.get(ctx, cursorKey(id))
	if err != nil {
		return nil, err
	}
	savedID, r, err := meta.DecodeRecord(data)
	if err == nil && savedID != id {
		err = fmt.Errorf("the contents belong to %s", savedID)
	}
	if err != nil {
		return nil, cursorKey(id).corrupt(err)
	}
	return r, nil
}

func (s *records) Save(ctx context.Context, id meta.Identity, r *meta.Record) error {
	data, err := meta.EncodeRecord(id, r)
	if err != nil {
		return err
	}
	return s.put(ctx, cursorKey(id), compress(data))
}

func (s *records) Delete(ctx context.Context, id meta.Identity) error {
	if err := id.Validate(); err != nil {
		return err
	}
	return s.put(ctx, cursorKey(id), nil)
}

// List implements meta.Store.
func (s *Store) List(ctx context.Context, destination string) (ids []meta.Identity, err error) {
	err = s.read(ctx, func(c *conn) error {
		ids = nil
		_, err := queryState(c, destination, s.seenRevision(destination),
			func(r row) { ids = append(ids, meta.Identity{Destination: r.text(0), Client: r.text(1)}) },
			"destination, name", "kind = %s AND (destination = %s OR LENGTH(%s) = 0)", cursorKind, destination, destination)
		return err
	})
	meta.SortIdentities(ids)
	return slices.Compact(ids), err
}

func (s *records) LoadDocument(ctx context.Context, destination, name string) ([]byte, error) {
	k := key{documentKind, destination, name}
	data, err := s.get(ctx, k)
	if err != nil {
		return nil, err
	}
	if data, err = meta.DecodeDocument(destination, name, data); err != nil {
		return nil, k.corrupt(err)
	}
	return data, nil
}

func (s *records) SaveDocument(ctx context.Context, destination, name string, data []byte) (err error) {
	if data != nil {
		if data, err = meta.EncodeDocument(destination, name, data); err != nil {
			return err
		}
	}
	return s.put(ctx, key{documentKind, destination, name}, compress(data))
}

// SaveBinaryDocument implements meta.BinaryDocuments.
func (s *Store) SaveBinaryDocument(ctx context.Context, destination, name string, data []byte) error {
	header, err := meta.BinaryHeader(destination, name, data)
	if err != nil {
		return err
	}
	return s.put(ctx, key{documentKind, destination, name}, append(header, data...))
}

// read treats tables that were never created as empty.
func (s *Store) read(ctx context.Context, f func(*conn) error) error {
	existed := s.created.Load()
	if err := s.call(ctx, f); existed || !missingTable(err) {
		return err
	}
	return nil
}

// queryState visits the columns of the state rows that match condition, in the
// order of their parts. The same statement reads the destination's revision, so
// a stale answer, one from before minRevision, is an error that callers retry.
// After a real rollback, the monitor raises the revision again.
func queryState(c *conn, destination string, minRevision int64, visit func(row), columns, condition string, args ...any) (revision int64, err error) {
	err = c.query(func(r row) {
		n := len(r) - 2
		if revision = r.number(n + 1); r.number(n) == 1 {
			visit(r[:n])
		}
	}, "SELECT "+columns+", part IS NOT NULL, IFNULL((SELECT l.revision FROM {leases} l WHERE l.{ours} AND l.destination = %s), 0) "+
		"FROM (SELECT 1) at_least_one_row LEFT JOIN {state} ON {ours} AND "+condition+" ORDER BY part", append([]any{destination}, args...)...)
	if err == nil && revision < minRevision {
		return 0, fmt.Errorf("stale read of pipeline %s: revision %d instead of %d", destination, revision, minRevision)
	}
	return revision, err
}

// get uses one statement, which sees all parts of the same version.
func (s *records) get(ctx context.Context, k key) ([]byte, error) {
	var data []byte
	var found bool
	err := s.read(ctx, func(c *conn) error {
		data, found = nil, false
		revision, err := queryState(c, k.destination, max(s.revision, s.seenRevision(k.destination)),
			func(r row) { data, found = append(data, r[0].AsString()...), true },
			"data", matchKey, k.kind, k.destination, k.name)
		s.revision = max(s.revision, revision)
		return err
	})
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, fmt.Errorf("%s/%s: %w", k.destination, k.name, meta.ErrNotFound)
	}
	if data, err = decompress(data); err != nil {
		return nil, k.corrupt(err)
	}
	return data, nil
}

// put replaces a value. Nil deletes it.
func (s *Store) put(ctx context.Context, k key, data []byte) error {
	s.mu.Lock()
	l := s.leases[k.destination]
	s.mu.Unlock()
	if l == nil {
		return fmt.Errorf("%s/%s: %w", k.destination, k.name, meta.ErrFenced)
	}
	return l.write(ctx, func(c *conn, revision int64) error {
		err := c.exec("DELETE FROM {state} WHERE {ours} AND "+matchKey, k.kind, k.destination, k.name)
		for at := 0; err == nil && at < len(data); at += partBytes {
			err = c.exec("INSERT INTO {state} (deployment, kind, destination, name, part, revision, data) VALUES ({deployment}, %s, %s, %s, %s, %s, %s)",
				k.kind, k.destination, k.name, at/partBytes, revision, data[at:min(at+partBytes, len(data))])
		}
		return err
	})
}

func compress(data []byte) []byte {
	if len(data) <= compressAbove {
		return data
	}
	var out bytes.Buffer
	w, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed) // neither the level nor a buffer can fail
	_, _ = w.Write(data)
	_ = w.Close()
	return out.Bytes()
}

func decompress(data []byte) ([]byte, error) {
	if !bytes.HasPrefix(data, []byte{0x1f, 0x8b}) {
		return data, nil
	}
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	if data, err = io.ReadAll(io.LimitReader(r, meta.MaxRecord+1)); len(data) > meta.MaxRecord {
		return nil, errors.New("it exceeds the size limit")
	}
	return data, err
}
