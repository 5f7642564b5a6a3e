package maxwell

import (
	"cmp"
	"fmt"
	"log/slog"
	"math/bits"
	"slices"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/internal/jsonvalue"
	"github.com/binlogmq/binlogmq/codec/internal/loss"
	"github.com/binlogmq/binlogmq/codec/internal/plans"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Options configures a [Codec].
type Options struct {
	config.Maxwell // a nil option is off

	// Flat is set by the flat format, which writes its values with this codec.
	Flat config.Flat

	// Definitions adds old and def to DDL where they are known. Maxwell always has them.
	Definitions bool

	// ExactKeys writes keys byte for byte as Maxwell does. Otherwise they are equal
	// as JSON, but may differ in escapes and in the notation of floats.
	ExactKeys bool

	// Location is the time zone of TIMESTAMP values; nil is UTC, as in Maxwell.
	Location *time.Location

	// KeyOffsets adds the UTC offset to a TIMESTAMP in a key, if it is in the second pass of a repeated hour.
	KeyOffsets bool

	// Logger, if set, gets one warning for each column of which the format changes a value.
	Logger *slog.Logger
}

// Codec writes maxwell JSON. It implements [codec.Codec].
type Codec struct {
	Options
	nulls, commitInfo, xoffset bool

	array  bool
	losses *loss.Log
	plans  *plans.Cache[plan]
}

var _ codec.Definer = (*Codec)(nil)

// New returns a codec, or an error that names the invalid option.
func New(o Options) (*Codec, error) {
	c := &Codec{Options: o, array: o.KeyFormat == "array", losses: loss.NewLog(o.Logger)}
	isOn := func(option *bool) bool { return option != nil && *option }
	c.nulls = isOn(o.Nulls)
	c.commitInfo = isOn(o.CommitInfo)
	c.xoffset = isOn(o.Xoffset)
	c.plans = plans.New(func(t *event.Table) (*plan, int) { return c.newPlan(t, false) })
	c.Location = cmp.Or(c.Location, time.UTC)
	if !slices.Contains([]string{"", "hash", "array"}, o.KeyFormat) {
		return nil, fmt.Errorf("maxwell: kafka_key_format: %q is neither \"hash\" nor \"array\"", o.KeyFormat)
	}
	return c, nil
}

// WritesJSON implements [codec.JSONWriter].
func (c *Codec) WritesJSON() bool { return true }

// AppendRow implements [codec.Codec]. Columns missing from the after image come
// from the before image. Columns in neither image are omitted.
func (c *Codec) AppendRow(dst []byte, r *event.Row) ([]byte, error) { return c.appendRow(dst, r, nil) }

// appendRow records the offsets of values in spans.
func (c *Codec) appendRow(dst []byte, r *event.Row, spans *codec.Spans) ([]byte, error) {
	p, e := c.plans.Get(r.Table), r.Event
	if err := codec.CheckRow("maxwell", r, len(p.columns)); err != nil {
		return nil, err
	}
	values, fallback := r.After, r.Before
	if r.Op == event.Delete {
		values, fallback = r.Before, nil
	}
	if e.Snapshot() != nil && r.Op == event.Insert {
		// Maxwell has no transaction or binlog position for such rows.
		dst = append(dst, p.read...)
		dst = inttext.AppendInt(dst, e.Time/1e6)
	} else {
		head := p.head[r.Op]
		if len(r.Query) > 0 { // between table and type
			dst = append(dst, p.key...)
			dst = jsonwrite.AppendString(append(dst, `,"query":`...), r.Query)
			head = head[len(p.key):]
		}
		dst = append(dst, head...)
		dst = inttext.AppendInt(dst, e.Time/1e6)
		dst = c.appendMeta(dst, r)
	}
	var err error
	if c.PrimaryKeys {
		if dst, err = c.appendPrimaryKey(dst, r, p); err != nil {
			return nil, wrap(r, err)
		}
	}
	if c.PrimaryKeyColumns {
		dst = append(dst, `,"primary_key_columns":`...)
		dst = append(dst, p.pkNames...)
	}
	var image jsonvalue.Image
	image.Values, image.Other = values, fallback
	image.OmitNulls = !c.nulls
	image.Spans = spans
	dst, err = p.columns.Append(append(dst, `,"data":`...), &image)
	if err == nil && r.Op == event.Update {
		image.Values, image.Other, image.Changed = r.Before, r.After, true
		dst, err = p.columns.Append(append(dst, `,"old":`...), &image)
	}
	if err != nil {
		return nil, wrap(r, err)
	}
	return append(dst, '}'), nil
}

func (c *Codec) appendPrimaryKey(dst []byte, r *event.Row, p *plan) ([]byte, error) {
	dst = append(dst, `,"primary_key":[`...)
	for i, k := range r.Table.Key {
		if i > 0 {
			dst = append(dst, ',')
		}
		v, err := codec.KeyValue(r, k)
		if err != nil {
			return nil, err
		}
		if dst, err = p.columns[k].AppendValue(dst, v); err != nil {
			return nil, err
		}
	}
	return append(dst, ']'), nil
}

// appendMeta appends the fields between ts and the keys.
func (c *Codec) appendMeta(dst []byte, r *event.Row) []byte {
	e := r.Event
	if c.commitInfo {
		dst = append(dst, `,"xid":`...)
		dst = inttext.AppendUint(dst, xid(e))
		if r.Last {
			dst = append(dst, `,"commit":true`...)
		} else if c.xoffset {
			dst = append(dst, `,"xoffset":`...)
			dst = inttext.AppendInt(dst, xoffset(r))
		}
	}
	if c.BinlogPosition {
		dst = append(dst, `,"position":`...)
		dst = jsonwrite.AppendString(dst, []byte(e.File))
		dst[len(dst)-1] = ':'
		dst = inttext.AppendUint(dst, e.Start)
		dst = append(dst, '"')
	}
	if c.GTIDPosition {
		dst = appendGTID(dst, e)
	}
	if c.ServerID {
		dst = append(dst, `,"server_id":`...)
		dst = inttext.AppendUint(dst, uint64(e.ServerID))
	}
	if c.ThreadID && e.Txn != nil && e.Txn.ThreadID != 0 {
		dst = append(dst, `,"thread_id":`...)
		dst = inttext.AppendUint(dst, uint64(e.Txn.ThreadID))
	}
	return dst
}

func appendGTID(dst []byte, e *event.Event) []byte {
	if e.Txn == nil || e.Txn.GTID.IsZero() {
		return append(dst, `,"gtid":null`...)
	}
	dst = append(dst, `,"gtid":"`...)
	dst = e.Txn.GTID.Append(dst)
	return append(dst, '"')
}

func (c *Codec) writer(col *event.Column, enc encoding, warning *loss.Warning) jsonvalue.Writer {
	switch enc {
	case boolean:
		return func(dst []byte, v *event.Value) ([]byte, error) {
			return strconv.AppendBool(dst, warning.Boolean(v)), nil
		}
	case number, document:
		return jsonvalue.Bare(col)
	case utf8, text:
		return jsonvalue.String(col)
	case date:
		return c.dateWriter(warning)
	case float:
		return jsonvalue.AppendFloat
	case unsigned:
		return appendUnsigned
	case blob:
		return jsonvalue.AppendBase64
	case bytea:
		return appendBytea
	case validDate:
		return nullIfInvalid(c.dateWriter(warning), warning)
	case set:
		return setWriter(col)
	case likely:
		return appendLikely
	case geometry:
		return func(dst []byte, v *event.Value) ([]byte, error) { return appendGeometry(dst, v, warning) }
	}
	return jsonvalue.Quoted(time.UTC)
}

func appendUnsigned(dst []byte, v *event.Value) ([]byte, error) {
	n, err := v.Uint64()
	return inttext.AppendUint(dst, n), err
}

func (c *Codec) dateWriter(warning *loss.Warning) jsonvalue.Writer {
	return func(dst []byte, v *event.Value) ([]byte, error) {
		at := len(dst)
		dst, err := v.AppendTextIn(append(dst, '"'), c.Location)
		if c.NullZeroDates && zeroDate(dst[at+1:]) {
			warning.Report("a zero date becomes null", "remove maxwell.output_null_zerodates")
			return append(dst[:at], "null"...), err
		}
		if c.Flat.Postgres && v.Column().Class == event.ClassTimestamp {
			dst = append(dst, 'Z') // or the session's zone would apply
		}
		return append(dst, '"'), err
	}
}

// zeroDate reports whether the text of a date or time has no digit but 0.
func zeroDate(s []byte) bool {
	for _, b := range s {
		if b >= '1' && b <= '9' {
			return false
		}
	}
	return true
}

func setWriter(col *event.Column) jsonvalue.Writer {
	var members [][]byte // `,"value"` each
	for _, m := range col.Members {
		members = append(members, jsonwrite.AppendString([]byte{','}, []byte(m)))
	}
	return func(dst []byte, v *event.Value) ([]byte, error) { return appendSet(dst, v, members) }
}

func appendSet(dst []byte, v *event.Value, members [][]byte) ([]byte, error) {
	mask, err := v.Uint64()
	if err != nil {
		return nil, err
	}
	if n := bits.Len64(mask); n > len(members) {
		return nil, fmt.Errorf("column %q: member %d of a SET with %d known members: set binlog_row_metadata=FULL on the server",
			v.Column().Name, n, len(members))
	}
	dst = append(dst, '[')
	for skip := 1; mask != 0; mask &= mask - 1 {
		dst = append(dst, members[bits.TrailingZeros64(mask)][skip:]...)
		skip = 0
	}
	return append(dst, ']'), nil
}

// appendLikely writes a MariaDB JSON value. It is text whose check can be
// disabled, so invalid JSON is written as a string.
func appendLikely(dst []byte, v *event.Value) ([]byte, error) {
	dst = append(dst, '"')
	at := len(dst)
	dst, err := v.AppendText(dst)
	if err != nil {
		return nil, err
	}
	doc := dst[at:]
	if !jsonwrite.Valid(doc) {
		return jsonwrite.Close(dst, at), nil
	}
	// Shift the text over the quote. Line breaks occur only between tokens, so
	// replacing them keeps the message on one line.
	for i, b := range doc {
		if b == '\n' || b == '\r' {
			doc[i] = ' '
		}
	}
	copy(dst[at-1:], doc)
	return dst[:len(dst)-1], nil
}

func appendGeometry(dst []byte, v *event.Value, warning *loss.Warning) ([]byte, error) {
	dst = append(dst, '"')
	if raw := v.Raw(); len(raw) > 0 { // MariaDB stores '' where it has to invent a value
		var err error
		if dst, err = appendWKT(dst, raw); err != nil {
			return nil, fmt.Errorf("column %q: %w", v.Column().Name, err)
		}
		if srid := [4]byte(raw); srid != [4]byte{} {
			warning.Report("a geometry loses its SRID", "if consumers need it, use codec: debezium")
		}
	}
	return append(dst, '"'), nil
}

// AppendKey implements [codec.Codec]. It writes Maxwell's Kafka key from the
// given columns, with lowercase names:
// {"database":"shop","table":"t","pk.id":7} or ["shop","t",[{"id":7}]]. Without
// key columns it writes a _uuid that is unique per row change and stable across
// replays. It fails if a key column is missing from both row images.
func (c *Codec) AppendKey(dst []byte, r *event.Row, key []int) ([]byte, error) {
	out, err := c.appendKey(dst, r, key)
	if c.ExactKeys && err == nil {
		out = jsonwrite.EscapeLikeJackson(out, len(dst))
	}
	return out, err
}

func (c *Codec) appendKey(dst []byte, r *event.Row, key []int) ([]byte, error) {
	p := c.plans.Get(r.Table)
	if c.array {
		dst = append(dst, p.array...)
	} else {
		dst = append(dst, p.key...)
	}
	if len(key) == 0 {
		if c.array {
			dst = append(dst, `{"_uuid":"`...)
			dst = appendUUID(dst, r)
			return append(dst, `"}]]`...), nil
		}
		dst = append(dst, `,"_uuid":"`...)
		dst = appendUUID(dst, r)
		return append(dst, `"}`...), nil
	}
	skip := 1
	for _, k := range key {
		v, err := codec.KeyValue(r, k)
		if err != nil {
			return nil, wrap(r, err)
		}
		if c.array {
			dst = append(dst, p.arrName[k][skip:]...)
		} else {
			dst = append(dst, p.keyName[k]...)
		}
		start := len(dst)
		if skip = 0; c.ExactKeys && p.encodings[k] == float && !v.IsNull() {
			dst, err = jsonvalue.AppendJavaFloat(dst, v)
		} else {
			dst, err = p.keys[k].AppendValue(dst, v)
		}
		if err != nil {
			return nil, wrap(r, err)
		}
		if c.ExactKeys && v.Column().Class == event.ClassDecimal {
			dst = jsonwrite.AsJavaDecimal(dst, start)
		}
		if c.array {
			dst = append(dst, '}')
		}
	}
	if c.array {
		return append(dst, "]]"...), nil
	}
	return append(dst, '}'), nil
}

// AppendDDL implements [codec.Codec]. The table field is the old name of the
// statement's first table, and ts is in milliseconds. The old and def fields
// appear if they are enabled and known.
func (c *Codec) AppendDDL(dst []byte, e *event.Event) ([]byte, error) {
	return c.appendDDL(dst, e, e.Raw, c.Definitions), nil
}

// AppendBareDDL implements [codec.Definer].
func (c *Codec) AppendBareDDL(dst []byte, e *event.Event) []byte {
	return c.appendDDL(dst, e, e.Raw, false)
}

func (c *Codec) appendDDL(dst []byte, e *event.Event, sql []byte, definitions bool) []byte {
	first := e.Stmt.First()
	name := tablename.Name{Schema: cmp.Or(first.Schema, e.Schema)}
	switch {
	case first.Old != (tablename.Name{}):
		name = first.Old
	case first.Object == event.ObjectTable || first.Object == event.ObjectTemporary:
		name.Table = first.Name
	}
	dst = fmt.Appendf(dst, `{"type":"%s","database":%s`, ddlType(first), jsonwrite.Quote(name.Schema))
	if name.Table != "" {
		dst = fmt.Appendf(dst, `,"table":%s`, jsonwrite.Quote(name.Table))
	}
	if definitions && first.Object == event.ObjectTable {
		dst = appendDefinitions(dst, e.Stmt, name)
	}
	dst = jsonwrite.AppendString(fmt.Appendf(dst, `,"ts":%d,"sql":`, e.Time/1000), sql)
	if c.BinlogPosition {
		dst = fmt.Appendf(dst, `,"position":%s`, jsonwrite.Quote(fmt.Sprintf("%s:%d", e.File, e.Start)))
	}
	if c.GTIDPosition {
		dst = appendGTID(dst, e)
	}
	return append(dst, '}')
}

// ddlType returns Maxwell's type for a statement's first change. Maxwell has
// none for TRUNCATE, which it does not publish, or for objects other than
// tables and databases.
func ddlType(first event.Change) string {
	object := "database-"
	switch first.Object {
	case event.ObjectTable, event.ObjectTemporary:
		object = "table-"
	case event.ObjectDatabase:
	default:
		return "statement"
	}
	if first.Action == event.ActionRename {
		return object + "alter"
	}
	return object + string(first.Action)
}

// wrap adds the location of the failing value to an error (I3).
func wrap(r *event.Row, err error) error { return codec.RowError("maxwell", r, err) }
