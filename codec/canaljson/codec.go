package canaljson

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/internal/canaltype"
	"github.com/binlogmq/binlogmq/codec/internal/jsonvalue"
	"github.com/binlogmq/binlogmq/codec/internal/plans"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// Options selects value encodings. The zero value matches Canal.
type Options struct {
	config.CanalJSON

	// Location is the time zone of TIMESTAMP values; nil is UTC. DATETIME has none.
	Location *time.Location

	// KeyOffsets adds the UTC offset to a TIMESTAMP in a key, if it is in the second pass of a repeated hour.
	KeyOffsets bool
}

// Codec writes canal-json. It implements [codec.Codec].
type Codec struct {
	base64 bool
	labels bool
	loc    *time.Location
	plans  *plans.Cache[plan]

	keyOffsets bool
}

var _ codec.Codec = (*Codec)(nil)

// New returns a codec, or an error that names the invalid option.
func New(o Options) (*Codec, error) {
	c := &Codec{base64: o.Binary == "base64", labels: o.Enum == "label", loc: cmp.Or(o.Location, time.UTC), keyOffsets: o.KeyOffsets}
	if !slices.Contains([]string{"", "latin1", "base64"}, o.Binary) {
		return nil, fmt.Errorf("canal-json: binary: %q is neither \"latin1\" nor \"base64\"", o.Binary)
	}
	if !slices.Contains([]string{"", "ordinal", "label"}, o.Enum) {
		return nil, fmt.Errorf("canal-json: enum: %q is neither \"ordinal\" nor \"label\"", o.Enum)
	}
	c.plans = plans.New(c.plan)
	return c, nil
}

var types = [...][]byte{
	event.Insert: []byte(`,"type":"INSERT"}`),
	event.Update: []byte(`,"type":"UPDATE"}`),
	event.Delete: []byte(`,"type":"DELETE"}`),
}

// WritesJSON implements [codec.JSONWriter].
func (c *Codec) WritesJSON() bool { return true }

// AppendRow implements [codec.Codec]. Columns missing from the after image come
// from the before image. Columns in neither image are omitted.
func (c *Codec) AppendRow(dst []byte, r *event.Row) ([]byte, error) { return c.appendRow(dst, r, nil) }

// appendRow records the offsets of values in spans.
func (c *Codec) appendRow(dst []byte, r *event.Row, spans *codec.Spans) ([]byte, error) {
	p, e := c.plans.Get(r.Table), r.Event
	if err := codec.CheckRow("canal-json", r, len(p.columns)); err != nil {
		return nil, err
	}
	values, fallback := r.After, r.Before
	if r.Op == event.Delete {
		values, fallback = r.Before, nil
	}
	var image jsonvalue.Image
	image.Values, image.Other, image.Spans = values, fallback, spans
	dst, err := p.columns.Append(append(dst, `{"data":[`...), &image)
	if err != nil {
		return nil, wrap(r, err)
	}
	dst = append(dst, p.database...)
	dst = inttext.AppendInt(dst, e.Time/1000)
	dst = appendGTID(dst, e)
	dst = inttext.AppendInt(dst, r.Ordinal)
	dst = append(dst, p.types...)
	if r.Op == event.Update {
		image.Values, image.Other, image.Changed = r.Before, r.After, true
		if dst, err = p.columns.Append(append(dst, '['), &image); err != nil {
			return nil, wrap(r, err)
		}
		dst = append(dst, ']')
	} else {
		dst = append(dst, "null"...)
	}
	dst = append(dst, p.table...)
	dst = inttext.AppendInt(dst, commitTime(e))
	return append(dst, types[r.Op]...), nil
}

// appendGTID appends the text between the values of es and id.
func appendGTID(dst []byte, e *event.Event) []byte {
	dst = append(dst, `,"gtid":"`...)
	if e.Txn != nil {
		dst = e.Txn.GTID.Append(dst)
	}
	return append(dst, `","id":`...)
}

// commitTime is the value of ts. I5: the clock must not decide it.
func commitTime(e *event.Event) int64 {
	if e.Txn == nil {
		return e.Time / 1000
	}
	return e.Txn.Time / 1000
}

func (c *Codec) writer(col *event.Column) jsonvalue.Writer {
	switch canaltype.EncodingOf(col, c.labels) {
	case canaltype.UTF8, canaltype.Text:
		return jsonvalue.String(col)
	case canaltype.Plain:
		if col.Class == event.ClassInt {
			return jsonvalue.AppendQuotedInt
		}
		return jsonvalue.Quoted(c.loc)
	case canaltype.Number:
		return appendOrdinal
	case canaltype.Raw:
		return func(dst []byte, v *event.Value) ([]byte, error) { return c.appendBytes(dst, v.Raw()), nil }
	}
	return func(dst []byte, v *event.Value) ([]byte, error) {
		return jsonvalue.AppendEncoded(dst, v, c.appendBytes)
	}
}

func appendOrdinal(dst []byte, v *event.Value) ([]byte, error) {
	n, err := v.Uint64()
	return append(inttext.AppendUint(append(dst, '"'), n), '"'), err
}

func (c *Codec) appendBytes(dst, b []byte) []byte {
	if c.base64 {
		return jsonwrite.AppendBase64(dst, b)
	}
	return jsonwrite.AppendLatin1(dst, b)
}

// AppendKey implements [codec.Codec]. The key is a JSON object of the key
// columns in the given order, with values formatted as in data. Without key
// columns it is the text schema.table. It fails if a key column is missing from
// both row images.
func (c *Codec) AppendKey(dst []byte, r *event.Row, key []int) ([]byte, error) {
	p := c.plans.Get(r.Table)
	if len(key) == 0 {
		return append(dst, p.noKey...), nil
	}
	start := len(dst)
	for _, k := range key {
		v, err := codec.KeyValue(r, k)
		if err != nil {
			return nil, wrap(r, err)
		}
		m := &p.keys[k]
		if dst, err = m.AppendValue(m.AppendName(dst), v); err != nil {
			return nil, wrap(r, err)
		}
	}
	dst[start] = '{' // replaces the first comma
	return append(dst, '}'), nil
}

// AppendDDL implements [codec.Codec].
func (c *Codec) AppendDDL(dst []byte, e *event.Event) ([]byte, error) {
	return c.appendDDL(dst, e, e.Raw), nil
}

func (c *Codec) appendDDL(dst []byte, e *event.Event, sql []byte) []byte {
	schema, table := canaltype.StatementTable(e)
	dst = appendGTID(fmt.Appendf(dst, `{"data":null,"database":%s,"es":%d`, jsonwrite.Quote(schema), e.Time/1000), e)
	dst = fmt.Appendf(dst, `%d,"isDdl":true,"mysqlType":null,"old":null,"pkNames":null,"sql":`, e.Ordinal)
	dst = jsonwrite.AppendString(dst, sql)
	return fmt.Appendf(dst, `,"sqlType":null,"table":%s,"ts":%d,"type":"%s"}`, jsonwrite.Quote(table), commitTime(e), canaltype.StatementType(e.Stmt))
}

// wrap adds the location of the failing value to an error (I3).
func wrap(r *event.Row, err error) error { return codec.RowError("canal-json", r, err) }
