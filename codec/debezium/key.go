package debezium

import (
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/internal/jsonvalue"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// Indexes of keyConverters.
const (
	jsonKeys = iota
	stringKeys
	avroKeys
	headerKeys // not an option; see LinkCodec
)

// AppendKey implements [codec.Codec]. By default, the key is an object of the
// given columns, with a schema if enabled. A table without key columns has no
// key. It fails if no row image has a key column.
func (c *Codec) AppendKey(dst []byte, r *event.Row, key []int) (_ []byte, err error) {
	if len(key) == 0 {
		return dst, nil
	}
	for _, k := range key {
		if _, err := codec.KeyValue(r, k); err != nil {
			return nil, wrap(r, err)
		}
	}
	p := c.plans.Get(r.Table)
	if key, err = c.keyColumns(p, key); err != nil {
		return nil, wrap(r, err)
	}
	switch c.keys {
	case jsonKeys:
		dst, err = c.appendJSONKey(dst, p, r, key)
	case stringKeys:
		dst, err = c.appendStringKey(dst, p, r, key)
	case headerKeys:
		dst, err = c.appendHeaderKey(dst, p, r, key)
	default:
		dst, err = c.appendAvroKey(dst, p, r, key)
	}
	if err != nil {
		return nil, wrap(r, err)
	}
	return dst, nil
}

// keyValue returns a key column that AppendKey has found in the row.
func keyValue(r *event.Row, k int) *event.Value {
	v, _ := codec.KeyValue(r, k)
	return v
}

// keyColumns applies key.field.
func (c *Codec) keyColumns(p *plan, key []int) ([]int, error) {
	if c.keyField == "" {
		return key, nil
	}
	if i := slices.Index(key, p.keyField); i >= 0 {
		return key[i : i+1], nil
	}
	return nil, &codec.OptionError{Option: "debezium.key.field", Problem: fmt.Sprintf("%q is not a column of the message key", c.keyField),
		Fix: "name a key column, or set key_columns for the table"}
}

func (c *Codec) appendKeySchema(dst []byte, p *plan, key []int) []byte {
	if c.keyField != "" {
		return append(dst, p.keys[key[0]].keySchema...)
	}
	dst = append(append(dst, structOf...), p.keys[key[0]].keyField[1:]...)
	for _, k := range key[1:] {
		dst = append(dst, p.keys[k].keyField...)
	}
	return append(dst, p.keyTail...)
}

func (c *Codec) appendJSONKey(dst []byte, p *plan, r *event.Row, key []int) (_ []byte, err error) {
	first := len(dst)
	if c.keySchemas {
		dst = append(c.appendKeySchema(append(dst, `{"schema":`...), p, key), `,"payload":`...)
	}
	start, object := len(dst), c.keyField == ""
	for _, k := range key {
		if object {
			dst = append(dst, p.keys[k].name...)
		}
		if dst, err = c.appendKeyValue(dst, keyValue(r, k), &p.keys[k]); err != nil {
			return nil, err
		}
	}
	if object {
		dst[start] = '{' // replaces the first comma
		dst = append(dst, '}')
	}
	if c.keySchemas {
		dst = append(dst, '}')
	}
	if c.exactKeys {
		dst = jsonwrite.EscapeLikeJackson(dst, first)
	}
	return dst, nil
}

func (c *Codec) appendKeyValue(dst []byte, v *event.Value, col *column) ([]byte, error) {
	if c.exactKeys && col.encoding == float && !v.IsNull() {
		return jsonvalue.AppendJavaFloat(dst, v)
	}
	return col.appendValue(dst, v)
}

// appendStringKey writes Java's text of the key, as StringConverter does.
func (c *Codec) appendStringKey(dst []byte, p *plan, r *event.Row, key []int) (_ []byte, err error) {
	object := c.keyField == ""
	if object {
		dst = append(dst, "Struct{"...)
	}
	start := len(dst)
	for _, k := range key {
		v, col := keyValue(r, k), &p.keys[k]
		if v.IsNull() {
			continue
		}
		if len(dst) > start {
			dst = append(dst, ',')
		}
		if object {
			dst = append(append(dst, col.fieldName...), '=')
		}
		if dst, err = c.appendJavaText(dst, v, col); err != nil {
			return nil, err
		}
	}
	if object {
		dst = append(dst, '}')
	}
	return dst, nil
}

// appendText appends a non-NULL value without JSON's quotes and escapes.
func (c *Codec) appendText(dst []byte, v *event.Value, col *column) ([]byte, error) {
	switch col.encoding {
	case utf8, plain, unscaled, text:
		return v.AppendText(col.appendSetComma(dst, v))
	}
	at := len(dst)
	dst, err := col.appendValue(dst, v)
	if err == nil && dst[at] == '"' {
		dst = slices.Delete(dst[:len(dst)-1], at, at+1)
	}
	return dst, err
}

// AppendDDLKey implements [codec.DDLKeyer]: the key is the database.
func (c *Codec) AppendDDLKey(dst []byte, e *event.Event) []byte {
	if c.keys == stringKeys {
		return fmt.Appendf(dst, "Struct{databaseName=%s}", database(e))
	}
	at := len(dst)
	if c.keySchemas {
		dst = append(append(append(dst, ddlKeyHead...), connectorOf(e)...), ddlKeyTail...)
	}
	dst = append(quoted(append(dst, `{"databaseName":`...), database(e)), '}')
	switch {
	case c.keySchemas:
		return append(dst, '}')
	case c.keys == avroKeys:
		return ddlKeyType().Transcode(dst, at)
	}
	return dst
}
