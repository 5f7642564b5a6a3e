package verify

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/removal"
	"github.com/binlogmq/binlogmq/sink"
)

// RunningSink is what a guard needs of the process that publishes.
type RunningSink struct {
	Config       *config.Config
	Destination  *config.Destination
	Settings     *config.Sink
	Store        state.Store
	Drift        *state.DriftLog
	Broker       sink.Sink
	Acknowledged func() event.Cursor
	Cursor       CursorFunc
}

// guard implements removal.Guard. It reads the earlier messages from the topic, and encodes the later
// ones itself, so the stream never waits for the broker.
type guard struct {
	topic    string
	compared [][2]int64
	rows     []guardedRow
	byKey    map[brokerKey][]*guardedRow

	reading  *environment           // of CatchUp
	encoding *environment           // of Observe
	previews *previews              // likewise
	routed   map[tablename.Ref]bool // whether a table has the topic; of Observe
	blind    bool                   // Observe could not encode an event
}

// brokerKey is equal for the keys that replace each other in a partition.
type brokerKey struct{ bytes, schema string }

func brokerKeyOf(k *message.Key) brokerKey { return brokerKey{string(k.Bytes), k.Avro} }

type guardedRow struct {
	partition int32 // negative if it is unknown
	rewritten atomic.Bool
}

func (r *guardedRow) mayBeIn(partition int32) bool {
	return r.partition == partition || r.partition < 0 || partition < 0
}

// NewGuard is a removal.NewGuard for the sink.
func (r RunningSink) NewGuard(ctx context.Context, deletes *event.Event, compared [][2]int64) (_ removal.Guard, err error) {
	g := &guard{compared: compared, rows: make([]guardedRow, deletes.Rows), routed: map[tablename.Ref]bool{}}
	g.byKey = make(map[brokerKey][]*guardedRow, deletes.Rows)
	g.reading, err = r.openEnvironment(ctx)
	if err != nil {
		return nil, err
	}
	g.encoding, err = r.openEnvironment(ctx)
	if err != nil {
		return nil, err
	}
	g.topic = g.encoding.topicOf(ctx, deletes.Table.Ref())
	g.encoding.format.partitions[g.topic] = g.encoding.saved.Partitions[g.topic]
	g.previews = g.encoding.format.newPreviews(context.Background(), g.encoding.format.shaped) // a previewer does no I/O
	g.previews.keysOnly = true
	return g, g.watchAll(ctx, deletes)
}

// openEnvironment returns an environment without a source. It borrows the broker, and needs no closing.
func (r RunningSink) openEnvironment(ctx context.Context) (*environment, error) {
	out, ok := r.Broker.(sink.Broker)
	if !ok {
		return nil, errors.New("the sink has no topics")
	}
	opts := Options{Drift: r.Drift, Acknowledged: r.Acknowledged, Cursor: r.Cursor}
	s := newEnvironment(&services{opts: opts, cfg: r.Config, destination: r.Destination, sink: r.Settings, store: r.Store, broker: out})
	return s, s.loadFormat(ctx)
}

func (g *guard) watchAll(ctx context.Context, deletes *event.Event) error {
	f := g.encoding.format
	tombstones := deletes.Snapshot().Tombstones
	if len(tombstones) == 0 {
		return g.previews.of(deletes, func(m *sink.Message, key *message.Key, _ *message.Value) error {
			g.watch(&g.rows[m.Sequence-deletes.Ordinal], key, m.Partition)
			return nil
		})
	}
	for i, stored := range tombstones {
		key, err := f.decodeKey(ctx, g.topic, &sink.Record{Key: stored.Key})
		if err != nil {
			return err
		}
		g.watch(&g.rows[i], key, stored.Partition)
	}
	return nil
}

func (g *guard) watch(row *guardedRow, key *message.Key, partition int32) {
	row.partition = partition
	k := brokerKeyOf(key)
	g.byKey[k] = append(g.byKey[k], row)
}

func (g *guard) noteMessage(key *message.Key, partition int32) {
	for _, row := range g.byKey[brokerKeyOf(key)] {
		if row.mayBeIn(partition) {
			row.rewritten.Store(true)
		}
	}
}

func (g *guard) CatchUp(ctx context.Context, ordinal int64) error {
	if err := g.awaitOrdinal(ctx, ordinal); err != nil {
		return err
	}
	s := g.reading
	for i, end := range g.compared {
		c := sink.ScanCursor{Topic: g.topic, Partition: int32(i), Segment: end[0], Offset: end[1], State: s.saved.Sink, Claim: s.saved.Claim}
		if !g.watches(c.Partition) {
			continue
		}
		err := s.broker.Scan(ctx, &c, func(r *sink.Record) error {
			key, err := s.format.decodeKey(ctx, g.topic, r)
			if err == nil {
				g.noteMessage(key, c.Partition)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (g *guard) watches(partition int32) bool {
	for i := range g.rows {
		if g.rows[i].mayBeIn(partition) {
			return true
		}
	}
	return false
}

func (g *guard) awaitOrdinal(ctx context.Context, ordinal int64) error {
	backoff := retry.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}
	var last int64
	for moved := time.Now(); time.Since(moved) < minBrokerWait; {
		cursor := g.reading.opts.Acknowledged()
		if cursor.Last() >= ordinal {
			return nil
		}
		if cursor.Last() != last {
			last = cursor.Last()
			moved = time.Now()
		}
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
	return errors.New("the sink makes no progress")
}

func (g *guard) Observe(e *event.Event) {
	s := g.encoding
	name := e.Table.Ref()
	if _, known := g.routed[name]; !known {
		g.routed[name] = matches(s.sink.Tables, name) && s.topicOf(context.Background(), name) == g.topic
	}
	if !g.routed[name] {
		return
	}
	err := g.previews.of(e, func(m *sink.Message, key *message.Key, _ *message.Value) error {
		g.noteMessage(key, m.Partition)
		return nil
	})
	g.blind = g.blind || err != nil
}

func (g *guard) Rewritten(row int) bool { return g.blind || g.rows[row].rewritten.Load() }
