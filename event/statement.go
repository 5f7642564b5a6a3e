package event

import (
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/rowquery"
)

// Action is what a statement does to an object.
type Action string

// The actions.
const (
	ActionCreate   Action = "create"
	ActionAlter    Action = "alter"
	ActionDrop     Action = "drop"
	ActionRename   Action = "rename"
	ActionTruncate Action = "truncate"
)

// Object is a type of database object.
type Object string

// Object types. Tables, views and sequences share a namespace.
const (
	ObjectTable     Object = "table"
	ObjectTemporary Object = "temporary table" // private to a session; its rows are not logged
	ObjectView      Object = "view"
	ObjectSequence  Object = "sequence" // MariaDB
	ObjectDatabase  Object = "database"
	ObjectTrigger   Object = "trigger"
	ObjectProcedure Object = "procedure"
	ObjectFunction  Object = "function"
	ObjectEvent     Object = "event"
	ObjectPackage   Object = "package" // MariaDB; its body, too
	ObjectLibrary   Object = "library" // MySQL
)

// named reports whether objects of this kind have names that patterns of tables are about.
func (o Object) named() bool { return o == ObjectTable || o == ObjectView || o == ObjectSequence }

// Impact says what altering a table can do to its rows and their keys. A lower value is worse.
type Impact uint8

// The impacts.
const (
	ImpactUnknown    Impact = iota // they may have changed
	ImpactDefinition               // they have changed only if the table's [Definition] has
	ImpactNone
)

// Change is what a statement does to one object.
type Change struct {
	Action Action
	Object Object
	Moved  bool // the table gains unlogged rows, from a partition exchange or conversion or a tablespace import
	Purged bool `json:",omitempty"` // the table loses the rows of dropped or truncated partitions

	Replaces bool   `json:",omitempty"` // CREATE OR REPLACE of a table or database, which drops any earlier one
	Impact   Impact `json:",omitempty"` // of altering a table

	Index  Action // ActionCreate or ActionDrop if the first clause creates or drops an index
	Schema string
	Name   string         // empty for a database
	Old    tablename.Name // ActionRename: the former name; Schema and Name are the new one
	Like   tablename.Name // CREATE TABLE ... LIKE: the copied table
	On     tablename.Name // CREATE TRIGGER: the trigger's table
}

// Target returns the name of the object, which is the new one after a rename.
func (c Change) Target() tablename.Name { return tablename.Name{Schema: c.Schema, Table: c.Name} }

// Statement lists the objects that a DDL statement names, including those that
// IF EXISTS skips. It is the same in every replay.
type Statement struct {
	Changes  []Change // in the order in which they happen
	Whole    bool     // the statement was fully parsed, so Changes is complete
	Caseless bool     // as Table.Caseless; names are in lower case then

	Defined []Defined // table definitions from the schema history, where known

	NoEffect bool `json:",omitempty"` // CREATE TABLE IF NOT EXISTS of a table that the schema history knows

	RenamedColumns []RenamedColumn  `json:",omitempty"` // by ALTER TABLE
	Repaired       []tablename.Name `json:",omitempty"` // by REPAIR TABLE, which may discard rows

	// Query is the SQL behind row changes, and the only field that is set for them. It is
	// opaque; the codec of a sink that asks for it gets [Row.Query].
	Query *rowquery.Text `json:"-"`
}

// RenamedColumn holds the names of a column before and after a statement.
type RenamedColumn struct{ Old, New string }

// First returns the first change, or the zero Change.
func (s *Statement) First() Change {
	if s == nil || len(s.Changes) == 0 {
		return Change{}
	}
	return s.Changes[0]
}

// Concerns reports whether the statement may affect a matching table, under its
// old or new name, or a matching database. It returns true if the statement
// names nothing or was not fully parsed. Temporary tables never match.
func (s *Statement) Concerns(table func(schema, table string) bool, schema func(string) bool) bool {
	if s == nil || !s.Whole || len(s.Changes) == 0 {
		return true
	}
	for i := range s.Changes {
		c := &s.Changes[i]
		switch {
		case c.Object == ObjectTemporary:
		case !c.Object.named():
			if schema(c.Schema) {
				return true
			}
		case table(c.Schema, c.Name), c.Old != (tablename.Name{}) && table(c.Old.Schema, c.Old.Table):
			return true
		}
	}
	return false
}

// Brought calls f for each table that gains rows without row events, through a
// rename or a move. It returns false if the list may be incomplete.
func (s *Statement) Brought(f func(tablename.Name)) bool {
	if s == nil {
		return true // the text of none that does is withheld
	}
	for i := range s.Changes {
		if c := &s.Changes[i]; c.Object == ObjectTable && (c.Action == ActionRename || c.Moved) {
			f(c.Target())
		}
	}
	return s.Whole
}

// Memory returns the bytes that the statement occupies.
func (s *Statement) Memory() int {
	if s == nil {
		return 0
	}
	n := 32
	for _, r := range s.RenamedColumns {
		n += 32 + len(r.Old) + len(r.New)
	}
	for _, r := range s.Repaired {
		n += 32 + len(r.Schema) + len(r.Table)
	}
	for i := range s.Changes {
		c := &s.Changes[i]
		n += 176 + len(c.Schema) + len(c.Name) + len(c.Old.Schema) + len(c.Old.Table) + len(c.Like.Schema) + len(c.Like.Table) + len(c.On.Schema) + len(c.On.Table)
	}
	for i := range s.Defined {
		d := &s.Defined[i]
		n += 64 + len(d.Schema) + len(d.Table) + d.Before.memory() + d.After.memory()
	}
	return n
}
