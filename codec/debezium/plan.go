package debezium

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/codec/internal/jsonvalue"
	"github.com/binlogmq/binlogmq/codec/internal/loss"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/timepattern"
	"github.com/binlogmq/binlogmq/internal/value/generated"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// How a value becomes JSON.
type encoding uint8

const (
	number       encoding = iota // the text is a JSON number (or, VECTOR, an array of them)
	wrapped                      // BIGINT UNSIGNED in a field that is declared int64
	float                        // a number that must look like one that can have a fraction
	integer                      // the value's unsigned number: YEAR, whose text has leading zeros
	flag                         // BIT(1), and TINYINT(1) as a boolean
	bits8                        // BIT(n): base64 of its bytes, the least significant first
	unscaled                     // base64 of the number without its point, in two's complement
	plain                        // the text in quotes, never in need of escaping
	utf8                         // the raw bytes are text in UTF-8
	text                         // text that may need escaping
	blob                         // a byte string as binary.handling.mode says
	date                         // days since 1970
	clock                        // TIME: microseconds
	clockMillis                  // TIME: milliseconds, in one day only
	moment                       // DATETIME: microseconds since 1970
	momentMillis                 // DATETIME: milliseconds since 1970
	zoned                        // TIMESTAMP: ISO 8601 in UTC
	geometry                     // {"wkb","srid"}
	point                        // {"x","y","wkb","srid"}
	trimmed                      // DECIMAL: its text in quotes, without trailing zeros
	widened                      // FLOAT in a field that is declared double
	clockOfDay                   // TIME: microseconds, in one day only
	isoDate                      // DATE in ISO 8601
	isoTime                      // TIME in ISO 8601, in one day only
	isoDatetime                  // DATETIME in ISO 8601, as if in UTC
)

type column struct {
	fieldName string // after field.name.adjustment.mode
	name      []byte // `,"name":`
	encoding  encoding
	write     jsonvalue.Writer
	nullable  bool
	inValue   bool   // false for a field of a key
	optional  bool   // in schemas, which a field with a time format always is
	schema    []byte // `{"type":…}`
	field     []byte // schema: `,{"type":…,"field":"name"}`
	keySchema []byte // like schema and field, in a key
	keyField  []byte
	absent    []byte // placeholder for a value missing from both images; nil if none
	empty     uint64 // bit of a SET's empty value; 0 if it has none

	pattern *timepattern.Pattern // replaces the text of an ISO encoding, unless nil

	loss   *loss.Warning // nil in keys, which are also encoded for invented rows
	isoKey *loss.Warning // likewise; nil unless the column is in a key, and so does not get its pattern
}

// plan holds the data shared by all rows of a table.
type plan struct {
	columns []column
	keys    []column // the same columns, as keys have them
	image   jsonvalue.Object
	schema  []byte // value: from the start to the connector's name in its schema, or to an unwrapped row; empty without schemas
	rest    []byte // value: from there to the value of before
	db      []byte // from after ts_ms to the value of ts_us
	read    []byte // the same of a snapshot's rows
	table   []byte // from after ts_ns to the value of server_id
	keyTail []byte // key: its schema after the fields

	keyField int    // index of the column that key.field names, or -1
	nullRow  []byte // the value of a delete that is unwrapped but not rewritten

	requiredDates []requiredDate
}

// Schema fragments shared by all tables, derived from Debezium's actual output.
const (
	snapshotEnum = `,"name":"io.debezium.data.Enum","version":1,"parameters":{"allowed":"true,first,first_in_data_collection,last_in_data_collection,last,false,incremental"}`
	structOf     = `{"type":"struct","fields":[`
	sourceHead   = structOf + `{"type":"string","optional":false,"field":"version"},{"type":"string","optional":false,"field":"connector"},` +
		`{"type":"string","optional":false,"field":"name"},{"type":"int64","optional":false,"field":"ts_ms"},` +
		`{"type":"string","optional":true` + snapshotEnum + `,"default":"false","field":"snapshot"},` +
		`{"type":"string","optional":false,"field":"db"},{"type":"string","optional":true,"field":"sequence"},{"type":"int64","optional":true,"field":"ts_us"},` +
		`{"type":"int64","optional":true,"field":"ts_ns"},{"type":"string","optional":true,"field":"table"},{"type":"int64","optional":false,"field":"server_id"},` +
		`{"type":"string","optional":true,"field":"gtid"},{"type":"string","optional":false,"field":"file"},{"type":"int64","optional":false,"field":"pos"},` +
		`{"type":"int32","optional":false,"field":"row"},{"type":"int64","optional":true,"field":"thread"},{"type":"string","optional":true,"field":"query"}],` +
		`"optional":false,"name":"io.debezium.connector.`
	sourceTail   = `.Source","version":1,"field":"source"},`
	envelopeTail = structOf + `{"type":"string","optional":false,"field":"id"},{"type":"int64","optional":false,"field":"total_order"},` +
		`{"type":"int64","optional":false,"field":"data_collection_order"}],"optional":true,"name":"event.block","version":1,"field":"transaction"},` +
		`{"type":"string","optional":false,"field":"op"},{"type":"int64","optional":true,"field":"ts_ms"},{"type":"int64","optional":true,"field":"ts_us"},` +
		`{"type":"int64","optional":true,"field":"ts_ns"}],"optional":false,"name":`
	wkbField   = `{"type":"bytes","optional":false,"field":"wkb"},{"type":"int32","optional":true,"field":"srid"}]`
	pointField = `{"type":"double","optional":false,"field":"x"},{"type":"double","optional":false,"field":"y"},{"type":"bytes","optional":true,"field":"wkb"},{"type":"int32","optional":true,"field":"srid"}]`
)

// ddlHead and ddlTail are the schema of a schema change message around the connector's name, ddlKey* that of its key.
const (
	ddlHead = `{"schema":` + structOf + sourceHead
	ddlTail = sourceTail + `{"type":"int64","optional":false,"field":"ts_ms"},{"type":"string","optional":true,"field":"databaseName"},` +
		`{"type":"string","optional":true,"field":"schemaName"},{"type":"string","optional":true,"field":"ddl"},{"type":"array","items":` + structOf +
		`{"type":"string","optional":false,"field":"type"},{"type":"string","optional":false,"field":"id"},` + structOf +
		`{"type":"string","optional":true,"field":"defaultCharsetName"},{"type":"array","items":{"type":"string","optional":false},"optional":true,"field":"primaryKeyColumnNames"},` +
		`{"type":"array","items":` + structOf + `{"type":"string","optional":false,"field":"name"},{"type":"int32","optional":false,"field":"jdbcType"},` +
		`{"type":"int32","optional":true,"field":"nativeType"},{"type":"string","optional":false,"field":"typeName"},{"type":"string","optional":true,"field":"typeExpression"},` +
		`{"type":"string","optional":true,"field":"charsetName"},{"type":"int32","optional":true,"field":"length"},{"type":"int32","optional":true,"field":"scale"},` +
		`{"type":"int32","optional":false,"field":"position"},{"type":"boolean","optional":true,"field":"optional"},{"type":"boolean","optional":true,"field":"autoIncremented"},` +
		`{"type":"boolean","optional":true,"field":"generated"},{"type":"string","optional":true,"field":"comment"},{"type":"string","optional":true,"field":"defaultValueExpression"},` +
		`{"type":"array","items":{"type":"string","optional":false},"optional":true,"field":"enumValues"}],"optional":false,"name":"io.debezium.connector.schema.Column","version":1},` +
		`"optional":false,"field":"columns"},{"type":"string","optional":true,"field":"comment"}],"optional":true,"name":"io.debezium.connector.schema.Table","version":1,"field":"table"}],` +
		`"optional":false,"name":"io.debezium.connector.schema.Change","version":1},"optional":false,"field":"tableChanges"}],"optional":false,"name":"io.debezium.connector.`
	ddlEnd     = `.SchemaChangeValue","version":1},"payload":`
	ddlKeyHead = `{"schema":` + structOf + `{"type":"string","optional":false,"field":"databaseName"}],"optional":false,"name":"io.debezium.connector.`
	ddlKeyTail = `.SchemaChangeKey","version":1},"payload":`
)

func quoted(dst []byte, s string) []byte { return jsonwrite.AppendString(dst, []byte(s)) }

func (c *Codec) newPlan(t *event.Table) (*plan, int) {
	p := &plan{columns: make([]column, len(t.Columns)), image: make(jsonvalue.Object, len(t.Columns)), keyField: -1}
	p.keys = make([]column, len(t.Columns))
	weight := 200
	t = timeformat.MarkKeys(t)
	for i, keyColumn := range t.Columns {
		keyColumn.InKey = true // AppendKey takes any columns
		p.keys[i] = c.newColumn(&keyColumn)
		c.setValueColumn(p, t, i)
		p.image[i] = c.newMember(&p.columns[i])
		weight += jsonvalue.MemberBytes + 750 + 4*len(p.columns[i].field)
		if p.columns[i].fieldName == c.keyField {
			p.keyField = i
		}
	}
	p.requiredDates = c.requiredDates(t, p)
	p.keyTail = append(quoted([]byte(`],"optional":false,"name":`), c.recordName(t, t.SchemaName, "Key")), '}')
	switch {
	case c.avro:
		p.db, p.read = avroSourceDB("false", t.Schema), avroSourceDB("incremental", t.Schema)
		p.table = avro.AppendBytes([]byte{avro.Present}, t.Name)
	case c.unwrap != nil:
		if p.nullRow = []byte("null"); c.schemas {
			p.schema, p.nullRow = c.unwrappedSchema(t, p, false), append(c.unwrappedSchema(t, p, true), "null}"...)
		}
		if c.unwrap.deletes != nullPayload {
			p.nullRow = nil
		}
	default:
		if c.schemas {
			p.schema, p.rest = c.envelopeSchema(t, p)
		}
		p.rest = append(p.rest, `{"before":`...)
		p.db, p.read = sourceDB(`"false"`, t.Schema), sourceDB(`"incremental"`, t.Schema)
		p.table = append(quoted([]byte(`,"table":`), t.Name), `,"server_id":`...)
	}
	return p, weight + len(p.schema) + len(p.rest) + len(p.nullRow) + len(p.keyTail) + len(p.db) + len(p.read) + len(p.table)
}

// setValueColumn derives p.columns[i] from p.keys[i].
func (c *Codec) setValueColumn(p *plan, t *event.Table, i int) {
	col := &p.columns[i]
	*col = p.keys[i]
	if c.portable || c.booleans || c.timeFormats.Loses(&t.Columns[i]) {
		*col = c.newValueColumn(t.Columns[i])
	}
	col.inValue = true
	col.loss = c.losses.Column(t, i)
	if col.pattern == nil && c.timeFormats[t.Columns[i].Class] != nil {
		col.isoKey = c.losses.Column(t, i)
	}
	col.write = c.writer(&t.Columns[i], col)
}

// newValueColumn is like newColumn, with the options that do not apply to keys.
func (c *Codec) newValueColumn(col event.Column) column {
	col.Nullable = col.Nullable || c.portable
	if c.booleans && col.Logical == event.LogicalBool {
		return c.newColumnAs(&col, flag, basic("boolean"))
	}
	return c.newColumn(&col)
}

func (c *Codec) newColumn(col *event.Column) column {
	enc, schema := c.encodingOf(col)
	return c.newColumnAs(col, enc, schema)
}

func (c *Codec) newColumnAs(col *event.Column, enc encoding, schema fieldSchema) column {
	out := column{fieldName: c.fieldNames.Field(col.Name), encoding: enc, nullable: col.Nullable, absent: c.absent(col)}
	if strings.HasPrefix(col.Name, "__dbz__") && c.fieldNames == avro.Unicode {
		out.fieldName = avro.Underscore.Field(col.Name) // Debezium's router adds its key field after the adjustment
	}
	if n := slices.Index(col.Members, ""); col.Class == event.ClassSet && n >= 0 && !c.portable {
		out.empty = 1 << n
	}
	out.pattern = c.timeFormats.For(col)
	out.optional = col.Nullable || c.timeFormats[col.Class] != nil
	out.write = c.writer(col, &out)
	open := `{"type":` + schema.typ + `,"optional":` + strconv.FormatBool(out.optional) + schema.more + ruleParameters(col)
	out.name = append(quoted([]byte{','}, out.fieldName), ':')
	field := func(defaultValue string) []byte {
		return append(quoted([]byte(","+open+defaultValue+`,"field":`), out.fieldName), '}')
	}
	inValue, inKey := c.defaults(col, &out)
	if c.portable && enc == blob && !c.binaryText {
		inKey = binaryKeyParameters
	}
	out.schema, out.field = []byte(open+"}"), field(inValue)
	if out.keySchema, out.keyField = out.schema, out.field; inKey != inValue || inKey != "" {
		out.keySchema, out.keyField = []byte(open+inKey+"}"), field(inKey)
	}
	return out
}

func (c *Codec) newMember(col *column) jsonvalue.Member {
	m := jsonvalue.NewMember(col.fieldName, col.write)
	switch {
	case col.absent != nil:
		m.Absent = func(dst []byte, _ *event.Value) ([]byte, error) { return append(dst, col.absent...), nil }
	case c.schemas: // I3: with a schema, readers take a missing field for NULL
		m.Absent = func(_ []byte, v *event.Value) ([]byte, error) {
			return nil, &generated.MissingError{Column: v.Column().Name,
				Err: fmt.Errorf("column %q is not in the row image: set binlog_row_image=FULL on the server, or schemas.enable: false for this sink", v.Column().Name)}
		}
	}
	return m
}

// recordName returns the name of a schema. routed, if set, replaces the default topic.
func (c *Codec) recordName(t *event.Table, routed, suffix string) string {
	return c.schemaNames.Schema(schemaName(cmp.Or(routed, c.name+"."+t.FullName())) + "." + suffix)
}

// appendRowSchema appends a struct of the columns and further fields, without its closing brace.
func appendRowSchema(dst []byte, p *plan, added []byte, optional bool, name string) []byte {
	var fields []byte
	for i := range p.columns {
		fields = append(fields, p.columns[i].field...)
	}
	fields = bytes.TrimPrefix(append(fields, added...), []byte{','})
	return quoted(fmt.Appendf(dst, `%s%s],"optional":%t,"name":`, structOf, fields, optional), name)
}

// envelopeSchema returns the text before a payload, split at the connector's name.
func (c *Codec) envelopeSchema(t *event.Table, p *plan) (head, tail []byte) {
	head = []byte(`{"schema":` + structOf)
	for _, image := range []string{"before", "after"} {
		head = append(appendRowSchema(head, p, nil, true, c.recordName(t, t.SchemaName, "Value")), `,"field":"`+image+`"},`...)
	}
	tail = quoted([]byte(sourceTail+envelopeTail), c.recordName(t, t.SchemaName, "Envelope"))
	return append(head, sourceHead...), append(tail, `,"version":2},"payload":`...)
}

// unwrappedSchema returns the text before an unwrapped row, or before a null one.
func (c *Codec) unwrappedSchema(t *event.Table, p *plan, null bool) []byte {
	routed, added := t.SchemaName, c.unwrap.addedSchemas()
	if c.unwrap.keepSchemaName {
		routed = ""
	}
	if null {
		added = nil
	}
	return append(appendRowSchema([]byte(`{"schema":`), p, added, null, c.recordName(t, routed, "Value")), `},"payload":`...)
}

// sourceDB returns the part of source from after ts_ms to the value of ts_us.
func sourceDB(snapshot, schema string) []byte {
	return append(quoted([]byte(`,"snapshot":`+snapshot+`,"db":`), schema), `,"sequence":null,"ts_us":`...)
}

// schemaName replaces what Kafka does not take in a topic's name, as Debezium does, which names schemas after topics: each UTF-16 unit by "_".
func schemaName(s string) string {
	var b strings.Builder
	for _, r := range s {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '.', r == '_', r == '-':
			b.WriteByte(byte(r))
		case r > 0xffff:
			b.WriteString("__")
		default:
			b.WriteByte('_')
		}
	}
	return b.String()
}

// fieldSchema is a field's schema: its type, and what follows optional.
type fieldSchema struct{ typ, more string }

func named(typ, name string) fieldSchema {
	return fieldSchema{`"` + typ + `"`, `,"name":"` + name + `","version":1`}
}

// ruleParameters marks a column that a column rule has changed, as Debezium
// does. Such a column is a plain string or bytes, so it has no other parameters.
func ruleParameters(col *event.Column) string {
	switch {
	case col.Masked:
		return `,"parameters":{"masked":"true"}`
	case col.TruncatedTo > 0:
		return `,"parameters":{"truncateLength":"` + strconv.Itoa(col.TruncatedTo) + `"}`
	}
	return ""
}

// decimal is the schema of a number without its point.
func decimal(precision, scale int) fieldSchema {
	s := named("bytes", "org.apache.kafka.connect.data.Decimal")
	s.more += `,"parameters":{"scale":"` + strconv.Itoa(scale) + `","connect.decimal.precision":"` + strconv.Itoa(precision) + `"}`
	return s
}

// members returns the schema of an ENUM or SET: a list of its values, with
// embedded commas escaped.
func members(name string, labels []string) fieldSchema {
	var list strings.Builder
	for i, l := range labels {
		if i > 0 {
			list.WriteByte(',')
		}
		list.WriteString(strings.ReplaceAll(l, ",", `\,`))
	}
	s := named("string", name)
	s.more += `,"parameters":{"allowed":` + string(quoted(nil, list.String())) + `}`
	return s
}

// encodingOf returns a column's value encoding and field schema.
func (c *Codec) encodingOf(col *event.Column) (encoding, fieldSchema) {
	if c.timeFormats[col.Class] != nil {
		enc, _, _ := isoEncoding(col.Class)
		return enc, basic("string")
	}
	if c.portable {
		return c.portableEncoding(col)
	}
	if c.stableTypes {
		switch col.Class {
		case event.ClassInt:
			return number, basic("int64")
		case event.ClassUint:
			if c.preciseUnsigned && col.Type == event.TypeLongLong {
				return unscaled, decimal(20, 0)
			}
			return wrapped, basic("int64")
		case event.ClassFloat:
			return widened, basic("double")
		case event.ClassDecimal:
			return trimmed, basic("string")
		case event.ClassTime:
			return clock, named("int64", "io.debezium.time.MicroTime")
		case event.ClassDatetime, event.ClassTimestamp:
			return moment, named("int64", "io.debezium.time.MicroTimestamp")
		}
	}
	return c.declaredEncoding(col)
}

func basic(typ string) fieldSchema { return fieldSchema{typ: `"` + typ + `"`} }

// declaredEncoding follows the column's declared type, as Debezium does.
func (c *Codec) declaredEncoding(col *event.Column) (encoding, fieldSchema) {
	if enc, schema, applies := isoEncoding(col.Class); applies && c.isoTime {
		return enc, schema
	}
	switch col.Class {
	case event.ClassInt:
		switch col.Type {
		case event.TypeTiny, event.TypeShort:
			return number, basic("int16")
		case event.TypeLongLong:
			return number, basic("int64")
		}
		return number, basic("int32")
	case event.ClassUint:
		switch col.Type {
		case event.TypeTiny:
			return number, basic("int16")
		case event.TypeShort, event.TypeInt24:
			return number, basic("int32")
		case event.TypeLong:
			return number, basic("int64")
		}
		switch {
		case c.preciseUnsigned:
			return unscaled, decimal(20, 0)
		case c.schemas || c.keySchemas:
			return wrapped, basic("int64")
		}
		return number, basic("int64")
	case event.ClassFloat:
		return float, basic("float")
	case event.ClassDouble:
		return float, basic("double")
	case event.ClassDecimal:
		switch c.decimals {
		case decimalString:
			return plain, basic("string")
		case decimalDouble:
			return float, basic("double")
		}
		return unscaled, decimal(int(col.Meta>>8), int(col.Meta&0xff))
	case event.ClassBit:
		if col.Meta == 1 {
			return flag, basic("boolean")
		}
		s := named("bytes", "io.debezium.data.Bits")
		s.more += `,"parameters":{"length":"` + strconv.Itoa(int(col.Meta)) + `"}`
		return bits8, s
	case event.ClassYear:
		return integer, named("int32", "io.debezium.time.Year")
	case event.ClassDate:
		if c.connectTime {
			return date, named("int32", "org.apache.kafka.connect.data.Date")
		}
		return date, named("int32", "io.debezium.time.Date")
	case event.ClassTime:
		if c.connectTime {
			return clockMillis, named("int32", "org.apache.kafka.connect.data.Time")
		}
		return clock, named("int64", "io.debezium.time.MicroTime")
	case event.ClassDatetime:
		switch {
		case c.connectTime:
			return momentMillis, named("int64", "org.apache.kafka.connect.data.Timestamp")
		case c.adaptive && timeformat.Digits(col) <= 3:
			return momentMillis, named("int64", "io.debezium.time.Timestamp")
		}
		return moment, named("int64", "io.debezium.time.MicroTimestamp")
	case event.ClassTimestamp:
		return zoned, named("string", "io.debezium.time.ZonedTimestamp")
	case event.ClassChar, event.ClassText:
		s := basic("string")
		if col.Logical == event.LogicalJSON {
			s = named("string", "io.debezium.data.Json")
		}
		if jsonvalue.UTF8(col) {
			return utf8, s
		}
		return text, s
	case event.ClassBinary, event.ClassVarbinary, event.ClassBlob:
		if c.binaryText {
			return blob, basic("string")
		}
		return blob, basic("bytes")
	case event.ClassEnum:
		return text, members("io.debezium.data.Enum", col.Members)
	case event.ClassSet:
		return text, members("io.debezium.data.EnumSet", col.Members)
	case event.ClassJSON:
		return text, named("string", "io.debezium.data.Json")
	case event.ClassGeometry:
		if strings.EqualFold(col.SQLType, "point") {
			return point, fieldSchema{structType(pointField), `,"name":"io.debezium.data.geometry.Point","version":1,"doc":"Geometry (POINT)"`}
		}
		return geometry, fieldSchema{structType(wkbField), `,"name":"io.debezium.data.geometry.Geometry","version":1,"doc":"Geometry"`}
	case event.ClassVector:
		return number, fieldSchema{`"array","items":{"type":"float","optional":false}`, `,"name":"io.debezium.data.FloatVector","version":1`}
	}
	return plain, basic("string") // UUID, INET4, INET6
}

// structType is the type of a field that has fields.
func structType(fields string) string { return `"struct","fields":[` + fields }

// unavailable is what Debezium writes for a value that the binlog does not hold, where the field's type has room for it.
const unavailable = "__debezium_unavailable_value"

func (c *Codec) absent(col *event.Column) []byte {
	switch col.Class {
	case event.ClassChar, event.ClassText, event.ClassJSON:
		return quoted(nil, unavailable)
	case event.ClassBinary, event.ClassVarbinary, event.ClassBlob:
		return c.appendBinary(nil, []byte(unavailable))
	}
	return nil
}
