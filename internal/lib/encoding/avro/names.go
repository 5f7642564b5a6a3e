package avro

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf16"
)

// Adjustment is one of Debezium's ways to make names valid in Avro.
type Adjustment int

// The adjustments.
const (
	KeepNames  Adjustment = iota
	Underscore            // mode avro
	Unicode               // mode avro_unicode
)

// Field adjusts the name of a field.
func (a Adjustment) Field(name string) string { return a.adjust(name, false) }

// Schema adjusts the name of a schema, which keeps its dots.
func (a Adjustment) Schema(name string) string { return a.adjust(name, true) }

func (a Adjustment) adjust(name string, dots bool) string {
	if a == KeepNames {
		return name
	}
	var out []byte
	for i, c := range utf16.Encode([]rune(name)) {
		digit := c >= '0' && c <= '9'
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', i > 0 && (digit || dots && c == '.'):
			out = append(out, byte(c))
		case a == Unicode && c <= 0xff:
			out = fmt.Appendf(out, "_u00%x", c)
		case a == Unicode:
			out = fmt.Appendf(out, "_u%x", c)
		case digit:
			out = append(out, '_', byte(c))
		default:
			out = append(out, '_')
		}
	}
	return string(out)
}

// validName repairs what Debezium's adjustments leave invalid in a schema name,
// such as a digit after a dot.
func validName(name string) string {
	parts := strings.Split(name, ".")
	for i, part := range parts {
		parts[i] = cmp.Or(Underscore.Field(part), "_")
	}
	return strings.Join(parts, ".")
}
