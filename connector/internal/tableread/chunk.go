package tableread

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Query asks for rows of a table.
type Query struct {
	Table      tablename.Name
	Definition *Definition // of an earlier chunk or from Definitions, if no DDL has changed it since; else nil
	After      Watermark   // changes that the rows must include
	Where      string      // SQL condition, or ""
	Indexed    bool        // an index serves Where
	Index      string      // its name, if the server must use it
	KeysOnly   bool        // the other columns may read as NULL
	Former     string      // if the table does not exist, it reads as empty with this ddl.Table, in JSON

	Key            []string // the Definition.Key that Range refers to; nil for the first chunk
	snapshot.Range          // the keys to read

	Rows    int           // maximum number of rows
	Bytes   int           // expected size of their images
	Timeout time.Duration // per statement; 0 means none

	// Spare, if set, is memory that Chunk.Raw may take. Its earlier contents must no longer be in use.
	Spare []byte

	// OnLarge, if set, is called before memory is allocated for a large row.
	OnLarge func(size int) error
}

// Chunk is the answer to a Query.
type Chunk struct {
	Definition *Definition   // nil if the table does not exist
	Raw        []byte        // full row images
	Ends       []int         // the offset in Raw at which each image ends
	Scanned    int           // rows or keys examined
	took       time.Duration // by its SELECTs, without the network's delay

	Rest      snapshot.Range // the keys that remain, unless End is set
	End       bool
	Restarted bool // the key changed, so this is the table's first chunk

	High     event.Position // binlog end after the read
	Assumed  bool           // the watermark was met by waiting, for lack of evidence
	ServerID uint32
	Time     int64 // by the server's clock, in microseconds since 1970 UTC
}

// Event returns the rows as snapshot inserts that are not part of a stream.
func (c *Chunk) Event() *event.Event {
	table := c.Definition.Table.Shown()
	txn := &event.Txn{ServerUUID: c.High.ServerUUID, ServerID: c.ServerID, Time: c.Time, Snapshot: &event.Snapshot{ID: "preview", Chunk: 1}}
	return &event.Event{
		Kind: event.Rows, Op: event.Insert, Ordinal: 1, Last: true, ServerID: c.ServerID, Time: c.Time, File: c.High.File, Next: c.High.Offset,
		Txn: txn, Table: table, Images: event.Images{After: table.AllColumns()}, Rows: uint32(len(c.Ends)), Raw: c.Raw,
	}
}

// Filter returns a chunk with the rows that keep accepts, or c if that is all.
func (c *Chunk) Filter(keep func(row []event.Value) bool) (*Chunk, error) {
	out := c
	var scanner event.Scanner
	scanner.Reset(c.Event())
	for i, start := 0, 0; scanner.Next(); i, start = i+1, c.Ends[i] {
		switch kept := keep(scanner.Row().After); {
		case !kept && out == c:
			out = new(*c)
			out.Raw, out.Ends = append(make([]byte, 0, len(c.Raw)), c.Raw[:start]...), c.Ends[:i:i]
		case kept && out != c:
			out.Raw = append(out.Raw, c.Raw[start:c.Ends[i]]...)
			out.Ends = append(out.Ends, len(out.Raw))
		}
	}
	if len(out.Raw) < len(c.Raw)/2 {
		out.Raw = append([]byte(nil), out.Raw...) // free the spare capacity
	}
	return out, scanner.Err()
}

// Keys returns the identities of the rows; see snapshot.AppendIdentity.
func (c *Chunk) Keys() (map[string]bool, error) {
	keys := make(map[string]bool, len(c.Ends))
	var id []byte
	_, err := c.Filter(func(row []event.Value) bool {
		id, _ = snapshot.AppendIdentity(id[:0], c.Definition.Table.Shown(), row) // the images are complete
		keys[string(id)] = true
		return true
	})
	return keys, err
}

// read calls fetch if the table exists. The rows that it selects are no older than
// q.After and no newer than Chunk.High, because a visible commit is in the binlog.
func (r *Reader) read(ctx context.Context, q Query, fetch func(*selection) error) (chunk *Chunk, err error) {
	abandoned := false
	err = r.use(ctx, q.After.Position.ServerUUID, func(l *link) error {
		s, err := l.prepare(ctx, &q)
		if err == nil && s.def != nil {
			err = fetch(s)
		}
		if err != nil {
			return err
		}
		s.seal()
		if chunk, abandoned = s.chunk, l.broken; !abandoned {
			chunk.High, err = l.BinlogEnd(ctx)
		}
		return err
	})
	if err == nil && abandoned { // its connection was in the middle of the result
		chunk.High, err = r.BinlogEnd(ctx, q.After.Position.ServerUUID)
	}
	return chunk, err
}

// prepare waits for the watermark and loads the definition.
func (l *link) prepare(ctx context.Context, q *Query) (s *selection, err error) {
	s = &selection{link: l, q: q, def: q.Definition, chunk: &Chunk{ServerID: l.server.ID}}
	l.scratch = l.scratch[:0]
	if s.chunk.Assumed, err = l.waitVisible(ctx, q.After); err != nil {
		return nil, err
	}
	if s.def != nil && s.def.group != nil {
		s.def, err = s.def.group.definition(ctx, l, q.Table)
		if err != nil {
			return nil, err
		}
	}
	if s.def == nil || s.def.dropped {
		if s.def, err = l.define(ctx, q.Table); err == nil && s.def == nil && q.Former != "" {
			s.def, err = l.defineDropped(ctx, q.Table, q.Former)
		}
		if err != nil {
			return nil, err
		}
	}
	if s.chunk.Definition = s.def; s.def != nil {
		s.columns, s.evaluates = s.def.columns, q.Where != "" || s.def.columns.Computed()
	}
	if s.evaluates {
		s.columns = s.columns.WithMode(l.server.SQLMode)
	}
	s.chunk.Time, err = l.now(ctx)
	return s, err
}

// Sample reads the definition and any q.Rows rows, also of a keyless table. It
// needs no access to the binlog.
func (r *Reader) Sample(ctx context.Context, q Query) (chunk *Chunk, err error) {
	err = r.use(ctx, "", func(l *link) error {
		s, err := l.prepare(ctx, &q)
		if err != nil {
			return err
		}
		chunk = s.chunk
		chunk.High.ServerUUID = l.server.UUID
		done := q.Rows == 0 && q.Definition == nil // loading the definition has opened the table
		if s.def == nil || done {
			return nil
		}
		defer s.seal()
		return s.collect(ctx, fmt.Sprintf("%s LIMIT %d", s.selectRows(), q.Rows), s.add)
	})
	return chunk, err
}

// collect passes rows to add until the chunk is full, and discards the rest.
func (s *selection) collect(ctx context.Context, sql string, add func([]snapshot.Field) error) error {
	err := s.run(ctx, sql, func(fields []snapshot.Field) error {
		if s.full() {
			return s.discard(fields)
		}
		return add(fields)
	})
	if errors.Is(err, errAbandoned) {
		return nil
	}
	return err
}
