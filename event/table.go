package event

import (
	"unsafe"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Table describes the columns of the row images that refer to it. A Table is
// immutable once [Table.Compile] has succeeded and may be shared by goroutines.
// A changed table definition is a new Table.
type Table struct {
	Schema  string
	Name    string
	Columns []Column
	Key     []int // indexes into Columns of the primary key (or the server's chosen unique key), in key order; nil: none

	// UniqueKey is set only when Key is nil. It indexes the columns of the unique
	// NOT NULL key that the server promotes to primary key, and would log as Key
	// with binlog_row_metadata=FULL. See [Table.WithUniqueKey].
	UniqueKey []int `json:",omitempty"`

	// Caseless means that the source compares database and table names
	// case-insensitively, and may have lowercased them.
	Caseless bool

	// RowEnd is the 1-based index of the ROW END column of a MariaDB
	// system-versioned table whose history rows are filtered out. It is 0 for other
	// tables. See [Live].
	RowEnd int

	// ServerVersion is the version of the server that logged the rows, such as
	// 50720. It selects that server's JSON text format. Zero means the newest.
	ServerVersion int `json:"-"`

	// SchemaName, if set, replaces the prefix, database and table in the names of
	// message schemas. Routes set it, so that merged tables share one schema.
	SchemaName string `json:"-"`

	// Lineage relates the table to its other names, for the rules that follow it. It may be nil.
	Lineage Lineage `json:"-"`

	// Fields below are set by Compile.
	image imagePlan
	shown *Table // without Hidden columns; nil: there are none
	keyed *Table // the result of WithUniqueKey; nil: the table itself
}

// TableOf returns a table without columns, which is enough to match patterns and to choose a topic.
func TableOf(r tablename.Ref) *Table {
	return &Table{Schema: r.Schema, Name: r.Table, Caseless: r.Caseless}
}

// TableName returns the table's name as the source logged it.
func (t *Table) TableName() tablename.Name { return tablename.Name{Schema: t.Schema, Table: t.Name} }

// Ref returns the table's name, and how the source compares it.
func (t *Table) Ref() tablename.Ref { return t.TableName().WithCaseless(t.Caseless) }

// FullName returns "schema.table".
func (t *Table) FullName() string { return t.Schema + "." + t.Name }

// WithUniqueKey returns a compiled table whose Key is t.UniqueKey, or t itself
// if t has a Key or no UniqueKey. Every call returns the same pointer, and both
// tables decode the same row images. t must be compiled.
func (t *Table) WithUniqueKey() *Table {
	if t.keyed != nil {
		return t.keyed
	}
	return t
}

// promoteUniqueKey builds the result of WithUniqueKey, which shares t's columns.
func (t *Table) promoteUniqueKey() *Table {
	if len(t.Key) > 0 || len(t.UniqueKey) == 0 {
		return nil
	}
	keyed := *t
	keyed.Key, keyed.UniqueKey, keyed.keyed = t.UniqueKey, nil, nil
	if t.shown != nil {
		keyed.shown = t.shown.WithUniqueKey()
	}
	return &keyed
}

// Memory estimates the table's size in bytes.
func (t *Table) Memory() int {
	n := int(unsafe.Sizeof(*t)) + len(t.Schema) + len(t.Name) + 8*(len(t.Key)+len(t.UniqueKey))
	for i := range t.Columns {
		c := &t.Columns[i]
		n += int(unsafe.Sizeof(*c)) + len(c.Name) + len(c.SQLType) + 32 // their own overheads
		if c.Default != nil {
			n += int(unsafe.Sizeof(*c.Default)+unsafe.Sizeof(*c)) + len(c.Default.Value.raw)
		}
		for _, m := range c.Members {
			n += int(unsafe.Sizeof(m)) + len(m)
		}
	}
	if t.shown != nil {
		n += t.shown.Memory()
	}
	return n
}

// AllColumns returns the bitmap of an image that has all columns, as [Images] has it.
func (t *Table) AllColumns() []byte {
	b := make([]byte, (len(t.Columns)+7)/8)
	for i := range t.Columns {
		b[i>>3] |= 1 << (i & 7)
	}
	return b
}

// Column is one column of a [Table].
type Column struct {
	Name      string
	Type      byte   // type code of the TABLE_MAP, with ENUM, SET and long CHAR resolved from the metadata
	Meta      uint16 // the type's TABLE_MAP metadata, normalized: see Compile
	Unsigned  bool
	Nullable  bool
	Invisible bool
	Hidden    bool     // internal to the server, such as the hash of a long unique key; see Shown
	Collation uint32   // collation id; 63 = binary; 0 = unknown
	Charset   string   // character set of character, ENUM and SET columns, MySQL's name; "binary" for byte strings
	Members   []string // ENUM and SET: values in UTF-8
	SQLType   string   // declared type, e.g. "varchar(20)" or "int unsigned": from information_schema, else derived
	Logical   Logical  // the declared type, if the TABLE_MAP cannot express it
	Virtual   Virtual  // reliability of a MariaDB virtual column's logged values

	// Default is nil if the column's default is NULL, missing, unknown, or an
	// expression other than the current time.
	Default *Default `json:"-"`

	// InKey is set by a sink on a date or time that identifies rows, so that no format shortens it.
	InKey bool `json:"-"`

	// Set by a sink's column rules, for message schemas.
	Masked      bool `json:"-"` // values are masks or hashes
	TruncatedTo int  `json:"-"` // longer values are cut to this length; 0 if none are

	// Set by Compile.
	Class      Class
	width      int32    // bytes of a fixed-width value; below zero: bytes of the length prefix, negated
	fsp        uint8    // fraction digits of an old temporal type
	version    int32    // Table.ServerVersion
	compressed bool     // MariaDB COMPRESSED: values are packed
	set        *charset // text classes: how to turn bytes into UTF-8
}

// Default is the default of a column. It is immutable.
type Default struct {
	Now   bool  // CURRENT_TIMESTAMP
	Value Value // unless Now; text is in UTF-8, whatever the column's character set
}

// Logical identifies column types that the binlog shows only as their storage
// type.
type Logical uint8

// Logical types.
const (
	LogicalNone   Logical = iota
	LogicalBool           // tinyint(1)
	LogicalJSON           // MariaDB JSON: longtext
	LogicalUUID           // MariaDB
	LogicalINET4          // MariaDB
	LogicalINET6          // MariaDB
	LogicalVector         // MariaDB: varbinary
)

// Virtual describes how reliably MariaDB logs a VIRTUAL column. MySQL logs such
// columns like all others.
type Virtual uint8

const (
	// VirtualNone is any other column.
	VirtualNone Virtual = iota

	// VirtualLogged columns have correct values where present. They may have
	// changed even if the after image omits them, as with
	// binlog_row_image=FULL_NODUP. A [Scanner] then reports them as absent from
	// both images.
	VirtualLogged

	// VirtualNull columns are always logged as NULL, by MariaDB before 10.5. A
	// [Scanner] reports them as absent.
	VirtualNull

	// VirtualUnsaved is any column whose values a snapshot chunk has replaced by NULL,
	// because no recipient needed them. A [Scanner] reports them as absent.
	VirtualUnsaved
)

// Class groups column types by how a value is written as text.
type Class uint8

// The classes.
const (
	ClassInt       Class = iota + 1 // signed integers
	ClassUint                       // unsigned integers
	ClassFloat                      // FLOAT: 32 bit
	ClassDouble                     // DOUBLE: 64 bit
	ClassDecimal                    // DECIMAL
	ClassBit                        // BIT(1..64)
	ClassYear                       // YEAR
	ClassDate                       // DATE
	ClassTime                       // TIME(0..6)
	ClassDatetime                   // DATETIME(0..6)
	ClassTimestamp                  // TIMESTAMP(0..6)
	ClassChar                       // CHAR, VARCHAR: text
	ClassText                       // TEXT family: text
	ClassBinary                     // BINARY: padded to its declared length
	ClassVarbinary                  // VARBINARY
	ClassBlob                       // BLOB family
	ClassEnum                       // ENUM
	ClassSet                        // SET
	ClassJSON                       // MySQL's binary JSON
	ClassGeometry                   // 4-byte SRID and WKB
	ClassVector                     // VECTOR: float32 little-endian
	ClassUUID                       // MariaDB UUID
	ClassINET4                      // MariaDB INET4
	ClassINET6                      // MariaDB INET6
)
