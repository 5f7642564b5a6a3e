package message

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// ParseKey converts the texts that a person gives for some columns to values in the form of
// [event.Value.Raw]. It also returns a row image with them, whose other columns are NULL or empty.
// Its errors do not quote the texts, which column rules may protect.
func ParseKey(t *event.Table, columns []int, texts []string) (image []byte, values []string, err error) {
	image = make([]byte, (len(t.Columns)+7)/8) // the NULL bitmap
	values = make([]string, len(columns))
	for i := range t.Columns {
		c := &t.Columns[i]
		switch at := slices.Index(columns, i); {
		case at >= 0:
			stored, ok := parseValue(c, []byte(texts[at]))
			if !ok {
				return nil, nil, errcode.Errorf("column %s (%s) cannot hold the value", c.Name, c.SQLType).WithFixf("write it like %s", example(c))
			}
			image = append(image, stored...)
			values[at] = string(stored[sqlvalue.LengthPrefix(c):])
		case c.Nullable:
			image[i/8] |= 1 << (i % 8)
		default:
			image, err = appendEmpty(image, c)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("column %s: %w", c.Name, err)
		}
	}
	return image, values, nil
}

// parseValue returns a value as a row image stores it. It rounds and shortens nothing,
// because that would give the key of another row.
func parseValue(c *event.Column, text []byte) (stored []byte, ok bool) {
	var err error
	switch c.Class {
	case event.ClassChar, event.ClassText:
		if !utf8.Valid(text) {
			return nil, false
		}
		text, err = fromUTF8(c.Charset, text)
	case event.ClassBinary, event.ClassVarbinary, event.ClassBlob:
		if digits, isHex := bytes.CutPrefix(text, []byte("0x")); isHex {
			text, err = hex.AppendDecode(nil, digits)
		}
	case event.ClassDate: // the binlog's format has room for 15 months
		if len(text) >= len(time.DateOnly) && string(text[5:7]) > "12" {
			return nil, false
		}
	case event.ClassJSON, event.ClassGeometry, event.ClassVector:
		return nil, false
	}
	hasMaxLength := c.Class == event.ClassChar || c.Class == event.ClassBinary || c.Class == event.ClassVarbinary
	tooLong := hasMaxLength && len(text) > int(c.Meta)
	if err != nil || tooLong {
		return nil, false
	}
	stored, err = appendText(nil, c, text)
	return stored, err == nil
}

func example(c *event.Column) string {
	switch c.Class {
	case event.ClassBinary, event.ClassVarbinary, event.ClassBlob:
		return "0x2a"
	case event.ClassDatetime, event.ClassTimestamp:
		return `"2001-02-03 04:05:06"`
	case event.ClassChar, event.ClassText:
		return "SELECT shows it"
	}
	return string(sqlvalue.Sample(c, 1))
}
