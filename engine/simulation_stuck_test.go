package engine_test

import (
	"context"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/engine/internal/simulated"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

// stuckAfter is long enough for a stuck reader or sink to be reported.
const stuckAfter = 70 * time.Second

// alarms collects the errors that are logged with goroutine stacks.
type alarms struct {
	mu     sync.Mutex
	errors []string
}

func (a *alarms) take() (errors []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	errors, a.errors = a.errors, nil
	return errors
}

// alarmHandler adds the alarms of a living process to a collection.
type alarmHandler struct {
	alarms  *alarms
	process *simulated.Process
}

func (alarmHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelError
}
func (h alarmHandler) WithAttrs([]slog.Attr) slog.Handler { return h }
func (h alarmHandler) WithGroup(string) slog.Handler      { return h }

func (h alarmHandler) Handle(_ context.Context, r slog.Record) error {
	values := map[string]string{}
	for attr := range r.Attrs {
		values[attr.Key] = attr.Value.String()
	}
	if values["stacks"] != "" && !h.process.Dead() {
		h.alarms.mu.Lock()
		defer h.alarms.mu.Unlock()
		h.alarms.errors = append(h.alarms.errors, values["error"])
	}
	return nil
}

func (w *world) checkAlarms() {
	errors := w.alarms.take()
	w.require(neverFalselyStuck, len(errors) == 0, "%q", errors)
}

// script runs a test between the start of a schedule and its final checks.
func script(t *testing.T, text string, test func(*world)) {
	if err := simulated.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	s := parseSchedule(t, text)
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, s, new(coverage))
		defer w.close()
		w.apply(s.steps)
		test(w)
		if w.finish(); w.violation != "" {
			t.Fatal(w.violation)
		}
	})
}

func (w *world) do(steps string) { w.apply(parseSchedule(w.t, steps).steps) }

// expectIncident requires one report with that code, at that sink or with "" at the destination.
// After release, the final checks require health and every change, once.
func (w *world) expectIncident(code errcode.Code, sink string, release func()) {
	defer release()
	e := w.owner().engine
	time.Sleep(stuckAfter / 2)
	before := e.Status()
	time.Sleep(3 * stuckAfter)
	report := e.Status()
	d := report.Destinations[0]
	problems := map[string]string{"": d.Error}
	for _, s := range d.Sinks {
		problems[s.Name] = s.Error
	}
	for name, problem := range problems {
		if (problem != "") != (name == sink) {
			w.t.Errorf("%q reports %q", name, problem)
		}
	}
	if problem := problems[sink]; errcode.Parse(problem).Code != code || !regexp.MustCompile(`after binlog\.\d+:\d+`).MatchString(problem) {
		w.t.Errorf("want %s with a position, got %q", code, problem)
	}
	if !before.Healthy() || report.Healthy() || report.Ready() != before.Ready() || d.Phase != before.Destinations[0].Phase {
		w.t.Errorf("only health may change, from %+v to %+v", before, report)
	}
	if logged := w.alarms.take(); len(logged) != 1 {
		w.t.Errorf("want the stacks once, got %q", logged)
	}
}

// I13: each kind of reader is reported while it hangs, and loses nothing.
func TestStuckReader(t *testing.T) {
	const backlog = "write check pause:1 write:3 write:3 write:3 write:3 check"
	ring := func(r simulated.Reader) bool { return r.Number == 0 && !r.Beside }
	others := func(r simulated.Reader) bool { return !ring(r) }
	for name, c := range map[string]struct {
		before, after string
		hangs         func(simulated.Reader) bool
		sink          string
	}{
		"ring":     {"write check", "write", ring, ""},
		"catch-up": {backlog, "pause:1", others, "b"},
		"count":    {backlog + " tables:1 write check", "pause:1", others, "b"},
		"rewind":   {"write check", "rewind", others, "a"},
		"replay":   {"write check broker write wait:5 kill broker", "mask", func(r simulated.Reader) bool { return r.Number == 2 }, "a"},
	} {
		t.Run(name, func(t *testing.T) {
			script(t, c.before, func(w *world) {
				release := w.db.Hang(c.hangs)
				w.do(c.after)
				w.expectIncident(errcode.EngineReaderStuck, c.sink, release)
			})
		})
	}
}

// I13: so is a sink that neither confirms its messages nor reports an error.
func TestStuckSink(t *testing.T) {
	script(t, "write check", func(w *world) {
		broker := w.named("b").broker
		broker.Set(simulated.Hung)
		w.do("write")
		w.expectIncident(errcode.SinkStuck, "b", func() { broker.Set(simulated.Up) })
	})
}

// Slow work and waits with a cause are never reported as stuck. The final checks see any report.
func TestSlowIsNotStuck(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	const fillRing = "write:3 write:3 write:3 write:3 write:3 write:3 "
	for name, test := range map[string]func(*world){
		"idle source":     func(w *world) { w.do("linger linger") },
		"paused sink":     func(w *world) { w.do("pause " + fillRing + "linger linger") },
		"broker outage":   func(w *world) { w.do("broker:6 broker:7 " + fillRing + "linger linger") },
		"silent broker":   func(w *world) { w.do("broker broker:1 " + fillRing + "linger linger") },
		"start in outage": func(w *world) { w.do("broker:6 broker:7 write kill write linger linger") },
		"held snapshot":   func(w *world) { w.do("tables:2 check broker:6 snapshot:6 linger linger") },
		"huge transaction": func(w *world) {
			defer w.db.Slow(3 * stuckAfter)()
			w.do("write:3 linger linger linger linger")
		},
		"long rewind": func(w *world) {
			defer w.db.Slow(stuckAfter / 2)()
			w.do("rewind linger linger linger")
		},
		"stalled client": func(w *world) {
			client, ctx := w.owner().engine.Server().Client(w.client().id), w.t.Context()
			w.must(client.Subscribe(ctx, ""))
			w.do("pause pause:1 " + fillRing)
			_, err := client.GetWithoutAck(ctx, server.Size{Events: 3}, server.WaitAny)
			w.must(err)
			w.do("linger linger")
			w.requireFullRing()
			w.must(client.Disconnect(ctx))
		},
		"slow callback": func(w *world) {
			ctx, cancel := context.WithCancel(w.t.Context())
			result, e := make(chan error), w.owner().engine
			go func() {
				result <- e.Consume(ctx, "slow", func(ctx context.Context, _ engine.Change) error {
					<-ctx.Done()
					return ctx.Err()
				})
			}()
			synctest.Wait()
			w.do("pause pause:1 " + fillRing + "linger linger")
			w.requireFullRing()
			cancel()
			w.must(<-result)
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, kafka := range []string{"kafka=", "kafka=abc"} {
				script(t, kafka+" write check", test)
			}
		})
	}
}

// requireFullRing proves that a test has blocked the reader, and that nothing is unhealthy for it.
func (w *world) requireFullRing() {
	e := w.owner().engine
	if e.Server().Status()[0].FullSince.IsZero() {
		w.t.Error("the ring is not full")
	}
	d := e.Status().Destinations[0]
	if !d.Healthy() || slices.ContainsFunc(d.Sinks, func(s admin.Sink) bool { return strings.Contains(s.Error, "STUCK") }) {
		w.t.Errorf("unhealthy: %+v", d)
	}
}
