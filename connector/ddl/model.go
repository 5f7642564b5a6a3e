package ddl

import (
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Server describes the server that logged the statements. Type names and some
// defaults depend on it.
type Server struct {
	MariaDB bool
	Version int // as in executable comments: 50651, 80400, 101106

	// Caseless means that table and database names are case-insensitive
	// (lower_case_table_names).
	Caseless bool

	// These settings determine the length above which MariaDB hashes a unique
	// key. They are false if unknown.
	InnoDB   bool // the engine of tables that are created without ENGINE (default_storage_engine)
	LongKeys bool // InnoDB's keys may have 3,072 bytes: innodb_page_size is 16 KiB or more
}

// Fold returns the name as the server compares it.
func (s Server) Fold(n tablename.Name) tablename.Name { return n.Fold(s.Caseless) }

// ParseVersion converts a version such as "8.4.0" or "10.11.6-MariaDB-log" to a
// number.
func ParseVersion(version string) int {
	n := 0
	for range 3 {
		rest := strings.TrimLeft(version, "0123456789")
		part, _ := strconv.Atoi(version[:len(version)-len(rest)]) // a missing part is 0
		n = n*100 + min(part, 99)
		version = strings.TrimPrefix(rest, ".")
	}
	return n
}

// widths reports whether the server shows display widths of integers and years.
func (s Server) widths() bool { return s.MariaDB || s.Version < 80019 }

// Column is a column as information_schema describes it.
type Column struct {
	Name      string   `json:"name"`
	DataType  string   `json:"type"`                // lower case: "varchar"
	SQLType   string   `json:"sql,omitempty"`       // COLUMN_TYPE: "varchar(20)", "enum('a','b')"
	Charset   string   `json:"charset,omitempty"`   // "" if the column has no character set
	Octets    uint64   `json:"octets,omitempty"`    // CHARACTER_OCTET_LENGTH
	Precision uint64   `json:"precision,omitempty"` // NUMERIC_PRECISION
	Scale     uint64   `json:"scale,omitempty"`     // NUMERIC_SCALE
	Fraction  uint64   `json:"fraction,omitempty"`  // DATETIME_PRECISION
	Members   []string `json:"members,omitempty"`   // ENUM or SET values; nil if unreadable
	Nullable  bool     `json:"nullable,omitempty"`
	AsLogged  bool     `json:"as_logged,omitempty"` // the statement does not determine nullability; take it from the binlog
	Invisible bool     `json:"invisible,omitempty"`
	Virtual   bool     `json:"virtual,omitempty"` // computed whenever it is read
	RowEnd    bool     `json:"row_end,omitempty"` // MariaDB: AS ROW END, which is the last part of every unique key
	JSON      bool     `json:"json,omitempty"`    // MariaDB: a JSON column, which is a longtext with a check
	Hidden    string   `json:"index,omitempty"`   // the functional index that owns this column, which is in the binlog but not information_schema
	Key       int      `json:"key,omitempty"`     // position in the primary key, from 1; 0: no part of it

	AutoIncrement bool `json:"auto_increment,omitempty"` // false also if it is not known

	Default Default `json:"default,omitzero"` // valid if the table's Defaults are known

	// CharsetAssumed marks the columns that took an uncertain character set from
	// their table. If the table has CharsetAssumed too, an ALTER clears it.
	CharsetAssumed bool `json:"charset_assumed,omitempty"`

	// Redefined is set by [Unwind]: only the name, position and key part are
	// those of the earlier column. The rest describes the later one.
	Redefined bool `json:"-"`
}

// Table is a table definition. For a database, only the character set is used.
type Table struct {
	Charset   string   `json:"charset,omitempty"` // default for new columns; "" when not known
	Columns   []Column `json:"columns,omitempty"`
	InnoDB    bool     `json:"innodb,omitempty"`    // its engine is InnoDB
	Versioned bool     `json:"versioned,omitempty"` // MariaDB: WITH SYSTEM VERSIONING
	RowTimes  bool     `json:"row_times,omitempty"` // the last two columns are those that system versioning adds by itself

	// Keys describes the unique keys other than the primary key; nil: not known.
	Keys *Keys `json:"keys,omitempty"`

	Defaults DefaultsOrigin `json:"defaults,omitempty"`

	// CharsetAssumed is set if the logged CREATE TABLE may have omitted the
	// table's character set. Charset is then usually the database's, and needs verifying.
	CharsetAssumed bool `json:"charset_assumed,omitempty"`

	// MayCopySystemTable is set if Charset is the database's, unless the table is a copy of one in
	// information_schema. Such a copy is utf8mb3, but is logged without a character set.
	MayCopySystemTable bool `json:"may_copy_system_table,omitempty"`
}

// clone returns a copy whose columns can be changed.
func (t *Table) clone() *Table {
	c := *t
	c.Columns = slices.Clone(t.Columns)
	return &c
}

func (t *Table) find(column string) int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return strings.EqualFold(c.Name, column) })
}

// State describes what is known about a name.
type State uint8

// The states.
const (
	Absent  State = iota // no such table
	Known                // the definition is in Table
	Unknown              // the table may exist, but its definition is unknown
)

// Tables provides the definitions in effect before a statement.
type Tables interface {
	// Lookup returns the state of a table, or of a database if the name has no
	// table. It returns Absent only if the object provably does not exist.
	Lookup(tablename.Name) (State, *Table)

	// Names lists the tables of a schema, or of all if it is "", that are not Absent.
	Names(schema string) []tablename.Name
}

// Change is a statement's effect on one table or database.
type Change struct {
	Name  tablename.Name
	State State
	Table *Table         // when Known
	From  tablename.Name // the former name, if it was renamed
}

// Statement is a logged statement and the context needed to parse it.
type Statement struct {
	Text    string // UTF-8
	Schema  string // default database
	SQLMode uint64
	Charset string // default character set of the server; "" when not known
	Version int    // of the server that wrote it, as in [Server]; 0: that of the Server with which it is read

	// Connection is the character set to which the server converted string
	// literals (but not identifiers), or "" if unknown.
	Connection string

	// Temporary means that the session has temporary tables, which shadow regular
	// tables of the same name.
	Temporary bool

	// UsedTemporary is set if the statement may have used a temporary table that
	// its logged text does not name.
	UsedTemporary bool

	// Error is the statement's error number, or 0. A failed statement is logged
	// if it partly took effect.
	Error uint16
}

// unknownTable is the error of a DROP TABLE that has dropped all of its tables that were there.
const unknownTable = 1051

// maxBytes gives the bytes of the longest character, for the sets that have more than one.
var maxBytes = map[string]uint64{
	"utf8": 3, "utf8mb3": 3, "utf8mb4": 4, "ucs2": 2, "utf16": 4, "utf16le": 4, "utf32": 4, "gb18030": 4,
	"gbk": 2, "gb2312": 2, "big5": 2, "sjis": 2, "cp932": 2, "euckr": 2, "ujis": 3, "eucjpms": 3,
}

var singleByte = strings.Fields("binary dec8 cp850 hp8 koi8r latin1 latin2 swe7 ascii hebrew tis620 koi8u greek cp1250 latin5 armscii8 cp866 keybcs2 macce macroman cp852 latin7 cp1251 cp1256 cp1257 geostd8")

// width returns the bytes of the longest character of a set, 0 if the set is not known.
func width(charset string) uint64 {
	if n := maxBytes[charset]; n > 0 {
		return n
	}
	if slices.Contains(singleByte, charset) {
		return 1
	}
	return 0
}

// CharsetOf returns the character set of a collation, "" for those that belong to several.
func CharsetOf(collation string) string {
	c, _, _ := strings.Cut(strings.ToLower(collation), "_")
	if width(c) == 0 {
		return ""
	}
	return c
}
