package snapshot

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Definition returns the table that stream events use under this definition;
// see [schema.Present]. n must use the source's spelling, and the definition
// must come from information_schema.
func Definition(n tablename.Name, def *ddl.Table, o schema.Options, log schema.Logged) (*event.Table, error) {
	return schema.Present(n, def, o, log)
}

// SameKey reports whether both tables identify rows by the same columns, so
// that their [AppendIdentity] results are comparable.
func SameKey(a, b *event.Table) bool {
	a, b = a.WithUniqueKey(), b.WithUniqueKey()
	return slices.EqualFunc(a.Key, b.Key, func(i, j int) bool { return strings.EqualFold(a.Columns[i].Name, b.Columns[j].Name) })
}

// Session is the statement that prepares a session for a [Reader]'s queries.
// The session returns text in the column's own encoding and TIMESTAMP in UTC,
// and compares invalid dates literally. When a prefix key forces a sort, it
// sorts by the maximum key length of each column.
const Session = "SET SESSION character_set_results=NULL, time_zone='+00:00', sql_mode='ALLOW_INVALID_DATES', max_sort_length=32768, sort_buffer_size=16777216"

// A Reader converts query results to row images and keys to SQL conditions. Its
// queries need a session prepared with [Session]. It is safe for concurrent
// use.
type Reader struct {
	table   *event.Table
	key     []int // the primary key, or else the promoted unique key
	def     *ddl.Table
	columns []column
	nulls   int // bytes of an image's NULL bitmap
}

// column is how one column is read.
type column struct {
	*event.Column
	form form
	sql  string // the SELECT expression

	unordered bool // the server does not compare values in the order in which it sorts them
	bytes     bool // text is compared and sorted by its bytes
	virtual   bool // the server computes it whenever it is read

	neutral string // if set, the value in a form that does not depend on the session; see WithMode
}

// form says what the text of a selected expression is.
type form uint8

const (
	formBytes      form = iota // the value's own bytes
	formInteger                // a decimal number
	formFloat                  // a number of floating point
	formDecimal                // a number with all its fraction digits
	formTemporal               // a date or time
	formJSON                   // text of MySQL's JSON
	formCompressed             // the bytes that MariaDB's COMPRESSED packs
	formTrimmed                // bytes whose zeros at the end are padding
	formUUID                   // MariaDB's
	formINET                   // MariaDB's INET4 and INET6
	formNull                   // NULL, to match the binlog
)

// NewReader returns a Reader of a table that [Definition] has returned for def.
func NewReader(t *event.Table, def *ddl.Table) (*Reader, error) {
	r := &Reader{table: t, key: t.WithUniqueKey().Key, def: def, columns: make([]column, len(t.Columns)), nulls: (len(t.Columns) + 7) / 8}
	for i := range t.Columns {
		c := &r.columns[i]
		c.Column = &t.Columns[i]
		k := slices.IndexFunc(def.Columns, func(k ddl.Column) bool { return k.Name == c.Name && k.Hidden == "" })
		if k < 0 {
			return nil, fmt.Errorf("table %s: column %q is not in the definition", t.FullName(), c.Name)
		}
		c.plan(&def.Columns[k])
	}
	return r, nil
}

// plan chooses the SELECT expression.
func (c *column) plan(k *ddl.Column) {
	name := tablename.Quote(c.Name)
	c.sql = name
	switch c.Type {
	case event.TypeTiny, event.TypeShort, event.TypeInt24, event.TypeLong, event.TypeLongLong:
		c.form = formInteger
	case event.TypeYear:
		c.form = formInteger
		if strings.HasPrefix(k.SQLType, "year(2)") {
			c.sql = "YEAR(" + name + ")" // by itself it shows two digits
		}
	case event.TypeEnum, event.TypeSet:
		c.form, c.sql = formInteger, "("+name+"|0)" // its number, as 64 bits without sign
	case event.TypeFloat, event.TypeDouble:
		c.form, c.sql = formFloat, name+"*1e0" // all digits, where a declared width or FLOAT would round
	case event.TypeNewDecimal:
		c.form = formDecimal
	case event.TypeDate, event.TypeTime2, event.TypeDatetime2, event.TypeTimestamp2:
		c.form = formTemporal
		// Of its TIME from before mysql56_temporal_format MariaDB misses values of five digits that are less than zero.
		c.unordered = c.Type == event.TypeTime2 && c.Meta > 0 && strings.Contains(k.SQLType, "/* mariadb-5.3 */")
	case event.TypeGeometry:
		c.unordered = true // MariaDB allows it in a key, but refuses to compare it with an empty value
	case event.TypeJSON:
		c.form = formJSON
	case event.TypeVarcharCompressed, event.TypeBlobCompressed:
		c.form = formCompressed
	case event.TypeString:
		switch {
		case k.DataType == "uuid":
			c.form = formUUID
		case k.DataType == "inet4", k.DataType == "inet6":
			c.form = formINET
		case k.DataType == "binary":
			c.form = formTrimmed
		}
	}
	if c.Virtual == event.VirtualNull {
		c.form, c.sql = formNull, "NULL"
	}
	c.virtual = k.Virtual && c.form != formNull
}

// Table returns the table of the row images.
func (r *Reader) Table() *event.Table { return r.table }

// ByBytes marks the key columns that the server must sort because no index
// provides their order. Some collations sort and compare differently, so text
// in these columns is sorted and compared as bytes. It returns the marked text
// columns. Call it before sharing the Reader.
func (r *Reader) ByBytes(columns []string) (text []string) {
	for i := range r.columns {
		c := &r.columns[i]
		// I3: an ENUM and a SET have a character set, too, but are read, sorted and compared as numbers.
		c.bytes = c.form == formBytes && c.Charset != "" && c.Charset != "binary" && slices.Contains(columns, c.Name)
		if c.bytes {
			text = append(text, c.Name)
		}
	}
	return text
}

// Select returns the SELECT list, with one expression per column.
func (r *Reader) Select() []string {
	out := make([]string, len(r.columns))
	for i := range r.columns {
		out[i] = r.columns[i].sql
	}
	return out
}

// From returns the table reference for the FROM clause.
func (r *Reader) From() string {
	from := r.table.TableName().Quoted()
	if r.def.Versioned && r.table.RowEnd == 0 {
		from += " FOR SYSTEM_TIME ALL" // its rows are shown as they are stored
	}
	return from
}
