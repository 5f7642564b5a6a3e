package binlog

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// tableRef binds a table ID to a table until the transaction ends.
type tableRef struct {
	id    uint64
	table *event.Table // nil: not captured
	def   *definition
}

type definition struct {
	schema, name string
	id           uint64       // the table ID that it had last
	table        *event.Table // nil: not captured
	unread       *StopError   // why its rows are skipped; if set, table can only count rows
	cascades     *Cascades    // nil if its changes affect no captured table
	parent       *event.Table // to read the referenced keys; without names if not captured; may be nil
	tableMap     *TableMap    // only its columns; kept until cascades is known
}

// maxDefinitions bounds the bytes of cached table definitions.
const maxDefinitions = 32 << 20

func (m *Machine) tableMap(r *Raw, start uint64) error {
	t, err := ParseTableMap(r.Body())
	if err != nil {
		return err
	}
	if tables, ok := m.opt.Tables.(interface{ Outdated() (bool, error) }); ok {
		outdated, err := tables.Outdated()
		if err != nil {
			return err
		}
		if outdated {
			m.clearTableCache()
		}
	}
	d, ok := m.defs[string(t.Definition)]
	if (!ok || d.id != t.ID) && m.opt.Reopened != nil && m.opt.Match(string(t.Schema), string(t.Table)) {
		if err := m.opt.Reopened(); err != nil {
			return err
		}
	}
	if !ok {
		first := t // escapes, unlike t
		if d, err = m.define(&first, start); err != nil {
			return err
		}
	}
	d.id = t.ID
	for i := range m.tables {
		if m.tables[i].id == t.ID {
			m.tables[i] = tableRef{t.ID, d.table, d}
			return nil
		}
	}
	m.tables = append(m.tables, tableRef{t.ID, d.table, d})
	return nil
}

func (m *Machine) define(t *TableMap, start uint64) (*definition, error) {
	d := &definition{schema: string(t.Schema), name: string(t.Table)}
	if m.opt.Match(d.schema, d.name) {
		t.Version = m.opt.Server.Version
		table, unread, err := m.table(t)
		if err != nil {
			var stop *StopError
			switch {
			case errors.As(err, &stop):
				remedy := stop.Remedy
				if stop.OfTable && (m.opt.Unread == nil || m.opt.Unread.Decide == nil) && countable(t) != nil {
					remedy += "; to skip and count such rows, set on_table_error: skip"
				}
				located := m.stopTable(errcode.Code(stop.Code), start, d, stop.What, remedy, stop.Err)
				located.OfTable = stop.OfTable
				return nil, located
			case errors.Is(err, ErrMalformed):
				return nil, fmt.Errorf("table %s.%s: %w", d.schema, d.name, err)
			}
			return nil, err
		}
		d.table, d.unread = table, unread
	}
	size := len(t.Definition) + len(d.schema) + len(d.name) + 256
	if m.opt.Cascades != nil {
		d.tableMap = &TableMap{rest: bytes.Clone(t.rest)}
		size += len(t.rest)
	}
	if d.table != nil {
		size += d.table.Memory()
	}
	if m.defSize+size > maxDefinitions {
		m.clearTableCache()
	}
	m.defs[string(t.Definition)] = d
	m.defSize += size
	return d, nil
}

// clearTableCache clears everything cached about tables.
func (m *Machine) clearTableCache() {
	clear(m.defs)
	clear(m.indirect)
	m.defSize = 0
}
