//go:build integration

package pipeline

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/client"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var metaLine = regexp.MustCompile(`(?m)^meta: .*`)

// keepStateInSource puts the state into the captured database itself, and saves
// after every acknowledgment: the worst case for a save loop.
func (r *run) keepStateInSource() {
	r.config = metaLine.ReplaceAllLiteralString(r.config, fmt.Sprintf("meta: { mysql: { address: %q, user: %s, password: %q, database: %s, lease_timeout: 2m }, save_interval: 0s }",
		r.db.Addr, r.db.User, r.db.Password, r.schema))
}

func TestStateInTheSourceIsNotCapturedAndCausesNoSaveLoop(t *testing.T) {
	t.Parallel()
	r := newSmallRun(t, "mysql", "kafka")
	r.keepStateInSource()
	r.db.Exec("INSERT INTO " + r.schema + ".t VALUES (1, 100)")
	r.startWithSnapshot()
	p := process.Start(t, r.config)
	awaitStreaming(p)
	p.Await("the snapshot", patience, func(rep *admin.Report) bool { return rep.Destinations[0].Sinks[0].Rows > 0 })
	revision := func() int {
		n, _ := strconv.Atoi(r.db.Query("SELECT revision FROM " + r.schema + "._binlogmq_leases")[0][0])
		return n
	}
	for end := time.Now().Add(patience); ; {
		before := revision()
		r.settle(p) // past the last save
		if time.Sleep(time.Second); revision() == before {
			break
		}
		if time.Now().After(end) {
			t.Fatal("the saves do not stop")
		}
	}
	p.Await("exactly one row", patience, func(rep *admin.Report) bool { return rep.Destinations[0].Sinks[0].Rows == 1 })
	p.Stop()
	r.expectBalances("100")
}

func TestBrokerRevealsRestoredState(t *testing.T) {
	t.Parallel()
	for _, to := range testenv.ByTier([]string{"kafka"}, []string{"kafka", "pulsar"}) {
		t.Run(to, func(t *testing.T) {
			r := newSmallRun(t, "mysql84", to)
			r.keepStateInSource()
			r.publish("INSERT INTO t VALUES (1, 100)")
			backup, tables := r.db.Database(), []string{"._binlogmq_leases", "._binlogmq_state"}
			for _, table := range tables {
				r.db.Exec("CREATE TABLE " + backup + table + " AS SELECT * FROM " + r.schema + table)
			}
			r.publish("UPDATE t SET balance = 200")
			for _, table := range tables {
				r.db.Exec("DELETE FROM " + r.schema + table)
				r.db.Exec("INSERT INTO " + r.schema + table + " SELECT * FROM " + backup + table)
			}
			if out := r.expectCommand(1, "check"); !strings.Contains(out, string(errcode.StateRolledBack)) {
				t.Errorf("check does not report the rollback:\n%s", out)
			}
			for range 2 { // a restart loop must not get past the stop
				expectStop(t, process.Start(t, r.config), errcode.StateRolledBack)
			}
			r.expectCommand(0, "sink", "reset", "--reconcile", "--yes")
			r.publish("UPDATE t SET balance = 300")
			r.expectCommand(0, "check")
			r.expectBalances("100", "200", "300")
		})
	}
}

func TestStateMovesBetweenAllStores(t *testing.T) {
	t.Parallel()
	r := newSmallRun(t, "mariadb", "kafka")
	inFiles := r.config
	r.keepStateInSource()
	inMySQL := r.config
	inZooKeeper := metaLine.ReplaceAllLiteralString(r.config, fmt.Sprintf("meta: { zookeeper: { auth: false, servers: %q, root: /%s } }", testenv.ZooKeeper(t).Servers[0], r.schema))
	r.config = inFiles
	r.publish("INSERT INTO t VALUES (1, 0)")
	file := filepath.Join(t.TempDir(), "cursors.json")
	for _, next := range []string{inMySQL, inZooKeeper, inMySQL, inFiles} {
		r.db.Exec("UPDATE t SET balance = balance + 1")
		if err := os.WriteFile(file, []byte(r.expectCommand(0, "cursor", "export")), 0o600); err != nil {
			t.Fatal(err)
		}
		r.config = next
		r.expectCommand(0, "cursor", "import", "--from", file, "--yes")
		r.publish()
	}
	r.expectBalances("0", "1", "2", "3", "4")
}

// The source, the state store and the Canal server share one password file. The
// connections use the certificate that MySQL generates, which has no host name.
func TestPasswordRotation(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	r := newSmallRun(t, "mysql84", "kafka")
	user, file, canal := "u"+rand.Text()[:12], filepath.Join(t.TempDir(), "password"), process.FreeAddress(t)
	write := func(password string) {
		if err := os.WriteFile(file, []byte(password+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r.db.Exec("CREATE USER " + user + " IDENTIFIED BY 'first-secret' REQUIRE SSL")
	defer r.db.Exec("DROP USER " + user)
	r.db.Exec("GRANT REPLICATION SLAVE, REPLICATION CLIENT, CREATE, SELECT, INSERT, UPDATE, DELETE ON *.* TO " + user)
	login := fmt.Sprintf("address: %q, user: %s, password_file: %q, tls: { ca: %q, verify: ca }", r.db.Addr, user, file, r.db.CAFile())
	r.config = regexp.MustCompile(`source: .*`).ReplaceAllLiteralString(r.config, "source: { "+login+" }")
	r.config = metaLine.ReplaceAllLiteralString(r.config, fmt.Sprintf("meta: { mysql: { %s, database: %s, lease_timeout: 5m } }\ncanal: { listen: %q, user: canal, password_file: %q }",
		login, r.schema, canal, file))
	expectStop(t, process.Start(t, r.config), errcode.ConfigSecretFile)
	write("first-secret")
	p := process.Start(t, r.config)
	awaitStreaming(p)

	r.db.Exec("ALTER USER " + user + " IDENTIFIED BY 'second-secret'")
	killer := r.db.Connect("")
	p.Await("the failed logins", patience, func(rep *admin.Report) bool {
		for _, row := range r.db.Query("SELECT id FROM information_schema.processlist WHERE user = '" + user + "'") {
			_, _ = killer.Execute("KILL " + row[0]) // it may have ended
		}
		return !rep.Destinations[0].Meta && strings.Contains(p.Log(), errcode.SourceLoginFailed.Tag())
	})
	r.db.Exec("INSERT INTO " + r.schema + ".t VALUES (1, 100)")
	write("second-secret")
	r.settle(p)
	for password, valid := range map[string]bool{"first-secret": false, "second-secret": true} {
		c, err := client.NewTCP(client.TCPOptions{Address: canal, Destination: r.schema, User: "canal", Password: password})
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Connect(t.Context()); (err == nil) != valid {
			t.Errorf("Canal login with %s: %v", password, err)
		}
		_ = c.Disconnect(t.Context())
	}
	p.Stop()
	if strings.Contains(p.Log(), "-secret") {
		t.Error("the log shows a password")
	}
	r.expectBalances("100")
}

// awaitStreaming waits longer than AwaitReady, which a standby also satisfies.
func awaitStreaming(p *process.Child) {
	p.Await("the stream", patience, func(r *admin.Report) bool { return r.Destinations[0].Connected && len(r.Destinations[0].Sinks) > 0 })
}
