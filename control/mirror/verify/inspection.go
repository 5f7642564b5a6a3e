package verify

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

// inspection is the stage that compares some keys in detail. Their entries have a digest of
// each column, and all that a report or a repair needs.
type inspection struct {
	keyJudge
	keys    keySource
	rows    rowReader
	entries *passes
	added   uint64

	record  []byte // scratch space
	columns digests
	extras  []rowExtras
}

// keySource is the keys of an inspection, with the way to read them.
type keySource interface {
	admits(*entry) bool
	// begin precedes the first message of a read.
	begin(context.Context, *inspection) error
	// noteRow receives the admitted messages that have a row.
	noteRow(tables []*table, e *entry, key *message.Key, row []message.Field)
	readTable(context.Context, *inspection, *table) error
}

func newInspection(r *topicReader, keys keySource) *inspection {
	// The plan needs the other half.
	entries := r.env.opts.newPasses(entryKeyBytes, max(r.env.opts.freeBytes()/2, int64(r.env.opts.sortMemory)))
	c := &inspection{keys: keys, rows: rowReader{env: r.env, selection: r.selection, digester: r.digester}, entries: entries}
	c.keyJudge = keyJudge{topicReader: r, keep: c.add}
	return c
}

func (c *inspection) readMessages(ctx context.Context, when phase) error {
	if err := c.findPartitions(ctx); err != nil {
		return err
	}
	if when == phaseEarlier {
		if err := c.keys.begin(ctx, c); err != nil {
			return err
		}
	}
	return c.readPartitions(ctx, when, c, c.survey(ctx))
}

func (c *inspection) add(e *entry) error {
	if !c.keys.admits(e) {
		return nil
	}
	if e.phase != phaseRow {
		e.index = c.added
		c.added++
	}
	c.record = e.append(c.record[:0])
	return c.entries.add(&e.key, c.record)
}

// needs is true for all keys if NULLs are omitted, because any message can show since when a column exists.
func (c *inspection) needs(e *entry) bool {
	admitted := c.keys.admits(e) && c.entries.includes(&e.key)
	return admitted || c.env.format.omitsNulls
}

func (c *inspection) addMessage(m *decodedMessage) error {
	e := &m.entry
	if e.table == otherTable {
		e.label = nil
	} else if !e.is(flagOwn) && c.tableOf(e).others.IsAdopted(e.partition, m.record.Segment, m.record.Offset) {
		e.flags |= flagAdopted
	}
	if m.upsert {
		c.setRow(e, m.parsed, m.row)
		c.keepKey(e, m.parsed, m.record.Key)
	} else if c.lingers(e) {
		c.keepDelete(m)
	}
	return c.add(e)
}

func (c *inspection) setRow(e *entry, key *message.Key, row []message.Field) {
	admitted := c.keys.admits(e) && c.entries.includes(&e.key)
	mayBeDeleted := admitted && c.env.opts.DeleteExtra && e.is(flagOwn|flagAdopted)
	if mayBeDeleted && e.table != anyTable {
		c.selection.tables[e.table].keepImage(e, &c.env.format.Format, key, row)
	}
	if admitted {
		c.keys.noteRow(c.topic.tables, e, key, row)
	}
	if admitted || c.env.format.omitsNulls {
		c.columns = c.digester.appendColumns(c.columns[:0], row)
		e.columns = c.columns
	}
	if e.table == anyTable {
		return
	}
	t := c.selection.tables[e.table]
	for i := 0; c.env.format.omitsNulls && e.sequence > 0 && i < e.columns.len(); i++ {
		column, _ := e.columns.at(i)
		t.columnSince[column] = min(cmp.Or(t.columnSince[column], e.sequence), e.sequence)
	}
}

func (c *inspection) readTables(ctx context.Context) error {
	for _, t := range c.topic.tables {
		if !c.rechecking || t.unsettled || c.topic.anonymous {
			if err := c.keys.readTable(ctx, c, t); err != nil {
				return err
			}
		}
	}
	return nil
}

// scanTable passes the entries of all rows to add.
func (c *inspection) scanTable(ctx context.Context, t *table, add func(*entry) error) error {
	err := c.rows.scan(ctx, t, "", func(rows *event.Event) error { return c.addRows(ctx, t, rows, add) })
	if err != nil || !c.env.marksSelected(t) {
		return err
	}
	return c.rows.scan(ctx, t, t.fill.where, func(rows *event.Event) error { return c.markRows(ctx, t, c.env.format.shaped, rows, flagSelected) })
}

// marksSelected reports whether only some rows of a table need a message.
func (s *services) marksSelected(t *table) bool {
	return s.sink.Mirror && t.fill.table && t.fill.where != ""
}

// markRows adds entries that only attach a flag to the keys of rows.
func (c *inspection) markRows(ctx context.Context, t *table, previewer *encode.Previewer, rows *event.Event, flag uint32) error {
	return c.env.format.preview(ctx, previewer, asInserts(rows), func(_ *sink.Message, key *message.Key, _ *message.Value) error {
		e := entry{phase: phaseRow, table: t.id, flags: flag}
		c.digester.setKey(&e, key)
		e.label = nil
		return c.add(&e)
	})
}

// rowExtras has the parts of a row's entry that do not come from its message.
type rowExtras struct {
	unmasked digests
	image    []byte
}

func (c *inspection) addRows(ctx context.Context, t *table, rows *event.Event, add func(*entry) error) error {
	c.extras = append(c.extras[:0], make([]rowExtras, rows.Rows)...)
	if t.masks() {
		err := c.env.format.preview(ctx, c.env.format.unmasked, asInserts(rows), func(m *sink.Message, _ *message.Key, value *message.Value) error {
			c.extras[m.Sequence].unmasked = c.digester.appendColumns(nil, value.Row)
			return nil
		})
		if err != nil {
			return err
		}
	}
	if t.layout.Filtered && c.env.opts.DeleteExtra {
		// A row that the filter drops need not be encodable. It then counts as gone, but the stream refuses its delete.
		err := c.markRows(ctx, t, c.env.format.unfiltered, rows, flagFiltered)
		if _, unencodable := errors.AsType[*encode.StopError](err); err != nil && !unencodable {
			return err
		}
	}
	var scanner event.Scanner // preview reports its errors
	for scanner.Reset(asInserts(rows)); scanner.Next(); {
		c.extras[scanner.Row().Ordinal].image = snapshot.KeyImage(rows.Table, scanner.Row().After)
	}
	return c.rows.digest(ctx, t, rows, func(e *entry, row int64) error {
		e.unmasked, e.image = c.extras[row].unmasked, c.extras[row].image
		return add(e)
	})
}

// judgeAll judges the entries key by key. It replaces them with the last
// messages of the keys that need a second scan.
func (c *inspection) judgeAll(ctx context.Context) (again bool, err error) {
	for _, t := range c.topic.tables {
		t.unsettled = false
	}
	c.deletes = nil // the topic may have more partitions by now
	var g keyGroup
	err = c.entries.drain(ctx, c.selection, c.topic.name, func(record []byte) error {
		if key := keyDigest(record); key != g.key {
			if err := c.settle(ctx, &g); err != nil {
				return err
			}
			g.reset(key)
		}
		c.extend(&g, g.decode(record))
		return nil
	})
	if err == nil {
		err = c.settle(ctx, &g)
	}
	c.rechecking = slices.ContainsFunc(c.topic.tables, func(t *table) bool { return t.unsettled })
	return c.rechecking, err
}
