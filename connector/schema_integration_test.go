//go:build integration

package connector

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// schemaFixture is a database on a server that logs no column names, with a
// saved schema history.
type schemaFixture struct {
	t     *testing.T
	s     *testenv.Server
	db    string
	exec  func(...string)
	saved *drawer
	marks int
}

// eachSchemaFixture runs a test on the shared servers without FULL metadata, and
// in the full tier on every server.
func eachSchemaFixture(t *testing.T, test func(*testing.T, *schemaFixture)) {
	for _, kind := range testenv.ByTier([]string{"mysql57"}, testenv.Kinds) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(t, newSchemaFixture(t, kind))
		})
	}
}

func newSchemaFixture(t *testing.T, kind string) *schemaFixture {
	s, db := nameless(t, kind, nil)
	f := &schemaFixture{t: t, s: s, db: db, exec: executor(t, s.Connect(db)), saved: &drawer{}}
	f.exec("SET NAMES utf8mb4", "SET sql_mode=''", "ALTER DATABASE "+db+" CHARACTER SET latin1")
	return f
}

// connector returns a connector as a restarted process would have it.
func (f *schemaFixture) connector(tables ...string) *Connector {
	patterns := []string{f.db + "*.*"}
	if len(tables) > 0 {
		patterns = []string{f.db + ".mark*"}
	}
	for _, table := range tables {
		patterns = append(patterns, f.db+"."+table)
	}
	return newConnectorWith(f.t, f.s, func(o *Options) { o.History = schema.NewHistory(f.saved) }, patterns...)
}

// now returns the end of the binlog without touching the history.
func (f *schemaFixture) now() event.Cursor { return start(f.t, newConnector(f.t, f.s, "latest")) }

// begin saves a history and returns a position that it covers.
func (f *schemaFixture) begin() event.Cursor {
	f.read(f.connector(), f.now())
	return f.now()
}

// run executes a script with one statement per line, in which $ is the database.
// It returns the expected rows, which are the lines that start with ">".
func (f *schemaFixture) run(script string) (want []string) {
	f.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(strings.ReplaceAll(script, "$", f.db))) {
		if row, ok := strings.CutPrefix(strings.TrimSpace(line), "> "); ok {
			want = append(want, row)
		} else {
			f.exec(line)
		}
	}
	return want
}

// read returns the rows up to the end of the binlog, with their unique keys.
func (f *schemaFixture) read(c *Connector, from event.Cursor) (rows []string) {
	f.t.Helper()
	f.marks++
	mark := fmt.Sprintf("%s.mark%d", f.db, f.marks)
	f.exec("CREATE TABLE " + mark + " (x INT)")
	for _, e := range readUntil(f.t, c, from, marker(mark)) {
		for _, row := range rowLines(f.t, []*event.Event{e}) {
			if e.Table.UniqueKey != nil {
				row += fmt.Sprint(" unique", e.Table.UniqueKey)
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// expect reads twice, the second time with what the first run saved.
func (f *schemaFixture) expect(from event.Cursor, want []string) {
	f.t.Helper()
	for _, pass := range []string{"first read", "replay"} {
		if got := f.read(f.connector(), from); !slices.Equal(got, want) {
			f.t.Fatalf("%s: got\n%s\nwant\n%s", pass, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

func (f *schemaFixture) expectStop(c *Connector, from event.Cursor, code errcode.Code, text string) {
	f.t.Helper()
	if err := readError(f.t, c, from); errcode.Of(err) != code || !strings.Contains(err.Error(), text) {
		f.t.Errorf("got %v, want %s with %q", err, code, text)
	}
}

func TestSchemaFollowsMigrations(t *testing.T) {
	eachSchemaFixture(t, func(t *testing.T, f *schemaFixture) {
		generated := "AS (c) /*M! STORED */"
		if f.s.Kind == "mysql56" { // has no generated columns
			generated = "DEFAULT CURRENT_TIMESTAMP"
		}
		f.run(`CREATE TABLE early (id INT PRIMARY KEY, e VARCHAR(9) /*!80013 , KEY k ((lower(e))) */)
			CREATE TABLE coded (pad INT, b INT NOT NULL, a INT NOT NULL, UNIQUE (pad), UNIQUE z (a, b), UNIQUE y (b))`)
		from := f.begin()
		f.expect(from, f.run(`
			INSERT INTO early VALUES (1, 'A')
			> i early: id=1 e=A
			CREATE DATABASE IF NOT EXISTS $n CHARACTER SET cp1251
			CREATE DATABASE IF NOT EXISTS $n CHARACTER SET latin1
			CREATE TABLE IF NOT EXISTS $n.t (id INT PRIMARY KEY, v VARCHAR(9))
			INSERT INTO $n.t VALUES (1, 'ж')
			> i t: id=1 v=ж
			ALTER TABLE $n.t DROP v
			DROP DATABASE $n
			CREATE TABLE hex (e ENUM(0x61, x'E9', b'1100010'), s SET(X'D0B6', 0b1100011) CHARACTER SET utf8)
			INSERT INTO hex VALUES (2, 3), (3, 1)
			> i hex: e=é s=ж,c
			> i hex: e=b s=ж
			CREATE TABLE stamp (c TIMESTAMP NULL, d TIMESTAMP `+generated+`)
			SET time_zone='+00:00', timestamp=86400
			INSERT INTO stamp (c) VALUES (NOW())
			> i stamp: c=1970-01-02 00:00:00 d=1970-01-02 00:00:00
			SET timestamp=DEFAULT
			INSERT INTO coded VALUES (1, 1, 1)
			> i coded: pad=1 b=1 a=1 unique[2 1]
			DROP INDEX z ON coded
			INSERT INTO coded VALUES (2, 2, 2)
			> i coded: pad=2 b=2 a=2 unique[1]
			ALTER TABLE coded MODIFY b INT NULL
			INSERT INTO coded VALUES (3, 3, 3)
			> i coded: pad=3 b=3 a=3
			ALTER TABLE coded CHANGE pad code INT NOT NULL AFTER a
			INSERT INTO coded VALUES (4, 4, 4)
			> i coded: b=4 a=4 code=4 unique[2]
			ALTER TABLE coded ADD PRIMARY KEY (a)
			INSERT INTO coded VALUES (5, 5, 5)
			> i coded: b=5 a=5 code=5
			DROP TABLE hex, stamp, coded`))
	})
}

// IF NOT EXISTS says nothing about a database that existed while it was not
// captured, or while the account could not see it.
func TestSchemaOfExistingDatabaseIsNotAssumed(t *testing.T) {
	testenv.FullOnly(t)
	for _, cause := range []string{"not captured", "created later", "not granted"} {
		t.Run(cause, func(t *testing.T) {
			f := newSchemaFixture(t, "mysql57")
			const create = "CREATE DATABASE $n CHARACTER SET cp1251\nCREATE TABLE $n.t (b CHAR, a CHAR)"
			t.Cleanup(func() { f.run("DROP DATABASE $n") })
			first, from := f.connector("t"), f.now()
			if cause == "created later" {
				f.read(first, from)
			}
			f.run(create)
			if cause == "not granted" {
				user := account(t, f.s, f.db, "REPLICATION SLAVE", "REPLICATION CLIENT")
				f.run("GRANT SELECT ON $.* TO " + user + "@'127.0.0.1'")
				first, from = f.connector(), f.now()
				first.opt.Config.Source.User, first.opt.Config.Source.Password = user, "x"
				first = assemble(first.opt)
			}
			f.read(first, from)
			from = f.now()
			f.expect(from, f.run(`
				CREATE DATABASE IF NOT EXISTS $n CHARACTER SET latin1
				CREATE TABLE IF NOT EXISTS $n.t (a CHAR, b CHAR)
				INSERT INTO $n.t VALUES ('ж', 'x')
				> i t: b=ж a=x`))
		})
	}
}

func TestSchemaUndoesReversibleStatements(t *testing.T) {
	eachSchemaFixture(t, func(t *testing.T, f *schemaFixture) {
		f.run(`CREATE TABLE t (id INT PRIMARY KEY, c INT, KEY old (c))
			CREATE TABLE u (a INT NOT NULL, b INT)
			CREATE TABLE m (a INT, b INT)`)
		from := f.now()
		want := f.run(`
			INSERT INTO t VALUES (1, 2)
			> i t: id=1 c=2
			INSERT INTO u VALUES (1, 2)
			> i u: a=1 b=2
			ALTER TABLE t ADD INDEX (c, id), DROP INDEX old, ALTER c SET DEFAULT 1, COMMENT 'x'
			CREATE TABLE IF NOT EXISTS t (other INT)
			ALTER TABLE t ADD v VARCHAR(5) FIRST
			INSERT INTO t VALUES ('é', 3, 4)
			> i t: v=é id=3 c=4
			ALTER TABLE t ENGINE=InnoDB, CHARACTER SET utf8, ADD (x INT, y INT)
			ALTER TABLE u ADD UNIQUE (a)
			INSERT INTO u VALUES (3, 4)
			> i u: a=3 b=4 unique[0]
			ALTER TABLE u ADD PRIMARY KEY (b)
			ALTER TABLE m MODIFY b INT FIRST
			INSERT INTO m VALUES (1, 2)
			> i m: b=1 a=2
			CREATE INDEX i ON m (a)
			RENAME TABLE t TO swap, u TO t, swap TO u, m TO renamed
			INSERT INTO u VALUES ('é', 5, 6, 7, 8)
			> i u: v=é id=5 c=6 x=7 y=8`)
		f.expect(from, want)
		f.run("DROP TABLE t, u, renamed")
		f.expect(from, want)
	})
}

// Each of these tables is altered before binlogmq reads its rows.
func TestSchemaBeforeLaterModify(t *testing.T) {
	for _, kind := range testenv.ByTier([]string{"mysql"}, testenv.Kinds) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f := newSchemaFixture(t, kind)
			template := f.s.Database()
			f.run("CREATE TABLE " + template + ".t (id INT UNSIGNED PRIMARY KEY, s VARCHAR(20), e ENUM('a','b')) CHARSET cp1251")
			f.run("CREATE TABLE old (id INT UNSIGNED PRIMARY KEY, s VARCHAR(20) CHARSET cp1251)")
			var want []string
			from := f.now()
			if f.s.MySQL8() { // its table maps have signedness and character sets
				want = f.run(`INSERT INTO old VALUES (4000000000, 'ж')
					> i old: id=4000000000 s=ж
					ALTER TABLE old MODIFY id BIGINT, CHANGE s text TEXT CHARSET utf8mb4`)
			}
			f.expect(from, want)
			from = f.now()
			want = f.run(`CREATE TABLE copied LIKE ` + template + `.t
				INSERT INTO copied VALUES (1, 'ж', 'b')
				> i copied: id=1 s=ж e=b
				SET NAMES binary
				CREATE TABLE loaded (s VARCHAR(20), e ENUM('é','ж')) CHARSET utf8mb4
				SET NAMES utf8mb4
				INSERT INTO loaded VALUES ('ж', 2)
				> i loaded: s=ж e=ж`)
			if kind != "mysql56" { // with GTIDs, it refuses CREATE TABLE ... SELECT
				want = append(want, f.run(`SET sql_mode=ANSI
					CREATE TABLE selected CHARSET utf8mb4 AS SELECT s, e FROM loaded
					> i selected: s=ж e=ж
					CREATE TABLE narrow CHARSET cp1251 AS SELECT s, 'é' COLLATE utf8mb4_bin w FROM copied
					> i narrow: s=ж w=é
					SET sql_mode=''
					ALTER TABLE selected MODIFY s VARCHAR(200)
					ALTER TABLE narrow MODIFY s VARCHAR(200) CHARSET utf8mb4, MODIFY w TEXT`)...)
			}
			f.run(`ALTER TABLE copied MODIFY s VARCHAR(200), MODIFY e ENUM('b','a')
				ALTER TABLE loaded MODIFY e ENUM('ж','é')`)
			if f.s.MariaDB() && kind != "mariadb102" {
				want = append(want, f.run(`CREATE TABLE links (id INT PRIMARY KEY, url VARCHAR(2048) UNIQUE) CHARSET utf8mb4
					INSERT INTO links VALUES (1, 'ж')
					> i links: id=1 url=ж
					ALTER TABLE links MODIFY url VARCHAR(3000)`)...)
			}
			if f.s.MySQL8() && kind != "mysql8020" {
				want = append(want, f.run(`SET sql_generate_invisible_primary_key=ON
					CREATE TABLE generated_key (e ENUM('a','b'))
					SET sql_generate_invisible_primary_key=OFF
					ALTER TABLE generated_key ADD tenant INT FIRST
					INSERT INTO generated_key VALUES (7, 'b')
					> i generated_key: my_row_id=1 tenant=7 e=b
					ALTER TABLE generated_key MODIFY e ENUM('b','a')`)...)
			}
			f.expect(from, want)
		})
	}
}

func TestSchemaStopsAtIrreversibleStatements(t *testing.T) {
	f := newSchemaFixture(t, "mysql")
	statements := []string{
		"ALTER TABLE # MODIFY b INT AFTER id", "ALTER TABLE # DROP a, ADD c INT", "ALTER TABLE # DROP PRIMARY KEY",
		"DROP TABLE #\nCREATE TABLE IF NOT EXISTS # (id INT PRIMARY KEY, b INT, a INT)",
	}
	for i := range statements {
		f.run(fmt.Sprintf("CREATE TABLE t%d (id INT PRIMARY KEY, a INT, b INT)", i))
	}
	from := f.now()
	for i, q := range statements {
		f.run(strings.ReplaceAll("INSERT INTO # VALUES (1, 2, 3)\n"+q, "#", fmt.Sprint("t", i)))
	}
	for i := range statements {
		f.expectStop(f.connector(fmt.Sprint("t", i)), from, errcode.SchemaAlteredLater, "cannot be undone")
	}
}

func TestSchemaWithUnloggedCharset(t *testing.T) {
	testenv.FullOnly(t)
	eachSchemaFixture(t, func(t *testing.T, f *schemaFixture) {
		from := f.begin()
		if f.s.Kind == "mysql56" { // does not flag the copy, so only a different width is noticed
			f.run("CREATE TEMPORARY TABLE wide (v CHAR) CHARSET utf8mb4\nCREATE TABLE widened LIKE wide\nINSERT INTO widened VALUES ('x')")
			f.expectStop(f.connector(), from, errcode.SchemaMismatch, "temporary table")
			return
		}
		f.expect(from, f.run(`
			CREATE TEMPORARY TABLE model (v VARCHAR(5)) CHARSET cp1251
			CREATE TABLE copied LIKE model
			INSERT INTO copied VALUES ('ж')
			> i copied: v=ж
			CREATE TEMPORARY TABLE wide (v VARCHAR(5)) CHARSET utf8mb4
			CREATE TABLE widened LIKE wide
			INSERT INTO widened VALUES ('ж')
			> i widened: v=ж
			SET sql_mode=ANSI
			CREATE TABLE selected CHARSET cp1251 AS SELECT * FROM copied
			> i selected: v=ж
			SET sql_mode=''
			INSERT INTO model VALUES ('ж')
			CREATE TABLE brief AS SELECT v, CONVERT('é' USING latin1) w FROM model
			> i brief: v=ж w=é
			DROP TABLE brief`))
		from = f.now()
		f.run("CREATE TABLE gone LIKE wide\nINSERT INTO gone VALUES ('ж')\nDROP TABLE gone")
		f.expectStop(f.connector(), from, errcode.SchemaCharsetUnknown, "temporary table")
	})
}

func TestSchemaMismatchNamesItsCause(t *testing.T) {
	f := newSchemaFixture(t, "mysql")
	user := account(t, f.s, f.db, "REPLICATION SLAVE", "REPLICATION CLIENT")
	// A column that the account cannot see looks like Aliyun's hidden key.
	f.run(`CREATE TABLE t (id INT PRIMARY KEY, secret INT)
		CREATE TABLE keyless (id INT, row_id BIGINT NOT NULL)
		GRANT SELECT (id) ON $.t TO ` + user + `@'127.0.0.1'
		GRANT SELECT (id) ON $.keyless TO ` + user + `@'127.0.0.1'`)
	from := f.now()
	f.run("INSERT INTO t VALUES (1, 2)\nINSERT INTO keyless VALUES (1, 2)")
	for table, code := range map[string]errcode.Code{"t": errcode.SchemaMismatch, "keyless": errcode.SchemaHiddenPrimaryKey} {
		c := f.connector(table)
		c.opt.Config.Source.User, c.opt.Config.Source.Password = user, "x"
		c = assemble(c.opt)
		f.expectStop(c, from, code, "column-level grants")
	}
}

// racingStore runs a function after Start has taken its position and before it
// reads the definitions.
type racingStore struct {
	drawer
	race func()
}

func (k *racingStore) Cursors(context.Context) ([]event.Position, error) {
	k.race()
	return nil, nil
}

func TestSchemaFirstStartDuringDDL(t *testing.T) {
	f := newSchemaFixture(t, "mysql")
	for alter, want := range map[string][]string{
		"MODIFY b INT FIRST": {"i t: b=4 a=3"},
		"ADD c INT":          {"i t: a=1 b=2", "i t: a=3 b=4 c=NULL"},
	} {
		f.run("CREATE TABLE t (a INT, b INT)")
		store := &racingStore{race: sync.OnceFunc(func() { f.run("INSERT INTO t VALUES (1, 2)\nALTER TABLE t " + alter) })}
		c := newConnectorWith(t, f.s, func(o *Options) { o.History = schema.NewHistory(store) }, f.db+".*")
		from := start(t, c)
		f.run("INSERT INTO t (a, b) VALUES (3, 4)\nDROP TABLE t")
		if got := f.read(c, from); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", alter, got, want)
		}
	}
}

func TestSchemaRereadsTablesAlteredDuringTheRead(t *testing.T) {
	f := newSchemaFixture(t, "mysql")
	f.run("CREATE TABLE busy (a INT)\nCREATE TABLE quiet (a INT)")
	c := f.connector()
	s, sv, err := c.servers.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	k := c.defs.Catalog(t.Context(), s.Address, sv)
	defer k.Close()
	busy, columns := tablename.Name{Schema: f.db, Table: "busy"}, 1
	all, _, err := k.Tables(true, c.opt.tables(sv).MatchSchema, nil, func(_, _ event.Position, _ map[tablename.Name]*ddl.Table) (map[tablename.Name]bool, error) {
		if columns == 8 {
			return nil, nil
		}
		columns++
		f.run(fmt.Sprintf("ALTER TABLE busy ADD c%d INT", columns))
		return map[tablename.Name]bool{busy: true}, nil
	})
	if err != nil || len(all) != 3 || len(all[busy].Columns) != 8 {
		t.Errorf("got %v, %v", all, err)
	}
}

// deleteFields removes fields at any depth of a JSON document.
func deleteFields(value any, fields ...string) {
	switch v := value.(type) {
	case map[string]any:
		maps.DeleteFunc(v, func(name string, _ any) bool { return slices.Contains(fields, name) })
		deleteFields(slices.Collect(maps.Values(v)), fields...)
	case []any:
		for _, element := range v {
			deleteFields(element, fields...)
		}
	}
}

func TestSchemaHistorySavedWithoutKeys(t *testing.T) {
	f := newSchemaFixture(t, "mysql")
	f.run("CREATE TABLE base (pad INT, a INT NOT NULL UNIQUE)\nCREATE TABLE later (a INT NOT NULL)\nCREATE TABLE lost LIKE base")
	from := f.begin()
	f.run("CREATE TABLE followed LIKE base")
	f.read(f.connector(), from)
	var document any
	err := json.Unmarshal(f.saved.data, &document)
	if err != nil {
		t.Fatal(err)
	}
	deleteFields(document, "keys", "databases")
	if f.saved.data, err = json.Marshal(document); err != nil {
		t.Fatal(err)
	}
	want := f.run(`
		INSERT INTO base VALUES (1, 2)
		> i base: pad=1 a=2 unique[1]
		INSERT INTO followed VALUES (1, 2)
		> i followed: pad=1 a=2 unique[1]
		INSERT INTO later VALUES (1)
		> i later: a=1
		ALTER TABLE later ADD UNIQUE (a)
		INSERT INTO later VALUES (2)
		> i later: a=2 unique[0]
		INSERT INTO lost VALUES (1, 2)
		> i lost: pad=1 a=2
		DROP TABLE lost`)
	f.expect(from, want)
	f.run("DROP TABLE base, followed, later")
	f.expect(from, want)
}

func TestSchemaOfManyTenants(t *testing.T) {
	testenv.FullOnly(t) // creates thousands of tables
	t.Parallel()
	const tables, columns = 8000, 40
	s := testenv.NewMySQL(t, "mysql57", "--sync-frm=OFF")
	var wide strings.Builder
	for i := range columns {
		fmt.Fprintf(&wide, ", c%d TINYINT", i)
	}
	for _, alike := range []bool{true, false} {
		f := &schemaFixture{t: t, s: s, db: s.Database(), saved: &drawer{}}
		f.exec = executor(t, s.Connect(f.db))
		for i := range tables {
			distinct := fmt.Sprintf(", own%d INT", i)
			if alike {
				distinct = ""
			}
			f.exec(fmt.Sprintf("CREATE TABLE t%d (id INT PRIMARY KEY%s%s) ENGINE=MyISAM", i, &wide, distinct))
		}
		from := f.now()
		var captured []string
		if !alike {
			captured = []string{"t1"}
			f.expectStop(f.connector(), from, errcode.SchemaHistoryTooLarge, "several pipelines")
			if !slices.ContainsFunc(f.connector().Check(t.Context()), func(x finding.Finding) bool {
				return strings.Contains(x.Summary(), errcode.SchemaHistoryTooLarge.Tag())
			}) {
				t.Error("check does not report the limit")
			}
		}
		f.read(f.connector(captured...), from)
		f.run("INSERT INTO t1 (id) VALUES (1)\nDROP TABLE t1\nRENAME TABLE t99 TO t1\nINSERT INTO t1 (id) VALUES (2)")
		if got := f.read(f.connector(captured...), from); len(got) != 2 || !strings.HasPrefix(got[1], "i t1: id=2 c0=NULL") {
			t.Errorf("got %.40q", got)
		}
		if size := len(f.saved.data); size > 1<<20 {
			t.Errorf("the history has %d bytes", size)
		}
	}
}

func TestInterruptedFirstStartReturnsNoCursor(t *testing.T) {
	s := testenv.MySQL(t, "mysql")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c := newConnectorWith(t, s, func(o *Options) {
		o.Config.Start, o.History = "latest", schema.NewHistory(&racingStore{race: cancel})
	}, s.Database()+".*")
	if cursor, err := c.Start(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got cursor %v and error %v", cursor, err)
	}
}
