package binlog

import (
	"cmp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Write describes what statement-format DML does to an uncaptured table.
type Write struct {
	Table            tablename.Name
	Deletes, Updates bool
	Plain            bool // the binlog shows that it is a base table without triggers
}

// Reach says how statement-format DML may have changed captured rows. It is zero if the
// statement has not.
type Reach struct {
	Reason string
	Grant  string // a statement that would let the account rule it out; may be empty
}

// reach decides whether statement-format DML may have changed a captured table.
//
// MySQL lists the databases that a statement opens, also through views, triggers and
// functions. That reveals indirect writes, except in the databases of the written tables.
// It omits the list if any of the tables is a foreign key's parent. MariaDB has no such list.
func (sr *statementReader) reach(r *Raw, q *Query) (Reach, error) {
	text := sr.utf8(q, q.Statement)
	tables, ok := written(text, q.SQLMode)
	if !ok {
		return Reach{Reason: "its text does not show which tables it writes"}, nil
	}
	targets := sr.qualify(q, tables)
	for _, t := range targets {
		if t.Schema == "" || sr.opt.Match(t.Schema, t.Table) || sr.opt.Match(strings.ToLower(t.Schema), strings.ToLower(t.Table)) {
			// CREATE TABLE ... SELECT writes the base table even if it is shadowed.
			if temporary, err := sr.isTemporary(r, q, t); !temporary || sr.creates(q) || mayCallStoredFunction(text, q.SQLMode) {
				return Reach{Reason: writes(t)}, err
			}
		}
	}
	if !q.Unlisted && sr.unexplainedDatabase(q, targets) == "" {
		return Reach{}, nil
	}
	// The statement may have opened captured tables. That is harmless if it has no way to write them.
	sources := slices.DeleteFunc(sr.qualify(q, referenced(text, q.SQLMode)), func(t tablename.Name) bool { return slices.Contains(targets, t) })
	if database := sr.unexplainedDatabase(q, slices.Concat(targets, sources)); database != "" {
		return Reach{Reason: writes(targets[0]) + ", and a trigger, view or function opens the database " + database}, nil
	}
	if mayCallStoredFunction(text, q.SQLMode) {
		return Reach{Reason: writes(targets[0]) + ", and may call a stored function"}, nil
	}
	deletes, updates := changesRows(text, q.SQLMode)
	for _, t := range targets {
		reach, err := sr.reachOfWrite(Write{Table: t, Deletes: deletes, Updates: updates}, len(sources) > 0)
		if err != nil || reach.Reason != "" {
			reach.Reason = writes(t) + ", and " + reach.Reason
			return reach, err
		}
	}
	return Reach{}, nil
}

func writes(table tablename.Name) string { return "it writes " + table.String() }

// reachOfWrite follows the triggers and foreign keys of one written table. The catalog hides
// triggers from accounts without the TRIGGER privilege, so the binlog is consulted first.
func (sr *statementReader) reachOfWrite(w Write, hasSources bool) (Reach, error) {
	if err := sr.recoverObjects(); err != nil {
		return Reach{}, err
	}
	if sr.objects.hasTrigger(w.Table) {
		return Reach{Reason: "that table has a trigger"}, nil
	}
	// The tables that a statement reads explain its list of databases. It needs no further
	// proof, so that tools such as pt-table-checksum work without grants on their own tables.
	if hasSources {
		if indirect, err := sr.tables.writesIndirectly(w.Table); !indirect || err != nil {
			return Reach{}, err
		}
	}
	w.Plain = sr.objects.created[w.Table]
	return sr.tables.reach(w)
}

// qualify applies the default database and the server's case folding.
func (sr *statementReader) qualify(q *Query, tables []tablename.Name) []tablename.Name {
	qualified := make([]tablename.Name, len(tables))
	for i, t := range tables {
		n := sr.opt.Server.Fold(tablename.Name{Schema: cmp.Or(t.Schema, string(q.Schema)), Table: t.Table})
		qualified[i] = n
	}
	return qualified
}

// unexplainedDatabase returns a captured database that the event lists although it
// contains none of the tables, or "".
func (sr *statementReader) unexplainedDatabase(q *Query, tables []tablename.Name) string {
	for db := range strings.SplitSeq(string(q.Databases), "\x00") {
		if db != "" && sr.opt.matchSchema(db) && !slices.ContainsFunc(tables, func(t tablename.Name) bool { return strings.EqualFold(t.Schema, db) }) {
			return db
		}
	}
	return ""
}
