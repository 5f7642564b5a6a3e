package transform

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

func isText(c *event.Column) bool {
	return c.Logical != event.LogicalJSON && hasClass(c, event.ClassChar, event.ClassText, event.ClassEnum, event.ClassSet)
}

func isBinary(c *event.Column) bool {
	return hasClass(c, event.ClassBinary, event.ClassVarbinary, event.ClassBlob)
}

func hasClass(c *event.Column, classes ...event.Class) bool { return slices.Contains(classes, c.Class) }

// loggedAsContent reports whether a value's raw bytes need no conversion.
func loggedAsContent(c *event.Column) bool {
	if c.Type == event.TypeVarcharCompressed || c.Type == event.TypeBlobCompressed {
		return false
	}
	return hasClass(c, event.ClassVarbinary, event.ClassBlob) || hasClass(c, event.ClassChar, event.ClassText) && strings.HasPrefix(c.Charset, "utf8")
}

// declaredLength returns n for [VAR]CHAR(n) and [VAR]BINARY(n), and otherwise 0.
func declaredLength(c *event.Column) int {
	if !hasClass(c, event.ClassChar, event.ClassBinary, event.ClassVarbinary) {
		return 0
	}
	return sqlvalue.Argument(c.SQLType, 0, 0)
}

// declaredDecimals returns D for FLOAT(M,D), and otherwise -1.
func declaredDecimals(c *event.Column) int { return sqlvalue.Argument(c.SQLType, 1, -1) }

func textColumn(name string, length int) event.Column {
	return event.Column{Name: name, Type: event.TypeVarchar, Meta: uint16(min(4*length, math.MaxUint16)), Charset: "utf8mb4"}
}

// editedColumn describes a column after its treatment, which must suit its type.
func editedColumn(c *event.Column, how treatment) (out event.Column, err error) {
	var suits bool
	var types string
	switch how.action {
	case masked:
		suits, types = isText(c), "text"
		out = textColumn(c.Name, max(len(how.rule.mask), declaredLength(c), 1))
	case hashed:
		suits = isText(c) || isBinary(c) || hasClass(c, event.ClassInt, event.ClassUint, event.ClassUUID, event.ClassINET4, event.ClassINET6)
		types = "text, binary or integer"
		out = textColumn(c.Name, cmp.Or(how.length, how.rule.hasher.digits))
	default:
		suits, types = isText(c) || isBinary(c), "text or binary"
		out = truncatedColumn(c, how.length)
	}
	if !suits {
		return out, how.errorf("column %q has type %s, but the rule needs a %s type other than JSON", c.Name, c.SQLType, types).WithFix("exclude the column instead")
	}
	out.Nullable, out.Invisible, out.Masked = c.Nullable, c.Invisible, how.action != truncated
	return out, nil
}

func truncatedColumn(c *event.Column, length int) event.Column {
	out := textColumn(c.Name, max(length, 1))
	if !hasClass(c, event.ClassEnum, event.ClassSet) {
		out.SQLType = c.SQLType
	}
	if hasClass(c, event.ClassText, event.ClassBlob) {
		out.Type, out.Meta = event.TypeBlob, c.Meta
	}
	if isBinary(c) {
		out.Charset = "binary"
	}
	if n := declaredLength(c); n == 0 || n > length {
		out.TruncatedTo = length
	}
	return out
}
