package catalog

import (
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
)

// LogsCascades reports whether the SQL layer applies the foreign key actions of the server's own
// clients, and logs their rows.
func LogsCascades(sv *source.Server) bool { return sv.Vars["innodb_native_foreign_keys"] == "OFF" }

// Children lists the tables of the captured databases that may have a foreign key with an action.
func (k *Catalog) Children(s *source.Session) (names []ddl.Name, err error) {
	// Older servers and MariaDB hide REFERENTIAL_CONSTRAINTS from accounts that only have SELECT.
	query := "SELECT DISTINCT TABLE_NAME FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_NAME IS NOT NULL AND TABLE_SCHEMA="
	if !k.sv.MariaDB && k.sv.Dialect().Version >= 80000 {
		query = "SELECT DISTINCT TABLE_NAME FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE " +
			"(DELETE_RULE IN ('CASCADE','SET NULL') OR UPDATE_RULE IN ('CASCADE','SET NULL')) AND CONSTRAINT_SCHEMA="
	}
	databases, err := s.Query(k.ctx, "SHOW DATABASES")
	for i := 0; err == nil && i < databases.Rows(); i++ {
		if database := databases.Owned(i, 0); k.opt.Captured.MatchSchema(database) {
			err = s.Each(k.ctx, query+source.Literal(database), func(table string) bool {
				names = append(names, k.sv.Dialect().Fold(ddl.Name{Schema: database, Table: strings.Clone(table)}))
				return true
			})
		}
	}
	return names, err
}

// ForeignKeys returns those of one table, or that the account may not read it. It waits for
// a running DDL statement on the table.
func (k *Catalog) ForeignKeys(s *source.Session, child ddl.Name) (keys []foreignkey.Key, denied bool, err error) {
	statement, err := k.showCreate(s, child)
	if statement == "" && err == nil {
		_, refusal := s.QueryLocking(k.ctx, "SHOW CREATE TABLE "+source.QuoteTable(child))
		denied = source.Denied(refusal)
	}
	return parseForeignKeys(child, statement, k.sv.Dialect()), denied, err
}

// ColumnPositions returns the positions, from 1, of the visible columns by lowercase name.
func (k *Catalog) ColumnPositions(s *source.Session, n ddl.Name) (map[string]int, error) {
	r, err := s.Query(k.ctx, "SELECT COLUMN_NAME, ORDINAL_POSITION FROM information_schema.COLUMNS WHERE TABLE_SCHEMA="+source.Literal(n.Schema)+" AND TABLE_NAME="+source.Literal(n.Table))
	positions := map[string]int{}
	for i := 0; err == nil && i < r.Rows(); i++ {
		positions[strings.ToLower(r.Owned(i, 0))] = int(r.Number(i, 1))
	}
	return positions, err
}

const quotedName = "`(?:[^`]|``)*`"

var (
	namePattern       = regexp.MustCompile(quotedName)
	foreignKeyPattern = regexp.MustCompile(strings.NewReplacer("NAME", quotedName).Replace(
		`(?m)^  CONSTRAINT NAME FOREIGN KEY \(((?:NAME|, ?)+)\) REFERENCES ((?:NAME\.)?NAME) \(((?:NAME|, ?)+)\)([A-Z ]*)`))
)

// parseForeignKeys reads the output of SHOW CREATE TABLE.
func parseForeignKeys(child ddl.Name, statement string, srv ddl.Server) (keys []foreignkey.Key) {
	names := func(list string) []string {
		all := namePattern.FindAllString(list, -1)
		for i, name := range all {
			all[i] = strings.ReplaceAll(name[1:len(name)-1], "``", "`")
		}
		return all
	}
	for _, m := range foreignKeyPattern.FindAllStringSubmatch(statement, -1) {
		action := func(event string) string {
			for _, action := range []string{foreignkey.Cascade, foreignkey.SetNull} {
				if strings.Contains(m[4], " ON "+event+" "+action) {
					return action
				}
			}
			return ""
		}
		parent := append([]string{child.Schema}, names(m[2])...)
		key := foreignkey.Key{Child: foreignkey.Table(child), Parent: foreignkey.Table(srv.Fold(ddl.Name{Schema: parent[len(parent)-2], Table: parent[len(parent)-1]})),
			Columns: names(strings.ToLower(m[1])), ParentColumns: names(strings.ToLower(m[3])), OnDelete: action("DELETE"), OnUpdate: action("UPDATE")}
		if key.OnDelete+key.OnUpdate != "" && len(key.Columns) == len(key.ParentColumns) {
			keys = append(keys, key)
		}
	}
	return keys
}
