package debezium

import (
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// isoEncoding returns the encoding of a column under time.precision.mode: isostring.
func isoEncoding(class event.Class) (_ encoding, _ fieldSchema, applies bool) {
	switch class {
	case event.ClassDate:
		return isoDate, named("string", "io.debezium.time.IsoDate"), true
	case event.ClassTime:
		return isoTime, named("string", "io.debezium.time.IsoTime"), true
	case event.ClassDatetime:
		return isoDatetime, named("string", "io.debezium.time.IsoTimestamp"), true
	case event.ClassTimestamp:
		return zoned, named("string", "io.debezium.time.ZonedTimestamp"), true
	}
	return 0, fieldSchema{}, false
}

// appendISO appends a date or time in ISO 8601, or in its column's pattern. valid is false if it has no such form.
func appendISO(dst []byte, v *event.Value, col *column) (_ []byte, valid bool, err error) {
	col.isoKey.Report("this key column gets ISO 8601 text, because debezium.time_formats would lose part of it", timeformat.KeyFix)
	if col.encoding == zoned && col.pattern == nil {
		return appendZoned(dst, v)
	}
	dst, micros, valid, err := temporal(dst, v, col)
	if col.pattern != nil {
		return col.pattern.Append(dst, time.UnixMicro(micros)), valid, err
	}
	layout := time.RFC3339Nano
	switch col.encoding {
	case isoDate:
		layout = "2006-01-02Z"
	case isoTime:
		layout = "15:04:05.999999Z"
	}
	return time.UnixMicro(micros).UTC().AppendFormat(dst, layout), valid, err
}

// epoch returns the start of 1970 as the JSON of a date or time field.
func (e encoding) epoch() string {
	switch e {
	case zoned, isoDatetime:
		return `"1970-01-01T00:00:00Z"`
	case isoDate:
		return `"1970-01-01Z"`
	case isoTime:
		return `"00:00:00Z"`
	}
	return "0"
}
