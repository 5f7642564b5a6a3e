package debezium

import (
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/event"
)

// earlyTimestamp replaces Debezium's default for a TIMESTAMP, the epoch, with which a JDBC
// sink cannot create the column in MySQL. This one is in range in every time zone.
const earlyTimestamp = "1970-01-02T00:00:00Z"

// defaults returns a column's `,"default":…` for value schemas and for key schemas,
// or "" where it has none.
//
// Values have defaults only for required fields, because JsonConverter would replace
// NULL with the default of an optional one. CURRENT_TIMESTAMP becomes 1970, as in
// Debezium, but only on request: a JDBC sink gives that value to its existing rows.
// Avro values need no defaults, because all their fields are optional.
func (c *Codec) defaults(source *event.Column, col *column) (inValue, inKey string) {
	d := source.Default
	if d == nil || c.earlier || c.portable || c.timeFormats[source.Class] != nil {
		return "", ""
	}
	strict, strictColumn := *c, *col
	strict.fail = true
	strictColumn.write = strict.writer(source, col)
	var text []byte
	if !d.Now {
		text, _ = c.appendKeyValue(nil, &d.Value, &strictColumn) // an invalid date is no default
	}
	const label = `,"default":`
	switch {
	case col.nullable || c.avro:
	case d.Now && c.timestampDefaults && col.encoding == zoned:
		inValue = label + `"` + earlyTimestamp + `"`
	case d.Now && c.timestampDefaults:
		inValue = label + col.encoding.epoch()
	case len(text) > 0:
		inValue = label + string(text)
		if source.Class == event.ClassChar && !c.exactKeys && len(d.Value.Raw()) > 0 {
			inValue = lengthParameters(source.SQLType) + inValue
		}
	}
	switch {
	case !c.exactKeys || col.nullable && c.keys == avroKeys:
	case len(text) > 0:
		inKey = label + sqlEscapes.Replace(string(text))
	case col.encoding == zoned, d.Now, !col.nullable:
		inKey = label + col.encoding.epoch()
	}
	return inValue, inKey
}

// sqlEscapes adds the escapes of SHOW CREATE TABLE to a JSON string. Debezium leaves them in a default.
var sqlEscapes = strings.NewReplacer(`'`, `''`, `\\`, `\\\\`, `\n`, `\\n`, `\r`, `\\r`, `\u0000`, `\\0`)

// lengthParameters describes a CHAR or VARCHAR column, as Debezium's
// column.propagate.source.type does. Without a length, the JDBC sink adds the column as
// LONGTEXT, which cannot have a default, and leaves it empty in existing rows.
func lengthParameters(sqlType string) string {
	m := charType.FindStringSubmatch(sqlType)
	if m == nil {
		return ""
	}
	return `,"parameters":{"__debezium.source.column.type":"` + strings.ToUpper(m[1]) + `","__debezium.source.column.length":"` + m[2] + `"}`
}

var charType = regexp.MustCompile(`^((?:var)?char)\((\d+)\)`)
