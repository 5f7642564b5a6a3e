package connector

import (
	"math"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// ColumnSelector chooses the columns that a destination captures. It must be
// safe for concurrent use. Its errors stop the reader.
type ColumnSelector interface {
	// Covers reports, from its name and lineage, whether columns of a table may be removed.
	Covers(t *event.Table) bool

	// Removed reports which columns of a covered table are removed. That includes
	// all without a name. The names of up to unreadable columns are unknown.
	// A table that loses a key column has no key.
	Removed(t *event.Table, unreadable int) ([]bool, error)
}

// narrows reports whether the destination may remove columns of a table.
func (defs *definitions) narrows(t *event.Table) bool {
	return defs.opt.Columns != nil && defs.opt.Columns.Covers(t)
}

// columnRuleStop makes an error of the ColumnSelector permanent.
func columnRuleStop(d *diagnose.Diagnoser, t *event.Table, err error) *StopError {
	m := errcode.Describe(err)
	stop := d.Fatal(errcode.SourceColumnRule, m.Summary(), m.Fix, nil)
	if t != nil {
		stop.Schema, stop.Table = t.Schema, t.Name
	}
	return stop
}

const (
	maxScratch        = 64 << 10 // bytes of the largest event that is rewritten in place
	bitmapBlock       = 1 << 10
	maxNarrowedTables = 16 << 20 // bytes of cached tables (I9)
)

// narrower removes columns from the events of one reader.
type narrower struct {
	tables    map[*event.Table]*event.Table // with the removed columns Hidden, or for blankRows; nil if there are none
	size      int
	scratch   []byte
	bitmaps   []byte
	logged    map[tablename.Name]bool
	inherited map[string]bool // rules that were logged
}

// narrow removes the columns that are not captured from an event that nobody
// has seen yet. That includes snapshot chunks that were saved under older rules.
func (r *reader) narrow(e *event.Event) error {
	if e.Kind != event.Rows || e.Table == nil {
		return nil
	}
	err := r.narrower.rows(r.c, e)
	if err == nil {
		return nil
	}
	stop := columnRuleStop(r.c.diag, e.Table, err)
	stop.File, stop.Offset, stop.GTID = e.File, e.Start, e.Txn.GTID
	stop.OfTable = true
	return stop
}

func (n *narrower) rows(c *Connector, e *event.Event) (err error) {
	marked, known := n.tables[e.Table]
	if !known {
		if n.tables == nil || n.size > maxNarrowedTables {
			*n = narrower{tables: map[*event.Table]*event.Table{}, logged: map[tablename.Name]bool{}, inherited: map[string]bool{}}
		}
		if marked, err = n.mark(c, e); err != nil {
			return err
		}
		n.tables[e.Table] = marked
		n.size += 3 * e.Table.Memory()
	}
	if marked == nil {
		return nil
	}
	if marked.Shown() == marked {
		blankRows(e, marked)
		return nil
	}
	raw := e.Raw
	if e.Snapshot() != nil || len(raw) > maxScratch { // readers share the rows of a chunk
		_, err = marked.StripEvent(make([]byte, 0, len(raw)+len(e.Images.Before)+len(e.Images.After)), e)
		return err
	}
	if n.scratch, err = marked.StripEvent(n.scratch[:0], e); err != nil {
		return err
	}
	e.Raw = raw[:copy(raw, e.Raw)]
	e.Images = event.Images{Before: n.keep(e.Images.Before), After: n.keep(e.Images.After)}
	return nil
}

// blankRows serves a table whose columns are all removed. A row needs a column, so t has
// one, which gets empty strings.
func blankRows(e *event.Event, t *event.Table) {
	const imageBytes = 2 // the NULL bitmap and the length
	e.Table = t
	e.Partial = false
	e.Raw = nil
	for _, bitmap := range []*[]byte{&e.Images.Before, &e.Images.After} {
		if *bitmap != nil {
			*bitmap = t.AllColumns()
			e.Raw = append(e.Raw, make([]byte, imageBytes*int(e.Rows))...)
		}
	}
}

// removesKey reports whether a key column is among the removed ones. The rest of the key identifies no row.
func removesKey(t *event.Table, removed []bool) bool {
	return slices.ContainsFunc(slices.Concat(t.Key, t.UniqueKey), func(i int) bool { return removed[i] && t.Columns[i].Name != "" })
}

// keep returns a lasting copy of a bitmap.
func (n *narrower) keep(bitmap []byte) []byte {
	if bitmap == nil {
		return nil
	}
	if cap(n.bitmaps)-len(n.bitmaps) < len(bitmap) {
		n.bitmaps = make([]byte, 0, bitmapBlock)
	}
	n.bitmaps = append(n.bitmaps, bitmap...)
	return slices.Clip(n.bitmaps[len(n.bitmaps)-len(bitmap):])
}

// mark returns the entry of narrower.tables for the table of e.
func (n *narrower) mark(c *Connector, e *event.Event) (*event.Table, error) {
	t, unreadable := e.Table, 0
	if !c.defs.narrows(t) {
		return nil, nil
	}
	for i := range t.Columns {
		if t.Columns[i].Name == "" {
			unreadable++
		}
	}
	if name := t.TableName(); unreadable > 0 && !n.logged[name] {
		n.logged[name] = true
		c.log.Info("columns without a SELECT grant are not captured", "table", name.String(), "columns", unreadable)
	}
	n.logInherited(c, t)
	if e.Snapshot() != nil {
		unreadable = math.MaxInt // the query has left out the excluded columns
	}
	removed, err := c.opt.Columns.Removed(t, unreadable)
	if !slices.Contains(removed, true) {
		return nil, err
	}
	marked := *t
	marked.Columns = slices.Clone(t.Columns)
	for i := range removed {
		marked.Columns[i].Hidden = removed[i]
	}
	if removesKey(t, removed) {
		marked.Key = nil
		marked.UniqueKey = nil
	}
	if !slices.Contains(removed, false) {
		marked.Columns = []event.Column{{Name: t.Columns[0].Name, Type: event.TypeVarchar, Meta: 4, Charset: "utf8mb4"}}
		marked.RowEnd = 0
	}
	return &marked, marked.Compile()
}

// logInherited logs once each rule that a table inherits, and each generated column that it loses.
func (n *narrower) logInherited(c *Connector, t *event.Table) {
	rules, ok := c.opt.Columns.(interface {
		Inherited(*event.Table) []string
		Generated(*event.Table) []string
	})
	if !ok {
		return
	}
	table := t.FullName()
	logOnce := func(message string, notes []string) {
		for _, rule := range notes {
			if !n.inherited[table+rule] {
				n.inherited[table+rule] = true
				c.log.Info(message, "table", table, "rule", rule)
			}
		}
	}
	logOnce("table inherits a column rule", rules.Inherited(t))
	logOnce("generated column is removed", rules.Generated(t))
}

// capturedColumns returns the definition of the columns that a query may select.
func (defs *definitions) capturedColumns(sv *source.Server, n tablename.Name, def *ddl.Table) (*ddl.Table, error) {
	t := defs.tableNamed(sv, n)
	if !defs.narrows(t) {
		return def, nil
	}
	if def.KeyUnreadable() {
		return nil, defs.diag.Fatal(errcode.SourceColumnRule, "user "+defs.opt.Config.Source.User+" lacks SELECT on a primary key column of table "+n.String(), "grant it", nil)
	}
	for i, k := range def.Columns {
		if k.Unreadable() || k.Hidden != "" {
			k.Name = ""
		}
		if t.Columns = append(t.Columns, event.Column{Name: k.Name}); k.Key > 0 && !k.RowEnd {
			t.Key = append(t.Key, i)
		}
	}
	if len(t.Key) == 0 {
		t.UniqueKey, _ = def.PromotedKey()
	}
	unreadable := 0
	if def.Incomplete() {
		unreadable = math.MaxInt
	}
	removed, err := defs.opt.Columns.Removed(t, unreadable)
	if err != nil {
		return nil, columnRuleStop(defs.diag, t, err)
	}
	if !slices.Contains(removed, false) {
		return nil, defs.diag.Fatal(errcode.SourceColumnRule, "inherited rules remove all columns of table "+n.String(), "exclude the table, or set inherit: false for it", nil)
	}
	captured := *def
	captured.Columns = nil
	keyless := removesKey(t, removed)
	if keyless {
		captured.Keys = &ddl.Keys{}
	}
	for i, k := range def.Columns {
		if keyless {
			k.Key = 0
		}
		if !removed[i] {
			captured.Columns = append(captured.Columns, k)
		} else if k.RowEnd && !defs.opt.allVersions() {
			captured.Versioned = false // or the query would select history rows
		}
	}
	return &captured, nil
}

// ReadProbe returns a query that is denied if the account lacks SELECT on a
// table. Column-level grants suffice for a table with column rules.
func (defs *definitions) ReadProbe(sv *source.Server, n tablename.Name) string {
	if defs.narrows(defs.tableNamed(sv, n)) {
		return "SELECT 1 FROM " + n.Quoted() + " LIMIT 0"
	}
	return "SELECT * FROM " + n.Quoted() + " LIMIT 0"
}
