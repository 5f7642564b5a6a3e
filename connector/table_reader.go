package connector

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// ErrNoKey means that a table has no key by which it can be read in order.
var ErrNoKey = errors.New("the table has no usable primary or unique key")

var errNoTable = errors.New("the table does not exist, or the account lacks SELECT on it")

const (
	sampleTimeout = 30 * time.Second
	sampleBytes   = 8 << 20 // rows beyond twice this size are dropped

	// keepDefinition lets the steps of one repair share a definition.
	keepDefinition = 10 * time.Second

	// readAttempts covers concurrent DDL, slow queries and lost connections.
	readAttempts = 5
)

// TableReader reads current rows as snapshots do, but without the stream or saved
// state. It is not safe for concurrent use.
//
// Rows come as snapshot inserts, which the caller may keep. Their File and Next
// are the binlog end after the read. No query or lock is open during a callback.
type TableReader struct {
	r       *tableread.Reader
	dropped *droppedTables // a pointer, so that the type stays comparable
	kept    keptDefinition
}

// keptDefinition is the last one that was loaded, with the table's outline from before that.
type keptDefinition struct {
	*tableread.Definition
	name    tablename.Name
	outline string
}

// droppedTables holds the arguments of AssumeEmpty.
type droppedTables map[tablename.Name]string

// NewTableReader returns a TableReader that connects on first use.
func (c *Connector) NewTableReader() *TableReader {
	return &TableReader{r: c.tableReader(), dropped: &droppedTables{}}
}

// AssumeEmpty makes a table read as empty for as long as it does not exist.
// definition is an [event.Drift.Definition].
func (t *TableReader) AssumeEmpty(name tablename.Ref, definition string) {
	(*t.dropped)[name.Name] = definition
}

func (t *TableReader) query(name tablename.Ref) tableread.Query {
	return tableread.Query{Table: name.Name, Former: (*t.dropped)[name.Name]}
}

// Close disconnects from the source.
func (t *TableReader) Close() { t.r.Close() }

// WaitVisible waits until reads see every transaction that is in the binlog now.
func (t *TableReader) WaitVisible(ctx context.Context) error { return t.r.WaitVisible(ctx) }

// End is like [Connector.End] for the server that rows are read from. It reuses their
// connection, and does not retry.
func (t *TableReader) End(ctx context.Context) (event.Position, error) { return t.r.End(ctx) }

// EstimateRows returns the server's estimate of a table's size, or 0.
func (t *TableReader) EstimateRows(ctx context.Context, name tablename.Ref) (int64, error) {
	return t.r.Estimate(ctx, "", []tablename.Name{name.Name})[name.Name], ctx.Err()
}

// Collations returns the collations of a table's columns, by lowercase name.
func (t *TableReader) Collations(ctx context.Context, name tablename.Ref) (map[string]string, error) {
	return t.r.Collations(ctx, name.Name)
}

// SortKeys returns a key for each UTF-8 text. Keys are equal if the collation equates their texts.
func (t *TableReader) SortKeys(ctx context.Context, collation string, texts []string) ([]string, error) {
	return t.r.SortKeys(ctx, collation, texts)
}

// Table returns the current definition of a table.
func (t *TableReader) Table(ctx context.Context, name tablename.Ref) (*event.Table, error) {
	e, err := t.sample(ctx, name, 0, t.keepingDefinition(t.r.Sample))
	if err != nil {
		return nil, err
	}
	return e.Table, nil
}

// DescribedTable is a table as [TableReader.DescribeAll] found it.
type DescribedTable struct {
	Table *event.Table

	// ReadAll returns all rows in key order, with one statement and without a binlog position. It
	// returns nil if the table has maxRows rows or more, or over about 2 MiB. It does not
	// notice DDL, so the rows count only if a later DescribeAll finds the same definition.
	ReadAll func(ctx context.Context, maxRows int) (*event.Event, error)
}

// DescribeAll is like Table, with a few statements for each database. It omits the tables that need
// statements of their own, such as those without a primary key or with column grants.
func (t *TableReader) DescribeAll(ctx context.Context, names []tablename.Ref) (map[tablename.Ref]DescribedTable, error) {
	defs, err := t.r.Describe(ctx, namesOf(names))
	tables := map[tablename.Ref]DescribedTable{}
	for _, name := range names {
		def := defs[name.Name]
		if def == nil || def.Key == nil {
			continue
		}
		tables[name] = DescribedTable{def.Table.Shown(), func(ctx context.Context, maxRows int) (*event.Event, error) {
			q := tableread.Query{Table: name.Name, Definition: def, Rows: max(maxRows, 0), Bytes: tableread.DefaultChunkBytes, Timeout: tableread.MinTimeout}
			chunk, err := t.r.ReadAll(ctx, q)
			if err != nil || !chunk.End {
				return nil, err
			}
			return chunk.Event(), nil
		}}
	}
	return tables, err
}

// Scan visits the rows in key order, in chunks of about 1 MiB and, unless it is 0,
// at most maxRows. where is a trusted SQL condition, or "". Events share their
// Table until it is altered. Their rows are valid only during the visit. Scan fails if the key changes.
func (t *TableReader) Scan(ctx context.Context, name tablename.Ref, where string, maxRows int, visit func(*event.Event) error) error {
	q := t.query(name)
	q.Where = where
	q.Spare = []byte{}
	return t.scan(ctx, q, maxRows, visit)
}

// ScanKeys is like Scan, but may return NULL for the columns outside the key.
func (t *TableReader) ScanKeys(ctx context.Context, name tablename.Ref, where string, visit func(*event.Event) error) error {
	q := t.query(name)
	q.Where, q.KeysOnly = where, true
	return t.scan(ctx, q, 0, visit)
}

// Select is like Scan for a condition that an index serves. It does not walk the primary key.
func (t *TableReader) Select(ctx context.Context, name tablename.Ref, where string, visit func(*event.Event) error) error {
	q := t.query(name)
	q.Where, q.Indexed = where, true
	return t.scan(ctx, q, 0, visit)
}

// Indexes returns for each table an index that finds rows by the given columns, or "".
func (t *TableReader) Indexes(ctx context.Context, columns map[tablename.Ref][]string) (map[tablename.Ref]string, error) {
	wanted := map[tablename.Name][]string{}
	for name, list := range columns {
		wanted[name.Name] = list
	}
	found, err := t.r.Indexes(ctx, wanted)
	indexes := map[tablename.Ref]string{}
	for name := range columns {
		indexes[name] = found[name.Name]
	}
	return indexes, err
}

// Find is like Select, but costs only one statement if no row matches. Unless index is "", the
// server must use that index.
func (t *TableReader) Find(ctx context.Context, name tablename.Ref, index, where string, visit func(*event.Event) error) error {
	q := tableread.Query{Table: name.Name, Where: where, Indexed: true, Index: index}
	found, err := t.r.Exists(ctx, q)
	if err != nil || !found {
		return err
	}
	return t.scan(ctx, q, 0, visit)
}

// scan reuses the memory of each chunk for the next one if q.Spare is not nil.
func (t *TableReader) scan(ctx context.Context, q tableread.Query, maxRows int, visit func(*event.Event) error) error {
	if maxRows <= 0 || maxRows > tableread.DefaultChunkRows {
		maxRows = tableread.DefaultChunkRows
	}
	sizer := tableread.NewSizer(tableread.DefaultChunkBytes, maxRows)
	read := t.keepingDefinition(t.r.Read)
	var table *event.Table
	for {
		chunk, err := readChunk(ctx, q, &sizer, read)
		switch {
		case err != nil:
			return err
		case chunk.Definition.Key == nil && !chunk.End: // a dropped table needs no key
			return fmt.Errorf("table %s: %w", q.Table, ErrNoKey)
		case chunk.Restarted:
			return fmt.Errorf("the key of table %s changed during the scan", q.Table)
		case table == nil || snapshot.Layout(table) != snapshot.Layout(chunk.Definition.Table):
			table = chunk.Definition.Table
		}
		if err := visitChunk(chunk, table, visit); err != nil || chunk.End {
			return err
		}
		q.Key, q.Range = chunk.Definition.Key, chunk.Rest
		if q.Spare != nil && len(chunk.Raw) <= 2*tableread.DefaultChunkBytes { // a large row's memory must be freed
			q.Spare = chunk.Raw
		}
	}
}

// Lookup visits the rows whose keys match, by collation, those of the given full
// row images of table. It fails if the table has been altered since.
func (t *TableReader) Lookup(ctx context.Context, name tablename.Ref, table *event.Table, images [][]byte, visit func(*event.Event) error) error {
	layout, sizer := snapshot.Layout(table), tableread.NewSizer(tableread.DefaultChunkBytes, tableread.DefaultChunkRows)
	read := t.keepingDefinition(func(ctx context.Context, q tableread.Query) (*tableread.Chunk, error) {
		return t.r.Lookup(ctx, q, layout, images, false)
	})
	for len(images) > 0 {
		chunk, err := readChunk(ctx, t.query(name), &sizer, read)
		if err == nil {
			err = visitChunk(chunk, table, visit)
		}
		if err != nil {
			return err
		}
		images = images[chunk.Scanned:]
	}
	return nil
}

type chunkReader func(context.Context, tableread.Query) (*tableread.Chunk, error)

// keepingDefinition lets successive reads of one table share a definition. A chunk counts only if the
// table's outline after it is the one from before that definition was loaded (I6: a row is
// decoded with the schema that it has).
func (t *TableReader) keepingDefinition(read chunkReader) chunkReader {
	if t.kept.Definition != nil && time.Since(t.kept.Loaded) > keepDefinition {
		t.kept = keptDefinition{}
	}
	return func(ctx context.Context, q tableread.Query) (chunk *tableread.Chunk, err error) {
		kept := t.kept
		t.kept = keptDefinition{}
		reused := kept.name == q.Table && kept.outline != ""
		if reused {
			quick := q
			quick.Definition = kept.Definition
			chunk, err = read(ctx, quick)
		}
		if errors.Is(err, tableread.ErrConnect) || errors.Is(err, tableread.ErrTimeout) {
			return nil, err
		}
		outline, failed := t.r.Outline(ctx, q.Table)
		if failed != nil {
			return nil, failed
		}
		if !reused || outline != kept.outline {
			chunk, err = read(ctx, q)
		}
		if err == nil {
			t.kept = keptDefinition{chunk.Definition, q.Table, outline}
		}
		return chunk, err
	}
}

// readChunk calls read with retries, and fails if the table does not exist.
func readChunk(ctx context.Context, q tableread.Query, sizer *tableread.Sizer, read chunkReader) (*tableread.Chunk, error) {
	for attempt := 1; ; attempt++ {
		sizer.Apply(&q)
		chunk, err := read(ctx, q)
		switch {
		case err == nil && chunk.Definition == nil:
			return nil, fmt.Errorf("table %s: %w", q.Table, errNoTable)
		case err == nil:
			sizer.Observe(chunk)
			return chunk, nil
		case attempt == readAttempts, ctx.Err() != nil, errors.Is(err, tableread.ErrConnect), errors.Is(err, tableread.ErrBadKeys):
			return nil, err
		case errors.Is(err, tableread.ErrTimeout):
			sizer.TimedOut()
		}
	}
}

func visitChunk(chunk *tableread.Chunk, table *event.Table, visit func(*event.Event) error) error {
	if len(chunk.Ends) == 0 {
		return nil
	}
	e := chunk.Event()
	e.Table = table
	return visit(e)
}

func (t *TableReader) sample(ctx context.Context, name tablename.Ref, limit int, read chunkReader) (*event.Event, error) {
	q := t.query(name)
	q.Rows, q.Bytes, q.Timeout = limit, sampleBytes, sampleTimeout
	chunk, err := read(ctx, q)
	switch {
	case err != nil:
		return nil, err
	case chunk.Definition == nil:
		return nil, errNoTable
	}
	return chunk.Event(), nil
}
