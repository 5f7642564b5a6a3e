//go:build integration

package connector

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// Semi-synchronous replication without a replica holds a logged commit back. A
// snapshot must not publish the old row after the update.
func TestSnapshotWaitsForSlowCommit(t *testing.T) {
	for _, kind := range testenv.ByTier([]string{"mysql"}, []string{"mysql", "mysql57", "mysql84"}) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := testenv.NewMySQL(t, kind, "--gtid-mode=OFF")
			s.Exec("INSTALL PLUGIN rpl_semi_sync_master SONAME 'semisync_master.so'")
			s.Exec("SET GLOBAL rpl_semi_sync_master_timeout=600000")
			snapshotDuringCommit(t, s)
			// Transactions now have GTIDs, but positions do not.
			s.Exec("SET GLOBAL gtid_mode=OFF_PERMISSIVE")
			s.Exec("SET GLOBAL gtid_mode=ON_PERMISSIVE")
			snapshotDuringCommit(t, s)
		})
	}
}

func snapshotDuringCommit(t *testing.T, s *testenv.Server) {
	db := s.Database()
	s.Exec("CREATE TABLE " + db + ".t (v CHAR(3), id INT PRIMARY KEY)")
	s.Exec("INSERT INTO " + db + ".t VALUES ('old', 1)")
	log := snapshot.NewLog(nil)
	c := minimalConnector(t, s, db, func(o *Options) {
		o.Snapshots = log
		o.Config.Source.WaitForCommit = "never"
	})
	rows, stop := readInBackground(t, c)
	defer stop()
	s.Exec("SET GLOBAL rpl_semi_sync_master_enabled=ON")
	writer, committed := s.Connect(db), make(chan error, 1)
	go func() {
		_, err := writer.Execute("UPDATE t SET v='new'")
		committed <- err
	}()
	wait(t, func() bool { return len(rows()) == 1 })
	if err := log.Order(t.Context(), snapshot.Request{ID: "1"}); err != nil {
		t.Fatal(err)
	}
	wait(t, func() bool { return c.Status().Snapshot.Table != "" || len(rows()) > 1 })
	time.Sleep(2 * tableread.DefaultSettle) // the injected delay
	s.Exec("SET GLOBAL rpl_semi_sync_master_enabled=OFF")
	if err := <-committed; err != nil {
		t.Fatal(err)
	}
	wait(t, func() bool { return len(rows()) == 2 })
	if got := rows(); !slices.Equal(got, []string{"unew", "inew"}) {
		t.Errorf("rows: %v", got)
	}
}

// On a busy server the count of pending commits may never reach zero.
func TestSnapshotProceedsWhileCommitsArePending(t *testing.T) {
	s := testenv.NewMySQL(t, "mysql57")
	db := s.Database()
	s.Exec("CREATE TABLE " + db + ".t (id INT PRIMARY KEY)")
	s.Exec("CREATE TABLE " + db + ".busy (id INT PRIMARY KEY AUTO_INCREMENT)")
	s.Exec("INSERT INTO " + db + ".t VALUES (1), (2), (3)")
	log := snapshot.NewLog(nil)
	rows, _ := readInBackground(t, minimalConnector(t, s, db, func(o *Options) { o.Snapshots = log }))
	executor(t, s.Connect(db))("SET gtid_next=ANONYMOUS") // keeps the count above zero
	if err := log.Order(t.Context(), snapshot.Request{ID: "1", Tables: []string{db + ".t"}}); err != nil {
		t.Fatal(err)
	}
	wait(t, func() bool {
		s.Exec("INSERT INTO " + db + ".busy VALUES ()")
		return len(rows()) == 3
	})

	// Without a stream, the reader counts the later transactions itself.
	reader := newConnectorWith(t, s, func(*Options) {}, db+".*").NewTableReader()
	defer reader.Close()
	visible := make(chan error, 1)
	go func() { visible <- reader.WaitVisible(t.Context()) }()
	wait(t, func() bool {
		s.Exec("INSERT INTO " + db + ".busy VALUES ()")
		return len(visible) > 0
	})
	if err := <-visible; err != nil {
		t.Error(err)
	}
}

// Idle appliers and prepared XA transactions must not count as pending commits.
func TestSnapshotFromIdleReplica(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, kind := range []string{"mysql", "mysql57"} {
		t.Run(kind, func(t *testing.T) {
			primary, replica := testenv.NewMySQL(t, kind), testenv.NewMySQL(t, kind, "--log-slave-updates")
			host, port, _ := net.SplitHostPort(primary.Addr)
			file, offset := primary.LogEnd()
			replica.Exec(fmt.Sprintf("CHANGE MASTER TO MASTER_HOST='%s', MASTER_PORT=%s, MASTER_USER='%s', MASTER_LOG_FILE='%s', MASTER_LOG_POS=%d", host, port, primary.User, file, offset))
			replica.Exec("START SLAVE")
			db := primary.Database()
			executor(t, primary.Connect(db))("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)", "XA START 'a'", "INSERT INTO t VALUES (2)", "XA END 'a'", "XA PREPARE 'a'")
			wait(t, func() bool { return len(replica.Query("XA RECOVER")) == 1 })
			log := snapshot.NewLog(nil)
			c := minimalConnector(t, replica, db, func(o *Options) { o.Snapshots = log })
			wantFindings(t, c, "!error", "!is a replica")
			rows, _ := readInBackground(t, c)
			if err := log.Order(t.Context(), snapshot.Request{ID: "1"}); err != nil {
				t.Fatal(err)
			}
			wait(t, func() bool { return len(rows()) == 1 })
		})
	}
}

func TestSnapshotDoesNotSleepWhenItHasEvidence(t *testing.T) {
	for _, kind := range testenv.Kinds {
		t.Run(kind, func(t *testing.T) {
			x := newExcerpts(t, testenv.MySQL(t, kind), func(*Options) {})
			x.k.Settle = time.Hour
			x.s.Exec("CREATE TABLE " + x.db + ".a (id INT PRIMARY KEY)")
			for _, q := range []string{"XA START '%s'", "INSERT INTO %s.a VALUES (1)", "XA END '%s'", "XA PREPARE '%s'", "XA COMMIT '%s'"} {
				x.s.Exec(fmt.Sprintf(q, x.db))
			}
			if rows, _ := x.walk(x.query("a")); len(rows) != 1 {
				t.Errorf("rows: %v", rows)
			}
		})
	}
}

func TestSnapshotSettlesWithoutEvidence(t *testing.T) {
	for _, kind := range testenv.InTier("mariadb", "mysql56", "mariadb11", "mariadb102") {
		t.Run(kind, func(t *testing.T) {
			s := testenv.NewMySQL(t, kind, "--loose-gtid-mode=OFF")
			x := newExcerpts(t, s, func(*Options) {})
			x.k.Settle = tableread.DefaultSettle
			executor(t, s.Connect(x.db))("CREATE TABLE a (id INT PRIMARY KEY)", "XA START 'a'", "INSERT INTO a VALUES (1)", "XA END 'a'", "XA PREPARE 'a'", "XA COMMIT 'a'",
				"XA START 'b'", "INSERT INTO a VALUES (2)", "XA END 'b'", "XA PREPARE 'b'")
			begin := time.Now()
			if rows, _ := x.walk(x.query("a")); len(rows) != 1 || time.Since(begin) < tableread.DefaultSettle {
				t.Errorf("read %v after %v", rows, time.Since(begin))
			}
			if warned := strings.Contains(fmt.Sprint(x.c.CheckSnapshots(t.Context(), nil)), "pending commits"); warned == s.MariaDB() {
				t.Errorf("check warns: %t", warned)
			}
		})
	}
}
