// Package tablename has the name of a table, which all packages share.
//
// [Ref] adds whether the source ignores case, for code that matches patterns. A stored document
// that spells the two fields differently has a type SavedName, which converts to and from [Name].
package tablename

import (
	"cmp"
	"strings"
)

// Name names a table or another object of a database, or the database itself if Table is empty.
// The schema history stores it in its default JSON form, so its fields must keep their names and
// have no tags. A document that spells them differently converts to a type of its own.
type Name struct{ Schema, Table string }

// String returns "schema.table", or only the schema for a database.
func (n Name) String() string {
	if n.Table == "" {
		return n.Schema
	}
	return n.Schema + "." + n.Table
}

// Quoted returns the name of a table for use in SQL.
func (n Name) Quoted() string { return Quote(n.Schema) + "." + Quote(n.Table) }

// Quote returns any identifier for use in SQL.
func Quote(identifier string) string { return "`" + strings.ReplaceAll(identifier, "`", "``") + "`" }

// Compare orders names by schema, and then by table. Stored lists and the progress of snapshots rely on this order.
func Compare(a, b Name) int {
	return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(a.Table, b.Table))
}

// Fold returns the name as a source compares it: in lower case if the source is caseless.
func (n Name) Fold(caseless bool) Name {
	if caseless {
		return Name{strings.ToLower(n.Schema), strings.ToLower(n.Table)}
	}
	return n
}

// WithCaseless returns the reference to the table on a source that does or does not ignore case.
func (n Name) WithCaseless(caseless bool) Ref { return Ref{n, caseless} }

// Ref refers to a table of a source. It adds to the name what patterns and rules need to know
// in order to match it. It does not convert to a Name, so code that leaves Caseless out says so
// by selecting the field Name, or by calling Folded.
type Ref struct {
	Name
	Caseless bool // the source ignores case in the names of databases and tables
}

// Folded returns the name as the source compares it.
func (r Ref) Folded() Name { return r.Fold(r.Caseless) }
