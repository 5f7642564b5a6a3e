//go:build integration

package verify

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/testenv"
	"github.com/binlogmq/binlogmq/test/process"
)

// machine applies random events to a pipeline with a Kafka and a Pulsar sink.
type machine struct {
	*pipeline
	random  *rand.Rand
	sinks   []string
	replica *testenv.Server // nil after the failover
	mark    string          // the GTID set of a position that a rewind can reach
	columns int             // added so far
}

// event is a step of a machine. It drifts if it changes rows without row events, or loses some.
type event struct {
	name   string
	drifts bool
	apply  func(*machine)
}

var events = []event{
	{"snapshot", false, func(m *machine) { m.control("snapshot start") }},
	{"rewind", false, (*machine).rewind},
	{"kill", false, func(m *machine) { m.child.Kill(); m.write(); m.restart() }},
	{"restart", false, func(m *machine) { m.child.Stop(); m.write(); m.restart() }},
	{"pause", false, func(m *machine) { m.control("pause --sink " + m.anySink()); m.write(); m.control("resume") }},
	{"migration", false, (*machine).migrate},
	{"cascade", true, func(m *machine) {
		m.exec(m.anyID("DELETE FROM customer WHERE id=%d"), m.anyID("UPDATE IGNORE customer SET id=id+1 WHERE id=%d"), m.anyID("DELETE FROM staff WHERE id=%d"))
	}},
	{"truncate", true, func(m *machine) { m.exec("TRUNCATE payment") }},
	{"unlogged", true, func(m *machine) {
		m.unlogged(m.anyID("DELETE FROM payment WHERE id=%d"), m.anyID("UPDATE rental SET v=v+1, other=NULL WHERE parent=%d"), m.anyID("INSERT IGNORE INTO payment (id) VALUES (%d)"))
	}},
	{"purge", true, func(m *machine) { m.loseBinlog(m.purge) }},
	{"failover or restore", true, (*machine).failOverOrRestore},
}

func (m *machine) anyID(format string) string { return fmt.Sprintf(format, 1+m.random.IntN(20)) }
func (m *machine) anySink() string            { return m.pick("k", "p") }
func (m *machine) pick(all ...string) string  { return all[m.random.IntN(len(all))] }

// write makes logged changes that cause no cascade.
func (m *machine) write() {
	statements := []string{"BEGIN"}
	for range 1 + m.random.IntN(12) {
		table, id, parent := m.pick("staff", "customer", "rental", "payment"), m.anyID("%d"), m.pick("NULL", m.anyID("%d"))
		statements = append(statements, m.pick(
			"INSERT IGNORE INTO "+table+" (id, parent) VALUES ("+id+", "+parent+")",
			"UPDATE IGNORE "+table+" SET v=v+1, other="+parent+" WHERE id="+id,
			"UPDATE IGNORE payment SET id="+m.anyID("%d")+" WHERE id="+id,
			"DELETE FROM payment WHERE id="+id))
	}
	m.exec(append(statements, m.pick("COMMIT", "COMMIT", "COMMIT", "ROLLBACK"))...)
}

func (m *machine) restart() {
	m.child = process.Start(m.t, m.configure("snapshot", m.sinks...))
	m.child.AwaitReady()
}

func (m *machine) setMark() {
	m.mark = m.mysql.Query("SELECT REPLACE(@@gtid_executed, '\\n', '')")[0][0]
}

func (m *machine) rewind() {
	m.catchUp(2)
	m.control("sink rewind --yes --sink " + m.anySink() + " --at gtid:" + m.mark)
	m.write()
	m.setMark()
	m.child.Await("the rewind", patience, func(r *admin.Report) bool {
		return !slices.ContainsFunc(r.Destinations[0].Sinks, func(s admin.Sink) bool { return s.State != "running" })
	})
}

func (m *machine) migrate() {
	m.columns++
	m.exec(m.pick(fmt.Sprintf("ALTER TABLE rental ADD c%d INT AFTER id", m.columns), "ALTER TABLE payment MODIFY v BIGINT NOT NULL DEFAULT 0", "ALTER TABLE payment MODIFY id BIGINT"))
}

// loseBinlog removes changes from the binlog before binlogmq has read them.
func (m *machine) loseBinlog(lose func()) {
	m.child.Stop()
	m.write()
	m.exec(m.anyID("DELETE FROM customer WHERE id=%d"))
	m.awaitReplica()
	lose()
	m.setMark()
	m.restart()
	m.catchUp(2)
	m.setMark()
}

func (m *machine) purge() {
	if purge(m.t, m.mysql); m.replica != nil { // or binlogmq would continue there
		purge(m.t, m.replica)
	}
}

func (m *machine) awaitReplica() {
	if m.setMark(); m.replica != nil && m.replica.Query("SELECT WAIT_FOR_EXECUTED_GTID_SET('" + m.mark + "', 120)")[0][0] != "0" {
		m.t.Fatalf("the replica is behind: %v", m.replica.Query("SHOW REPLICA STATUS"))
	}
}

// failOverOrRestore promotes the replica, which lacks all unlogged writes. Without one,
// it turns the rows and the binlog back, as a restore does.
func (m *machine) failOverOrRestore() {
	if m.replica == nil {
		m.loseBinlog(func() { m.exec("UPDATE payment SET v=0", "DELETE FROM rental WHERE id % 7 = 0", "RESET MASTER") })
		return
	}
	m.awaitReplica()
	m.mysql.Kill()
	m.mysql, m.replica = m.replica, nil
	m.exec("STOP REPLICA", "SET GLOBAL read_only=OFF")
	m.catchUp(2)
	m.setMark()
}

func newReplicatedPair(t *testing.T) (primary, replica *testenv.Server) {
	options := []string{"--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--replica-exec-mode=IDEMPOTENT"}
	primary, replica = testenv.NewMySQL(t, "mysql", options...), testenv.NewMySQL(t, "mysql", options...)
	host, port, _ := net.SplitHostPort(primary.Addr)
	replica.Exec("SET GLOBAL read_only=ON")
	replica.Exec("CHANGE REPLICATION SOURCE TO SOURCE_HOST='" + host + "', SOURCE_PORT=" + port + ", SOURCE_USER='repl', SOURCE_PASSWORD='repl', SOURCE_AUTO_POSITION=1, GET_SOURCE_PUBLIC_KEY=1")
	replica.Exec("START REPLICA")
	return primary, replica
}

func newMachine(t *testing.T, seed uint64) *machine {
	primary, replica := newReplicatedPair(t)
	m := &machine{pipeline: newPipeline(t, primary, shop...), random: rand.New(rand.NewPCG(seed, 0)), replica: replica}
	m.addresses = fmt.Sprintf("%q, %q", primary.Addr, replica.Addr)
	m.destination = "on_lost_position: snapshot\n    snapshot: {workers: " + m.pick("1", "3") + "}"
	settings := func() string {
		return mirror + "auto_repair: {delay: " + m.pick("0s", "300ms") + ", every: 2s, max_deletes: 100000, load: 100%}"
	}
	m.sinks = []string{m.kafka("k", m.pick("sequenced", "transactional"), settings()), m.pulsar("p", m.pick("", "batching: true"), settings())}
	t.Log(m.destination, m.sinks)
	m.awaitReplica()
	m.start("snapshot", m.sinks...)
	m.awaitCopies("k", "p")
	return m
}

// run applies shuffled rounds of the events, with writes between them.
func (m *machine) run(steps int, drift bool) {
	allowed := slices.DeleteFunc(slices.Clone(events), func(e event) bool { return e.drifts && !drift })
	for step := range steps {
		if step%len(allowed) == 0 {
			m.random.Shuffle(len(allowed), func(i, j int) { allowed[i], allowed[j] = allowed[j], allowed[i] })
		}
		e := allowed[step%len(allowed)]
		m.t.Logf("step %d: %s", step, e.name)
		m.write()
		e.apply(m)
		time.Sleep(time.Duration(m.random.IntN(1000)) * time.Millisecond) // lets comparisons overlap the next step
	}
	m.catchUp(2)
	m.awaitCopies("k", "p")
	quiet := time.Now()
	m.child.Await("an audit of all tables", patience, func(r *admin.Report) bool {
		return r.Healthy() && !slices.ContainsFunc(r.Destinations[0].Sinks, func(s admin.Sink) bool {
			n := s.Notes()
			return len(n.Drift) > 0 || len(n.Checked) != 4 || slices.ContainsFunc(n.Checked, func(t admin.CheckedTable) bool { return t.Equal.Before(quiet) })
		})
	})
	m.awaitCopies("k", "p")
}

// TestConvergence checks I17. make chaos runs it with a random seed and more steps.
func TestConvergence(t *testing.T) {
	testenv.FullOnly(t)
	seed, steps := uint64(1), len(events)
	if n, err := strconv.Atoi(os.Getenv("BINLOGMQ_CHAOS_STEPS")); err == nil {
		seed, steps = rand.Uint64(), n
	}
	if n, err := strconv.ParseUint(os.Getenv("BINLOGMQ_CHAOS_SEED"), 10, 64); err == nil {
		seed = n
	}
	t.Logf("to repeat: make chaos-repair SEED=%d STEPS=%d", seed, steps)
	m := newMachine(t, seed)
	m.run(steps/2, false)
	for _, s := range []string{"k", "p"} {
		for _, table := range m.awaitDrift(s).Checked {
			if table.Rows+table.Deletes > 0 {
				t.Fatalf("sink %s was repaired without drift: %+v", s, table)
			}
		}
	}
	m.run(steps, true)
}
