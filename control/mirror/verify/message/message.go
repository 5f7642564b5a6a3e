// Package message reads published messages back into rows. It is the inverse of
// the codecs, as far as verification needs one.
package message

import (
	"bytes"
	"time"

	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// Envelope is the structure around a row.
type Envelope uint8

// The envelopes. Avro is read as the JSON of Debezium or Flat.
const (
	CanalJSON Envelope = iota
	CanalProtobuf
	Maxwell
	Debezium
	Flat
)

// Format describes the messages of a sink.
type Format struct {
	Envelope Envelope
	Added    []string // fields of a Flat row that are not columns
	Deleted  string   // the field that flags a deleted Flat row

	Connect           bool // values have Debezium's types, and may come with a schema
	UnscaledDecimals  bool
	UnscaledUnsigned  bool   // BIGINT UNSIGNED is written like DECIMAL
	TimePrecision     string // Debezium's time.precision.mode
	NumericTimestamps bool   // TIMESTAMP is written like DATETIME
	Binary            string // latin1, hex or base64-url-safe; anything else means base64
	EnumOrdinals      bool
	JSONStrings       bool           // a Flat row has JSON columns as strings
	Zone              *time.Location // of TIMESTAMP values
	TimeFormats       timeformat.Set // its columns must come from timeformat.MarkKeys
}

// Kind is the effect of a message.
type Kind uint8

// The kinds of messages.
const (
	Upsert Kind = iota
	Delete
	Truncate
	Statement
)

// Value is a decoded message value.
type Value struct {
	Kind          Kind
	Op            []byte  // as the codec names it; empty if the message does not
	Schema, Table []byte  // empty if the message does not name them
	Row           []Field // of an Upsert
	RowText       []byte  // the JSON object that has exactly those fields; nil if there is none
	Before        []Field // of an update: at least the changed columns, if the format has them
}

// Key is a decoded message key.
type Key struct {
	Bytes  []byte  // as passed to the Decoder
	Avro   string  // the caller may set it to the avro.Signature of the key's schema
	Text   []byte  // without a schema
	Fields []Field // a key that is not a JSON object is one field without a name
}

// Field returns the text of a key field, or nil. In a key of the form
// Struct{a=1,b=2}, it finds only the last one.
func (k *Key) Field(name string) []byte {
	if f := find(k.Fields, name); f != nil {
		return unquote(f.Value)
	}
	if bytes.HasPrefix(k.Text, []byte("Struct{")) {
		if _, value, found := bytes.CutLast(k.Text, []byte(","+name+"=")); found {
			return bytes.TrimSuffix(value, []byte("}"))
		}
	}
	return nil
}

// Revert gives the key the values that it had before an update, and reports
// whether any differs.
func (k *Key) Revert(before []Field) (changed bool) {
	for i := range k.Fields {
		f := &k.Fields[i]
		old := find(before, string(f.Name))
		if old == nil {
			continue
		}
		value := old.Value
		if isBoolean(value) && !isBoolean(f.Value) { // a key keeps the number of a TINYINT(1)
			value = booleanAsNumber(value)
			if string(value) == "1" && string(f.Value) != "0" {
				continue
			}
		}
		if !bytes.Equal(value, f.Value) {
			f.Value = value
			changed = true
		}
	}
	return changed
}

// find ignores case, because Maxwell's keys have lowercase names.
func find(fields []Field, name string) *Field {
	for i := range fields {
		if bytes.EqualFold(fields[i].Name, []byte(name)) {
			return &fields[i]
		}
	}
	return nil
}

// Decoder decodes the messages of one format. A result aliases the input, and is
// valid until the next call of the same method.
type Decoder struct {
	Format

	key                    Key
	value                  Value
	keySchema, valueSchema connectSchema
	envelope               objectReader
	members                []Field // scratch space
	text                   []byte  // protobuf values, converted to JSON
}

// Key decodes a message key.
func (d *Decoder) Key(data []byte) *Key {
	var types *Types
	k := &d.key
	if k.Bytes, k.Avro = data, ""; d.Connect {
		data, types = d.keySchema.strip(data)
	}
	k.Text, k.Fields = data, k.Fields[:0]
	var err error
	if d.Envelope == Maxwell {
		err = d.parseMaxwellKey(data)
	} else {
		k.Fields, err = appendFields(k.Fields, data)
	}
	if err != nil {
		k.Fields = append(k.Fields[:0], Field{Value: data})
	}
	types.Apply(k.Fields)
	return k
}

// parseMaxwellKey reads both key formats. The database and table get no names, so
// that they cannot be mistaken for columns.
func (d *Decoder) parseMaxwellKey(data []byte) (err error) {
	d.members, err = new(objectReader).read(d.members[:0], data)
	for i := range d.members {
		k, f := &d.key, &d.members[i]
		switch {
		case len(f.Name) >= 3 && string(f.Name[:3]) == "pk.":
			f.Name = f.Name[3:]
		case f.Value[0] == '[': // a malformed list gives a key that matches no row
			_ = members(f.Value, func(_, column []byte) { k.Fields, _ = appendFields(k.Fields, column) })
			continue
		default:
			f.Name = nil
		}
		k.Fields = append(k.Fields, *f)
	}
	return err
}

// Value decodes a message value.
func (d *Decoder) Value(data []byte) (v *Value, err error) {
	data, types := d.payload(data)
	v = &d.value
	*v = Value{Row: v.Row[:0], Before: v.Before[:0]}
	switch {
	case isNull(data):
		v.Kind = Delete
	case d.Envelope == CanalProtobuf:
		err = d.parseProtobuf(data)
	case d.Envelope == Debezium:
		err = d.parseDebezium(data)
	case d.Envelope == Flat:
		err = d.parseFlat(data)
	default:
		err = d.parseCanalOrMaxwell(data)
	}
	if err != nil || v.Kind == Upsert && len(v.Row) == 0 {
		return nil, ErrFormat
	}
	types.Apply(v.Row)
	return v, nil
}

// ValueText is like Value, but may leave Row empty if it sets RowText. It has then not checked that text.
func (d *Decoder) ValueText(data []byte) (*Value, error) {
	if !d.isBareRow() {
		return d.Value(data)
	}
	payload, _ := d.payload(data)
	if isNull(payload) {
		return d.Value(data)
	}
	v := &d.value
	*v = Value{Row: v.Row[:0], Before: v.Before[:0], RowText: payload}
	return v, nil
}

// isBareRow reports whether a message has a row and nothing else.
func (f *Format) isBareRow() bool { return f.Envelope == Flat && len(f.Added) == 0 && f.Deleted == "" }

// rowOpenings has the text before the row of an insert. No JSON string can contain it.
var rowOpenings = [Flat + 1][]byte{CanalJSON: []byte(`{"data":[`), Maxwell: []byte(`,"data":`), Debezium: []byte(`{"before":null,"after":`)}

// payload returns a value without its schema.
func (d *Decoder) payload(data []byte) ([]byte, *Types) {
	if d.Connect {
		return d.valueSchema.strip(data)
	}
	return data, nil
}

// rowStart returns the offset of the row in the payload of an insert, if it is easy to find.
func (d *Decoder) rowStart(payload []byte) (start int, found bool) {
	opening := rowOpenings[d.Envelope]
	if opening == nil {
		return 0, false
	}
	i := bytes.Index(payload, opening)
	// After another brace, the text could belong to a nested value.
	mayBeNested := i > 0 && bytes.IndexByte(payload[1:i], '{') >= 0
	return i + len(opening), i >= 0 && !mayBeNested
}

// Insert is like Value for an insert that the sink's codec has just encoded, but
// may set only Row and RowText. It invalidates the last result of Value.
func (d *Decoder) Insert(data []byte) (*Value, error) {
	payload, types := d.payload(data)
	if start, found := d.rowStart(payload); found {
		if row, end := compactObject(d.value.Row[:0], payload, start, nil); end != notCompact {
			types.Apply(row)
			d.value = Value{Row: row, RowText: payload[start:end], Before: d.value.Before[:0]}
			return &d.value, nil
		}
	}
	return d.Value(data)
}

// InsertText is to Insert what ValueText is to Value.
func (d *Decoder) InsertText(data []byte) (*Value, error) {
	if d.isBareRow() {
		return d.ValueText(data)
	}
	return d.Insert(data)
}
