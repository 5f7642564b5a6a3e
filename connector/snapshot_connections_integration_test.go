//go:build integration

package connector

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/connector/internal/budget"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const limitedRows = 1000

// limitedAccount creates a user with a connection limit.
func limitedAccount(t *testing.T, s *testenv.Server, name string, limit int) func(*Options) {
	user := "c" + name[len(name)-8:]
	s.Exec(fmt.Sprintf("CREATE USER %s@'%%' IDENTIFIED BY 'x' WITH MAX_USER_CONNECTIONS %d", user, limit))
	t.Cleanup(func() { s.Exec("DROP USER " + user + "@'%'") })
	s.Exec("GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO " + user + "@'%'")
	return func(o *Options) { o.Config.Source.User, o.Config.Source.Password = user, "x" }
}

// requestTables fills tables, of which those named keyless* have no key, and requests their snapshot.
func requestTables(t *testing.T, s *testenv.Server, db string, change func(*Options), tables ...string) *Connector {
	for _, name := range tables {
		key := " PRIMARY KEY"
		if strings.HasPrefix(name, "keyless") {
			key = ""
		}
		s.Exec("CREATE TABLE " + db + "." + name + " (n INT" + key + ")")
		s.Exec("INSERT INTO " + db + "." + name + " SELECT a.d + 10*b.d + 100*c.d FROM (" + tenRows + ") a, (" + tenRows + ") b, (" + tenRows + ") c")
	}
	c := newConnectorWith(t, s, func(o *Options) {
		o.Snapshots, o.ChunkRows, o.Config.Snapshot.Workers = snapshot.NewLog(nil), 50, 8
		change(o)
	}, db+".*")
	if err := c.opt.Snapshots.Order(t.Context(), snapshot.Request{ID: "1", Reason: snapshot.ReasonStart}); err != nil {
		t.Fatal(err)
	}
	return c
}

func wantEachRowOnce(t *testing.T, events []*event.Event, tables ...string) {
	t.Helper()
	rows := map[string][]string{}
	for _, e := range events {
		if e.Kind == event.Rows {
			rows[e.Table.Name] = append(rows[e.Table.Name], rowTexts(t, e)...)
		}
	}
	for _, name := range tables {
		if all, distinct := len(rows[name]), len(slices.Compact(slices.Sorted(slices.Values(rows[name])))); all != limitedRows || distinct != all {
			t.Errorf("table %s: %d rows, %d of them distinct", name, all, distinct)
		}
	}
	if len(rows) != len(tables) {
		t.Errorf("%d tables have rows, want %q", len(rows), tables)
	}
}

func TestSnapshotUnderConnectionLimit(t *testing.T) {
	for _, kind := range testenv.ByTier([]string{"mysql"}, []string{"mysql", "mysql57", "mariadb"}) {
		t.Run(kind, func(t *testing.T) {
			s := testenv.MySQL(t, kind)
			db, tables := s.Database(), []string{"a", "keyless1", "keyless2", "z"}
			c := requestTables(t, s, db, limitedAccount(t, s, db, budget.Stream+budget.Scan), tables...)
			wantEachRowOnce(t, snapshotEvents(t, s, db, c, start(t, c), func() {
				session, err := c.dialer.Dial(t.Context(), s.Addr) // as for a schema lookup
				if session.Close(); err != nil {
					t.Errorf("the stream gets no connection: %v", err)
				}
			}), tables...)
		})
	}
}

func TestKeylessSnapshotFailsBeforeItsFirstRow(t *testing.T) {
	testenv.FullOnly(t)
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			s := testenv.MySQL(t, kind)
			db := s.Database()
			c := requestTables(t, s, db, limitedAccount(t, s, db, budget.Stream), "a", "keyless")
			for severity, findings := range map[finding.Severity][]finding.Finding{finding.Warning: c.Check(t.Context()), finding.Error: c.CheckSnapshots(t.Context(), c.opt.Tables)} {
				if !slices.ContainsFunc(findings, func(f finding.Finding) bool {
					return f.Severity == severity && strings.HasSuffix(f.Fix, "WITH MAX_USER_CONNECTIONS 12;")
				}) {
					t.Errorf("no %v about the limit in %v", severity, findings)
				}
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			from, result := start(t, c), make(chan []*event.Event, 1)
			go func() {
				all, _ := collect(ctx, c, from, marker(db+".done_")) // the rows show whether it failed
				result <- all
			}()
			var status Snapshot
			wait(t, func() bool {
				status = c.Status().Snapshot
				return status.Done == 1 && status.Err != nil
			})
			if text := status.Err.Error(); errcode.Of(status.Err) != errcode.SourceConnectionLimit || !strings.Contains(text, "without a key") || !strings.Contains(text, "fix: ") {
				t.Error(text)
			}
			s.Exec("CREATE TABLE " + db + ".done_ (id INT)")
			wantEachRowOnce(t, <-result, "a")
		})
	}
}

// The stream reconnects although other clients and a scan hold all connections.
func TestStreamTakesConnectionsFromSnapshot(t *testing.T) {
	testenv.FullOnly(t)
	for name, option := range map[string]string{"1040": "--max-connections=16", "1203": "--max-user-connections=12"} {
		t.Run(name, func(t *testing.T) {
			s := testenv.NewMySQL(t, "mysql", option)
			db := s.Database()
			c := requestTables(t, s, db, func(o *Options) { o.Config.Snapshot.Workers = 32 }, "a", "b", "c")
			other := newConnectorWith(t, s, func(*Options) {}, db+".*")
			wantEachRowOnce(t, snapshotEvents(t, s, db, c, start(t, c), func() {
				for {
					session, err := other.dialer.Dial(t.Context(), s.Addr)
					if err != nil {
						if errcode.Of(err) != errcode.SourceConnectionLimit {
							t.Error(err)
						}
						break
					}
					defer session.Close()
				}
				session, err := c.dialer.Dial(t.Context(), s.Addr)
				if session.Close(); err != nil {
					t.Errorf("the stream gets no connection: %v", err)
				}
			}), "a", "b", "c")
		})
	}
}

// roundRobin returns an address that leads to each server in turn, once rotate is called.
func roundRobin(t *testing.T, servers ...string) (addr string, rotate func()) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() {
		_ = listener.Close()
		running.Wait()
	})
	rotating := make(chan struct{})
	running.Go(func() {
		for turn := 0; ; {
			front, err := listener.Accept()
			if err != nil {
				return
			}
			select {
			case <-rotating:
				turn++
			default:
			}
			back, err := net.Dial("tcp", servers[turn%len(servers)])
			if err != nil {
				_ = front.Close()
				continue
			}
			for _, ends := range [][2]net.Conn{{front, back}, {back, front}} {
				running.Go(func() {
					_, _ = io.Copy(ends[0], ends[1])
					_ = ends[0].Close()
				})
			}
		}
	})
	return listener.Addr().String(), func() { close(rotating) }
}

func TestSnapshotBehindRoundRobinProxy(t *testing.T) {
	s, other := testenv.MySQL(t, "mysql"), testenv.MySQL(t, "mariadb")
	addr, rotate := roundRobin(t, s.Addr, other.Addr)
	db := s.Database()
	c := requestTables(t, s, db, func(o *Options) { o.Config.Source.Address, o.Config.Snapshot.Workers = []string{addr}, 1 }, "a", "keyless")
	// The servers are unrelated, so the stream must be connected first.
	wantEachRowOnce(t, snapshotEvents(t, s, db, c, start(t, c), func() {
		rotate()
		c.snapshots.Reader.Close()
	}), "a", "keyless")
}

// MySQL 8.4 answers some unknown user names with error 1524 instead of 1045.
func TestUnknownUserIsAFailedLogin(t *testing.T) {
	s := testenv.MySQL(t, "mysql84")
	for i := range 200 {
		c := newConnectorWith(t, s, func(o *Options) { o.Config.Source.User = fmt.Sprint("unknown", i) }, "shop.*")
		_, err := c.Tables(t.Context(), 1)
		if errcode.Of(err) != errcode.SourceLoginFailed || !strings.Contains(err.Error(), "fix: ") {
			t.Fatal(err)
		}
		if strings.Contains(err.Error(), "ERROR 1524") {
			if found := c.Check(t.Context()); len(found) != 1 || !strings.Contains(found[0].Summary(), "[SOURCE_LOGIN_FAILED]") || !strings.Contains(found[0].Summary(), "does not exist") {
				t.Error(found)
			}
			return
		}
	}
	t.Error("the server never answered with error 1524")
}
