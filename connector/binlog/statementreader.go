package binlog

import (
	"errors"
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
)

// statementReader works out what a logged SQL statement changes. It emits nothing.
type statementReader struct {
	opt    *Options
	at     *location
	tables *tableCache

	objects objectTracker
}

// describe parses the objects that a statement changes.
func (sr *statementReader) describe(q *Query, text []byte) *event.Statement {
	return ddl.Describe(&ddl.Statement{Text: strings.ToValidUTF8(string(text), "\uFFFD"), Schema: string(q.Schema), SQLMode: q.SQLMode}, sr.opt.Server)
}

// serverWritten matches the text that MySQL logs in place of CREATE TABLE ... SELECT. Unlike that of
// a dump, it has no table options, except for an engine that the user has named.
var serverWritten = regexp.MustCompile("(?s)^CREATE TABLE (?:IF NOT EXISTS )?`[^\n]*` \\(\n  `.*\n\\)( ENGINE=(?:MyISAM|MEMORY))?$")

// atomicCreateSelect is the MySQL version since which an InnoDB table and its rows are one transaction.
const atomicCreateSelect = 80021

// createsFromSelect reports whether a statement is the CREATE TABLE of a CREATE TABLE ... SELECT.
func (sr *statementReader) createsFromSelect(about *event.Statement, text []byte) bool {
	if first := about.First(); first.Action != event.ActionCreate || first.Object != event.ObjectTable {
		return false
	}
	if sr.at.state == inside {
		return true
	}
	match := serverWritten.FindSubmatch(text)
	if match == nil || sr.opt.Server.MariaDB {
		return false
	}
	namesEngine := len(match[1]) > 0
	return namesEngine || sr.opt.Server.Version < atomicCreateSelect
}

// applyDDL updates the tracked objects and the schema history, and returns
// what the statement changed.
func (sr *statementReader) applyDDL(r *Raw, q *Query, start, next uint64) (*event.Statement, error) {
	text := sr.utf8(q, q.Statement)
	about := sr.describe(q, text)
	use, err := sr.trackTemporary(r, q, about)
	if err != nil || use == onlyTemporary {
		return about, err
	}
	sr.objects.trackTriggers(about)
	sr.objects.trackCreated(about, text, q.SQLMode)
	if sr.opt.Tables == nil {
		return about, nil
	}
	sr.tables.clear()
	st := Statement{
		Text: text, Schema: q.Schema, SQLMode: q.SQLMode, Collation: q.ServerCollation, Connection: q.Connection, Version: sr.opt.Server.Version,
		ServerUUID: sr.opt.ServerUUID, File: sr.at.file, Start: start, Next: next, Temporary: use == someTemporary, Error: q.ErrorCode,
		UsedTemporary: r.Flags&FlagThread != 0 && sr.at.state != inside, Time: r.Time,
		Selected: sr.createsFromSelect(about, text),
	}
	if sr.at.txn != nil {
		st.GTID = sr.at.txn.GTID
	}
	err = sr.opt.Tables.Changed(&st)
	if stop, ok := errors.AsType[*StopError](err); ok {
		e := sr.at.stop(stop.Code, start, stop.Problem, stop.Fix)
		e.Err = stop.Err
		return nil, e
	}
	about.Defined = st.Defined
	about.NoEffect = st.NoEffect
	return about, err
}
