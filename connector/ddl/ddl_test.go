package ddl

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/binlogmq/binlogmq/connector/internal/sqllex"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// world is what is known before a statement; nil: unknown.
type world map[tablename.Name]*Table

func (w world) Lookup(n tablename.Name) (State, *Table) {
	t, ok := w[n]
	switch {
	case !ok:
		return Absent, nil
	case t == nil:
		return Unknown, nil
	}
	return Known, t
}

func (w world) Names(schema string) (out []tablename.Name) {
	for n := range w {
		if n.Table != "" && (schema == "" || n.Schema == schema) {
			out = append(out, n)
		}
	}
	slices.SortFunc(out, func(a, b tablename.Name) int { return strings.Compare(a.String(), b.String()) })
	return out
}

func column(name string, key int) Column {
	return Column{Name: name, DataType: "int", SQLType: "int", Nullable: key == 0, Key: key}
}

func shop() world {
	return world{
		{Schema: "shop", Table: ""}:   {Charset: "utf8mb4"},
		{Schema: "shop", Table: "t"}:  {Charset: "utf8mb4", Columns: []Column{column("id", 1), column("a", 0), column("b", 0)}},
		{Schema: "shop", Table: "u"}:  {Charset: "latin1", Columns: []Column{column("x", 0)}},
		{Schema: "shop", Table: "q"}:  nil,
		{Schema: "other", Table: "t"}: {Charset: "latin1", Columns: []Column{column("y", 0)}},
	}
}

func brief(changes []Change) string {
	var out []string
	for _, c := range changes {
		s := c.Name.String() + " "
		switch c.State {
		case Absent:
			s += "gone"
		case Unknown:
			s += "?"
		default:
			var cols []string
			for _, x := range c.Table.Columns {
				n := x.Name
				if x.Key > 0 {
					n += fmt.Sprintf("#%d", x.Key)
				}
				cols = append(cols, n)
			}
			s += "(" + strings.Join(cols, " ") + ")"
			if c.Name.Table == "" {
				s = c.Name.Schema + " " + c.Table.Charset
			}
		}
		if c.From != (tablename.Name{}) {
			s += " from " + c.From.String()
		}
		out = append(out, s)
	}
	return strings.Join(out, "; ")
}

func TestVectorIndexesAndMaskingPolicies(t *testing.T) {
	for sql, want := range map[string]string{
		"CREATE TABLE n (v VECTOR(3) NOT NULL, VECTOR (v))":          "shop.n (v)",
		"CREATE TABLE n (v VECTOR(3) NOT NULL, VECTOR i (v) M=8)":    "shop.n (v)",
		"ALTER TABLE u ADD VECTOR IF NOT EXISTS i (x)":               "shop.u (x)",
		"ALTER TABLE u ADD vector VECTOR(3)":                         "shop.u (x vector)",
		"ALTER TABLE u ADD vector ENUM(0x41)":                        "shop.u (x vector)",
		"CREATE TABLE n (a INT MASKING POLICY p PRIMARY KEY)":        "shop.n (a#1)",
		"ALTER TABLE u ADD y INT DEFAULT 1 MASKING POLICY `p` FIRST": "shop.u (y x)",
		"ALTER TABLE u ALTER x SET MASKING POLICY p":                 "shop.u (x)",
		"ALTER TABLE u ALTER COLUMN x DROP MASKING POLICY":           "shop.u (x)",
		"CREATE MASKING POLICY u (t) CASE WHEN 1 THEN t ELSE 0 END":  "",
		"DROP MASKING POLICY u":                                      "",
	} {
		st := &Statement{Text: sql, Schema: "shop"}
		srv := Server{Version: 90700}
		if got := brief(Apply(st, srv, shop())); got != want || !Describe(st, srv).Whole {
			t.Errorf("%s: got %q, want %q from a fully parsed statement", sql, got, want)
		}
	}
}

// I6: a temporary table, which only its session sees, may be what a statement names.
func TestTemporaryTables(t *testing.T) {
	for sql, want := range map[string]string{
		"CREATE TABLE n LIKE t":            "shop.n ?",
		"CREATE TABLE n (LIKE t)":          "shop.n ?",
		"CREATE OR REPLACE TABLE n LIKE t": "shop.n ?",
		"RENAME TABLE t TO t2, u TO u2":    "shop.t ?; shop.u ?",
		"CREATE TABLE n (a INT)":           "shop.n (a)",
		"ALTER TABLE other.t DROP INDEX i": "other.t (y)",
	} {
		st := &Statement{Text: sql, Schema: "shop", Temporary: true}
		if got := brief(Apply(st, Server{Version: 80400}, shop())); got != want {
			t.Errorf("%s\n got %s\nwant %s", sql, got, want)
		}
	}
}

// I6: MariaDB makes long unique keys by hash, with a hidden column. The limit depends on the engine.
func TestUniqueKeys(t *testing.T) {
	for sql, known := range map[string]bool{
		"CREATE TABLE n (a VARCHAR(255) UNIQUE)": true, "CREATE TABLE n (a VARCHAR(768), UNIQUE KEY (a))": true, "CREATE TABLE n (UNIQUE KEY (a), a VARCHAR(769))": true,
		"CREATE TABLE n (UNIQUE (a), a TEXT)": true, "CREATE TABLE n (UNIQUE (a(100)), a TEXT)": true, "CREATE TABLE n (UNIQUE (a(769)), a TEXT)": true, "CREATE TABLE n (a BLOB UNIQUE)": true,
		"CREATE TABLE n (a VARCHAR(255) UNIQUE) COMMENT='ENGINE=MyISAM'": true, "CREATE TABLE n (a VARCHAR(255) UNIQUE) ENGINE MyISAM": false, "CREATE TABLE n (a VARCHAR(255) UNIQUE) ENGINE='innodb'": true,
		"CREATE TABLE n (a VARCHAR(400), b VARCHAR(300), UNIQUE (a, b))": true, "CREATE TABLE n (a VARCHAR(400), b VARCHAR(400), UNIQUE (a, b))": true, "CREATE TABLE n (a INT, b UUID, UNIQUE (a, b) USING HASH)": true,
		"ALTER TABLE i ADD UNIQUE (a)": true, "ALTER TABLE i ADD UNIQUE (a), ENGINE=Aria": false, "ALTER TABLE i ENGINE=Aria": false, "ALTER TABLE i ENGINE=InnoDB, CHANGE a b TEXT, ADD UNIQUE (b)": false,
		"CREATE UNIQUE INDEX u ON i (a)": true, "CREATE UNIQUE INDEX u ON m (a)": false, "CREATE INDEX u ON m (a)": true,
	} {
		long := Column{Name: "a", DataType: "varchar", SQLType: "varchar(255)", Charset: "utf8mb4", Octets: 1020, Nullable: true}
		w := shop()
		w[tablename.Name{Schema: "shop", Table: "i"}], w[tablename.Name{Schema: "shop", Table: "m"}] = &Table{InnoDB: true, Columns: []Column{long}}, &Table{Columns: []Column{long}}
		changes := Apply(&Statement{Text: sql, Schema: "shop"}, Server{MariaDB: true, Version: 101106, InnoDB: true, LongKeys: true}, w)
		if len(changes) != 1 || (changes[0].State == Known) != known {
			t.Errorf("%s: %s", sql, brief(changes))
		}
	}
	// Other engines, and InnoDB with smaller pages, hash shorter ones.
	for _, c := range []struct {
		sql               string
		inno, long, known bool
	}{
		{"CREATE TABLE n (a VARCHAR(255) UNIQUE)", false, true, false},
		{"CREATE TABLE n (a VARCHAR(255) UNIQUE) ENGINE=InnoDB", false, true, true},
		{"CREATE TABLE n (a VARCHAR(255) UNIQUE) ENGINE=InnoDB", true, false, false},
		{"CREATE TABLE n (a VARCHAR(255) UNIQUE)", true, false, false},
		{"CREATE TABLE n (a VARCHAR(191) UNIQUE)", false, false, true},
		{"ALTER TABLE i ADD UNIQUE (a)", true, false, false},
		{"ALTER TABLE i ADD UNIQUE (a)", false, true, true},
	} {
		w := shop()
		w[tablename.Name{Schema: "shop", Table: "i"}] = &Table{InnoDB: true, Columns: []Column{{Name: "a", DataType: "varchar", SQLType: "varchar(255)", Charset: "utf8mb4", Octets: 1020}}}
		changes := Apply(&Statement{Text: c.sql, Schema: "shop"}, Server{MariaDB: true, Version: 101106, InnoDB: c.inno, LongKeys: c.long}, w)
		if len(changes) != 1 || (changes[0].State == Known) != c.known {
			t.Errorf("%+v: %s", c, brief(changes))
		}
	}
}

// I6: a statement may be logged that has failed halfway: MariaDB's CREATE OR REPLACE has dropped the old table by then.
func TestFailedStatements(t *testing.T) {
	for _, c := range []struct {
		sql   string
		error uint16
		want  string
	}{
		{"CREATE OR REPLACE TABLE t (a INT, KEY k (a), KEY k (a))", 1061, "shop.t ?"},
		{"CREATE OR REPLACE TABLE n LIKE t", 1005, "shop.n ?"},
		{"CREATE TABLE IF NOT EXISTS t (x INT)", 1050, ""},
		{"ALTER TABLE t DROP a", 1317, "shop.t ?"},
		{"DROP TABLE t, u", 1217, "shop.t ?; shop.u ?"},
		{"DROP TABLE t, u", 1051, "shop.t gone; shop.u gone"},
		{"DROP DATABASE other", 1010, "other.t ?; other ?"},
		{"ANALYZE TABLE t", 1146, ""},
	} {
		st := &Statement{Text: c.sql, Schema: "shop", Error: c.error}
		if got := brief(Apply(st, Server{MariaDB: true, Version: 100211}, shop())); got != c.want {
			t.Errorf("%s\n got %s\nwant %s", c.sql, got, c.want)
		}
	}
}

// I6: what character sets make of a statement.
func TestCharsets(t *testing.T) {
	mysql, old, maria := Server{Version: 90700}, Server{MariaDB: true, Version: 100211}, Server{MariaDB: true, Version: 110800}
	between := Server{MariaDB: true, Version: 100600}
	known := shop()
	known[tablename.Name{Schema: "other", Table: ""}] = &Table{Charset: "latin1"}
	for _, c := range []struct {
		srv  Server
		st   Statement
		want string
	}{
		{mysql, Statement{Text: "CREATE TABLE n (a ENUM('ł') CHARACTER SET latin1)"}, "?"},
		{mysql, Statement{Text: "CREATE TABLE n (a ENUM('ł') CHARACTER SET latin2)"}, "utf8mb4: a enum('ł') latin2"},
		{mysql, Statement{Text: "CREATE TABLE n (a ENUM('😀') CHARACTER SET utf8)"}, "?"},
		{mysql, Statement{Text: "CREATE TABLE n (a ENUM('😀'))"}, "utf8mb4: a enum('😀') utf8mb4"},
		{mysql, Statement{Text: "CREATE TABLE n (a SET('中') CHARACTER SET gbk)"}, "utf8mb4: a set('中') gbk"},
		{mysql, Statement{Text: "CREATE TABLE n (a SET('ä') CHARACTER SET gbk)"}, "?"},
		{mysql, Statement{Text: "CREATE TABLE n (a ENUM('ä','中'))", Connection: "latin1"}, "?"},
		{mysql, Statement{Text: "CREATE TABLE n (a ENUM('ä'))", Connection: "latin1"}, "utf8mb4: a enum('ä') utf8mb4"},
		{mysql, Statement{Text: "CREATE TABLE n (`😀😀` INT)"}, "utf8mb4: ?? int "},
		{maria, Statement{Text: "CREATE TABLE n (a INT COLLATE latin1_bin, b UUID COLLATE latin1_bin)"}, "utf8mb4: a int(11) , b uuid "},
		{maria, Statement{Text: "CREATE TABLE n (a BLOB COLLATE latin1_bin)"}, "?"},
		{maria, Statement{Text: "CREATE TABLE n (a BINARY(3) COLLATE latin1_bin)"}, "?"},
		{maria, Statement{Text: "CREATE TABLE n (a BLOB COLLATE binary)"}, "utf8mb4: a blob "},
		{maria, Statement{Text: "CREATE TABLE n (a JSON COLLATE latin1_bin)"}, "utf8mb4: a longtext latin1"},
		{maria, Statement{Text: "CREATE TABLE n (a CHAR(1)) CHARSET=latin2 COLLATE=DEFAULT"}, "latin2: a char(1) latin2"},
		{old, Statement{Text: "CREATE TABLE n (a CHAR(1)) CHARSET=latin2 COLLATE=DEFAULT"}, "utf8mb4: a char(1) utf8mb4"},
		{between, Statement{Text: "CREATE TABLE n (a CHAR(1)) CHARSET=latin2 COLLATE=DEFAULT"}, "?"},
		{maria, Statement{Text: "ALTER TABLE other.t ADD a CHAR(1), CONVERT TO CHARACTER SET DEFAULT"}, "latin1: y int , a char(1) latin1"},
		{mysql, Statement{Text: "ALTER TABLE other.t ADD a CHAR(1), CONVERT TO CHARACTER SET DEFAULT"}, "utf8mb4: y int , a char(1) utf8mb4"},
		{between, Statement{Text: "ALTER TABLE other.t ADD a CHAR(1), CONVERT TO CHARACTER SET DEFAULT"}, "?"},
		{maria, Statement{Text: "ALTER TABLE t CHARACTER SET latin2, CONVERT TO CHARACTER SET utf8"}, "?"},
		{maria, Statement{Text: "ALTER TABLE t CHARACTER SET utf8, CONVERT TO CHARACTER SET utf8, ADD c CHAR(1)"}, "utf8: id int , a int , b int , c char(1) utf8"},
		{maria, Statement{Text: "CREATE TABLE n (a VARCHAR(21845) CHARACTER SET utf8)"}, "utf8mb4: a text utf8"},
		{between, Statement{Text: "CREATE TABLE n (a VARBINARY(65533))"}, "?"},
		{mysql, Statement{Text: "CREATE TABLE n (a VARBINARY(65536), b VARCHAR(65535), c BIT(0))"}, "utf8mb4: a mediumblob , b mediumtext utf8mb4, c bit(1) "},
		{maria, Statement{Text: "CREATE TABLE n (a VARBINARY(65532))"}, "utf8mb4: a varbinary(65532) "},
		{maria, Statement{Text: "CREATE TABLE n (a TIMESTAMP(2))", SQLMode: modeMaxDB}, "utf8mb4: a datetime(2) "},
		{mysql, Statement{Text: "CREATE TABLE n (a TIMESTAMP(2))", SQLMode: modeMaxDB}, "utf8mb4: a timestamp(2) "},
	} {
		c.st.Schema = "shop"
		got := "?"
		if changes := Apply(&c.st, c.srv, known); len(changes) == 1 && changes[0].State == Known {
			var cols []string
			for _, x := range changes[0].Table.Columns {
				cols = append(cols, x.Name+" "+x.SQLType+" "+x.Charset)
			}
			got = changes[0].Table.Charset + ": " + strings.Join(cols, ", ")
		}
		if got != c.want {
			t.Errorf("%s, %+v\n got %s\nwant %s", c.st.Text, c.srv, got, c.want)
		}
	}
}

// The connector's integration tests compare derived definitions with real servers. These cases cannot
// be shown on one.
func TestApply(t *testing.T) {
	mysql, maria := Server{Version: 80400}, Server{MariaDB: true, Version: 101106}
	for _, c := range []struct {
		srv  Server
		sql  string
		mode uint64
		want string
	}{
		{mysql, "", 0, ""},
		{mysql, "/* nothing */", 0, ""},
		{mysql, "ANALYZE TABLE t", 0, ""},
		{mysql, "CREATE VIEW t AS SELECT 1", 0, ""},
		{mysql, "CREATE DEFINER=`a`@`b` TRIGGER tr BEFORE INSERT ON t FOR EACH ROW SET NEW.a=1", 0, ""},
		{mysql, "CREATE TEMPORARY TABLE t (z INT)", 0, ""},
		{mysql, "DROP /*!40005 TEMPORARY */ TABLE IF EXISTS `t`", 0, ""},
		{mysql, `CREATE TABLE "n" ("a" INT)`, sqllex.ModeAnsiQuotes, "shop.n (a)"},
		{maria, "CREATE TABLE [n]]x] ([a b] INT, [select] INT)", sqllex.ModeMSSQL, "shop.n]x (a b select)"},
		{mysql, `CREATE TABLE n (e ENUM('a\',b'))`, sqllex.ModeNoBackslashEscapes, ""}, // it never ends
		{mysql, "CREATE TABLE n (a INT) SELECT 1", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n (a INT) AS (SELECT 1)", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n (a INT) TABLE t", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n (a INT) AS VALUES ROW(1)", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n (a INT) (TABLE t)", 0, "shop.n ?"},
		{maria, "CREATE TABLE n (a INT) AS (VALUES (1))", 0, "shop.n ?"},
		{maria, "CREATE TABLE n (a INT) ENGINE=InnoDB ((VALUES (1)))", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n (TABLE date)", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n (SELECT year)", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n (`table` DATE)", 0, "shop.n (table)"},
		{mysql, "CREATE TABLE n (a INT) PARTITION BY LIST (a) (PARTITION p VALUES IN (1))", 0, "shop.n (a)"},
		{mysql, "CREATE TABLE shop.table (a INT, b INT REFERENCES shop.first (id))", 0, "shop.table (a b)"},
		{maria, "CREATE TABLE n (a INT DEFAULT NEXT VALUE FOR `shop`.key, b INT)", 0, "shop.n (a b)"},
		{maria, "CREATE TABLE n (a INT DEFAULT NEXT VALUE FOR shop.key PRIMARY KEY, b INT)", 0, "shop.n (a#1 b)"},
		{mysql, "CREATE TABLE n (a INT DEFAULT 1.PRIMARY KEY, b INT)", 0, "shop.n (a#1 b)"},
		{mysql, "CREATE TABLE n (a SOMETHING)", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n (a INT, a INT)", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n (a INT, PRIMARY KEY (b))", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n (a VARCHAR(9)) CHARSET nonsense", 0, "shop.n ?"},
		{mysql, "CREATE TABLE nowhere.n (a VARCHAR(9))", 0, "nowhere.n ?"},
		{mysql, "CREATE TABLE nowhere.n (a VARCHAR(9) CHARACTER SET latin1, b INT)", 0, "nowhere.n (a b)"},
		{mysql, "CREATE TABLE n LIKE q", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n LIKE other.t", 0, "shop.n (y)"},
		{mysql, "CREATE TABLE IF NOT EXISTS t (z INT)", 0, ""},
		{mysql, "CREATE TABLE IF NOT EXISTS q (z INT)", 0, "shop.q ?"},
		{mysql, "CREATE TABLE n (e ENUM(0x41))", 0, "shop.n (e)"},
		{mysql, "CREATE TABLE n (e ENUM(_latin1'x'))", 0, "shop.n ?"},
		{mysql, "CREATE TABLE n (v VARCHAR(60000))", modeStrict, "shop.n ?"},
		{maria, "CREATE TABLE n (a NUMBER, b VARCHAR2(5))", modeOracle, "shop.n (a b)"},
		{Server{MariaDB: true, Version: 100213}, "CREATE TABLE n (a DATE)", modeOracle, "shop.n ?"},
		{maria, "CREATE TABLE n (a VARCHAR2(5 CHAR))", modeOracle, "shop.n ?"},
		{maria, "CREATE TABLE n (a TEXT, UNIQUE (a))", 0, "shop.n (a DB_ROW_HASH_1)"},
		{maria, "CREATE TABLE n (a INT, UNIQUE (a) USING HASH)", 0, "shop.n (a DB_ROW_HASH_1)"},
		{maria, "CREATE UNIQUE INDEX k USING HASH ON t (a) COMMENT 'x'", 0, "shop.t (id#1 a b DB_ROW_HASH_1)"},
		{mysql, "CREATE TABLE n (a INT, UNIQUE KEY k (a) USING HASH COMMENT 'x')", 0, "shop.n (a)"},
		{mysql, "ALTER TABLE t ADD INDEX k USING HASH (a) VISIBLE", 0, "shop.t (id#1 a b)"},
		{mysql, "CREATE INDEX k ON t (a) USING HASH ALGORITHM=INPLACE", 0, "shop.t (id#1 a b)"},
		{maria, "ALTER TABLE t CONVERT PARTITION p TO TABLE u", 0, "shop.t (id#1 a b); shop.u (id#1 a b)"},
		{maria, "ALTER TABLE q CONVERT PARTITION p TO TABLE other.n", 0, "shop.q ?; other.n ?"},
		{maria, "ALTER TABLE t CONVERT TABLE u TO PARTITION p VALUES LESS THAN (5)", 0, "shop.t (id#1 a b); shop.u gone"},
		{maria, "ALTER TABLE t CONVERT SOMETHING", 0, "shop.t ?"},
		{maria, "CREATE TABLE n (a INT WITH SYSTEM VERSIONING, b INT)", 0, "shop.n (a b row_start row_end)"},
		{maria, "CREATE TABLE n (a INT WITHOUT SYSTEM VERSIONING, b INT)", 0, "shop.n (a b)"},
		{maria, "ALTER TABLE t COMMENT 'x' /*!50700 , ADD c INT */ /*M!100000 , ADD d INT */", 0, "shop.t (id#1 a b d)"},
		{mysql, "ALTER TABLE t COMMENT 'x' /*!50700 , ADD c INT */ /*M!100000 , ADD d INT */ /*!90000 , ADD e INT */", 0, "shop.t (id#1 a b c)"},
		{mysql, "ALTER TABLE q ADD c INT", 0, "shop.q ?"},
		{mysql, "ALTER TABLE unseen ADD c INT", 0, "shop.unseen ?"},
		{mysql, "ALTER TABLE t ADD c INT AFTER nothing", 0, "shop.t ?"},
		{mysql, "ALTER TABLE t TRANSMOGRIFY b", 0, "shop.t ?"},
		{maria, "ALTER TABLE t PAGE_COMPRESSED=1, `own`='x', FORCE", 0, "shop.t (id#1 a b)"},
		{mysql, "ALTER TABLE t DROP nothing", 0, "shop.t ?"},
		{mysql, "ALTER TABLE other.t RENAME v", 0, "other.t gone; shop.v (y) from other.t"},
		{mysql, "ALTER TABLE t RENAME other.t2, ADD c INT", 0, "shop.t gone; other.t2 (id#1 a b c) from shop.t"},
		{mysql, "RENAME TABLE t TO x, u TO t, x TO u", 0, "shop.t (x) from shop.u; shop.x gone; shop.u (id#1 a b) from shop.t"},
		{mysql, "RENAME TABLE q TO r", 0, "shop.q gone; shop.r ? from shop.q"},
		{mysql, "RENAME TABLE unseen TO r", 0, "shop.unseen gone; shop.r ? from shop.unseen"},
		{maria, "RENAME TABLE IF EXISTS t WAIT 5 TO r", 0, "shop.t gone; shop.r (id#1 a b) from shop.t"},
		{maria, "RENAME TABLE t TO u", 0, "shop.t ?; shop.u ?"}, // t is a temporary table
		{maria, "ALTER TABLE t RENAME other.t, ADD c INT", 0, "shop.t ?; other.t ?"},
		{maria, "RENAME TABLE t TO x, x TO u", 0, "shop.t gone; shop.x ?; shop.u ?"},
		{mysql, "ALTER TABLE t ADD c INT PARTITION BY KEY (id) PARTITIONS 2", 0, "shop.t (id#1 a b c)"},
		{mysql, "ALTER TABLE t DROP a, ADD c INT COMMENT 'x' REMOVE PARTITIONING", 0, "shop.t (id#1 b c)"},
		{mysql, "ALTER TABLE t RENAME v PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (5), PARTITION r VALUES LESS THAN MAXVALUE)", 0, "shop.t gone; shop.v (id#1 a b) from shop.t"},
		{maria, "ALTER TABLE t ADD COLUMN IF NOT EXISTS (b BIGINT, c INT, KEY (c))", 0, "shop.t (id#1 a b c)"},
		{mysql, "DROP TABLE t, other.t", 0, "shop.t gone; other.t gone"},
		{mysql, "DROP DATABASE shop", 0, "shop.q gone; shop.t gone; shop.u gone; shop gone"},
		{mysql, "CREATE DATABASE n", 0, "n latin1"},
		{mysql, "CREATE DATABASE n /*!40100 DEFAULT CHARACTER SET utf8 */", 0, "n utf8"},
		{mysql, "ALTER DATABASE COLLATE gbk_bin", 0, "shop gbk"},
		{mysql, "ALTER DATABASE shop READ ONLY = 1", 0, ""},
		// Nobody understands it: the tables that it names.
		{mysql, "FROBNICATE TABLE t", 0, "shop.t ?"},
		{mysql, "CREATE THING ON other.t", 0, "other.t ?; shop.t ?"},
		{mysql, "ALTER TABLE t ADD c INT /* never closed", 0, "shop.t ?"},
		{mysql, "ALTER TABLE t COMMENT 'never closed", 0, "shop.t ?"},
		{mysql, "DROP TABLE", 0, ""},
		{Server{Version: 80400, Caseless: true}, "ALTER TABLE Shop.T RENAME COLUMN A TO c", 0, "shop.t (id#1 c b)"},
		{Server{Version: 80400, Caseless: true}, "RENAME TABLE T TO V", 0, "shop.t gone; shop.v (id#1 a b) from shop.t"},
		{mysql, "ALTER TABLE T ADD c INT", 0, "shop.T ?"},
		{maria, "SET STATEMENT max_statement_time=1 FOR DROP TABLE t", 0, "shop.t gone"},
		{mysql, "RENAME USER a TO b", 0, ""},
		{mysql, "ALTER USER t IDENTIFIED BY 'u'", 0, ""},
	} {
		st := &Statement{Text: c.sql, Schema: "shop", SQLMode: c.mode, Charset: "latin1"}
		if got := brief(Apply(st, c.srv, shop())); got != c.want {
			t.Errorf("%s\n got %s\nwant %s", c.sql, got, c.want)
		}
	}
}

// I6: what becomes of the primary key, and of NOT NULL, which names and keys of rows depend on.
func TestApplyKeys(t *testing.T) {
	mysql, maria := Server{Version: 80400}, Server{MariaDB: true, Version: 101106}
	for _, c := range []struct {
		srv  Server
		sql  string
		want string // ! is NOT NULL
	}{
		{mysql, "ALTER TABLE t RENAME COLUMN id TO a, RENAME COLUMN a TO id", "a#1! id b"},
		{mysql, "ALTER TABLE t CHANGE id a INT NOT NULL, CHANGE a id INT", "a#1! id b"},
		{mysql, "ALTER TABLE t RENAME COLUMN id TO a, RENAME COLUMN a TO zz", "a#1! zz b"},
		{mysql, "ALTER TABLE t CHANGE a id INT, CHANGE id a INT", "a#1! id b"},
		{mysql, "ALTER TABLE t DROP PRIMARY KEY, MODIFY id INT, ADD PRIMARY KEY (a)", "id a#1! b"},
		{mysql, "ALTER TABLE t DROP PRIMARY KEY", "id! a b"},
		{mysql, "ALTER TABLE t DROP PRIMARY KEY, DROP COLUMN id, ADD COLUMN id INT FIRST", "id a b"},
		{mysql, "ALTER TABLE t DROP COLUMN id, ADD COLUMN id BIGINT FIRST", "id#1! a b"},
		{mysql, "ALTER TABLE t DROP COLUMN id, CHANGE a id INT PRIMARY KEY", "id#1! b"},
		{mysql, "ALTER TABLE t DROP COLUMN id, RENAME COLUMN a TO id", ""},
		{mysql, "ALTER TABLE t DROP COLUMN id, CHANGE a id INT", ""},
		{mysql, "ALTER TABLE t DROP COLUMN id", "a b"},
		{mysql, "ALTER TABLE t DROP COLUMN a, ADD COLUMN a BIGINT", "id#1! b a"},
		{mysql, "CREATE TABLE t (id INT AUTO_INCREMENT, a INT, PRIMARY KEY (a), KEY (id))", "id! a#1!"},
		{mysql, "CREATE TABLE t (id INT AUTO_INCREMENT NULL, a INT PRIMARY KEY, KEY (id))", "id~ a#1!"},
		{mysql, "CREATE TABLE t (id INT NULL AUTO_INCREMENT, a INT PRIMARY KEY, KEY (id))", "id~ a#1!"},
		{maria, "CREATE TABLE t (a INT, s DATE, e DATE, PERIOD FOR p (s, e))", "a s! e!"},
		{maria, "ALTER TABLE t ADD s DATE, ADD e DATE, ADD PERIOD FOR p (s, e)", "id#1! a b s! e!"},
		{maria, "CREATE TABLE t (a INT, PERIOD FOR p)", ""},
		{maria, "ALTER TABLE t ADD SYSTEM VERSIONING", "id#1! a b row_start! row_end!"},
		{maria, "ALTER TABLE t ADD s TIMESTAMP(6) GENERATED ALWAYS AS ROW START, ADD e TIMESTAMP(6) GENERATED ALWAYS AS ROW END, ADD PERIOD FOR SYSTEM_TIME(s, e), ADD SYSTEM VERSIONING", "id#1! a b s! e!"},
		{maria, "ALTER TABLE t ADD SYSTEM VERSIONING, ADD s TIMESTAMP(6) AS ROW START, ADD e TIMESTAMP(6) AS ROW END, ADD PERIOD FOR SYSTEM_TIME(s, e)", "id#1! a b s! e!"},
		{maria, "ALTER TABLE t ADD ts TIMESTAMP AS (NOW())", "id#1! a b ts"},
	} {
		changes := Apply(&Statement{Text: c.sql, Schema: "shop", Charset: "latin1"}, c.srv, shop())
		if len(changes) != 1 {
			t.Fatalf("%s: %s", c.sql, brief(changes))
		}
		var cols []string
		if changes[0].Table != nil {
			for _, x := range changes[0].Table.Columns {
				n := x.Name
				if x.Key > 0 {
					n += fmt.Sprintf("#%d", x.Key)
				}
				switch {
				case x.AsLogged:
					n += "~"
				case !x.Nullable:
					n += "!"
				}
				cols = append(cols, n)
			}
		}
		if got := strings.Join(cols, " "); got != c.want {
			t.Errorf("%s\n got %s\nwant %s", c.sql, got, c.want)
		}
	}
}

// ENUM and SET values are normalized as the server does.
func TestApplyEnumValues(t *testing.T) {
	changes := Apply(&Statement{Text: `CREATE TABLE n (e ENUM('100\%','a\_b','it\'s','x\\y','q\z'))`, Schema: "shop"}, Server{Version: 80400}, shop())
	want := []string{`100\%`, `a\_b`, `it's`, `x\y`, `qz`}
	if len(changes) != 1 || changes[0].Table == nil || !slices.Equal(changes[0].Table.Columns[0].Members, want) {
		t.Errorf("%+v", changes)
	}
}

// I6: a name that could not be read may be any one that is not in ASCII, and nothing is known of what such a statement makes.
func TestApplyCorrupt(t *testing.T) {
	w := shop()
	w[tablename.Name{Schema: "shop", Table: "é"}] = &Table{Columns: []Column{column("x", 0)}}
	for sql, want := range map[string]string{
		"ALTER TABLE t ADD `\uFFFD` INT":                               "shop.t ?; shop.é ?",
		"ALTER TABLE t RENAME COLUMN a TO \uFFFD":                      "shop.t ?; shop.é ?",
		"ALTER TABLE `\uFFFD` ADD c INT":                               "shop.\uFFFD ?; shop.é ?",
		"CREATE TABLE n (`\uFFFD` INT)":                                "shop.n ?; shop.é ?",
		"CREATE TABLE n (a INT COMMENT '\uFFFD')":                      "shop.n (a)",
		"ALTER TABLE t ADD e ENUM('\uFFFD')":                           "shop.t ?",
		"ALTER TABLE t ADD c VARCHAR(3) DEFAULT '\uFFFD', COMMENT 'x'": "shop.t (id#1 a b c)",
		"ALTER TABLE é ADD c INT":                                      "shop.é (x c)",
		"CREATE VIEW n AS SELECT '\uFFFD'":                             "",
	} {
		changes := Apply(&Statement{Text: sql, Schema: "shop"}, Server{Version: 80400}, w)
		slices.SortFunc(changes, func(a, b Change) int { return strings.Compare(a.Name.String(), b.Name.String()) })
		sorted := strings.Split(want, "; ")
		slices.Sort(sorted)
		if got := brief(changes); got != strings.Join(sorted, "; ") {
			t.Errorf("%s: %s, want %s", sql, got, want)
		}
	}
}

// I5: executable comments follow the version of the server that wrote the statement, not the one that
// sends the binlog.
func TestApplyByWriter(t *testing.T) {
	for version, want := range map[int]string{0: "shop.t (id#1 a b c)", 80036: "shop.t (id#1 a b)", 80400: "shop.t (id#1 a b c)"} {
		if got := brief(Apply(&Statement{Text: "ALTER TABLE t COMMENT 'x' /*!80400 , ADD c INT */", Schema: "shop", Version: version}, Server{Version: 80400}, shop())); got != want {
			t.Errorf("%d: %s, want %s", version, got, want)
		}
	}
}

// I6: IF NOT EXISTS proves nothing about a database that may already exist.
func TestApplyDatabaseThatMayBeThere(t *testing.T) {
	w := shop()
	w[tablename.Name{Schema: "dark", Table: ""}] = nil
	for sql, want := range map[string]string{
		"CREATE DATABASE IF NOT EXISTS dark CHARACTER SET latin1": "dark ?", "CREATE DATABASE dark CHARACTER SET latin1": "dark latin1", "CREATE DATABASE IF NOT EXISTS shop CHARACTER SET latin1": "",
		"ALTER DATABASE dark CHARACTER SET gbk": "dark ?", "CREATE OR REPLACE DATABASE dark CHARACTER SET gbk": "dark gbk", "CREATE DATABASE IF NOT EXISTS fresh CHARACTER SET gbk": "fresh gbk",
	} {
		if got := brief(Apply(&Statement{Text: sql, Schema: "shop", Charset: "utf8mb4"}, Server{Version: 80400}, w)); got != want {
			t.Errorf("%s: %s, want %s", sql, got, want)
		}
	}
}

// I6: a statement never changes definitions that others hold.
func TestApplyChangesNothingOfBefore(t *testing.T) {
	w := shop()
	before := fmt.Sprintf("%+v %+v", *w[tablename.Name{Schema: "shop", Table: "t"}], *w[tablename.Name{Schema: "shop", Table: "u"}])
	for _, sql := range []string{"ALTER TABLE t DROP a, CHANGE b c INT FIRST, DROP PRIMARY KEY, RENAME v", "ALTER TABLE t ALTER a SET INVISIBLE, CONVERT TO CHARACTER SET latin1", "RENAME TABLE t TO x, u TO t"} {
		Apply(&Statement{Text: sql, Schema: "shop"}, Server{Version: 80400}, w)
	}
	if after := fmt.Sprintf("%+v %+v", *w[tablename.Name{Schema: "shop", Table: "t"}], *w[tablename.Name{Schema: "shop", Table: "u"}]); after != before {
		t.Errorf("before %s\nafter  %s", before, after)
	}
}

func TestParseVersion(t *testing.T) {
	for text, want := range map[string]int{"5.6.51": 50651, "8.4.0": 80400, "9.7.4-debug": 90704, "10.11.18-MariaDB-log": 101118, "10.2.44-MariaDB": 100244, "11": 110000, "": 0, "x": 0} {
		if got := ParseVersion(text); got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}

// FuzzApply: whatever the bytes are, what comes out makes sense, changes only tables that are named, and is the same again.
func FuzzApply(f *testing.F) {
	for _, sql := range []string{
		"CREATE TABLE t (a INT PRIMARY KEY, b VARCHAR(10) CHARACTER SET latin1 DEFAULT 'x', KEY ((a+1)))", "ALTER TABLE t ADD (c INT, d ENUM('a','b')), DROP a, CHANGE b e INT AFTER id",
		"RENAME TABLE t TO u, u TO t", "DROP DATABASE shop", "SET STATEMENT a=1 FOR ALTER TABLE t CONVERT TO CHARACTER SET utf8mb4", "CREATE TABLE a LIKE t /*!50000 x */ -- y", "CREATE SEQUENCE s",
		"CREATE TABLE t (b VARCHAR(0) CHARACTER ET latin1)",
	} {
		f.Add(sql, uint64(0), false, false)
		f.Add(sql, uint64(sqllex.ModeAnsiQuotes|sqllex.ModeNoBackslashEscapes|modeOracle|modeRealAsFloat), true, true)
	}
	f.Fuzz(func(t *testing.T, sql string, mode uint64, mariaDB, caseless bool) {
		st := &Statement{Text: sql, Schema: "shop", SQLMode: mode, Charset: "utf8mb4"}
		srv := Server{MariaDB: mariaDB, Version: 101106, Caseless: caseless}
		changes := Apply(st, srv, shop())
		if again := Apply(st, srv, shop()); brief(again) != brief(changes) {
			t.Fatalf("%s\n%s", brief(changes), brief(again))
		}
		seen := map[tablename.Name]bool{}
		for _, c := range changes {
			if seen[c.Name] || (c.State == Known) != (c.Table != nil) {
				t.Fatalf("%+v", changes)
			}
			seen[c.Name] = true
			if c.State != Known || c.Name.Table == "" {
				continue
			}
			names := map[string]bool{}
			for _, x := range c.Table.Columns {
				if names[strings.ToLower(x.Name)] || x.Name == "" {
					t.Fatalf("%s: columns %+v", sql, c.Table.Columns)
				}
				names[strings.ToLower(x.Name)] = true
			}
		}
	})
}
