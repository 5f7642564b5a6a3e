// Package tablefilter selects tables with an ordered list of patterns, as the
// tables key of the configuration does. Use it for connector.Options.Tables.
package tablefilter

import "github.com/binlogmq/binlogmq/internal/lib/tablefilter"

// Filter is a compiled pattern list. Its method Match(schema, table) reports
// whether a table is selected. A nil *Filter selects every table outside the
// system schemas. A Filter is safe for concurrent use.
type Filter = tablefilter.Filter

// New compiles patterns of the form "schema.table". In both parts, * matches
// any characters, ? matches one, and a backslash escapes the next character.
//
// A pattern that starts with ! excludes. The last matching pattern wins. A
// table that matches no pattern is selected only if the list is empty or starts
// with an exclusion. System schemas match only when a pattern names them.
//
// Inclusions are case-sensitive, and exclusions are not. The flags (?i) and (?-i)
// before the schema override that, as in "(?i)shop.*" and "!(?-i)shop.Tmp".
//
// New rejects patterns that are recognizably regular expressions.
func New(patterns []string) (*Filter, error) {
	if err := tablefilter.Check(patterns); err != nil {
		return nil, err
	}
	return tablefilter.New(patterns)
}
