package schema

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Sources of column names.
const (
	FromHistory = ""    // the binlog if it has names, otherwise the schema history
	FromLog     = "log" // the binlog only; requires binlog_row_metadata=FULL
)

// Options configures a [Builder].
type Options struct {
	MariaDB     bool
	Version     string            // of the server, for the remedies in errors
	Caseless    bool              // of the server: see event.Table
	From        string            // FromHistory or FromLog
	AllVersions bool              // no table has RowEnd: rows of MariaDB's tables WITH SYSTEM VERSIONING are shown as they are stored
	Charsets    map[uint32]string // collation id -> character set, as the server has them
	View        *View             // nil: use only the metadata in the binlog

	// DeclaredPeriods gives RowEnd to system-versioned tables whose period columns
	// are not called row_start and row_end.
	DeclaredPeriods bool

	// Defaults allows looking up column defaults that the history lacks.
	Defaults bool

	// Narrowed reports whether a table may have columns that the account cannot
	// see. They get no name, and the caller must remove them. It may be nil.
	Narrowed func(*event.Table) bool

	// Built is called when a table is about to get rows, at least once for each definition and lineage. It may be nil.
	Built func(*event.Table)
}

// Builder builds and caches tables from TABLE_MAP events. It implements
// binlog.Tables and is not safe for concurrent use.
type Builder struct {
	opt    Options
	known  map[string]*entry // by definition; the newer half of the cache
	before map[string]*entry // the older half
	wrote  int               // version of the server that wrote the TABLE_MAP at hand, as in ddl.Server
	weight int               // of known
	limit  int               // of each half
}

type entry struct {
	table  *event.Table
	from   origin
	weight int
}

// origin distinguishes a table's definitions. Plans are rebuilt when it
// changes.
type origin struct {
	state ddl.State
	def   *ddl.Table
	wrote int

	lineage event.Lineage
}

// halfLimit bounds the bytes in each half of the table cache (I9).
const halfLimit = 64 << 20

// New returns a Builder.
func New(opt Options) *Builder {
	return &Builder{opt: opt, known: map[string]*entry{}, limit: halfLimit}
}

// FullMetadata returns the statement that enables complete TABLE_MAP metadata,
// with advice on making it permanent.
func FullMetadata(mariaDB bool, version string) string {
	if mariaDB {
		if ddl.ParseVersion(version) < 100500 {
			return "MariaDB before 10.5 cannot log column names: upgrade it, or use schema: history (the default)"
		}
		return "run on the source: SET GLOBAL binlog_row_metadata=FULL; and put binlog_row_metadata=FULL under [mariadb] in its option file"
	}
	if ddl.ParseVersion(version) < 80001 {
		return "MySQL before 8.0.1 cannot log column names: upgrade it, or use schema: history (the default)"
	}
	return "run on the source: SET PERSIST binlog_row_metadata=FULL"
}

// Changed implements binlog.Tables.
func (b *Builder) Changed(st *binlog.Statement) error {
	if b.opt.View == nil {
		return nil
	}
	return b.opt.View.Changed(st)
}

// Outdated reports whether the reader has reached another server's definitions
// since the last call, so that tables that were built earlier no longer apply.
func (b *Builder) Outdated() (bool, error) {
	if b.opt.View == nil {
		return false, nil
	}
	return b.opt.View.cross()
}

func (b *Builder) origin(n tablename.Name) (o origin) {
	o.wrote = b.wrote
	if b.opt.View != nil {
		o.state, o.def = b.opt.View.def(n)
		o.lineage = b.opt.View.Lineage(n)
	}
	return o
}

// tableName is the name of a TABLE_MAP's table as the history has it.
func (b *Builder) tableName(t *binlog.TableMap) tablename.Name {
	n := tablename.Name{Schema: text(t.Schema), Table: text(t.Table)}
	if b.opt.View != nil {
		n = b.opt.View.srv.Fold(n)
	}
	return n
}

// Decided returns the reason recorded by Decide for skipping a definition's
// rows at the reader's position, or nil if they are not skipped.
func (b *Builder) Decided(t *binlog.TableMap) (*binlog.StopError, error) {
	if b.opt.View == nil {
		return nil, nil
	}
	n := b.tableName(t)
	passed, err := b.opt.View.passed(n, t.Definition)
	if err != nil || !passed {
		return nil, err
	}
	return &binlog.StopError{
		Code: errcode.SchemaRowsSkipped, Problem: "rows with this definition could not be decoded earlier and are still skipped", OfTable: true,
		Fix: "to read new rows again, stop binlogmq and run: " + forgetCommand(n),
	}, nil
}

// Decide records that a definition's rows are skipped from here until a
// statement changes the table. It returns false if the history cannot record
// this.
func (b *Builder) Decide(t *binlog.TableMap, _ *binlog.StopError) (bool, error) {
	if b.opt.View == nil {
		return false, nil
	}
	return b.opt.View.skipRows(b.tableName(t), t.Definition)
}

// Table implements binlog.Tables.
func (b *Builder) Table(t *binlog.TableMap) (*event.Table, error) {
	if _, err := b.Outdated(); err != nil {
		return nil, err
	}
	n := b.tableName(t)
	if b.wrote = t.Version; b.wrote == 0 {
		b.wrote = ddl.ParseVersion(b.opt.Version)
	}
	from := b.origin(n)
	if e, ok := b.known[string(t.Definition)]; ok && e.from == from {
		return e.table, nil
	}
	e, ok := b.before[string(t.Definition)]
	if !ok || e.from != from {
		table, err := b.build(t, n)
		if err != nil {
			return nil, err
		}
		e = &entry{table: table, from: b.origin(n), weight: len(t.Definition) + 256}
		if table != nil {
			e.weight += table.Memory()
		}
		if table != nil && b.opt.Built != nil {
			b.opt.Built(table)
		}
	}
	if b.weight+e.weight > b.limit {
		b.before, b.known, b.weight = b.known, map[string]*entry{}, 0
	}
	if old, ok := b.known[string(t.Definition)]; ok {
		b.weight -= old.weight
	}
	b.known[string(t.Definition)] = e
	b.weight += e.weight
	return e.table, nil
}

func stop(code errcode.Code, what, remedy string, err error) error {
	return &binlog.StopError{Code: code, Problem: what, Fix: remedy, Err: err, OfTable: true}
}

// isTableError reports whether err is a permanent failure of a single table.
func isTableError(err error) bool {
	var stop *binlog.StopError
	return errors.As(err, &stop) && stop.OfTable
}

func unsupported(what string, err error) error {
	return stop(errcode.SchemaUnsupportedColumn, what, "exclude the table, change the column, or upgrade binlogmq", err)
}

// excludeTable is the remedy for rows that cannot be decoded. The decoder adds
// the command that skips their transaction.
const excludeTable = "exclude the table"

func (b *Builder) build(t *binlog.TableMap, n tablename.Name) (*event.Table, error) {
	cols, err := t.Columns()
	if err != nil {
		return nil, err
	}
	table := &event.Table{Schema: string(t.Schema), Name: string(t.Table), ServerVersion: b.wrote, Caseless: b.opt.Caseless, Columns: make([]event.Column, len(cols.Types))}
	if b.opt.View != nil {
		table.Lineage = b.opt.View.Lineage(n)
	}
	if err := b.columns(table, cols); err != nil {
		return nil, err
	}
	joined := b.joined(table)
	if joined {
		for _, k := range table.Key {
			table.Columns[k].Nullable = false
		}
	}
	named := cols.Names != nil || len(cols.Types) == 0
	if named && b.sequence(table) {
		return nil, nil
	}
	var supplement *ddl.Table
	switch {
	case !named:
		if err := b.name(table, cols, n, joined, b.hides()); err != nil {
			return nil, err
		}
		if b.sequence(table) {
			return nil, nil
		}
	case b.opt.View != nil:
		if supplement, err = b.opt.View.enrichment(n); err != nil {
			return nil, fmt.Errorf("table %s: query information_schema: %w", n, err)
		}
		state, _ := b.opt.View.def(n)
		b.enrich(table, supplement, joined, state == ddl.Known)
	}
	if b.opt.MariaDB && b.opt.View != nil && !b.opt.AllVersions {
		if err := b.live(table, n, joined); err != nil {
			return nil, err
		}
		_, def := b.opt.View.def(n)
		b.useDeclaredPeriod(table, cmp.Or(def, supplement))
	}
	if err := table.Compile(); err != nil {
		return nil, unsupported("the table cannot be decoded", err)
	}
	if !named {
		_, supplement = b.opt.View.def(n)
	}
	if err := b.defaults(table, n, supplement); err != nil {
		return nil, fmt.Errorf("table %s: look up column defaults: %w", n, err)
	}
	return table, nil
}

// joined reports whether the binlog marks all columns as nullable and may be
// wrong. MariaDB and MySQL before 8 do this when a statement changes a table on
// the optional side of an outer join.
func (b *Builder) joined(t *event.Table) bool {
	return (b.opt.MariaDB || b.wrote < 80000) && !slices.ContainsFunc(t.Columns, func(c event.Column) bool { return !c.Nullable })
}

// logsSign reports whether a type has a bit in the signedness metadata of a
// TABLE_MAP. MySQL added YEAR in 8.0.22.
func (b *Builder) logsSign(t byte) bool {
	return isNumeric(t) && (t != event.TypeYear || b.opt.MariaDB || b.wrote == 0 || b.wrote >= 80022)
}

// columns fills the columns with what the TABLE_MAP says.
func (b *Builder) columns(table *event.Table, cols *binlog.Columns) error {
	meta := cols.Meta
	var numeric, character, member, enum, set int
	for i, typ := range cols.Types {
		c := &table.Columns[i]
		real, m, n, err := event.NormalizeType(typ, meta)
		if err != nil {
			return unsupported(fmt.Sprintf("column %d%s cannot be decoded", i+1, nameOf(cols, i)), err)
		}
		meta = meta[n:]
		c.Type, c.Meta = real, m
		c.Nullable = cols.Nullable[i/8]>>(i%8)&1 != 0
		if cols.Names != nil {
			c.Name = text(cols.Names[i])
		}
		if cols.Visible != nil {
			c.Invisible = cols.Visible[i/8]<<(i%8)&0x80 == 0
		}
		switch {
		case b.logsSign(real):
			if cols.Unsigned != nil {
				if numeric/8 >= len(cols.Unsigned) {
					return missing("signedness bits")
				}
				c.Unsigned = cols.Unsigned[numeric/8]<<(numeric%8)&0x80 != 0
			}
			numeric++
		case real == event.TypeEnum || real == event.TypeSet:
			var lists [][][]byte
			var at int
			if real == event.TypeEnum {
				lists, at = cols.EnumMembers, enum
				enum++
			} else {
				lists, at = cols.SetMembers, set
				set++
			}
			if err := b.collation(c, cols.MemberDefault, cols.MemberCharset, member, "ENUM and SET charsets"); err != nil {
				return err
			}
			member++
			if lists != nil {
				if at >= len(lists) {
					return missing("ENUM and SET values")
				}
				if err := members(c, lists[at]); err != nil {
					return err
				}
			}
		case b.isCharacter(real):
			if err := b.collation(c, cols.DefaultCharset, cols.ColumnCharset, character, "charsets"); err != nil {
				return err
			}
			character++
		}
	}
	if len(meta) > 0 {
		return fmt.Errorf("%w: table map: %d extra bytes of column metadata", binlog.ErrMalformed, len(meta))
	}
	for _, k := range cols.Key {
		table.Key = append(table.Key, k.Column)
	}
	// MariaDB keeps the hash of a long unique key in a hidden column, and MySQL an expression of an index, which newer versions do not log.
	for i := range table.Columns {
		c := &table.Columns[i]
		if b.opt.MariaDB && strings.HasPrefix(c.Name, "DB_ROW_HASH_") && c.Type == event.TypeLongLong || !b.opt.MariaDB && strings.HasPrefix(c.Name, "!hidden!") {
			c.Invisible, c.Hidden = true, true
		}
	}
	return nil
}

func nameOf(cols *binlog.Columns, i int) string {
	if cols.Names == nil {
		return ""
	}
	return fmt.Sprintf(" %q", cols.Names[i])
}

func missing(what string) error {
	return fmt.Errorf("%w: table map: too few %s", binlog.ErrMalformed, what)
}

// text converts a name to valid UTF-8, the binlog's encoding for names.
func text(b []byte) string {
	if utf8.Valid(b) {
		return string(b)
	}
	return strings.ToValidUTF8(string(b), "\uFFFD")
}

func isNumeric(t byte) bool {
	switch t {
	case event.TypeTiny, event.TypeShort, event.TypeInt24, event.TypeLong, event.TypeLongLong, event.TypeNewDecimal, event.TypeFloat, event.TypeDouble, event.TypeYear:
		return true
	}
	return false
}

// isCharacter reports whether the server counts columns of the type among those that have a charset
// in the TABLE_MAP. MySQL 9 counts VECTOR, MariaDB GEOMETRY and its COMPRESSED types.
func (b *Builder) isCharacter(t byte) bool {
	switch t {
	case event.TypeString, event.TypeVarchar, event.TypeBlob:
		return true
	case event.TypeVector:
		return !b.opt.MariaDB
	case event.TypeGeometry, event.TypeBlobCompressed, event.TypeVarcharCompressed:
		return b.opt.MariaDB
	}
	return false
}

func (b *Builder) collation(c *event.Column, def *binlog.Charsets, list []uint32, i int, what string) error {
	switch {
	case def != nil:
		c.Collation = def.Of(i)
	case list != nil:
		if i >= len(list) {
			return missing(what)
		}
		c.Collation = list[i]
	default:
		return nil
	}
	if c.Type == event.TypeVector || c.Type == event.TypeGeometry {
		return nil
	}
	if c.Collation == 63 {
		c.Charset = "binary"
		return nil
	}
	name, ok := b.opt.Charsets[c.Collation]
	if !ok {
		return unsupported(fmt.Sprintf("column %q has collation %d, which the source does not list", c.Name, c.Collation), nil)
	}
	c.Charset = name
	return nil
}

func members(c *event.Column, list [][]byte) error {
	c.Members = make([]string, len(list))
	charset := c.Charset
	for i, m := range list {
		if charset == "" || charset == "binary" {
			c.Members[i] = string(m)
			continue
		}
		u, err := event.AppendUTF8(nil, charset, m)
		if err != nil {
			return unsupported(fmt.Sprintf("the ENUM or SET values of column %q cannot be decoded", c.Name), err)
		}
		c.Members[i] = string(u)
	}
	return nil
}

// sequenceColumns are the columns of every MariaDB SEQUENCE (sql_sequence.cc).
var sequenceColumns = []string{"next_not_cached_value", "minimum_value", "maximum_value", "start_value", "increment", "cache_size", "cycle_option", "cycle_count"}

// sequence reports whether the table is a MariaDB SEQUENCE, whose single row is
// server bookkeeping. The binlog shows it as a table, so it is recognized by
// its columns. Only the TABLE_MAP is used, because ordinals must not depend on
// the current schema.
func (b *Builder) sequence(t *event.Table) bool {
	return b.opt.MariaDB && len(t.Columns) == len(sequenceColumns) && slices.EqualFunc(t.Columns, sequenceColumns, func(c event.Column, name string) bool {
		return c.Name == name && isNumeric(c.Type)
	})
}

// enrich adds details that the TABLE_MAP lacks to each column whose name and
// type match. joined comes from [Builder.joined]. proven means that the
// definition applies at this position, so it can supply the lost NOT NULL flags
// without guessing (I6).
func (b *Builder) enrich(t *event.Table, def *ddl.Table, joined, proven bool) {
	if def == nil {
		return
	}
	byName := make(map[string]*ddl.Column, len(def.Columns))
	for i := range def.Columns {
		byName[def.Columns[i].Name] = &def.Columns[i]
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		k := byName[c.Name]
		c.Hidden = c.Hidden && (k == nil || k.Hidden != "") // a user's own column may have such a name
		if k == nil || k.Hidden != "" || disagree(c, k, joined) != "" {
			continue
		}
		b.apply(c, k, joined && proven)
	}
}

func (b *Builder) apply(c *event.Column, k *ddl.Column, joined bool) {
	if joined && !k.AsLogged {
		c.Nullable = k.Nullable
	}
	if b.opt.MariaDB && k.Virtual {
		c.Virtual = event.VirtualLogged
		if b.wrote < 100500 {
			c.Virtual = event.VirtualNull
		}
	}
	// Some servers show ENUM and SET values in the column's character set, so let
	// Compile derive the type from Members.
	if len(c.Members) == 0 {
		// MariaDB writes "varchar(20) /*M!100301 COMPRESSED*/".
		c.SQLType, _, _ = strings.Cut(k.SQLType, " /*")
	}
	switch {
	case k.DataType == "uuid":
		c.Logical = event.LogicalUUID
	case k.DataType == "inet4":
		c.Logical = event.LogicalINET4
	case k.DataType == "inet6":
		c.Logical = event.LogicalINET6
	case k.DataType == "vector" && c.Type == event.TypeVarchar: // MariaDB
		c.Logical = event.LogicalVector
	case k.JSON:
		c.Logical = event.LogicalJSON
	case c.Type == event.TypeTiny && strings.HasPrefix(k.SQLType, "tinyint(1)"):
		c.Logical = event.LogicalBool
	}
}

// ParseMembers parses ENUM or SET values from a COLUMN_TYPE.
func ParseMembers(sqlType string) ([]string, bool) {
	_, b, _ := strings.Cut(sqlType, "(")
	var out []string
	for {
		// MySQL shows non-text binary values in hexadecimal.
		inHex := strings.HasPrefix(b, "x'")
		if inHex {
			b = b[1:]
		}
		if len(b) == 0 || b[0] != '\'' {
			return nil, false
		}
		var label []byte
		n, closed := 1, false
		for ; n < len(b) && !closed; n++ {
			switch x := b[n]; {
			case x == '\\' && n+1 < len(b): // the server escapes these only: NUL, the ends of lines, and itself
				n++
				if at := strings.IndexByte("0nr", b[n]); at >= 0 {
					label = append(label, "\x00\n\r"[at])
				} else {
					label = append(label, b[n])
				}
			case x != '\'':
				label = append(label, x)
			case n+1 < len(b) && b[n+1] == '\'':
				label = append(label, x)
				n++
			default:
				closed = true
			}
		}
		if n == len(b) || b[n] != ',' && b[n] != ')' {
			return nil, false
		}
		if inHex {
			var err error
			if label, err = hex.DecodeString(string(label)); err != nil {
				return nil, false
			}
		}
		out = append(out, string(label))
		if b[n] == ')' {
			return out, true
		}
		b = b[n+1:]
	}
}
