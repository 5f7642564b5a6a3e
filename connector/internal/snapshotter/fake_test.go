package snapshotter

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

const imageSize = 9

var binlogEnd = event.Position{File: "binlog.000001", Offset: 4, ServerUUID: "1"}

func shop(table string) tablename.Name { return tablename.Name{Schema: "shop", Table: table} }

func upTo(n int) (ids []int) {
	for id := range n {
		ids = append(ids, id+1)
	}
	return ids
}

func chunkOf(table *event.Table, ids ...int) *tableread.Chunk {
	c := &tableread.Chunk{Definition: &tableread.Definition{Table: table, Loaded: time.Now()}, High: binlogEnd, Scanned: len(ids)}
	for _, id := range ids {
		c.Raw = append(c.Raw, image(uint32(id), uint32(id))...)
		c.Ends = append(c.Ends, len(c.Raw))
	}
	return c
}

func idsOf(raw []byte) (ids []int) {
	for row := range slices.Chunk(raw, imageSize) {
		ids = append(ids, int(binary.LittleEndian.Uint32(row[1:])))
	}
	return ids
}

// fakeSource injects faults at exact points. It serves keyed tables of sorted
// numbers, and is also the state store and an idle binlog.
type fakeSource struct {
	Reader // the other methods are tested on real servers
	t      *testing.T
	store  *snapshot.Log
	runner *Runner
	docs   sync.Map
	output strings.Builder

	mu     sync.Mutex
	tables map[string][]int
	key    string
	grants []string
	onRead func(*tableread.Query) error
	onEnd  func()

	// These belong to the stream's goroutine.
	ordinal int64
	got     map[string][]int
}

func newFakeSource(t *testing.T, tables map[string][]int, requests ...snapshot.Request) *fakeSource {
	f := &fakeSource{t: t, tables: tables, key: "id", got: map[string][]int{}}
	f.store = snapshot.NewLog(f)
	if requests == nil {
		requests = []snapshot.Request{{ID: "1", Reason: snapshot.ReasonOrdered}}
	}
	for _, r := range requests {
		f.must(f.store.Order(t.Context(), r))
	}
	return f
}

func (f *fakeSource) must(err error) {
	if f.t.Helper(); err != nil {
		f.t.Error(err)
	}
}

// runUntil runs a new process until done returns true.
func (f *fakeSource) runUntil(opt Options, done func(Status) bool) {
	f.t.Helper()
	f.store = snapshot.NewLog(f)
	f.must(f.store.Load(f.t.Context()))
	opt.Store, opt.Logger = f.store, slog.New(slog.NewTextHandler(&f.output, nil))
	opt.Reader, opt.Classify = f, func(err error) error { return err }
	standard := configtest.Destination("").Snapshot
	opt.Limits.ChunkBytes = standard.ChunkBytes
	opt.Limits.MaxPending = cmp.Or(opt.Limits.MaxPending, standard.MaxPending)
	opt.Limits.Workers = cmp.Or(opt.Limits.Workers, standard.Workers)
	f.runner = New(opt)
	f.runner.blockedDelay, f.runner.stallTimeout = 0, 0
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*time.Minute)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	stream := f.runner.Attach(ctx, Source{
		NeededColumns: func([]string, *event.Table) ([]bool, error) { return nil, nil },
		Machine:       f, Reading: f.store.Begin(f.ordinal), End: binlogEnd,
		GTIDs: func() event.GTIDSet { return event.GTIDSet{} }, StoreError: func(err error) error { return err },
	})
	running.Go(func() { f.runner.Run(ctx) })
	for !done(f.runner.Status()) {
		if f.must(stream.Serve()); ctx.Err() != nil {
			f.t.Fatalf("status: %+v", f.runner.Status())
		}
		time.Sleep(time.Millisecond)
	}
}

func chunksOf(rows, workers int) Options {
	return Options{ChunkRows: rows, Limits: config.Snapshot{Workers: workers}}
}

func (f *fakeSource) finished(s Status) bool {
	return len(f.store.Status().Queue) == 0 && s.State == Idle
}

func (f *fakeSource) want(table string, ids ...[]int) {
	if f.t.Helper(); !slices.Equal(f.got[table], slices.Concat(ids...)) {
		f.t.Errorf("table %s: got %v, want %v", table, f.got[table], ids)
	}
}

// emit passes an event through the stream.
func (f *fakeSource) emit(e *event.Event) {
	f.must(f.runner.calls.do(f.t.Context(), func(s *Stream) error { return s.Observe(e) }))
}

func (f *fakeSource) statement(sql string) {
	f.emit(&event.Event{Kind: event.DDL, Txn: &event.Txn{}, Raw: []byte(sql), Stmt: ddl.Describe(&ddl.Statement{Text: sql, Schema: "shop"}, ddl.Server{Version: 80400})})
}

func (f *fakeSource) List(_ context.Context, _ string, wanted *tablefilter.Filter) (names []tablename.Name, _ []string, _ error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, table := range slices.Sorted(maps.Keys(f.tables)) {
		if wanted.Match("shop", table) {
			names = append(names, shop(table))
		}
	}
	return names, f.grants, nil
}

func (f *fakeSource) Empty(ctx context.Context, uuid string, _ *tablefilter.Filter) (bool, error) {
	names, _, err := f.List(ctx, uuid, nil)
	return len(names) == 0, err
}

func (f *fakeSource) Estimate(_ context.Context, _ string, names []tablename.Name) map[tablename.Name]int64 {
	estimates := map[tablename.Name]int64{}
	for _, name := range names { // no hook has run yet
		estimates[name] = int64(len(f.tables[name.Table]))
	}
	return estimates
}

func (f *fakeSource) BinlogEnd(context.Context, string) (event.Position, error) {
	if f.onEnd != nil {
		f.onEnd()
	}
	return binlogEnd, nil
}

func keyOf(id int) []string { return []string{strconv.Itoa(id)} }

func (f *fakeSource) rowsIn(q tableread.Query) []int {
	last, _ := strconv.Atoi(strings.Join(q.Last, ""))
	most, _ := strconv.Atoi(strings.Join(q.Most, ""))
	return slices.DeleteFunc(slices.Clone(f.tables[q.Table.Table]), func(id int) bool { return id <= last || q.Most != nil && id > most })
}

func (f *fakeSource) Read(_ context.Context, q tableread.Query) (*tableread.Chunk, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.onRead != nil {
		if err := f.onRead(&q); err != nil {
			return nil, err
		}
	}
	if _, ok := f.tables[q.Table.Table]; !ok {
		return &tableread.Chunk{High: binlogEnd}, nil
	}
	restarted := q.Key != nil && q.Key[0] != f.key
	if restarted {
		q.Range = snapshot.Range{}
	}
	ids, table := f.rowsIn(q), stock(f.t, 0)
	table.Name = q.Table.Table
	c := chunkOf(table, ids[:min(len(ids), q.Rows)]...)
	c.Definition.Key, c.Restarted = []string{f.key}, restarted
	if c.End = len(ids) <= q.Rows; !c.End {
		c.Rest = snapshot.Range{Last: keyOf(ids[q.Rows-1]), Most: keyOf(slices.Max(ids))}
	}
	return c, nil
}

func (f *fakeSource) Split(_ context.Context, q tableread.Query) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if ids := f.rowsIn(q); len(ids) > q.Rows {
		return keyOf(ids[q.Rows-1]), nil
	}
	return nil, nil
}

func (f *fakeSource) Close()                     {}
func (f *fakeSource) Destination() string        { return "d" }
func (f *fakeSource) Ordinal() int64             { return f.ordinal }
func (f *fakeSource) Position() (string, uint64) { return binlogEnd.File, binlogEnd.Offset }

func (f *fakeSource) Insert(i *binlog.Insertion) error {
	for _, p := range i.Parts {
		f.got[i.Table.Name] = append(f.got[i.Table.Name], idsOf(p.Raw)...)
		f.ordinal += int64(p.Rows)
	}
	f.ordinal++
	return nil
}

func (f *fakeSource) Load(_ context.Context, name string) ([]byte, error) {
	value, _ := f.docs.Load(name)
	data, _ := value.([]byte)
	return data, nil
}

func (f *fakeSource) Save(_ context.Context, name string, data []byte) error {
	f.docs.Store(name, data)
	return nil
}

func (f *fakeSource) SaveBinary(ctx context.Context, name string, data []byte) error {
	return f.Save(ctx, name, []byte(`"`+base64.StdEncoding.EncodeToString(data)+`"`))
}

func (f *fakeSource) Discard(ctx context.Context, name string) error { return f.Save(ctx, name, nil) }

func (f *fakeSource) Local() bool { return false }

func (f *fakeSource) Detached(context.Context) (map[string]int64, error) { return nil, nil }

func (f *fakeSource) Cursors(context.Context) (map[string]int64, error) {
	return map[string]int64{"quick": 1 << 40, "sink-gone": 0}, nil
}
