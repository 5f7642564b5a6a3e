package verify

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// These keep one SQL condition within the range optimizer's memory, beyond which the server scans.
const (
	keysPerLookup    = 256
	numbersPerLookup = 4096
)

// MovedRows is a search for the rows whose messages were removed by deletes from other tables of their topic.
type MovedRows struct {
	Deleted  []Parents
	Searched map[tablename.Ref]bool // lets it resume after an error
	Send     Send

	GiveUp     func(tablename.Name, error) // only a full comparison can follow the keys of this table
	Unsearched func(drift.SinkTable)       // a lookup would scan this table
}

// mergedTables describes the tables of a topic until the next DDL statement.
type mergedTables struct {
	*selection
	indexes    map[tablename.Ref]string // for their message keys
	statements int64                    // see state.DriftLog.Statements
}

// deletedKeys has the keys that were deleted from a table.
type deletedKeys struct {
	from    *table
	columns []string
	terms   []string // in SQL: a literal for a key of one column, or else a condition
}

// PublishMovedRows looks up deleted message keys in the other tables of their topics, and publishes
// the rows that it finds. It keeps the tables' definitions for the next call, but no connection.
func (v *Verifier) PublishMovedRows(ctx context.Context, search *MovedRows) error {
	s := v.env
	if err := s.openSource(); err != nil { // the source server may have changed
		return err
	}
	defer func() { s.source.Close() }()
	if err := s.source.WaitVisible(ctx); err != nil {
		return err
	}
	statements := s.opts.Drift.Statements()
	_, routed, err := s.route(ctx, everyTable)
	if err != nil {
		return err
	}
	byTopic := map[string][]Parents{}
	for _, keys := range search.Deleted {
		topic := s.topicOf(ctx, keys.Key.Child.WithCaseless(s.listing.caseless))
		byTopic[topic] = append(byTopic[topic], keys)
	}
	for topic, all := range byTopic {
		m := v.merged[topic]
		if m == nil || m.statements != statements || len(m.tables) != len(routed[topic]) {
			m = &mergedTables{statements: statements}
			if err := m.describe(ctx, s, topic, routed[topic]); err != nil {
				return err
			}
			v.merged[topic] = m
		}
		var deleted []*deletedKeys
		for _, keys := range all {
			d, err := m.decode(keys)
			if err != nil {
				search.GiveUp(keys.Key.Child, err)
				continue
			}
			deleted = append(deleted, d)
		}
		for _, t := range m.tables {
			if err := m.publishFrom(ctx, t, deleted, search); err != nil {
				return err
			}
			search.Searched[t.name] = true
		}
	}
	return nil
}

func everyTable(tablename.Ref) bool { return true }

func (m *mergedTables) describe(ctx context.Context, s *environment, topic string, names []tablename.Ref) (err error) {
	s.opts.Progress(Progress{Unit: "tables"})
	m.selection, err = s.withRenames(ctx, func() (*selection, error) {
		described, err := s.source.DescribeAll(ctx, names)
		all := &selection{env: s, described: described, selected: everyTable}
		if err == nil {
			all.addTopic(ctx, topic, names)
		}
		return all, err
	})
	if err != nil {
		return err
	}
	keys := map[tablename.Ref][]string{}
	for _, t := range m.tables {
		keys[t.name] = t.keyColumnNames()
	}
	m.indexes, err = s.source.Indexes(ctx, keys)
	return err
}

func (t *table) keyColumnNames() (names []string) {
	for _, i := range t.layout.Key {
		names = append(names, strings.ToLower(t.definition.Columns[i].Name))
	}
	return names
}

func (m *mergedTables) decode(keys Parents) (*deletedKeys, error) {
	i := slices.IndexFunc(m.tables, func(t *table) bool {
		return t.name.Folded() == keys.Key.Child
	})
	if i < 0 || !slices.Equal(m.tables[i].keyColumnNames(), keys.Key.Columns) {
		return nil, NotIndexed("the table was dropped, or its key was altered")
	}
	d := &deletedKeys{from: m.tables[i], columns: keys.Key.Columns}
	var k keyColumns
	for _, i := range d.from.layout.Key {
		c := &d.from.definition.Columns[i]
		if c.Class == event.ClassFloat || c.Class == event.ClassDouble {
			return nil, NotIndexed("a lookup may miss the exact value of " + c.Name)
		}
		k.columns = append(k.columns, keyColumn{Column: c})
	}
	if err := k.checkParents(&keys); err != nil {
		return nil, err
	}
	for value := range slices.Chunk(keys.Values, 1) {
		term, err := k.condition(&Parents{Types: k.types(), Values: value})
		if err != nil {
			return nil, err
		}
		if len(k.columns) == 1 {
			term = strings.TrimPrefix(term, tablename.Quote(k.columns[0].Name)+"=")
		}
		d.terms = append(d.terms, term)
	}
	return d, nil
}

// fitIndexOf is false if the table has text where these keys have numbers. To compare those, the
// server converts the text of every row.
func (d *deletedKeys) fitIndexOf(t *table) bool {
	return slices.EqualFunc(d.from.layout.Key, t.layout.Key, func(own, theirs int) bool {
		return !isExactNumber(&d.from.definition.Columns[own]) || isExactNumber(&t.definition.Columns[theirs])
	})
}

func (m *mergedTables) publishFrom(ctx context.Context, t *table, deleted []*deletedKeys, search *MovedRows) error {
	s := m.env
	heldBack := s.driftOf(t, "").WasExcluded
	if search.Searched[t.name] || heldBack || t.result.Dropped || t.result.Refused() {
		return nil
	}
	if t.result.Err != nil {
		return t.result.Err
	}
	index := m.indexes[t.name]
	indexed := index != "" || t.keyIsUnique() // column grants can hide the index
	var terms []string
	columns := t.keyColumnNames()
	for _, d := range deleted {
		if d.from == t || !slices.Equal(d.columns, columns) || d.from.layout.KeyValue != t.layout.KeyValue {
			continue
		}
		if !indexed || !d.fitIndexOf(t) {
			search.Unsearched(s.sinkTable(t.name))
			return nil
		}
		terms = append(terms, d.terms...)
	}
	size := keysPerLookup
	if index != "" && len(columns) == 1 && isExactNumber(&t.definition.Columns[t.layout.Key[0]]) {
		size = numbersPerLookup
	}
	batch := repairBatch{env: s, selection: m.selection, send: search.Send}
	for some := range slices.Chunk(terms, size) {
		s.opts.Progress(Progress{Unit: "keys"})
		err := s.source.Find(ctx, t.name, index, anyOf(columns, some), func(rows *event.Event) error { return batch.addRows(ctx, t, rows) })
		if err != nil {
			return err
		}
	}
	return batch.flush(ctx)
}

// anyOf prefers IN, because the server's time for OR grows faster than the number of terms.
func anyOf(columns, terms []string) string {
	if len(columns) == 1 {
		return tablename.Quote(columns[0]) + " IN (" + strings.Join(terms, ",") + ")"
	}
	return strings.Join(terms, " OR ")
}
