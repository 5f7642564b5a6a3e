//go:build integration

package operations

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
)

// outage makes one service fail, and restores it.
type outage struct{ begin, end func() }

// cutOff returns another address of a database, which the outage affects.
func cutOff(t *testing.T, db *testenv.Server) (string, outage) {
	network := link.Start(t, db.Addr)
	return network.Addr, outage{
		begin: func() {
			network.Set(link.Faults{Refuse: true})
			network.Disconnect()
		},
		end: func() { network.Set(link.Faults{}) },
	}
}

func TestOutageLogsFewLines(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*testing.T, *testenv.Server, *setup) (config string, o outage){
		"source": func(t *testing.T, db *testenv.Server, s *setup) (_ string, o outage) {
			testenv.FullOnly(t)
			s.address, o = cutOff(t, db)
			return s.text(), o
		},
		"state in MySQL": func(t *testing.T, db *testenv.Server, s *setup) (string, outage) {
			address, o := cutOff(t, db)
			return withState(s, fmt.Sprintf("mysql: {address: %q, user: root, database: %s, lease_timeout: 2m}", address, db.Database())), o
		},
		"state in ZooKeeper": func(t *testing.T, _ *testenv.Server, s *setup) (string, outage) {
			testenv.FullOnly(t)
			z := testenv.NewZooKeeper(t, 1, "maxSessionTimeout=120000")
			return withState(s, fmt.Sprintf("zookeeper: {auth: false, servers: [%q], session_timeout: 2m}", z.Servers[0])), outage{func() { z.Kill(1) }, z.Start}
		},
		"Kafka": func(t *testing.T, _ *testenv.Server, s *setup) (string, outage) {
			testenv.FullOnly(t)
			k := testenv.NewKafka(t, 1)
			s.sink = fmt.Sprintf("kafka: {brokers: [%q], topics: {partitions: 8}}", k.Bootstrap[0])
			return s.text(), outage{func() { k.Stop(1) }, func() { k.Restart(1) }}
		},
		"Pulsar": func(t *testing.T, _ *testenv.Server, s *setup) (string, outage) {
			testenv.FullOnly(t)
			p := testenv.NewPulsar(t)
			s.sink = fmt.Sprintf("pulsar: {url: %q, admin_url: %q, topics: {partitions: 8}}", p.URL, p.AdminURL)
			return s.text(), outage{p.Stop, p.Restart}
		},
	} {
		t.Run(name, func(t *testing.T) {
			db := testenv.MySQL(t, "mysql")
			s := newSetup(t, db)
			s.tables = db.Database() + ".t"
			db.Exec("CREATE TABLE " + s.tables + " (id INT AUTO_INCREMENT PRIMARY KEY)")
			config, o := prepare(t, db, s)
			child := process.Start(t, config)
			write := func() { db.Exec("INSERT INTO " + s.tables + " VALUES (), (), (), ()") }
			child.AwaitActive()
			write()
			child.CatchUp(db, patience)

			before := len(child.Log())
			log := func() string { return child.Log()[before:] }
			began := time.Now()
			o.begin()
			process.Eventually(t, "a warning", patience, func() bool {
				write()
				return len(loud(log())) > 0
			})
			o.end()
			child.CatchUp(db, patience)
			process.Eventually(t, "the end of the outage", patience, func() bool { return strings.Contains(log(), `msg="outage ended"`) })
			requireFewWarnings(t, log(), time.Since(began))
		})
	}
}

var errorCode = regexp.MustCompile(`\[[A-Z_]+\]`)

// requireFewWarnings allows each code one line, and a reminder per minute.
func requireFewWarnings(t *testing.T, log string, lasted time.Duration) {
	t.Log(log)
	lines := map[string]int{}
	for _, line := range loud(log) {
		lines[errorCode.FindString(line)]++
		if !strings.Contains(line, " failing_for=") {
			t.Errorf("a warning bypasses the limiter: %s", line)
		}
	}
	for code, n := range lines {
		if limit := 1 + int(lasted/time.Minute); n > limit {
			t.Errorf("%d warnings with the code %q, want at most %d", n, code, limit)
		}
	}
}

// withState returns the configuration of s with another state store.
func withState(s *setup, store string) string {
	const fileState = `file: \{ directory: "[^"]*" \}`
	return regexp.MustCompile(fileState).ReplaceAllLiteralString(s.text(), store)
}
