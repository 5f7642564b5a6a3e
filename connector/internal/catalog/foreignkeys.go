package catalog

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// LogsCascades reports whether the SQL layer applies the foreign key actions of the server's own
// clients, and logs their rows.
func LogsCascades(sv *source.Server) bool { return sv.Vars["innodb_native_foreign_keys"] == "OFF" }

// HasAction reports whether a key is known to change its table.
func HasAction(key *foreignkey.Key) bool { return key.OnDelete != "" || key.OnUpdate != "" }

// References returns the foreign keys of the captured databases that may have an action, by
// child. MariaDB and MySQL 5.7 hide the rules from accounts that only have SELECT; such keys
// are returned without actions. covers reports whether the result has all keys of a table.
// Each visible captured table that it does not cover has an entry.
func (k *Catalog) References(s *source.SQLSession) (byChild map[tablename.Name][]foreignkey.Key, covers func(tablename.Name) bool, err error) {
	privileges, err := s.ProvenPrivileges(k.ctx, k.sv)
	if err != nil {
		return nil, nil, err
	}
	databases, err := s.Databases(k.ctx)
	if err != nil {
		return nil, nil, err
	}
	byChild = map[tablename.Name][]foreignkey.Key{}
	covers = func(n tablename.Name) bool {
		return k.opt.Captured.MatchSchema(n.Schema) && privileges.CanReadTable(k.sv, n)
	}
	coversAll := true
	for _, database := range databases {
		if !k.opt.Captured.MatchSchema(database) {
			continue
		}
		if err := k.readReferences(s, database, false, byChild); err != nil {
			return nil, nil, err
		}
		coversAll = coversAll && privileges.CanReadDatabase(k.sv.Folded(database))
	}
	if coversAll {
		return byChild, covers, nil
	}
	tables, err := s.TableNames(k.ctx)
	if err != nil {
		return nil, nil, err
	}
	for database, table := range tables {
		n := k.sv.Dialect().Fold(tablename.Name{Schema: database, Table: table})
		if byChild[n] == nil && k.opt.Captured.Match(database, table) && !covers(n) {
			byChild[n] = nil
		}
	}
	return byChild, covers, nil
}

// readReferences adds the keys of a database. withHidden includes those whose columns the server
// hides; they have only their child.
func (k *Catalog) readReferences(s *source.SQLSession, database string, withHidden bool, byChild map[tablename.Name][]foreignkey.Key) error {
	r, err := s.Query(k.ctx, "SELECT TABLE_NAME, CONSTRAINT_NAME, REFERENCED_TABLE_SCHEMA, REFERENCED_TABLE_NAME, COLUMN_NAME, REFERENCED_COLUMN_NAME"+
		" FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_NAME IS NOT NULL AND TABLE_SCHEMA="+source.Literal(database)+" ORDER BY ORDINAL_POSITION")
	hasNone := r.Rows() == 0 && !withHidden
	if err != nil || hasNone {
		return err
	}
	type constraint struct{ table, name string }
	keys := map[constraint]*foreignkey.Key{}
	for i := range r.Rows() {
		c := constraint{r.Owned(i, 0), r.Text(i, 1)}
		key := keys[c]
		if key == nil {
			key = &foreignkey.Key{
				Child:  tablename.Name{Schema: database, Table: c.table}.Fold(k.sv.Caseless()),
				Parent: tablename.Name{Schema: r.Owned(i, 2), Table: r.Owned(i, 3)}.Fold(k.sv.Caseless()),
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
		onDelete := actions[rules.Text(i, 2)]
		onUpdate := actions[rules.Text(i, 3)]
		switch key := keys[c]; {
		case onDelete == "" && onUpdate == "":
			delete(keys, c)
		case key != nil:
			key.OnDelete = onDelete
			key.OnUpdate = onUpdate
		case withHidden:
			keys[c] = &foreignkey.Key{Child: tablename.Name{Schema: database, Table: rules.Owned(i, 0)}.Fold(k.sv.Caseless())}
		}
	}
	for _, key := range keys {
		child := key.Child
		byChild[child] = append(byChild[child], *key)
		sortKeys(byChild[child])
	}
	return nil
}

// actions has the rules that change rows.
var actions = map[string]string{"CASCADE": foreignkey.Cascade, "SET NULL": foreignkey.SetNull}

// ErrKeysHidden means that the account can read columns of a table, but may not see all its foreign keys.
var ErrKeysHidden = errors.New("the source hides foreign keys")

// ForeignKeys calls visit with the keys of each table that have an action, or with the
// server's error. With ErrKeysHidden, it gets the visible keys. It waits briefly for a running DDL statement on the table.
func (k *Catalog) ForeignKeys(s *source.SQLSession, children []tablename.Name, visit func(tablename.Name, []foreignkey.Key, error)) error {
	var denied []tablename.Name
	err := s.QueryTables(k.ctx, children, showCreateTable, func(n tablename.Name, r source.Result, err error) {
		if source.Denied(err) {
			denied = append(denied, n)
			return
		}
		var keys []foreignkey.Key
		if r.Rows() > 0 {
			keys = parseForeignKeys(n, r.Owned(0, 1), k.sv.Dialect())
			sortKeys(keys)
		}
		visit(n, keys, err)
	})
	if err != nil || len(denied) == 0 {
		return err
	}
	return k.listedKeys(s, denied, visit)
}

// listedKeys is ForeignKeys for tables with at most column grants, which do not allow SHOW CREATE TABLE.
// MySQL 8 lists the keys on the granted columns, earlier versions all, and MariaDB none.
func (k *Catalog) listedKeys(s *source.SQLSession, tables []tablename.Name, visit func(tablename.Name, []foreignkey.Key, error)) error {
	readable := map[string][]tablename.Name{}
	probe := func(n tablename.Name) string { return "SELECT 1 FROM " + n.Quoted() + " LIMIT 0" }
	err := s.QueryTables(k.ctx, tables, probe, func(n tablename.Name, _ source.Result, err error) {
		if err != nil {
			visit(n, nil, err)
		} else {
			readable[n.Schema] = append(readable[n.Schema], n)
		}
	})
	if err != nil {
		return err
	}
	for database, names := range readable {
		listed := map[tablename.Name][]foreignkey.Key{}
		if err := k.readReferences(s, database, true, listed); err != nil {
			return err
		}
		for _, n := range names {
			known := slices.DeleteFunc(listed[n], func(key foreignkey.Key) bool { return !HasAction(&key) })
			if k.sv.MariaDB || len(known) < len(listed[n]) {
				visit(n, known, ErrKeysHidden)
			} else {
				visit(n, known, nil)
			}
		}
	}
	return nil
}

// sortKeys gives a table's keys the same order, however they were read.
func sortKeys(keys []foreignkey.Key) {
	slices.SortFunc(keys, func(a, b foreignkey.Key) int {
		return cmp.Or(slices.Compare(a.Columns, b.Columns), cmp.Compare(a.Parent.String(), b.Parent.String()))
	})
}

// ColumnPositions returns the positions, from 1, of the visible columns by lowercase name.
func (k *Catalog) ColumnPositions(s *source.SQLSession, n tablename.Name) (map[string]int, error) {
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
func parseForeignKeys(child tablename.Name, statement string, srv ddl.Server) (keys []foreignkey.Key) {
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
		key := foreignkey.Key{Child: child, Parent: srv.Fold(tablename.Name{Schema: parent[len(parent)-2], Table: parent[len(parent)-1]}),
			Columns: names(strings.ToLower(m[1])), ParentColumns: names(strings.ToLower(m[3])), OnDelete: action("DELETE"), OnUpdate: action("UPDATE")}
		if HasAction(&key) && len(key.Columns) == len(key.ParentColumns) {
			keys = append(keys, key)
		}
	}
	return keys
}
