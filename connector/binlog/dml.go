package binlog

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// dml handles statement-format DML. It returns stmtSpared if the statement is
// skipped, and stmtDML if it is published as a TRUNCATE.
func (sr *statementReader) dml(r *Raw, q *Query, start uint64, inXA bool) (statement, error) {
	if (sr.opt.Scan || sr.at.state != inside) && emptied(q.Statement) {
		return stmtDML, nil
	}
	if sr.opt.Scan {
		return stmtSpared, nil
	}
	captured, err := sr.mayWriteCaptured(r, q)
	if err != nil {
		return stmtDML, err
	}
	if !captured {
		if sr.opt.Spared != nil {
			sr.opt.Spared(verb(q.Statement), string(q.Schema))
		}
		return stmtSpared, nil
	}
	if reset, err := sr.resetsMemoryTable(q, inXA); reset || err != nil {
		return stmtDML, err
	}
	if sr.opt.Passed == nil {
		return stmtDML, sr.at.stop(errcode.BinlogStatementFormat, start,
			"statement-format DML ("+verb(q.Statement)+") may have changed captured rows, which the binlog does not contain",
			"set binlog_format=ROW for every session and tool, or set statement_format: skip to skip and count such statements")
	}
	p := Passed{Verb: verb(q.Statement), Schema: string(q.Schema), File: sr.at.file, Start: start}
	if sr.at.txn != nil {
		p.GTID = sr.at.txn.GTID
	}
	sr.opt.Passed(&p)
	return stmtSpared, nil
}

// resetsMemoryTable recognizes the DELETE that MySQL 5.7 logs inside whichever
// transaction first opens a MEMORY table after a restart. An XA transaction
// cannot carry it, because only its rows are kept until the commit.
func (sr *statementReader) resetsMemoryTable(q *Query, inXA bool) (bool, error) {
	if sr.opt.Server.MariaDB || sr.opt.Server.Version >= 80000 || inXA || q.ErrorCode != 0 ||
		!bytes.HasPrefix(q.Statement, []byte("DELETE FROM ")) || !emptied(q.Statement) {
		return false, nil
	}
	table := sr.describe(q, sr.utf8(q, q.Statement)).First()
	transactional, err := sr.opt.transactional(table.Schema, table.Name)
	return !transactional, err
}

// mayWriteCaptured reports whether statement-format DML may change a captured
// table. It detects indirect writes only on MySQL, which lists the databases
// that a statement opens, and only outside the databases of the written tables.
func (sr *statementReader) mayWriteCaptured(r *Raw, q *Query) (bool, error) {
	text := sr.utf8(q, q.Statement)
	tables, ok := written(text, q.SQLMode)
	if !ok {
		return true, nil
	}
	targets := sr.qualify(q, tables)
	for _, t := range targets {
		if t.Schema == "" || sr.opt.Match(t.Schema, t.Name) || sr.opt.Match(strings.ToLower(t.Schema), strings.ToLower(t.Name)) {
			// CREATE TABLE ... SELECT writes the base table even if it is shadowed.
			if temporary, err := sr.isTemporary(r, q, t); !temporary || sr.creates(q) || mayCallStoredFunction(text, q.SQLMode) {
				return true, err
			}
		}
	}
	if !q.Unlisted && sr.explainsDatabases(q, targets) {
		return false, nil
	}
	// The statement may have opened captured tables. That is harmless if it
	// names them as sources and has no way to write them.
	sources := slices.DeleteFunc(sr.qualify(q, referenced(text, q.SQLMode)), func(t event.Name) bool { return slices.Contains(targets, t) })
	if len(sources) == 0 || !sr.explainsDatabases(q, slices.Concat(targets, sources)) || mayCallStoredFunction(text, q.SQLMode) {
		return true, nil
	}
	for _, t := range targets {
		if indirect, err := sr.writesIndirectly(t); indirect || err != nil {
			return true, err
		}
	}
	return false, nil
}

// qualify applies the default database and the server's case folding.
func (sr *statementReader) qualify(q *Query, tables []tableName) []event.Name {
	qualified := make([]event.Name, len(tables))
	for i, t := range tables {
		n := sr.opt.Server.Fold(ddl.Name{Schema: cmp.Or(t.schema, string(q.Schema)), Table: t.name})
		qualified[i] = event.Name{Schema: n.Schema, Name: n.Table}
	}
	return qualified
}

// explainsDatabases reports whether every captured database that the event
// lists contains one of the tables.
func (sr *statementReader) explainsDatabases(q *Query, tables []event.Name) bool {
	if len(q.Databases) == 0 {
		return true
	}
	for db := range strings.SplitSeq(strings.TrimSuffix(string(q.Databases), "\x00"), "\x00") {
		if sr.opt.matchSchema(db) && !slices.ContainsFunc(tables, func(t event.Name) bool { return strings.EqualFold(t.Schema, db) }) {
			return false
		}
	}
	return true
}

// writesIndirectly reports whether a write to a table is known to reach other
// tables. The catalog hides triggers from accounts without the TRIGGER
// privilege, so the binlog is consulted too.
func (sr *statementReader) writesIndirectly(table event.Name) (bool, error) {
	if err := sr.recoverObjects(); err != nil || sr.objects.hasTrigger(table) {
		return true, err
	}
	return sr.tables.writesIndirectly(table)
}

// creates reports whether DML is a CREATE TABLE ... SELECT. The schema history
// needs that statement even if it is not published.
func (sr *statementReader) creates(q *Query) bool {
	l := lexer{b: sr.utf8(q, q.Statement), mode: q.SQLMode}
	w := l.next()
	for w == "SET" && l.variables() {
		w = l.next()
	}
	return w == "CREATE"
}
