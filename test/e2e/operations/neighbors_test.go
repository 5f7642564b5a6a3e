//go:build integration

package operations

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/client"
	canalwire "github.com/binlogmq/binlogmq/internal/lib/canal/wire"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// connection_control delays each of these logins for longer than source.dial_timeout.
func TestOfflineModeDoesNotFillTheSource(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db := testenv.NewMySQL(t, "mysql84", "--plugin-load-add=connection_control.so",
		"--connection-control-failed-connections-threshold=1", "--connection-control-min-connection-delay=3000",
		"--connection-control-max-connection-delay=3000")
	l := newLogins(t, db, 5)
	l.start("$LOGIN, dial_timeout: 2s", "")
	l.streams(time.Time{})
	counted := func() int {
		rows := db.Query("SELECT SUM(failed_attempts) FROM information_schema.connection_control_failed_login_attempts")
		n, _ := strconv.Atoi(rows[0][0])
		return n
	}
	db.Exec("SET GLOBAL offline_mode = ON")
	l.p.Await("the cause", patience, func(r *admin.Report) bool { return strings.Contains(r.Destinations[0].Error, "offline mode") })
	first := counted()
	var waiting int
	process.Eventually(t, "more failed logins", patience, func() bool {
		waiting = len(db.Query("SELECT id FROM information_schema.processlist WHERE state LIKE '%connection_control%'"))
		return waiting == 1 && counted() >= first+2
	})
	for last := counted(); counted() < last+2; time.Sleep(100 * time.Millisecond) {
		if rows := db.Query("SELECT id FROM information_schema.processlist WHERE state LIKE '%connection_control%'"); len(rows) > 2 {
			t.Fatalf("%d logins wait on the server", len(rows))
		}
	}
	db.Exec("SET GLOBAL offline_mode = OFF")
	l.streams(time.Time{})
}

func TestExpiredPasswordIsNamed(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"mysql", "mariadb"} {
		db := testenv.MySQL(t, kind)
		l, s := newLogins(t, db, 0), newSetup(t, db)
		s.user, s.password, s.tables = l.user, secret, l.table
		db.Exec("ALTER USER " + l.user + " PASSWORD EXPIRE")
		holds(t, kind, process.Command(t, "check", "-c", s.file(t)).Expect(1), "SOURCE_LOGIN_FAILED", "has expired", "IDENTIFIED BY")
		db.Exec("ALTER USER " + l.user + " IDENTIFIED BY '" + secret + "'")
		process.Command(t, "check", "-c", s.file(t)).Expect(0)
	}
}

func TestUnsupportedPluginIsNamed(t *testing.T) {
	t.Parallel()
	db := testenv.NewMySQL(t, "mysql57", "--plugin-load-add=auth_test_plugin.so")
	l, s := newLogins(t, db, 0), newSetup(t, db)
	s.user, s.password, s.tables = l.user, secret, l.table
	db.Exec("ALTER USER " + l.user + " IDENTIFIED WITH test_plugin_server AS '" + secret + "'")
	holds(t, "check", process.Command(t, "check", "-c", s.file(t)).Expect(1), "SOURCE_LOGIN_FAILED", "plugin is not supported", "mysql_native_password")
	db.Exec("ALTER USER " + l.user + " IDENTIFIED WITH mysql_native_password BY '" + secret + "'")
	process.Command(t, "check", "-c", s.file(t)).Expect(0)
}

// A server never blocks 127.0.0.1, so a proxy sends the refusal.
func TestAdviceForABlockedHost(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mariadb")
	var blocked atomic.Int64
	blocked.Store(1000)
	address := proxyWithBadGreetings(t, db.Addr, "\x0a\x00\x00\x00\xff\x69\x04blocked", &blocked)
	s := newSetup(t, db)
	path := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(s.text(), db.Addr, address)), 0o600); err != nil {
		t.Fatal(err)
	}
	holds(t, "check", process.Command(t, "check", "-c", path).Expect(1), "SOURCE_HOST_BLOCKED", "run on the source: FLUSH HOSTS")
	db.Exec("FLUSH HOSTS")
}

// shortGreeting is a whole packet that is too short for a greeting.
const shortGreeting = "\x0c\x00\x00\x00\x0a8.0.36\x00\x07\x00\x00\x00"

// proxyWithBadGreetings answers as many connections as bad says with that packet.
func proxyWithBadGreetings(t *testing.T, upstream, packet string, bad *atomic.Int64) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	serve := func(down net.Conn) {
		defer down.Close()
		if bad.Add(-1) >= 0 {
			_, _ = io.WriteString(down, packet)
			return
		}
		up, err := net.Dial("tcp", upstream)
		if err != nil {
			return
		}
		go func() {
			defer up.Close()
			_, _ = io.Copy(up, down)
		}()
		_, _ = io.Copy(down, up)
	}
	go func() {
		for {
			down, err := listener.Accept()
			if err != nil {
				return
			}
			go serve(down)
		}
	}()
	return listener.Addr().String()
}

func TestMalformedGreetingIsRetried(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql84")
	var bad atomic.Int64
	bad.Store(2)
	l := newLogins(t, db, 1)
	l.start(fmt.Sprintf("address: %q, user: %s, password_file: $DIR/password", proxyWithBadGreetings(t, db.Addr, shortGreeting, &bad), l.user), "")
	l.streams(time.Time{})
	bad.Store(2)
	l.killSessions(db)
	process.Eventually(t, "new connections", patience, func() bool { return bad.Load() < 0 })
	l.streams(time.Time{})
}

func TestRestoredZooKeeper(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for name, want := range map[string]string{"restored": `"cause":"lost_position"`, "rebuilt": "SINK_STATE_LOST"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, z := testenv.MySQL(t, "mysql"), testenv.NewZooKeeper(t, 1)
			s := newSetup(t, db)
			s.tables = db.Database() + ".t"
			s.sink = fmt.Sprintf("kafka: {brokers: [%q]}", testenv.Kafka(t).Bootstrap[0])
			s.top = "on_failure: wait"
			db.Exec("CREATE TABLE " + s.tables + " (id INT AUTO_INCREMENT PRIMARY KEY)")
			p := process.Start(t, withState(s, fmt.Sprintf("zookeeper: {auth: false, servers: [%q], session_timeout: 6s}", z.Servers[0])))
			publish := func() {
				db.Exec("INSERT INTO " + s.tables + " VALUES ()")
				p.CatchUp(db, patience)
			}
			p.AwaitActive()
			publish()
			if strings.Contains(p.Log(), "ZooKeeper is unreachable") {
				t.Error("an ordinary start has logged an outage")
			}
			data, backup := filepath.Join(z.Dir, "1", "version-2"), t.TempDir()
			if name == "restored" {
				z.Kill(1)
				if err := os.CopyFS(backup, os.DirFS(data)); err != nil {
					t.Fatal(err)
				}
				z.Start()
				// The marker reveals a state that is over five seconds older than the topics.
				for began := time.Now(); time.Since(began) < 12*time.Second; {
					publish()
				}
			}
			z.Kill(1)
			if err := errors.Join(os.RemoveAll(data), os.CopyFS(data, os.DirFS(backup))); err != nil {
				t.Fatal(err)
			}
			z.Start()
			process.Eventually(t, "the rollback", patience, func() bool { return strings.Contains(p.Log(), "state went back in time") })
			p.Await(want, patience, func(r *admin.Report) bool {
				status, _ := json.Marshal(r)
				return strings.Contains(string(status), want)
			})
		})
	}
}

// freeze logs in as a Canal client, asks for as much as a batch holds, and reads nothing of it.
func freeze(t *testing.T, address, destination string, id int) net.Conn {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	identity := func(first protowire.Number) []byte {
		b := protowire.AppendString(protowire.AppendTag(nil, first, protowire.BytesType), destination)
		return protowire.AppendString(protowire.AppendTag(b, first+1, protowire.BytesType), strconv.Itoa(id))
	}
	_, _, greeting := canalwire.ReadPacket(conn, 1<<10)
	_, login := conn.Write(canalwire.AppendPacket(nil, canalwire.Authentication, false, identity(5)))
	_, _, ack := canalwire.ReadPacket(conn, 1<<10)
	const sizeField, kibibytes = 3, 8 << 10
	get := protowire.AppendVarint(protowire.AppendTag(identity(1), sizeField, protowire.VarintType), kibibytes)
	get = protowire.AppendVarint(protowire.AppendTag(get, sizeField+1, protowire.VarintType), 0) // wait for a full batch
	_, request := conn.Write(canalwire.AppendPacket(nil, canalwire.Get, false, get))
	if err := errors.Join(greeting, login, ack, request); err != nil {
		t.Fatal(err)
	}
	return conn
}

func TestFrozenCanalClientsStallNobody(t *testing.T) {
	t.Parallel()
	db, address := testenv.MySQL(t, "mysql"), process.FreeAddress(t)
	s := newSetup(t, db)
	s.tables = db.Database() + ".t"
	s.top = fmt.Sprintf("canal: {listen: %q}", address)
	db.Exec("CREATE TABLE " + s.tables + " (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT)")
	p := process.Start(t, s.text())
	p.AwaitActive()
	canal, err := client.NewTCP(client.TCPOptions{Address: address, Destination: s.name})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(canal.Connect(t.Context()), canal.Subscribe(t.Context(), "")); err != nil {
		t.Fatal(err)
	}
	defer canal.Disconnect(context.Background())
	var frozen []net.Conn
	for id := range 8 {
		frozen = append(frozen, freeze(t, address, s.name, id+1))
	}
	for range 200 {
		db.Exec("INSERT INTO " + s.tables + " (v) VALUES (REPEAT('x', 60000))")
	}
	// Each has its first byte only once it has had its share of the memory.
	starts := make([][1]byte, len(frozen))
	for i, conn := range frozen {
		if _, err := io.ReadFull(conn, starts[i][:]); err != nil {
			t.Fatal(err)
		}
	}
	if m, err := canal.Get(t.Context(), 8<<10, client.Wait(time.Second)); err != nil || len(m.Entries) == 0 {
		t.Fatalf("the client that reads got nothing: %v", err)
	}
	// That did not wait until the others were dropped, and their packets are whole.
	for i, conn := range frozen {
		typ, body, err := canalwire.ReadPacket(io.MultiReader(strings.NewReader(string(starts[i][:])), conn), 16<<20)
		if err != nil || canalwire.Fields(body, func(canalwire.Field) error { return nil }) != nil || len(body) < 7<<20 {
			t.Errorf("client %d got a packet of type %d with %d bytes: %v", i+1, typ, len(body), err)
		}
	}
}

func TestManyRulesOverManyTables(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	schema, tables := db.Database(), testenv.ByTier(1000, 3000)
	var rules []string
	for i := range tables {
		db.Exec(fmt.Sprintf("CREATE TABLE %s.t%d (id INT PRIMARY KEY, v%[2]d INT) ENGINE=MEMORY", schema, i))
		if i < 1200 {
			rules = append(rules, fmt.Sprintf("{table: %s.t%d, hash: [v%[2]d], hash_secret: pepper}", schema, i))
		}
	}
	peak := func(rules []string) int64 {
		s := newSetup(t, db)
		s.tables = schema + ".*"
		s.start = "snapshot"
		s.sink = fmt.Sprintf("file: {path: %q, sync: false}\n        columns: [%s]", s.lines, strings.Join(rules, ", "))
		p := process.Start(t, s.text())
		defer p.Stop()
		p.Await("the snapshot", patience, func(r *admin.Report) bool {
			d := &r.Destinations[0]
			return r.Ready() && d.Snapshot != nil && len(d.Snapshot.Queue) == 0
		})
		_, peak := p.Memory()
		t.Logf("%d rules: %d MiB, %v of CPU", len(rules), peak>>20, p.CPU())
		return peak
	}
	if few, many := peak(rules[:12]), peak(rules); many > few+48<<20 {
		t.Errorf("the rules take %d MiB", (many-few)>>20)
	}
}
