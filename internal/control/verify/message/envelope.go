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
	err := members(object, func(name, value []byte) { fields = append(fields, Field{Name: name, Value: value}) })
	return fields, err
}

func (v *Value) parseImages(row, before []byte) (err error) {
	if v.Kind != Upsert {
		return nil
	}
	if v.Row, err = appendFields(v.Row, row); err == nil {
		v.Before, err = appendFields(v.Before, before)
	}
	return err
}

// parseCanalOrMaxwell reads either format. They share these names, but Canal
// puts each image in an array.
func (v *Value) parseCanalOrMaxwell(data []byte) error {
	var row, before []byte
	err := members(data, func(name, value []byte) {
		if enclosed(value, '[', ']') {
			value = bytes.TrimSpace(value[1 : len(value)-1])
		}
		switch string(name) {
		case "database":
			v.Schema = unquote(value)
		case "table":
			v.Table = unquote(value)
		case "data":
			row = value
		case "old":
			before = value
		case "sql":
			if !isNull(unquote(value)) {
				v.Kind = Statement
			}
		case "type":
			if bytes.EqualFold(value, []byte(`"delete"`)) {
				v.Kind = Delete
			}
		}
	})
	return cmp.Or(err, v.parseImages(row, before))
}

func (v *Value) parseDebezium(data []byte) error {
	var row, before, source []byte
	err := members(data, func(name, value []byte) {
		switch string(name) {
		case "after":
			row = value
		case "before":
			before = value
		case "source":
			source = value
		case "ddl":
			v.Kind = Statement
		case "op":
			switch string(value) {
			case `"d"`:
				v.Kind = Delete
			case `"t"`:
				v.Kind = Truncate
			}
		}
	})
	return cmp.Or(err, v.parseImages(row, before), members(source, func(name, value []byte) {
		switch string(name) {
		case "db":
			v.Schema = unquote(value)
		case "table":
			v.Table = unquote(value)
		}
	}))
}

func (d *Decoder) parseFlat(data []byte) (err error) {
	v := &d.value
	v.Row, err = appendFields(v.Row, data)
	v.Row = slices.DeleteFunc(v.Row, func(f Field) bool {
		flag := string(f.Name) == d.Deleted
		if flag && string(unquote(f.Value)) == "true" {
			v.Kind = Delete
		}
		return flag || slices.Contains(d.Added, string(f.Name))
	})
	return err
}
