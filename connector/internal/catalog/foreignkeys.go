package catalog

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
)

// LogsCascades reports whether the SQL layer applies the foreign key actions of the server's own
// clients, and logs their rows.
func LogsCascades(sv *source.Server) bool { return sv.Vars["innodb_native_foreign_keys"] == "OFF" }

// HasAction reports whether a key is known to change its table.
func HasAction(key *foreignkey.Key) bool { return key.OnDelete != "" || key.OnUpdate != "" }

// References returns the foreign keys of the captured databases that may have an action, by
// child. MariaDB and MySQL 5.7 hide the rules from accounts that only have SELECT; such keys
// are returned without actions. covers reports whether the result has all keys of a table.
func (k *Catalog) References(s *source.Session) (byChild map[ddl.Name][]foreignkey.Key, covers func(ddl.Name) bool, err error) {
	privileges, err := s.ProvenPrivileges(k.ctx, k.sv)
	if err != nil {
		return nil, nil, err
	}
	databases, err := s.Databases(k.ctx)
	if err != nil {
		return nil, nil, err
	}
	byChild = map[ddl.Name][]foreignkey.Key{}
	for _, database := range databases {
		if !k.opt.Captured.MatchSchema(database) {
			continue
		}
		if err := k.readReferences(s, database, byChild); err != nil {
			return nil, nil, err
		}
	}
	for _, keys := range byChild {
		sortKeys(keys)
	}
	return byChild, func(n ddl.Name) bool { return k.opt.Captured.MatchSchema(n.Schema) && privileges.CanReadTable(k.sv, n) }, nil
}

func (k *Catalog) readReferences(s *source.Session, database string, byChild map[ddl.Name][]foreignkey.Key) error {
	r, err := s.Query(k.ctx, "SELECT TABLE_NAME, CONSTRAINT_NAME, REFERENCED_TABLE_SCHEMA, REFERENCED_TABLE_NAME, COLUMN_NAME, REFERENCED_COLUMN_NAME"+
		" FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_NAME IS NOT NULL AND TABLE_SCHEMA="+source.Literal(database)+" ORDER BY ORDINAL_POSITION")
	if err != nil || r.Rows() == 0 {
		return err
	}
	type constraint struct{ table, name string }
	keys := map[constraint]*foreignkey.Key{}
	for i := range r.Rows() {
		c := constraint{r.Owned(i, 0), r.Text(i, 1)}
		key := keys[c]
		if key == nil {
			key = &foreignkey.Key{
				Child:  foreignkey.NewTable(database, c.table, k.sv.Caseless()),
				Parent: foreignkey.NewTable(r.Owned(i, 2), r.Owned(i, 3), k.sv.Caseless()),
			}
			keys[c] = key
		}
		key.Columns = append(key.Columns, strings.ToLower(r.Owned(i, 4)))
		key.ParentColumns = append(key.ParentColumns, strings.ToLower(r.Owned(i, 5)))
	}
	rules, err := s.Query(k.ctx, "SELECT TABLE_NAME, CONSTRAINT_NAME, DELETE_RULE, UPDATE_RULE"+
		" FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE CONSTRAINT_SCHEMA="+source.Literal(database))
	if err != nil {
		return err
	}
	for i := range rules.Rows() {
		c := constraint{rules.Text(i, 0), rules.Text(i, 1)}
		if key := keys[c]; key != nil {
			key.OnDelete = actions[rules.Text(i, 2)]
			key.OnUpdate = actions[rules.Text(i, 3)]
			if !HasAction(key) {
				delete(keys, c)
			}
		}
	}
	for _, key := range keys {
		child := ddl.Name(key.Child)
		byChild[child] = append(byChild[child], *key)
	}
	return nil
}

// actions has the rules that change rows.
var actions = map[string]string{"CASCADE": foreignkey.Cascade, "SET NULL": foreignkey.SetNull}

// ForeignKeys calls visit with the keys of each table that have an action, or with the
// server's error. It waits briefly for a running DDL statement on the table.
func (k *Catalog) ForeignKeys(s *source.Session, children []ddl.Name, visit func(ddl.Name, []foreignkey.Key, error)) error {
	return s.QueryTables(k.ctx, children, showCreateTable, func(n ddl.Name, r source.Result, err error) {
		var keys []foreignkey.Key
		if r.Rows() > 0 {
			keys = parseForeignKeys(n, r.Owned(0, 1), k.sv.Dialect())
			sortKeys(keys)
		}
		visit(n, keys, err)
	})
}

// sortKeys gives a table's keys the same order, however they were read.
func sortKeys(keys []foreignkey.Key) {
	slices.SortFunc(keys, func(a, b foreignkey.Key) int {
		return cmp.Or(slices.Compare(a.Columns, b.Columns), cmp.Compare(a.Parent.String(), b.Parent.String()))
	})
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
		if HasAction(&key) && len(key.Columns) == len(key.ParentColumns) {
			keys = append(keys, key)
		}
	}
	return keys
}
