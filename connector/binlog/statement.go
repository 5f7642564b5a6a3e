package binlog

import "strings"

// statement says what a QUERY event's text is to the state machine.
type statement uint8

const (
	stmtDDL         statement = iota // everything that is none of the following
	stmtEmpty                        // nothing but comments
	stmtBegin                        // BEGIN, START TRANSACTION
	stmtCommit                       //
	stmtRollback                     // of the whole transaction
	stmtRollbackTo                   // a savepoint
	stmtSavepoint                    //
	stmtRelease                      // a savepoint
	stmtXAStart                      // XA START, XA BEGIN
	stmtXAEnd                        //
	stmtXAPrepare                    //
	stmtXACommit                     //
	stmtXARollback                   //
	stmtAccount                      // users, rights and foreign servers: may carry secrets
	stmtSpared                       // stmtDML that leaves captured tables alone
	stmtDML                          // changes rows, or may do so, as text
	stmtCreateStart                  // CREATE TABLE ... START TRANSACTION: the CREATE of a CREATE TABLE ... SELECT
)

// String is for error messages and logs.
func (s statement) String() string {
	return [...]string{"DDL", "comment", "BEGIN", "COMMIT", "ROLLBACK", "ROLLBACK TO", "SAVEPOINT", "RELEASE SAVEPOINT", "XA START", "XA END",
		"XA PREPARE", "XA COMMIT", "XA ROLLBACK", "account statement", "DML of excluded tables", "DML", "CREATE ... START TRANSACTION"}[s]
}

// control reports whether the statement is transaction control, which takes no ordinal.
func (s statement) control() bool { return s >= stmtEmpty && s <= stmtXARollback }

// classify says what the statement is, and the savepoint that it names. mode is the session's sql_mode.
func classify(text []byte, mode uint64) (statement, string) {
	// Nearly every QUERY event is one of these two.
	switch string(text) {
	case "BEGIN":
		return stmtBegin, ""
	case "COMMIT":
		return stmtCommit, ""
	}
	l := words{Rest: text, Mode: mode}
	w := l.next()
	for w == "(" {
		w = l.next()
	}
	switch w {
	case "":
		return stmtEmpty, ""
	case "BEGIN":
		return stmtBegin, ""
	case "START":
		if l.next() == "TRANSACTION" {
			return stmtBegin, ""
		}
	case "COMMIT":
		return stmtCommit, ""
	case "ROLLBACK":
		w = l.next()
		if w == "WORK" {
			w = l.next()
		}
		if w != "TO" {
			return stmtRollback, ""
		}
		if w = l.next(); w == "SAVEPOINT" {
			w = l.next()
		}
		return stmtRollbackTo, savepoint(w)
	case "SAVEPOINT":
		return stmtSavepoint, savepoint(l.next())
	case "RELEASE":
		l.next()
		return stmtRelease, savepoint(l.next())
	case "XA":
		switch l.next() {
		case "START", "BEGIN":
			return stmtXAStart, ""
		case "END":
			return stmtXAEnd, ""
		case "PREPARE":
			return stmtXAPrepare, ""
		case "COMMIT":
			return stmtXACommit, ""
		case "ROLLBACK":
			return stmtXARollback, ""
		}
	case "INSERT", "UPDATE", "DELETE", "REPLACE", "LOAD", "WITH", "SELECT", "CALL", "DO", "HANDLER", "MERGE", "VALUES", "EXECUTE":
		return stmtDML, ""
	case "GRANT", "REVOKE":
		return stmtAccount, ""
	case "SET":
		switch l.next() {
		case "PASSWORD", "DEFAULT": // SET DEFAULT ROLE
			return stmtAccount, ""
		case "STATEMENT": // MariaDB: SET STATEMENT variable=value FOR statement
			if l.variables() {
				return classify(l.Rest, mode)
			}
		}
	case "ANALYZE":
		l.analyzed()
		if s, _ := classify(l.Rest, mode); s == stmtDML {
			return stmtDML, ""
		}
	case "CREATE", "ALTER", "DROP", "RENAME":
		return classifyDefinition(&l, w), ""
	}
	return stmtDDL, ""
}

// variables skips the prefix of MariaDB's SET STATEMENT variable=value FOR
// statement. It returns false if no statement follows.
func (l *words) variables() bool {
	for {
		switch w := l.next(); {
		case w == "":
			return false
		case w == "FOR" && !l.named:
			return true
		}
	}
}

// analyzed skips FORMAT=JSON between ANALYZE and the statement that MariaDB
// executes and analyzes.
func (l *words) analyzed() {
	rest := *l
	if rest.next() == "FORMAT" && rest.next() == "=" {
		rest.next()
		*l = rest
	}
}

// emptied reports whether the statement has the form DELETE FROM
// `schema`.`table`. Servers before MySQL 8 log it when they first open a MEMORY
// table after a restart.
func emptied(text []byte) bool {
	l := words{Rest: text}
	name := func() bool {
		w := l.next()
		return len(w) > 1 && (w[0] == '`' || w[0] == '"')
	}
	return l.next() == "DELETE" && l.next() == "FROM" && name() && l.next() == "." && name() && l.next() == ""
}

func classifyDefinition(l *words, verb string) statement {
	temporary := false
	for {
		switch l.next() {
		case "OR", "REPLACE", "IF", "NOT", "EXISTS", "IGNORE", "ONLINE", "OFFLINE", "UNDO":
		case "TEMPORARY":
			temporary = true
		case "USER", "SERVER", "ROLE":
			return stmtAccount
		case "TABLE":
			if verb != "CREATE" || temporary {
				return stmtDDL
			}
			// Under row format a CREATE TABLE ... SELECT is logged without its SELECT, as are its forms ... TABLE t and ... VALUES ROW(1).
			last, prev := "", ""
			for {
				w := l.next()
				switch {
				case l.named: // shop.table
				case w == "SELECT" || w == "TABLE":
					return stmtDML
				case w == "VALUES":
					if w = l.next(); w != "LESS" && w != "IN" { // of partitions
						return stmtDML
					}
				case w == "":
					if prev == "START" && last == "TRANSACTION" {
						return stmtCreateStart
					}
					return stmtDDL
				}
				prev, last = last, w
			}
		default:
			return stmtDDL
		}
	}
}

// savepoint normalizes the name, which is not case-sensitive.
func savepoint(w string) string { return strings.ToUpper(strings.TrimLeft(w, "`\"[")) }
