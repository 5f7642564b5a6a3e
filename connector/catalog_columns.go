package connector

import (
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
)

func (k *catalog) readColumns(s *session, where string, tables map[ddl.Name]*ddl.Table) error {
	partial, err := k.columnGranted(s, tables)
	if err != nil {
		return err
	}
	expression := "''"
	if k.sv.mariaDB && k.sv.ddl().Version >= 100300 {
		expression = "GENERATION_EXPRESSION"
	}
	r, err := s.query(k.ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, CHARACTER_SET_NAME, CHARACTER_OCTET_LENGTH, NUMERIC_PRECISION, NUMERIC_SCALE,"+
		" DATETIME_PRECISION, IS_NULLABLE, EXTRA, "+expression+", ORDINAL_POSITION FROM information_schema.COLUMNS"+where+" ORDER BY TABLE_SCHEMA, TABLE_NAME, ORDINAL_POSITION")
	if err != nil {
		return err
	}
	var doubts []doubt
	for i := range r.rows() {
		n := ddl.Name{Schema: r.text(i, 0), Table: r.text(i, 1)}
		t := tables[n]
		if t == nil {
			continue
		}
		if partial[n] {
			t.PadTo(int(r.number(i, 13)) - 1)
		}
		c := ddl.Column{
			Name: r.owned(i, 2), DataType: strings.ToLower(r.owned(i, 3)), SQLType: r.owned(i, 4), Charset: r.owned(i, 5),
			Fraction: r.number(i, 9), Nullable: r.text(i, 10) == "YES", Invisible: strings.Contains(r.text(i, 11), "INVISIBLE"),
			Virtual: strings.Contains(r.text(i, 11), "VIRTUAL"),
		}
		switch c.DataType {
		case "char", "varchar", "binary", "varbinary":
			c.Octets = r.number(i, 6)
		case "decimal", "bit":
			c.Precision, c.Scale = r.number(i, 7), r.number(i, 8)
		case "enum", "set":
			var in []int
			if c.Members, in = labels(&c); len(in) > 0 {
				doubts = append(doubts, doubt{n, len(t.Columns), in})
			}
		}
		switch r.text(i, 12) {
		case "ROW START":
			t.RowTimes = false // the versioning columns are explicit
		case "ROW END":
			c.RowEnd = true
		}
		t.Columns = append(t.Columns, c)
	}
	for n := range partial {
		if t := tables[n]; len(t.Columns) > 0 {
			t.MarkIncomplete()
		}
	}
	return k.resolveDoubts(s, doubts, tables)
}

// json marks MariaDB's JSON columns, which are LONGTEXT with a json_valid check.
func (k *catalog) json(s *session, where string, tables map[ddl.Name]*ddl.Table) error {
	r, err := s.query(k.ctx, "SELECT CONSTRAINT_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, CHECK_CLAUSE FROM information_schema.CHECK_CONSTRAINTS"+where)
	if err != nil {
		if serverCode(err) != 0 {
			return nil // before 10.2 there are no checks
		}
		return err
	}
	renamed := map[ddl.Name]bool{}
	for i := range r.rows() {
		n, name, check := ddl.Name{Schema: r.text(i, 0), Table: r.text(i, 1)}, r.text(i, 2), r.text(i, 3)
		t := tables[n]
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
	for n := range renamed {
		t := tables[n]
		r, err := s.queryLocking(k.ctx, "SHOW CREATE TABLE "+snapshot.Quote(n.Schema)+"."+snapshot.Quote(n.Table))
		switch {
		case err != nil && (serverCode(err) == 0 || tableread.Transient(err) && !refused(err)): // a retry may succeed
			return err
		case err != nil:
			continue // dropped, or access denied
		case r.rows() != 1:
			continue
		}
		for line := range strings.SplitSeq(r.text(0, 1), "\n") {
			for j := range t.Columns {
				c := &t.Columns[j]
				if strings.HasPrefix(line, "  "+snapshot.Quote(c.Name)+" longtext ") && strings.HasSuffix(strings.TrimSuffix(line, ","), " CHECK ("+jsonCheck(c)+")") {
					c.JSON = true
				}
			}
		}
	}
	return nil
}

// jsonCheck is the check that MariaDB gives to a JSON column.
func jsonCheck(c *ddl.Column) string { return "json_valid(" + snapshot.Quote(c.Name) + ")" }
