package snapshotter

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
)

// I7: parallel ranges deliver each row once, across errors and restarts.
func TestSnapshotReadsEveryRowOnce(t *testing.T) {
	t.Parallel()
	f := newFakeSource(t, map[string][]int{"a": upTo(2000), "b": upTo(7), "c": upTo(500), "z": nil})
	faults := []error{errors.New("connection lost"), nil, &mysql.MyError{Code: mysql.ER_LOCK_WAIT_TIMEOUT}, tableread.ErrTimeout, tableread.ErrConnect}
	f.onRead = func(*tableread.Query) (err error) {
		if len(faults) > 0 {
			err, faults = faults[0], faults[1:]
		}
		return err
	}
	ranges := 0
	for i := 0; len(f.store.Status().Queue) > 0; i++ {
		until := f.ordinal + 300
		f.runUntil(chunksOf(10, 4-i%4), func(s Status) bool {
			if p := f.store.Status().Progress; p != nil && len(p.Active) > 0 {
				ranges = max(ranges, len(p.Active[0].Ranges))
			}
			return f.ordinal > until || f.finished(s)
		})
	}
	for table, ids := range f.tables {
		slices.Sort(f.got[table])
		f.want(table, ids)
	}
	if e := f.store.Status().Ended[0]; e.Cancelled || e.Rows != 2507 || e.Tables != 4 || e.End != f.ordinal || ranges < 2 {
		t.Errorf("ended as %+v, with up to %d ranges", e, ranges)
	}
}

func TestRepairThatLostItsRowsEndsQuietly(t *testing.T) {
	t.Parallel()
	large := &snapshot.Repair{Table: snapshot.SavedName(shop("a")), Deletes: [][]byte{make([]byte, snapshot.MaxRepairBytes)}}
	f := newFakeSource(t, map[string][]int{"a": upTo(5)}, snapshot.Request{ID: "repair", Repair: large}, snapshot.Request{ID: "next"})
	f.runUntil(Options{}, f.finished)
	f.want("a", upTo(5))
	if ended := f.store.Status().Ended; !ended[0].Cancelled || ended[1].Cancelled || strings.Contains(f.output.String(), "WARN") {
		t.Errorf("ended as %+v, with the log:\n%s", ended, f.output.String())
	}
}

func TestSnapshotResumesSerialProgress(t *testing.T) {
	t.Parallel()
	f := newFakeSource(t, map[string][]int{"a": upTo(5), "b": upTo(5), "c": upTo(5)})
	f.docs.Store("snapshot", []byte(`{"format":1,"life":"x","from":1,"first":1,"queue":[{"id":"1"}],"progress":{"step":2,"request":"1","of":"33niihzj4ux45",
		"done":1,"upto":{"schema":"shop","name":"a"},"table":{"schema":"shop","name":"b"},"key":["id"],"last":["2"],"most":["4"],"rows":7}}`))
	f.runUntil(Options{}, f.finished)
	f.want("a")
	f.want("b", []int{3, 4})
	f.want("c", upTo(5))
}

func TestSnapshotTablesChange(t *testing.T) {
	t.Parallel()
	f := newFakeSource(t, map[string][]int{"a": upTo(100), "b": upTo(100), "c": upTo(100)})
	f.onRead = func(q *tableread.Query) error {
		switch {
		case q.Last == nil:
		case q.Table == shop("a"):
			f.key = "another"
		case q.Table == shop("b"):
			delete(f.tables, "b")
		default: // new rows come through the stream, but a new table is read
			f.tables["c"], f.tables["New"] = upTo(200), upTo(5)
		}
		return nil
	}
	f.runUntil(chunksOf(40, 1), f.finished)
	f.want("a", upTo(40), upTo(100))
	f.want("b", upTo(40))
	f.want("c", upTo(100))
	f.want("New", upTo(5))
}

// I3: a table that gains rows without row events is read again.
func TestSnapshotRescans(t *testing.T) {
	t.Parallel()
	staged := []int{1, 50, 300}
	swap := func(f *fakeSource) {
		f.tables = map[string][]int{"old": upTo(100), "live": staged}
		f.statement("RENAME TABLE live TO old, staging TO passing, passing TO live")
	}
	moveKeys := func(f *fakeSource) {
		table := stock(f.t, 0)
		table.Name = "live"
		e := rowEvent(table, event.Update, event.Images{Before: []byte{1}, After: []byte{1}}, image(90), image(0))
		e.Ordinal = 1000
		f.emit(e)
		f.emit(e)
		if n := f.store.Status().Progress.Noted; n != 1 {
			f.t.Errorf("%d rescans were saved", n)
		}
	}
	for name, c := range map[string]struct {
		at        string // table and last key; "" for the end
		do        func(*fakeSource)
		live, old []int
	}{
		"finished table": {"staging[]", swap, append(upTo(100), staged...), upTo(100)},
		"active table":   {"live[40]", swap, append(upTo(40), staged...), upTo(100)},
		"last chunk":     {"live[80]", swap, append(upTo(80), staged...), upTo(100)},
		"at the end":     {"", swap, append(upTo(100), staged...), upTo(100)},
		"unparsed":       {"", func(f *fakeSource) { f.statement("RENAME whatever a TO b") }, append(upTo(100), upTo(100)...), nil},
		"partial image":  {"live[40]", moveKeys, append(upTo(40), upTo(100)...), nil},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFakeSource(t, map[string][]int{"live": upTo(100), "staging": staged})
			f.onEnd = sync.OnceFunc(func() { c.do(f) })
			f.onRead = func(q *tableread.Query) error {
				if q.Table.Table+fmt.Sprint(q.Last) == c.at {
					f.onEnd()
				}
				return nil
			}
			f.runUntil(chunksOf(40, 1), f.finished)
			f.want("live", c.live)
			f.want("old", c.old)
		})
	}
}

func TestSnapshotRestartsForOtherCapturedTables(t *testing.T) {
	t.Parallel()
	f := newFakeSource(t, map[string][]int{"a": upTo(10)})
	f.must(f.store.Advance(t.Context(), snapshot.Progress{Request: "1", Of: "other", Upto: new(snapshot.SavedName(shop("b")))}))
	f.runUntil(Options{}, f.finished)
	f.want("a", upTo(10))
}

func TestSnapshotProgressStaysSmall(t *testing.T) {
	t.Parallel()
	f := newFakeSource(t, map[string][]int{})
	for i := range 300 {
		f.tables[fmt.Sprint("table", i)] = []int{1}
	}
	size := 0
	f.runUntil(Options{}, func(s Status) bool {
		text, _ := json.Marshal(f.store.Status().Progress)
		size = max(size, len(text))
		return f.finished(s)
	})
	if e := f.store.Status().Ended[0]; e.Tables != 300 || e.Rows != 300 || size > 500 {
		t.Errorf("progress of %d bytes; ended as %+v", size, e)
	}
}

func TestSnapshotIsCanceled(t *testing.T) {
	t.Parallel()
	f := newFakeSource(t, map[string][]int{"a": upTo(1000), "b": upTo(10)},
		snapshot.Request{ID: "1", Tables: []string{"shop.a"}}, snapshot.Request{ID: "2", Tables: []string{"shop.b"}})
	f.onRead = func(q *tableread.Query) error {
		if slices.Equal(q.Last, keyOf(50)) {
			return f.store.Cancel(t.Context(), "1")
		}
		return nil
	}
	f.runUntil(chunksOf(10, 1), f.finished)
	f.want("a", upTo(50))
	f.want("b", upTo(10))
	if e := f.store.Status().Ended; len(e) != 2 || !e[0].Cancelled || e[1].Cancelled {
		t.Errorf("ended: %+v", e)
	}
}

func TestFailingTableDoesNotBlockOthers(t *testing.T) {
	t.Parallel()
	f := newFakeSource(t, map[string][]int{"a": upTo(30), "b": upTo(20)})
	f.onRead = func(q *tableread.Query) error {
		if q.Table == shop("a") {
			return tableread.Unreadable("d", q.Table, errors.New("corrupt"))
		}
		return nil
	}
	var status Status
	f.runUntil(chunksOf(10, 1), func(s Status) bool { status = s; return s.State == Failing && s.Done == 1 })
	if r := status.Report; !strings.Contains(status.Err.Error(), "snapshot cancel --id 1 --destination d") || status.Tables != 2 || r.EstimatedRows != 50 || r.Left == 0 ||
		r.Tables[0].State != "failing" || r.Tables[1] != (snapshot.TableReport{Table: "shop.b", State: "done", Rows: 20, EstimatedRows: 20}) {
		t.Errorf("status %+v, report %+v", status, r)
	}
	f.onRead = nil
	f.runUntil(Options{}, f.finished)
	f.want("a", upTo(30))
	f.want("b", upTo(20))
}

// I9: unacknowledged chunks are bounded.
func TestSnapshotWaitsForSubscriptions(t *testing.T) {
	t.Parallel()
	f := newFakeSource(t, map[string][]int{"a": upTo(1000)})
	f.runUntil(Options{ChunkRows: 50, Limits: config.Snapshot{MaxPending: 3000}}, func(s Status) bool {
		return f.finished(s) || s.State == Waiting && strings.Contains(fmt.Sprint(s.Err), "cursor forget --of sink-gone")
	})
	if n := len(f.got["a"]); n == 0 || n >= 500 {
		t.Errorf("%d rows were read", n)
	}
}

func TestRateLimitCoversAllWorkers(t *testing.T) {
	t.Parallel()
	f := newFakeSource(t, map[string][]int{"a": upTo(30), "b": upTo(30), "c": upTo(30)})
	begin := time.Now()
	f.runUntil(Options{ChunkRows: 10, Limits: config.Snapshot{RowsPerSecond: 100, Workers: 3}}, f.finished)
	if took := time.Since(begin); took < 800*time.Millisecond-tick {
		t.Errorf("the last chunk followed 80 rows after %v", took)
	}
}

func TestSnapshotCondition(t *testing.T) {
	j := &job{request: snapshot.Request{Where: map[string]string{"shop.a": "1", "Shop.B": "2"}}}
	for caseless, want := range map[bool]string{false: "1", true: "12"} {
		j.caseless = caseless
		if got := j.condition(shop("a")) + j.condition(shop("b")) + j.condition(shop("c")); got != want {
			t.Errorf("caseless %t: %q", caseless, got)
		}
	}
}

// I3: missing tables and privileges are reported, and an automatic request waits.
func TestSnapshotOfInvisibleTables(t *testing.T) {
	t.Parallel()
	const grant = "GRANT SELECT ON `shop`.* TO u"
	f := newFakeSource(t, map[string][]int{}, snapshot.Request{ID: "0", Reason: snapshot.ReasonOrdered},
		snapshot.Request{ID: "1", Reason: snapshot.ReasonStart, Where: map[string]string{"shop.wrong": "1"}})
	f.grants = []string{grant}
	f.runUntil(Options{}, func(s Status) bool {
		return s.Err != nil && strings.Contains(s.Err.Error(), grant) && strings.Contains(s.Err.Error(), "cancel --id 1")
	})
	f.tables["a"] = upTo(5)
	f.runUntil(Options{}, f.finished)
	f.want("a", upTo(5))
	if s := f.runner.Status(); s.Err != nil || !strings.Contains(s.Warning, grant) {
		t.Errorf("ended with %+v", s)
	}
	for _, want := range []string{"snapshot matches no visible table", "table=shop.wrong"} {
		if !strings.Contains(f.output.String(), want) {
			t.Errorf("the log lacks %q", want)
		}
	}
}

func TestAutomaticSnapshotWithoutTables(t *testing.T) {
	t.Parallel()
	empty := newFakeSource(t, map[string][]int{}, snapshot.Request{ID: "1", Reason: snapshot.ReasonStart})
	empty.runUntil(Options{}, empty.finished)

	mistyped := newFakeSource(t, map[string][]int{"a": upTo(5)}, snapshot.Request{ID: "1", Reason: snapshot.ReasonStart, Tables: []string{"shop.b"}})
	emptied := newFakeSource(t, map[string][]int{}, snapshot.Request{ID: "1", Reason: snapshot.ReasonLost})
	for _, f := range []*fakeSource{mistyped, emptied} {
		f.runUntil(Options{}, func(s Status) bool { return s.Err != nil && strings.Contains(s.Err.Error(), "matches no table") })
	}
}
