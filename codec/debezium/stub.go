package debezium

import (
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/internal/jsonvalue"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// AppendStub implements [codec.Codec]. The digest replaces a column's text,
// its encoded bytes, or a geometry's wkb.
func (c *Codec) AppendStub(dst []byte, r *event.Row, key []int, room int) ([]byte, error) {
	p := c.plans.Get(r.Table)
	return codec.AppendCut("debezium", dst, r, key, room, c.appendRow, func(s *codec.Span) ([]byte, error) {
		encoding := p.columns[s.Column].encoding
		digest, err := jsonvalue.Digest(s.Value, encoding == utf8 || encoding == geometry)
		switch {
		case encoding != utf8 && encoding != text && encoding != blob && encoding != geometry:
			return nil, nil // numbers, dates and points are never large
		case c.avro:
			return c.avroStub(encoding, digest), err
		case encoding == blob:
			return c.appendBinary(nil, digest), err
		case encoding == geometry:
			return append(jsonwrite.AppendBase64([]byte(`{"wkb":`), digest), `,"srid":null}`...), err
		}
		return jsonwrite.AppendString(nil, digest), err
	})
}

// AppendDDLStub implements [codec.Codec].
func (c *Codec) AppendDDLStub(dst []byte, e *event.Event, room int) ([]byte, error) {
	return codec.Fits(c.appendDDL(dst, e, codec.DigestComment(e.Raw), false), len(dst), room)
}
