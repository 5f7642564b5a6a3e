package canaljson

import (
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/internal/canaltype"
	"github.com/binlogmq/binlogmq/codec/internal/jsonvalue"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// AppendStub implements [codec.Codec]. The digest is encoded like the value
// that it replaces.
func (c *Codec) AppendStub(dst []byte, r *event.Row, key []int, room int) ([]byte, error) {
	return codec.AppendCut("canal-json", dst, r, key, room, c.appendRow, func(s *codec.Span) ([]byte, error) {
		encoding := canaltype.EncodingOf(&r.Table.Columns[s.Column], c.labels)
		digest, err := jsonvalue.Digest(s.Value, encoding == canaltype.UTF8 || encoding == canaltype.Raw)
		switch encoding {
		case canaltype.UTF8, canaltype.Text:
			return jsonwrite.AppendString(nil, digest), err
		case canaltype.Raw, canaltype.Padded:
			return c.appendBytes(nil, digest), err
		}
		return nil, nil // numbers and dates are never large
	})
}

// AppendDDLStub implements [codec.Codec].
func (c *Codec) AppendDDLStub(dst []byte, e *event.Event, room int) ([]byte, error) {
	return codec.Fits(c.appendDDL(dst, e, codec.DigestComment(e.Raw)), len(dst), room)
}
