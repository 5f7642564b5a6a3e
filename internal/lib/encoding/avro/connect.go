package avro

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// Type is a Kafka Connect schema, as JsonConverter writes it.
type Type struct {
	Type       string
	Optional   bool
	Name       string
	Version    int
	Doc        string
	Parameters json.RawMessage
	Default    json.RawMessage
	Field      string // its name in the enclosing struct
	Fields     []*Type
	Items      *Type
}

// MustParseConnect parses a schema that this program has generated.
func MustParseConnect(text []byte) *Type {
	t := new(Type)
	if err := json.Unmarshal(text, t); err != nil {
		panic("avro: invalid Connect schema: " + err.Error())
	}
	return t
}

var (
	avroTypes    = map[string]string{"int16": "int", "int32": "int", "int64": "long", "struct": "record"}
	logicalTypes = map[string]string{
		"org.apache.kafka.connect.data.Decimal":   "decimal",
		"org.apache.kafka.connect.data.Date":      "date",
		"org.apache.kafka.connect.data.Time":      "time-millis",
		"org.apache.kafka.connect.data.Timestamp": "timestamp-millis",
	}
)

// FullName returns the Avro name of a record, or else the name of the type.
func (t *Type) FullName() string {
	if t.Type == "struct" {
		return validName(t.Name)
	}
	return cmp.Or(avroTypes[t.Type], t.Type)
}

// Definition returns the Avro schema in the form and attribute order of
// Confluent's AvroConverter, so that a registry gives both the same ID.
func (t *Type) Definition() string { return t.union("", map[string]bool{}) }

// union writes t with its null branch. namespace is that of the enclosing record.
func (t *Type) union(namespace string, defined map[string]bool) string {
	switch text := t.required(namespace, defined); {
	case !t.Optional:
		return text
	case t.Default != nil: // a default belongs to the first branch
		return `[` + text + `,"null"]`
	default:
		return `["null",` + text + `]`
	}
}

func (t *Type) required(namespace string, defined map[string]bool) string {
	kind, attributes := quote(cmp.Or(avroTypes[t.Type], t.Type)), t.attributes()
	switch {
	case t.Type == "struct":
		return t.record(namespace, defined)
	case t.Type == "array":
		attributes = `,"items":` + t.Items.union(namespace, defined) + attributes
	case attributes == "":
		return kind
	}
	return `{"type":` + kind + attributes + `}`
}

func (t *Type) record(enclosing string, defined map[string]bool) string {
	full := t.FullName()
	dot := strings.LastIndexByte(full, '.')
	namespace, name := full[:max(dot, 0)], quote(full[dot+1:])
	switch {
	case defined[full] && namespace == enclosing:
		return name
	case defined[full]:
		return quote(full)
	case namespace != enclosing:
		name += `,"namespace":` + quote(namespace)
	}
	defined[full] = true
	fields := make([]string, len(t.Fields))
	for i, f := range t.Fields {
		fields[i] = `{"name":` + quote(f.Field) + `,"type":` + f.union(namespace, defined)
		if f.Optional || f.Default != nil {
			fields[i] += `,"default":` + cmp.Or(f.defaultValue(), "null")
		}
		fields[i] += `}`
	}
	return `{"type":"record","name":` + name + `,"fields":[` + strings.Join(fields, ",") + `]` + t.attributes() + `}`
}

// attributes returns the properties from which Connect restores its own schema.
func (t *Type) attributes() string {
	var b strings.Builder
	add := func(present bool, name, value string) {
		if present {
			fmt.Fprintf(&b, `,"%s":%s`, name, value)
		}
	}
	logical, name := logicalTypes[t.Name], t.Name
	if t.Type == "struct" {
		name = t.FullName()
	}
	var parameters map[string]string
	decimal := logical == "decimal" && json.Unmarshal(t.Parameters, &parameters) == nil
	add(decimal, "scale", parameters["scale"])
	add(decimal, "precision", parameters["connect.decimal.precision"])
	add(t.Doc != "", "connect.doc", quote(t.Doc))
	add(t.Version != 0, "connect.version", strconv.Itoa(t.Version))
	add(t.Parameters != nil, "connect.parameters", string(t.Parameters))
	add(t.Default != nil, "connect.default", t.defaultValue())
	add(name != "", "connect.name", quote(name))
	add(t.Type == "int16", "connect.type", quote(t.Type))
	add(logical != "", "logicalType", quote(logical))
	return b.String()
}

// defaultValue returns the default in Avro's JSON, which has one character per byte
// where Connect's has base64.
func (t *Type) defaultValue() string {
	var content []byte
	if t.Type == "bytes" && json.Unmarshal(t.Default, &content) == nil {
		return string(jsonwrite.AppendLatin1(nil, content))
	}
	return string(t.Default)
}

func quote(s string) string { return string(jsonwrite.AppendString(nil, []byte(s))) }
