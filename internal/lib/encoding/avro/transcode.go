package avro

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Transcode replaces dst[at:], a JSON value of type t, with its Avro encoding.
// It serves messages other than rows: it allocates, and it supports only
// structs, arrays, strings, integers and booleans. The value must be one that
// this program has generated for t.
func (t *Type) Transcode(dst []byte, at int) []byte {
	var value any
	d := json.NewDecoder(bytes.NewReader(dst[at:]))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		panic(fmt.Sprintf("avro: invalid JSON for %s: %v", t.Name, err))
	}
	return t.appendValue(dst[:at], value)
}

func (t *Type) appendValue(dst []byte, value any) []byte {
	if t.Optional {
		branch := int64(1)
		if nullFirst := t.Default == nil; nullFirst == (value == nil) {
			branch = 0
		}
		dst = AppendLong(dst, branch)
	}
	switch v := value.(type) {
	case map[string]any:
		for _, f := range t.Fields {
			dst = f.appendValue(dst, v[f.Field])
		}
	case []any:
		if len(v) > 0 {
			dst = AppendLong(dst, int64(len(v)))
		}
		for _, item := range v {
			dst = t.Items.appendValue(dst, item)
		}
		return append(dst, 0)
	case string:
		return AppendBytes(dst, v)
	case json.Number:
		n, _ := v.Int64()
		return AppendLong(dst, n)
	case bool:
		if v {
			return append(dst, 1)
		}
		return append(dst, 0)
	}
	return dst
}
