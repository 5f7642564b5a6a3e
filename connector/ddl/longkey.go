package ddl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// MariaDB implements a unique key that is too long for its engine, or has USING
// HASH, as a hash in a hidden column, which the binlog includes. A definition may
// have more such columns than the binlog, but never fewer.

// Key lengths in bytes.
const (
	shortestKeyLimit = 767
	longestKeyLimit  = 3072
)

// hashLongKeys adds the hidden columns of the keys that the statement has added
// or lengthened. It returns false if that depends on unknown server settings.
// The table must already have its new columns and keys.
func (e *editor) hashLongKeys() bool {
	t := e.table
	if len(e.indexes.added) > maxOtherIndexes { // no server allows so many
		return false
	}
	limit := uint64(shortestKeyLimit)
	if t.InnoDB && e.srv.LongKeys {
		limit = longestKeyLimit
	}
	for _, k := range e.indexes.added {
		switch least, most := t.keyBytes(k); {
		case k.Hash:
			t.addHashColumn(cmp.Or(k.Name, k.Parts[0].Column), k.Name == "")
		case most > limit && (least <= longestKeyLimit || t.Keys == nil):
			return false
		}
	}
	if t.Keys == nil {
		return true
	}
	hashedBefore := len(e.hidden)
	t.Keys.Unique = slices.DeleteFunc(t.Keys.Unique, func(k UniqueKey) bool {
		least, _ := t.keyBytes(k)
		if least <= longestKeyLimit || k.Hash {
			return false
		}
		t.Keys.Others = append(t.Keys.Others, k.Name) // it can no longer be promoted
		t.addHashColumn(k.Name, k.Unsure)
		return true
	})
	if hashedBefore > 0 && (len(e.drop) > 0 || slices.ContainsFunc(e.old, func(old string) bool { return old != "" })) {
		t.Keys = nil // a hashed key may have become short
	}
	return true
}

// addHashColumn adds the hidden column of a key. If unsure, the key's name may have a number appended.
func (t *Table) addHashColumn(owner string, unsure bool) {
	n := 1
	if unsure {
		owner += " " // no DROP INDEX matches; the binlog reveals a surplus hidden column
	}
	for t.find(fmt.Sprint("DB_ROW_HASH_", n)) >= 0 {
		n++
	}
	t.Columns = append(t.Columns, Column{Name: fmt.Sprint("DB_ROW_HASH_", n), Hidden: owner, Invisible: true, AsLogged: true})
}

// keyBytes returns bounds for the length of a key.
func (t *Table) keyBytes(k UniqueKey) (least, most uint64) {
	const unbounded = 1 << 32
	for _, part := range k.Parts {
		i := t.find(part.Column)
		if i < 0 {
			return 0, unbounded
		}
		c := &t.Columns[i]
		n := c.Octets
		switch {
		case part.Prefix > 0:
			n = part.Prefix * max(width(c.Charset), 1)
		case strings.HasSuffix(c.DataType, "text"), strings.HasSuffix(c.DataType, "blob"):
			n = unbounded
		case n == 0:
			most += 32 // no other type takes more
		}
		least, most = least+n, most+n
	}
	return least, most
}
