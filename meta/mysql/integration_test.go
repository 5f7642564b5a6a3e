//go:build integration

package mysql

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/internal/bootclock"
	"github.com/binlogmq/binlogmq/meta/metatest"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
	"github.com/binlogmq/binlogmq/test/testenv/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }

var orders = meta.Identity{Destination: "shop", Client: "sink-orders"}

// options uses a lease that outlasts any stall of the test machine.
func options(db *testenv.Server) Options {
	cfg := configtest.Parse("meta: {mysql: {address: db, user: u, lease_timeout: 5m, rebalance_delay: 1ms}}", "", "")
	o := Options{MetaMySQL: *cfg.Meta.MySQL, Deployment: cfg.Deployment}
	o.Address, o.Database = []string{db.Addr}, db.Database()
	o.User, o.Password = db.User, config.Secret(db.Password)
	return o
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, o Options, destinations ...string) *Store {
	t.Helper()
	o.Destinations = destinations
	s := Open(o)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

func limited(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func acquire(t *testing.T, s *Store, destination string) meta.Lease {
	t.Helper()
	l, err := s.Acquire(limited(t), destination)
	must(t, err)
	return l
}

func await(t *testing.T, what string, f func() bool) {
	t.Helper()
	for ctx := limited(t); !f(); time.Sleep(10 * time.Millisecond) {
		if ctx.Err() != nil {
			t.Fatal("timed out waiting for", what)
		}
	}
}

func expectCode(t *testing.T, err error, code errcode.Code) {
	t.Helper()
	if errcode.Of(err) != code {
		t.Fatalf("got %v, want %s", err, code)
	}
}

func eachKind(t *testing.T, f func(*testing.T, *testenv.Server)) {
	for _, kind := range testenv.ByTier([]string{"mysql84", "mariadb"}, testenv.Kinds) {
		t.Run(kind, func(t *testing.T) { f(t, testenv.MySQL(t, kind)) })
	}
}

func TestConformance(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, db *testenv.Server) {
		o := options(db)
		db.Exec("DROP DATABASE " + o.Database) // the store creates it
		metatest.Run(t, true, func(*testing.T) (meta.Store, func()) {
			s := open(t, o)
			return s, func() { _ = s.Close() }
		})
		o.Deployment = "another"
		if ids, err := open(t, o).List(limited(t), ""); err != nil || len(ids) > 0 {
			t.Errorf("another deployment sees %v, %v", ids, err)
		}
		metatest.RunLeases(t, func(t *testing.T) metatest.Shared { return open(t, o) })
	})
}

func TestCheckFindsEachMissingPrivilege(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, db *testenv.Server) {
		o := options(db)
		o.User, o.Password = "u"+rand.Text()[:12], "secret"
		db.Exec("CREATE USER " + o.User + " IDENTIFIED BY 'secret'")
		defer db.Exec("DROP USER " + o.User)
		on := " ON " + o.Database + ".* "
		for _, needed := range []string{"CREATE,SELECT,INSERT,UPDATE,DELETE", "SELECT,INSERT,UPDATE,DELETE"} {
			db.Exec("GRANT " + needed + on + "TO " + o.User)
			for privilege := range strings.SplitSeq(needed, ",") {
				db.Exec("REVOKE " + privilege + on + "FROM " + o.User)
				if _, err := open(t, o).Check(limited(t), nil); errcode.Of(err) != errcode.StateAccess {
					t.Errorf("without %s of %s: %v", privilege, needed, err)
				}
				db.Exec("GRANT " + privilege + on + "TO " + o.User)
			}
			s := open(t, o)
			_, err := s.Check(limited(t), []string{"shop"})
			must(t, err)
			acquire(t, s, "shop")
			must(t, errors.Join(s.Save(limited(t), orders, new(meta.Record)), s.Close()))
			db.Exec("REVOKE " + needed + on + "FROM " + o.User)
		}
		o.Password = "wrong"
		_, err := open(t, o, "shop").Acquire(limited(t), "shop")
		expectCode(t, err, errcode.StateAccess)
	})
}

// I8: the database rejects a former owner whose clock says that it still owns.
func TestDatabaseFencesFormerOwner(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	s := open(t, options(db))
	first := acquire(t, s, "shop").(*lease)
	must(t, first.Release(limited(t)))
	acquire(t, s, "shop")
	stale := newLease(s, "shop", first.term, bootclock.Now())
	must(t, stale.Err())
	expectCode(t, stale.write(limited(t), func(*conn, int64) error { return nil }), errcode.StateLeaseLost)
}

func TestFrozenTransactionDoesNotBlockSuccessor(t *testing.T) {
	t.Parallel()
	o := options(testenv.MySQL(t, "mysql"))
	next := open(t, o)
	must(t, acquire(t, next, "shop").Release(limited(t)))
	o.LeaseTimeout = config.Duration(2 * time.Second)
	frozen := open(t, o)
	err := frozen.attempt(limited(t), time.Minute, func(c *conn) error {
		return frozen.updateLease(c, "shop", func(*leaseRow, int64) error {
			acquire(t, next, "shop")
			return nil
		})
	})
	expectCode(t, err, errcode.StateUnreachable)
}

func TestFailedReleaseIsRepeated(t *testing.T) {
	t.Parallel()
	o := options(testenv.MySQL(t, "mysql"))
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if acquire(t, open(t, o), "shop").Release(canceled) == nil {
		t.Fatal("the release did not fail")
	}
	acquire(t, open(t, o), "shop")
}

func TestPlacement(t *testing.T) {
	t.Parallel()
	o := options(testenv.MySQL(t, "mysql"))
	a := open(t, o, "x")
	x, y := acquire(t, a, "x"), acquire(t, a, "y") // y as after a reload
	o.Node = "b"
	b := open(t, o, "x", "y")
	select {
	case <-x.Asked():
	case <-y.Asked():
		t.Fatal("the wrong destination moves")
	case <-limited(t).Done():
		t.Fatal("no handover")
	}
	must(t, x.Release(limited(t)))
	acquire(t, b, "x")
	await(t, "the owner's name", func() bool { return a.Owner("x") == b.Node() })
	a.Decline("y")
	must(t, y.Release(limited(t)))
	acquire(t, b, "y")
}

func TestRollbackStopsEveryMemberUntilCursorsAreSaved(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	o := options(db)
	s := open(t, o, "shop")
	l := acquire(t, s, "shop")
	sinks := []meta.Identity{orders, {Destination: "shop", Client: "sink-audit"}}
	for _, id := range sinks {
		must(t, s.Save(limited(t), id, new(meta.Record)))
	}
	db.Exec("UPDATE " + o.Database + "._binlogmq_leases SET revision = revision - 1")
	expectCode(t, s.Save(limited(t), orders, new(meta.Record)), errcode.StateLeaseLost)
	must(t, l.Release(limited(t)))
	tool := open(t, o)
	for _, id := range sinks {
		_, err := s.Acquire(limited(t), "shop")
		expectCode(t, err, errcode.StateRolledBack)
		_, err = tool.Check(limited(t), []string{"shop"})
		expectCode(t, err, errcode.StateRolledBack)
		must(t, s.Close())
		l := acquire(t, tool, "shop")
		must(t, errors.Join(tool.Save(limited(t), id, new(meta.Record)), l.Release(limited(t))))
		s = open(t, o, "shop") // a restart forgets the revisions
	}
	acquire(t, s, "shop")

	db.Exec("UPDATE " + o.Database + "._binlogmq_state SET data = LEFT(data, 40)")
	_, err := s.Load(limited(t), orders)
	expectCode(t, err, errcode.StateCorrupt)
	db.Exec("DROP TABLE " + o.Database + "._binlogmq_state")
	_, err = s.List(limited(t), "")
	expectCode(t, err, errcode.StateRolledBack)
}

func TestRestrictiveServerAndOutages(t *testing.T) {
	t.Parallel()
	db := testenv.NewMySQL(t, "mysql57", "--max-allowed-packet=1M", "--binlog-format=STATEMENT", "--sql-mode=ANSI,NO_BACKSLASH_ESCAPES", "--autocommit=0")
	o := options(db)
	o.Database = "größe `%s` {state}?"
	o.Address = append(testenv.FreeAddresses(t, 1), db.Addr)
	s := open(t, o, "shop")
	acquire(t, s, "shop")
	noise := make([]byte, 3<<20)
	_, _ = rand.Read(noise)
	document, err := json.Marshal(noise)
	must(t, err)
	must(t, s.SaveDocument(limited(t), "shop", "large", document))

	db.Exec("SET GLOBAL read_only = ON")
	await(t, "the read-only error", func() bool {
		err := s.Health()
		return err != nil && strings.Contains(err.Error(), "read-only")
	})
	db.Kill()
	saved, ctx := make(chan error, 1), limited(t)
	go func() { saved <- s.Save(ctx, orders, new(meta.Record)) }()
	db.Restart()
	must(t, <-saved)
	if got, err := s.LoadDocument(limited(t), "shop", "large"); err != nil || string(got) != string(document) {
		t.Errorf("loaded %d of %d bytes: %v", len(got), len(document), err)
	}
	await(t, "health", func() bool { return s.Health() == nil })

	o.LeaseTimeout = config.Duration(2 * time.Second)
	l := acquire(t, open(t, o), "short")
	db.Kill()
	select {
	case <-l.Lost():
	case <-limited(t).Done():
		t.Error("the lease outlived the database")
	}
}

func TestFailoverOfTheStateDatabase(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	first, second := testenv.NewMySQL(t, "mariadb"), testenv.NewMySQL(t, "mariadb")
	host, port, _ := strings.Cut(first.Addr, ":")
	file, offset := first.LogEnd()
	second.Exec("SET GLOBAL read_only = ON, GLOBAL gtid_strict_mode = OFF")
	second.Exec(fmt.Sprintf("CHANGE MASTER TO MASTER_HOST = '%s', MASTER_PORT = %s, MASTER_USER = '%s', MASTER_PASSWORD = '%s', MASTER_LOG_FILE = '%s', MASTER_LOG_POS = %d",
		host, port, first.ReplUser, first.ReplPassword, file, offset))
	second.Exec("START SLAVE")
	o := options(first)
	o.Address = []string{second.Addr, first.Addr}
	owner := open(t, o, "shop")
	acquire(t, owner, "shop")
	must(t, owner.Save(limited(t), orders, new(meta.Record)))

	file, offset = first.LogEnd()
	second.Exec("SELECT MASTER_POS_WAIT(?, ?, 120)", file, offset)
	first.Stop()
	second.Exec("STOP SLAVE")
	second.Exec("SET GLOBAL read_only = OFF")
	must(t, owner.Save(limited(t), orders, new(meta.Record))) // a lossless failover keeps the lease

	standby := open(t, o, "shop")
	await(t, "the standby's first poll", func() bool { return standby.Health() == nil })
	must(t, owner.Close())
	second.Kill()
	first.Restart() // lacks the last save, which only the standby has seen
	_, err := standby.TryAcquire(limited(t), "shop")
	expectCode(t, err, errcode.StateRolledBack)
}
