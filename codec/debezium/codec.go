package debezium

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/internal/jsonvalue"
	"github.com/binlogmq/binlogmq/codec/internal/loss"
	"github.com/binlogmq/binlogmq/codec/internal/plans"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// Version is the value of source.version: the Debezium release that the format
// follows. Using binlogmq's version would change replayed messages after an
// upgrade.
const Version = "3.6.1.Final"

// Options configures a [Codec].
type Options struct {
	// An empty mode has Debezium's default, because saved settings omit some of those.
	// TimeFormats overrides the other options for the types that have a pattern.
	config.Debezium

	// Definitions includes known table definitions in schema change messages.
	Definitions bool

	// Avro makes values Avro, with the schemas of Describe. It overrides Schemas, and there are no truncate messages.
	Avro bool

	// ExactKeys writes keys and key-change headers byte for byte as Debezium does.
	// Otherwise key schemas have no defaults, and escapes may differ.
	ExactKeys bool

	// StableTypes chooses field types that stay the same when a column is widened.
	// It needs Avro, and overrides Decimal and Time.
	StableTypes bool

	// Location is the time zone of TimeFormats.Timestamp; nil means UTC.
	Location *time.Location

	// Logger, if set, gets one warning for each column of which the format changes a value.
	Logger *slog.Logger
}

// The values of the options that are not free text, the defaults first.
var (
	decimalModes    = []string{"precise", "string", "double"}
	timeModes       = []string{"adaptive_time_microseconds", "microseconds", "connect", "isostring"}
	bigintModes     = []string{"long", "precise"}
	binaryModes     = []string{"bytes", "base64", "base64-url-safe", "hex"}
	failureModes    = []string{"warn", "fail"}
	skippedModes    = []string{"t", "none"}
	keyConverters   = []string{"json", "string", "avro"}
	adjustmentModes = []string{"none", "avro", "avro_unicode"}
)

const (
	decimalString = 1 // indexes of decimalModes
	decimalDouble = 2
)

// Codec writes Debezium's messages. It implements [codec.Codec].
type Codec struct {
	schemas         bool
	decimals        int
	adaptive        bool // time: milliseconds where they suffice
	connectTime     bool
	isoTime         bool
	timeFormats     timeformat.Set
	preciseUnsigned bool
	binaryText      bool // byte strings are strings to Connect
	appendBinary    func(dst, content []byte) []byte
	fail            bool
	truncates       bool
	definitions     bool
	name            string
	head            []byte // of source: `,"name":"…","ts_ms":`
	plans           *plans.Cache[plan]

	unwrap                  *unwrapper // nil for envelopes
	avro                    bool
	avroHeads               struct{ mysql, mariadb []byte }
	keys                    int // index of keyConverters
	keySchemas              bool
	keyField                string
	schemaNames, fieldNames avro.Adjustment
	exactKeys, stableTypes  bool
	timestampDefaults       bool
	portable                bool
	booleans                bool
	losses                  *loss.Log
	earlier                 bool // see Earlier
	safeguards              codec.Safeguards
}

var (
	_ codec.Flattener    = (*Codec)(nil)
	_ codec.HeaderWriter = (*Codec)(nil)
	_ codec.Describer    = (*Codec)(nil)
	_ codec.LinkEncoder  = (*Codec)(nil)
	_ codec.DDLKeyer     = (*Codec)(nil)
	_ codec.Definer      = (*Codec)(nil)
	_ codec.Truncater    = (*Codec)(nil)
	_ codec.Revised      = (*Codec)(nil)
	_ codec.Guarded      = (*Codec)(nil)
)

// New returns a codec, or an error that names the invalid option.
func New(o Options) (*Codec, error) {
	var err error
	mode := func(name, value string, known []string) int {
		if i := slices.Index(known, cmp.Or(value, known[0])); i >= 0 {
			return i
		}
		err = fmt.Errorf("debezium: %s: %q is not one of %q", name, value, known)
		return 0
	}
	schemas := o.Schemas != nil && *o.Schemas && !o.Avro
	c := &Codec{schemas: schemas, avro: o.Avro, name: o.Prefix, definitions: o.Definitions, decimals: mode("decimal.handling.mode", o.Decimal, decimalModes)}
	precision := timeModes[mode("time.precision.mode", o.Time, timeModes)]
	c.adaptive, c.connectTime = precision == "adaptive_time_microseconds", precision == "connect"
	c.preciseUnsigned = mode("bigint.unsigned.handling.mode", o.BigintUnsigned, bigintModes) == 1
	binary := mode("binary.handling.mode", o.Binary, binaryModes)
	c.binaryText = binary > 0
	c.appendBinary = [...]func(dst, content []byte) []byte{jsonwrite.AppendBase64, jsonwrite.AppendBase64, appendBase64URL, appendHex}[binary]
	c.fail = mode("event.converting.failure.handling.mode", o.Failure, failureModes) == 1
	c.truncates = mode("skipped.operations", o.Skipped, skippedModes) == 1 && o.Unwrap == nil && !o.Avro
	c.keys, c.keyField = mode("key.converter", o.KeyConverter, keyConverters), o.KeyField
	c.keySchemas = c.keys == jsonKeys && *cmp.Or(o.KeySchemas, &c.schemas)
	c.schemaNames = avro.Adjustment(mode("schema.name.adjustment.mode", o.SchemaNames, adjustmentModes))
	c.fieldNames = avro.Adjustment(mode("field.name.adjustment.mode", o.FieldNames, adjustmentModes))
	c.exactKeys, c.stableTypes = o.ExactKeys, o.StableTypes && o.Avro
	c.timestampDefaults = o.TimestampDefaults
	c.isoTime = precision == "isostring"
	c.portable = o.PortableSchemas && c.schemas
	c.booleans = o.Booleans
	c.losses = loss.NewLog(o.Logger)
	if o.Avro {
		c.avroHeads.mysql, c.avroHeads.mariadb = avroSourceHead(mysql, o.Prefix), avroSourceHead(mariadb, o.Prefix)
		c.schemaNames, c.fieldNames = max(c.schemaNames, avro.Underscore), max(c.fieldNames, avro.Underscore)
	} else if c.keys == avroKeys {
		err = errors.New("debezium: key.converter: Avro keys need Avro values")
	}
	if o.Unwrap != nil && err == nil {
		c.unwrap, err = newUnwrapper(o.Unwrap)
	}
	if o.Prefix == "" && err == nil {
		err = fmt.Errorf("debezium: topic.prefix: a name is required")
	}
	if err != nil {
		return nil, err
	}
	c.timeFormats, err = timeformat.Parse(timeformat.Texts(o.TimeFormats), o.Location)
	if err != nil {
		return nil, fmt.Errorf("debezium: time_formats: %w", err)
	}
	c.head = append(quoted([]byte(`","name":`), o.Prefix), `,"ts_ms":`...)
	c.plans = plans.New(c.newPlan)
	return c, nil
}

// Earlier implements [codec.Revised]. Its schemas have no column defaults, and its
// key-change headers repeat a JSON key with its schema.
func (c *Codec) Earlier() codec.Codec {
	earlier := *c
	earlier.earlier = true
	earlier.plans = plans.New(earlier.newPlan)
	return &earlier
}

// With implements [codec.Guarded].
func (c *Codec) With(safeguards codec.Safeguards) codec.Codec {
	guarded := *c
	guarded.safeguards = safeguards
	guarded.plans = plans.New(guarded.newPlan)
	return &guarded
}

func appendBase64URL(dst, content []byte) []byte {
	dst = jsonwrite.Reserve(dst, base64.URLEncoding.EncodedLen(len(content))+2)
	return append(base64.URLEncoding.AppendEncode(append(dst, '"'), content), '"')
}

func appendHex(dst, content []byte) []byte {
	dst = jsonwrite.Reserve(dst, hex.EncodedLen(len(content))+2)
	return append(hex.AppendEncode(append(dst, '"'), content), '"')
}

var ops = [...]byte{event.Insert: 'c', event.Update: 'u', event.Delete: 'd'}

// WritesJSON implements [codec.JSONWriter].
func (c *Codec) WritesJSON() bool { return !c.avro }

// AppendRow implements [codec.Codec]. Columns missing from the after image come
// from the before image. A column in neither image gets Debezium's placeholder
// if its type allows one. Otherwise it is omitted or, with schemas enabled,
// causes an error, because it would read as NULL.
func (c *Codec) AppendRow(dst []byte, r *event.Row) ([]byte, error) { return c.appendRow(dst, r, nil) }

// appendRow records the offsets of values in spans.
func (c *Codec) appendRow(dst []byte, r *event.Row, spans *codec.Spans) ([]byte, error) {
	p := c.plans.Get(r.Table)
	if err := codec.CheckRow("debezium", r, len(p.columns)); err != nil {
		return nil, err
	}
	switch {
	case c.avro && c.unwrap != nil:
		return c.appendAvroUnwrapped(dst, p, r, spans)
	case c.avro:
		return c.appendAvroEnvelope(dst, p, r, spans)
	case c.unwrap != nil:
		return c.appendUnwrapped(dst, p, r, spans)
	}
	dst = c.openEnvelope(dst, p, r)
	var err error
	if r.Op == event.Insert {
		dst = append(dst, "null"...)
	} else if dst, err = c.appendImage(dst, p, r.Before, nil, spans); err != nil {
		return nil, wrap(r, err)
	}
	dst = append(dst, `,"after":`...)
	if r.Op == event.Delete {
		dst = append(dst, "null"...)
	} else if dst, err = c.appendImage(dst, p, r.After, r.Before, spans); err != nil {
		return nil, wrap(r, err)
	}
	return c.closeEnvelope(dst, p, r, opOf(r)), nil
}

// openEnvelope appends the text that precedes the "before" value.
func (c *Codec) openEnvelope(dst []byte, p *plan, r *event.Row) []byte {
	if c.schemas {
		dst = c.appendSchema(dst, p, r)
		dst = append(dst, connectorOf(r.Event)...)
	}
	return append(dst, p.rest...)
}

// closeEnvelope appends the text that follows the "after" value.
func (c *Codec) closeEnvelope(dst []byte, p *plan, r *event.Row, op byte) []byte {
	e, db := r.Event, p.db
	if op == 'r' {
		db = p.read
	}
	dst = append(dst, `,"source":`...)
	var buf [72]byte
	t := digitsOfTime(&buf, commitTime(e))
	dst = c.appendSource(dst, e, t, connectorOf(e), db, p.table, r.Ordinal-e.Ordinal)
	if len(r.Query) > 0 {
		dst = dst[:len(dst)-len("null}")] // query is the last field
		dst = append(jsonwrite.AppendString(dst, r.Query), '}')
	}
	dst = append(c.appendTransaction(dst, r), `,"op":"`...)
	dst = append(dst, op)
	dst = append(append(dst, `","ts_ms":`...), t.ms...)
	dst = append(append(dst, `,"ts_us":`...), t.us...)
	dst = append(append(dst, `,"ts_ns":`...), t.ns...)
	if c.schemas {
		dst = append(dst, '}')
	}
	return append(dst, '}')
}

// Truncates implements [codec.Truncater].
func (c *Codec) Truncates() bool { return c.truncates }

// AppendTruncate implements [codec.Truncater]. The message's schema has no
// columns.
func (c *Codec) AppendTruncate(dst []byte, e *event.Event, schema, table string) []byte {
	p, _ := c.newPlan(&event.Table{Schema: schema, Name: table})
	r := &event.Row{Event: e, Ordinal: e.Ordinal}
	dst = append(c.openEnvelope(dst, p, r), `null,"after":null`...)
	return c.closeEnvelope(dst, p, r, 't')
}

// appendImage appends the columns of an image, completed from fallback where that is given.
func (c *Codec) appendImage(dst []byte, p *plan, values, fallback []event.Value, spans *codec.Spans) ([]byte, error) {
	return p.image.Append(dst, &jsonvalue.Image{Values: values, Other: fallback, Spans: spans})
}

var mysql, mariadb = []byte("mysql"), []byte("mariadb")

// connectorOf names the connector of Debezium that reads such a server. Only MySQL's servers have a UUID.
func connectorOf(e *event.Event) []byte {
	const uuid = len("3e11fa47-71ca-11e1-9e33-c80aa9429562")
	switch t := e.Txn; {
	case t == nil, t.GTID.SID != [16]byte{}:
	case !t.GTID.IsZero(), t.ServerUUID != "" && (len(t.ServerUUID) != uuid || strings.IndexByte(t.ServerUUID, '@') >= 0):
		return mariadb
	}
	return mysql
}

// commitTime is when the transaction was committed, in microseconds.
func commitTime(e *event.Event) int64 {
	if e.Txn == nil {
		return e.Time
	}
	return e.Txn.Time
}

// times are the digits of a time in milliseconds, microseconds and nanoseconds, which each message has twice.
type times struct{ ms, us, ns []byte }

// digitsOfTime writes into buf.
func digitsOfTime(buf *[72]byte, micros int64) times {
	us := inttext.AppendInt(buf[:0:24], micros)
	if micros >= 1000 {
		return times{us[:len(us)-3], us, append(us, "000"...)}
	}
	return times{inttext.AppendInt(buf[24:24:48], micros/1000), us, inttext.AppendInt(buf[48:48], micros*1000)}
}

// appendSource appends the object source. db and table are the fragments before ts_us and server_id.
func (c *Codec) appendSource(dst []byte, e *event.Event, t times, connector, db, table []byte, row int64) []byte {
	dst = append(dst, `{"version":"`+Version+`","connector":"`...)
	dst = append(dst, connector...)
	dst = append(dst, c.head...)
	dst = append(append(append(dst, t.ms...), db...), t.us...)
	dst = append(append(dst, `,"ts_ns":`...), t.ns...)
	dst = append(dst, table...)
	dst = inttext.AppendUint(dst, uint64(e.ServerID))
	if e.Txn == nil || e.Txn.GTID.IsZero() {
		dst = append(dst, `,"gtid":null,"file":`...)
	} else {
		dst = append(dst, `,"gtid":"`...)
		dst = e.Txn.GTID.Append(dst)
		dst = append(dst, `","file":`...)
	}
	dst = append(dst, '"')
	dst = jsonwrite.AppendEscaped(dst, []byte(e.File))
	dst = append(dst, `","pos":`...)
	dst = inttext.AppendUint(dst, e.Start)
	dst = append(dst, `,"row":`...)
	dst = inttext.AppendInt(dst, row)
	if e.Txn == nil || e.Txn.ThreadID == 0 {
		return append(dst, `,"thread":null,"query":null}`...)
	}
	dst = append(dst, `,"thread":`...)
	dst = inttext.AppendUint(dst, uint64(e.Txn.ThreadID))
	return append(dst, `,"query":null}`...)
}

// AppendDDL implements [codec.Codec] with Debezium's schema change message.
// tableChanges lists all tables, with their new definitions if enabled and
// known.
func (c *Codec) AppendDDL(dst []byte, e *event.Event) ([]byte, error) {
	return c.appendDDL(dst, e, e.Raw, c.definitions), nil
}

// AppendBareDDL implements [codec.Definer].
func (c *Codec) AppendBareDDL(dst []byte, e *event.Event) []byte {
	return c.appendDDL(dst, e, e.Raw, false)
}

// database is the database that a statement is about.
func database(e *event.Event) string { return cmp.Or(e.Stmt.First().Schema, e.Schema) }

// changeTypes are Debezium's types of what becomes of a table. It has none for TRUNCATE.
var changeTypes = map[event.Action]string{event.ActionCreate: "CREATE", event.ActionAlter: "ALTER", event.ActionRename: "ALTER", event.ActionDrop: "DROP"}

func (c *Codec) appendDDL(dst []byte, e *event.Event, sql []byte, definitions bool) []byte {
	start := len(dst)
	connector, schema, table := connectorOf(e), database(e), ""
	if first := e.Stmt.First(); first.Object == event.ObjectTable {
		table = first.Name
	}
	if c.schemas {
		dst = append(append(dst, ddlHead...), connector...)
		dst = append(append(dst, ddlTail...), connector...)
		dst = append(dst, ddlEnd...)
	}
	dst = append(dst, `{"source":`...)
	db := sourceDB(`"false"`, schema)
	name := fmt.Appendf(nil, `,"table":%s,"server_id":`, jsonwrite.QuoteOrNull(table))
	var buf [72]byte
	t := digitsOfTime(&buf, commitTime(e))
	dst = c.appendSource(dst, e, t, connector, db, name, 0)
	dst = append(append(dst, `,"ts_ms":`...), t.ms...)
	dst = quoted(append(dst, `,"databaseName":`...), schema)
	dst = jsonwrite.AppendString(append(dst, `,"schemaName":null,"ddl":`...), sql)
	dst = append(dst, `,"tableChanges":[`...)
	if e.Stmt != nil {
		comma, room := "", codec.MaxDefinitions
		for i := range e.Stmt.Changes {
			change := &e.Stmt.Changes[i]
			kind := changeTypes[change.Action]
			if change.Object != event.ObjectTable || kind == "" {
				continue
			}
			id := identifier(change.Schema) + "." + identifier(change.Name)
			dst = fmt.Appendf(dst, `%s{"type":"%s","id":%s,"table":`, comma, kind, jsonwrite.Quote(id))
			at := len(dst)
			if _, after := e.Stmt.Definition(change.Target()); definitions && after != nil {
				dst = appendDefinition(dst, after)
			}
			if n := len(dst) - at; n == 0 || n > room {
				dst = append(dst[:at], "null"...)
			} else {
				room -= n
			}
			dst = append(dst, '}')
			comma = ","
		}
	}
	dst = append(dst, "]}"...)
	if c.avro {
		return ddlValueType().Transcode(dst, start)
	}
	if c.schemas {
		dst = append(dst, '}')
	}
	return dst
}

// wrap adds the location of the failing value to an error (I3).
func wrap(r *event.Row, err error) error { return codec.RowError("debezium", r, err) }
