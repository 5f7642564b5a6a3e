// Package govalue converts column values to Go values, and scans those into structs.
// engine.Row documents the rules.
package govalue

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"math"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// A Converter converts row images. The zero value is ready to use. It is not safe for concurrent use.
type Converter struct {
	buf   []byte
	boxes boxer
}

// Row converts a row image, which may be nil. It takes the columns that the image omits
// from fallback, if that has them. The result shares no memory with the images.
func (c *Converter) Row(image, fallback []event.Value) (row map[string]any, err error) {
	if image == nil {
		return nil, nil
	}
	row = make(map[string]any, len(image))
	for i := range image {
		v := &image[i]
		if v.IsAbsent() && fallback != nil {
			v = &fallback[i]
		}
		if v.IsAbsent() {
			continue
		}
		if row[v.Column().Name], err = c.convert(v); err != nil {
			return nil, err
		}
	}
	return row, nil
}

func (c *Converter) convert(v *event.Value) (any, error) {
	if v.IsNull() {
		return nil, nil
	}
	class, raw := v.Column().Class, v.Raw()
	switch class {
	case event.ClassInt, event.ClassYear:
		n, err := v.Int64()
		return c.boxes.number(n), err
	case event.ClassUint, event.ClassBit:
		n, err := v.Uint64()
		return c.boxes.number(n), err
	case event.ClassFloat:
		return float32At(raw), nil
	case event.ClassDouble:
		return c.boxes.number(math.Float64frombits(binary.LittleEndian.Uint64(raw))), nil
	case event.ClassVector:
		vector := make([]float32, len(raw)/4)
		for i := range vector {
			vector[i] = float32At(raw[4*i:])
		}
		return vector, nil
	case event.ClassBinary, event.ClassVarbinary, event.ClassBlob, event.ClassGeometry:
		return v.AppendText(make([]byte, 0, len(raw)))
	case event.ClassDate, event.ClassDatetime, event.ClassTimestamp:
		if t, ok := v.Time(); ok {
			return t, nil
		}
	}
	text, err := v.AppendText(c.buf[:0])
	c.buf = text
	switch class {
	case event.ClassJSON:
		return json.RawMessage(bytes.Clone(text)), err
	case event.ClassDate:
		return date(time.DateOnly, string(text)), err
	case event.ClassDatetime, event.ClassTimestamp:
		return date(time.DateTime, string(text)), err
	}
	return c.boxes.text(text), err
}

func float32At(b []byte) float32 { return math.Float32frombits(binary.LittleEndian.Uint32(b)) }

// date returns the text of a date that does not exist, which time.Time would change to another.
func date(layout, text string) any {
	if t, err := time.Parse(layout, text); err == nil || strings.Trim(text, "0-:. ") == "" {
		return t
	}
	return text
}
