package event

import (
	"reflect"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Definition describes a table before or after a DDL statement. It is
// immutable.
type Definition struct {
	Charset string // default character set; "" when not known
	Columns []DefinedColumn

	// Without a primary key: the columns of the first unique key that is NOT NULL.
	UniqueKey        []string
	UniqueKeyUnknown bool
}

// DefinedColumn is a column of a [Definition], as information_schema shows it.
type DefinedColumn struct {
	Name     string
	Type     string // DATA_TYPE in lower case: "varchar"; "json" where MariaDB stores it as text
	SQLType  string // COLUMN_TYPE: "varchar(20)"
	Charset  string // "" if the column has no character set
	Fraction uint64 // DATETIME_PRECISION
	Members  []string
	Nullable bool
	Unsure   bool // nullability is unknown
	Key      int  // 1-based position in the primary key, or 0
}

// Unsigned reports whether the column is declared UNSIGNED or ZEROFILL.
func (c *DefinedColumn) Unsigned() bool { return strings.Contains(c.SQLType, " unsigned") }

// Defined holds a table's definitions before and after a statement.
type Defined struct {
	tablename.Name
	Before, After *Definition // nil if the table does not exist or is unknown
}

// Definition returns a table's known definitions before and after the
// statement.
func (s *Statement) Definition(name tablename.Name) (before, after *Definition) {
	if s == nil {
		return nil, nil
	}
	for i := range s.Defined {
		if d := &s.Defined[i]; d.Name == name {
			return d.Before, d.After
		}
	}
	return nil, nil
}

// PrimaryKey returns the names of the primary key's columns in the order of the key.
func (d *Definition) PrimaryKey() []string {
	var key []string
	for next := 1; ; next++ {
		found := false
		for i := range d.Columns {
			if d.Columns[i].Key == next {
				key, found = append(key, d.Columns[i].Name), true
			}
		}
		if !found {
			return key
		}
	}
}

// memory returns the bytes that the definition occupies.
func (d *Definition) memory() int {
	if d == nil {
		return 0
	}
	n := 64 + len(d.Charset)
	for i := range d.Columns {
		c := &d.Columns[i]
		n += 144 + len(c.Name) + len(c.Type) + len(c.SQLType) + len(c.Charset)
		for _, m := range c.Members {
			n += 16 + len(m)
		}
	}
	return n
}

// SameRows reports whether two definitions are known to give rows the same columns and keys. Either may be nil.
func (d *Definition) SameRows(other *Definition) bool {
	if d == nil || other == nil || d.UniqueKeyUnknown || other.UniqueKeyUnknown {
		return false
	}
	return reflect.DeepEqual(d.Columns, other.Columns) && slices.Equal(d.UniqueKey, other.UniqueKey)
}
