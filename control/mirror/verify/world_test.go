package verify

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

const (
	worldTopic      = "all"
	worldPartitions = 3
)

// world is what a comparison reads: some tables, and their topic before and after the scan.
// The sink's own encoder writes the messages. Every pass finds the same.
type world struct {
	source // liveWorld has more of its methods

	t      *testing.T
	random *rand.Rand
	cfg    *config.Config
	names  []string // of the compared tables

	encoder, unmasked *encode.Previewer
	saved             *bridge.State
	sequence          int64
	cursors           *meta.Memory
	definitions       map[string]*event.Table
	rows              map[string][]*event.Event
	lateRows          map[string][]*event.Event // only a second scan finds them
	messages          [phaseLater + 1][worldPartitions][]sink.Record

	notNull     string // a column
	lookupError error
	scans       int
	lookups     int
	secondScan  bool
}

// row is a version of a row. The last of columnHistory is the table's definition now.
type row struct {
	table     string
	id, value int
	columns   int // an index in columnHistory
}

var columnHistory = [][]string{{"id", "name", "dropped"}, {"id", "name", "qty", "dropped"}, {"id", "name", "qty"}, {"id", "name", "qty", "note"}}

func newWorld(t *testing.T, seed uint64, settings string, names ...string) *world {
	const format = `{destinations: [{name: shop, source: {address: "127.0.0.1:3306", user: u}, sinks: [{name: k, topic: all, unique_keys: false, kafka: {brokers: "127.0.0.1:9092"}, auto_repair: true, %s}]}]}`
	cfg, err := config.Parse(fmt.Appendf(nil, format, settings), func(string) (string, bool) { return "", false })
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), cfg: cfg, names: names, definitions: map[string]*event.Table{}, rows: map[string][]*event.Event{}}
	w.saved = bridge.NewState(time.Unix(1_800_000_000, 0))
	w.sequence = w.saved.Offset
	w.cursors = new(meta.Memory)
	w.acknowledge(0)
	d, s := &cfg.Destinations[0], cfg.Destinations[0].Sinks[0]
	previewer := func() *encode.Previewer {
		p, err := factory.NewPreviewer(cfg, d, &s, bridge.UniqueKeys, func(string) int32 { return worldPartitions })
		w.must(err)
		return p
	}
	w.encoder = previewer()
	s.Columns = nil
	w.unmasked = previewer()
	return w
}

func positionAfter(changes int) event.Position {
	return event.Position{File: "binlog.000001", Offset: uint64(4 + changes), ServerUUID: "1"}
}

// acknowledge saves the sink's cursor.
func (w *world) acknowledge(changes int) {
	saved, err := w.saved.Encode()
	w.must(err)
	cursor := event.Cursor{Position: positionAfter(changes), Ordinal: int64(changes), State: saved}
	w.must(w.cursors.Save(w.t.Context(), state.SinkID("shop", "k"), &meta.Record{Cursor: cursor}))
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) chance(percent int) bool { return w.random.IntN(100) < percent }

func (w *world) definition(name string, columns int) *event.Table {
	key := fmt.Sprint(name, columns)
	if w.definitions[key] == nil {
		t := &event.Table{Schema: "shop", Name: name, Key: []int{0}, Columns: []event.Column{{Name: "id", Type: codectest.TypeLong}}}
		for _, column := range columnHistory[columns][1:] {
			t.Columns = append(t.Columns, event.Column{Name: column, Type: codectest.TypeVarchar, Meta: 80, Charset: "utf8mb4", Nullable: column != w.notNull})
		}
		w.definitions[key] = codectest.Compile(w.t, t)
	}
	return w.definitions[key]
}

// cells gives each column two bits of the value: NULL, or one of three texts.
func (r *row) cells() []codectest.Cell {
	if r == nil {
		return nil
	}
	cells := []codectest.Cell{codectest.V(codectest.Le(int64(r.id), 4))}
	for _, column := range columnHistory[r.columns][1:] {
		cell, n := codectest.Null, r.value>>(2*slices.Index([]string{"name", "qty", "note", "dropped"}, column))%4
		if n > 0 {
			cell = codectest.V([]byte("text " + strconv.Itoa(n)))
		}
		cells = append(cells, cell)
	}
	return cells
}

func (w *world) newRow(table string, id int) *row {
	return &row{table, id, w.random.IntN(256), len(columnHistory) - 1}
}

func (w *world) store(r *row) {
	w.rows[r.table] = append(w.rows[r.table], w.rowEvent(r))
}

func (w *world) rowEvent(r *row) *event.Event {
	return codectest.Event(w.definition(r.table, r.columns), nil, r.cells())
}

func (w *world) visibleRows(table string) []*event.Event {
	if w.secondScan {
		return slices.Concat(w.rows[table], w.lateRows[table])
	}
	return w.rows[table]
}

// publish adds the messages of a change. edit may change them.
func (w *world) publish(when phase, with *encode.Previewer, before, after *row, edit func(r *sink.Record, partition *int32)) {
	r := after
	if r == nil {
		r = before
	}
	_, err := with.Preview(w.t.Context(), codectest.Event(w.definition(r.table, r.columns), before.cells(), after.cells()), func(m *sink.Message) {
		record, partition := w.newRecord(m.Key, m.Value), m.Partition
		if partition < 0 {
			partition = int32(r.id % worldPartitions)
		}
		if before == nil && when == phaseEarlier && r.id > 5 {
			record.Headers = append(record.Headers, sink.Header{Name: "snapshot", Value: []byte("first/1")})
		}
		if edit != nil {
			edit(&record, &partition)
		}
		w.messages[when][partition] = append(w.messages[when][partition], record)
	})
	w.must(err)
}

func (w *world) newRecord(key, value []byte) sink.Record {
	w.sequence++
	return sink.Record{Key: bytes.Clone(key), Value: bytes.Clone(value), Own: true, Time: w.sequence - w.saved.Offset,
		Headers: []sink.Header{{Name: "seq", Value: strconv.AppendInt(nil, w.sequence, 10)}}}
}

// change publishes a random change of a row, which may be nil, and returns the result.
func (w *world) change(when phase, table string, id int, before *row) (after *row) {
	if before == nil || w.chance(70) {
		after = w.newRow(table, id)
	}
	w.publish(when, w.encoder, before, after, nil)
	return after
}

// addKey adds the history of a key. Unless it is faulty, its topic equals its row.
func (w *world) addKey(table string, id int, faulty bool) {
	var current *row
	for range w.random.IntN(4) {
		current = w.change(phaseEarlier, table, id, current)
	}
	if faulty {
		current = w.addFault(table, id, current)
	}
	states := []*row{current} // the scan can see any of them
	for w.chance(20) {
		states = append(states, w.change(phaseLater, table, id, states[len(states)-1]))
	}
	if seen := states[w.random.IntN(len(states))]; seen != nil {
		w.store(seen)
	}
}

// addFault returns the row as the table has it.
func (w *world) addFault(table string, id int, published *row) *row {
	r := w.newRow(table, id)
	insert := func(edit func(*sink.Record, *int32)) { w.publish(phaseEarlier, w.encoder, nil, r, edit) }
	switch w.random.IntN(15) {
	case 0: // an unlogged write
	case 1:
		return nil
	case 2, 3, 4: // a message with older columns, sometimes also with another value
		old := *r
		if old.columns = w.random.IntN(len(columnHistory) - 1); w.chance(30) {
			old.value ^= 1
		}
		w.publish(phaseEarlier, w.encoder, nil, &old, nil)
	case 5:
		w.publish(phaseEarlier, w.unmasked, nil, r, nil)
	case 6:
		insert(func(m *sink.Record, _ *int32) { m.Headers = append(m.Headers, sink.Header{Name: "stub"}) })
	case 7:
		insert(func(m *sink.Record, _ *int32) { m.Value = []byte("garbage") })
	case 8:
		insert(func(_ *sink.Record, partition *int32) { *partition = (*partition + 1) % worldPartitions })
	case 9: // the same key with other bytes, or with other fields
		edits := [][2]string{{`"id":`, `"id": `}, {`id"`, `old_id"`}}[w.random.IntN(2)]
		rekey := func(m *sink.Record, _ *int32) { m.Key = bytes.ReplaceAll(m.Key, []byte(edits[0]), []byte(edits[1])) }
		if insert(rekey); w.chance(50) {
			w.publish(phaseEarlier, w.encoder, r, nil, rekey)
		}
		return published
	case 10:
		insert(func(m *sink.Record, _ *int32) { m.Own, m.Producer, m.Headers = false, "other", nil })
	case 11: // a tombstone that compaction has left
		insert(func(m *sink.Record, _ *int32) { m.Value = nil })
	case 12: // a table that is not compared
		other := w.newRow("other", id)
		if w.publish(phaseEarlier, w.encoder, nil, other, nil); w.chance(50) {
			w.publish(phaseEarlier, w.encoder, other, nil, nil)
		}
		return published
	case 13: // an update of the key
		moved := *r
		moved.id += 100_000
		insert(nil)
		w.publish(phaseEarlier, w.encoder, r, &moved, nil)
		return &moved
	case 14: // a delete from before the sink sent tombstones
		insert(nil)
		w.deleteWithoutTombstone(phaseEarlier, r, nil)
		return nil
	}
	return r
}

// deleteWithoutTombstone returns a function that publishes the tombstone, if the sink sends one.
func (w *world) deleteWithoutTombstone(when phase, r *row, edit func(*sink.Record, *int32)) (publishRest func(phase)) {
	var in int32
	w.publish(when, w.encoder, r, nil, func(m *sink.Record, partition *int32) {
		if edit != nil {
			edit(m, partition)
		}
		in = *partition
	})
	all := w.messages[when][in]
	if len(all) == 0 || all[len(all)-1].Value != nil {
		return nil
	}
	tombstone := all[len(all)-1]
	w.messages[when][in] = all[:len(all)-1]
	return func(when phase) { w.messages[when][in] = append(w.messages[when][in], tombstone) }
}

func (w *world) truncate(table string) {
	value := fmt.Appendf(nil, `{"source":{"db":"shop","table":%q},"op":"t"}`, table)
	w.messages[phaseEarlier][0] = append(w.messages[phaseEarlier][0], w.newRecord(nil, value))
}

// compactedBroker has topics that keep the last message of each key.
type compactedBroker struct {
	sink.Sink
	sinktest.Inert
}

func (compactedBroker) CompactCommand(context.Context, string) (string, error)      { return "", nil }
func (compactedBroker) CompactedTopics(_ context.Context, topics []string) []string { return topics }

func (compactedBroker) Recount(_ context.Context, topics []string) (map[string]int32, error) {
	counts := map[string]int32{}
	for _, topic := range topics {
		counts[topic] = worldPartitions
	}
	return counts, nil
}

// worldBroker answers a cursor's first read with the earlier messages, and its second with the later ones.
type worldBroker struct {
	compactedBroker
	world *world
}

func (b worldBroker) Scan(_ context.Context, c *sink.ScanCursor, visit func(*sink.Record) error) error {
	c.Segment++
	when := phase(c.Segment)
	b.world.secondScan = when >= phaseLater
	if when <= phaseLater {
		for _, r := range b.world.messages[when][c.Partition] {
			b.world.must(visit(&r))
		}
	}
	return nil
}

func (*world) WaitVisible(context.Context) error { return nil }

func (*world) End(context.Context, string) (event.Position, error) { return positionAfter(0), nil }

func (*world) EstimateRows(context.Context, tablename.Ref) (int64, error) { return 0, nil }

func (w *world) Scan(_ context.Context, name tablename.Ref, _ string, _ int, visit func(*event.Event) error) error {
	w.scans++
	for _, rows := range w.visibleRows(name.Table) {
		if err := visit(rows); err != nil {
			return err
		}
	}
	return nil
}

// equatedIDs is the distance between keys that a lookup takes as the same, as a collation does.
const equatedIDs = 1_000_000

// idOf returns the first column of an image.
func idOf(image []byte) int { return int(binary.LittleEndian.Uint32(image[1:])) % equatedIDs }

func (w *world) Lookup(_ context.Context, name tablename.Ref, _ *event.Table, images [][]byte, visit func(*event.Event) error) error {
	w.lookups++
	for _, rows := range w.visibleRows(name.Table) {
		if w.lookupError == nil && slices.ContainsFunc(images, func(image []byte) bool { return idOf(image) == idOf(rows.Raw) }) {
			w.must(visit(rows))
		}
	}
	return w.lookupError
}

// newComparison is like that of an automatic repair.
func (w *world) newComparison(o Options) *comparison {
	d := &w.cfg.Destinations[0]
	o.Progress, o.Drift, o.Automatic, o.Repair, o.DeleteExtra = func(Progress) {}, new(state.DriftLog), d.Sinks[0].AutoRepair, true, true
	v := newEnvironment(&services{opts: o, cfg: w.cfg, destination: d, sink: &d.Sinks[0], log: slog.New(slog.DiscardHandler), store: w.cursors, broker: worldBroker{world: w}, source: w})
	v.saved = w.saved
	v.settings = []byte("{}")
	var err error
	v.format, err = v.newFormat(bridge.UniqueKeys)
	w.must(err)
	v.format.partitions[worldTopic] = worldPartitions
	s := &selection{env: v, plan: newPlan(&v.opts)}
	for i, name := range w.names {
		t := &table{id: int32(i), name: tablename.Ref{Schema: "shop", Table: name}, definition: w.definition(name, len(columnHistory)-1)}
		w.must(v.applyRules(w.t.Context(), t))
		s.tables = append(s.tables, t)
	}
	anonymous := v.format.Envelope == message.Flat && len(s.tables) > 1 && s.tables[0].layout.KeyValue == ""
	c := newComparison(s, &topic{name: worldTopic, tables: s.tables, anonymous: anonymous})
	c.scanned = time.Unix(1, 0) // the same in all results
	c.topicReader.snapshots = []snapshot.Ended{{Request: snapshot.Request{ID: "first"}}}
	return c
}

func (w *world) screen(c *comparison) (_ *suspects, passes int) {
	s := newScreening(c.topicReader)
	w.must(c.runStage(w.t.Context(), s, s.briefs))
	return s.suspects, s.briefs.number
}

func (w *world) inspect(c *comparison, keys *suspects) (passes int) {
	in := newInspection(c.topicReader, keys.source())
	w.must(c.runStage(w.t.Context(), in, in.entries))
	return in.entries.number
}

// compare runs both stages.
func (w *world) compare(o Options) *comparison {
	c := w.newComparison(o)
	w.must(c.findDifferences(w.t.Context()))
	return c
}
