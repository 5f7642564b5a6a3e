//go:build integration

package connector

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// minimalConnector captures db with only the documented grants.
func minimalConnector(t *testing.T, s *testenv.Server, db string, change func(*Options)) *Connector {
	t.Helper()
	user := account(t, s, db, "REPLICATION SLAVE", "REPLICATION CLIENT")
	s.Exec("GRANT SELECT ON " + db + ".* TO " + user + "@'127.0.0.1'")
	return newConnectorWith(t, s, func(o *Options) {
		o.Config.Source.User, o.Config.Source.Password = user, "x"
		change(o)
	}, db+".*")
}

// readInBackground reads until stop or the end of the test. rows returns the
// changes of table t so far.
func readInBackground(t *testing.T, c *Connector) (rows func() []string, stop func()) {
	t.Helper()
	from := start(t, c)
	ctx, cancel := context.WithCancel(t.Context())
	var mu sync.Mutex
	var all []string
	var wg sync.WaitGroup
	wg.Go(func() {
		err := c.Read(ctx, from, func(_ context.Context, events []*event.Event) error {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, rowsOf(events, "t")...)
			return nil
		})
		if ctx.Err() == nil {
			t.Error(err)
		}
	})
	stop = func() { cancel(); wg.Wait() }
	t.Cleanup(stop)
	wait(t, func() bool { return c.Status().Connected || t.Failed() })
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(all)
	}, stop
}

// wantFindings runs Check. Its output must contain each fragment, except those
// that start with "!".
func wantFindings(t *testing.T, c *Connector, fragments ...string) {
	t.Helper()
	var out strings.Builder
	for _, f := range c.Check(t.Context()) {
		fmt.Fprintln(&out, f.Severity, f.Summary(), "->", f.Fix)
	}
	for _, fragment := range fragments {
		if text, absent := strings.CutPrefix(fragment, "!"); strings.Contains(out.String(), text) == absent {
			t.Errorf("want %q in:\n%s", fragment, &out)
		}
	}
}

func TestOldServersNeverSeeTheReplicaListUsed(t *testing.T) {
	for _, kind := range testenv.InTier("mysql57", "mysql56") {
		t.Run(kind, func(t *testing.T) {
			s := testenv.NewMySQL(t, kind)
			c := minimalConnector(t, s, s.Database(), func(*Options) {})
			wantFindings(t, c, "may read the binlog", "!error", "!schema: log")
			_, stop := readInBackground(t, c)
			// Without a registration, no kill or lost link can orphan one.
			if list := s.Query("SHOW SLAVE HOSTS"); len(list) != 0 {
				t.Fatalf("registered replicas: %v", list)
			}
			stop()

			// Leave the stale entry that an earlier release's check left.
			old, err := c.dialer.Dial(t.Context(), s.Addr)
			if err != nil {
				t.Fatal(err)
			}
			if err := dump.Register(old, c.dumps.Identity(dump.CheckSlot)); err != nil {
				t.Fatal(err)
			}
			old.Close()
			wantFindings(t, c, "!error")
			readInBackground(t, c)
			if n := s.Query("SHOW GLOBAL STATUS LIKE 'Com_show_slave_hosts'")[0][1]; n != "1" {
				t.Errorf("the list was read %s times, want only the test's read", n)
			}
		})
	}
}

// This verifies the version bounds of hasSafeReplicaList.
func TestNewServersDropAnOrphanedRegistration(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, kind := range []string{"mysql8020", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			s := testenv.NewMySQL(t, kind)
			c := newConnector(t, s, "latest")
			session, sv, err := c.servers.Connect(t.Context())
			if err != nil || !sv.HasSafeReplicaList() {
				t.Fatal(sv, err)
			}
			if err := dump.Register(session, c.dumps.Identity(0)); err != nil {
				t.Fatal(err)
			}
			session.Close()
			wait(t, func() bool { return len(s.Query("SHOW SLAVE HOSTS")) == 0 })
		})
	}
}

func TestUnloggedTablesAreReported(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mariadb"}, testenv.Kinds) {
		t.Run(kind, func(t *testing.T) {
			s := testenv.NewMySQL(t, kind, "--binlog-ignore-db=ignored", "--log-slave-updates=OFF", "--loose-gtid-mode=OFF")
			s.Exec("CREATE DATABASE shop")
			s.Exec("CREATE DATABASE ignored")
			for _, pattern := range []string{"ignored.t", "ign*.*"} {
				c := newConnector(t, s, "latest", "shop.*", pattern)
				wantFindings(t, c, "error [SOURCE_BINLOG_FILTERED] binlog-ignore-db=ignored")
				_, stop := readInBackground(t, c)
				if err := c.Status().Unlogged; errcode.Of(err) != errcode.SourceBinlogFiltered {
					t.Errorf("%s: %v", pattern, err)
				}
				stop()
			}
			c := minimalConnector(t, s, "shop", func(*Options) {})
			wantFindings(t, c, "!error", "!_updates=OFF")
			_, stop := readInBackground(t, c)

			// The running server becomes a replica. Only the applier starts.
			words := strings.NewReplacer()
			if kind == "mysql84" || kind == "mysql97" {
				words = strings.NewReplacer("MASTER ", "REPLICATION SOURCE ", "MASTER_", "SOURCE_", "SLAVE", "REPLICA")
			}
			host, port, _ := net.SplitHostPort(s.Addr)
			s.Exec(words.Replace("CHANGE MASTER TO MASTER_HOST='" + host + "', MASTER_PORT=" + port))
			s.Exec(words.Replace("START SLAVE SQL_THREAD"))
			wait(t, func() bool { return errcode.Of(c.Status().Unlogged) == errcode.SourceReplicaNotLogging })
			wantFindings(t, c, "error [SOURCE_REPLICA_NOT_LOGGING]", "_updates=ON")
			s.Exec(words.Replace("STOP SLAVE"))
			s.Exec(words.Replace("RESET SLAVE ALL"))
			wait(t, func() bool { return c.Status().Unlogged == nil })
			stop()

			s.Restart("--binlog-do-db=shop", "--binlog-do-db=other")
			wantFindings(t, c, "!error")
			wantFindings(t, newConnector(t, s, "latest", "future_*.*"), "error [SOURCE_BINLOG_FILTERED] binlog-do-db=shop,other")
		})
	}
}

func TestCheckPrivilegesKeysAndCascades(t *testing.T) {
	for _, kind := range testenv.ByTier([]string{"mysql84", "mariadb"}, testenv.Kinds) {
		t.Run(kind, func(t *testing.T) {
			s := testenv.MySQL(t, kind)
			db := s.Database()
			executor(t, s.Connect(db))("CREATE TABLE a (x INT, id INT, PRIMARY KEY (id, x), UNIQUE KEY (id))",
				"CREATE TABLE b (n INT UNIQUE, id INT NOT NULL UNIQUE, FOREIGN KEY (id) REFERENCES a (id) ON DELETE CASCADE)",
				"CREATE TABLE c (id INT, FOREIGN KEY (id) REFERENCES a (id))")
			user := account(t, s, db, "REPLICATION CLIENT")
			grant := func(what string) { s.Exec("GRANT " + what + " TO " + user + "@'127.0.0.1'") }
			c := newConnectorWith(t, s, func(o *Options) { o.Config.Source.User, o.Config.Source.Password = user, "x" }, db+".*")
			wantFindings(t, c, "may not read the binlog -> GRANT REPLICATION SLAVE")
			if err := readError(t, c, start(t, c)); errcode.Of(err) != errcode.SourcePrivilegeMissing {
				t.Error(err)
			}
			lacks := "error [SOURCE_PRIVILEGE_MISSING] user " + user + " lacks SELECT"
			if s.RowMetadata() {
				lacks = "warning user " + user + " lacks SELECT"
			}
			grant("REPLICATION SLAVE ON *.*")
			grant("SELECT ON " + s.Database() + ".*")
			wantFindings(t, c, lacks, "GRANT SELECT ON `"+db+"`.*")
			grant("SELECT (id) ON " + db + ".a")
			wantFindings(t, c, lacks+" on some or all columns of "+db+".a")
			grant("SELECT ON " + db + ".*")
			cascade := "not published: " + db + ".b ->"
			if kind == "mysql97" { // logs cascades
				cascade = "!cascade"
			}
			wantFindings(t, c, "!error", "!lacks SELECT", cascade)
			miscased := newConnectorWith(t, s, func(o *Options) { o.Config.Source.User, o.Config.Source.Password = user, "x" }, strings.ToUpper(db)+".*")
			wantFindings(t, miscased, lacks, "write "+db+" instead of "+strings.ToUpper(db), "!GRANT SELECT")

			tables, err := c.CapturedTables(t.Context())
			got := ""
			for _, table := range tables {
				got += fmt.Sprint(table.Table, table.PrimaryKey, table.UniqueKey, ";")
			}
			if got != "a[id x] [];b[] [id];c[] [];" {
				t.Errorf("keys: %s, %v", got, err)
			}
			for at, want := range map[string]errcode.Code{"latest": "", "binlog.999999:4": errcode.SourceInvalidPosition} {
				if _, known, err := newConnector(t, s, at, db+".*").CheckStart(t.Context()); !known || errcode.Of(err) != want || want == "" && err != nil {
					t.Errorf("start %s: %t, %v", at, known, err)
				}
			}
		})
	}
}

func TestCheckRetention(t *testing.T) {
	t.Parallel()
	s := testenv.NewMySQL(t, "mysql", "--expire-logs-days=1")
	c := newConnector(t, s, "latest")
	const remedy = "SET PERSIST expire_logs_days=7;"
	wantFindings(t, c, remedy)
	s.Exec(remedy)
	wantFindings(t, c, "kept for 7 days")

	s.Exec("CREATE TABLE mysql.rds_configuration (name VARCHAR(100), value VARCHAR(100))")
	s.Exec("INSERT INTO mysql.rds_configuration VALUES ('binlog retention hours', NULL)")
	wantFindings(t, c, "warning binlog retention is not set: Amazon RDS", source.RDSRetentionRemedy+";", "binlog_row_metadata=FULL in the DB parameter group", "!SET ", "!option file")
	s.Exec("UPDATE mysql.rds_configuration SET value='12'")
	wantFindings(t, c, "purged after 12.0 hours")
}

func TestUnixSocketAndUnknownLag(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "sock") // t.TempDir can exceed the limit for socket paths
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "s")
	s := testenv.NewMySQL(t, "mysql57", "--socket="+socket)
	db := s.Database()
	s.Exec("CREATE USER local@localhost")
	s.Exec("GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO local@localhost")
	c := newConnectorWith(t, s, func(o *Options) {
		o.Config.Source.Address, o.Config.Source.User, o.Config.Source.Password = []string{socket}, "local", ""
	})
	rows, _ := readInBackground(t, c)
	executor(t, s.Connect(db))("CREATE TABLE t (id INT)", "INSERT INTO t VALUES (1)")
	wait(t, func() bool { return len(rows()) == 1 && c.Status().LagKnown })
	s.Pause()
	wait(t, func() bool { return !c.Status().LagKnown })
	s.Resume()
	wait(t, func() bool { return c.Status().LagKnown })
}
