package schema

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
)

// Undoing MODIFY, CHANGE or CONVERT TO recovers a column's name and position,
// but not its type. A restorer supplies that from other evidence. It gets the
// definition and the index of such a column, and reports whether it knows.
type restorer func(def *ddl.Table, i int) (ddl.Column, bool)

// restored returns def with all redefined columns restored by the first
// restorer that knows them, or nil.
func restored(def *ddl.Table, restorers ...restorer) *ddl.Table {
	out := *def
	out.Columns = slices.Clone(def.Columns)
	for i := range out.Columns {
		c := &out.Columns[i]
		for _, restore := range restorers {
			if !c.Redefined {
				break
			}
			if earlier, ok := restore(def, i); ok {
				earlier.Name, earlier.Key, earlier.Redefined = c.Name, c.Key, false
				*c = earlier
			}
		}
		if c.Redefined {
			return nil
		}
	}
	return &out
}

// unchanged is the restorer for callers that do not use column types.
func unchanged(def *ddl.Table, i int) (ddl.Column, bool) { return def.Columns[i], true }

// namesake restores columns from another definition, which may be nil.
func namesake(known *ddl.Table) restorer {
	return func(def *ddl.Table, i int) (ddl.Column, bool) {
		if known != nil {
			for _, c := range known.Columns {
				if strings.EqualFold(c.Name, def.Columns[i].Name) {
					return c, true
				}
			}
		}
		return ddl.Column{}, false
	}
}

// created restores columns from a CREATE TABLE that lacked only the table's
// character set, which MODIFY does not change.
func created(assumed *ddl.Table) restorer {
	return func(def *ddl.Table, i int) (ddl.Column, bool) {
		return namesake(assumed.WithCharset(def.Charset))(def, i)
	}
}

// fromTableMap restores the columns that a TABLE_MAP describes completely.
func (b *Builder) fromTableMap(t *event.Table, cols *binlog.Columns) restorer {
	return func(def *ddl.Table, i int) (ddl.Column, bool) {
		if def.Incomplete() || i >= len(t.Columns) || !b.describes(&t.Columns[i], cols) {
			return ddl.Column{}, false
		}
		c, k := t.Columns[i], def.Columns[i]
		k.AsLogged = true
		if disagree(&c, &k, false) == "" && c.Unsigned == isUnsigned(&k) && (c.Charset == "" || sameCharset(c.Charset, k.Charset)) {
			k.Nullable = c.Nullable
			return k, true
		}
		alone := event.Table{Columns: []event.Column{c}}
		if alone.Compile() != nil {
			return ddl.Column{}, false
		}
		k = ddl.Column{SQLType: alone.Columns[0].SQLType, Nullable: c.Nullable, AsLogged: true, Invisible: k.Invisible, Virtual: k.Virtual}
		k.DataType, _, _ = strings.Cut(strings.ReplaceAll(k.SQLType, "(", " "), " ")
		if c.Charset != "binary" {
			k.Charset = c.Charset
		}
		switch meta := uint64(c.Meta); c.Type {
		case event.TypeNewDecimal:
			k.Precision, k.Scale = meta>>8, meta&0xff
		case event.TypeBit:
			k.Precision = meta
		case event.TypeTime2, event.TypeDatetime2, event.TypeTimestamp2:
			k.Fraction = meta
		case event.TypeString, event.TypeVarchar:
			k.Octets = meta
		}
		return k, true
	}
}

// describes reports whether a TABLE_MAP has everything that determines the
// values of a column (I6: nothing is guessed).
func (b *Builder) describes(c *event.Column, cols *binlog.Columns) bool {
	switch c.Type {
	case event.TypeTiny, event.TypeShort, event.TypeInt24, event.TypeLong, event.TypeLongLong:
		return cols.Unsigned != nil
	case event.TypeString, event.TypeVarchar:
		// MariaDB logs UUID, INET and VECTOR columns as binary strings.
		return c.Charset != "" && (c.Charset != "binary" || !b.opt.MariaDB)
	case event.TypeBlob:
		return c.Charset != ""
	case event.TypeEnum, event.TypeSet, event.TypeVarcharCompressed, event.TypeBlobCompressed:
		return false
	}
	return true
}

func isUnsigned(k *ddl.Column) bool {
	return k.Members == nil && (strings.Contains(k.SQLType, "unsigned") || strings.Contains(k.SQLType, "zerofill"))
}

// sameCharset compares names of character sets, which servers spell differently.
func sameCharset(a, b string) bool {
	spelling := func(name string) string {
		switch name {
		case "utf8mb3":
			return "utf8"
		case "binary":
			return ""
		}
		return name
	}
	return spelling(a) == spelling(b)
}
