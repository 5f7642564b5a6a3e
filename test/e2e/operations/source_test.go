//go:build integration

package operations

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// user makes an account with these privileges.
func user(db *testenv.Server, grants ...string) string {
	name := "u" + fmt.Sprint(time.Now().UnixNano())
	for _, host := range []string{"localhost", "127.0.0.1"} {
		db.Exec(fmt.Sprintf("CREATE USER '%s'@'%s' IDENTIFIED BY '%s'", name, host, secret))
		for _, g := range grants {
			db.Exec(fmt.Sprintf("GRANT %s ON *.* TO '%s'@'%s'", g, name, host))
		}
	}
	return name
}

func end(t *testing.T, db *testenv.Server) (file string, offset int) {
	t.Helper()
	file, n := db.LogEnd()
	return file, int(n)
}

// settled waits until all that the source has logged by now is done, and all is well.
func settled(t *testing.T, db *testenv.Server, p *process.Child) {
	t.Helper()
	p.CatchUp(db, patience)
	green(t, p)
}

// TestSourceRefused proves that a source that cannot be read ends the program with one message that
// says how to fix it.
func TestSourceRefused(t *testing.T) {
	t.Parallel()
	db := testenv.NewMySQL(t, "mysql84")
	t.Run("wrong password", func(t *testing.T) {
		s := newSetup(t, db)
		s.password = secret
		s.refused(t, db.Addr, "SOURCE_LOGIN_FAILED", "user repl")
	})
	t.Run("no privileges", func(t *testing.T) {
		s := newSetup(t, db)
		s.user, s.password = user(db), secret
		s.refused(t, db.Addr, "lacks a privilege", "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO '"+s.user+"'@'127.0.0.1'; GRANT SELECT ON *.* TO '"+s.user+"'@'127.0.0.1'")
	})
	t.Run("no REPLICATION SLAVE", func(t *testing.T) {
		s := newSetup(t, db)
		s.user, s.password = user(db, "REPLICATION CLIENT", "SELECT"), secret
		s.refused(t, db.Addr, "may not read the binlog", "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO '"+s.user+"'@'127.0.0.1'; GRANT SELECT ON *.* TO '"+s.user+"'@'127.0.0.1'")
	})
	t.Run("binlog_format", func(t *testing.T) {
		db.Exec("SET GLOBAL binlog_format=STATEMENT")
		defer db.Exec("SET GLOBAL binlog_format=ROW")
		newSetup(t, db).refused(t, "binlog_format is STATEMENT", "SET PERSIST binlog_format=ROW")
	})
	t.Run("start at no file", func(t *testing.T) {
		s := newSetup(t, db)
		s.start = "nonsense.000999:4"
		s.refused(t, "SOURCE_INVALID_POSITION", "nonsense.000999:4", "SHOW BINARY LOGS")
	})
	t.Run("start inside a transaction", func(t *testing.T) {
		s := newSetup(t, db)
		table := s.table(t, db)
		db.Exec("INSERT INTO " + table + " VALUES (1, 'a')")
		file, offset := end(t, db)
		s.start = fmt.Sprintf("%s:%d", file, offset-40)
		s.refused(t, s.start, "inside a transaction", strconv.Itoa(offset))
	})
	t.Run("start at unknown GTIDs", func(t *testing.T) {
		s := newSetup(t, db)
		s.start = "gtid:11111111-2222-3333-4444-555555555555:1-7"
		s.refused(t, "11111111-2222-3333-4444-555555555555:1-7", "@@gtid_executed")
	})
	t.Run("start at GTIDs of the other kind", func(t *testing.T) {
		s := newSetup(t, db)
		s.start = "gtid:0-1-7"
		s.refused(t, "0-1-7", "SOURCE_INVALID_POSITION", "@@gtid_executed")
	})
}

// TestNoBinlog: the server logs nothing.
func TestNoBinlog(t *testing.T) {
	t.Parallel()
	db := testenv.NewMySQL(t, "mysql", "--skip-log-bin")
	newSetup(t, db).refused(t, "binary log is off", "set log_bin")
}

// stopsAt runs the program over statements that stop it. Earlier changes are published, the cursor
// stays before the fault, and fix lets the next start continue.
func stopsAt(t *testing.T, db *testenv.Server, change func(s *setup), statements func(table string) []string, wants []string, fix func(s *setup, table string)) {
	s := newSetup(t, db)
	table := s.table(t, db)
	if change != nil {
		change(s)
	}
	p := process.Start(t, s.text())
	p.AwaitReady()
	db.Exec("INSERT INTO " + table + " VALUES (1, 'before')")
	p.Await("the row before", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].Rows > 0 })
	c := db.Connect("")
	for _, q := range statements(table) {
		if _, err := c.Execute(q); err != nil {
			t.Fatalf("%s: %v", q, err)
		}
	}
	code := p.Wait(patience)
	s.refusal(t, code, p.Log(), wants...)
	if n := len(s.rows(t, "t")); n != 1 {
		t.Errorf("%d rows are published, not the 1 before the fault", n)
	}
	// I3: it stops there again, and passes nothing over.
	if r := s.refused(t, wants...); r.code != 1 {
		t.Errorf("exit code %d", r.code)
	}
	fix(s, table)
	p = process.Start(t, s.text())
	p.AwaitReady()
	db.Exec("INSERT INTO " + table + " VALUES (100, 'after')")
	settled(t, db, p)
	p.Stop()
	got := s.rows(t, "t")
	if last := string(got[len(got)-1].Value); !strings.Contains(last, "after") {
		t.Errorf("last row: %s", last)
	}
	risingSequences(t, got)
}

func risingSequences(t *testing.T, rows []row) {
	t.Helper()
	last := int64(-1)
	for _, r := range rows {
		n, err := strconv.ParseInt(r.Headers["seq"], 10, 64)
		if err != nil || n <= last {
			t.Errorf("sequence %s after %d", r.Headers["seq"], last)
		}
		last = n
	}
}

// TestLogThatCannotBeRead proves I3 at what a log may hold.
func TestLogThatCannotBeRead(t *testing.T) {
	t.Parallel()
	db := testenv.NewMySQL(t, "mysql84")
	t.Run("statement format", func(t *testing.T) {
		testenv.FullOnly(t)
		stopsAt(t, db, nil, func(table string) []string {
			return []string{"SET SESSION binlog_format=STATEMENT", "INSERT INTO " + table + " VALUES (2, 'statement')"}
		}, []string{"statement-format DML", "--choice skip"}, func(s *setup, _ string) { moveTo(t, s, "latest") })
	})
	t.Run("row metadata", func(t *testing.T) {
		defer db.Exec("SET GLOBAL binlog_row_metadata=FULL")
		stopsAt(t, db, func(s *setup) { s.more = "schema: log" }, func(table string) []string {
			return []string{"SET GLOBAL binlog_row_metadata=MINIMAL", "INSERT INTO " + table + " VALUES (2, 'minimal')"}
		}, []string{"no column names", "SET PERSIST binlog_row_metadata=FULL"}, func(s *setup, _ string) {
			s.more = ""
		})
	})
	t.Run("no privilege on information_schema", func(t *testing.T) {
		defer db.Exec("SET GLOBAL binlog_row_metadata=FULL")
		var name string
		stopsAt(t, db, func(s *setup) {
			name = user(db, "REPLICATION SLAVE", "REPLICATION CLIENT")
			s.user, s.password = name, secret
		}, func(table string) []string {
			return []string{"SET GLOBAL binlog_row_metadata=MINIMAL", "INSERT INTO " + table + " VALUES (2, 'minimal')"}
		}, []string{"SCHEMA_TABLE_NOT_FOUND", "grant SELECT"}, func(*setup, string) {
			for _, host := range []string{"localhost", "127.0.0.1"} {
				db.Exec(fmt.Sprintf("GRANT SELECT ON *.* TO '%s'@'%s'", name, host))
			}
		})
	})
}

// TestPositionGone proves that a position that the source no longer has, or never had, is not skipped.
func TestPositionGone(t *testing.T) {
	t.Parallel() // waits most of the time
	for _, kind := range testenv.ByTier([]string{"mysql84"}, []string{"mysql84", "mariadb"}) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			positionGone(t, testenv.NewMySQL(t, kind))
		})
	}
}

func positionGone(t *testing.T, db *testenv.Server) {
	saved := func(t *testing.T) (*setup, string) {
		s := newSetup(t, db)
		table := s.table(t, db)
		p := process.Start(t, s.text())
		p.AwaitReady()
		db.Exec("INSERT INTO " + table + " VALUES (1, 'before')")
		p.Await("the row", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].Rows > 0 })
		p.Stop()
		return s, table
	}
	resumes := func(t *testing.T, s *setup, table string) {
		moveTo(t, s, "latest")
		p := process.Start(t, s.text())
		p.AwaitReady()
		db.Exec("INSERT INTO " + table + " VALUES (100, 'after')")
		p.Await("the row", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].Rows > 0 })
		p.Stop()
		risingSequences(t, s.rows(t, "t"))
		if n := len(s.rows(t, "t")); n != 2 {
			t.Errorf("%d rows", n)
		}
	}
	t.Run("purged", func(t *testing.T) {
		s, table := saved(t)
		db.Exec("INSERT INTO " + table + " VALUES (2, 'lost')")
		db.Exec("FLUSH BINARY LOGS")
		file, _ := end(t, db)
		purge(t, db, file)
		r := command(t, patience, "", "check", "-c", s.file(t))
		if r.code != 1 {
			t.Errorf("check ends with %d", r.code)
		}
		holds(t, "check", r.out, "ERROR", "purged", "binlog_expire_logs_seconds", "--choice snapshot")
		s.refused(t, "purged", "binlog_expire_logs_seconds", "--choice snapshot")
		resumes(t, s, table)
	})
	// on_lost_position applies: either the remaining binlog is published once, or only new changes are.
	policy := func(t *testing.T, s *setup, table string, want ...string) {
		t.Helper()
		p := process.Start(t, s.text())
		p.Await("reading to resume", patience, func(r *admin.Report) bool {
			return strings.Contains(p.Log(), "position lost; applying") && r.Destinations[0].Connected
		})
		db.Exec("INSERT INTO " + table + " VALUES (100, 'after')")
		p.CatchUp(db, patience)
		p.Stop()
		neat(t, p.Log())
		rows := s.rows(t, "t")
		risingSequences(t, rows)
		var got []string
		for _, r := range rows {
			got = append(got, string(r.Value))
		}
		if len(got) != len(want) {
			t.Fatalf("%d rows, want %v:\n%s", len(got), want, strings.Join(got, "\n"))
		}
		for i, w := range want {
			holds(t, "a row", got[i], w)
		}
	}
	for _, to := range []string{"earliest", "latest"} {
		t.Run("purged, "+to, func(t *testing.T) {
			if to == "latest" {
				testenv.FullOnly(t)
			}
			s, table := saved(t)
			s.more = "on_lost_position: " + to
			db.Exec("INSERT INTO " + table + " VALUES (2, 'lost')")
			db.Exec("FLUSH BINARY LOGS")
			file, _ := end(t, db)
			db.Exec("INSERT INTO " + table + " VALUES (3, 'kept')")
			purge(t, db, file)
			if to == "earliest" {
				policy(t, s, table, "before", "kept", "after")
			} else {
				policy(t, s, table, "before", "after")
			}
		})
	}
	t.Run("rotated while down", func(t *testing.T) {
		s, table := saved(t)
		for i := range 3 {
			db.Exec("FLUSH BINARY LOGS")
			db.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d, 'rotated')", table, 2+i))
		}
		p := process.Start(t, s.text())
		// MariaDB's binlog may end with a checkpoint event, which no cursor reaches.
		p.Await("the rows", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].Rows >= 3 })
		p.Stop()
		risingSequences(t, s.rows(t, "t"))
		if n := len(s.rows(t, "t")); n != 4 {
			t.Errorf("%d rows", n)
		}
	})
	// Only uncaptured tables change. The cursors still advance, so purging the earlier binlog is harmless.
	t.Run("traffic elsewhere", func(t *testing.T) {
		s, table := saved(t)
		elsewhere := db.Database()
		p := process.Start(t, s.text())
		p.AwaitReady()
		db.Exec("CREATE TABLE " + elsewhere + ".t (id INT PRIMARY KEY AUTO_INCREMENT, v CHAR(200))")
		for range 3 {
			db.Exec("INSERT INTO " + elsewhere + ".t (v) VALUES ('a'),('b'),('c')")
			db.Exec("FLUSH BINARY LOGS")
		}
		db.Exec("ALTER TABLE " + elsewhere + ".t ADD w INT")
		file, offset := end(t, db)
		p.AwaitAcknowledged(file, int64(offset), patience)
		p.Await("a saved cursor", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].CursorAge == 0 })
		if r := command(t, patience, "", "cursor", "show", "-c", s.file(t)); !strings.Contains(r.out, file+":"+strconv.Itoa(offset)) {
			t.Fatalf("the cursor is not at %s:%d:\n%s", file, offset, r.out)
		}
		p.Kill()
		db.Exec("FLUSH BINARY LOGS")
		file, _ = end(t, db)
		purge(t, db, file)
		p = process.Start(t, s.text())
		p.AwaitReady()
		db.Exec("INSERT INTO " + table + " VALUES (2, 'quiet')")
		settled(t, db, p)
		p.Stop()
		if n := len(s.rows(t, "t")); n != 2 {
			t.Errorf("%d rows", n)
		}
	})
	// GTIDs and file names are reused for other transactions.
	resetBinlog := func(t *testing.T) (*setup, string) {
		begin := "RESET BINARY LOGS AND GTIDS"
		if db.MariaDB() {
			begin = "RESET MASTER"
		}
		db.Exec(begin)
		s, table := saved(t)
		db.Exec(begin)
		for i := range 30 {
			db.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d, 'another history')", table, 200+i))
		}
		return s, table
	}
	t.Run("reset, same numbers", func(t *testing.T) {
		s, table := resetBinlog(t)
		s.refused(t, "SOURCE_POSITION_LOST", "--choice snapshot")
		resumes(t, s, table)
	})
	t.Run("reset, earliest", func(t *testing.T) {
		s, table := resetBinlog(t)
		s.more = "on_lost_position: earliest"
		want := []string{"before"}
		for range 30 {
			want = append(want, "another history")
		}
		policy(t, s, table, append(want, "after")...)
	})
	t.Run("reset", func(t *testing.T) {
		s, table := saved(t)
		if db.MariaDB() {
			db.Exec("RESET MASTER")
			db.Exec("INSERT INTO " + table + " VALUES (2, 'another history')")
			s.refused(t, "--choice snapshot")
		} else {
			db.Exec("RESET BINARY LOGS AND GTIDS")
			r := command(t, patience, "", "run", "-c", s.file(t))
			if n := len(loud(r.errs)); r.code != 1 || n > 10 {
				t.Errorf("exit code %d, %d loud lines", r.code, n)
			}
			neat(t, r.errs)
			holds(t, "the log", r.errs, "the binlog differs from the one that was read", "--choice snapshot")
		}
		resumes(t, s, table)
	})
}

// purge purges all files before this one. MariaDB keeps a file while it has not noticed that a replica has left it.
func purge(t *testing.T, db *testenv.Server, file string) {
	t.Helper()
	process.Eventually(t, "the purge of the files before "+file, patience, func() bool {
		db.Exec("PURGE BINARY LOGS TO '" + file + "'")
		return db.Query("SHOW BINARY LOGS")[0][0] == file
	})
}

// moveTo moves the cursor, as the messages advise.
func moveTo(t *testing.T, s *setup, at string) {
	t.Helper()
	r := command(t, patience, "", "cursor", "set", "-c", s.file(t), "--at", at, "--yes")
	if r.code != 0 {
		t.Fatalf("cursor set: %d %s%s", r.code, r.out, r.errs)
	}
}

// TestSourceUnreachable proves that a source that does not answer is retried, that health shows it, and that the log stays
// short meanwhile.
func TestSourceUnreachable(t *testing.T) {
	t.Parallel()
	t.Run("unknown host", func(t *testing.T) {
		s := newSetup(t, nil)
		s.address, s.user, s.password = "no-such-host.invalid:3306", "repl", secret
		p := process.Start(t, s.text())
		awaitUnhealthy(t, p, patience, "no-such-host.invalid", "check address, port")
		p.Stop()
		neat(t, p.Log())
	})
	t.Run("down and up", func(t *testing.T) {
		db := testenv.NewMySQL(t, "mysql")
		s := newSetup(t, db)
		table := s.table(t, db)
		db.Stop()
		p := process.Start(t, s.text())
		awaitUnhealthy(t, p, patience, db.Addr, "connection refused", "SOURCE_UNREACHABLE")
		quiet(t, p, 3*time.Second, 8)
		db.Restart()
		p.AwaitReady()
		db.Exec("INSERT INTO " + table + " VALUES (1, 'a')")
		green(t, p)
		// Once more in the middle.
		db.Stop()
		awaitUnhealthy(t, p, patience, db.Addr)
		unreachable := since(t, p, false)
		quiet(t, p, 3*time.Second, 8)
		if again := since(t, p, false); !again.Equal(unreachable) {
			t.Errorf("unreachable since %v, then since %v", unreachable, again)
		}
		db.Restart()
		p.AwaitReady()
		if back := since(t, p, true); back.Before(unreachable) {
			t.Errorf("unreachable since %v, back since %v", unreachable, back)
		}
		db.Exec("INSERT INTO " + table + " VALUES (2, 'b')")
		p.Await("the rows", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].Messages == 2 })
		green(t, p)
		p.Stop()
		neat(t, p.Log())
		if n := len(s.rows(t, "t")); n != 2 {
			t.Errorf("%d rows", n)
		}
		// After an idle period, the source stalls without closing the connection. That is detected with and without TLS.
		for i, config := range []string{strings.Replace(s.text(), "password:", "tls: false, password:", 1), s.text()} {
			p := process.Start(t, config)
			green(t, p)
			db.Pause()
			awaitUnhealthy(t, p, patience, db.Addr)
			since(t, p, false)
			p.Await("the log to say so", patience, func(*admin.Report) bool {
				return strings.Contains(p.Log(), "no event or heartbeat from "+db.Addr+" for 3s")
			})
			db.Resume()
			p.AwaitReady()
			db.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d, 'c')", table, 3+i))
			settled(t, db, p)
			p.Stop()
			neat(t, p.Log())
			if n := len(s.rows(t, "t")); n != 3+i {
				t.Errorf("%d rows", n)
			}
		}
	})
}

// since returns the time since which the source is connected, or not.
func since(t *testing.T, p *process.Child, connected bool) (at time.Time) {
	t.Helper()
	p.Await("the source's connection", patience, func(r *admin.Report) bool {
		d := &r.Destinations[0]
		var err error
		if at, err = time.Parse(time.RFC3339, d.Since); err != nil {
			t.Fatal(err)
		}
		return d.Connected == connected
	})
	return at
}

// quiet counts what an outage logs. Its beginning may not be over yet.
func quiet(t *testing.T, p *process.Child, d time.Duration, most int) {
	t.Helper()
	for attempts := 5; ; attempts-- {
		before := len(loud(p.Log()))
		time.Sleep(d)
		n := len(loud(p.Log())) - before
		if n <= most {
			return
		}
		if attempts == 1 {
			t.Fatalf("%d loud lines in %v:\n%s", n, d, p.Log())
		}
	}
}
