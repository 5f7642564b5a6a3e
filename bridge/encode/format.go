package encode

import (
	"slices"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
)

// rowCodecs encode the rows of a plan.
type rowCodecs struct {
	codec     codec.Codec
	linkCodec codec.Codec // for the headers of a key change; nil if they hold the message key
}

func newRowCodecs(c codec.Codec) rowCodecs {
	if links, ok := c.(codec.LinkEncoder); ok {
		return rowCodecs{c, links.LinkCodec()}
	}
	return rowCodecs{codec: c}
}

// appendValue encodes a shaped row. It appends nothing for a null value.
func (x *Writer) appendValue(dst []byte, r *event.Row, p *plan) ([]byte, error) {
	if p.omitsDeletes && r.Op == event.Delete {
		// I5: a replay's new filter has made a delete of an update, which keeps its message.
		return dst, nil
	}
	prefix := p.to.valuePrefix
	if prefix == nil {
		return p.codec.AppendRow(dst, r)
	}
	out, err := p.codec.AppendRow(append(dst, prefix...), r)
	if len(out) == len(dst)+len(prefix) {
		return dst, err
	}
	return out, err
}

// link returns the header that points to r, the other half of a key change.
func (x *Writer) link(name string, r *event.Row, p *plan, key []byte) (sink.Header, error) {
	if p.linkCodec == nil || len(p.key) == 0 {
		return sink.Header{Name: name, Value: key}, nil
	}
	buf, err := x.appendKey(p.linkCodec, x.s.Values, r, p.key, p.columns.Key)
	if err != nil {
		return sink.Header{}, stopAt(errcode.SinkEncodeFailed, r.Event, err, "")
	}
	return sink.Header{Name: name, Value: x.adopt(buf)}, nil
}

// content is the origin of a message's value.
type content uint8

const (
	otherContent content = iota
	rowContent           // from Codec.AppendRow
	tombstoneContent
)

// addCodecHeaders appends the headers of a codec.HeaderWriter.
func (x *Writer) addCodecHeaders(o *outgoing) {
	s, writer := x.s, x.c.headerWriter
	for i, name := range x.c.codecHeaders {
		switch o.content {
		case tombstoneContent:
			if value := writer.TombstoneHeader(i); value != nil {
				s.AddHeader(name, value, true)
			}
		case rowContent:
			var value []byte
			if buf, ok := writer.AppendHeader(slices.Grow(x.text[:0], 1), i, o.r); ok { // an empty value must not be nil
				x.text, value = buf, buf
			}
			s.AddHeader(name, value, true)
		}
	}
}
