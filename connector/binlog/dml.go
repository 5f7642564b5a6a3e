package binlog

import (
	"bytes"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// dml handles statement-format DML. It returns stmtSpared if the statement is
// skipped, and stmtDML if it is published as a TRUNCATE.
func (sr *statementReader) dml(r *Raw, q *Query, start uint64, inXA bool) (statement, error) {
	if sr.opt.WroteSQL != nil {
		sr.opt.WroteSQL(q.Statement)
	}
	if (sr.opt.Scan || sr.at.state != inside) && emptied(q.Statement) {
		return stmtDML, nil
	}
	if sr.opt.Scan {
		sr.at.touched = true
		return stmtSpared, nil
	}
	reach, err := sr.reach(r, q)
	if err != nil {
		return stmtDML, err
	}
	if reach.Reason == "" {
		if sr.opt.Spared != nil {
			sr.opt.Spared(verb(q.Statement), string(q.Schema))
		}
		return stmtSpared, nil
	}
	if reset, err := sr.resetsMemoryTable(q, inXA); reset || err != nil {
		return stmtDML, err
	}
	if sr.opt.Passed == nil {
		return stmtDML, sr.stopAtDML(q, start, reach)
	}
	p := Passed{Verb: verb(q.Statement), Schema: string(q.Schema), File: sr.at.file, Start: start}
	if sr.at.txn != nil {
		p.GTID = sr.at.txn.GTID
	}
	sr.at.touched = true
	sr.opt.Passed(&p)
	return stmtSpared, nil
}

func (sr *statementReader) stopAtDML(q *Query, start uint64, reach Reach) error {
	problem := fmt.Sprintf("statement-format DML (%s) of connection %d: %s", verb(q.Statement), q.ThreadID, reach.Reason)
	if reach.Grant != "" {
		return errcode.Grant.Mark(sr.at.stop(errcode.BinlogStatementFormat, start, problem, reach.Grant))
	}
	fix := "set binlog_format=ROW in that client"
	if sr.opt.Server.MariaDB { // it logs such a table as statements in every format
		fix += ", or exclude the table if it is system-versioned by transaction ID"
	}
	return sr.at.stop(errcode.BinlogStatementFormat, start, problem, fix)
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

// creates reports whether DML is a CREATE TABLE ... SELECT. The schema history
// needs that statement even if it is not published.
func (sr *statementReader) creates(q *Query) bool {
	l := words{Rest: sr.utf8(q, q.Statement), Mode: q.SQLMode}
	w := l.next()
	for w == "SET" && l.variables() {
		w = l.next()
	}
	return w == "CREATE"
}
