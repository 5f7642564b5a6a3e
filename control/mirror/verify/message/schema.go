package message

import (
	"bytes"
	"encoding/json"
	"strconv"
)

// maxScale is the largest scale of a DECIMAL, on MariaDB.
const maxScale = 38

// Types holds what a schema says about the units of values. A nil Types says nothing.
// It is not safe for concurrent use.
type Types struct {
	units map[string]unit // by field name
	last  []namedUnit     // of the previous message's fields, which most messages repeat
}

type namedUnit struct {
	name string
	unit
}

// unit describes a value whose encoding changes when ALTER TABLE adds digits.
type unit struct {
	unscaled bool
	millis   bool
	scale    int
}

// Apply attaches the types to fields.
func (t *Types) Apply(fields []Field) {
	if t == nil || len(t.units) == 0 {
		return
	}
	for i := range fields {
		f := &fields[i]
		if i == len(t.last) || t.last[i].name != string(f.Name) {
			t.last = append(t.last[:i], namedUnit{string(f.Name), t.units[string(f.Name)]})
		}
		f.unit = t.last[i].unit
	}
}

// ParseTypes reads a Kafka Connect or Avro schema of a key, a row or an envelope.
func ParseTypes(schema []byte) *Types {
	var root any
	if json.Unmarshal(schema, &root) != nil {
		return nil
	}
	types := &Types{units: map[string]unit{}}
	types.collect("", root)
	return types
}

// collect walks the schema of a field. An Avro field has a name and a nested
// type, while a Connect field is its own type.
func (t *Types) collect(field string, schema any) {
	switch node := schema.(type) {
	case []any:
		for _, child := range node {
			t.collect(field, child)
		}
	case map[string]any:
		prefix := "connect."
		if name, ok := node["field"].(string); ok {
			field, prefix = name, ""
		} else if name, ok := node["name"].(string); ok {
			field = name
		}
		switch node[prefix+"name"] {
		case "org.apache.kafka.connect.data.Decimal":
			parameters, _ := node["parameters"].(map[string]any) // decoded Avro needs no scale
			text, _ := parameters["scale"].(string)
			if scale, err := strconv.Atoi(text); err == nil && scale >= 0 && scale <= maxScale {
				t.units[field] = unit{unscaled: true, scale: scale}
			}
		case "io.debezium.time.Timestamp":
			t.units[field] = unit{millis: true}
		}
		t.collect(field, node["type"])
		t.collect(field, node["fields"])
	}
}

// connectSchema removes JsonConverter's wrapper. It remembers recent schemas,
// which are most of each message and rarely change.
type connectSchema struct {
	prefix []byte // of the last message, up to its payload
	types  *Types
	parsed map[string]*Types
}

const maxParsedSchemas = 256

// strip returns the payload, or data itself if it has no schema.
func (s *connectSchema) strip(data []byte) ([]byte, *Types) {
	if !enclosed(data, '{', '}') {
		return data, nil
	}
	if s.prefix == nil || !bytes.HasPrefix(data, s.prefix) {
		const opening = `{"schema":`
		if !bytes.HasPrefix(data, []byte(opening+`{"type":`)) {
			return data, nil
		}
		schema, rest := cutValue(data[len(opening):], ',')
		payload, ok := bytes.CutPrefix(rest, []byte(`"payload":`))
		if !ok {
			return data, nil
		}
		s.prefix = append(s.prefix[:0], data[:len(data)-len(payload)]...)
		if s.types, ok = s.parsed[string(schema)]; !ok {
			if s.parsed == nil || len(s.parsed) >= maxParsedSchemas {
				s.parsed = map[string]*Types{}
			}
			s.types = ParseTypes(schema)
			s.parsed[string(schema)] = s.types
		}
	}
	return data[len(s.prefix) : len(data)-1], s.types
}
