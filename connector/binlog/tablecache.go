package binlog

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// tableCache resolves TABLE_MAP events, and keeps what is known about tables until
// the next DDL statement.
type tableCache struct {
	opt *Options
	at  *location

	defs     map[string]*definition
	recent   [recentTables]*definition // some of defs, by table ID
	defSize  int                       // bytes of defs
	indirect map[tablename.Name]bool   // cached results of Options.WritesIndirectly
	reaches  map[Write]Reach           // cached results of Options.Reach
	refs     []tableRef                // of the open transaction

	cascadesVersion int64 // of defs
}

const recentTables = 64

// tableRef binds a table ID to a table until the transaction ends.
type tableRef struct {
	id    uint64
	table *event.Table // nil: not captured
	def   *definition
}

type definition struct {
	name     tablename.Name
	logged   string       // TableMap.Definition
	id       uint64       // the table ID that it had last
	table    *event.Table // nil: not captured
	unread   *StopError   // why its rows are skipped; if set, table can only count rows
	cascades *Cascades    // nil if its changes affect no captured table
	parent   *event.Table // to read the referenced keys; without names if not captured; may be nil
	tableMap *TableMap    // only its columns; kept until cascades is known
}

// maxDefinitions bounds the bytes of cached table definitions.
const maxDefinitions = 32 << 20

func (c *tableCache) tableMap(r *Raw, start uint64) error {
	if tables, ok := c.opt.Tables.(interface{ Outdated() (bool, error) }); ok {
		outdated, err := tables.Outdated()
		if err != nil {
			return err
		}
		if outdated {
			c.clear()
		}
	}
	if v := c.opt.CascadesVersion; v != nil && v.Load() != c.cascadesVersion {
		c.cascadesVersion = v.Load()
		c.clear()
	}
	d := c.repeated(r.Body())
	if d == nil {
		var err error
		if d, err = c.resolve(r.Body(), start); err != nil {
			return err
		}
	}
	if ref := c.find(d.id); ref != nil {
		ref.table, ref.def = d.table, d
	} else {
		c.refs = append(c.refs, tableRef{d.id, d.table, d})
	}
	return nil
}

// repeated returns the definition of a TABLE_MAP whose ID and bytes were seen
// recently, or nil. The source repeats them for every statement.
func (c *tableCache) repeated(body []byte) *definition {
	if len(body) < tableHeader {
		return nil
	}
	id := le48(body)
	if d := c.recent[id%recentTables]; d != nil && d.id == id && d.logged == string(body[tableHeader:]) {
		return d
	}
	return nil
}

// resolve parses a TABLE_MAP, and finds or builds its definition.
func (c *tableCache) resolve(body []byte, start uint64) (*definition, error) {
	t, err := ParseTableMap(body)
	if err != nil {
		return nil, err
	}
	d, ok := c.defs[string(t.Definition)]
	if (!ok || d.id != t.ID) && c.opt.Reopened != nil && c.opt.Match(string(t.Schema), string(t.Table)) {
		if err := c.opt.Reopened(); err != nil {
			return nil, err
		}
	}
	if !ok {
		first := t // escapes, unlike t
		if d, err = c.define(&first, start); err != nil {
			return nil, err
		}
	}
	d.id, c.recent[t.ID%recentTables] = t.ID, d
	return d, nil
}

func (c *tableCache) define(t *TableMap, start uint64) (*definition, error) {
	d := &definition{name: tablename.Name{Schema: string(t.Schema), Table: string(t.Table)}, logged: string(t.Definition)}
	if c.opt.Match(d.name.Schema, d.name.Table) {
		t.Version = c.opt.Server.Version
		table, unread, err := c.table(t)
		if err != nil {
			var stop *StopError
			switch {
			case errors.As(err, &stop):
				remedy := stop.Fix
				if stop.OfTable && (c.opt.Unread == nil || c.opt.Unread.Decide == nil) && countable(t) != nil {
					remedy += "; to skip and count such rows, set on_table_error: skip"
				}
				located := c.at.stopTable(stop.Code, start, d, stop.Problem, remedy, stop.Err)
				located.OfTable = stop.OfTable
				return nil, located
			case errors.Is(err, ErrMalformed):
				return nil, fmt.Errorf("table %s: %w", d.name, err)
			}
			return nil, err
		}
		d.table, d.unread = table, unread
	}
	size := len(t.Definition) + len(t.Schema) + len(t.Table) + 256
	if c.opt.Cascades != nil {
		d.tableMap = &TableMap{rest: bytes.Clone(t.rest)}
		size += len(t.rest)
	}
	if d.table != nil {
		size += d.table.Memory()
	}
	if c.defSize+size > maxDefinitions {
		c.clear()
	}
	c.defs[d.logged] = d
	c.defSize += size
	return d, nil
}

// clear forgets everything cached about tables.
func (c *tableCache) clear() {
	clear(c.defs)
	clear(c.recent[:])
	clear(c.indirect)
	clear(c.reaches)
	c.defSize = 0
}

// find returns nil if the open transaction has not mapped the ID.
func (c *tableCache) find(id uint64) *tableRef {
	for i := range c.refs {
		if c.refs[i].id == id {
			return &c.refs[i]
		}
	}
	return nil
}

// endTransaction forgets the table IDs.
func (c *tableCache) endTransaction() {
	clear(c.refs)
	c.refs = c.refs[:0]
}

// writesIndirectly caches Options.WritesIndirectly.
func (c *tableCache) writesIndirectly(table tablename.Name) (bool, error) {
	indirect, cached := c.indirect[table]
	if cached || c.opt.WritesIndirectly == nil {
		return indirect, nil
	}
	indirect, err := c.opt.WritesIndirectly(table.Schema, table.Table)
	if err == nil {
		putBounded(&c.indirect, table, indirect)
	}
	return indirect, err
}

func (c *tableCache) reach(w Write) (Reach, error) {
	if c.opt.Reach == nil {
		return Reach{Reason: "that may change other tables"}, nil
	}
	if reach, cached := c.reaches[w]; cached {
		return reach, nil
	}
	reach, err := c.opt.Reach(w)
	if err == nil {
		putBounded(&c.reaches, w, reach)
	}
	return reach, err
}
