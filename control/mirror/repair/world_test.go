package repair

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/control/mirror/verify/scratch"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

// simulatedTick keeps hours cheap. It divides all documented intervals.
const simulatedTick = maxWatchInterval

const deleteLimit = 100

// damage is one way in which a topic differs from its table.
type damage struct {
	stale, extra int64 // keys
	evident      bool  // the mirror has had the time to notice it
}

// simTable is the truth about a table and its topic, which has the same name.
type simTable struct {
	drift.SinkTable
	work    time.Duration // of one scan, without pauses
	damages []*damage

	hidden, locked, broken bool
	start, end             int64
	changed                time.Time

	readers   atomic.Int32
	scans     []time.Time // when each began
	deleted   int64       // without an approval
	deletedAt time.Time
	approved  int64
}

// simSettings are those that reloads change.
type simSettings struct {
	load, every      string
	excluded, masked string // tables
}

// world runs the real Repairer and drift log against simulated tables. It implements Host.
type world struct {
	t                 *testing.T
	big, small, other *simTable
	tables            []*simTable
	store             *meta.Memory
	stop              func()
	steady            time.Time // when the watchers of the last start or reload are running
	settings          simSettings

	// The test's goroutine holds mu except while it sleeps.
	mu                 sync.Mutex
	drifts             *state.DriftLog
	cfg                *config.Config
	confirmations      ownership.Confirmations
	outage, streamDown bool
	brokerLatency      time.Duration
	brokerRestart      time.Duration // it begins with the next repair
	rowImageFix        string
	finish             *Finish
	sourceFull         bool // it refuses the sessions of scans
	refusals           []time.Time
	connections        int
}

// simulate runs a test on an equal mirror. A scan of its big table takes over two hours.
func simulate(t *testing.T, test func(*world)) {
	bubble.Test(t, func(t *testing.T) {
		w := &world{t: t, store: new(meta.Memory), settings: simSettings{load: "10%", every: "0s", excluded: "none", masked: "none"}}
		add := func(name string) *simTable {
			table := &simTable{Sink: "k", Schema: "shop", Table: name, work: time.Second, end: 1000}
			w.tables = append(w.tables, table)
			return table
		}
		w.big, w.small, w.other = add("big"), add("small"), add("other")
		w.mu.Lock()
		w.start()
		defer func() {
			w.stop()
			if w.connections != 0 {
				t.Errorf("%d connections are left open", w.connections)
			}
		}()
		w.sleep(2 * time.Minute)
		for _, table := range w.tables {
			w.expect(table, admin.TableEqual, 1)
			table.scans = nil
		}
		w.big.work = 13 * time.Minute
		test(w)
	})
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) sleep(d time.Duration) {
	w.mu.Unlock()
	defer w.mu.Lock()
	time.Sleep(d)
	synctest.Wait()
}

// start runs a new process, which knows only what was saved.
func (w *world) start() {
	var err error
	w.drifts, err = state.LoadDrift(w.t.Context(), w.store, "shop")
	w.must(err)
	w.reload()
	r := &Repairer{Host: w, Drifts: w.drifts, Pacer: NewPacer(), Space: fixedSpace(1 << 40), Log: slog.New(slog.DiscardHandler),
		Once: w.finish != nil, tick: simulatedTick, dial: w.dial}
	stop := start(w.t.Context(), r.Run)
	w.stop = func() {
		w.mu.Unlock()
		defer w.mu.Lock()
		stop()
	}
}

func (w *world) restart() {
	w.stop()
	w.start()
}

func (w *world) reload() {
	const format = `{destinations: [{name: shop, source: {address: "127.0.0.1:3306", user: u}, sinks: [{name: k, kafka: {brokers: "127.0.0.1:9092"}, mirror: true,
		auto_repair: {load: %q, every: %s}, tables: ["shop.*", "!shop.%s"], columns: [{table: shop.%s, mask: [v]}]}]}]}`
	s := w.settings
	var err error
	w.cfg, err = config.Parse(fmt.Appendf(nil, format, s.load, s.every, s.excluded, s.masked), func(string) (string, bool) { return "", false })
	w.must(err)
	saved := &state.Destination{Drifts: w.drifts, Store: w.store}
	saved.History = state.NewHistory(w.store, "shop")
	w.must(TrackSettings(w.t.Context(), saved, w.cfg, &w.cfg.Destinations[0]))
	w.steady = time.Now().Add(2 * simulatedTick)
}

// apply gives the drift log an input, as the stream or an operator does.
func (w *world) apply(in drift.Input) {
	w.drifts.Apply(in)
	w.must(w.drifts.Save(w.t.Context()))
}

// event is a statement that changes rows without row events.
func (w *world) event(t *simTable, stale, extra int64) *damage {
	d := &damage{stale: stale, extra: extra, evident: true}
	t.damages = append(t.damages, d)
	w.apply(drift.Event{Table: t.SinkTable, Cause: event.DriftAlter, AutoRepair: true})
	return d
}

func (t *simTable) spoil() { t.damages = append(t.damages, &damage{stale: 1, evident: true}) }

func (w *world) scope(t *simTable) drift.Scope {
	return drift.Scope{Sinks: map[string]drift.Settings{"k": state.DriftSettings(&w.cfg.Destinations[0].Sinks[0])},
		Selects: func(name drift.SinkTable) bool { return name == t.SinkTable }}
}

func (w *world) decide(t *simTable) drift.Decision {
	return drift.Decide(w.drifts.Of(t.SinkTable, t.Table), state.DriftSettings(&w.cfg.Destinations[0].Sinks[0]))
}

func (w *world) expect(t *simTable, state string, scans int) {
	w.t.Helper()
	if d := w.decide(t); d.State != state || len(t.scans) != scans {
		w.t.Fatalf("%s has %+v after %d scans, want %s after %d", t.Table, d, len(t.scans), state, scans)
	}
}

// locked calls f for a goroutine of the Repairer.
func locked[T any](w *world, f func() T) T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return f()
}

// ask calls f unless there is an outage.
func (w *world) ask(f func()) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.outage {
		return errors.New("connection refused")
	}
	f()
	return nil
}

func (w *world) table(name string) *simTable {
	return w.tables[slices.IndexFunc(w.tables, func(t *simTable) bool { return t.Table == name })]
}

func (t *simTable) name() tablename.Ref {
	return tablename.Ref{Schema: t.Schema, Table: t.Table}
}

func (w *world) Unreadable(context.Context, []tablename.Ref) (hidden []connector.UnreadableTable, err error) {
	err = w.ask(func() {
		for _, t := range w.tables {
			if t.hidden {
				hidden = append(hidden, connector.UnreadableTable{Ref: t.name(), Grant: "GRANT"})
			}
		}
	})
	return hidden, err
}

func (w *world) UnloggedColumns(context.Context, []tablename.Ref) (map[tablename.Name][]string, error) {
	return nil, w.ask(func() {})
}

func (w *world) RowImage(context.Context) (image, fix string, err error) {
	err = w.ask(func() { fix = w.rowImageFix })
	return "MINIMAL", fix, err
}

func (w *world) Settings() (*config.Config, *config.Destination) {
	cfg := locked(w, func() *config.Config { return w.cfg })
	return cfg, &cfg.Destinations[0]
}

func (w *world) LastChange(t drift.SinkTable) time.Time {
	return locked(w, func() time.Time { return w.table(t.Table).changed })
}

func (w *world) Ready(string) bool                             { return locked(w, func() bool { return !w.streamDown }) }
func (w *world) Finish() *Finish                               { return locked(w, func() *Finish { return w.finish }) }
func (w *world) Confirmed(_, topic string) ownership.Confirmed { return w.confirmations.Of(topic) }
func (*world) Published(string, time.Time) []drift.SinkTable   { return nil }
func (*world) Acknowledged(string) event.Cursor                { return event.Cursor{} }
func (*world) AwaitRead(context.Context, event.Position) error { return nil }

func (*world) ObserveKeys(context.Context, string, string, bool) error { return nil }

// Publish checks the rule that nothing is deleted without a right.
func (w *world) Publish(_ context.Context, r *verify.Request, _ event.DriftCause) error {
	if restart := locked(w, func() time.Duration { return w.brokerRestart }); restart > 0 {
		_ = w.ask(func() { w.streamDown = true })
		time.Sleep(restart)
		_ = w.ask(func() { w.streamDown, w.brokerRestart = false, 0 })
	}
	return w.ask(func() {
		t, keys := w.table(r.Table.Table), int64(len(r.Deletes))
		if t.approved > 0 && keys > 0 && keys <= t.approved+deleteLimit {
			t.approved = 0
			return
		}
		if t.deleted == 0 || time.Since(t.deletedAt) > 24*time.Hour {
			t.deleted, t.deletedAt = 0, time.Now()
		}
		t.deleted += keys
		if t.deleted > deleteLimit {
			w.t.Errorf("%s lost %d keys in a day without an approval", t.Table, t.deleted)
		}
	})
}

// fixedSpace returns a space whose size does not depend on the disk.
func fixedSpace(bytes int64) *scratch.Space {
	s := &scratch.Space{Disk: func() (int64, int64, error) { return bytes, 0, nil }}
	s.SetLimit(bytes)
	return s
}
