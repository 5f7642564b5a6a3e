package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Logged describes the contents of a server's TABLE_MAP events that a
// definition does not determine.
type Logged struct {
	Metadata string // binlog_row_metadata; "" where the server does not have it

	// Unique are the columns of the first unique key all of whose columns are NOT NULL and whole: the server logs it as the key of a table
	// that has no primary key.
	Unique []string
}

// Present returns the compiled table that a [Builder] would build from
// TABLE_MAP events under this definition. Like event.Table.Shown, it omits
// hidden columns. o.View and o.From are ignored.
//
// A definition does not determine two properties, which callers do not use:
// collation IDs other than "binary", and whether a temporal column has the
// pre-5.6 format. Present assumes the current format.
func Present(n tablename.Name, def *ddl.Table, o Options, log Logged) (*event.Table, error) {
	o.View = nil
	b := New(o)
	b.wrote = ddl.ParseVersion(o.Version)
	own := *def
	own.Columns = slices.DeleteFunc(slices.Clone(def.Columns), func(k ddl.Column) bool { return k.Hidden != "" })
	uniqueIsCaptured := !slices.ContainsFunc(log.Unique, func(name string) bool {
		return !slices.ContainsFunc(own.Columns, func(k ddl.Column) bool { return k.Name == name })
	})
	if log.Metadata == "FULL" && uniqueIsCaptured && !slices.ContainsFunc(own.Columns, func(k ddl.Column) bool { return k.Key > 0 }) {
		for i := range own.Columns {
			own.Columns[i].Key = 1 + slices.Index(log.Unique, own.Columns[i].Name)
		}
	}
	table := &event.Table{Schema: n.Schema, Name: n.Table, Caseless: o.Caseless, Columns: make([]event.Column, len(own.Columns))}
	for i := range own.Columns {
		k, c := &own.Columns[i], &table.Columns[i]
		var ok bool
		if c.Type, c.Meta, ok = loggedAs(k, o.MariaDB); !ok {
			return nil, unsupported(fmt.Sprintf("column %s of table %s has unsupported type %s", k.Name, n, k.SQLType), nil)
		}
		c.Nullable = k.Nullable
	}
	if err := b.adopt(table, &binlog.Columns{}, &own, false, hidesNone); err != nil {
		return nil, err
	}
	setUniqueKey(table, &own)
	for i := range table.Columns {
		c := &table.Columns[i]
		c.Unsigned = c.Unsigned || c.Type == event.TypeYear && b.logsSign(c.Type) && (log.Metadata == "MINIMAL" || log.Metadata == "FULL")
		c.Invisible = c.Invisible && !(o.MariaDB && log.Metadata == "FULL") // of which its log says nothing
	}
	if end := endColumn(table, false); o.MariaDB && !o.AllVersions && own.Versioned && end >= 0 {
		presentRows(table, end)
	}
	b.useDeclaredPeriod(table, &own)
	if err := table.Compile(); err != nil {
		return nil, unsupported("the table cannot be decoded", err)
	}
	return table, b.defaults(table, n, &own)
}

// loggedAs returns a column's expected TABLE_MAP type and metadata, in the form
// of event.NormalizeType. [disagree] compares them with the binlog.
func loggedAs(k *ddl.Column, mariaDB bool) (typ byte, meta uint16, ok bool) {
	compressed := mariaDB && strings.Contains(k.SQLType, "COMPRESSED")
	as := func(typ byte, meta uint64) (byte, uint16, bool) { return typ, uint16(meta), meta <= 1<<16-1 }
	declared, known := loggedTypes[k.DataType]
	switch declared.code {
	case event.TypeNewDecimal:
		return as(declared.code, k.Precision<<8|k.Scale)
	case event.TypeTime2, event.TypeDatetime2, event.TypeTimestamp2:
		return as(declared.code, k.Fraction)
	case event.TypeBit:
		return as(declared.code, k.Precision)
	case event.TypeEnum:
		if len(k.Members) > 255 {
			return as(event.TypeEnum, 2)
		}
		return as(event.TypeEnum, 1)
	case event.TypeSet:
		if n := (len(k.Members) + 7) / 8; n <= 4 {
			return as(event.TypeSet, uint64(max(n, 1)))
		}
		return as(event.TypeSet, 8)
	case event.TypeString:
		return as(declared.code, cmp.Or(declared.meta, k.Octets))
	case event.TypeVarchar:
		if compressed {
			return as(event.TypeVarcharCompressed, k.Octets+1) // its header byte
		}
		return as(event.TypeVarchar, k.Octets)
	case event.TypeVector:
		if !mariaDB {
			break
		}
		digits, _, _ := strings.Cut(strings.TrimPrefix(k.SQLType, "vector("), ")")
		n, err := strconv.ParseUint(digits, 10, 16)
		typ, meta, ok := as(event.TypeVarchar, 4*n)
		return typ, meta, ok && err == nil
	}
	if known {
		return as(declared.code, declared.meta)
	}
	size, ok := blobs[k.DataType]
	if compressed {
		return event.TypeBlobCompressed, size, ok
	}
	return event.TypeBlob, size, ok
}
