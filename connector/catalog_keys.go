package connector

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/snapshot"
)

// indexes reads primary and unique keys, and adds the hidden columns of
// functional indexes and of MariaDB's long hash keys.
func (k *catalog) indexes(s *session, where string, tables map[ddl.Name]*ddl.Table, memory map[ddl.Name]bool) error {
	expression := "''"
	if !k.sv.mariaDB && k.sv.ddl().Version >= 80013 {
		expression = "EXPRESSION"
	}
	r, err := s.query(k.ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, INDEX_NAME, SEQ_IN_INDEX, COLUMN_NAME, NON_UNIQUE, INDEX_TYPE, "+expression+", SUB_PART FROM information_schema.STATISTICS"+where+
		" ORDER BY TABLE_SCHEMA, TABLE_NAME, INDEX_NAME, SEQ_IN_INDEX")
	if err != nil {
		return err
	}
	for i := range r.rows() {
		n := ddl.Name{Schema: r.text(i, 0), Table: r.text(i, 1)}
		t := tables[n]
		if t == nil {
			continue
		}
		index, part := r.owned(i, 2), int(r.number(i, 3))
		unique := r.number(i, 5) == 0
		longHash := k.sv.mariaDB && unique && r.text(i, 6) == "HASH" && !memory[n]
		if index != "PRIMARY" {
			addKeyPart(t, index, ddl.KeyPart{Column: r.owned(i, 4), Prefix: r.number(i, 8)}, unique && !longHash && r.text(i, 7) == "")
		}
		switch {
		case r.text(i, 7) != "":
			t.Columns = append(t.Columns, ddl.Column{Name: ddl.HiddenName(index, part-1), Hidden: index, Invisible: true, AsLogged: true})
		case index == "PRIMARY":
			if j := slices.IndexFunc(t.Columns, func(c ddl.Column) bool { return c.Name == r.text(i, 4) }); j >= 0 {
				t.Columns[j].Key = part
			} else if t.Incomplete() && !isRowEnd(t, r.text(i, 4)) {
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

// unique returns the columns of the first unique key over whole NOT NULL
// columns, or nil. It is the Key of snapshot rows under FULL metadata.
func (k *catalog) unique(s *session, n ddl.Name) ([]string, error) {
	r, err := s.query(k.ctx, "SHOW INDEX FROM "+snapshot.Quote(n.Schema)+"."+snapshot.Quote(n.Table))
	if err != nil {
		return nil, err
	}
	var columns []string
	fit := false
	for i := range r.rows() {
		if r.named(i, "Seq_in_index") == "1" {
			if fit {
				break
			}
			columns, fit = nil, true
		}
		name := r.named(i, "Column_name")
		// A part that is an expression has no name.
		fit = fit && r.named(i, "Non_unique") == "0" && r.named(i, "Null") != "YES" && r.named(i, "Sub_part") == "" && name != ""
		columns = append(columns, name)
	}
	if !fit {
		return nil, nil
	}
	return columns, nil
}

// promotedKey returns the columns of the key that the server promotes in a table
// without a primary key. Unlike unique, it rules out virtual and long hash keys.
func (k *catalog) promotedKey(s *session, n ddl.Name) (columns []string, err error) {
	set := k.newDefinitionSet()
	err = k.readTables(s, "= "+literal(n.Schema)+" AND TABLE_NAME="+literal(n.Table), true, set)
	if t := set.all[k.sv.ddl().Fold(n)]; t != nil {
		key, _ := t.PromotedKey()
		for _, i := range key {
			columns = append(columns, t.Columns[i].Name)
		}
	}
	return columns, err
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

func isRowEnd(t *ddl.Table, column string) bool {
	return t.RowTimes && column == "row_end" || slices.ContainsFunc(t.Columns, func(c ddl.Column) bool { return c.RowEnd && c.Name == column })
}

// orderKeys sorts unique keys into the server's order, which only SHOW INDEX
// guarantees. They stay unordered if the table is gone or access is denied.
func (k *catalog) orderKeys(s *session, n ddl.Name, keys *ddl.Keys) error {
	r, err := s.queryLocking(k.ctx, "SHOW INDEX FROM "+tableName(n))
	if refused(err) {
		return nil
	}
	if err != nil {
		return err
	}
	order := map[string]int{}
	for i := range r.rows() {
		order[r.named(i, "Key_name")] = i
	}
	slices.SortFunc(keys.Unique, func(a, b ddl.UniqueKey) int { return order[a.Name] - order[b.Name] })
	keys.Unordered = false
	return nil
}
