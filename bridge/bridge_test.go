package bridge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

// patience is how long a test waits for what must happen; only a hang uses it up.
const patience = 5 * time.Minute

// watch is a Client that checks each acknowledgement: I1.
type watch struct {
	Client
	t    testing.TB
	h    *history
	sink *faultSink
	mu   sync.Mutex
	last map[int64]int64 // batch id -> highest ordinal in it
	acks []int64         // highest ordinals acknowledged, in order
	gets func() error    // may make a get fail
	subs bool            // key changes are split; set before the bridge runs
}

func (w *watch) GetWithoutAck(ctx context.Context, size server.Size, wait server.Wait) (*server.Batch, error) {
	w.mu.Lock()
	gets := w.gets
	w.mu.Unlock()
	if gets != nil {
		if err := gets(); err != nil {
			return nil, err
		}
	}
	b, err := w.Client.GetWithoutAck(ctx, size, wait)
	if err == nil && len(b.Events) > 0 {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, e := range b.Events {
			if e.Ordinal > 0 {
				w.last[b.ID] = e.Ordinal
				if e.Kind == event.Rows {
					w.last[b.ID] += int64(e.Rows) - 1
				}
			}
		}
	}
	return b, err
}

func (w *watch) Ack(ctx context.Context, id int64, state []byte) error {
	cursor, err := w.Client.Cursor(ctx)
	if err != nil {
		return err
	}
	st, err := ParseState(cursor.State) // saved before the first message: I5
	if err != nil || st == nil {
		w.t.Errorf("batch %d is acknowledged with state %q: %v", id, state, err)
		return errors.New("no state")
	}
	w.mu.Lock()
	last := w.last[id]
	w.acks = append(w.acks, last)
	w.mu.Unlock()
	w.sink.mu.Lock()
	for _, m := range w.h.want {
		if m.ordinal > cursor.Last() && m.ordinal <= last && (w.subs || m.sub == 0) && w.sink.confirmed[number{m.ordinal + st.Offset, m.sub}] == 0 {
			w.t.Errorf("I1: batch %d to ordinal %d is acknowledged, but message %d.%d is not confirmed", id, last, m.ordinal, m.sub)
		}
	}
	w.sink.mu.Unlock()
	return w.Client.Ack(ctx, id, state)
}

func (w *watch) acked() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.acks) == 0 {
		return 0
	}
	return slices.Max(w.acks)
}

func (w *watch) setGets(f func() error) {
	w.mu.Lock()
	w.gets = f
	w.mu.Unlock()
}

// killableStore saves nothing more once it is killed.
type killableStore struct {
	*meta.Memory
	mu   sync.Mutex
	dead bool
}

func (s *killableStore) Save(ctx context.Context, id meta.Identity, r *meta.Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dead {
		return errors.New("killed")
	}
	return s.Memory.Save(ctx, id, r)
}

func (s *killableStore) kill() {
	s.mu.Lock()
	s.dead = true
	s.mu.Unlock()
}

// rig is one run of the process: a server, a subscription and a bridge.
type rig struct {
	t        testing.TB
	server   *server.Server
	client   *watch // only set by start
	bridge   *Bridge
	cancel   context.CancelFunc
	done     chan struct{} // closed when Run has returned
	err      error         // what Run returned
	reported bool          // exit has returned err
}

var testID = server.Identity{Destination: "d", Client: "sink-s"}

// newRig starts a server that reads h, with the subscription testID.
// ringOf returns the default limits of a destination. If events is not 0, the ring holds that many.
func ringOf(events int) server.DestinationOptions {
	o := server.NewDestinationOptions(configtest.ClientsOnly())
	o.RingEvents = cmp.Or(events, o.RingEvents)
	return o
}

func newRig(t testing.TB, h *history, m meta.Store, save time.Duration, ringEvents int) *rig {
	t.Helper()
	ctx := context.Background()
	s := server.New(server.Options{Meta: m, SaveInterval: save})
	for _, err := range []error{
		s.AddDestination("d", h, ringOf(ringEvents)), s.Subscribe(ctx, testID, ""), s.Start(ctx, "d"),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return &rig{t: t, server: s, done: make(chan struct{})}
}

// run starts a bridge on the rig's subscription.
func (r *rig) run(change func(*Options)) *rig {
	r.t.Helper()
	r.bridge = testBridge(r.t, func(o *Options) {
		o.Client, o.DrainTimeout = r.server.Client(testID), patience
		change(o)
	})
	if r.client != nil {
		// With other settings, a sub-index also counts parts.
		r.client.subs = r.bridge.o.KeyChange == encode.SplitKeyChange && r.bridge.o.Oversize == encode.StopOversize
	}
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel = cancel
	go func() {
		defer close(r.done)
		r.err = r.bridge.Run(ctx)
	}()
	return r
}

// start runs a bridge with a small window, and checks each of its acknowledgments against s.
func start(t testing.TB, h *history, m meta.Store, s *faultSink, save time.Duration, change func(*Options)) *rig {
	t.Helper()
	r := newRig(t, h, m, save, 64)
	r.client = &watch{Client: r.server.Client(testID), t: t, h: h, sink: s, last: map[int64]int64{}}
	return r.run(func(o *Options) {
		o.Client, o.Sink = r.client, s
		o.BatchEvents, o.WindowBatches = 7, 8
		if change != nil {
			change(o)
		}
	})
}

// exited reports whether Run has returned.
func (r *rig) exited() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// exit waits for Run to return. Only the first call gets its error.
func (r *rig) exit() error {
	r.t.Helper()
	select {
	case <-r.done:
	case <-time.After(patience):
		r.t.Fatalf("the bridge still runs: %+v", r.bridge.Status())
	}
	if r.reported {
		return nil
	}
	r.reported = true
	return r.err
}

// wait waits until the ordinal is acknowledged.
func (r *rig) wait(ordinal int64) {
	r.t.Helper()
	until(r.t, func() bool { return r.bridge.Status().Acked >= ordinal }, func() string { return fmt.Sprintf("ordinal %d acknowledged: %+v", ordinal, r.bridge.Status()) })
}

func until(t testing.TB, ok func() bool, what func() string) {
	t.Helper()
	for end := time.Now().Add(patience); !ok(); time.Sleep(200 * time.Microsecond) {
		if time.Now().After(end) {
			t.Fatalf("not in time: %s", what())
		}
	}
}

// stopAfter shuts the run down gracefully once from+n messages are stored, however late the test
// notices. Messages in flight are stored too.
func (r *rig) stopAfter(s *faultSink, from, n int) error {
	r.t.Helper()
	until(r.t, func() bool { return s.now() >= from+n }, func() string { return "progress" })
	r.cancel()
	until(r.t, func() bool { return r.bridge.Status().State >= Draining }, func() string { return "draining" })
	s.set(func() { s.halt = 0 })
	return r.stop()
}

// stop shuts the run down gracefully.
func (r *rig) stop() error {
	r.t.Helper()
	r.cancel()
	err := r.exit()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if serr := r.server.Stop(ctx); serr != nil {
		r.t.Error(serr)
	}
	return err
}

// kill ends the run at once: nothing is drained, acknowledged or saved any more.
func (r *rig) kill(m *killableStore) {
	m.kill()
	r.bridge.cutNow()
	r.cancel()
	_ = r.exit()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = r.server.Stop(ctx)
}

// checkLog compares the stored messages with the expected ones, ignoring replays.
func checkLog(t *testing.T, h *history, s *faultSink, parts int32) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	lanes := map[lane][]number{}
	byNumber := map[number]want{}
	for _, w := range h.want {
		l := lane{w.topic, 0}
		if w.part != "" {
			l.part = sink.Partition([]byte(w.part), parts)
		}
		n := number{w.ordinal, w.sub}
		lanes[l] = append(lanes[l], n)
		byNumber[n] = w
	}
	next := map[lane]int{}   // how far the lane has come
	cursor := map[lane]int{} // where the lane is in a replay
	for _, r := range s.log {
		l, n := lane{r.topic, r.part}, number{r.seq, r.sub}
		w, ok := byNumber[n]
		if !ok || r.topic != w.topic || string(r.key) != w.key || string(r.value) != w.value {
			t.Fatalf("I5: message %v, want %+v", r, w)
		}
		i, ok := slices.BinarySearchFunc(lanes[l], n, func(a, b number) int {
			if a.seq != b.seq {
				return int(a.seq - b.seq)
			}
			return int(a.sub) - int(b.sub)
		})
		switch {
		case !ok:
			t.Fatalf("I5: message %v is in the wrong partition", r)
		case i > next[l]:
			t.Fatalf("I4: message %v comes before message %v of its lane", r, lanes[l][next[l]])
		case i == next[l]:
			next[l]++
		case i > cursor[l]:
			// A replay may leave nothing out between what it repeats.
			t.Fatalf("I4: the replay in lane %v jumps from message %v to %v", l, lanes[l][cursor[l]], n)
		}
		cursor[l] = i + 1
	}
	for l, all := range lanes {
		if next[l] != len(all) {
			t.Errorf("I7: lane %v has %d of %d messages", l, next[l], len(all))
		}
	}
	for l := range maps.Keys(next) {
		if _, ok := lanes[l]; !ok {
			t.Errorf("lane %v should be empty", l)
		}
	}
}

// TestFaultsI1I2I4I5 runs random histories into a broker that fails in every allowed way: every row
// arrives once in the order of its lane apart from replays, replays have the same sequences, and
// nothing is acknowledged that is not confirmed.
func TestFaultsI1I2I4I5(t *testing.T) {
	failures := int64(0)
	for seed := range testenv.ByTier[uint64](6, 12) {
		rng := rand.New(rand.NewPCG(seed, 3))
		h := randomHistory(t, rng, 100)
		s := newFaultSink(seed, []int{0, 500, 200, 100}[seed%4])
		s.inline = seed%3 == 0
		s.topicErr = []int{0, 5}[seed/2%2]
		r := start(t, h, &meta.Memory{}, s, 0, func(o *Options) {
			o.Workers = int(seed%4) - 1
			o.WindowBatches = 1 + rng.IntN(10)
			o.BatchEvents = 1 + rng.IntN(15)
		})
		r.wait(h.ord)
		if err := r.stop(); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		for i := 1; i < len(r.client.acks); i++ {
			if r.client.acks[i] != 0 && r.client.acks[i] < r.client.acks[i-1] {
				t.Errorf("I2: ordinal %d acknowledged after %d", r.client.acks[i], r.client.acks[i-1])
			}
		}
		st := r.bridge.Status()
		failures += st.Failures
		if st.State != Stopped || st.Err != nil || st.Acked != h.ord || st.Slabs != 0 || st.Window != 0 || st.Bugs != 0 || st.Epoch != 1 {
			t.Errorf("seed %d: status at the end: %+v", seed, st)
		}
		checkLog(t, h, s, 3)
		if err := s.Close(context.Background()); err != nil {
			t.Error(err)
		}
	}
	if failures < 10 {
		t.Errorf("only %d failures: the test tests nothing", failures)
	}
}

// TestKillsI7 kills the process repeatedly at random moments. Each run resumes at the saved cursor,
// loses nothing and gives every message the same sequence.
func TestKillsI7(t *testing.T) {
	for seed := range testenv.ByRace(1, testenv.ByTier[uint64](3, 8)) {
		rng := rand.New(rand.NewPCG(seed, 4))
		h := randomHistory(t, rng, 120)
		disk := &meta.Memory{}
		save := []time.Duration{0, time.Hour, 5 * time.Millisecond}[seed%3]
		s := newFaultSink(seed, 300)
		kills := 0
		for {
			m := &killableStore{Memory: disk}
			r := start(t, h, m, s, save, nil)
			if kills == 12 {
				r.wait(h.ord)
				if err := r.stop(); err != nil {
					t.Error(err)
				}
				break // I7
			}
			stop := s.now() + rng.IntN(60)
			until(t, func() bool { return s.now() >= stop || r.bridge.Status().Acked >= h.ord }, func() string { return "progress" })
			if save == time.Hour && rng.IntN(2) == 0 { // shut down gracefully, or the cursor would never be saved
				if err := r.stop(); err != nil && !errors.Is(err, ErrDrain) {
					t.Error(err)
				}
			} else {
				r.kill(m)
			}
			kills++
			// The killed process's in-flight messages may or may not be stored.
			if err := s.Reset(context.Background()); err != nil {
				t.Fatal(err)
			}
		}
		checkLog(t, h, s, 3)
		if err := s.Close(context.Background()); err != nil {
			t.Error(err)
		}
	}
}

// now is how many messages were stored.
func (s *faultSink) now() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.log)
}

// TestStopI3: a row that cannot be encoded stops the sink with an error that names the problem and
// location. Everything earlier is acknowledged. Once the cause is fixed, the sink resumes at that row.
func TestStopI3(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	h := randomHistory(t, rng, 60)
	bad := h.want[len(h.want)/2].ordinal
	m := &meta.Memory{}
	s := newFaultSink(1, 0)
	r := start(t, h, m, s, 0, func(o *Options) {
		o.BatchEvents = 1
		o.Codec = &textCodec{fail: func(r *event.Row) error {
			if r.Ordinal == bad {
				return errors.New("this cannot be said in text")
			}
			return nil
		}}
	})
	err := r.exit()
	if _, ok := errors.AsType[*encode.StopError](err); !ok {
		t.Fatalf("Run returned %v", err)
	}
	for _, want := range []string{"pipeline d", "sink s", "table shop.", "position log.1:", "cannot be said", "fix: "} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error lacks %q: %v", want, err)
		}
	}
	st := r.bridge.Status()
	if st.State != Stopped || st.Err == nil {
		t.Errorf("status %+v", st)
	}
	first := bad
	for _, e := range h.events { // the event that holds the row: the batch
		if e.Kind == event.Rows && e.Ordinal <= bad && bad < e.Ordinal+int64(e.Rows) {
			first = e.Ordinal
		}
	}
	if got := r.client.acked(); got != first-1 {
		t.Errorf("acknowledged to %d, want %d: all before the bad event", got, first-1)
	}
	if connected := r.server.Status()[0].Subscriptions; len(connected) > 0 {
		t.Errorf("subscriptions after the stop: %+v", connected)
	}
	if err := r.stop(); err != nil {
		t.Error(err)
	}
	r = start(t, h, m, s, 0, nil)
	r.wait(h.ord)
	if err := r.stop(); err != nil {
		t.Error(err)
	}
	checkLog(t, h, s, 3)
	if err := s.Close(context.Background()); err != nil {
		t.Error(err)
	}
}

// TestStopSendsWhatComesBeforeI3: all rows before one that cannot be encoded are sent, even from the
// same batch or event. Otherwise, moving the cursor past that row would lose them.
func TestStopSendsWhatComesBeforeI3(t *testing.T) {
	h := randomHistory(t, rand.New(rand.NewPCG(7, 7)), 200)
	split := 0
	for i, w := range h.want { // a key change of the last part, whose second half fails
		if w.sub == 1 && i < len(h.want)-20 {
			split = i
		}
	}
	bad := h.want[split].ordinal
	s := newFaultSink(1, 0)
	r := start(t, h, &meta.Memory{}, s, 0, func(o *Options) {
		o.Codec = &textCodec{fail: func(r *event.Row) error {
			if r.Ordinal == bad && r.Op == event.Insert {
				return errors.New("this cannot be said in text")
			}
			return nil
		}}
	})
	var stop *encode.StopError
	if err := r.exit(); !errors.As(err, &stop) {
		t.Fatalf("Run returned %v", err)
	}
	s.mu.Lock()
	for _, w := range h.want {
		n := s.confirmed[number{w.ordinal, w.sub}]
		if before := w.ordinal < bad; before != (n > 0) {
			t.Errorf("message %d.%d confirmed %d times; the bad row is %d", w.ordinal, w.sub, n, bad)
		}
	}
	s.mu.Unlock()
	if err := r.stop(); err != nil {
		t.Error(err)
	}
	if err := s.Close(context.Background()); err != nil {
		t.Error(err)
	}
}

// TestOutageI9: while the broker is unreachable, nothing is lost and the window stays bounded. The
// sink resumes automatically.
func TestOutageI9(t *testing.T) {
	for name, bound := range map[string]struct{ batches, bytes, most int }{"batches": {4, 1 << 30, 4}, "bytes": {1 << 20, 1, 1}} {
		t.Run(name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(6, 6))
			h := randomHistory(t, rng, testenv.ByRace(30, 120))
			s := newFaultSink(1, 0)
			s.limit = 1
			s.set(func() { s.stalled = true })
			r := start(t, h, &meta.Memory{}, s, 0, func(o *Options) {
				o.WindowBatches, o.WindowBytes, o.BatchEvents = bound.batches, int64(bound.bytes), 7
			})
			until(t, func() bool { return s.Status().InFlight == 1 }, func() string { return "sink full" })
			for range 50 {
				if st := r.bridge.Status(); st.Batches > bound.most || st.Acked != 0 || st.State != Running {
					t.Fatalf("status %+v", st)
				}
				time.Sleep(time.Millisecond)
			}
			s.set(func() { s.stalled = false })
			r.wait(h.ord)
			if err := r.stop(); err != nil {
				t.Error(err)
			}
			checkLog(t, h, s, 3)
			if err := s.Close(context.Background()); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestDeadBrokerDoesNotStopOthers: of two sinks of one destination one gets no confirmation at all.
func TestDeadBrokerDoesNotStopOthers(t *testing.T) {
	h := randomHistory(t, rand.New(rand.NewPCG(11, 11)), 100)
	dead, alive := newFaultSink(1, 0), newFaultSink(2, 0)
	dead.set(func() { dead.stalled = true })
	ctx := context.Background()
	srv := server.New(server.Options{})
	limits := ringOf(32)
	limits.DetachAfter = time.Millisecond
	if err := srv.AddDestination("d", h, limits); err != nil {
		t.Fatal(err)
	}
	run, cancel := context.WithCancel(ctx)
	defer cancel()
	var bridges []*Bridge
	for i, s := range []*faultSink{dead, alive} {
		id := server.Identity{Destination: "d", Client: fmt.Sprintf("sink-%d", i)}
		if err := srv.Subscribe(ctx, id, ""); err != nil {
			t.Fatal(err)
		}
		bridges = append(bridges, testBridge(t, func(o *Options) { o.Client, o.Sink, o.BatchEvents = srv.Client(id), s, 7 }))
	}
	if err := srv.Start(ctx, "d"); err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for _, b := range bridges {
		wg.Go(func() { _ = b.Run(run) })
	}
	until(t, func() bool { return bridges[1].Status().Acked == h.ord }, func() string { return "the living sink's end" })
	if st := bridges[0].Status(); st.Acked > h.want[0].ordinal {
		t.Errorf("the dead sink's status: %+v", st)
	}
	dead.set(func() { dead.stalled = false })
	until(t, func() bool { return bridges[0].Status().Acked == h.ord }, func() string { return "the other sink's end" })
	cancel()
	wg.Wait()
	stop, cancelStop := context.WithTimeout(ctx, patience)
	defer cancelStop()
	if err := srv.Stop(stop); err != nil {
		t.Error(err)
	}
	for _, s := range []*faultSink{dead, alive} {
		checkLog(t, h, s, 3)
		if err := s.Close(ctx); err != nil {
			t.Error(err)
		}
	}
}

type refusal struct{}

func (refusal) Error() string   { return "larger than the broker takes" }
func (refusal) Permanent() bool { return true }

// TestPermanentSinkErrorI3: an error that the sink marks as permanent stops the subscription; any
// other is retried.
func TestPermanentSinkErrorI3(t *testing.T) {
	b := testBridge(t, nil)
	var stop *encode.StopError
	if err := b.o.final(fmt.Errorf("publish: %w", refusal{})); !errors.As(err, &stop) || !errors.As(err, &refusal{}) || stop.Fix == "" {
		t.Errorf("marked: %v", err)
	}
	for _, err := range []error{errors.New("link lost"), sink.ErrReset, context.DeadlineExceeded, &server.DestinationError{Err: errors.New("no link")}, nil} {
		if got := b.o.final(err); got != nil {
			t.Errorf("%v: final as %v", err, got)
		}
	}
	for _, err := range []error{server.ErrStopped, server.ErrNotSubscribed, fmt.Errorf("save: %w", meta.ErrFenced)} {
		if got := b.o.final(err); !errors.As(got, &stop) || !errors.Is(got, err) {
			t.Errorf("%v: %v", err, got)
		}
	}
}

// TestDrain: a stop waits for confirmations until its deadline and says when that was over.
func TestDrain(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 7))
	h := randomHistory(t, rng, 40)
	m := &meta.Memory{}
	s := newFaultSink(1, 0)
	s.limit = 10
	s.set(func() { s.stalled = true })
	r := start(t, h, m, s, 0, nil)
	until(t, func() bool { return s.Status().InFlight == 10 }, func() string { return "sink full" })
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := r.bridge.Drain(ctx); !errors.Is(err, ErrDrain) {
		t.Errorf("Drain of a dead broker: %v", err)
	}
	if err := r.stop(); !errors.Is(err, ErrDrain) {
		t.Errorf("Run: %v", err)
	}
	if err := s.Reset(context.Background()); err != nil {
		t.Error(err)
	}
	s.set(func() { s.stalled = false })
	r = start(t, h, m, s, 0, nil)
	until(t, func() bool { return s.now() > 5 }, func() string { return "progress" })
	if err := r.bridge.Drain(context.Background()); err != nil {
		t.Errorf("Drain: %v", err)
	}
	if st := r.bridge.Status(); st.Slabs != 0 || st.State != Stopped {
		t.Errorf("status after Drain: %+v", st)
	}
	if s.Status().InFlight != 0 {
		t.Error("messages in flight after Drain")
	}
	if err := r.stop(); err != nil {
		t.Error(err)
	}
	r = start(t, h, m, s, 0, nil)
	r.wait(h.ord)
	if err := r.stop(); err != nil {
		t.Error(err)
	}
	checkLog(t, h, s, 3)
	if err := s.Close(context.Background()); err != nil {
		t.Error(err)
	}
}

// TestGetErrors: a failing Get makes the bridge unhealthy, but does not affect messages in flight.
func TestGetErrors(t *testing.T) {
	rng := rand.New(rand.NewPCG(8, 8))
	h := randomHistory(t, rng, 40)
	s := newFaultSink(1, 0)
	r := start(t, h, &meta.Memory{}, s, 0, nil)
	unhealthy := make(chan struct{})
	r.client.setGets(func() error {
		select {
		case <-unhealthy:
			return nil
		default:
			return errors.New("no binlog")
		}
	})
	until(t, func() bool {
		err := r.bridge.Status().Err
		return r.client.acked() == h.ord || err != nil && strings.Contains(err.Error(), "no binlog")
	},
		func() string { return "red" })
	close(unhealthy)
	r.wait(h.ord)
	until(t, func() bool { return r.bridge.Status().Err == nil }, func() string { return "healthy" })
	if st := r.bridge.Status(); st.Failures != 0 {
		t.Errorf("status %+v", st)
	}
	if err := r.stop(); err != nil {
		t.Error(err)
	}
	checkLog(t, h, s, 3)
	if err := s.Close(context.Background()); err != nil {
		t.Error(err)
	}
}

// offsets returns the offsets of the stored messages, in the order of their first use.
func offsets(h *history, s *faultSink) []int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []int64
	for _, r := range s.log {
		o := r.seq / epochStride * epochStride
		if !slices.Contains(out, o) {
			out = append(out, o)
		}
	}
	return out
}

// TestNewEpochI5: changed settings or partition counts never reuse a sequence. Without a change, the
// sequences continue.
func TestNewEpochI5(t *testing.T) {
	rng := rand.New(rand.NewPCG(9, 9))
	h := randomHistory(t, rng, 800)
	m := &meta.Memory{}
	s := newFaultSink(1, 0)
	last := func() int64 {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.log[len(s.log)-1].seq
	}
	var highest int64
	for i, c := range []struct {
		change func(*Options)
		parts  int32
		epoch  int64
	}{
		{nil, 3, 1},
		{nil, 3, 1},
		{func(o *Options) { o.KeyChange = encode.UpdateKeyChange }, 3, 2},
		{func(o *Options) { o.KeyChange = encode.UpdateKeyChange; o.Workers = -1 }, 3, 2},
		{func(o *Options) { o.KeyChange = encode.UpdateKeyChange }, 5, 3},
		{nil, 5, 4},
	} {
		from := s.now()
		s.set(func() {
			s.limit, s.halt = 50, from+40 // or a slow test would find that everything is sent, and nothing left for the next steps
			for _, topic := range []string{"shop.a", "shop.b", "shop.c", "ddl"} {
				s.parts[topic] = c.parts
			}
		})
		r := start(t, h, m, s, 0, c.change)
		// A stop may find the bridge between two sessions, as a topic turns out to have another number of partitions.
		if err := r.stopAfter(s, from, 40); err != nil && !(i >= 4 && errors.Is(err, ErrDrain)) {
			t.Fatal(err)
		}
		// Several topics with another count may each begin an epoch.
		st := r.bridge.Status()
		if st.Epoch < c.epoch || i < 4 && st.Epoch != c.epoch {
			t.Errorf("step %d: epoch %d, want %d", i, st.Epoch, c.epoch)
		}
		if st.Offset != (st.Epoch-1)*epochStride {
			t.Errorf("step %d: offset %d in epoch %d", i, st.Offset, st.Epoch)
		}
		if i == 1 && st.Epochs != 0 {
			t.Errorf("a new epoch without a change")
		}
		s.mu.Lock()
		for _, rec := range s.log[from:] {
			if i >= 2 && rec.seq <= highest && rec.seq/epochStride+1 == st.Epoch && i != 3 && i != 1 {
				t.Errorf("step %d: number %d used again", i, rec.seq)
			}
			if rec.part >= c.parts {
				t.Errorf("step %d: partition %d of %d", i, rec.part, c.parts)
			}
		}
		s.mu.Unlock()
		highest = max(highest, last())
	}
	if got := offsets(h, s); len(got) < 4 || !slices.IsSorted(got) {
		t.Errorf("offsets %v", got)
	}
	if err := s.Close(context.Background()); err != nil {
		t.Error(err)
	}
}

// TestEpochSavedBeforeUseI5: the epoch and partition counts survive a kill before the epoch's first
// acknowledgment. The next run, with other settings again, reuses none of its sequences.
func TestEpochSavedBeforeUseI5(t *testing.T) {
	h := randomHistory(t, rand.New(rand.NewPCG(10, 10)), 60)
	disk := &meta.Memory{}
	s := newFaultSink(1, 0)
	numbers := map[number]string{}
	for i, change := range []func(*Options){
		nil,
		func(o *Options) { o.CodecID = "other" },
		func(o *Options) { o.CodecID = "third" },
		func(o *Options) { o.CodecID = "fourth" },
	} {
		m := &killableStore{Memory: disk}
		s.set(func() { s.limit = 30 })
		from := s.now()
		r := start(t, h, m, s, time.Hour, change)
		until(t, func() bool { return s.now() > from+10 }, func() string { return "progress" })
		r.kill(m)
		if err := s.Reset(context.Background()); err != nil {
			t.Fatal(err)
		}
		saved, err := disk.Load(context.Background(), testID)
		if err != nil {
			t.Fatal(err)
		}
		st, err := ParseState(saved.Cursor.State)
		if err != nil {
			t.Fatal(err)
		}
		s.mu.Lock()
		for _, rec := range s.log[from:] {
			if st.Partitions[rec.topic] != 3 {
				t.Errorf("messages were sent to %s before its number of partitions was saved: %v", rec.topic, st.Partitions)
			}
			n, by := number{rec.seq, rec.sub}, fmt.Sprint(i)
			if was, ok := numbers[n]; ok && was != by {
				t.Errorf("number %v of configuration %s is used by %s", n, was, by)
			}
			numbers[n] = by
		}
		s.mu.Unlock()
	}
	if err := s.Close(context.Background()); err != nil {
		t.Error(err)
	}
}

// TestCorruptStateI3: a state that cannot be read stops the sink instead of resetting its sequences.
func TestCorruptStateI3(t *testing.T) {
	b := testBridge(t, func(o *Options) { o.Client = stateClient{state: []byte(`{"v":99}`)} })
	var stop *encode.StopError
	if err := b.Run(context.Background()); !errors.As(err, &stop) || !strings.Contains(err.Error(), "version 99") {
		t.Errorf("Run: %v", err)
	}
	if err := b.Run(context.Background()); err == nil {
		t.Error("a second Run is accepted")
	}
}

type stateClient struct {
	fakeClient
	state []byte
}

func (c stateClient) Cursor(context.Context) (event.Cursor, error) {
	return event.Cursor{State: c.state}, nil
}
