package binlog

import (
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
)

// follower records the statements that it receives.
type follower struct {
	Tables
	reports int
}

func (f *follower) Changed(*Statement) error { f.reports++; return nil }

// TestPassedCreationsI6: the schema history learns of a created table even if the statement's rows are skipped.
func TestPassedCreationsI6(t *testing.T) {
	for sql, want := range map[string]int{
		"CREATE OR REPLACE TABLE n SELECT b, a FROM m": 1, "CREATE TABLE n (a INT) AS (VALUES (1))": 1, "SET STATEMENT max_statement_time=5 FOR CREATE TABLE n TABLE m": 1,
		"INSERT INTO n SELECT 1": 0, "SET STATEMENT max_statement_time=5 FOR DELETE FROM n": 0, "SET PASSWORD = 'x'": 0,
	} {
		for _, captured := range []bool{true, false} {
			for _, skipped := range []bool{true, false} {
				f := new(follower)
				m := NewMachine(Options{
					Tables: f, Server: ddl.Server{MariaDB: true, Version: 110800}, Match: func(string, string) bool { return captured }, Passed: func(*Passed) {},
					Emit: func(*event.Event) error { return nil },
				})
				m.at.txn, m.out.begun, m.at.state = &event.Txn{}, true, inside
				if skipped {
					m.skip = 1
				}
				body := append([]byte{0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 'd', 0}, sql...)
				step := m.query
				if skipped {
					step = m.querySkipped
				}
				if err := step(&Raw{Type: TypeQuery, Flags: FlagThread, Data: append(make([]byte, 19), body...)}, 4, 5); err != nil {
					t.Fatal(err)
				}
				if f.reports != want {
					t.Errorf("%s, captured %t, skipped %t: reported %d times, want %d", sql, captured, skipped, f.reports, want)
				}
			}
		}
	}
}

func TestOnlyTheCreatingSessionSeesATemporaryTable(t *testing.T) {
	for sql, temporary := range map[string]bool{
		"TRUNCATE t": true, "ALTER TABLE t ADD c INT": true, "ALTER TABLE t ADD c INT, RENAME TO u": true, "ALTER TABLE t RENAME TO u, ADD c INT": true,
		"CREATE INDEX i ON t (c)": true, "DROP INDEX i ON t": true, "RENAME TABLE t TO u": true,
		"TRUNCATE u": false, "RENAME TABLE v TO w, t TO u": false, "CREATE TABLE u LIKE t": false, "CREATE TABLE t (a INT)": false,
		"DROP TABLE t": false, "ALTER VIEW v AS SELECT 1": false, "unknown statement": false,
	} {
		for _, session := range []struct {
			flags          uint16
			server, thread uint32
			sees           bool
		}{{FlagThread, 1, 1, true}, {0, 1, 1, false}, {FlagThread, 2, 1, false}, {FlagThread, 1, 2, false}} {
			history := new(follower)
			m := NewMachine(Options{Tables: history, Server: ddl.Server{MariaDB: true}})
			apply := func(sql string, flags uint16, server, thread uint32) *event.Statement {
				history.reports = 0
				about, err := m.statements.applyDDL(&Raw{Flags: flags, ServerID: server}, &Query{ThreadID: thread, Statement: []byte(sql), Schema: []byte("d")}, 4, 5)
				if err != nil {
					t.Fatal(err)
				}
				return about
			}
			apply("CREATE TEMPORARY TABLE t (a INT)", FlagThread, 1, 1)
			about := apply(sql, session.flags, session.server, session.thread)
			want := temporary && session.sees
			if marked := about.First().Object == event.ObjectTemporary; marked != want || (history.reports == 0) != want {
				t.Errorf("%s, %+v: %+v, %d history updates", sql, session, about, history.reports)
			}
		}
	}
}
