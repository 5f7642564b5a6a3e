package sqlvalue

import (
	"math"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Table returns a compiled table for the definition that a DDL statement has. It
// suits message keys, but cannot decode row images.
func Table(table tablename.Ref, d *event.Definition) (*event.Table, error) {
	t := event.TableOf(table)
	for i := range d.Columns {
		t.Columns = append(t.Columns, defined(&d.Columns[i]))
	}
	indexes := func(names []string) (all []int) {
		for _, name := range names {
			all = append(all, slices.IndexFunc(t.Columns, func(c event.Column) bool { return c.Name == name }))
		}
		return all
	}
	t.Key, t.UniqueKey = indexes(d.PrimaryKey()), indexes(d.UniqueKey)
	return t, t.Compile()
}

var fixedTypes = map[string]event.Column{
	"tinyint": {Type: event.TypeTiny}, "smallint": {Type: event.TypeShort}, "mediumint": {Type: event.TypeInt24},
	"int": {Type: event.TypeLong}, "bigint": {Type: event.TypeLongLong},
	"float": {Type: event.TypeFloat, Meta: 4}, "double": {Type: event.TypeDouble, Meta: 8},
	"year": {Type: event.TypeYear}, "date": {Type: event.TypeDate},
	"time": {Type: event.TypeTime2}, "datetime": {Type: event.TypeDatetime2}, "timestamp": {Type: event.TypeTimestamp2},
	"uuid":  {Type: event.TypeString, Meta: 16, Charset: "binary", Logical: event.LogicalUUID},
	"inet4": {Type: event.TypeString, Meta: 4, Charset: "binary", Logical: event.LogicalINET4},
	"inet6": {Type: event.TypeString, Meta: 16, Charset: "binary", Logical: event.LogicalINET6},
}

func defined(d *event.DefinedColumn) event.Column {
	c, fixed := fixedTypes[d.Type]
	switch {
	case fixed:
		c.Meta += uint16(d.Fraction)
		if strings.HasPrefix(d.SQLType, "tinyint(1)") {
			c.Logical = event.LogicalBool
		}
	case d.Type == "decimal":
		c.Type, c.Meta = event.TypeNewDecimal, uint16(Argument(d.SQLType, 0, 10)<<8|Argument(d.SQLType, 1, 0))
	case d.Type == "bit":
		c.Type, c.Meta = event.TypeBit, uint16(Argument(d.SQLType, 0, 1))
	case d.Type == "binary":
		c.Type, c.Meta, c.Charset = event.TypeString, uint16(Argument(d.SQLType, 0, 1)), "binary"
	case d.Type == "enum":
		c.Type, c.Meta = event.TypeEnum, uint16(1+min(len(d.Members)/256, 1))
	case d.Type == "set":
		if c.Type, c.Meta = event.TypeSet, uint16(len(d.Members)+7)/8; c.Meta > 4 {
			c.Meta = 8
		}
	case d.Charset != "":
		c.Type, c.Meta, c.Charset = event.TypeVarchar, math.MaxUint16, "utf8mb4"
	default:
		c.Type, c.Meta, c.Charset = event.TypeVarchar, math.MaxUint16, "binary"
	}
	c.Name, c.SQLType, c.Unsigned, c.Nullable, c.Members = d.Name, d.SQLType, d.Unsigned(), d.Nullable, d.Members
	return c
}
