package simulated

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
)

// Schema is the database of all tables.
const Schema = "shop"

// Secret is the value of every row's column "secret".
const Secret = "s3cret"

// RowID names a row.
type RowID struct {
	Table string
	Key   int64
}

// Op is what a [Statement] does.
type Op int

// The operations. Where a row is missing, Delete and Rekey insert it instead.
const (
	Upsert Op = iota
	Delete
	Rekey // moves the row to an unused key
	Alter // adds a column to the table; it must be alone in its transaction
)

// Statement changes one row or table.
type Statement struct {
	Op Op
	RowID
	Large bool // the new row exceeds the brokers' limit
}

// Change is what one message reports: a new row, a deleted row or an altered table.
// A Rekey yields two.
type Change struct {
	Op Op
	RowID
	Version     int64 // unique, and rising
	Replaces    int64 // the version of the row before, or 0
	Transaction int64 // the first version of its transaction
	Columns     int   // of its table
	Large       bool  // its message exceeds the brokers' limit
	Unreadable  bool  // see Database.Commit
}

// row is one version of a row. Version 0 means that there is none.
type row struct {
	RowID
	version int64
	large   bool
}

// apply performs a statement as a part of t.
func (db *Database) apply(t *transaction, s Statement) {
	before := db.rows[s.RowID]
	if before.version == 0 && s.Op != Alter {
		s.Op = Upsert
	}
	after := row{RowID: s.RowID, large: s.Large}
	switch s.Op {
	case Alter:
		db.alter(t, s.Table)
		return
	case Upsert:
		after.version = db.record(t, Change{Op: Upsert, RowID: s.RowID, Replaces: before.version, Large: before.large || after.large})
	case Delete, Rekey:
		db.record(t, Change{Op: Delete, RowID: s.RowID, Replaces: before.version, Large: before.large})
		delete(db.rows, s.RowID)
	}
	if s.Op == Rekey {
		for after.Key == before.Key || db.rows[after.RowID].version != 0 {
			after.Key++
		}
		after.version = db.record(t, Change{Op: Upsert, RowID: after.RowID, Large: after.large})
	}
	if after.version != 0 {
		db.rows[after.RowID] = after
	}
	t.events = append(t.events, rowsEvent(db.definitions[s.Table], before, after))
}

// record adds a change to t, and returns its version.
func (db *Database) record(t *transaction, c Change) int64 {
	c.Version, c.Transaction = int64(len(db.changes))+1, t.id
	c.Columns, c.Unreadable = len(db.definitions[c.Table].Columns), t.unreadable
	db.changes = append(db.changes, c)
	t.changes = append(t.changes, c)
	return c.Version
}

const alterFormat = "ALTER TABLE %s ADD COLUMN added%d TINYINT"

func (db *Database) alter(t *transaction, table string) {
	version := db.record(t, Change{Op: Alter, RowID: RowID{table, -1}})
	added := event.Column{Name: fmt.Sprint("added", version), Type: 1}
	db.definitions[table] = definition(table, append(slices.Clone(db.definitions[table].Columns), added))
	sql := fmt.Sprintf(alterFormat, table, version)
	described := ddl.Describe(&ddl.Statement{Text: sql, Schema: Schema}, ddl.Server{Version: 80400})
	t.events = append(t.events, event.Event{Kind: event.DDL, Schema: Schema, Raw: []byte(sql), Stmt: described})
}

// firstColumns are those of a table that was never altered.
var firstColumns = []event.Column{
	{Name: "id", Type: 8},
	{Name: "version", Type: 8},
	{Name: "secret", Type: 15, Meta: 200, Charset: "utf8mb4"},
	{Name: "padding", Type: 15, Meta: 4000, Charset: "utf8mb4"},
}

func definition(name string, columns []event.Column) *event.Table {
	t := &event.Table{Schema: Schema, Name: name, Key: []int{0}, Columns: slices.Clone(columns)}
	if err := t.Compile(); err != nil {
		panic(err)
	}
	return t
}

func rowsEvent(table *event.Table, before, after row) event.Event {
	e := event.Event{Kind: event.Rows, Op: event.Update, Table: table, Rows: 1}
	if before.version == 0 {
		e.Op = event.Insert
	} else {
		e.Images.Before, e.Raw = table.AllColumns(), before.appendImage(e.Raw, table)
	}
	if after.version == 0 {
		e.Op = event.Delete
	} else {
		e.Images.After, e.Raw = table.AllColumns(), after.appendImage(e.Raw, table)
	}
	return e
}

func nullBitmapSize(table *event.Table) int { return (len(table.Columns) + 7) / 8 }

func (r row) appendImage(dst []byte, table *event.Table) []byte {
	dst = append(dst, make([]byte, nullBitmapSize(table))...)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(r.Key))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(r.version))
	dst = append(append(dst, byte(len(Secret))), Secret...)
	padding := ""
	if r.large {
		padding = strings.Repeat("x", messageLimit)
	}
	dst = append(binary.LittleEndian.AppendUint16(dst, uint16(len(padding))), padding...)
	return append(dst, make([]byte, len(table.Columns)-len(firstColumns))...)
}

// Changes returns all changes so far. The one at index i has version i+1.
func (db *Database) Changes() []Change {
	db.mu.Lock()
	defer db.mu.Unlock()
	return slices.Clip(db.changes)
}

// Successor returns the version that has updated or deleted a row's version, or 0.
func (db *Database) Successor(version int64) int64 {
	return 1 + int64(slices.IndexFunc(db.Changes(), func(c Change) bool { return c.Replaces == version }))
}

// Versions returns the changes that a binlog event reports.
func (db *Database) Versions(e *event.Event) []int64 {
	switch {
	case e.Kind == event.DDL:
		return []int64{AlterVersion(string(e.Raw))}
	case e.Kind != event.Rows || e.Table == nil:
		return nil
	}
	version := int64(binary.LittleEndian.Uint64(e.Raw[nullBitmapSize(e.Table)+8:])) // of the first image
	if e.Op != event.Insert {
		version = db.Successor(version)
	}
	if e.Op == event.Update && db.Changes()[version-1].Op == Delete {
		return []int64{version, version + 1}
	}
	return []int64{version}
}

// AlterVersion returns the version of an Alter with that text, or 0.
func AlterVersion(sql string) (version int64) {
	_, _ = fmt.Sscanf(sql, alterFormat, new(string), &version)
	return version
}
