package maxwell

import (
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/internal/jsonvalue"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// AppendStub implements [codec.Codec]. The digest is text, base64 or nested
// JSON, like the value that it replaces. For a geometry it is a string that is
// not valid WKT.
func (c *Codec) AppendStub(dst []byte, r *event.Row, key []int, room int) ([]byte, error) {
	return codec.AppendCut("maxwell", dst, r, key, room, c.appendRow, c.plans.Get(r.Table).stub)
}

// stub returns the replacement of a value, or nil to keep it.
func (p *plan) stub(s *codec.Span) ([]byte, error) {
	encoding := p.encodings[s.Column]
	digest, err := jsonvalue.Digest(s.Value, encoding == utf8 || encoding == geometry)
	switch encoding {
	case utf8, text, geometry:
		return jsonwrite.AppendString(nil, digest), err
	case blob:
		return jsonwrite.AppendBase64(nil, digest), err
	case bytea:
		return appendHex(nil, digest), err
	case document, likely:
		return digest, err
	}
	return nil, nil // numbers and dates are never large
}

// AppendDDLStub implements [codec.Codec].
func (c *Codec) AppendDDLStub(dst []byte, e *event.Event, room int) ([]byte, error) {
	return codec.Fits(c.appendDDL(dst, e, codec.DigestComment(e.Raw), false), len(dst), room)
}
