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
func (m *Machine) dml(r *Raw, q *Query, start uint64) (statement, error) {
	if (m.opt.Scan || m.state != inside) && emptied(q.Statement) {
		return stmtDML, nil
	}
	if m.opt.Scan {
		return stmtSpared, nil
	}
	captured, err := m.mayWriteCaptured(r, q)
	if err != nil {
		return stmtDML, err
	}
	if !captured {
		if m.opt.Spared != nil {
			m.opt.Spared(verb(q.Statement), string(q.Schema))
		}
		return stmtSpared, nil
	}
	if reset, err := m.resetsMemoryTable(q); reset || err != nil {
		return stmtDML, err
	}
	if m.opt.Passed == nil {
		return stmtDML, m.stop(errcode.BinlogStatementFormat, start,
			"statement-format DML ("+verb(q.Statement)+") may have changed captured rows, which the binlog does not contain",
			"set binlog_format=ROW for every session and tool, or set statement_format: skip to skip and count such statements")
	}
	p := Passed{Verb: verb(q.Statement), Schema: string(q.Schema), File: m.file, Start: start}
	if m.txn != nil {
		p.GTID = m.txn.GTID
	}
	m.opt.Passed(&p)
	return stmtSpared, nil
}

// resetsMemoryTable recognizes the DELETE that MySQL 5.7 logs inside whichever
// transaction first opens a MEMORY table after a restart. An XA transaction
// cannot carry it, because only its rows are kept until the commit.
func (m *Machine) resetsMemoryTable(q *Query) (bool, error) {
	if m.opt.Server.MariaDB || m.opt.Server.Version >= 80000 || m.xa.open || m.xa.rereading || q.ErrorCode != 0 ||
		!bytes.HasPrefix(q.Statement, []byte("DELETE FROM ")) || !emptied(q.Statement) {
		return false, nil
	}
	table := m.describe(q, m.utf8(q, q.Statement)).First()
	transactional, err := m.transactional(table.Schema, table.Name)
	return !transactional, err
}

// mayWriteCaptured reports whether statement-format DML may change a captured
// table. It detects indirect writes only on MySQL, which lists the databases
// that a statement opens, and only outside the databases of the written tables.
func (m *Machine) mayWriteCaptured(r *Raw, q *Query) (bool, error) {
	text := m.utf8(q, q.Statement)
	tables, ok := written(text, q.SQLMode)
	if !ok {
		return true, nil
	}
	targets := m.qualify(q, tables)
	for _, t := range targets {
		if t.Schema == "" || m.opt.Match(t.Schema, t.Name) || m.opt.Match(strings.ToLower(t.Schema), strings.ToLower(t.Name)) {
			// CREATE TABLE ... SELECT writes the base table even if it is shadowed.
			if temporary, err := m.isTemporary(r, q, t); !temporary || m.creates(q) || mayCallStoredFunction(text, q.SQLMode) {
				return true, err
			}
		}
	}
	if !q.Unlisted && m.explainsDatabases(q, targets) {
		return false, nil
	}
	// The statement may have opened captured tables. That is harmless if it
	// names them as sources and has no way to write them.
	sources := slices.DeleteFunc(m.qualify(q, referenced(text, q.SQLMode)), func(t event.Name) bool { return slices.Contains(targets, t) })
	if len(sources) == 0 || !m.explainsDatabases(q, slices.Concat(targets, sources)) || mayCallStoredFunction(text, q.SQLMode) {
		return true, nil
	}
	for _, t := range targets {
		if indirect, err := m.writesIndirectly(t); indirect || err != nil {
			return true, err
		}
	}
	return false, nil
}

// qualify applies the default database and the server's case folding.
func (m *Machine) qualify(q *Query, tables []tableName) []event.Name {
	qualified := make([]event.Name, len(tables))
	for i, t := range tables {
		n := m.opt.Server.Fold(ddl.Name{Schema: cmp.Or(t.schema, string(q.Schema)), Table: t.name})
		qualified[i] = event.Name{Schema: n.Schema, Name: n.Table}
	}
	return qualified
}

// explainsDatabases reports whether every captured database that the event
// lists contains one of the tables.
func (m *Machine) explainsDatabases(q *Query, tables []event.Name) bool {
	if len(q.Databases) == 0 {
		return true
	}
	for db := range strings.SplitSeq(strings.TrimSuffix(string(q.Databases), "\x00"), "\x00") {
		if m.matchSchema(db) && !slices.ContainsFunc(tables, func(t event.Name) bool { return strings.EqualFold(t.Schema, db) }) {
			return false
		}
	}
	return true
}

func (m *Machine) matchSchema(schema string) bool {
	return m.opt.MatchSchema == nil || m.opt.MatchSchema(schema)
}

// writesIndirectly reports whether a write to a table is known to reach other
// tables. The catalog hides triggers from accounts without the TRIGGER
// privilege, so the binlog is consulted too.
func (m *Machine) writesIndirectly(table event.Name) (bool, error) {
	if err := m.recoverObjects(); err != nil || m.objects.hasTrigger(table) {
		return true, err
	}
	indirect, cached := m.indirect[table]
	if cached || m.opt.WritesIndirectly == nil {
		return indirect, nil
	}
	indirect, err := m.opt.WritesIndirectly(table.Schema, table.Name)
	if err == nil {
		putBounded(&m.indirect, table, indirect)
	}
	return indirect, err
}

// creates reports whether DML is a CREATE TABLE ... SELECT. The schema history
// needs that statement even if it is not published.
func (m *Machine) creates(q *Query) bool {
	l := lexer{b: m.utf8(q, q.Statement), mode: q.SQLMode}
	w := l.next()
	for w == "SET" && l.variables() {
		w = l.next()
	}
	return w == "CREATE"
}
