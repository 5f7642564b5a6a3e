package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// readIndexes reads primary and unique keys, and adds the hidden columns of
// functional indexes and of MariaDB's long hash keys.
func (k *tableBatch) readIndexes(where string, memory map[tablename.Name]bool) error {
	expression := "''"
	if !k.sv.MariaDB && k.sv.Dialect().Version >= 80013 {
		expression = "EXPRESSION"
	}
	r, err := k.session.Query(k.ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, INDEX_NAME, SEQ_IN_INDEX, COLUMN_NAME, NON_UNIQUE, INDEX_TYPE, "+expression+", SUB_PART FROM information_schema.STATISTICS"+where+
		" ORDER BY TABLE_SCHEMA, TABLE_NAME, INDEX_NAME, SEQ_IN_INDEX")
	if err != nil {
		return err
	}
	for i := range r.Rows() {
		n := r.TableName(i)
		t := k.tables[n]
		if t == nil {
			continue
		}
		index, part := r.Owned(i, 2), int(r.Number(i, 3))
		unique := r.Number(i, 5) == 0
		longHash := k.sv.MariaDB && unique && r.Text(i, 6) == "HASH" && !memory[n]
		if index != "PRIMARY" {
			addKeyPart(t, index, ddl.KeyPart{Column: r.Owned(i, 4), Prefix: r.Number(i, 8)}, unique && !longHash && r.Text(i, 7) == "")
		}
		switch {
		case r.Text(i, 7) != "":
			t.Columns = append(t.Columns, ddl.Column{Name: ddl.HiddenName(index, part-1), Hidden: index, Invisible: true, AsLogged: true})
		case index == "PRIMARY":
			if j := slices.IndexFunc(t.Columns, func(c ddl.Column) bool { return c.Name == r.Text(i, 4) }); j >= 0 {
				t.Columns[j].Key = part
			} else if t.Incomplete() && !isRowEnd(t, r.Text(i, 4)) {
				t.MarkKeyUnreadable(part)
			}
		case longHash && part == 1:
			n := 1
			for _, c := range t.Columns {
				if strings.HasPrefix(c.Name, "DB_ROW_HASH_") {
					n++
				}
			}
			t.Columns = append(t.Columns, ddl.Column{Name: fmt.Sprintf("DB_ROW_HASH_%d", n), Hidden: index, Invisible: true, AsLogged: true})
		}
	}
	return nil
}

// UniqueKey returns the columns of the first unique key over whole NOT NULL
// columns, or nil. It is the Key of snapshot rows under FULL metadata.
func (k *Catalog) UniqueKey(s *source.SQLSession, n tablename.Name) ([]string, error) {
	r, err := s.Query(k.ctx, "SHOW INDEX FROM "+n.Quoted())
	if err != nil {
		return nil, err
	}
	var columns []string
	fit := false
	for i := range r.Rows() {
		if r.Named(i, "Seq_in_index") == "1" {
			if fit {
				break
			}
			columns, fit = nil, true
		}
		name := r.Named(i, "Column_name")
		// A part that is an expression has no name.
		fit = fit && r.Named(i, "Non_unique") == "0" && r.Named(i, "Null") != "YES" && r.Named(i, "Sub_part") == "" && name != ""
		columns = append(columns, name)
	}
	if !fit {
		return nil, nil
	}
	return columns, nil
}

// PromotedKey returns the columns of the key that the server promotes in a table
// without a primary key. Unlike UniqueKey, it rules out virtual and long hash keys.
func PromotedKey(t *ddl.Table) (columns []string) {
	key, _ := t.PromotedKey()
	for _, i := range key {
		columns = append(columns, t.Columns[i].Name)
	}
	return columns
}

// addKeyPart records one part of a secondary index. A single part that cannot be
// promoted disqualifies its index.
func addKeyPart(t *ddl.Table, index string, part ddl.KeyPart, promotable bool) {
	keys := t.Keys
	i := slices.IndexFunc(keys.Unique, func(k ddl.UniqueKey) bool { return k.Name == index })
	switch {
	case slices.Contains(keys.Others, index):
	case !promotable:
		keys.Others = append(keys.Others, index)
		if i >= 0 {
			keys.Unique = slices.Delete(keys.Unique, i, i+1)
		}
	case isRowEnd(t, part.Column): // implicit in every unique key
	case i < 0:
		keys.Unique = append(keys.Unique, ddl.UniqueKey{Name: index, Parts: []ddl.KeyPart{part}})
	default:
		keys.Unique[i].Parts = append(keys.Unique[i].Parts, part)
	}
	keys.Unordered = len(keys.Unique) > 1
}

// addRowTimes adds the implicit system-versioning columns, which precede the
// hidden columns of long unique keys.
func addRowTimes(t *ddl.Table) {
	var hidden []ddl.Column
	if i := slices.IndexFunc(t.Columns, func(c ddl.Column) bool { return c.Hidden != "" }); i >= 0 {
		t.Columns, hidden = t.Columns[:i], slices.Clone(t.Columns[i:])
	}
	t.AddRowTimes()
	t.Columns = append(t.Columns, hidden...)
}

func isRowEnd(t *ddl.Table, column string) bool {
	return t.RowTimes && column == "row_end" || slices.ContainsFunc(t.Columns, func(c ddl.Column) bool { return c.RowEnd && c.Name == column })
}

// orderKeys sorts unique keys into the server's order, which only SHOW INDEX
// guarantees. They stay unordered if the table is gone or access is denied.
func (k *tableBatch) orderKeys(names []tablename.Name) error {
	var failure error
	show := func(n tablename.Name) string { return "SHOW INDEX FROM " + n.Quoted() }
	err := k.session.QueryTables(k.ctx, names, show, func(n tablename.Name, r source.Result, err error) {
		if err != nil {
			if failure == nil && !source.Refused(err) {
				failure = fmt.Errorf("reading the keys of %s: %w", n, err)
			}
			return
		}
		order := map[string]int{}
		for i := range r.Rows() {
			order[r.Named(i, "Key_name")] = i
		}
		keys := k.tables[n].Keys
		slices.SortFunc(keys.Unique, func(a, b ddl.UniqueKey) int { return order[a.Name] - order[b.Name] })
		keys.Unordered = false
	})
	return cmp.Or(err, failure)
}
