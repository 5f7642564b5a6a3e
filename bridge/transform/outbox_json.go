package transform

import (
	"bytes"
	"encoding/json"
	"strconv"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// Debezium expands a payload by inferring a Kafka Connect schema and writing
// the document through it. Members without a type vanish, and the objects of an
// array all get the same members.

// Limits of an expansion. Padding objects and naming nested structs can both
// grow quadratically.
const (
	maxJSONDepth  = 100
	maxJSONValues = 1 << 17
	maxJSONGrowth = 4 << 20
)

// expandJSON returns the expanded document and, if withSchema is set, its
// schema. It returns nil if text must stay a string.
func expandJSON(text []byte, name string, keepNulls, withSchema bool) (document, schema []byte) {
	if len(text) == 0 || text[0] != '{' && text[0] != '[' || !json.Valid(text) {
		return nil, nil
	}
	x := expansion{rest: text, keepNulls: keepNulls, limit: len(text) + maxJSONGrowth}
	root := x.parse(0)
	t := x.infer(root)
	if x.failed || t == nil {
		return nil, nil
	}
	if document = x.appendValue(make([]byte, 0, len(text)), root, t); withSchema {
		schema = x.appendSchema(nil, t, name)
	}
	if x.failed {
		return nil, nil
	}
	return document, schema
}

type expansion struct {
	rest      []byte // of valid JSON
	values    int
	limit     int
	keepNulls bool
	failed    bool
}

// jsonKind is a Kafka Connect type. Number kinds are ordered by width.
type jsonKind uint8

const (
	jsonNull jsonKind = iota
	jsonInt32
	jsonInt64
	jsonDouble
	jsonBoolean
	jsonString
	jsonArray
	jsonObject
)

var connectTypes = [...]string{"bytes", "int32", "int64", "double", "boolean", "string", "array", "struct"}

// members is a map that remembers the order of insertion.
type members[T any] struct {
	names  []string
	byName map[string]*T
}

func (m *members[T]) set(name string, v *T) {
	if m.byName == nil {
		m.byName = map[string]*T{}
	}
	if m.byName[name] == nil {
		m.names = append(m.names, name)
	}
	m.byName[name] = v
}

type jsonValue struct {
	kind     jsonKind
	text     []byte // of a scalar, unchanged so that numbers stay exact
	elements []*jsonValue
	members[jsonValue]
}

type jsonType struct {
	kind    jsonKind
	element *jsonType
	members[jsonType]
}

// token consumes a bracket or a scalar.
func (x *expansion) token() []byte {
	text, end := bytes.TrimLeft(x.rest, " \t\r\n,:"), 1
	switch text[0] {
	case '{', '}', '[', ']':
	case '"':
		for ; text[end] != '"'; end++ {
			if text[end] == '\\' {
				end++
			}
		}
		end++
	default:
		end = bytes.IndexAny(text, " \t\r\n,]}")
	}
	x.rest = text[end:]
	return text[:end]
}

// parse returns nil at a closing bracket or a limit.
func (x *expansion) parse(depth int) *jsonValue {
	x.values++
	if x.failed = x.failed || depth > maxJSONDepth || x.values > maxJSONValues; x.failed {
		return nil
	}
	v := &jsonValue{text: x.token()}
	switch v.text[0] {
	case '}', ']':
		return nil
	case '{':
		v.kind = jsonObject
		for name := x.parse(depth); name != nil; name = x.parse(depth) {
			v.set(unquote(name.text), x.parse(depth+1))
		}
	case '[':
		v.kind = jsonArray
		for element := x.parse(depth + 1); element != nil; element = x.parse(depth + 1) {
			v.elements = append(v.elements, element)
		}
	case '"':
		v.kind = jsonString
	case 't', 'f':
		v.kind = jsonBoolean
	case 'n':
	default:
		v.kind = numberKind(v.text)
	}
	return v
}

func unquote(text []byte) (s string) {
	if bytes.IndexByte(text, '\\') < 0 {
		return string(text[1 : len(text)-1])
	}
	_ = json.Unmarshal(text, &s) // it is valid
	return s
}

func numberKind(text []byte) jsonKind {
	switch n, err := strconv.ParseInt(string(text), 10, 64); {
	case err != nil:
		return jsonDouble
	case n != int64(int32(n)):
		return jsonInt64
	}
	return jsonInt32
}

// infer returns nil for a value without a type.
func (x *expansion) infer(v *jsonValue) *jsonType {
	if x.failed || v.kind == jsonNull && !x.keepNulls || v.kind == jsonArray && len(v.elements) == 0 {
		return nil
	}
	t := &jsonType{kind: v.kind}
	for _, name := range v.names {
		if member := x.infer(v.byName[name]); member != nil {
			t.set(name, member)
		}
	}
	kind := jsonNull
	for _, element := range v.elements {
		if element.kind != jsonNull {
			x.failed = x.failed || kind != jsonNull && kind != element.kind
			kind = element.kind
		}
		t.element = x.merge(t.element, x.infer(element))
	}
	x.failed = x.failed || v.kind == jsonArray && t.element == nil
	return t
}

// merge returns a type for the values of both. It may modify a.
func (x *expansion) merge(a, b *jsonType) *jsonType {
	switch {
	case b == nil || a != nil && b.kind == jsonNull:
	case a == nil || a.kind == jsonNull:
		return b
	case a.kind <= jsonDouble && b.kind <= jsonDouble:
		a.kind = max(a.kind, b.kind)
	case a.kind != b.kind:
		x.failed = true
	default:
		a.element = x.merge(a.element, b.element)
		for _, name := range b.names {
			a.set(name, x.merge(a.byName[name], b.byName[name]))
		}
	}
	return a
}

func (x *expansion) appendValue(dst []byte, v *jsonValue, t *jsonType) []byte {
	switch x.failed = x.failed || len(dst) > x.limit; {
	case x.failed:
		return dst
	case v == nil, v.kind == jsonArray && t.kind != jsonArray:
		return append(dst, "null"...)
	case v.kind == jsonArray:
		dst = append(dst, '[')
		for i, element := range v.elements {
			dst = x.appendValue(separate(dst, i), element, t.element)
		}
		return append(dst, ']')
	case v.kind == jsonObject:
		dst = append(dst, '{')
		for i, name := range t.names {
			dst = append(jsonwrite.AppendString(separate(dst, i), []byte(name)), ':')
			dst = x.appendValue(dst, v.byName[name], t.byName[name])
		}
		return append(dst, '}')
	}
	return append(dst, v.text...)
}

// appendSchema names each struct by its path in the document.
func (x *expansion) appendSchema(dst []byte, t *jsonType, path string) []byte {
	x.failed = x.failed || len(dst)+len(path) > x.limit
	dst = append(append(append(dst, `{"type":"`...), connectTypes[t.kind]...), '"')
	if t.kind == jsonArray {
		dst = x.appendSchema(append(dst, `,"items":`...), t.element, path)
	}
	if t.kind != jsonObject {
		return append(dst, `,"optional":true}`...)
	}
	dst = append(dst, `,"fields":[`...)
	for i, name := range t.names {
		member, inner := t.byName[name], ""
		if member.kind >= jsonArray {
			inner = path + "." + name
		}
		if dst = nameField(x.appendSchema(separate(dst, i), member, inner), name); x.failed {
			return dst
		}
	}
	return append(jsonwrite.AppendString(append(dst, `],"optional":true,"name":`...), []byte(path)), '}')
}

// separate appends the comma before item i of a list.
func separate(dst []byte, i int) []byte {
	if i == 0 {
		return dst
	}
	return append(dst, ',')
}
