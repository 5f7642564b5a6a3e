package debezium

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// appendDefinition appends a table as Debezium's schema changes have it. What a definition does not know is null, which the schema allows.
func appendDefinition(dst []byte, d *event.Definition) []byte {
	columns := make([]string, len(d.Columns))
	for i := range d.Columns {
		columns[i] = columnDefinition(&d.Columns[i], i+1)
	}
	return fmt.Appendf(dst, `{"defaultCharsetName":%s,"primaryKeyColumnNames":%s,"columns":[%s],"comment":null}`,
		jsonwrite.QuoteOrNull(d.Charset), jsonwrite.Array(d.PrimaryKey(), jsonwrite.Quote), strings.Join(columns, ","))
}

const columnFormat = `{"name":%s,"jdbcType":%d,"nativeType":null,"typeName":%s,"typeExpression":%s,` +
	`"charsetName":%s,"length":%s,"scale":%s,"position":%d,"optional":%s,` +
	`"autoIncremented":null,"generated":null,"comment":null,"defaultValueExpression":null,"enumValues":%s}`

func columnDefinition(c *event.DefinedColumn, position int) string {
	typeName, length, scale := typeOf(c)
	charset, optional, values := "null", "null", "null"
	if c.Charset != "binary" {
		charset = jsonwrite.QuoteOrNull(c.Charset)
	}
	if !c.Unsure {
		optional = strconv.FormatBool(c.Nullable)
	}
	if c.Members != nil {
		values = jsonwrite.Array(c.Members, func(m string) string { return jsonwrite.Quote("'" + strings.ReplaceAll(m, "'", "''") + "'") })
	}
	return fmt.Sprintf(columnFormat, jsonwrite.Quote(c.Name), jdbcType(c.Type), jsonwrite.Quote(typeName), jsonwrite.Quote(typeName),
		charset, numberOrNull(length), numberOrNull(scale), position, optional, values)
}

// numberOrNull returns null for a negative n.
func numberOrNull(n int) string {
	if n < 0 {
		return "null"
	}
	return strconv.Itoa(n)
}

// typeOf returns Debezium's name of a column's type, its length and its scale; below 0: it has none.
func typeOf(c *event.DefinedColumn) (name string, length, scale int) {
	name = c.Type
	for _, word := range []string{"unsigned", "zerofill"} {
		if strings.Contains(c.SQLType, " "+word) {
			name += " " + word
		}
	}
	name = strings.ToUpper(name)
	length, scale = sqlvalue.Argument(c.SQLType, 0, -1), sqlvalue.Argument(c.SQLType, 1, -1)
	switch c.Type {
	case "enum":
		length, scale = 1, -1
	case "set":
		length, scale = max(2*len(c.Members)-1, 0), -1
	case "tinyint":
		if length != 1 { // older servers show a width where none was given
			length = -1
		}
	case "smallint", "mediumint", "int", "bigint", "year":
		length = -1
	}
	return name, length, scale
}

var jdbcTypes = map[string]int{
	"tinyint": 5, "smallint": 5, "mediumint": 4, "int": 4, "bigint": -5,
	"float": 6, "double": 8, "decimal": 3, "bit": -7,
	"year": 4, "date": 91, "time": 92, "datetime": 93, "timestamp": 2014,
	"char": 1, "enum": 1, "set": 1,
	"varchar": 12, "tinytext": 12, "text": 12, "mediumtext": 12, "longtext": 12,
	"binary": -2, "varbinary": -3,
	"tinyblob": 2004, "blob": 2004, "mediumblob": 2004, "longblob": 2004,
}

// jdbcType is the number of java.sql.Types that Debezium gives to a type.
func jdbcType(t string) int {
	const other = 1111 // JSON, VECTOR, geometries and what else has no type of its own
	return cmp.Or(jdbcTypes[t], other)
}
