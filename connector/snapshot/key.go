package snapshot

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Key returns the key columns used to read the table in order, or false if
// there is no usable key.
func (r *Reader) Key() (names []string, ok bool) {
	for _, k := range r.key {
		if r.columns[k].unordered {
			return nil, false
		}
		names = append(names, r.table.Columns[k].Name)
	}
	return names, len(names) > 0
}

// Index returns the name of the index that holds the key.
func (r *Reader) Index() string {
	if r.def.Keys != nil && !slices.ContainsFunc(r.def.Columns, func(c ddl.Column) bool { return c.Key > 0 }) {
		for _, k := range r.def.Keys.Unique {
			if slices.EqualFunc(k.Parts, r.key, func(p ddl.KeyPart, i int) bool { return p.Column == r.table.Columns[i].Name }) {
				return k.Name
			}
		}
	}
	return "PRIMARY"
}

// Literals returns the row's key as SQL literals, for [Reader.Where]: fields are a whole row, as for [Reader.Append].
func (r *Reader) Literals(fields []Field) ([]string, error) {
	if len(fields) != len(r.columns) {
		return nil, fmt.Errorf("table %s: %d values for %d columns", r.table.FullName(), len(fields), len(r.columns))
	}
	out := make([]string, len(r.key))
	for i, k := range r.key {
		f, ok := fields[k], false
		if r.columns[k].selectsUnixTime() {
			f = r.columns[k].inUTC(&f)
		}
		if out[i], ok = r.columns[k].literal(&f); !ok {
			return nil, fmt.Errorf("table %s: column %q (%s) of the key: %w", r.table.FullName(), r.columns[k].Name, r.columns[k].SQLType, errValue)
		}
	}
	return out, nil
}

// literal returns a value as the server compares it with the column's.
func (c *column) literal(f *Field) (string, bool) {
	b := f.Text
	switch f.Type {
	case mysql.FieldValueTypeSigned:
		return strconv.FormatInt(int64(f.Bits), 10), true
	case mysql.FieldValueTypeUnsigned:
		return strconv.FormatUint(f.Bits, 10), true
	case mysql.FieldValueTypeFloat:
		return strconv.FormatFloat(math.Float64frombits(f.Bits), 'e', -1, 64), true
	case mysql.FieldValueTypeNull:
		return "", false
	}
	switch c.form {
	case formDecimal:
		return string(b), true
	case formTemporal, formUUID, formINET:
		return "'" + string(b) + "'", true
	}
	if c.Class == event.ClassBit { // use a number: hex literals are compared with fewer than 64 bits
		var n uint64
		for _, x := range b {
			n = n<<8 | uint64(x)
		}
		return strconv.FormatUint(n, 10), true
	}
	if c.bytes {
		return "X'" + hex.EncodeToString(b) + "'", true
	}
	return "_" + c.Charset + " X'" + hex.EncodeToString(b) + "'", true
}

// compared returns the column expression used for comparison and ordering.
func (c *column) compared() string {
	switch {
	case c.Type == event.TypeSet:
		return c.sql // by itself it would be compared with a number as one of less than 64 bits
	case c.bytes:
		return "CAST(" + cmp.Or(c.neutral, tablename.Quote(c.Name)) + " AS BINARY)"
	}
	return tablename.Quote(c.Name)
}

// against compares the column with a literal.
func (c *column) against(op, literal string) string {
	if c.neutral != "" {
		return c.againstNeutral(op, literal)
	}
	// Servers use an index range for an ENUM with IN, but not with < or >.
	n, err := strconv.Atoi(literal)
	if c.Type != event.TypeEnum || len(c.Members) > enumLimit || err != nil || op == "=" {
		return c.compared() + op + literal
	}
	from, to := n+1, len(c.Members)
	switch op {
	case "<":
		from, to = 0, n-1
	case "<=":
		from, to = 0, n
	}
	var list []string
	for n := from; n <= to; n++ {
		list = append(list, c.compared()+"="+strconv.Itoa(n))
	}
	if len(list) == 0 {
		return "FALSE"
	}
	return "(" + strings.Join(list, " OR ") + ")"
}

// enumLimit is the maximum number of ENUM values listed in a condition.
const enumLimit = 100

// Where returns the condition last < key <= most, for bounds from
// [Reader.Literals]. Either bound may be omitted. With neither, it returns
// "TRUE".
func (r *Reader) Where(last, most []string) string {
	var and []string
	if len(last) > 0 {
		and = append(and, r.beyond(last, ">", ">"))
	}
	if len(most) > 0 {
		and = append(and, r.beyond(most, "<", "<="))
	}
	if len(and) == 0 {
		return "TRUE"
	}
	return strings.Join(and, " AND ")
}

// beyond returns the condition of keys on one side of a key, in the form that servers find a range of the index in.
func (r *Reader) beyond(key []string, op, final string) string {
	var or []string
	equal := ""
	for i, k := range r.key {
		how := op
		if i == len(r.key)-1 {
			how = final
		}
		or = append(or, "("+equal+r.columns[k].against(how, key[i])+")")
		equal += r.columns[k].against("=", key[i]) + " AND "
	}
	return "(" + strings.Join(or, " OR ") + ")"
}

// Order returns the list of an ORDER BY.
func (r *Reader) Order(descending bool) string {
	list := make([]string, len(r.key))
	for i, k := range r.key {
		if list[i] = r.columns[k].compared(); descending {
			list[i] += " DESC"
		}
	}
	return strings.Join(list, ",")
}

// AppendIdentity appends a row's identity. Two stream or snapshot rows of a
// table have equal identities exactly when their keys are byte-identical,
// regardless of collation. A table without a key uses all columns. It returns
// false if the image lacks a required column.
func AppendIdentity(dst []byte, t *event.Table, image []event.Value) ([]byte, bool) {
	start := len(dst)
	if len(image) != len(t.Columns) {
		return dst, false
	}
	if t = t.WithUniqueKey(); len(t.Key) == 0 {
		for i := range image {
			var ok bool
			if dst, ok = appendIdentity(dst, &image[i]); !ok {
				return dst[:start], false
			}
		}
		return dst, true
	}
	for _, k := range t.Key {
		var ok bool
		if dst, ok = appendIdentity(dst, &image[k]); !ok {
			return dst[:start], false
		}
	}
	return dst, true
}

// appendIdentity appends a value. Its text is that of any form in which it may be stored.
func appendIdentity(dst []byte, v *event.Value) ([]byte, bool) {
	if v.IsNull() {
		return append(dst, 0), true
	}
	if v.IsAbsent() {
		return dst, false
	}
	start := len(dst)
	dst = append(dst, 1, 0, 0, 0, 0)
	c := v.Column()
	packed := c.Type == event.TypeVarcharCompressed || c.Type == event.TypeBlobCompressed
	switch c.Class {
	case event.ClassChar, event.ClassText, event.ClassEnum, event.ClassSet:
		if !packed {
			dst = append(dst, v.Raw()...) // as text, different bytes may be the same
			break
		}
		fallthrough
	default:
		var err error
		if dst, err = v.AppendText(dst); err != nil {
			return dst[:start], false
		}
	}
	n := len(dst) - start - 5
	dst[start+1], dst[start+2], dst[start+3], dst[start+4] = byte(n>>24), byte(n>>16), byte(n>>8), byte(n)
	return dst, true
}
