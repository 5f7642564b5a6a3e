package binlog

import (
	"fmt"
	"testing"

	"github.com/binlogmq/binlogmq/connector/internal/sqllex"
)

func TestWritten(t *testing.T) {
	for text, want := range map[string]string{
		"INSERT INTO t VALUES (1)":                                         "[.t]",
		"insert low_priority ignore a.`b c` (x) SELECT y FROM z":           "[a.b c]",
		"REPLACE DELAYED `a``b`.t SET x=1":                                 "[a`b.t]",
		"/* c */ INSERT/*!40000 INTO */ Shop . T VALUES ('FROM')":          "[Shop.T]",
		"UPDATE a.t SET x=(SELECT 1 FROM b)":                               "[a.t]",
		"UPDATE IGNORE a AS x, b.c y JOIN d ON x.i=y.i SET x.v=1":          "[.a]",
		"UPDATE (a JOIN b USING (i)) SET v=1":                              "[.a .b]",
		"UPDATE (a JOIN b ON a.i=b.i) SET v=1":                             "[.a .b]",
		"UPDATE a JOIN b ON a.set=b.select JOIN c SET c.v=1":               "[.c]",
		"DELETE a FROM a JOIN b ON a.limit=b.i JOIN c WHERE 1":             "[.a]",
		"UPDATE a JOIN b ON a.i=1.JOIN c SET c.v=1":                        "[.c]",
		"UPDATE a JOIN (SELECT 1) d SET v=1":                               "[.a]",
		"DELETE FROM a.t WHERE x IN (SELECT y FROM z)":                     "[a.t]",
		"DELETE QUICK a, b.* FROM a JOIN b WHERE 1":                        "[.a .b]",
		"DELETE FROM a.* USING a JOIN s.c":                                 "[.a]",
		"DELETE FROM t ORDER BY x, y LIMIT 1":                              "[.t]",
		"LOAD DATA LOCAL INFILE 'INTO TABLE x' REPLACE INTO TABLE a.t (b)": "[a.t]",
		"LOAD DATA INFILE 'x'":                                             "false",
		"SET STATEMENT max_statement_time=5 FOR INSERT INTO t VALUES (1)":  "[.t]",
		"CREATE OR REPLACE TABLE a.t SELECT 1":                             "[a.t]",
		"CREATE TABLE IF NOT EXISTS t AS SELECT 1":                         "[.t]",
		"CREATE TABLE a.t TABLE s":                                         "[a.t]",
		"ANALYZE UPDATE a.t SET x=1":                                       "[a.t]",
		"ANALYZE FORMAT=JSON INSERT INTO t VALUES (1)":                     "[.t]",
		"WITH x AS (SELECT 1) DELETE FROM t":                               "[.t]",
		"UPDATE a, b SET a.v=IF(1,2,3), w=1":                               "[.a .b]",
		"UPDATE a x, s.b SET s.b.v=x.v":                                    "[s.b]",
		"UPDATE a b, b a SET a.v=1":                                        "[.a .b]",
		"DELETE y FROM a USE INDEX FOR ORDER BY (i), b PARTITION (p) y":    "[.b]",
		"DELETE HISTORY FROM t":                                            "[.t]",
		"CALL p()":                                                         "false",
		"SELECT f()":                                                       "false",
		"DO f()":                                                           "false",
		"INSERT INTO":                                                      "false",
		"INSERT INTO 'x'":                                                  "false",
		"UPDATE":                                                           "false",
		"DELETE a.":                                                        "false",
		"UPDATE a.b.c SET x=1":                                             "false",
	} {
		tables, ok := written([]byte(text), 0)
		got := fmt.Sprint(tables)
		if !ok {
			got = "false"
		}
		if got != want {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
}

// Names in brackets, as MariaDB takes them in one sql_mode.
func TestBrackets(t *testing.T) {
	tables, ok := written([]byte("INSERT INTO [a b].[c]]d] VALUES ('[x]')"), sqllex.ModeMSSQL)
	if got := fmt.Sprint(tables, ok); got != "[a b.c]d] true" {
		t.Error(got)
	}
	if _, name := classify([]byte("SAVEPOINT [a]"), sqllex.ModeMSSQL); name != "A" {
		t.Error(name)
	}
}

// How a backslash and a double quote are read depends on the session's sql_mode.
func TestSQLMode(t *testing.T) {
	for _, c := range []struct {
		text string
		mode uint64
		want statement
	}{
		{`CREATE TABLE t (a INT COMMENT 'x\') COMMENT='y SELECT z'`, sqllex.ModeNoBackslashEscapes, stmtDDL},
		{`CREATE TABLE t (a INT COMMENT 'x\' SELECT y')`, 0, stmtDDL},
		{`CREATE TABLE t (a INT COMMENT 'x\') SELECT 'y'`, sqllex.ModeNoBackslashEscapes, stmtDML},
		{"CREATE TABLE \"a\\\" (b INT) COMMENT=' SELECT '", sqllex.ModeAnsiQuotes, stmtDDL},
		{"CREATE TABLE t (b INT DEFAULT \"\\\"\") COMMENT=' SELECT '", 0, stmtDDL},
		{"CREATE TABLE [a] ([select] INT, [x]]y SELECT] INT)", sqllex.ModeMSSQL, stmtDDL},
		{"CREATE TABLE [a] SELECT 1 AS [x]", sqllex.ModeMSSQL, stmtDML},
		{`SET STATEMENT sql_mode='\' FOR INSERT INTO t VALUES (' FOR DROP')`, sqllex.ModeNoBackslashEscapes, stmtDML},
	} {
		if got, _ := classify([]byte(c.text), c.mode); got != c.want {
			t.Errorf("%s in mode %x is %v, want %v", c.text, c.mode, got, c.want)
		}
	}
}

func FuzzDMLTables(f *testing.F) {
	f.Add("UPDATE a x JOIN (SELECT f(1) FROM DUAL) d USING (i) SET x.v=1, `s`.b.w=2")
	f.Add("WITH c AS (SELECT 1) DELETE FROM a.* USING (a, b PARTITION (p) AS y)")
	f.Fuzz(func(t *testing.T, text string) {
		if tables, ok := written([]byte(text), 0); ok && len(tables) == 0 {
			t.Error("a statement without targets would be skipped")
		}
		referenced([]byte(text), 0)
		changesRows([]byte(text), 0)
		mayCallStoredFunction([]byte(text), 0)
	})
}
