//go:build integration

package chaos

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// TestChaos checks invariants I1 to I8 end to end. It kills and freezes binlogmq,
// its servers and the links between them, and adds idle periods, foreign records
// and a leader that never returns. Independent consumers must then find every
// committed change exactly once, in order, and none that was rolled back.
func TestChaos(t *testing.T) {
	s := readSettings(t, testenv.ByTier(4, 20))
	t.Logf("to repeat: make chaos SEED=%d KILLS=%d PAUSES=%d SINKS=%s META=%s SERVER=%s NAMES=%s",
		s.seed, s.kills, s.pauses, strings.Join(s.sinks, ","), variable("META"), s.server, variable("NAMES"))
	runChaos(t, s)
}

// TestOtherBrokerVersions runs the kill loop against a single broker of each older or newer release.
func TestOtherBrokerVersions(t *testing.T) {
	testenv.FullOnly(t)
	for name, sinks := range map[string][]string{"kafka-2.8.2": kafkaSinks, "kafka-3.9.1": kafkaSinks, "pulsar-3.0.7": pulsarSinks, "pulsar-5.0.1": pulsarSinks} {
		t.Run(name, func(t *testing.T) {
			s := readSettings(t, 8)
			s.sinks, s.brokers, s.idlePeriods = sinks, 1, 0
			_, s.brokerVersion, _ = strings.Cut(name, "-")
			t.Logf("to repeat, set BINLOGMQ_CHAOS_SEED=%d", s.seed)
			runChaos(t, s)
		})
	}
}

// timeout bounds waits that would otherwise hang.
const timeout = 10 * time.Minute

// run is the state of one chaos run.
type run struct {
	settings
	t   *testing.T
	rng *rand.Rand // for choices outside the schedule

	db       *testenv.Server
	kafka    *testenv.KafkaCluster
	pulsar   *testenv.PulsarBroker
	links    *links
	kafkaAt  []string // addresses of the proxies
	pulsarAt string
	repair   func() // undoes the last server fault

	schema, prefix       string
	binary, config, logs string
	children             int

	h         *history
	writing   sync.RWMutex // writers share it; an idle period locks them out
	stepBegan atomic.Int64 // Unix nanoseconds
	quietRows int64
	removed   map[string][]workload.Message // by sink: read before the broker removed them
	did       map[string]int                // number of faults by name
}

func runChaos(t *testing.T, s settings) {
	r := &run{
		settings: s, t: t, rng: rand.New(rand.NewPCG(s.seed, 1)), h: newHistory(), repair: func() {},
		removed: map[string][]workload.Message{}, did: map[string]int{},
		binary: testenv.KillableBinary(t, testenv.RaceFlags()...), logs: logDirectory(t),
	}
	r.startServers()
	steps := plan(rand.New(rand.NewPCG(s.seed, 2)), s.kills, len(r.links.all), s.pauses, s.components())
	if s.leases { // a successor takes over only after the session expires
		for i := range steps {
			steps[i].wait += session
			steps[i].sleep += 2 * session
		}
	}
	if err := create(r.db.Connect(""), r.schema); err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	p := r.execute(steps)
	if r.kafka != nil && r.brokers > 1 && !t.Failed() {
		r.loseLeader(p)
		p = r.replace(p, step{})
	}
	p.CatchUp(r.db, timeout)
	p.Stop()
	r.verify()
	var counts []string
	for _, fault := range slices.Sorted(maps.Keys(r.did)) {
		counts = append(counts, fmt.Sprintf("%s %d", fault, r.did[fault]))
	}
	t.Logf("seed %d, %s, %v: %s", s.seed, s.server, time.Since(begin).Round(time.Second), strings.Join(counts, ", "))
}

// logDirectory creates the directory for binlogmq's logs. It is kept if the test
// fails, or if BINLOGMQ_CHAOS_LOGS names its parent.
func logDirectory(t *testing.T) string {
	parent := cmp.Or(variable("LOGS"), os.TempDir())
	if err := os.MkdirAll(parent, 0o755); err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp(parent, "binlogmq-chaos-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() || variable("LOGS") != "" {
			t.Logf("the logs are in %s", dir)
		} else {
			_ = os.RemoveAll(dir)
		}
	})
	return dir
}

// execute runs the schedule while the writers work, and returns the last process.
func (r *run) execute(steps []step) *process.Child {
	begin := time.Now()
	r.stepBegan.Store(begin.UnixNano())
	p := r.start(step{})
	stopWriters := r.startWriters()
	defer stopWriters()
	defer r.repairAll()
	if r.kafka != nil { // some faults need the topics to exist
		for _, table := range tables {
			for _, topic := range r.topics(isKafka, table.Name) {
				r.kafka.Leader(topic, 0)
			}
		}
	}
	p = r.replace(p, steps[0])
	idled := 0
	for i, s := range steps {
		if r.t.Failed() || r.limit > 0 && time.Since(begin) > r.limit {
			r.t.Logf("stopped before step %d of %d", i+1, len(steps))
			break
		}
		if i >= (idled+1)*len(steps)/(r.idlePeriods+1) && idled < r.idlePeriods {
			idled++
			p = r.idle(r.replace(p, step{}), (r.seed+uint64(idled))%2 == 0)
			p = r.replace(p, s)
		}
		r.stepBegan.Store(time.Now().UnixNano())
		next := step{}
		if i+1 < len(steps) {
			next = steps[i+1]
		}
		if s.controls() {
			p = r.control(p, s, next)
		} else {
			r.fault(p, s)
			p = r.deed(p, s, next)
		}
		r.note("%s", s)
		r.repairAll()
	}
	return r.replace(p, step{}) // a zombie may have fenced it
}

// writerPause grows while a step lasts. Otherwise a slow machine gets more rows for
// the same steps, and a backlog that it never clears.
func (r *run) writerPause() time.Duration {
	lasted := time.Since(time.Unix(0, r.stepBegan.Load()))
	if lasted > time.Minute { // no kill point is awaited that long, so the step waits for a backlog
		return 4 * time.Second
	}
	grown := r.pace * (1 + lasted/(2*time.Second))
	return max(r.pace, min(grown, 400*time.Millisecond)) // kill points need traffic
}

func (r *run) startWriters() (stop func()) {
	connect := func() (*client.Conn, error) { return client.Connect(r.db.Addr, r.db.User, r.db.Password, "") }
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for i, kind := range []string{"transfers", "transfers", "counters", "shapes"} {
		w := newWriter(kind, i, connect, r.schema, r.seed, 3000, r.h)
		wg.Go(func() {
			defer w.close()
			if err := w.run(ctx, r.writerPause, r.writing.RLocker()); err != nil {
				r.t.Error(err)
			}
			r.t.Logf("%s writer: %d transactions, %d rollbacks, %d savepoints, %d DDL statements, %d unanswered commits",
				kind, w.transactions, w.rollbacks, w.savepoints, w.statements, w.unknown)
		})
	}
	return func() {
		cancel()
		wg.Wait()
	}
}

// start starts binlogmq with the step's kill point, if any.
func (r *run) start(s step) *process.Child {
	r.t.Helper()
	o := process.Options{Binary: r.binary, LogFile: filepath.Join(r.logs, fmt.Sprintf("child-%04d.log", r.children))}
	r.children++
	switch s.deed {
	case "mark":
		o.Env = []string{fmt.Sprintf("BINLOGMQ_KILLPOINT=kill:%s:%d", s.mark, s.hit)}
	case "mark-zombie":
		o.Env = []string{fmt.Sprintf("BINLOGMQ_KILLPOINT=stop:%s:%d", s.mark, s.hit)}
	}
	return process.StartWith(r.t, r.config, o)
}

// replace kills a process and starts its successor.
func (r *run) replace(p *process.Child, s step) *process.Child {
	p.Kill()
	r.did["SIGKILLs"]++
	return r.start(s)
}

// note writes into the run's own log.
func (r *run) note(format string, args ...any) {
	f, err := os.OpenFile(filepath.Join(r.logs, "steps.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		r.t.Fatal(err)
	}
	defer f.Close()
	fmt.Fprintf(f, "%s child %d: %s\n", time.Now().UTC().Format("15:04:05.000"), r.children-1, fmt.Sprintf(format, args...))
}
