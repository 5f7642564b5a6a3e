package event

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// imagePlan is what [Table.Compile] prepares for walking row images.
type imagePlan struct {
	widths []int32 // one per column, as Column.width
	runs   []run   // a full image without NULLs, for walking past it
	jsons  int     // number of JSON columns

	virtual []int // the columns that are Virtual
}

// A run is a number of bytes to skip. Unless prefix is 0, a value with a length
// prefix of that many bytes follows.
type run struct {
	fixed  int
	prefix int
}

// Compile classifies the columns, fills in Class and any empty SQLType, and
// plans the decoding of row images. It must succeed before the table is passed
// to a [Scanner] or [CountRows]. The table is immutable afterwards.
//
// Each column's Type and Meta must come from [NormalizeType]. Compile also
// needs:
//
//   - Unsigned for numeric columns.
//   - Charset for CHAR, VARCHAR, TEXT and their binary counterparts: MySQL's
//     character set name, or "binary", which Collation 63 implies. An empty or
//     unknown name is an error, because encodings are never guessed. ENUM
//     and SET may omit it, since Members is UTF-8.
//   - Members for ENUM and SET. Without it, only the index or mask is
//     available.
//   - SQLType, such as "datetime" or "time(3)", for temporal types 7, 11 and
//     12, which predate MySQL 5.6 and MariaDB's mysql56_temporal_format. On
//     MariaDB their size depends on a precision that the binlog omits.
//   - Logical for MariaDB's UUID, INET4 and INET6 (logged as BINARY) and VECTOR
//     (logged as VARBINARY).
//
// Errors name the schema, table, column and type code.
func (t *Table) Compile() error {
	n := len(t.Columns)
	plan := imagePlan{widths: make([]int32, n)}
	var cur run
	for i := range t.Columns {
		c := &t.Columns[i]
		c.version = int32(min(cmp.Or(t.ServerVersion, math.MaxInt32), math.MaxInt32))
		if err := c.compile(); err != nil {
			return fmt.Errorf("table %s: column %d %q: type code %d: %w", t.FullName(), i+1, c.Name, c.Type, err)
		}
		plan.widths[i] = c.width
		if c.Virtual != VirtualNone {
			plan.virtual = append(plan.virtual, i)
		}
		if c.Type == TypeJSON {
			plan.jsons++
		}
		if c.width >= 0 {
			cur.fixed += int(c.width)
			continue
		}
		cur.prefix = int(-c.width)
		plan.runs = append(plan.runs, cur)
		cur = run{}
	}
	if cur.fixed > 0 {
		plan.runs = append(plan.runs, cur)
	}
	for _, k := range slices.Concat(t.Key, t.UniqueKey) {
		if k < 0 || k >= n {
			return fmt.Errorf("table %s: key names column %d of %d", t.FullName(), k+1, n)
		}
	}
	if t.RowEnd < 0 || t.RowEnd > n || t.RowEnd > 0 && (t.Columns[t.RowEnd-1].Class != ClassTimestamp || t.Columns[t.RowEnd-1].width != 7) {
		return fmt.Errorf("table %s: the ROW END column is not TIMESTAMP(6)", t.FullName())
	}
	t.image = plan
	if t.shown = t.withoutHidden(); t.shown != nil {
		if err := t.shown.Compile(); err != nil {
			return err
		}
	}
	t.keyed = t.promoteUniqueKey()
	return nil
}

var integerBytes = [...]int{TypeTiny: 1, TypeShort: 2, TypeInt24: 3, TypeLong: 4, TypeLongLong: 8}

// compile sets Class, width, charset and SQLType. A negative width denotes a
// length prefix of -width bytes.
func (c *Column) compile() error {
	c.set = nil
	fixed := func(class Class, width int) {
		c.Class, c.width = class, int32(width)
	}
	switch c.Type {
	case TypeTiny, TypeShort, TypeInt24, TypeLong, TypeLongLong:
		if fixed(ClassInt, integerBytes[c.Type]); c.Unsigned {
			c.Class = ClassUint
		}
	case TypeFloat:
		fixed(ClassFloat, 4)
	case TypeDouble:
		fixed(ClassDouble, 8)
	case TypeNewDecimal:
		p, s := int(c.Meta>>8), int(c.Meta&0xff)
		if p < 1 || p > 65 || s > 38 || s > p {
			return fmt.Errorf("invalid DECIMAL(%d,%d)", p, s)
		}
		fixed(ClassDecimal, decimalSize(p, s))
	case TypeBit:
		if c.Meta < 1 || c.Meta > 64 {
			return fmt.Errorf("invalid BIT(%d)", c.Meta)
		}
		fixed(ClassBit, int(c.Meta+7)/8)
	case TypeYear:
		fixed(ClassYear, 1)
	case TypeDate, TypeNewDate:
		fixed(ClassDate, 3)
	case TypeTime2, TypeDatetime2, TypeTimestamp2:
		if c.Meta > 6 {
			return fmt.Errorf("invalid number of fraction digits %d", c.Meta)
		}
		w := (int(c.Meta) + 1) / 2
		switch c.Type {
		case TypeTime2:
			fixed(ClassTime, 3+w)
		case TypeDatetime2:
			fixed(ClassDatetime, 5+w)
		default:
			fixed(ClassTimestamp, 4+w)
		}
	case TypeTime, TypeDatetime, TypeTimestamp:
		fsp, err := declaredFraction(c.SQLType)
		if err != nil {
			return err
		}
		c.fsp = uint8(fsp)
		switch c.Type {
		case TypeTime:
			fixed(ClassTime, int(oldTimeBytes[fsp]))
		case TypeDatetime:
			fixed(ClassDatetime, int(oldDatetimeBytes[fsp]))
		default:
			fixed(ClassTimestamp, 4+(fsp+1)/2)
		}
	case TypeEnum:
		if c.Meta != 1 && c.Meta != 2 {
			return fmt.Errorf("invalid size %d of an ENUM", c.Meta)
		}
		fixed(ClassEnum, int(c.Meta))
	case TypeSet:
		if c.Meta < 1 || c.Meta > 8 {
			return fmt.Errorf("invalid size %d of a SET", c.Meta)
		}
		fixed(ClassSet, int(c.Meta))
	case TypeString, TypeVarchar, TypeVarcharCompressed:
		prefix, bin := -1, ClassVarbinary
		if c.Meta > 255 {
			prefix = -2
		}
		switch c.Type {
		case TypeString:
			bin = ClassBinary
		case TypeVarcharCompressed:
			c.compressed = true
		}
		if err := c.character(ClassChar, bin, prefix); err != nil {
			return err
		}
	case TypeBlob, TypeBlobCompressed, TypeGeometry, TypeJSON, TypeVector:
		if c.Meta < 1 || c.Meta > 4 {
			return fmt.Errorf("invalid length prefix of %d bytes", c.Meta)
		}
		prefix := -int(c.Meta)
		switch c.Type {
		case TypeGeometry:
			fixed(ClassGeometry, prefix)
		case TypeJSON:
			fixed(ClassJSON, prefix)
		case TypeVector:
			fixed(ClassVector, prefix)
		default:
			c.compressed = c.Type == TypeBlobCompressed
			if err := c.character(ClassText, ClassBlob, prefix); err != nil {
				return err
			}
		}
	case TypeDecimal:
		return fmt.Errorf("DECIMAL of MySQL 4 is not supported; rebuild the table with ALTER TABLE ... FORCE")
	default:
		return fmt.Errorf("unknown column type")
	}
	return c.logical()
}

// character chooses between the text and the byte-string class and looks the
// character set up.
func (c *Column) character(text, bin Class, width int) error {
	c.width = int32(width)
	if c.Charset == "binary" || c.Charset == "" && c.Collation == 63 {
		c.Class = bin
		return nil
	}
	c.Class = text
	if c.Charset == "" {
		return fmt.Errorf("character set unknown: set binlog_row_metadata=FULL on the source, or use schema: history")
	}
	if c.set = charsetByName(c.Charset); c.set == nil {
		return fmt.Errorf("character set %q (collation %d) is not supported", c.Charset, c.Collation)
	}
	return nil
}

// logical applies Logical, which overrules the storage type, and derives SQLType.
func (c *Column) logical() error {
	var class Class
	var size uint16
	switch c.Logical {
	case LogicalUUID:
		class, size = ClassUUID, 16
	case LogicalINET4:
		class, size = ClassINET4, 4
	case LogicalINET6:
		class, size = ClassINET6, 16
	}
	if c.Logical == LogicalVector {
		if c.Class != ClassVarbinary || c.compressed || c.Meta%4 != 0 {
			return fmt.Errorf("information_schema says vector, but the binlog has type %d of %d bytes: the table was altered since", c.Type, c.Meta)
		}
		c.Class = ClassVector
	}
	if size > 0 {
		if c.Type != TypeString || c.Meta != size {
			return fmt.Errorf("information_schema says %s, but the binlog has type %d of %d bytes: the table was altered since", c.Logical, c.Type, c.Meta)
		}
		c.Class = class
	}
	if c.SQLType == "" {
		c.SQLType = derivedSQLType(c)
	}
	return nil
}

var logicalNames = map[Logical]string{
	LogicalBool: "boolean", LogicalJSON: "json", LogicalVector: "vector",
	LogicalUUID: "uuid", LogicalINET4: "inet4", LogicalINET6: "inet6",
}

// String returns the type's SQL name, or "" for LogicalNone.
func (l Logical) String() string { return logicalNames[l] }

// declaredFraction returns n of a declared type like "datetime(n)", 0 without
// parentheses; what follows does not matter.
func declaredFraction(sqlType string) (int, error) {
	if sqlType == "" {
		// I6: without it the width of the value is a guess.
		return 0, fmt.Errorf("fraction digits of the old temporal format unknown: use schema: history, or rebuild the table with ALTER TABLE ... FORCE")
	}
	i := strings.IndexByte(sqlType, '(')
	if i < 0 {
		return 0, nil
	}
	s := sqlType[i:]
	if len(s) < 3 || s[1] < '0' || s[1] > '6' || s[2] != ')' {
		return 0, fmt.Errorf("cannot read the fraction digits of %q", sqlType)
	}
	return int(s[1] - '0'), nil
}
