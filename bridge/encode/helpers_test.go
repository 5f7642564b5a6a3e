package encode

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

// testTable returns a compiled table of BIGINT id, VARCHAR v, BIGINT n; keyed by id if asked for.
func testTable(t testing.TB, name string, keyed bool) *event.Table {
	tab := &event.Table{Schema: "shop", Name: name, Columns: []event.Column{
		{Name: "id", Type: 8}, {Name: "v", Type: 15, Meta: 200, Charset: "utf8mb4"}, {Name: "n", Type: 8},
	}}
	if keyed {
		tab.Key = []int{0}
	}
	if err := tab.Compile(); err != nil {
		t.Fatal(err)
	}
	return tab
}

// testRow is one row of a testTable.
type testRow struct {
	id int64
	v  string
	n  int64
}

func (r *testRow) image(dst []byte) []byte {
	dst = append(dst, 0)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(r.id))
	dst = append(dst, byte(len(r.v)))
	dst = append(dst, r.v...)
	return binary.LittleEndian.AppendUint64(dst, uint64(r.n))
}

// change is one row change.
type change struct{ before, after *testRow }

func (c change) op() event.Op {
	switch {
	case c.before == nil:
		return event.Insert
	case c.after == nil:
		return event.Delete
	}
	return event.Update
}

// textCodec writes rows as plain text. The key of a table without key differs from row to row, as Maxwell's does.
type textCodec struct{}

func appendImage(dst []byte, vs []event.Value) ([]byte, error) {
	if vs == nil {
		return append(dst, '-'), nil
	}
	var err error
	for i, v := range vs {
		if i > 0 {
			dst = append(dst, ',')
		}
		if v.IsAbsent() {
			dst = append(dst, '?')
			continue
		}
		if dst, err = v.AppendText(dst); err != nil {
			return nil, err
		}
	}
	return dst, nil
}

func (c *textCodec) AppendKey(dst []byte, r *event.Row, key []int) ([]byte, error) {
	if len(key) == 0 {
		return fmt.Appendf(dst, "uuid-%d", r.Ordinal), nil
	}
	dst = append(dst, r.Table.Name...)
	var err error
	for _, k := range key {
		v := r.Values()[k]
		if v.IsAbsent() && r.Op == event.Update {
			v = r.Before[k]
		}
		dst = append(dst, '/')
		if dst, err = v.AppendText(dst); err != nil {
			return nil, err
		}
	}
	return dst, nil
}

func (c *textCodec) AppendRow(dst []byte, r *event.Row) ([]byte, error) {
	dst = append(append(append(dst, r.Op.String()...), ' '), r.Table.Name...)
	dst = append(dst, ' ')
	var err error
	if dst, err = appendImage(dst, r.Before); err != nil {
		return nil, err
	}
	dst = append(dst, '>')
	return appendImage(dst, r.After)
}

func (*textCodec) AppendStub(dst []byte, _ *event.Row, _ []int, _ int) ([]byte, error) {
	return dst, codec.ErrNoStub
}

func (*textCodec) AppendDDLStub(dst []byte, _ *event.Event, _ int) ([]byte, error) {
	return dst, codec.ErrNoStub
}

func (c *textCodec) AppendDDL(dst []byte, e *event.Event) ([]byte, error) {
	return append(append(dst, "ddl "...), e.Raw...), nil
}

// history builds the events of a binlog.
type history struct {
	events []*event.Event
	txn    *event.Txn
	ord    int64
	index  int64
	offset uint64
	txns   uint64
	chunks int64
}

func (h *history) add(e event.Event) *event.Event {
	e.Txn = h.txn
	e.File = "log.1"
	e.Start = h.offset
	if h.txn.Snapshot == nil {
		h.offset += 100
	}
	e.Next = h.offset
	e.Size = len(e.Raw) + 200
	h.events = append(h.events, &e)
	return &e
}

func (h *history) begin() {
	h.txns++
	n := h.txns
	h.txn = &event.Txn{GTID: event.GTID{SID: [16]byte{1}, Seq: n}, File: "log.1", Start: h.offset, ServerUUID: "u", Time: int64(n) * 1_000_000}
	h.index = 0
	h.add(event.Event{Kind: event.Begin})
}

// chunk adds rows of a snapshot, in one event or in two.
func (h *history) chunk(t *event.Table, rows ...*testRow) {
	h.chunks++
	h.txn = &event.Txn{File: "log.1", Start: h.offset, ServerUUID: "u", Time: int64(h.chunks) * 1_000_000, Snapshot: &event.Snapshot{ID: "first", Chunk: h.chunks}}
	h.index = 0
	h.add(event.Event{Kind: event.Begin})
	for half := range slices.Chunk(rows, (len(rows)+1)/2) {
		var cs []change
		for _, r := range half {
			cs = append(cs, change{nil, r})
		}
		h.rows(t, cs...)
	}
	h.end()
}

func (h *history) end() {
	h.ord++
	h.add(event.Event{Kind: event.End, Ordinal: h.ord, Index: h.index})
}

func (h *history) ddl(text string) {
	h.ord++
	e := event.Event{Kind: event.DDL, Ordinal: h.ord, Raw: []byte(text), Schema: "shop"}
	if text != "" {
		e.Stmt = ddl.Describe(&ddl.Statement{Text: text, Schema: "shop"}, ddl.Server{Version: 90700})
	}
	h.add(e)
}

// rows adds one rows event.
func (h *history) rows(t *event.Table, changes ...change) *event.Event {
	e := event.Event{Kind: event.Rows, Op: changes[0].op(), Rows: uint32(len(changes)), Ordinal: h.ord + 1, Index: h.index, Table: t}
	for _, c := range changes {
		if c.before != nil {
			e.Raw, e.Images.Before = c.before.image(e.Raw), []byte{7}
		}
		if c.after != nil {
			e.Raw, e.Images.After = c.after.image(e.Raw), []byte{7}
		}
	}
	h.ord += int64(e.Rows)
	h.index += int64(e.Rows)
	return h.add(e)
}

// randomHistory makes n transactions over keyed and keyless tables.
func randomHistory(t testing.TB, rng *rand.Rand, n int) *history {
	h := &history{offset: 4}
	tables := []*event.Table{testTable(t, "a", true), testTable(t, "b", false), testTable(t, "c", true)}
	serial := int64(0)
	row := func(id int64) *testRow {
		serial++
		return &testRow{id, strings.Repeat("x", rng.IntN(60)), serial}
	}
	for range n {
		if rng.IntN(8) == 0 {
			var rows []*testRow
			for range 1 + rng.IntN(6) {
				rows = append(rows, row(rng.Int64N(20)))
			}
			h.chunk(tables[rng.IntN(len(tables))], rows...)
		}
		h.begin()
		if rng.IntN(20) == 0 {
			h.ddl("alter table a")
		}
		events := rng.IntN(4)
		if rng.IntN(15) == 0 {
			events = 60
		}
		for range events {
			tab := tables[rng.IntN(len(tables))]
			if rng.IntN(5) == 0 { // another definition of the same table
				tab = testTable(t, tab.Name, tab.Key != nil)
			}
			op := rng.IntN(4)
			var cs []change
			for range 1 + rng.IntN(5) {
				id := rng.Int64N(20)
				switch op {
				case 0:
					cs = append(cs, change{nil, row(id)})
				case 1:
					cs = append(cs, change{row(id), nil})
				case 2:
					cs = append(cs, change{row(id), row(id)})
				default:
					cs = append(cs, change{row(id), row(rng.Int64N(20))})
				}
			}
			h.rows(tab, cs...)
		}
		h.end()
	}
	return h
}

// record is a message that outlives its slab.
type record struct {
	topic   string
	part    int32
	seq     int64
	sub     uint16
	key     []byte
	value   []byte
	headers map[string]string
	time    int64
}

func (r *record) String() string {
	text := func(b []byte) string {
		if b == nil {
			return "nil"
		}
		return string(b)
	}
	return fmt.Sprintf("%s/%d %d.%d [%s] %s", r.topic, r.part, r.seq, r.sub, text(r.key), text(r.value))
}

func lines(rs []*record) []string {
	var out []string
	for _, r := range rs {
		out = append(out, r.String())
	}
	return out
}

// fixedSink has topics with one partition count.
type fixedSink struct {
	sink.Sink
	partitions int32
}

func (s fixedSink) Partitions(context.Context, string) (int32, error) { return s.partitions, nil }

// limitedSink also has a message size limit.
type limitedSink struct {
	fixedSink
	sinktest.Inert
	limit int
}

func (s limitedSink) MessageLimit(context.Context, string) (int, error) { return s.limit, nil }

func testOptions(change func(*Options)) Options {
	o := Options{Sink: fixedSink{partitions: 3}, Codec: &textCodec{}, Names: KafkaNames, Logger: slog.New(slog.DiscardHandler),
		Settings: NewSettings(configtest.Destination(""), configtest.Sink("ddl_topic: ddl"))}
	if change != nil {
		change(&o)
	}
	return o
}

func testEncoder(t testing.TB, change func(*Options)) *Encoder {
	t.Helper()
	e, err := New(testOptions(change))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func testEncoding(t testing.TB, e *Encoder) *Encoding {
	return built(e.NewEncoding(t.Context(), &previewTopics{e.o.Sink, map[string][]string{}, &keyform.Set{}, nil}, Start{Epoch: 4, Offset: 1000}))
}

// encodeAll plans and writes events in one encoding, and returns the messages.
func encodeAll(t *testing.T, e *Encoder, events []*event.Event) (out []*record, err error) {
	s := testEncoding(t, e)
	var parts []Part
	for _, e := range events {
		part, needed, err := s.Plan(t.Context(), e, math.MaxInt64)
		if err != nil {
			return nil, err
		}
		if needed {
			parts = append(parts, part)
		}
	}
	_, err = s.NewWriter(t.Context()).Write(parts, visitor{new(Slab), new(sink.Message), func(m *sink.Message) {
		r := &record{topic: m.Topic, part: m.Partition, seq: m.Sequence, sub: m.SubIndex, key: bytes.Clone(m.Key), value: bytes.Clone(m.Value), time: m.Time, headers: map[string]string{}}
		for _, h := range m.Headers {
			r.headers[h.Name] = string(h.Value)
		}
		out = append(out, r)
	}})
	return out, err
}

func built[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
