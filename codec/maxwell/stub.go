package maxwell

import (
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsontext"
)

var _ codec.Stubber = (*Codec)(nil)

// AppendStub implements [codec.Stubber]. The digest is text, base64 or nested
// JSON, like the value that it replaces. For a geometry it is a string that is
// not valid WKT.
func (c *Codec) AppendStub(dst []byte, r *event.Row, key []int, room int) ([]byte, error) {
	return codec.AppendCut("maxwell", dst, r, key, room, c.appendRow, c.plans.Get(r.Table).stub)
}

// stub returns the replacement of a value, or nil to keep it.
func (p *plan) stub(s *codec.Span) ([]byte, error) {
	encoding := p.encodings[s.Column]
	content := s.Value.Raw()
	switch encoding {
	case utf8, geometry:
	case text, blob, document, likely:
		var err error
		if content, err = s.Value.AppendText(nil); err != nil {
			return nil, err
		}
	default:
		return nil, nil // numbers and dates are never large
	}
	digest := codec.Digest(content)
	switch encoding {
	case blob:
		return jsontext.AppendBase64(nil, digest), nil
	case document, likely:
		return digest, nil
	}
	return jsontext.AppendString(nil, digest), nil
}

// AppendDDLStub implements [codec.Stubber].
func (c *Codec) AppendDDLStub(dst []byte, e *event.Event, room int) ([]byte, error) {
	at := len(dst)
	dst = c.appendDDL(dst, e, codec.DigestComment(e.Raw), false)
	return codec.Fits(dst, at, room)
}
