package tableread

import (
	"context"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Definition describes how to read a table. It is immutable.
type Definition struct {
	Table  *event.Table
	Loaded time.Time

	// Key describes the key columns such that another row order has another
	// description. It is saved with the progress. It is nil for a keyless table.
	Key []string

	columns *snapshot.Reader
	dropped bool // see Query.Former
}

// Literal returns text as an SQL literal that is independent of sql_mode.
func Literal(text string) string {
	if text == "" {
		return "''"
	}
	return "_utf8mb4 X'" + hex.EncodeToString([]byte(text)) + "'"
}

// openTable returns a statement that takes a table's metadata lock and checks
// access to the columns, without reading rows.
func openTable(name ddl.Name, columns string) string {
	return "SELECT " + columns + " FROM " + snapshot.Quote(name.Schema) + "." + snapshot.Quote(name.Table) + " LIMIT 0"
}

// define loads a definition. It returns nil if the table does not exist.
func (l *link) define(ctx context.Context, name ddl.Name) (*Definition, error) {
	if err := l.apply(ctx, l.rowSettings(LockWait, 0)); err != nil {
		return nil, err
	}
	// Opening the table waits for DDL that is logged but not yet visible. It also
	// detects columns that information_schema hides from this account.
	_, denied := l.Query(ctx, openTable(name, "*"))
	switch mysqldial.ServerCode(denied) {
	case mysql.ER_NO_SUCH_TABLE, mysql.ER_BAD_DB_ERROR:
		return nil, nil
	case mysql.ER_COLUMNACCESS_DENIED_ERROR, mysql.ER_TABLEACCESS_DENIED_ERROR:
	default:
		if denied != nil {
			return nil, denied
		}
	}
	if err := l.forMetadata(ctx); err != nil {
		return nil, err
	}
	columns, complete, err := l.Define(ctx, name, nil)
	if err == nil && denied != nil && (complete || columns == nil) {
		err = l.fatal(errcode.SnapshotTableUnreadable, "table "+name.String()+" cannot be read for a snapshot",
			"run on the source: "+l.GrantOn(ctx, name)+"; or request a snapshot without the table after running: "+CancelCommand, denied)
	}
	if err != nil || columns == nil {
		return nil, err
	}
	def := &Definition{Table: columns.Table(), Loaded: time.Now(), columns: columns}
	if _, keyed := columns.Key(); keyed {
		def.Key, err = l.describeKey(ctx, columns)
	}
	return def, err
}

// describeKey returns Definition.Key.
func (l *link) describeKey(ctx context.Context, columns *snapshot.Reader) (key []string, err error) {
	t := columns.Table().WithUniqueKey()
	var collations map[string]string
	if slices.ContainsFunc(t.Key, func(k int) bool { return t.Columns[k].Charset != "" }) {
		if collations, err = l.chooseCollations(ctx, columns); err != nil {
			return nil, err
		}
	}
	for _, k := range t.Key {
		c := &t.Columns[k]
		key = append(key, strings.TrimSpace(c.Name+" "+c.SQLType+" "+collations[c.Name]))
	}
	return key, nil
}

// chooseCollations returns the order of each text column. It switches columns to
// byte order where the server's sorting might disagree with its comparisons.
func (l *link) chooseCollations(ctx context.Context, columns *snapshot.Reader) (map[string]string, error) {
	t := columns.Table()
	where := " WHERE TABLE_SCHEMA=" + Literal(t.Schema) + " AND TABLE_NAME=" + Literal(t.Name)
	rows, err := l.Query(ctx, "SELECT COLUMN_NAME, COLLATION_NAME FROM information_schema.COLUMNS"+where)
	if err != nil {
		return nil, err
	}
	collations := map[string]string{}
	for _, row := range rows {
		collations[row[0]] = row[1]
	}
	parts, err := l.Query(ctx, "SELECT COLUMN_NAME, SUB_PART, COLLATION, (SELECT ENGINE FROM information_schema.TABLES"+where+
		") FROM information_schema.STATISTICS"+where+" AND INDEX_NAME="+Literal(columns.Index()))
	if err != nil {
		return nil, err
	}
	// An index with prefixes or mixed directions cannot provide the order.
	needsSort := slices.ContainsFunc(parts, func(part []string) bool { return part[1] != "" || part[2] != parts[0][2] })
	var sorted []string
	for _, part := range parts {
		name, engine := part[0], part[3]
		// Engines other than InnoDB may sort anyway. gb18030_chinese_ci disagrees
		// even with InnoDB's index order.
		if needsSort || sortsInconsistently(collations[name]) && (engine != "InnoDB" || strings.HasPrefix(collations[name], "gb18030_chinese")) {
			sorted = append(sorted, name)
		}
	}
	for _, name := range columns.ByBytes(sorted) {
		collations[name] += " by bytes"
	}
	return collations, nil
}

// sortsInconsistently reports whether servers sort and compare some text
// differently under a collation.
func sortsInconsistently(collation string) bool {
	charset, _, _ := strings.Cut(collation, "_")
	return strings.Contains(collation, "nopad") || slices.Contains([]string{"big5", "cp1250", "gb18030", "latin2", "latin7", "tis620"}, charset)
}
