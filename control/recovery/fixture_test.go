package recovery_test

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"testing"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/test/testenv/leak"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

const sidA, sidB = "3e11fa47-71ca-11e1-9e33-c80aa9429562", "4e11fa47-71ca-11e1-9e33-c80aa9429562"

// foundOffset is the only position without GTIDs that the source finds after a failover.
const foundOffset = 4242

// resetOffset marks the positions of a binlog that the source has reset.
const resetOffset = 666

func TestMain(m *testing.M) { leak.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func gtids(t *testing.T, text string) event.GTIDSet {
	t.Helper()
	set, err := event.ParseGTIDSet(text)
	must(t, err)
	return set
}

func at(t *testing.T, server, set string) event.Position {
	return event.Position{File: "binlog.000001", Offset: 100, ServerUUID: server, GTIDs: gtids(t, set)}
}

// fixture is a destination with the sinks a and b, on a source whose binlog is idle.
type fixture struct {
	log lockedbuf.Buffer
	factory.Source
	t          *testing.T
	cfg        *config.Config
	store      crashingStore
	first, end event.Position
}

// crashingStore fails after a number of cursor saves, unless that is negative.
type crashingStore struct {
	meta.Memory
	left int
}

func (s *crashingStore) Save(ctx context.Context, id meta.Identity, r *meta.Record) error {
	if s.left == 0 {
		return meta.ErrFenced
	}
	s.left--
	return s.Memory.Save(ctx, id, r)
}

func newFixture(t *testing.T, settings string) *fixture {
	cfg, err := config.Parse([]byte(`
canal: { listen: "127.0.0.1:0" }
destinations:
  - { name: shop, source: { address: "db:3306", user: u }, tables: ["shop.*"], `+settings+`
      sinks: [{ name: a, kafka: { brokers: ["k:1"] } }, { name: b, kafka: { brokers: ["k:1"] } }] }`), os.LookupEnv)
	must(t, err)
	f := &fixture{t: t, cfg: cfg, first: at(t, "B", ""), end: at(t, "B", sidA+":1-99")}
	f.store.left = -1
	return f
}

func (f *fixture) End(context.Context) (event.Position, error)      { return f.end, nil }
func (f *fixture) Earliest(context.Context) (event.Position, error) { return f.first, nil }
func (f *fixture) Start(context.Context) (event.Cursor, error) {
	return event.Cursor{Position: f.end}, nil
}
func (f *fixture) Holds(context.Context, event.GTIDSet) error { return nil }
func (f *fixture) Translate(_ context.Context, c event.Cursor) (event.Position, error) {
	if c.Position.Offset == foundOffset {
		return at(f.t, f.end.ServerUUID, ""), nil
	}
	if c.Position.GTIDs.IsEmpty() {
		return event.Position{}, errcode.SourcePositionLost.Wrap(event.ErrNoPosition)
	}
	c.Position.Forgive(f.end.GTIDs)
	return c.Position, nil
}
func (f *fixture) Fingerprint(_ context.Context, p event.Position) event.Position { return p }
func (f *fixture) CheckPosition(_ context.Context, p event.Position) (bool, error) {
	if p.Offset == resetOffset {
		return true, &connector.StopError{Code: errcode.SourcePositionLost, Err: event.ErrNoPosition}
	}
	if p.GTIDs.ContainsSet(f.first.GTIDs) || p.File != "" && p.GTIDs.IsEmpty() && f.first.GTIDs.IsEmpty() {
		return true, nil
	}
	return true, &connector.StopError{Code: errcode.SourceBinlogPurged, Err: event.ErrPurged}
}

func (f *fixture) save(client string, c event.Cursor) {
	must(f.t, f.store.Memory.Save(f.t.Context(), meta.Identity{Destination: "shop", Client: client}, &meta.Record{Cursor: c}))
}

// executor is that of a new process.
func (f *fixture) executor() *executor.Executor {
	drivers := &factory.Drivers{Source: func(*config.Destination, factory.SourceState, int) factory.Source { return f }}
	x, err := executor.Offline(f.t.Context(), f.cfg, &f.cfg.Destinations[0], &f.store, meta.NewSole(), drivers, slog.New(slog.NewTextHandler(&f.log, nil)))
	must(f.t, err)
	return x
}

func (f *fixture) start(facts recovery.Facts) error {
	_, err := f.executor().Run(f.t.Context(), &executor.Task{Facts: facts})
	return err
}

// next returns the step at which a subscription's recovery needs a server, or its stop.
func (f *fixture) next(client string) (recovery.Step, error) {
	return f.executor().Run(f.t.Context(), &executor.Task{Client: client, Quick: true, Facts: recovery.Facts{End: &f.end}})
}

func (f *fixture) load() *state.Saved {
	saved, err := f.executor().Load(f.t.Context())
	must(f.t, err)
	return saved
}

func (f *fixture) cursor(client string) event.Cursor { return f.load().Find(client).Record.Cursor }

// sinkState returns the state of a sink that last ran with these tables.
func sinkState(t *testing.T, clean bool, tables ...string) []byte {
	settings, err := json.Marshal(bridge.Recipe{Version: 1, Rule: "2", Delivery: "kafka sequenced", CodecID: "canal-json", Tables: tables})
	must(t, err)
	encoded, err := (&bridge.State{Version: 3, Epoch: 1, Offset: 1 << 40, Fingerprint: "f", Clean: clean, Recipe: settings}).Encode()
	must(t, err)
	return encoded
}

// appendChunk saves a snapshot chunk of one row after an ordinal.
func (f *fixture) appendChunk(ordinal int64) {
	table := &event.Table{Schema: "shop", Name: "t", Columns: []event.Column{{Name: "id", Type: 8}}}
	log := f.executor().Snapshots
	must(f.t, errors.Join(table.Compile(), log.Order(f.t.Context(), snapshot.Request{ID: "one"})))
	must(f.t, log.Append(f.t.Context(), &snapshot.Chunk{
		Ordinal: ordinal, End: ordinal + 2, Snapshot: &event.Snapshot{ID: "one"}, Table: table, Parts: []snapshot.Part{{Rows: 1, Raw: make([]byte, 9)}},
		Before: snapshot.Progress{Request: "one"}, After: snapshot.Progress{Request: "one", Rows: 1},
	}))
}
