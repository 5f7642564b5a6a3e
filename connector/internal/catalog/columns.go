package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// GenerationExpression returns the SQL for that column of information_schema.COLUMNS, which old servers lack.
func GenerationExpression(sv *source.Server) string {
	since := 50706
	if sv.MariaDB {
		since = 100205
	}
	if sv.Dialect().Version >= since {
		return "GENERATION_EXPRESSION"
	}
	return "''"
}

func (k *tableBatch) readColumns(where string) error {
	partial, err := k.columnGranted()
	if err != nil {
		return err
	}
	r, err := k.session.Query(k.ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, CHARACTER_SET_NAME, CHARACTER_OCTET_LENGTH, NUMERIC_PRECISION, NUMERIC_SCALE,"+
		" DATETIME_PRECISION, IS_NULLABLE, EXTRA, "+GenerationExpression(k.sv)+", ORDINAL_POSITION, COLUMN_DEFAULT, COLUMN_DEFAULT IS NOT NULL"+
		" FROM information_schema.COLUMNS"+where+" ORDER BY TABLE_SCHEMA, TABLE_NAME, ORDINAL_POSITION")
	if err != nil {
		return err
	}
	var doubts []ambiguity
	shown := map[*ddl.Table][]ddl.ShownColumn{}
	for i := range r.Rows() {
		n := r.TableName(i)
		t := k.tables[n]
		if t == nil {
			continue
		}
		if partial[n] {
			t.PadTo(int(r.Number(i, 13)) - 1)
		}
		c := ddl.Column{
			Name: r.Owned(i, 2), DataType: strings.ToLower(r.Owned(i, 3)), SQLType: r.Owned(i, 4), Charset: r.Owned(i, 5),
			Fraction: r.Number(i, 9), Nullable: r.Text(i, 10) == "YES", Invisible: strings.Contains(r.Text(i, 11), "INVISIBLE"),
			Virtual: strings.Contains(r.Text(i, 11), "VIRTUAL"), AutoIncrement: strings.Contains(r.Text(i, 11), "auto_increment"),
		}
		switch c.DataType {
		case "char", "varchar", "binary", "varbinary":
			c.Octets = r.Number(i, 6)
		case "decimal", "bit":
			c.Precision, c.Scale = r.Number(i, 7), r.Number(i, 8)
		case "enum", "set":
			var in []int
			if c.Members, in = enumValues(&c); len(in) > 0 {
				doubts = append(doubts, ambiguity{n, len(t.Columns), in})
			}
		}
		if r.Number(i, 15) == 1 {
			c.Default = ddl.ShownDefault(&c, r.Owned(i, 14), r.Text(i, 11), k.sv.Dialect())
		}
		switch r.Text(i, 12) {
		case "ROW START":
			t.RowTimes = false // the versioning columns are explicit
		case "ROW END":
			c.RowEnd = true
		}
		t.Columns = append(t.Columns, c)
		shown[t] = append(shown[t], ddl.ShownColumn{Name: c.Name, Generation: r.Owned(i, 12), Default: r.Owned(i, 14), Extra: r.Text(i, 11)})
	}
	for n, t := range k.tables {
		if columns := ddl.ShownGenerated(shown[t], k.sv.Dialect()); len(columns) > 0 {
			k.opt.OnGenerated(k.sv.Dialect().Fold(n), columns)
		}
	}
	for n := range partial {
		if t := k.tables[n]; len(t.Columns) > 0 {
			t.MarkIncomplete()
		}
	}
	return k.resolveAmbiguities(doubts)
}

// markJSONColumns marks MariaDB's JSON columns, which are LONGTEXT with a json_valid check.
func (k *tableBatch) markJSONColumns(where string) error {
	r, err := k.session.Query(k.ctx, "SELECT CONSTRAINT_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, CHECK_CLAUSE FROM information_schema.CHECK_CONSTRAINTS"+where)
	if err != nil {
		if source.ErrorCode(err) == mysql.ER_UNKNOWN_TABLE || source.Refused(err) {
			return nil // before 10.2 there are no checks
		}
		return err
	}
	renamed := map[tablename.Name]bool{}
	for i := range r.Rows() {
		n := r.TableName(i)
		name, check := r.Text(i, 2), r.Text(i, 3)
		t := k.tables[n]
		if t == nil {
			continue
		}
		for j := range t.Columns {
			switch c := &t.Columns[j]; {
			case c.DataType != "longtext" || check != jsonCheck(c):
			case name == c.Name:
				c.JSON = true
			default: // RENAME COLUMN leaves the check its name; it may be another column's, too
				renamed[n] = true
			}
		}
	}
	return k.showCreate(slices.Collect(maps.Keys(renamed)), func(n tablename.Name, statement string) {
		t := k.tables[n]
		for line := range strings.SplitSeq(statement, "\n") {
			for j := range t.Columns {
				c := &t.Columns[j]
				if strings.HasPrefix(line, "  "+tablename.Quote(c.Name)+" longtext ") && strings.HasSuffix(strings.TrimSuffix(line, ","), " CHECK ("+jsonCheck(c)+")") {
					c.JSON = true
				}
			}
		}
	})
}

func showCreateTable(n tablename.Name) string { return "SHOW CREATE TABLE " + n.Quoted() }

// showCreate calls visit with each table's CREATE TABLE, or "" if it is dropped or access is denied.
func (k *tableBatch) showCreate(tables []tablename.Name, visit func(n tablename.Name, statement string)) error {
	var failure error
	err := k.session.QueryTables(k.ctx, tables, showCreateTable, func(n tablename.Name, r source.Result, err error) {
		switch {
		case tableread.Transient(err) && !source.Refused(err): // a retry may succeed
			failure = cmp.Or(failure, fmt.Errorf("reading the definition of %s: %w", n, err))
		case r.Rows() == 1:
			visit(n, r.Owned(0, 1))
		default:
			visit(n, "")
		}
	})
	return cmp.Or(err, failure)
}

// correctTimestampDefaults replaces the constant TIMESTAMP defaults, which MySQL 8 shows in
// the time zone of the session that declared them. That opens each table, so unless now is
// set, it leaves them to a later lookup.
func (k *tableBatch) correctTimestampDefaults(now bool) error {
	columns := map[tablename.Name][]*ddl.Column{}
	for n, t := range k.tables {
		for i := range t.Columns {
			switch c := &t.Columns[i]; {
			case c.DataType != "timestamp" || c.Default.Kind != ddl.DefaultText || strings.HasPrefix(c.Default.Text, "0000"):
			case now:
				columns[n] = append(columns[n], c)
			default:
				c.Default = ddl.Default{Kind: ddl.DefaultUnread}
				t.Defaults = ddl.DefaultsDeclared
			}
		}
	}
	return k.showCreate(slices.Collect(maps.Keys(columns)), func(n tablename.Name, statement string) {
		for _, c := range columns[n] {
			_, definition, _ := strings.Cut(statement, "\n  "+tablename.Quote(c.Name)+" timestamp")
			_, literal, found := strings.Cut(definition, " DEFAULT '")
			c.Default.Text, _, _ = strings.Cut(literal, "'")
			if !found {
				c.Default = ddl.Default{}
			}
		}
	})
}

// jsonCheck is the check that MariaDB gives to a JSON column.
func jsonCheck(c *ddl.Column) string { return "json_valid(" + tablename.Quote(c.Name) + ")" }

// columnGranted returns the tables with column rules on which the account may
// have only column-level grants.
func (k *tableBatch) columnGranted() (_ map[tablename.Name]bool, err error) {
	var privileges *source.Privileges
	partial := map[tablename.Name]bool{}
	for n := range k.tables {
		if !k.opt.Narrowed(n) {
			continue
		}
		if privileges == nil {
			if privileges, err = k.session.Privileges(k.ctx, k.sv); err != nil {
				return nil, err
			}
		}
		if !privileges.CanReadTable(k.sv, n) {
			partial[n] = true
		}
	}
	return partial, nil
}
