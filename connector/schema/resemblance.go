package schema

import (
	"slices"
	"strings"
	"unicode"

	"github.com/binlogmq/binlogmq/connector/ddl"
)

// A plain CREATE TABLE names no original, but INSERT ... SELECT or a dump may fill its table with
// protected rows. Columns alone prove little, because frameworks give most tables the same ones.
// And a wrong exclusion costs a table all its messages, so it needs more evidence than a mask:
//
//	New table          Original       Columns                Resemblance
//	bak_cards          cards          the same               namedCopy
//	cards_archive      cards          the same, and more     namedCopy
//	wp_2_comments      wp_comments    the same, at least 4   lookalike
//	purchase_orders    orders         the same 4, and more   unrelated

// resemblance says which rules a new table takes from a possible original.
type resemblance int

const (
	unrelated resemblance = iota
	lookalike             // column rules
	namedCopy             // also exclusions and filters
)

const (
	// minTellingColumns keeps a small table, such as one with an ID and a name, from matching by chance.
	minTellingColumns = 4

	// wideColumns is the width from which an original counts even if the new table has more columns. In
	// the schemas of TestGuessesInRealSchemas, the widest table that lies within an unrelated one has 7.
	wideColumns = 8
)

// resemble is the only test of a table that no statement links to an original. Its tables may be nil.
func resemble(original, created ddl.Change) resemblance {
	if allColumns(original.Table) == nil || allColumns(created.Table) == nil {
		return unrelated
	}
	o := overlapOf(original.Table, created.Table)
	if o.omitted > 0 || o.shared == 0 {
		return unrelated
	}
	exact := o.added == 0
	nameWithin := slices.Contains(wordsOf(created.Name.Table), original.Name.Table)
	extends := o.shared > 1 && nameWithin && strings.HasPrefix(created.Name.Table, original.Name.Table)
	repeats := exact && nameWithin
	named := repeats || extends
	switch {
	case named && original.Name.Schema == created.Name.Schema:
		return namedCopy
	case named, exact && o.shared >= minTellingColumns, o.shared >= wideColumns:
		return lookalike
	}
	return unrelated
}

// wordsOf returns the parts of a name that no letter adjoins, including the whole name.
func wordsOf(name string) (words []string) {
	isLetter := func(i int) bool { return i >= 0 && i < len(name) && unicode.IsLetter(rune(name[i])) }
	for from := range len(name) {
		for to := from + 1; to <= len(name) && !isLetter(from-1); to++ {
			if !isLetter(to) {
				words = append(words, name[from:to])
			}
		}
	}
	return words
}
