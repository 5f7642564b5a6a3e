package schema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// systemCharset is that of the tables in information_schema.
const systemCharset = "utf8mb3"

// name completes a TABLE_MAP without column names from the definition that is
// valid at the reader's position.
func (b *Builder) name(table *event.Table, cols *binlog.Columns, n tablename.Name, joined bool, hides hiding) error {
	if b.opt.From == FromLog || b.opt.View == nil {
		return stop(errcode.SchemaNoColumnNames, "the binlog has no column names",
			FullMetadata(b.opt.MariaDB, b.opt.Version)+"; rows logged without names need schema: history", nil)
	}
	agree := func(d *ddl.Table) error {
		trial := *table
		trial.Columns = slices.Clone(table.Columns)
		return b.adopt(&trial, cols, d, joined, hides)
	}
	state, def := b.opt.View.def(n)
	if own := b.opt.View.upcomingOwn(n); own != nil && state == ddl.Known && agree(def) != nil && agree(own) == nil {
		def = own // this server had changed the table before it replicated the row
	}
	if state == ddl.Known && !def.CharsetAssumed && agree(def) != nil {
		if copied := def.WithCharset(systemCharset); copied != nil && agree(copied) == nil {
			def = copied // see ddl.Table.MayCopySystemTable
		}
	}
	verify := state == ddl.Known && def.CharsetAssumed && (agree(def) != nil || needsTableCharset(table, def))
	if state != ddl.Known || verify {
		var err error
		restorers := []restorer{b.fromTableMap(table, cols)}
		if verify {
			restorers = append(restorers, created(def))
		}
		def, err = b.opt.View.resolve(n, excludeTable+b.prevention(), agree, restorers...)
		if verify && isTableError(err) && errcode.Of(err) != errcode.SchemaMismatch {
			return stop(errcode.SchemaCharsetUnknown, "no character set was logged, as for a copy of a temporary table", excludeTable+b.prevention(), nil)
		}
		if err != nil {
			return err
		}
	}
	if err := b.adopt(table, cols, def, joined, hides); err != nil {
		return err
	}
	return b.uniqueKey(table, n, def)
}

// needsTableCharset reports whether decoding text depends on def's default
// character set, because the TABLE_MAP has none. The columns must agree.
func needsTableCharset(t *event.Table, def *ddl.Table) bool {
	def = def.Completed(len(t.Columns), false)
	for i := range t.Columns {
		if k := &def.Columns[i]; t.Columns[i].Charset == "" && k.Charset != "" && k.Charset == def.Charset && k.Members == nil {
			return true
		}
	}
	return false
}

// hiding says which hidden columns a TABLE_MAP omits.
type hiding uint8

const (
	hidesSome hiding = iota
	hidesNone
	hidesAll
	hidesAllOrNone
)

// hides returns which hidden columns the server omits from a TABLE_MAP. MariaDB
// loses some when it alters a table. Only the first MySQL releases with
// functional indexes log theirs. The stricter the rule, the more reliably the
// column count exposes an unlogged ALTER.
func (b *Builder) hides() hiding {
	switch {
	case b.opt.MariaDB:
		return hidesSome
	case b.wrote >= 80020:
		return hidesAll
	}
	return hidesAllOrNone
}

// adopt copies names and other missing attributes from a definition. Every
// column must agree with the TABLE_MAP, because names are never guessed (I6).
func (b *Builder) adopt(t *event.Table, cols *binlog.Columns, def *ddl.Table, joined bool, hides hiding) error {
	def, err := b.completed(t, def, hides)
	if err != nil {
		return err
	}
	info := def.Columns
	for hides != hidesNone && len(info) > 0 && (len(info) > len(t.Columns) || hides == hidesAll) && info[len(info)-1].Hidden != "" { // hidden columns come last
		info = info[:len(info)-1]
	}
	if n := len(info); hides == hidesAllOrNone && n < len(def.Columns) && n > 0 && info[n-1].Hidden != "" {
		info = def.Columns
	}
	if len(info) != len(t.Columns) {
		return b.countMismatch(t, info)
	}
	for i := range t.Columns {
		c, k := &t.Columns[i], &info[i]
		if k.Unreadable() {
			c.Charset = "binary" // enough to skip its values
			continue
		}
		if why := disagree(c, k, joined); why != "" {
			what := fmt.Sprintf("column %d in the binlog does not match the known column %s %s: %s", i+1, k.Name, k.SQLType, why)
			if k.Charset != "" && !b.opt.MariaDB && b.wrote < 50700 {
				what += " (MySQL 5.6 logs a copy of a temporary table without its character set)"
			}
			return stop(errcode.SchemaMismatch, what, b.mismatchRemedy(), nil)
		}
		c.Name = k.Name
		c.Invisible, c.Hidden = k.Invisible, k.Hidden != ""
		if isNumeric(c.Type) && cols.Unsigned == nil {
			c.Unsigned = isUnsigned(k)
		}
		if c.Charset == "" && c.Type != event.TypeVector && c.Type != event.TypeGeometry {
			switch {
			case k.Charset != "":
				c.Charset = k.Charset
			case b.isCharacter(c.Type), c.Type == event.TypeEnum, c.Type == event.TypeSet:
				c.Charset, c.Collation = "binary", 63
			}
		}
		if (c.Type == event.TypeEnum || c.Type == event.TypeSet) && c.Members == nil {
			if k.Members == nil {
				return unsupported(fmt.Sprintf("cannot parse the ENUM or SET values of column %s from %q", k.Name, k.SQLType), nil)
			}
			c.Members = k.Members
		}
		b.apply(c, k, joined)
	}
	if cols.Key == nil {
		t.Key = nil
		for n := 1; ; n++ {
			i := slices.IndexFunc(info, func(k ddl.Column) bool { return k.Key == n })
			if i < 0 {
				break
			}
			t.Key = append(t.Key, i)
		}
		t.Key = withRowEnd(t.Key, def)
	}
	return nil
}

// disagree returns why a logged column cannot be the defined one, or "". With
// joined, the binlog's nullability is unreliable.
func disagree(c *event.Column, k *ddl.Column, joined bool) string {
	if k.Hidden != "" {
		return "" // its type is that of an expression
	}
	if c.Nullable != k.Nullable && !k.AsLogged && !joined {
		return "nullability differs"
	}
	if !sameType(c, k) {
		return fmt.Sprintf("the binlog has type code %d with metadata %d", c.Type, c.Meta)
	}
	return ""
}

// sameType reports whether a column that is declared as k can be logged as c.
func sameType(c *event.Column, k *ddl.Column) bool {
	declared, known := loggedTypes[k.DataType]
	sameCode, meta := known && declared.code == c.Type, uint64(c.Meta)
	switch c.Type {
	case event.TypeNewDecimal:
		return sameCode && meta>>8 == k.Precision && meta&0xff == k.Scale
	case event.TypeTime:
		return k.DataType == "time"
	case event.TypeDatetime:
		return k.DataType == "datetime"
	case event.TypeTimestamp:
		return k.DataType == "timestamp"
	case event.TypeTime2, event.TypeDatetime2, event.TypeTimestamp2:
		return sameCode && meta == k.Fraction
	case event.TypeBit:
		return sameCode && meta == k.Precision
	case event.TypeString:
		if declared.meta > 0 { // UUID, INET4 and INET6
			return sameCode && meta == declared.meta
		}
		return sameCode && meta == k.Octets && agreeBinary(c, k, "binary")
	case event.TypeVarchar: // also MariaDB's VECTOR
		return k.DataType == "vector" || sameCode && meta == k.Octets && agreeBinary(c, k, "varbinary")
	case event.TypeVarcharCompressed:
		return declared.code == event.TypeVarchar
	case event.TypeBlob, event.TypeBlobCompressed:
		return blobs[k.DataType] == c.Meta && (c.Charset == "" || (c.Charset == "binary") == strings.HasSuffix(k.DataType, "blob"))
	}
	return sameCode
}

// loggedTypes maps a DATA_TYPE to its usual type code in the binlog. For texts and blobs, see blobs.
var loggedTypes = map[string]struct {
	code byte
	meta uint64 // 0 if the type has none, or if it depends on the column
}{
	"tinyint": {event.TypeTiny, 0}, "smallint": {event.TypeShort, 0}, "mediumint": {event.TypeInt24, 0}, "int": {event.TypeLong, 0}, "bigint": {event.TypeLongLong, 0},
	"float": {event.TypeFloat, 4}, "double": {event.TypeDouble, 8}, "decimal": {event.TypeNewDecimal, 0}, "bit": {event.TypeBit, 0},
	"year": {event.TypeYear, 0}, "date": {event.TypeDate, 0},
	"time": {event.TypeTime2, 0}, "datetime": {event.TypeDatetime2, 0}, "timestamp": {event.TypeTimestamp2, 0},
	"char": {event.TypeString, 0}, "binary": {event.TypeString, 0}, "varchar": {event.TypeVarchar, 0}, "varbinary": {event.TypeVarchar, 0},
	"uuid": {event.TypeString, 16}, "inet6": {event.TypeString, 16}, "inet4": {event.TypeString, 4},
	"enum": {event.TypeEnum, 0}, "set": {event.TypeSet, 0}, "json": {event.TypeJSON, 4}, "vector": {event.TypeVector, 4},
	"point": {event.TypeGeometry, 4}, "linestring": {event.TypeGeometry, 4}, "polygon": {event.TypeGeometry, 4},
	"multipoint": {event.TypeGeometry, 4}, "multilinestring": {event.TypeGeometry, 4}, "multipolygon": {event.TypeGeometry, 4},
	"geometry": {event.TypeGeometry, 4}, "geometrycollection": {event.TypeGeometry, 4}, "geomcollection": {event.TypeGeometry, 4},
}

// blobs maps BLOB and TEXT types to the size of their length prefix.
var blobs = map[string]uint16{"tinytext": 1, "tinyblob": 1, "text": 2, "blob": 2, "mediumtext": 3, "mediumblob": 3, "longtext": 4, "longblob": 4, "json": 4}

func agreeBinary(c *event.Column, k *ddl.Column, bin string) bool {
	return c.Charset == "" || (c.Charset == "binary") == (k.DataType == bin)
}

// countMismatch explains why a TABLE_MAP and a definition differ in length.
func (b *Builder) countMismatch(t *event.Table, known []ddl.Column) error {
	code, remedy := errcode.SchemaMismatch, b.mismatchRemedy()
	what := fmt.Sprintf("the binlog has %d columns, but the known definition has %d", len(t.Columns), len(known))
	if len(t.Columns) < len(known) {
		return stop(code, what, remedy, nil)
	}
	remedy = "if the account has only column-level grants, grant SELECT on the whole table; " + remedy
	last := &t.Columns[len(t.Columns)-1]
	keyless := !slices.ContainsFunc(known, func(k ddl.Column) bool { return k.Key > 0 })
	if keyless && len(t.Columns) == len(known)+1 && last.Type == event.TypeLongLong && !b.opt.MariaDB {
		code = errcode.SchemaHiddenPrimaryKey
		what += "; the extra BIGINT may be the hidden primary key of Aliyun RDS (__#alibaba_rds_row_id#__)"
		remedy = "on Aliyun RDS, add a primary key for later rows, or exclude the table; " + remedy
	}
	return stop(code, what, remedy, nil)
}

func (b *Builder) mismatchRemedy() string {
	return "if the table was altered with sql_log_bin=0 or in a skipped transaction, check that its current columns match these rows" + b.prevention()
}

// prevention recommends FULL metadata if the server supports it.
func (b *Builder) prevention() string {
	if v := ddl.ParseVersion(b.opt.Version); b.opt.MariaDB && v < 100500 || v < 80001 {
		return ""
	}
	return "; binlog_row_metadata=FULL prevents this"
}
