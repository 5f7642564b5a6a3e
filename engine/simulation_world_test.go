package engine_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/engine/internal/simulated"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
)

const destination = "shop"

var (
	sinkNames = []string{"a", "b", "c"}
	allTables = []string{"t1", "t2", "t3"}
	tableSets = [][]string{{"t1", "t2"}, {"t1"}, {"t1", "t2", "t3"}}
)

// world is a deployment in simulated time, and what its consumers may expect.
type world struct {
	schedule
	t     *testing.T
	dir   string
	log   *slog.Logger
	db    *simulated.Database
	store *simulated.Store
	nodes []*node

	// The configuration file has these, and the settings in each consumer.
	tables     []string
	tombstones bool
	keeps      bool // sinks without a mask name its columns, so that SINK_COLUMN_UNDECIDED does not stop them

	consumers      []*consumer // the sinks, then a client
	crashes        int
	tombstonesVary bool  // the topics have messages with and without them
	tablesSince    int64 // the newest version when the tables last changed
	gone           int64 // the binlog may lack the versions up to this one
	standbyEdited  bool  // the owner may not have loaded the file's settings

	uncommitted [][]simulated.Statement // see hang

	chunks      *chunks
	relocations relocations

	alarms    alarms
	counts    *coverage
	violation string
}

// node is one machine. Its engine is nil while no process runs.
type node struct {
	process *simulated.Process
	engine  *engine.Engine
	exited  chan struct{}
}

func newWorld(t *testing.T, s schedule, counts *coverage) *world {
	time.Sleep(time.Until(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)))
	w := &world{
		schedule: s, t: t, counts: counts, dir: t.TempDir(), log: slog.New(slog.DiscardHandler), tables: tableSets[0], tombstones: true,
		db: simulated.NewDatabase(s.gtids, allTables...), nodes: []*node{{}},
	}
	w.keeps = slices.ContainsFunc(s.steps, func(s step) bool { return s.action == "mask" })
	w.chunks = newChunks()
	w.db.OnChunk = w.chunks.add
	w.db.OnFinish = w.chunks.finish
	w.replaceStore()
	if os.Getenv("BINLOGMQ_SIM_SCHEDULE") != "" {
		w.log = slog.New(slog.NewTextHandler(os.Stderr, nil))
	}
	if s.cluster {
		w.nodes = append(w.nodes, &node{})
	}
	for i, name := range sinkNames {
		c := newConsumer(name, state.SinkID(destination, name))
		c.configured, c.broker = i < 2, w.newBroker(name)
		w.consumers = append(w.consumers, c)
	}
	w.consumers = append(w.consumers, newConsumer("1001", meta.Identity{Destination: destination, Client: "1001"}))
	w.writeConfig()
	return w
}

func (w *world) replaceStore() {
	w.store = simulated.NewStore()
	w.store.OnSave = w.chunks.noteCursor
}

func (w *world) newBroker(sink string) simulated.Broker {
	if !strings.Contains(w.kafka, sink) {
		return simulated.NewPulsar()
	}
	broker, err := simulated.NewKafka(sink)
	w.must(err)
	return broker
}

func (w *world) named(name string) *consumer {
	return w.consumers[slices.IndexFunc(w.consumers, func(c *consumer) bool { return c.name == name })]
}

func (w *world) sinks() []*consumer { return w.consumers[:len(sinkNames)] }
func (w *world) client() *consumer  { return w.consumers[len(sinkNames)] }
func (w *world) sink(arg int) *consumer {
	return w.consumers[arg%len(sinkNames)]
}

// newest returns the version of the last change.
func (w *world) newest() int64 { return int64(len(w.db.Changes())) }

func (w *world) configPath() string { return filepath.Join(w.dir, "config.yaml") }

func (w *world) writeConfig() {
	text := fmt.Sprintf(`
on_failure: wait
stop_timeout: 2s
meta: { file: { directory: /simulated } }
destinations:
  - name: %s
    source: { address: "db:3306", user: cdc, password: x }
    tables: [shop.%s]
    start: %s
    on_lost_position: %s
    ring: { events: 16 }
    sinks:
`, destination, strings.Join(w.tables, ", shop."), w.start, w.onLost)
	for _, c := range w.sinks() {
		columns := ""
		if c.masked {
			columns = `columns: [{ table: "shop.*", exclude: [secret, padding] }],`
		} else if w.keeps {
			columns = `columns: [{ table: "shop.*", keep: [secret, padding] }],`
		}
		broker := fmt.Sprintf(`pulsar: { url: "pulsar://%s:6650" }`, c.name)
		if strings.Contains(w.kafka, c.name) {
			broker = fmt.Sprintf(`kafka: { brokers: ["%s:9092"], compression: none }`, c.name)
		}
		if c.configured {
			text += fmt.Sprintf("      - { name: %[1]s, topic: %[1]s, ddl_topic: %[1]s-ddl, ddl_definitions: false, codec: maxwell, mirror: false, workers: 1, tombstones: %t, %s %s }\n",
				c.name, w.tombstones, columns, broker)
		}
	}
	time.Sleep(time.Millisecond) // so that edits and loads have an order
	w.must(os.WriteFile(w.configPath(), []byte(text), 0o600))
	w.must(os.Chtimes(w.configPath(), time.Now(), time.Now()))
	time.Sleep(time.Millisecond)
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Helper()
		w.t.Fatal(err)
	}
}

func (w *world) loadConfig() *config.Config {
	cfg, err := config.Load(w.configPath())
	w.must(err)
	return cfg
}

func hasAttachedCursor(ctx context.Context, store meta.Backend) bool {
	cursors, _ := state.ListCursors(ctx, store, destination) // the store of a dead process has none
	return slices.ContainsFunc(cursors, func(c state.Cursor) bool { return c.Attached })
}

func (w *world) drivers(p *simulated.Process) *factory.Drivers {
	store := w.store.Open(p, w.cluster)
	history := &state.HistoryStore{Store: store, Name: destination}
	return &factory.Drivers{
		State: func() meta.Backend { return store },
		Source: func(d *config.Destination, k factory.SourceState, number int) factory.Source {
			if k.Snapshots == nil && k.Replay == nil && slices.ContainsFunc(w.sinks(), func(c *consumer) bool { return c.rewinds(store) }) {
				return w.db.Connect(p, d, k, number, nil)
			}
			return w.db.Connect(p, d, k, number, func(ctx context.Context) ([]event.Position, error) {
				cursors, err := history.Cursors(ctx)
				// Once an operator has moved the last attached cursor, nobody gets what the ring still reads.
				abandoned := number == 0 && !hasAttachedCursor(ctx, store)
				if abandoned || k.History != nil && k.History.Retained() {
					return nil, err
				}
				return cursors, err
			})
		},
		Sink: func(s *config.Sink, _ factory.SinkEnv) sink.Sink {
			return w.named(s.Name).broker.(*simulated.Pulsar).Connect(p)
		},
		Kafka: func(s *config.Sink) (net.Conn, error) {
			return w.named(s.Name).broker.(*simulated.Kafka).Dial(p)
		},
	}
}

// command runs a command on the saved state, until it succeeds without a crash.
// No process may be running.
func (w *world) command(run func(*operator.Operator, *config.Destination) error) error {
	for {
		p, cfg := simulated.NewProcess(), w.loadConfig()
		o := &operator.Operator{Config: cfg, Log: w.log, Drivers: w.drivers(p), Out: io.Discard, Confirm: func() error { return nil }}
		err := run(o, &cfg.Destinations[0])
		crashed := p.Dead()
		if p.Kill(); !crashed {
			return err
		}
		w.crashes++
	}
}

// boot starts a process on every node that has none, or whose process has died.
func (w *world) boot() (started bool) {
	for i, n := range w.nodes {
		if n.engine != nil && (n.process.Dead() || n.hasExited()) {
			w.kill(n)
		}
		if n.engine != nil {
			continue
		}
		started, n.process, n.exited = true, simulated.NewProcess(), make(chan struct{})
		drivers := w.drivers(n.process)
		log := slog.New(slog.NewMultiHandler(w.log.With("node", i).Handler(), alarmHandler{&w.alarms, n.process}, &w.relocations))
		e, err := engine.NewWithDrivers(w.loadConfig(), engine.Options{Logger: log, State: drivers.State()}, drivers)
		if err != nil && n.process.Dead() { // while it saved the replica seed
			w.crashes++
			return w.boot()
		}
		w.must(err)
		n.engine = e
		go func() {
			defer close(n.exited)
			_ = e.Run(context.Background()) // the checks see its effects
		}()
		synctest.Wait()
	}
	return started
}

func (n *node) hasExited() bool {
	select {
	case <-n.exited:
		return true
	default:
		return false
	}
}

func (w *world) kill(n *node) {
	if n.engine != nil {
		n.process.Kill()
		w.stop(n)
	}
}

// stop shuts the process down, gracefully unless it dies.
func (w *world) stop(n *node) {
	if n.engine != nil {
		_ = n.engine.Shutdown(n.process.Context)
		<-n.exited
		if n.process.Dead() {
			w.crashes++
			w.expose(interrupted)
		}
		w.allowAddedTablesAgain()
		n.process.Kill()
		n.engine = nil
	}
}

// stopAll stops the standby first, so that it does not take over.
func (w *world) stopAll() {
	if n := w.standby(); n != nil {
		w.stop(n)
	}
	for _, n := range w.nodes {
		w.stop(n)
	}
}

func (w *world) close() {
	for _, n := range w.nodes {
		w.kill(n)
	}
	synctest.Wait()
	for _, c := range w.sinks() {
		c.broker.Close()
	}
	w.counts.add(string(historyCovers), w.db.Audit().Decoded)
}

func (n *node) status() admin.Destination { return n.engine.Status().Destinations[0] }

// owner returns the node that runs the destination, or else the one where it has failed last.
func (w *world) owner() *node {
	w.boot()
	found := w.nodes[0]
	for _, n := range w.nodes {
		if status := n.status(); status.Owner {
			return n
		} else if status.Phase == "failed" && !strings.Contains(status.Error, "CONTROL_CONFIG_OUTDATED") {
			found = n
			if w.store.LastOwner() == n.process {
				break
			}
		}
	}
	return found
}

func (w *world) standby() *node {
	for _, n := range w.nodes {
		if n.engine != nil && !n.process.Dead() && n.status().Phase == "standby" {
			return n
		}
	}
	return nil
}

// control makes a request of the owner, and repeats it if that process dies.
func (w *world) control(request func(*engine.Engine) error) error {
	for {
		n := w.owner()
		if err := request(n.engine); !n.process.Dead() {
			return err
		}
	}
}

// settle lets the deployment do all that it can.
func (w *world) settle() {
	w.boot()
	for range 4 {
		if time.Sleep(40 * time.Second); !w.boot() {
			break
		}
	}
	synctest.Wait()
}

// reload applies the edited file on the owner, as an operator would.
func (w *world) reload() {
	w.writeConfig()
	w.standbyEdited = false
	w.must(w.control(func(e *engine.Engine) error {
		_, err := e.Reload(w.t.Context(), admin.ReloadRequest{Force: true})
		if err != nil { // a refused change needs a restart
			w.log.Info("RESTART", "error", err)
			w.stopAll()
			w.boot()
		}
		return nil
	}))
}
