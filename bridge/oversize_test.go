package bridge

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// stubCodec is textCodec with stubs of a fixed size.
type stubCodec struct{ textCodec }

func (c *stubCodec) AppendStub(dst []byte, r *event.Row, _ []int, room int) ([]byte, error) {
	return codec.Fits(fmt.Appendf(dst, "stub of %s %d", r.Op, r.Ordinal), len(dst), room)
}

func (c *stubCodec) AppendDDLStub(dst []byte, e *event.Event, room int) ([]byte, error) {
	return codec.Fits(append(dst, "stub of ddl"...), len(dst), room)
}

// limitSink is a faultSink whose topics have a limit, and whose broker may have another.
type limitSink struct {
	*faultSink
	sinktest.Inert
	limit   atomic.Int64 // the limit that it reports
	large   atomic.Int64 // that it holds messages to; 0: none
	refused atomic.Int64
	publish atomic.Int64
}

func (s *limitSink) MessageLimit(context.Context, string) (int, error) {
	return int(s.limit.Load()), nil
}

func (s *limitSink) Publish(ctx context.Context, slab *sink.Slab) (int, error) {
	msgs := sinktest.Unpack(slab)
	s.publish.Add(1)
	for i := range msgs {
		if large := s.large.Load(); large > 0 && int64(msgs[i].Framed()) > large {
			n, err := s.faultSink.Publish(ctx, sink.NewSlab(msgs[:i]...))
			if err != nil {
				return n, err
			}
			s.refused.Add(1)
			err = sink.TooLarge(&msgs[i], fmt.Errorf("topic %s: the broker takes %d bytes", msgs[i].Topic, large))
			s.set(func() { s.abort(err) })
			return i, err
		}
	}
	return s.faultSink.Publish(ctx, slab)
}

// oversize are options of a bridge whose limit is so many bytes.
func oversize(how string, limit int) func(*Options) {
	return func(o *Options) {
		o.Codec, o.Oversize, o.MaxMessageBytes = &stubCodec{}, how, limit
		if how == encode.DeadLetterOversize {
			o.DeadLetterTopic = "{schema}.{table}.large"
		}
	}
}

// joined are messages with the parts put together as a consumer does, and how many parts there were.
func joined(t *testing.T, rs []*record, limit int) (out []*record, parts int) {
	t.Helper()
	var whole *record
	var have, of int
	for _, r := range rs {
		size := len(r.key) + len(r.value) + frameOf(r)
		if size > limit {
			t.Fatalf("%d bytes, the limit is %d: %v", size, limit, r)
		}
		text, ok := r.headers["part"]
		if !ok {
			if whole != nil {
				t.Fatalf("%v comes between parts", r)
			}
			out = append(out, r)
			continue
		}
		var k, n int
		if _, err := fmt.Sscanf(text, "%d/%d", &k, &n); err != nil || k < 1 || k > n || n < 2 {
			t.Fatalf("part %q: %v", text, err)
		}
		parts++
		switch {
		case whole == nil && k == 1:
			c := *r
			c.value = bytes.Clone(r.value)
			whole, have, of = &c, 1, n
		case whole != nil && k == have+1 && n == of && whole.seq == r.seq && bytes.Equal(whole.key, r.key) && whole.topic == r.topic && whole.part == r.part:
			whole.value = append(whole.value, r.value...)
			have++
		default:
			t.Fatalf("part %s of %v after %d/%d of %v", text, r, have, of, whole)
		}
		if have == of {
			out, whole = append(out, whole), nil
		}
	}
	if whole != nil {
		t.Fatalf("%d of %d parts: %v", have, of, whole)
	}
	return out, parts
}

// frameOf is what sink.Message.Framed adds to key and value.
func frameOf(r *record) int {
	m := sink.Message{}
	for name, v := range r.headers {
		m.Headers = append(m.Headers, sink.Header{Name: name, Value: []byte(v)})
	}
	return m.Framed()
}

// TestLimitIsKeptI5: killed again and again while the topics' limits change, the program cuts every row as it did the first time:
// each number has one content. A broker that has come to take less stops the sink.
func TestLimitIsKeptI5(t *testing.T) {
	for i, how := range []string{encode.StubOversize, encode.SplitOversize, encode.DeadLetterOversize} {
		t.Run(how, func(t *testing.T) {
			if how != encode.SplitOversize {
				testenv.FullOnlyWithRace(t)
			}
			rng := rand.New(rand.NewPCG(7, uint64(i+1)))
			h := wideHistory(t, rng, 300)
			mem := &meta.Memory{}
			fs := newFaultSink(3, 150)
			s := &limitSink{faultSink: fs}
			const limit = 450
			s.limit.Store(limit)
			change := func(o *Options) { oversize(how, 0)(o); o.Sink = s }
			var last State
			for round := 0; ; round++ {
				st := &killableStore{Memory: mem}
				r := start(t, h, st, fs, 0, func(o *Options) { change(o); o.KeyChange = encode.SplitKeyChange })
				if round == 12 {
					r.wait(h.ord)
					if err := r.stop(); err != nil {
						t.Fatal(err)
					}
					last = r.bridge.saved.state
					break
				}
				at := fs.now()
				until(t, func() bool { return fs.now() > at+20 || r.bridge.Status().Acked >= h.ord }, func() string { return "messages" })
				r.kill(st)
				s.limit.Store(int64([]int{200, 1000, 0, 331}[rng.IntN(4)]))
			}
			if last.Epoch != 1 || len(last.Limits) < 3 {
				t.Errorf("state %+v", last)
			}
			for topic, was := range last.Limits {
				if was != limit {
					t.Errorf("I5: topic %s has limit %d in the state", topic, was)
				}
			}
			if err := fs.Close(context.Background()); err != nil {
				t.Error(err)
			}
			first := map[string]*record{}
			var all []*record
			for _, r := range fs.log {
				id := fmt.Sprintf("%s %d.%d", r.topic, r.seq, r.sub)
				if was := first[id]; was == nil {
					first[id] = r
					all = append(all, r)
				} else if was.String() != r.String() || was.headers["part"] != r.headers["part"] || was.headers["stub"] != r.headers["stub"] {
					t.Fatalf("I5: message %s is first %v, then %v", id, was, r)
				}
			}
			slices.SortFunc(all, func(a, b *record) int {
				return cmp.Or(strings.Compare(a.topic, b.topic), cmp.Compare(a.seq, b.seq), cmp.Compare(a.sub, b.sub))
			})
			whole, parts := joined(t, all, limit)
			values := map[string]string{}
			stubs := 0
			for _, r := range whole {
				if r.headers["stub"] != "" {
					stubs++
					if how == encode.StubOversize {
						values[fmt.Sprint(r.seq, string(r.key))] = ""
					}
					continue
				}
				values[fmt.Sprint(r.seq, string(r.key))] = string(r.value)
			}
			for _, w := range h.want {
				if got, ok := values[fmt.Sprint(w.ordinal, w.key)]; !ok || got != w.value && got != "" {
					t.Fatalf("change %d, key %s: %q, not %q", w.ordinal, w.key, got, w.value)
				}
			}
			if stubs+parts < 100 {
				t.Errorf("%d stubs, %d parts", stubs, parts)
			}
		})
	}
}

// wideHistory makes n transactions of rows, some of which are larger than others.
func wideHistory(t testing.TB, rng *rand.Rand, n int) *history {
	h := &history{offset: 4}
	tables := []*event.Table{testTable(t, "a", true), testTable(t, "b", false), testTable(t, "c", true)}
	serial := int64(0)
	row := func() *testRow {
		serial++
		return &testRow{rng.Int64N(20), strings.Repeat("x", rng.IntN(250)), serial}
	}
	for range n {
		h.begin()
		for range 1 + rng.IntN(4) {
			c := change{row(), row()}
			switch rng.IntN(3) {
			case 0:
				c.before = nil
			case 1:
				c.after = nil
			}
			h.rows(tables[rng.IntN(len(tables))], c)
		}
		h.end()
	}
	return h
}

// TestBrokerRefusesI3: under any policy, a message that the broker rejects stops the sink once all
// earlier ones are stored, without endless retries. The sink resumes there when the broker accepts it.
func TestBrokerRefusesI3(t *testing.T) {
	for _, how := range []string{encode.StopOversize, encode.SplitOversize} {
		h := randomHistory(t, rand.New(rand.NewPCG(9, 9)), 150)
		bad := int64(0)
		h.begin()
		h.rows(testTable(t, "a", true), change{nil, &testRow{1, "x", 1}}, change{nil, &testRow{2, strings.Repeat("z", 200), 1}}, change{nil, &testRow{3, "x", 1}})
		bad = h.ord - 1
		h.end()
		fs := newFaultSink(1, 0)
		s := &limitSink{faultSink: fs}
		s.limit.Store(1000)
		s.large.Store(390)
		m := &meta.Memory{}
		r := start(t, h, m, fs, 0, func(o *Options) { oversize(how, 0)(o); o.Sink = s })
		var stop *encode.StopError
		err := r.exit()
		var large *sink.TooLargeError
		if !errors.As(err, &stop) || !errors.As(err, &large) || stop.Table != "shop.a" || !strings.Contains(stop.Position, "log.1:") || !strings.Contains(err.Error(), "the broker takes 390 bytes") {
			t.Fatalf("Run returned %v", err)
		}
		if n := s.refused.Load(); n != 1 {
			t.Errorf("the message was offered %d times", n)
		}
		fs.mu.Lock()
		for _, w := range h.want {
			if before := w.ordinal < bad; before != (fs.confirmed[number{w.ordinal, w.sub}] > 0) {
				t.Errorf("message %d.%d confirmed: %v; the refused one is %d", w.ordinal, w.sub, !before, bad)
			}
		}
		fs.mu.Unlock()
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		s.large.Store(0)
		r = start(t, h, m, fs, 0, func(o *Options) { oversize(how, 0)(o); o.Sink = s })
		r.wait(h.ord)
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		checkLog(t, h, fs, 3)
		if err := fs.Close(context.Background()); err != nil {
			t.Error(err)
		}
	}
}

// lateSink accepts everything and learns only then that the broker does not take a message, as Kafka's does.
type lateSink struct {
	*countSink
	large int
}

func (s *lateSink) Publish(ctx context.Context, slab *sink.Slab) (int, error) {
	msgs := sinktest.Unpack(slab)
	for i := range msgs {
		if msgs[i].Framed() <= s.large {
			continue
		}
		n, err := s.countSink.Publish(ctx, sink.NewSlab(msgs[:i]...))
		if err == nil {
			err = s.Flush(ctx)
		}
		if err != nil {
			return n, err
		}
		s.set(func() { s.stalled = true })
		n, err = s.countSink.Publish(ctx, sink.NewSlab(msgs[i:]...))
		s.set(func() {
			s.stalled = false
			s.failed = sink.TooLarge(&msgs[i], errors.New("the broker takes no such message"))
			rest := s.queue
			s.queue = nil
			for _, m := range rest {
				s.done(m, s.failed)
			}
		})
		return i + n, err
	}
	return s.countSink.Publish(ctx, slab)
}

// TestRefusedCountsNothingI2: after a rejected message, the saved state counts only stored messages,
// not later ones that were in flight.
func TestRefusedCountsNothingI2(t *testing.T) {
	h := &history{offset: 4}
	keyed := testTable(t, "a", true)
	for i := range int64(20) {
		h.begin()
		v := "x"
		if i == 12 {
			v = strings.Repeat("z", 200)
		}
		h.rows(keyed, change{nil, &testRow{i, v, i}})
		h.end()
	}
	for _, batch := range []int{1, 3, 100} {
		fs := newFaultSink(1, 0)
		s := &lateSink{&countSink{faultSink: fs}, 390}
		r := start(t, h, &meta.Memory{}, fs, 0, func(o *Options) { o.Sink, o.BatchEvents = s, batch })
		err := r.exit()
		if _, ok := errors.AsType[*sink.TooLargeError](err); !ok {
			t.Fatalf("Run returned %v", err)
		}
		s.countSink.mu.Lock()
		if s.acked != 12 {
			t.Errorf("batches of %d: %d messages count as acknowledged, 12 are stored", batch, s.acked)
		}
		s.countSink.mu.Unlock()
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		if err := fs.Close(context.Background()); err != nil {
			t.Error(err)
		}
	}
}

// TestOversizeOptions: what cannot work is refused at once.
func TestOversizeOptions(t *testing.T) {
	for want, change := range map[string]func(*Options){
		"needs max message bytes": func(o *Options) { o.Oversize = encode.SplitOversize },
		"requires oversize":       func(o *Options) { o.DeadLetterTopic = "x" },
		"must differ from topic":  func(o *Options) { oversize(encode.DeadLetterOversize, 1000)(o); o.DeadLetterTopic = o.Topic },
		"not be negative":         func(o *Options) { o.MaxMessageBytes = -1 },
		"unknown field":           func(o *Options) { oversize(encode.DeadLetterOversize, 1000)(o); o.DeadLetterTopic = "{x}" },
	} {
		if _, err := New(testOptions(change)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v lacks %q", err, want)
		}
	}
}
