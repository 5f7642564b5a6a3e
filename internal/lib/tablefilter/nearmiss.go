package tablefilter

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/spelling"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Spelled returns the schema and the table that a pattern names. Each is empty if it has wildcards.
func Spelled(pattern string) (schema, table string) {
	r, _ := parse(pattern, false) // an invalid pattern names nothing
	return r.tables().Names()
}

var withoutToolTables, _ = New(copyExclusions)

// NearMiss reports whether a pattern may have been meant for a table: one of its two parts
// matches, and the other is misspelled. The tables of a migration tool have similar names by design.
func NearMiss(pattern string, name tablename.Name) bool {
	r, _ := parse(pattern, false) // an invalid pattern matches nothing
	ownSchema, ownTable := r.tables().Names()
	wrongTable := r.lowerSchema.match(strings.ToLower(name.Schema)) && ownTable != "" && spelling.Near(ownTable, name.Table)
	wrongSchema := r.lowerTable.match(strings.ToLower(name.Table)) && ownSchema != "" && spelling.Near(ownSchema, name.Schema)
	return (wrongTable || wrongSchema) && withoutToolTables.MatchName(name)
}

// Misplaced reports whether a pattern selects some tables of one database, of which a list includes
// nothing. That is what a file has after it has moved to a database of another name.
func Misplaced(pattern string, list []string) bool {
	r, _ := parse(pattern, false) // an invalid pattern names nothing
	schema, _ := r.tables().Names()
	wholeDatabase := len(r.table) == 1 && r.table[0].kind == many
	if schema == "" || IsSystem(schema) || wholeDatabase || Implicit(list) {
		return false
	}
	return !slices.ContainsFunc(list, func(other string) bool {
		o, _ := parse(other, false)
		return !o.exclude && o.lowerSchema.match(strings.ToLower(schema))
	})
}

// MatchesInAnyDatabase reports whether a pattern has a table's name, in any letter case.
func MatchesInAnyDatabase(pattern, table string) bool {
	r, _ := parse(pattern, false) // an invalid pattern matches nothing
	return r.lowerTable.match(strings.ToLower(table))
}
