package debezium

import "github.com/binlogmq/binlogmq/event"

// jdbcPrecision is the most digits that Debezium's JDBC sink gives a DECIMAL column.
const jdbcPrecision = 38

// binaryKeyParameters keeps the JDBC sink from declaring a LONGBLOB key, which MySQL rejects.
// The length is constant, so that widening the column does not change its keys.
const binaryKeyParameters = `,"parameters":{"__debezium.source.column.type":"VARBINARY","__debezium.source.column.length":"255"}`

// portableEncoding chooses types for the JDBC sink. That never alters a column, so they leave
// room for migrations. They also avoid the types that it corrupts or that need an extension.
func (c *Codec) portableEncoding(col *event.Column) (encoding, fieldSchema) {
	declared, schema := c.declaredEncoding(col)
	switch {
	case declared == clock:
		return clockOfDay, schema // any other time would stop the connector
	case col.Class == event.ClassDecimal && declared == unscaled:
		return unscaled, decimal(max(int(col.Meta>>8), jdbcPrecision), int(col.Meta&0xff))
	case col.Class == event.ClassFloat:
		return float, basic("double")
	case col.Class == event.ClassEnum, col.Class == event.ClassSet, col.Class == event.ClassVector:
		return text, basic("string")
	case declared == bits8 && col.Meta == 64:
		return unscaled, decimal(20, 0)
	case declared == bits8, declared == number:
		return number, basic("int64")
	case col.Class == event.ClassGeometry:
		return c.declaredEncoding(&event.Column{Class: event.ClassBlob})
	}
	return declared, schema
}
