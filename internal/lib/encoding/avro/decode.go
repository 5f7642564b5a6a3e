package avro

import (
	"encoding/json"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/twmb/avro"
)

// Decoder turns Avro data of one schema into readable JSON. Unions are
// unwrapped, bytes are in base64 and decimals are numbers. It is safe for
// concurrent use.
type Decoder struct {
	schema  *avro.Schema
	root    *avro.SchemaNode
	records map[string]*avro.SchemaNode // by name, with and without the namespace
}

// NewDecoder parses a schema.
func NewDecoder(definition string) (*Decoder, error) {
	schema, err := avro.Parse(definition)
	if err != nil {
		return nil, fmt.Errorf("parse Avro schema: %w", err)
	}
	d := &Decoder{schema, schema.Root(), map[string]*avro.SchemaNode{}}
	d.index(d.root)
	return d, nil
}

func (d *Decoder) index(n *avro.SchemaNode) {
	if n.Type == "record" {
		name := n.Name[strings.LastIndexByte(n.Name, '.')+1:]
		d.records[name], d.records[n.Name], d.records[n.Namespace+"."+name] = n, n, n
	}
	for i := range n.Fields {
		d.index(&n.Fields[i].Type)
	}
	for i := range n.Branches {
		d.index(&n.Branches[i])
	}
	if n.Items != nil {
		d.index(n.Items)
	}
}

// JSON decodes one value.
func (d *Decoder) JSON(data []byte) ([]byte, error) {
	var value any
	rest, err := d.schema.Decode(data, &value)
	if err != nil {
		return nil, fmt.Errorf("decode Avro: %w", err)
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("decode Avro: %d bytes follow the value", len(rest))
	}
	return d.appendJSON(nil, d.root, value), nil
}

// resolve returns the definition behind an optional or named type.
func (d *Decoder) resolve(n *avro.SchemaNode) *avro.SchemaNode {
	if branches := n.Branches; len(branches) == 2 {
		if n = &branches[0]; n.Type == "null" {
			n = &branches[1]
		}
	}
	if record := d.records[n.Type]; record != nil {
		return record
	}
	return n
}

// appendJSON follows the schema to keep the order of fields and the scale of decimals.
func (d *Decoder) appendJSON(dst []byte, n *avro.SchemaNode, value any) []byte {
	n = d.resolve(n)
	switch v := value.(type) {
	case string:
		return append(dst, quote(v)...)
	case *big.Rat:
		return append(dst, v.FloatString(n.Scale)...)
	case time.Duration:
		value = v.String()
	case map[string]any:
		if len(n.Fields) == 0 {
			break
		}
		separator := byte('{')
		for i := range n.Fields {
			f := &n.Fields[i]
			dst = d.appendJSON(append(append(dst, separator), quote(f.Name)+":"...), &f.Type, v[f.Name])
			separator = ','
		}
		return append(dst, '}')
	case []any:
		if len(v) == 0 || n.Items == nil {
			break
		}
		separator := byte('[')
		for _, item := range v {
			dst, separator = d.appendJSON(append(dst, separator), n.Items, item), ','
		}
		return append(dst, ']')
	}
	text, err := json.Marshal(value)
	if err != nil { // such as NaN
		return append(dst, quote(fmt.Sprint(value))...)
	}
	return append(dst, text...)
}
