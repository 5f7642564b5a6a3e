//go:build integration

package connector

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// excerpts reads tables of a server in chunks.
type excerpts struct {
	t  *testing.T
	s  *testenv.Server
	c  *Connector
	k  *tableread.Reader
	db string
}

func newExcerpts(t *testing.T, s *testenv.Server, change func(*Options)) *excerpts {
	t.Helper()
	db := s.Database()
	c := newConnectorWith(t, s, change, db+".*")
	x := &excerpts{t: t, s: s, c: c, k: c.tableReader(), db: db}
	x.k.Settle = 50 * time.Millisecond // nobody writes to the tables
	t.Cleanup(x.k.Close)
	return x
}

func (x *excerpts) query(table string) tableread.Query {
	return tableread.Query{
		Table: tablename.Name{Schema: x.db, Table: table}, Rows: 7, Bytes: 1 << 20, Timeout: time.Minute,
	}
}

// read reads a chunk at the end of the binlog.
func (x *excerpts) read(q tableread.Query) (*tableread.Chunk, error) {
	x.t.Helper()
	ctx, cancel := context.WithTimeout(x.t.Context(), 5*time.Minute)
	defer cancel()
	binlogEnd, err := x.c.End(ctx)
	if err != nil {
		x.t.Fatal(err)
	}
	got, err := x.readAfter(ctx, binlogEnd, q)
	if err == nil && got.Definition != nil {
		if !got.High.Reached(&event.Position{File: binlogEnd.File, Offset: binlogEnd.Offset, ServerUUID: binlogEnd.ServerUUID}) {
			x.t.Errorf("the binlog ended at %v, and at %v when the rows had been read", binlogEnd, got.High)
		}
		if age := time.Since(time.UnixMicro(got.Time)); age > time.Hour || age < -time.Hour {
			x.t.Errorf("read at %v", time.UnixMicro(got.Time))
		}
	}
	return got, err
}

// text returns the rows of a chunk as text.
func (x *excerpts) text(got *tableread.Chunk) (all []string) {
	x.t.Helper()
	return rowTexts(x.t, got.Event())
}

func rowTexts(t *testing.T, e *event.Event) (all []string) {
	var s event.Scanner
	for s.Reset(e); s.Next(); {
		var row []string
		for _, v := range slices.Concat(s.Row().Before, s.Row().After) {
			text, err := v.AppendText(nil)
			if err != nil && !v.IsNull() {
				t.Error(err)
			}
			row = append(row, string(text))
		}
		all = append(all, strings.Join(row, "|"))
	}
	if s.Err() != nil {
		t.Error(s.Err())
	}
	return all
}

func (x *excerpts) readAfter(ctx context.Context, position event.Position, q tableread.Query) (*tableread.Chunk, error) {
	q.After.Position = position
	return x.k.Read(ctx, q)
}

// checkKeys splits a table's range and looks up each row by its key.
func (x *excerpts) checkKeys(table string, all []string) {
	t, q := x.t, x.query(table)
	q.Rows = 39
	first, err := x.k.Read(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	q.Definition, q.Key, q.Most, q.Rows = first.Definition, first.Definition.Key, first.Rest.Most, 25
	low, high := q, q
	if low.Most, err = x.k.Split(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	high.Last = low.Most
	a, _ := x.walk(low)
	b, _ := x.walk(high)
	if len(a) != 25 || !slices.Equal(append(a, b...), all) {
		t.Errorf("%s is split into %q and %q", table, a, b)
	}
	var keys [][]byte
	var s event.Scanner
	for s.Reset(first.Event()); s.Next(); {
		keys = append(keys, snapshot.KeyImage(q.Definition.Table, s.Row().After))
	}
	q.Rows = len(keys)
	for absent, want := range map[bool]int{false: len(keys), true: 0} {
		if got, err := x.k.Lookup(t.Context(), q, snapshot.Layout(q.Definition.Table), keys, absent); err != nil {
			t.Errorf("%s: %v", table, err)
		} else if len(got.Ends) != want {
			t.Errorf("%s: a lookup with absent=%t finds %d rows", table, absent, len(got.Ends))
		}
	}
}

// walk reads a table to its end.
func (x *excerpts) walk(q tableread.Query) (all []string, chunks int) {
	x.t.Helper()
	for {
		got, err := x.read(q)
		if err != nil {
			x.t.Fatalf("%s: %v", q.Table, err)
		}
		if got.Definition == nil || got.Restarted {
			x.t.Fatalf("%s: gone %t, begun %t", q.Table, got.Definition == nil, got.Restarted)
		}
		if q.Definition = got.Definition; q.Definition.Key == nil {
			err := x.k.WithScan(x.t.Context(), "", func(scan *tableread.Scan) error {
				return scan.WithView(x.t.Context(), q, func(_ context.Context, view tableread.View) error {
					return view.Scan(func(c *tableread.Chunk) error {
						all, chunks = append(all, x.text(c)...), chunks+1
						return nil
					})
				})
			})
			if err != nil {
				x.t.Fatal(err)
			}
			return all, chunks
		}
		if len(got.Ends) > q.Rows {
			x.t.Errorf("%s: %d rows at once", q.Table, len(got.Ends))
		}
		all = append(all, x.text(got)...)
		if chunks++; chunks > 200 {
			x.t.Fatalf("%s does not end", q.Table)
		}
		if got.End {
			return all, chunks
		}
		q.Key, q.Last, q.Most = got.Definition.Key, got.Rest.Last, got.Rest.Most
	}
}

// TestSnapshotChunks reads tables whose keys, names and engines are of all kinds: every row comes once.
func TestSnapshotChunks(t *testing.T) {
	for _, kind := range testenv.ByTier([]string{"mysql"}, testenv.Kinds) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := testenv.MySQL(t, kind)
			x := newExcerpts(t, s, func(*Options) {})
			odd := "odd ``-\\ tøst 表"
			descending := ""
			if s.MySQL8() || kind == "mariadb11" || kind == "mariadb114" {
				descending = " DESC"
			}
			const big5 = "CONCAT(ELT(1+n%4, _big5 X'C6F9', _big5 X'C6A6', _big5 X'C6A63F', _big5 X'C6F93F'), n%9), n"
			tables := map[string][2]string{ // definition, values of row n
				"number":   {"(id INT PRIMARY KEY, v VARCHAR(20))", "n*3-100, CONCAT('v', n)"},
				"unsigned": {"(id BIGINT UNSIGNED PRIMARY KEY, v INT)", "18446744073709551615-n, n"},
				"text":     {"(id VARCHAR(20) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci PRIMARY KEY, v INT)", "CONCAT(IF(n%2, 'ä', 'B'), CHAR(65+n%26), IF(n%3, _utf8mb4 X'F09F9880', ' '), n), n"},
				"latin":    {"(id VARCHAR(20) CHARACTER SET latin1 COLLATE latin1_german2_ci PRIMARY KEY, v INT)", "CONCAT(_latin1 X'DF', IF(n%2, 'ss', 'S'), n, ''''), n"},
				// By this collation servers sort otherwise than they compare.
				"part":    {"(id VARCHAR(20) CHARACTER SET big5, n INT, pad VARCHAR(9) DEFAULT '' NOT NULL, PRIMARY KEY (pad(3), id, n))", big5 + ", ''"},
				"turned":  {"(id VARCHAR(20) CHARACTER SET big5, n INT, PRIMARY KEY (id, n" + descending + "))", big5},
				"hash":    {"(id VARCHAR(20) CHARACTER SET big5, n INT, PRIMARY KEY (id, n)) ENGINE=MEMORY", big5},
				"isam":    {"(id VARCHAR(20) CHARACTER SET big5, n INT, pad CHAR(99), PRIMARY KEY (id, n)) ENGINE=MyISAM", big5 + ", 'x'"},
				"bytes":   {"(id VARBINARY(20) PRIMARY KEY, v INT)", "CONCAT(UNHEX('00'), CHAR(n), '\\'', n), n"},
				"several": {"(a INT, b VARCHAR(10) CHARACTER SET utf8mb4, c DATETIME(3), v INT, PRIMARY KEY (a" + descending + ", b, c" + descending + "))", "n%4, CONCAT('k', n%3), TIMESTAMP'2026-01-01 00:00:00.5' + INTERVAL n DAY, n"},
				// So does the key of these, and its numbers, bytes and times are compared as what they are (I3).
				"labels":   {"(e ENUM('3','b','1','x'), s SET('9','2'), n INT, PRIMARY KEY (e, s, n" + descending + "))", "1+n%4, 1+n%3, n"},
				"prefixed": {"(e ENUM('3','b','1','x') CHARACTER SET big5, s VARCHAR(20) CHARACTER SET big5, n INT, PRIMARY KEY (e, s(10), n))", "1+n%4, " + big5[:len(big5)-3] + ", n"},
				"mixed":    {"(b BIT(12), y YEAR, t TIME(2), d DECIMAL(9,3), v VARBINARY(9), w BINARY(4), p VARCHAR(20), PRIMARY KEY (b, y, t, d, v, w, p(3)))", "n&1, 2000+(n&2), SEC_TO_TIME(n&4), (n&8)/1000-1, IF(n&16, '', '\\0'), IF(n&32, 'a\\0b', 'a'), 'x'"},
				"enum":     {"(id ENUM('z','b','a''','x'), n INT, PRIMARY KEY (id, n))", "1+n%4, n"},
				"decimals": {"(id DECIMAL(20,5) PRIMARY KEY, v FLOAT)", "n*1.00001-20, n/3"},
				"double":   {"(id DOUBLE PRIMARY KEY)", "n/7"},
				"days":     {"(id DATE, t TIME(2), y YEAR, PRIMARY KEY (id, t, y))", "DATE'2020-02-28' + INTERVAL n%5 DAY, SEC_TO_TIME(n), 2000+n%3"},
				"stamps":   {"(id TIMESTAMP(6) DEFAULT '2020-01-01 00:00:00' PRIMARY KEY)", "TIMESTAMP'2026-03-29 00:30:00.000001' + INTERVAL n HOUR"},
				"bits":     {"(id BIT(12) PRIMARY KEY)", "n*11"},
				"myisam":   {"(id INT PRIMARY KEY) ENGINE=MyISAM", "n"},
				"memory":   {"(id INT PRIMARY KEY) ENGINE=MEMORY", "n"},
				"parts":    {"(id INT, n INT, PRIMARY KEY (id, n)) PARTITION BY HASH (n) PARTITIONS 3", "n, n*2"},
				"keyless":  {"(id INT, v INT)", "n%5, 1"},
				"nullable": {"(id INT NULL UNIQUE, v INT)", "n, 1"},
				"unique":   {"(v INT NULL UNIQUE, id INT NOT NULL UNIQUE)", "NULL, n"},
				"empty":    {"(id INT PRIMARY KEY)", ""},
				"Upper":    {"(id INT PRIMARY KEY)", "n"},
				odd:        {"(`" + odd + "` INT PRIMARY KEY, `select` INT)", "n, n"},
			}
			if s.MySQL8() {
				tables["lob"] = [2]string{"(id INT PRIMARY KEY, j JSON, g GEOMETRY)", "n, JSON_OBJECT('a', n), ST_GeomFromText('POINT(1 2)')"}
			}
			if s.MariaDB() && kind != "mariadb102" {
				tables["versioned"] = [2]string{"(id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING", "n, n"}
				tables["ids"] = [2]string{"(u UUID, i INET6, p VARCHAR(20), PRIMARY KEY (u, i, p(3)))", "CONCAT('6ccd780c-baba-1026-9564-5b8c65602', LPAD(HEX(n%7*70), 3, '0')), CONCAT('::', HEX(n)), 'x'"}
				tables["uuid"] = [2]string{"(id UUID PRIMARY KEY)", "CONCAT('6ccd780c-baba-1026-9564-5b8c656024', LPAD(HEX(n), 2, '0'))"}
				s.Exec("CREATE SEQUENCE " + x.db + ".seq")
			}
			s.Exec("USE " + x.db)
			s.Exec("SET NAMES utf8mb4")
			s.Exec("SET sql_mode=''")
			s.Exec("CREATE VIEW seen AS SELECT 1")
			var names, numbers []string
			for n := 1; n <= 40; n++ {
				numbers = append(numbers, fmt.Sprintf("SELECT %d AS n", n))
			}
			for name, d := range tables {
				names = append(names, strings.ReplaceAll(name, "``", "`"))
				s.Exec("CREATE TABLE `" + name + "` " + d[0])
				if d[1] == "" {
					continue
				}
				s.Exec("INSERT INTO `" + name + "` SELECT " + d[1] + " FROM (" + strings.Join(numbers, " UNION ALL ") + ") q")
			}
			slices.Sort(names)
			wanted, err := tablefilter.New([]string{x.db + ".*", "!(?-i)*.Upper"})
			if err != nil {
				t.Fatal(err)
			}
			listed, _, err := x.k.List(t.Context(), "", wanted)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, n := range listed {
				got = append(got, n.Table)
			}
			if want := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == "Upper" }); !slices.Equal(got, want) {
				t.Errorf("tables %q, want %q", got, want)
			}
			for _, name := range names {
				all, chunks := x.walk(x.query(name))
				want, atOnce := 40, 6
				switch name {
				case "empty":
					want, atOnce = 0, 1
				case "keyless", "nullable":
				default:
					x.checkKeys(name, all)
				}
				distinct := slices.Compact(slices.Sorted(slices.Values(all)))
				if name == "keyless" && len(distinct) == 5 {
					distinct = all
				}
				if len(all) != want || len(distinct) != want || chunks != atOnce {
					t.Errorf("%s: %d rows, %d of them distinct, in %d chunks: %q", name, len(all), len(distinct), chunks, all)
				}
			}

			// A condition.
			q := x.query("number")
			q.Where = "id > 0 AND v <> 'v40' OR v = 'v1' # and more"
			if all, chunks := x.walk(q); len(all) != 7 || chunks != 6 { // n 1, 34 to 39
				t.Errorf("with a condition %d rows in %d chunks: %q", len(all), chunks, all)
			}
			for _, bad := range []string{"nosuch = 1", "id = = 1", "id = (SELECT 1 UNION SELECT 2)"} {
				q.Where = bad
				var stop *StopError
				if _, err := x.read(q); !errors.As(err, &stop) || !strings.Contains(err.Error(), bad) || !strings.Contains(err.Error(), x.db+".number") {
					t.Errorf("condition %q: %v", bad, err)
				}
			}
			q = x.query("keyless")
			q.Where = "id = 3"
			if all, _ := x.walk(q); len(all) != 8 {
				t.Errorf("with a condition %d rows", len(all))
			}

			// Limits (I9).
			q = x.query("text")
			q.Bytes, q.Rows = 40, 40
			if _, chunks := x.walk(q); chunks < 5 {
				t.Errorf("%d chunks of about 40 bytes", chunks)
			}

			var stop *StopError
			// I3: an end that cannot be is no end.
			if first, err := x.read(x.query("number")); err != nil {
				t.Error(err)
			} else {
				for _, where := range []string{"", "v <> 'v40'"} {
					q = x.query("number")
					q.Where = where
					q.Key, q.Last, q.Most = first.Definition.Key, []string{"21"}, first.Rest.Most
					if _, err := x.read(q); !errors.As(err, &stop) || !strings.Contains(err.Error(), "does not find its last row") {
						t.Errorf("the last row is not found: %v", err)
					}
				}
			}

			// What happens between two chunks.
			first, err := x.read(x.query("several"))
			if err != nil {
				t.Fatal(err)
			}
			q = x.query("several")
			q.Key, q.Last, q.Most = first.Definition.Key, first.Rest.Last, first.Rest.Most
			s.Exec("ALTER TABLE several ADD w INT DEFAULT 5 FIRST")
			if next, err := x.read(q); err != nil || next.Restarted || len(next.Ends) != 7 || len(next.Definition.Table.Columns) != 5 {
				t.Errorf("after a column was added: %+v, %v", next, err)
			}
			s.Exec("ALTER TABLE several MODIFY b VARCHAR(10) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin")
			if next, err := x.read(q); err != nil || !next.Restarted || len(next.Ends) != 7 {
				t.Errorf("after the key's collation was changed: %+v, %v", next, err)
			}
			s.Exec("TRUNCATE TABLE several")
			if next, err := x.read(q); err != nil || len(next.Ends) != 0 || !next.End {
				t.Errorf("after all rows were deleted: %+v, %v", next, err)
			}
			s.Exec("DROP TABLE several")
			if next, err := x.read(q); err != nil || next.Definition != nil {
				t.Errorf("after the table was dropped: %+v, %v", next, err)
			}
			s.Exec("CREATE VIEW several AS SELECT 1 AS a")
			if next, err := x.read(q); err != nil || next.Definition != nil {
				t.Errorf("after a view replaced it: %+v, %v", next, err)
			}
		})
	}
}

// TestSnapshotStatementsAreDisturbed: what is locked, slow or killed is given up, and read by the next attempt.
func TestSnapshotStatementsAreDisturbed(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, kind := range testenv.Kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := testenv.MySQL(t, kind)
			x := newExcerpts(t, s, func(o *Options) { o.Config.Source.MaxEvent = 1 << 20 })
			s.Exec("USE " + x.db)
			s.Exec("CREATE TABLE a (id INT PRIMARY KEY, v LONGBLOB)")
			s.Exec("INSERT INTO a VALUES (1, 'x'), (2, 'y'), (3, 'z')")
			whole := func() {
				t.Helper()
				if got, err := x.read(x.query("a")); err != nil || len(got.Ends) != 3 {
					t.Errorf("afterwards: %+v, %v", got, err)
				}
			}
			other := s.Connect(x.db)
			do := func(c *client.Conn, sql string) {
				t.Helper()
				if _, err := c.Execute(sql); err != nil {
					t.Fatalf("%s: %v", sql, err)
				}
			}

			// The table is locked. The SELECT must give up soon, because it would block other sessions.
			do(other, "LOCK TABLES a WRITE")
			begin := time.Now()
			if _, err := x.read(x.query("a")); err == nil || !tableread.Transient(err) {
				t.Errorf("of a locked table: %v", err)
			} else if took := time.Since(begin); took > 5*time.Minute { // by itself it would wait for a day
				t.Errorf("a locked table was waited for %v", took)
			}
			do(other, "UNLOCK TABLES")
			whole()

			// It takes too long: the server ends it, or we do.
			q := x.query("a")
			q.Timeout = time.Second
			q.Where = "SLEEP(200) = 0"
			begin = time.Now()
			if _, err := x.read(q); !errors.Is(err, tableread.ErrTimeout) {
				t.Errorf("of a slow statement: %v", err)
			} else if took := time.Since(begin); took > 150*time.Second {
				t.Errorf("a slow statement took %v", took)
			}
			whole()

			// An abandoned SELECT must not keep the table's lock (I11).
			q.Timeout, q.Where = 4*time.Minute, "BENCHMARK(1e11, id+1) = 0" // unlike SLEEP, it ignores a closed connection
			running := func() bool {
				return len(s.Query("SELECT 1 FROM information_schema.processlist WHERE user='"+s.ReplUser+"' AND info LIKE '%"+x.db+"%BENCHMARK%'")) > 0
			}
			ctx, cancel := context.WithCancel(t.Context())
			var abandoned sync.WaitGroup
			abandoned.Go(func() { _, _ = x.k.Read(ctx, q) }) // it is canceled
			wait(t, running)
			cancel()
			abandoned.Wait()
			wait(t, func() bool { return !running() })

			// It is killed; or its connection is.
			for _, what := range []string{"QUERY ", ""} {
				var wg sync.WaitGroup
				wg.Go(func() {
					q := x.query("a")
					q.Where = "SLEEP(300) = 0 AND 'killed' <> ''"
					if got, err := x.read(q); err == nil && len(got.Ends) == 3 {
						t.Errorf("a statement was not killed: %+v", got)
					}
				})
				killed := false
				for until := time.Now().Add(3 * time.Minute); !killed && time.Now().Before(until); time.Sleep(20 * time.Millisecond) {
					r, err := other.Execute("SELECT id FROM information_schema.processlist WHERE user='" + s.ReplUser + "' AND db IS NULL AND info LIKE '%" + x.db + "%SLEEP(300) = 0 AND ''killed''%'")
					if err != nil {
						t.Fatal(err)
					}
					for i := range r.RowNumber() {
						id, _ := r.GetString(i, 0)
						_, err := other.Execute("KILL " + what + id)
						killed = killed || err == nil
					}
				}
				wg.Wait()
				if !killed {
					t.Errorf("nothing was there to be killed")
				}
				whole()
			}

			// A row above the size limit for binlog rows.
			s.Exec("INSERT INTO a VALUES (4, REPEAT('q', 1100000))")
			var stop *StopError
			if _, err := x.read(x.query("a")); !errors.As(err, &stop) || !strings.Contains(err.Error(), "max_event") || !strings.Contains(err.Error(), "SNAPSHOT_ROW_TOO_LARGE") {
				t.Errorf("of a large row: %v", err)
			}
			s.Exec("UPDATE a SET v=REPEAT('q', 9000000) WHERE id=4")
			if _, err := x.read(x.query("a")); !errors.As(err, &stop) || !strings.Contains(err.Error(), "max_event") {
				t.Errorf("of a huge row: %v", err)
			}
			s.Exec("DELETE FROM a WHERE id=4")
			whole()

			// Rows that are much larger than expected make the reader abandon their result.
			s.Exec("UPDATE a SET v=REPEAT('q', 500000)")
			small := x.query("a")
			small.Bytes = 1000
			if got, err := x.read(small); err != nil || len(got.Ends) != 1 || got.End {
				t.Errorf("of an abandoned result: %v", err)
			}
			s.Exec("UPDATE a SET v='x'")
			whole()

			// Another server than the stream's, which is one of a group.
			if _, err := x.readAfter(t.Context(), event.Position{ServerUUID: "another", File: "x.000001", Offset: 4}, x.query("a")); err == nil || !strings.Contains(err.Error(), "another") {
				t.Errorf("of another server: %v", err)
			}
			whole()
		})
	}
}

// I4: SELECTs wait until they show what the stream has shown, which it does before the tables do.
func TestSnapshotWaitsForLoggedCommits(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.InTier("mysql84", "mariadb", "mysql97", "mysql56", "mariadb11", "mariadb114", "mariadb102") {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := testenv.MySQL(t, kind)
			x := newExcerpts(t, s, func(*Options) {})
			s.Exec("USE " + x.db)
			s.Exec("CREATE TABLE a (id INT PRIMARY KEY)")
			other := s.Connect(x.db)
			for end := time.Now().Add(5 * time.Minute); !x.waits(other); {
				if time.Now().After(end) {
					t.Fatal("it never waited")
				}
				s.Exec("TRUNCATE TABLE a") // somebody else has written to the binlog of the shared server meanwhile
			}
		})
	}
}

// waits reports whether a chunk waited for the binlog to reach a position, and checks that position.
// On MariaDB, other writers may advance it too.
func (x *excerpts) waits(other *client.Conn) bool {
	x.t.Helper()
	binlogEnd, err := x.c.End(x.t.Context())
	if err != nil {
		x.t.Fatal(err)
	}
	commit := []string{"INSERT INTO a VALUES (1)"}
	if x.s.MariaDB() {
		binlogEnd.Offset++ // inside of what comes next
	} else {
		g := event.GTID{SID: [16]byte(append([]byte(x.db), make([]byte, 16)...)[len(x.db)-8:]), Seq: 1}
		binlogEnd.GTIDs.Add(g)
		commit = []string{"SET gtid_next='" + g.String() + "'", commit[0], "SET gtid_next='AUTOMATIC'"}
	}
	type answer struct {
		got *tableread.Chunk
		err error
	}
	answers := make(chan answer, 1)
	go func() {
		got, err := x.readAfter(x.t.Context(), binlogEnd, x.query("a"))
		answers <- answer{got, err}
	}()
	select {
	case a := <-answers:
		if end, err := x.c.End(x.t.Context()); err == nil && x.s.MariaDB() && (end.File != binlogEnd.File || end.Offset > binlogEnd.Offset) {
			return false
		}
		x.t.Fatalf("it did not wait: %+v, %v", a.got, a.err)
	case <-time.After(300 * time.Millisecond):
	}
	for _, sql := range commit {
		if _, err := other.Execute(sql); err != nil {
			x.t.Fatal(err)
		}
	}
	a := <-answers
	if a.err != nil || len(a.got.Ends) != 1 {
		if x.s.MariaDB() && a.err == nil && (a.got.High.File != binlogEnd.File || a.got.High.Offset > binlogEnd.Offset) {
			return false
		}
		x.t.Errorf("%+v, %v", a.got, a.err)
	}
	return true
}

// writing is a connection that reports each write before performing it.
type writing struct {
	net.Conn
	before func([]byte)
}

func (w *writing) Write(p []byte) (int, error) {
	w.before(p)
	return w.Conn.Write(p)
}

// Rows that come between the look for the end of a chunk and its rows push none of them out (I3).
func TestSnapshotWithConditionWhileRowsCome(t *testing.T) {
	for _, kind := range testenv.InTier("mysql", "mysql56") {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := testenv.MySQL(t, kind)
			x := newExcerpts(t, s, func(*Options) {})
			s.Exec("USE " + x.db)
			s.Exec("CREATE TABLE a (id INT PRIMARY KEY)")
			for id := 10; id <= 100; id += 10 {
				s.Exec(fmt.Sprintf("INSERT INTO a VALUES (%d)", id))
			}
			other := s.Connect(x.db)
			var data tableread.SQLSession
			x.k.Connect = func(ctx context.Context, uuid string) (_ tableread.SQLSession, err error) {
				data, err = x.c.connectTo(ctx, uuid)
				return data, err
			}
			if _, err := x.read(x.query("a")); err != nil { // the link is there
				t.Fatal(err)
			}
			for _, most := range []int{4, 20} { // with and without reaching the end of the table
				q := x.query("a")
				q.Rows = most
				var all []string
				for n := 0; ; n++ {
					if n == 50 {
						t.Fatal("it does not end")
					}
					b := data.Conn().Conn
					link := b.Conn
					b.Conn = &writing{link, func(p []byte) {
						if n > 0 || !strings.Contains(string(p), "(id > 0") {
							return
						}
						for id := 1; id <= 30; id++ {
							if id%10 > 0 {
								if _, err := other.Execute(fmt.Sprintf("INSERT INTO a VALUES (%d)", id)); err != nil {
									t.Error(err)
								}
							}
						}
					}}
					q.Where = "id > 0"
					got, err := x.read(q)
					b.Conn = link
					if err != nil {
						t.Fatal(err)
					}
					all = append(all, x.text(got)...)
					if got.End {
						break
					}
					q.Key, q.Last, q.Most = got.Definition.Key, got.Rest.Last, got.Rest.Most
				}
				for id := 10; id <= 100; id += 10 {
					if !slices.Contains(all, fmt.Sprint(id)) {
						t.Errorf("in chunks of %d rows %d did not come: %q", most, id, all)
					}
				}
				s.Exec("DELETE FROM a WHERE id MOD 10 > 0")
			}
		})
	}
}

// What is read belongs to the server whose log the stream is of, also where another one of its group answers first.
func TestSnapshotIsReadFromTheServerOfTheStream(t *testing.T) {
	s := testenv.MySQL(t, "mysql")
	other := testenv.MySQL(t, "mariadb")
	x := newExcerpts(t, s, func(*Options) {})
	s.Exec("CREATE TABLE " + x.db + ".a (id INT PRIMARY KEY)")
	s.Exec("INSERT INTO " + x.db + ".a VALUES (1)")
	binlogEnd, err := x.c.End(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c := newConnectorWith(t, s, func(o *Options) { o.Config.Source.Address = []string{other.Addr, s.Addr} }, x.db+".*")
	x.k = c.tableReader()
	defer x.k.Close()
	got, err := x.readAfter(t.Context(), binlogEnd, x.query("a"))
	if err != nil || len(got.Ends) != 1 {
		t.Errorf("%+v, %v", got, err)
	}
}

// I4: a chunk follows everything that was committed when its rows were read.
func TestSnapshotChunkFollowsVisibleCommits(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.Kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := testenv.MySQL(t, kind)
			x := newExcerpts(t, s, func(*Options) {})
			s.Exec("USE " + x.db)
			s.Exec("CREATE TABLE a (id INT PRIMARY KEY)")
			s.Exec("CREATE TABLE b (id INT PRIMARY KEY AUTO_INCREMENT)")
			s.Exec("INSERT INTO a VALUES (1), (2), (3)")
			type answer struct {
				got *tableread.Chunk
				err error
			}
			for sleep := 1; ; sleep *= 2 {
				if sleep > 30 {
					t.Fatal("the server is too slow")
				}
				binlogEnd, err := x.c.End(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				q := x.query("a")
				q.Where = fmt.Sprintf("id > 1 OR SLEEP(%d) = 0", sleep)
				answers := make(chan answer, 1)
				go func() {
					got, err := x.readAfter(t.Context(), binlogEnd, q)
					answers <- answer{got, err}
				}()
				for until := time.Now().Add(time.Minute); time.Now().Before(until); time.Sleep(10 * time.Millisecond) {
					if s.Query("SELECT COUNT(*) FROM information_schema.processlist WHERE user='" + s.ReplUser + "' AND info LIKE '%" + x.db + "%SLEEP(%'")[0][0] != "0" {
						break
					}
				}
				s.Exec("INSERT INTO b VALUES ()")
				file, offset := s.LogEnd()
				var a answer
				select {
				case <-answers: // before we were ready
					continue
				default:
					a = <-answers
				}
				if a.err != nil || len(a.got.Ends) != 3 || !a.got.High.Reached(&event.Position{File: file, Offset: uint64(offset), ServerUUID: binlogEnd.ServerUUID}) {
					t.Errorf("%+v, %v; want a position not before %s:%d", a.got, a.err, file, offset)
				}
				return
			}
		})
	}
}
