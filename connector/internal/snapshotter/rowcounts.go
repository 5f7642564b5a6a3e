package snapshotter

import (
	"encoding/binary"
	"hash/maphash"
	"maps"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A keyless table is a multiset: a consumer adds a copy for each insert, and for
// each delete removes one if it has any. An update is both. The scan publishes the
// copies that bring such a consumer level with the table:
//
//   - It skips copies that the stream inserted before the read view.
//   - It withholds rows that the stream deleted after the read view. An identical
//     copy may have been published earlier and have absorbed that delete, so a
//     second pass over the same view counts the copies and publishes the difference.
//
// Only changed rows take memory.

// maxTrackedRows bounds the changed rows of all keyless tables, to about 16 MiB.
const maxTrackedRows = 400_000

type scanPhase uint8

const (
	beforeView scanPhase = iota
	aroundView           // the view may or may not include a change
	firstPass
	secondPass
	discarded
)

// copies counts the copies of one row.
type copies struct {
	held     int32 // known to be at the consumer
	skip     int32 // in the view, and already published by the stream
	deleted  int32 // deletes after the view that no held copy accounts for
	withheld int32 // left out by the first pass because of those deletes
	passed   int32 // left out by the second pass, less those skipped by the first
}

// rowCounts tracks the changed rows of one table, by a hash of their values.
type rowCounts struct {
	phase  scanPhase
	rows   map[uint64]copies
	full   bool // no more rows are added, so that tracked rows miss no change
	missed int  // untracked changes that can leave an extra row
	seed   maphash.Seed
	buf    []byte
}

// keylessTables holds the counts of a Stream, by folded table name.
type keylessTables struct {
	counts  map[tablename.Name]*rowCounts
	initial string // the request, if any, whose tables are tracked before their turn
	tracked int    // rows in all counts
	scanner keyScanner
}

func (k *keylessTables) add(name tablename.Name) *rowCounts {
	c := &rowCounts{rows: map[uint64]copies{}, seed: maphash.MakeSeed()}
	k.counts[name] = c
	return c
}

// begin returns the counts for a read view that is about to be created.
func (k *keylessTables) begin(name tablename.Name, request string) *rowCounts {
	if k.initial != "" && k.initial != request {
		*k = keylessTables{counts: map[tablename.Name]*rowCounts{}}
	}
	c := k.counts[name]
	if c == nil || c.phase == discarded {
		c = k.add(name)
	}
	c.phase, c.full = aroundView, false
	for id, n := range c.rows {
		c.rows[id] = copies{held: n.held, skip: n.held}
	}
	return c
}

// finish stops tracking a table.
func (k *keylessTables) finish(name tablename.Name) {
	if c := k.counts[name]; c != nil {
		k.tracked -= len(c.rows)
		c.phase, c.rows = discarded, nil
	}
}

func (k *keylessTables) observeDDL(stmt *event.Statement, caseless bool) {
	for name, c := range k.counts {
		changed := !stmt.Whole && c.phase < firstPass // a scan's lock rules out unparsed DDL
		for i := range stmt.Changes {
			switch change := &stmt.Changes[i]; change.Object {
			case event.ObjectTable:
				changed = changed || sameTable(name, change.Target(), caseless) || sameTable(name, change.Old, caseless)
			case event.ObjectDatabase:
				changed = changed || change.Action == event.ActionDrop && sameName(name.Schema, change.Schema, caseless)
			}
		}
		if changed {
			k.finish(name)
			delete(k.counts, name)
		}
	}
}

func (k *keylessTables) observeRows(e *event.Event, caseless bool) {
	if k.initial == "" && len(k.counts) == 0 {
		return
	}
	name := e.Table.TableName().Fold(caseless)
	c := k.counts[name]
	if c == nil && k.initial != "" && !hasKey(e.Table) {
		c = k.add(name)
	}
	if c == nil || c.phase == discarded {
		return
	}
	limit := maxTrackedRows
	if c.phase == beforeView {
		limit /= 2 // leave room for running scans
	}
	others := k.tracked - len(c.rows)
	for k.scanner.Reset(e); k.scanner.Next(); { // the sinks report undecodable rows
		c.full = c.full || others+len(c.rows) >= limit
		if before := k.scanner.Row().Before; before != nil {
			c.record(before, false)
		}
		if e.Op != event.Delete {
			c.record(k.scanner.mergedAfter(), true)
		}
	}
	k.tracked = others + len(c.rows)
}

// record counts the insert or delete of one copy.
func (c *rowCounts) record(image []event.Value, insert bool) {
	id, ok := c.hash(image)
	n, known := c.rows[id]
	switch {
	case !ok || !known && c.full:
		if insert && c.phase <= aroundView || !insert && c.phase >= aroundView {
			c.missed++
		}
		return
	case insert:
		if n.held++; c.phase == aroundView {
			n.skip++
		}
	case n.held > 0:
		n.held--
	case c.phase != beforeView:
		n.deleted++
	}
	if n == (copies{}) {
		delete(c.rows, id)
	} else {
		c.rows[id] = n
	}
}

// hash identifies a row by its text, which unlike its bytes is the same in the
// binlog and in a query result. It fails if the image omits a column.
func (c *rowCounts) hash(image []event.Value) (uint64, bool) {
	buf := c.buf[:0]
	for i := range image {
		if v := &image[i]; !v.IsNull() && v.Column().Virtual == event.VirtualNone {
			var err error
			if buf, err = v.AppendText(append(buf, 1)); err != nil {
				return 0, false
			}
		}
		buf = binary.LittleEndian.AppendUint32(buf, uint32(len(buf)))
	}
	if cap(buf) <= maxPart {
		c.buf = buf
	}
	return maphash.Bytes(c.seed, buf), true
}

// filter returns the rows of a chunk to publish. Call undo if they are not.
func (c *rowCounts) filter(chunk *tableread.Chunk) (kept *tableread.Chunk, undo func(), err error) {
	previous := map[uint64]copies{}
	undo = func() { maps.Copy(c.rows, previous) }
	if len(c.rows) == 0 && c.phase == firstPass {
		return chunk, undo, nil
	}
	kept, err = chunk.Filter(func(row []event.Value) bool {
		id, ok := c.hash(row)
		n, known := c.rows[id]
		if !ok || !known {
			return c.phase == firstPass
		}
		if _, saved := previous[id]; !saved {
			previous[id] = n
		}
		publish := n.take(c.phase)
		c.rows[id] = n
		return publish
	})
	return kept, undo, err
}

// take accounts for a copy in the view and reports whether to publish it.
func (n *copies) take(phase scanPhase) bool {
	switch {
	case phase == secondPass && n.withheld > 0 && n.passed >= n.deleted:
		n.withheld--
		n.held++
		return true
	case phase == secondPass:
		n.passed++
	case n.skip > 0:
		n.skip--
		n.passed--
	case n.deleted > 0:
		n.withheld++
	default:
		return true
	}
	return false
}

func (c *rowCounts) needsSecondPass() bool {
	for _, n := range c.rows {
		if n.withheld > 0 {
			return c.phase == firstPass
		}
	}
	return false
}
