package tableread

import (
	"context"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Definition describes how to read a table. It is immutable.
type Definition struct {
	Table  *event.Table
	Loaded time.Time

	// Key describes the key columns such that another row order has another
	// description. It is saved with the progress. It is nil for a keyless table.
	Key []string

	columns *snapshot.Reader
	dropped bool   // see Query.Former
	group   *group // if set, this only stands for the definition that the group will load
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
func openTable(name tablename.Name, columns string) string {
	return "SELECT " + columns + " FROM " + name.Quoted() + " LIMIT 0"
}

// define loads a definition. It returns nil if the table does not exist.
func (l *link) define(ctx context.Context, name tablename.Name) (*Definition, error) {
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
	defs, err := l.describeKeys(ctx, map[tablename.Name]*snapshot.Reader{name: columns})
	return defs[name], err
}

// describeKeys completes the definitions of tables.
func (l *link) describeKeys(ctx context.Context, tables map[tablename.Name]*snapshot.Reader) (Definitions, error) {
	var textKeyed []tablename.Name
	for name, columns := range tables {
		t := columns.Table().WithUniqueKey()
		_, keyed := columns.Key()
		if keyed && slices.ContainsFunc(t.Key, func(k int) bool { return t.Columns[k].Charset != "" }) {
			textKeyed = append(textKeyed, name)
		}
	}
	orders, err := l.readOrders(ctx, textKeyed)
	if err != nil {
		return nil, err
	}
	defs := Definitions{}
	for name, columns := range tables {
		def := &Definition{Table: columns.Table(), Loaded: time.Now(), columns: columns}
		if _, keyed := columns.Key(); keyed {
			def.Key = describeKey(columns, orders[l.server.Fold(name)])
		}
		defs[name] = def
	}
	return defs, nil
}

// describeKey returns Definition.Key. order is nil for a key without text.
func describeKey(columns *snapshot.Reader, order *textOrder) (key []string) {
	var collations map[string]string
	if order != nil {
		collations = order.chooseCollations(columns)
	}
	t := columns.Table().WithUniqueKey()
	for _, k := range t.Key {
		c := &t.Columns[k]
		key = append(key, strings.TrimSpace(c.Name+" "+c.SQLType+" "+collations[c.Name]))
	}
	return key
}

// textOrder has what decides how the server orders the text of a table.
type textOrder struct {
	engine     string
	collations map[string]string // by column
	indexParts [][]string        // column, prefix length, direction and index
}

// readOrders returns its results by folded name.
func (l *link) readOrders(ctx context.Context, names []tablename.Name) (map[tablename.Name]*textOrder, error) {
	orders := map[tablename.Name]*textOrder{}
	for _, name := range names {
		orders[l.server.Fold(name)] = &textOrder{collations: map[string]string{}}
	}
	queries := []struct {
		view, columns string
		add           func(*textOrder, []string)
	}{
		{"TABLES", "ENGINE", func(o *textOrder, row []string) { o.engine = row[0] }},
		{"COLUMNS", "COLUMN_NAME, COLLATION_NAME", func(o *textOrder, row []string) { o.collations[row[0]] = row[1] }},
		{"STATISTICS", "COLUMN_NAME, SUB_PART, COLLATION, INDEX_NAME", func(o *textOrder, row []string) { o.indexParts = append(o.indexParts, row) }},
	}
	for _, part := range byDatabase(names) {
		for _, q := range queries {
			rows, err := l.Query(ctx, "SELECT TABLE_NAME, "+q.columns+" FROM information_schema."+q.view+whereTables(part))
			if err != nil {
				return nil, err
			}
			for _, row := range rows {
				if o := orders[l.server.Fold(tablename.Name{Schema: part[0].Schema, Table: row[0]})]; o != nil {
					q.add(o, row[1:])
				}
			}
		}
	}
	return orders, nil
}

// chooseCollations returns the order of each text column. It switches columns to
// byte order where the server's sorting might disagree with its comparisons.
func (o *textOrder) chooseCollations(columns *snapshot.Reader) map[string]string {
	collations := o.collations
	parts := slices.DeleteFunc(o.indexParts, func(part []string) bool { return !strings.EqualFold(part[3], columns.Index()) })
	// An index with prefixes or mixed directions cannot provide the order.
	needsSort := slices.ContainsFunc(parts, func(part []string) bool { return part[1] != "" || part[2] != parts[0][2] })
	var sorted []string
	for _, part := range parts {
		name := part[0]
		// Engines other than InnoDB may sort anyway. gb18030_chinese_ci disagrees
		// even with InnoDB's index order.
		maySort := o.engine != "InnoDB" || strings.HasPrefix(collations[name], "gb18030_chinese")
		mayDisagree := maySort && sortsInconsistently(collations[name])
		if needsSort || mayDisagree {
			sorted = append(sorted, name)
		}
	}
	for _, name := range columns.ByBytes(sorted) {
		collations[name] += " by bytes"
	}
	return collations
}

// sortsInconsistently reports whether servers sort and compare some text
// differently under a collation.
func sortsInconsistently(collation string) bool {
	charset, _, _ := strings.Cut(collation, "_")
	return strings.Contains(collation, "nopad") || slices.Contains([]string{"big5", "cp1250", "gb18030", "latin2", "latin7", "tis620"}, charset)
}
