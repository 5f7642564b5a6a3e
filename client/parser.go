package client

import (
	"bytes"
	"math"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"

	canalwire "github.com/binlogmq/binlogmq/internal/lib/canal/wire"
	"github.com/binlogmq/binlogmq/internal/lib/strblock"
)

// parser holds what makes the next entry cheaper to decode. It never changes a result.
type parser struct {
	text          strblock.Maker
	before, after lastImage
}

var parsers = sync.Pool{New: func() any { return new(parser) }}

// lastImage remembers the columns of earlier rows by their position. The protocol repeats a column's
// index, name and types in every row, so usually only the value has to be decoded.
//
// For example, {index: 1, name: "n", value: "7", mysqlType: "int"} is remembered as the bytes before
// and after its value. Both are whole fields, so any message with those bytes around a value
// decodes to the same column, except for that value.
type lastImage struct {
	withValue    []form
	withoutValue []form // usually NULL
	size         int    // of the last image, in columns
}

// form is a Column message apart from its value, and what it decodes to.
type form struct {
	head   []byte // up to the value's length, or the whole of a message without a value
	tail   []byte // after the value
	column Column
}

// Limits on what a lastImage remembers.
const (
	maxColumns = 4096 // as in MySQL
	maxForm    = 256  // bytes
)

// Field numbers.
const (
	rowBefore   = 1
	rowAfter    = 2
	columnValue = 8
)

// bytesTag returns the usual encoding of the tag of a byte string or a message.
func bytesTag(number protowire.Number) byte {
	return byte(protowire.EncodeTag(number, protowire.BytesType))
}

func (p *parser) parseRow(b []byte, r *Row) error {
	for len(b) > 0 {
		number, _, message, size := canalwire.Next(b)
		if size < 0 {
			return canalwire.Malformed(size)
		}
		if number != rowBefore && number != rowAfter {
			b = b[size:]
			continue
		}
		image, last := &r.After, &p.after
		if number == rowBefore {
			image, last = &r.Before, &p.before
		}
		if *image == nil {
			const smallColumn = 16 // bytes; so that a narrow row after a wide one wastes little
			*image = make([]Column, 0, min(last.size, len(b)/smallColumn))
		}
		if known := p.addKnownColumns(image, last, bytesTag(number), b); known > 0 {
			size = known
		} else if err := p.addColumn(image, last, message); err != nil {
			return err
		}
		last.size = len(*image)
		b = b[size:]
	}
	return nil
}

// addKnownColumns decodes the fields at the front of b while they have the given tag and a remembered
// form, and the image has room. It returns how many bytes that was.
func (p *parser) addKnownColumns(image *[]Column, last *lastImage, tag byte, b []byte) (size int) {
	columns := (*image)[:cap(*image)]
	i := len(*image)
	for ; i < len(columns) && i < len(last.withValue); i++ {
		if size == len(b) || b[size] != tag {
			break
		}
		from, to := contentAt(b, size+1)
		if to > len(b) {
			break
		}
		message := b[from:to]
		f := &last.withValue[i]
		valueFrom, valueTo := contentAt(message, len(f.head))
		fits := len(f.head) > 0 && valueTo == len(message)-len(f.tail)
		value := ""
		if fits && bytes.HasPrefix(message, f.head) && bytes.Equal(message[valueTo:], f.tail) {
			value = p.text.String(message[valueFrom:valueTo])
		} else if bytes.Equal(message, last.withoutValue[i].head) {
			f = &last.withoutValue[i]
		} else {
			break
		}
		// Copying the struct as a whole is slower while the collector runs.
		c := &columns[i]
		c.Index = f.column.Index
		c.SQLType = f.column.SQLType
		c.Name = f.column.Name
		c.Key = f.column.Key
		c.Updated = f.column.Updated
		c.Null = f.column.Null
		c.Value = value
		c.MySQLType = f.column.MySQLType
		size = to
	}
	*image = columns[:i]
	return size
}

// contentAt returns the bounds of the bytes whose length is at b[at]. They need not be within b.
// Unless that length is below 16 KiB and has a byte after it, they are not.
func contentAt(b []byte, at int) (from, to int) {
	switch {
	case at+1 >= len(b):
	case b[at] < 0x80:
		return at + 1, at + 1 + int(b[at])
	case b[at+1] < 0x80:
		return at + 2, at + 2 + int(b[at]&0x7f) + int(b[at+1])<<7
	}
	return 0, math.MaxInt
}

// addColumn decodes a column of an image, and remembers its form.
func (p *parser) addColumn(image *[]Column, last *lastImage, message []byte) error {
	c, from, to, err := p.parseColumn(message)
	if err != nil {
		return err
	}
	i := len(*image)
	*image = append(*image, c)
	if i >= maxColumns {
		return nil
	}
	if i == len(last.withValue) {
		last.withValue = append(last.withValue, form{})
		last.withoutValue = append(last.withoutValue, form{})
	}
	switch {
	case from == to:
		last.withoutValue[i].set(message, nil, c)
	case message[from] == bytesTag(columnValue):
		last.withValue[i].set(message[:from+1], message[to:], c)
	}
	return nil
}

func (f *form) set(head, tail []byte, c Column) {
	if len(head)+len(tail) <= maxForm {
		c.Value = "" // it may be large
		*f = form{append(f.head[:0], head...), append(f.tail[:0], tail...), c}
	}
}

// parseColumn decodes a message. message[from:to] is the field with its value, or is empty.
func (p *parser) parseColumn(message []byte) (c Column, from, to int, err error) {
	for at := 0; at < len(message); {
		number, varint, text, size := canalwire.Next(message[at:])
		if size < 0 {
			return c, 0, 0, canalwire.Malformed(size)
		}
		switch number {
		case 1:
			c.Index = int(int32(varint))
		case 2:
			c.SQLType = int(int32(varint))
		case 3:
			c.Name = p.text.String(text)
		case 4:
			c.Key = varint != 0
		case 5:
			c.Updated = varint != 0
		case 6:
			c.Null = varint != 0
		case columnValue:
			c.Value = p.text.String(text)
			from, to = at, at+size
		case 10:
			c.MySQLType = p.text.String(text)
		}
		at += size
	}
	return c, from, to, nil
}
