package debezium

import (
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// KeyHeaders implements [codec.KeyLinker].
func (c *Codec) KeyHeaders() (onDelete, onInsert string) {
	return "__debezium.newkey", "__debezium.oldkey"
}

// LinkCodec implements [codec.LinkEncoder]. Connect applies neither the key's
// converter nor its transforms to headers, and its default header converter cannot
// read a schema.
func (c *Codec) LinkCodec() codec.Codec {
	if c.keys == jsonKeys && c.keyField == "" && (c.earlier || !c.keySchemas && !c.exactKeys) {
		return nil
	}
	links := *c
	if links.keys, links.keyField, links.keySchemas = jsonKeys, "", false; c.exactKeys {
		links.keys = headerKeys
	}
	return &links
}

var headerEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// appendHeaderKey writes a key as Connect's SimpleHeaderConverter does. Unlike JSON,
// it has control characters and dates as they are.
func (c *Codec) appendHeaderKey(dst []byte, p *plan, r *event.Row, key []int) (_ []byte, err error) {
	separator := `{"`
	for _, k := range key {
		v, col := keyValue(r, k), &p.keys[k]
		dst, separator = append(dst, separator+headerEscapes.Replace(col.fieldName)+`":`...), `,"`
		switch e := col.encoding; {
		case v.IsNull():
			dst = append(dst, "null"...)
		case e == utf8 || e == text:
			var content []byte
			content, err = c.appendText(nil, v, col)
			dst = append(dst, `"`+headerEscapes.Replace(string(content))+`"`...)
		case e == unscaled:
			dst, err = c.appendJavaText(dst, v, col)
		case c.connectTime && (e == date || e == clockMillis || e == momentMillis):
			dst, err = appendConnectTime(dst, v, col)
		default:
			dst, err = c.appendKeyValue(dst, v, col)
		}
		if err != nil {
			return nil, err
		}
	}
	return append(dst, '}'), nil
}

// appendConnectTime writes the text of Connect's Date, Time and Timestamp types.
func appendConnectTime(dst []byte, v *event.Value, col *column) ([]byte, error) {
	dst, n, valid, err := temporal(dst, v, col)
	if !valid {
		n = 0
	}
	const dayMillis = day / 1000
	if col.encoding == date {
		n *= dayMillis
	}
	// Connect chooses the layout by the value, not by the type.
	layout := "2006-01-02T15:04:05.000Z"
	if n < dayMillis {
		layout = "15:04:05.000Z"
	} else if n%dayMillis == 0 {
		layout = time.DateOnly
	}
	return time.UnixMilli(n).UTC().AppendFormat(dst, layout), err
}

// appendJavaText is like appendText. With exact keys, it writes numbers as Java's
// toString does.
func (c *Codec) appendJavaText(dst []byte, v *event.Value, col *column) ([]byte, error) {
	if c.exactKeys && col.encoding == float {
		return c.appendKeyValue(dst, v, col)
	}
	at := len(dst)
	dst, err := c.appendText(dst, v, col)
	if err != nil || !c.exactKeys || col.encoding != unscaled {
		return dst, err
	}
	return jsonwrite.AsJavaDecimal(dst, at), nil
}
