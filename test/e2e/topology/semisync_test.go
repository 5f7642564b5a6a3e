//go:build integration

package topology

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	mysqlclient "github.com/go-mysql-org/go-mysql/client"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
	"github.com/binlogmq/binlogmq/test/workload"
)

// semiSyncSite is a primary, its semi-synchronous replica, and a Kafka sink with the documented grants.
type semiSyncSite struct {
	*deployment
	primary, replica *testenv.Server
	link             *link.Link // the replica's
	brokers          []string
	topic            string
	lastID           atomic.Int64
}

// newSemiSyncSite adds settings to the source's section.
func newSemiSyncSite(t *testing.T, f flavor, roundTrip time.Duration, settings string) *semiSyncSite {
	s := newSemiSyncPair(t, f, roundTrip)
	s.deploy(settings, s.primary.Addr, s.replica.Addr)
	return s
}

// newSemiSyncPair starts only the servers. Any others become asynchronous replicas.
func newSemiSyncPair(t *testing.T, f flavor, roundTrip time.Duration, others ...*testenv.Server) *semiSyncSite {
	s := &semiSyncSite{deployment: &deployment{t: t}, brokers: testenv.Kafka(t).Bootstrap, topic: testenv.Name(t)}
	s.primary = f.start(t)
	s.replica = f.start(t)
	s.link = link.Start(t, s.primary.Addr)
	s.link.Set(link.Faults{RoundTrip: roundTrip})
	for _, other := range others {
		replicate(other, s.primary)
	}
	s.replica.Acknowledge(s.primary, s.link.Addr)
	createTable(s.primary)
	createAccount(s.primary)
	for _, replica := range append(others, s.replica) {
		awaitReplication(t, replica, s.primary)
	}
	return s
}

func (s *semiSyncSite) deploy(settings string, addresses ...string) {
	list, _ := json.Marshal(addresses)
	s.config = fmt.Sprintf(`
deployment: %s
on_failure: wait
meta: { file: { directory: %q } }
destinations:
  - name: shop
    source: { address: %s, user: limited, password: repl, %s }
    tables: ["shop.*"]
    sinks:
      - { name: out, codec: maxwell, topic: %s, kafka: { brokers: %q } }
`, s.topic, s.t.TempDir(), list, settings, s.topic, s.brokers[0])
	s.start()
	s.AwaitReady()
}

// load inserts rows from several clients, until stop is called or the server fails. stop does not wait for hanging commits.
func (s *semiSyncSite) load(db *testenv.Server, clients int, pause time.Duration) (stop func()) {
	ctx, stop := context.WithCancel(s.t.Context())
	for range clients {
		conn, err := mysqlclient.Connect(db.Addr, db.User, db.Password, "shop")
		if err != nil {
			s.t.Fatal(err)
		}
		go func() {
			defer conn.Close()
			for ; err == nil && ctx.Err() == nil; time.Sleep(pause) {
				_, err = conn.Execute(fmt.Sprintf("INSERT INTO items VALUES (%d, 1, 'busy')", s.lastID.Add(1)))
			}
		}()
	}
	return stop
}

func (s *semiSyncSite) consumed() (table map[string]string, duplicates int) {
	var messages [][]byte
	consume.Kafka(s.t, s.brokers, s.topic, false, func(m workload.Message) { messages = append(messages, m.Value) })
	return rebuild(s.t, messages)
}

// cutReplica cuts the replica's link under load, and returns once binlogmq has been offered the hanging commits.
func (s *semiSyncSite) cutReplica(rows int64) {
	stop := s.load(s.primary, 4, 10*time.Millisecond)
	defer stop()
	s.Await("some rows", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].Messages >= rows })
	s.link.Set(link.Faults{Mute: true})
	var since time.Time
	var released string
	process.Eventually(s.t, "hanging commits", patience, func() bool {
		if now := s.primary.SemiSyncStatus("yes_tx"); now != released || s.primary.SemiSyncStatus("wait_sessions") == "0" {
			released = now
			since = time.Now()
		}
		return time.Since(since) > time.Second
	})
}

// promoteReplica lets the replica apply all that it has acknowledged first.
func (s *semiSyncSite) promoteReplica() {
	s.link.Set(link.Faults{Refuse: true})
	s.link.Disconnect()
	s.replica.Exec("STOP SLAVE IO_THREAD")
	process.Eventually(s.t, "the end of the relay log", patience, func() bool {
		status := s.replica.Exec("SHOW SLAVE STATUS")
		state, _ := status.GetStringByName(0, "Slave_SQL_Running_State")
		received, _ := status.GetUintByName(0, "Read_Master_Log_Pos")
		applied, _ := status.GetUintByName(0, "Exec_Master_Log_Pos")
		return strings.Contains(state, "has read all relay log") && applied >= received
	})
	promote(s.replica)
	s.rows = 100_000 // above the IDs of the load
}

// I7, I12: a failover that loses nothing for the application needs no operator, and leaves no
// row in the topic that was never committed.
func TestSemiSyncFailover(t *testing.T) {
	eachFlavor(t, "gtids files", "mariadb", func(t *testing.T, f flavor) {
		for round := range testenv.ByTier(1, 20) {
			// MariaDB's old primary is the harder case while it runs, because its binlog is locked.
			running := (round%2 == 0) == (f.kind == "mariadb")
			restart := []string{"before", "after"}[round/2%2]
			t.Run(fmt.Sprintf("%d running=%t restart=%s", round, running, restart), func(t *testing.T) {
				t.Parallel()
				s := newSemiSyncSite(t, f, 2*time.Millisecond, "")
				s.cutReplica(int64(20 + 7*round))
				s.Kill()
				if restart == "before" {
					s.start()
				}
				if running {
					defer s.load(s.primary, 1, 0)() // a client that has not noticed
				} else {
					s.primary.Kill()
				}
				s.promoteReplica()
				if restart == "after" {
					s.start()
				}
				s.expectSurvivor()
			})
		}
	})
}

// expectSurvivor writes to the promoted replica, and expects exactly its rows in the topic.
func (s *semiSyncSite) expectSurvivor() {
	s.t.Helper()
	stop := s.write(s.replica)
	s.awaitSource(s.replica)
	stop()
	// After a move between idle servers, the first transaction restarts the destination, which is ready until then.
	s.Await("the last row", patience, func(r *admin.Report) bool {
		time.Sleep(200 * time.Millisecond) // reading the topic is costly
		got, _ := s.consumed()
		return got[fmt.Sprint(s.rows)] != "" && r.Healthy()
	})
	s.CatchUp(s.replica, patience)
	got, duplicates := s.consumed()
	if want := selectAll(s.replica); !maps.Equal(got, want) || duplicates > 0 {
		s.t.Errorf("the topic has %d rows and %d duplicates, and the surviving server %d rows", len(got), duplicates, len(want))
	}
	if r := s.report(); !r.Healthy() {
		s.t.Errorf("not healthy: %s", r.Destinations[0].Error)
	}
	s.expectNoDrift()
}

// A running stream leaves an old primary too, but only for a promoted replica. The transactions that
// clients keep adding there neither delay the move, nor count as a divergence afterward.
func TestLeavingAHangingPrimary(t *testing.T) {
	eachFlavor(t, "", "gtids files mariadb", func(t *testing.T, f flavor) {
		for _, rotates := range []bool{false, true} {
			t.Run(fmt.Sprint("rotates=", rotates), func(t *testing.T) {
				t.Parallel()
				s := newSemiSyncSite(t, f, 2*time.Millisecond, "")
				if !s.replica.MariaDB() {
					s.replica.Exec("FLUSH PRIVILEGES")
				}
				s.cutReplica(20)
				s.Await("the report of the wait", patience, func(r *admin.Report) bool { return r.Destinations[0].CommitWait != "" })
				if rotates { // MySQL then locks its binlog until the commits finish
					hang(t, s.primary, "FLUSH BINARY LOGS")
				}
				s.replica.Exec("STOP SLAVE IO_THREAD")
				s.expectToStayOn(s.primary)
				s.promoteReplica()
				stop := s.write(s.replica)
				s.awaitSource(s.replica)
				s.expectToStayOn(s.replica)
				stop()
				s.expectSurvivor()
				if blocked := s.primary.Query("SELECT INFO FROM information_schema.PROCESSLIST WHERE USER='limited' AND TIME > 10 AND INFO IS NOT NULL"); len(blocked) > 2 {
					t.Errorf("statements pile up on the old primary: %v", blocked)
				}
			})
		}
	})
}

// expectToStayOn outlasts a contest between the servers, while clients keep writing to the old primary.
func (s *semiSyncSite) expectToStayOn(db *testenv.Server) {
	s.t.Helper()
	for range 11 {
		s.load(s.primary, 1, 0)
		time.Sleep(2 * time.Second)
		if r := s.report(); r.Destinations[0].Source != db.Addr || !r.Healthy() {
			s.t.Fatalf("the stream is on %s instead of %s: %s", r.Destinations[0].Source, db.Addr, r.Destinations[0].Error)
		}
	}
}

// TestSemiSyncFailover can fail: without the wait, the topic gets rows that no server keeps.
func TestSemiSyncFailoverWithoutWait(t *testing.T) {
	eachFlavor(t, "", "gtids files mariadb", func(t *testing.T, f flavor) {
		s := newSemiSyncSite(t, f, 2*time.Millisecond, "wait_for_commit: never")
		s.cutReplica(20)
		process.Eventually(t, "an uncommitted row in the topic", patience, func() bool {
			got, _ := s.consumed()
			return len(got) > len(selectAll(s.primary))
		})
		s.primary.Kill()
		s.promoteReplica()
		s.insert(s.replica, 1)
		s.awaitError("SOURCE_POSITION_LOST")
	})
}

// A consumer that reads each row back never gets an old one, unless the wait is off.
func TestReadBack(t *testing.T) {
	eachFlavor(t, "gtids", "files mariadb", func(t *testing.T, f flavor) {
		for _, mode := range []string{"auto", "never"} {
			t.Run(mode, func(t *testing.T) {
				if mode == "never" {
					testenv.FullOnly(t)
				}
				t.Parallel()
				s := newSemiSyncSite(t, f, 30*time.Millisecond, "wait_for_commit: "+mode)
				if s.primary.MariaDB() { // a rotation moves its read view past the waiting transaction
					s.primary.Exec("SET GLOBAL max_binlog_size=4096")
				}
				defer s.load(s.primary, 3, 50*time.Millisecond)()
				if stale := s.readBack(testenv.ByTier(200, 1000)); (stale > 0) != (mode == "never") {
					t.Errorf("%d rows were not visible yet", stale)
				}
			})
		}
	})
}

// readBack consumes some messages, and counts those whose row SELECT does not find.
func (s *semiSyncSite) readBack(messages int) (stale int) {
	s.Await("the topic", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].Messages > 0 })
	client, err := kgo.NewClient(kgo.SeedBrokers(s.brokers...), kgo.ConsumeTopics(s.topic))
	if err != nil {
		s.t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	for messages > 0 {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			s.t.Fatalf("%d messages are missing", messages)
		}
		for _, record := range fetches.Records() {
			var m struct{ Data struct{ ID int } }
			if err := json.Unmarshal(record.Value, &m); err != nil {
				s.t.Fatal(err)
			}
			if len(s.primary.Query(fmt.Sprint("SELECT 1 FROM shop.items WHERE id = ", m.Data.ID))) == 0 {
				stale++
			}
			messages--
		}
	}
	return stale
}

// hang runs statements on a server that has no replica, and returns once one waits for an acknowledgment.
// The result turns semi-synchronous replication off, which commits them.
func hang(t *testing.T, db *testenv.Server, statements ...string) (release func()) {
	t.Helper()
	var clients sync.WaitGroup
	for _, statement := range statements {
		conn, err := mysqlclient.Connect(db.Addr, db.User, db.Password, "shop")
		if err != nil {
			t.Fatal(err)
		}
		clients.Go(func() {
			defer conn.Close()
			_, _ = conn.Execute(statement) // the test checks the rows
		})
		process.Eventually(t, "a hanging commit", patience, func() bool { return db.SemiSyncStatus("wait_sessions") != "0" })
	}
	return func() {
		db.SemiSync(false)
		clients.Wait()
	}
}
