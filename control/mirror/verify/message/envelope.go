package message

import (
	"bytes"
	"cmp"
	"slices"
)

// appendFields appends the members of a JSON object. null has none.
func appendFields(fields []Field, object []byte) ([]Field, error) {
	if isNull(object) {
		return fields, nil
	}
	if object[0] != '{' {
		return fields, ErrFormat
	}
	return new(objectReader).read(fields, object)
}

// readEnvelope sets d.members. The caller will also need the members of the named ones.
func (d *Decoder) readEnvelope(data []byte, nested ...string) (err error) {
	for i := len(d.envelope.nested); i < len(nested); i++ {
		d.envelope.nested = append(d.envelope.nested, nestedObject{name: nested[i]})
	}
	d.members, err = d.envelope.read(d.members[:0], data)
	return err
}

func (d *Decoder) parseImages(row, before []byte) (err error) {
	v := &d.value
	if v.Kind != Upsert {
		return nil
	}
	v.RowText = row
	if v.Row = append(v.Row, d.envelope.membersOf(row)...); len(v.Row) == 0 {
		v.Row, err = appendFields(v.Row, row)
	}
	if err == nil {
		v.Before, err = appendFields(v.Before, before)
	}
	return err
}

// parseCanalOrMaxwell reads either format. They share these names, but Canal
// puts each image in an array.
func (d *Decoder) parseCanalOrMaxwell(data []byte) error {
	if err := d.readEnvelope(data, "data"); err != nil {
		return err
	}
	var row, before []byte
	for i := range d.members {
		switch v, f := &d.value, &d.members[i]; string(f.Name) {
		case "database":
			v.Schema = unquote(withoutArray(f.Value))
		case "table":
			v.Table = unquote(withoutArray(f.Value))
		case "data":
			row = withoutArray(f.Value)
		case "old":
			before = withoutArray(f.Value)
		case "sql":
			if !isNull(unquote(withoutArray(f.Value))) {
				v.Kind = Statement
			}
		case "type":
			v.Op = unquote(withoutArray(f.Value))
			if bytes.EqualFold(withoutArray(f.Value), []byte(`"delete"`)) {
				v.Kind = Delete
			}
		}
	}
	return d.parseImages(row, before)
}

func withoutArray(value []byte) []byte {
	if enclosed(value, '[', ']') {
		return bytes.TrimSpace(value[1 : len(value)-1])
	}
	return value
}

func (d *Decoder) parseDebezium(data []byte) error {
	if err := d.readEnvelope(data, "after", "source"); err != nil {
		return err
	}
	var row, before, source []byte
	for i := range d.members {
		switch v, f := &d.value, &d.members[i]; string(f.Name) {
		case "after":
			row = f.Value
		case "before":
			before = f.Value
		case "source":
			source = f.Value
		case "ddl":
			v.Kind = Statement
		case "op":
			v.Op = unquote(f.Value)
			switch string(f.Value) {
			case `"d"`:
				v.Kind = Delete
			case `"t"`:
				v.Kind = Truncate
			}
		}
	}
	return cmp.Or(d.parseImages(row, before), d.parseSource(source))
}

func (d *Decoder) parseSource(source []byte) (err error) {
	fields := d.envelope.membersOf(source)
	if fields == nil {
		fields, err = new(objectReader).read(nil, source)
	}
	for i := range fields {
		switch f := &fields[i]; string(f.Name) {
		case "db":
			d.value.Schema = unquote(f.Value)
		case "table":
			d.value.Table = unquote(f.Value)
		}
	}
	return err
}

func (d *Decoder) parseFlat(data []byte) (err error) {
	v := &d.value
	v.Row, err = appendFields(v.Row, data)
	if d.isBareRow() {
		v.RowText = data
		return err
	}
	for i := len(v.Row) - 1; i >= 0; i-- { // added fields come last, so nothing moves
		f := &v.Row[i]
		flag := f.isNamed(d.Deleted)
		if flag && string(unquote(f.Value)) == "true" {
			v.Kind = Delete
		}
		if flag || slices.ContainsFunc(d.Added, f.isNamed) {
			v.Row = slices.Delete(v.Row, i, i+1)
		}
	}
	return err
}
