package encode

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

// stubCodec is textCodec with stubs of a fixed size.
type stubCodec struct{ textCodec }

func (c *stubCodec) AppendStub(dst []byte, r *event.Row, _ []int, room int) ([]byte, error) {
	return codec.Fits(fmt.Appendf(dst, "stub of %s %d", r.Op, r.Ordinal), len(dst), room)
}

func (c *stubCodec) AppendDDLStub(dst []byte, e *event.Event, room int) ([]byte, error) {
	return codec.Fits(append(dst, "stub of ddl"...), len(dst), room)
}

// oversize sets a policy and a limit.
func oversize(how string, limit int) func(*Options) {
	return func(o *Options) {
		o.Codec, o.Oversize, o.MaxMessageBytes = &stubCodec{}, how, limit
		if how == DeadLetterOversize {
			o.DeadLetterTopic = "{schema}.{table}.large"
		}
	}
}

// joined reassembles split messages as a consumer does, and counts the parts.
func joined(t *testing.T, rs []*record, limit int) (out []*record, parts int) {
	t.Helper()
	var whole *record
	var have, of int
	for _, r := range rs {
		size := len(r.key) + len(r.value) + frameOf(r)
		if size > limit {
			t.Fatalf("%d bytes, the limit is %d: %v", size, limit, r)
		}
		text, ok := r.headers[headername.Part]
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

// consecutive checks that each change's sub-indexes are 0, 1, 2, ...
func consecutive(t *testing.T, rs []*record) {
	t.Helper()
	for i, r := range rs {
		if i > 0 && rs[i-1].seq == r.seq {
			if rs[i-1].sub+1 != r.sub {
				t.Fatalf("I5: %v follows %v", r, rs[i-1])
			}
		} else if r.sub != 0 {
			t.Fatalf("I5: %v comes first of its change", r)
		}
	}
}

// At any limit, the joined parts equal the unsplit messages. Parts fit the limit,
// share a key and a partition, and have consecutive sub-indexes.
func TestSplitI5(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	total := 0
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 3))
		h := randomHistory(t, rng, 20)
		tombstones := func(o *Options) { o.Tombstones = seed%2 == 0; o.Codec = &stubCodec{} }
		want, err := encodeAll(t, testEncoder(t, tombstones), h.events)
		if err != nil {
			t.Fatal(err)
		}
		limit := 300 + rng.IntN(100)
		enc := testEncoder(t, func(o *Options) { oversize(SplitOversize, limit)(o); tombstones(o) })
		rs, err := encodeAll(t, enc, h.events)
		if err != nil {
			t.Fatal(err)
		}
		consecutive(t, rs)
		got, parts := joined(t, rs, limit)
		total += parts
		if len(got) != len(want) {
			t.Fatalf("%d messages, not %d", len(got), len(want))
		}
		splits := 0
		for i := range got {
			g, w := got[i], want[i]
			if _, ok := g.headers[headername.Part]; ok {
				splits++
			}
			if g.seq != w.seq || g.topic != w.topic || g.part != w.part || !bytes.Equal(g.key, w.key) || !bytes.Equal(g.value, w.value) || (g.value == nil) != (w.value == nil) ||
				g.headers["gtid"] != w.headers["gtid"] || g.headers["snapshot"] != w.headers["snapshot"] || g.headers["row"] != w.headers["row"] || g.headers["seq"] != w.headers["seq"] {
				t.Fatalf("%v, not %v", g, w)
			}
		}
		if n := enc.Counts().Splits; n != int64(splits) {
			t.Errorf("%d counted, %d split", n, splits)
		}
		again, err := encodeAll(t, enc, h.events)
		if err != nil || strings.Join(lines(again), "\n") != strings.Join(lines(rs), "\n") {
			t.Fatalf("I5: another time other messages (%v)", err)
		}
	}
	if total < 300 {
		t.Errorf("only %d parts", total)
	}
}

// A stub has its message's sequence, key and headers, and a digest of the value.
// With dead letters, the whole value follows in another topic, split if necessary.
func TestStubs(t *testing.T) {
	const limit = 420
	for _, how := range []string{StubOversize, DeadLetterOversize} {
		for _, deadLimit := range []int{300, 420, 100_000} {
			h := &history{offset: 4}
			h.begin()
			keyed := testTable(t, "a", true)
			big := strings.Repeat("x", 250)
			h.rows(keyed, change{nil, &testRow{1, big, 0}}, change{nil, &testRow{2, "small", 0}})
			h.rows(keyed, change{&testRow{1, big, 0}, &testRow{3, big, 1}})
			h.rows(keyed, change{&testRow{3, big, 0}, nil})
			h.ddl("alter table a " + strings.Repeat("y", 400))
			h.end()
			h.chunk(keyed, &testRow{4, big, 0}, &testRow{5, "small", 0})
			s := limitedSink{partitions: 3, limit: deadLimit}
			change := func(o *Options) { oversize(how, limit)(o); o.Tombstones = true; o.Sink = s }
			enc := testEncoder(t, change)
			want, err := encodeAll(t, testEncoder(t, func(o *Options) { o.Tombstones = true }), h.events)
			if err != nil {
				t.Fatal(err)
			}
			got, err := encodeAll(t, enc, h.events)
			if err != nil {
				t.Fatal(err)
			}
			var letters, inPlace []*record
			consecutive(t, got)
			for _, r := range got {
				if strings.HasSuffix(r.topic, ".large") {
					letters = append(letters, r)
				} else {
					inPlace = append(inPlace, r)
				}
			}
			stubs, dead := 0, 0
			if len(inPlace) != len(want) {
				t.Fatalf("%v", lines(inPlace))
			}
			letters, _ = joined(t, letters, max(deadLimit, limit))
			for i, r := range inPlace {
				w := want[i]
				if r.seq != w.seq || r.topic != w.topic || r.part != w.part || !bytes.Equal(r.key, w.key) || r.headers["seq"] != w.headers["seq"] {
					t.Fatalf("%v, not %v", r, w)
				}
				sum, isStub := r.headers[headername.Stub]
				if !isStub {
					if !bytes.Equal(r.value, w.value) {
						t.Errorf("%v, not %v", r, w)
					}
					continue
				}
				stubs++
				if sum != string(codec.AppendSum(nil, w.value)) || !json.Valid([]byte(sum)) || !strings.HasPrefix(string(r.value), "stub of ") {
					t.Errorf("%v with sum %s", r, sum)
				}
				if how == DeadLetterOversize && w.topic != "ddl" {
					if l := letters[dead]; l.seq != r.seq || !bytes.Equal(l.key, r.key) || !bytes.Equal(l.value, w.value) || l.topic != w.topic+".large" || l.headers["gtid"] != w.headers["gtid"] || l.headers["snapshot"] != w.headers["snapshot"] {
						t.Errorf("dead letter %v of %v", l, w)
					}
					dead++
				}
			}
			if stubs != 6 || dead != len(letters) || how == DeadLetterOversize && dead != 5 {
				t.Errorf("%s: %d stubs, %d dead letters of %d", how, stubs, dead, len(letters))
			}
			if st := enc.Counts(); st.Stubs+st.DeadLetters != 6 || st.DeadLetters != int64(dead) {
				t.Errorf("counted %+v", st)
			}
		}
	}
}

// A row that no policy can shrink stops the sink after the earlier rows. The error
// names the table, key, size, limit, position and fix.
func TestTooLargeI3(t *testing.T) {
	keyed := testTable(t, "a", true)
	for _, c := range []struct {
		name  string
		how   string
		limit int
		lack  string
	}{
		{"stop", StopOversize, 300, "set oversize"},
		{"no room for a part", SplitOversize, 230, "key and headers leave"},
		{"no room for a stub", StubOversize, 240, "its stub cannot be made"},
	} {
		h := &history{offset: 4}
		h.begin()
		h.rows(keyed, change{nil, &testRow{1, "", 0}}, change{nil, &testRow{2, strings.Repeat("x", 250), 0}})
		h.end()
		var log lockedbuf.Buffer
		enc := testEncoder(t, func(o *Options) {
			oversize(c.how, c.limit)(o)
			o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		})
		got, err := encodeAll(t, enc, h.events)
		var stop *StopError
		if !errors.As(err, &stop) || len(got) != 1 {
			t.Fatalf("%s: %v, %v", c.name, lines(got), err)
		}
		text := err.Error()
		for _, part := range []string{"table shop.a", "[SINK_MESSAGE_TOO_LARGE]", "larger than the limit", fmt.Sprint("limit is ", c.limit), "position log.1:", `, key {"id":2}: `, "fix: ", c.lack} {
			if !strings.Contains(text, part) {
				t.Errorf("%s: %q is not in: %s", c.name, part, text)
			}
		}
		if strings.Contains(text+log.String(), "a/2") {
			t.Errorf("%s: the encoded key is shown", c.name)
		}
		if c.how != StopOversize && !strings.Contains(log.String(), "table=shop.a") {
			t.Errorf("%s: not in the log: %s", c.name, log.String())
		}
	}
	// More parts than a sequence id has room for.
	h := &history{offset: 4}
	h.begin()
	h.ddl("alter table a " + strings.Repeat("y", 100_000))
	h.end()
	enc := testEncoder(t, oversize(SplitOversize, 281))
	if _, err := encodeAll(t, enc, h.events); err == nil || !strings.Contains(err.Error(), "at most 1024 messages") {
		t.Errorf("error %v", err)
	}
}

// The tables header leaves room for the statement in each of its messages.
func TestOversizeTablesI3(t *testing.T) {
	sql := "DROP TABLE a"
	for i := range 3000 {
		sql += fmt.Sprintf(", table_%d", i)
	}
	h := &history{offset: 4}
	h.begin()
	h.ddl(sql)
	h.end()
	for _, how := range []string{SplitOversize, StubOversize, DeadLetterOversize} {
		for _, limit := range []int{1000, 16 << 10, 20 << 10} {
			got, err := encodeAll(t, testEncoder(t, oversize(how, limit)), h.events)
			if err != nil || len(got) == 0 || how == SplitOversize && len(got) < 2 {
				t.Errorf("%s, limit %d: %d messages, %v", how, limit, len(got), err)
			}
			for _, r := range got {
				if list := r.headers["tables"]; len(list) > limit/4+30 || len(list) < limit/8 && limit > 1000 || !strings.HasSuffix(list, `,{"action":"unknown"}]`) {
					t.Errorf("%s, limit %d: %d bytes of tables", how, limit, len(list))
				}
			}
		}
	}
}

func TestOversizePlanErrors(t *testing.T) {
	var h history
	h.begin()
	h.rows(testTable(t, "large", true), change{nil, &testRow{id: 1}})
	for remedy, change := range map[string]func(*Options){
		"max_message_bytes": func(o *Options) { // the topic's limit is unknown
			oversize(SplitOversize, 0)(o)
			o.Sink = limitedSink{}
		},
		"dead_letter_topic": func(o *Options) { // the table has the name of its dead letter topic
			oversize(DeadLetterOversize, 1000)(o)
			o.Topic, o.DeadLetterTopic = "{table}", "large"
		},
	} {
		_, err := encodeAll(t, testEncoder(t, change), h.events)
		if stop, ok := errors.AsType[*StopError](err); !ok || !strings.Contains(stop.Fix, remedy) {
			t.Errorf("error %v lacks %q", err, remedy)
		}
	}
}
