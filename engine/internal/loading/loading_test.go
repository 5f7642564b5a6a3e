package loading

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const client = state.SinkPrefix + "k"

// scene is the sink k, whose source has the tables db.a and db.b.
type scene struct {
	Counter
	t        *testing.T
	names    []string
	err      error
	listings int
	cursor   event.Cursor
	requests int
}

func newScene(t *testing.T, mirror bool) *scene {
	s := &scene{t: t, names: []string{"a", "b"}}
	s.Counter = Counter{
		Sink:   &config.Sink{Name: "k", Tables: []string{"db.*"}},
		Saved:  &state.Destination{Snapshots: snapshot.NewLog(nil), Drifts: new(state.DriftLog)},
		Source: s,
	}
	if mirror {
		s.Sink.Mirror = true
		s.Sink.AutoRepair = config.DefaultAutoRepair()
		s.apply(drift.Configured{Sink: "k", Mirror: true, IsNew: true, Digest: "first"})
	}
	return s
}

func (s *scene) Tables(context.Context, int) (tables []tablename.Ref, _ error) {
	s.listings++
	for _, name := range s.names {
		tables = append(tables, tablename.Ref{Schema: "db", Table: name})
	}
	return tables, s.err
}

func (s *scene) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *scene) want(want int) {
	s.t.Helper()
	got, err := s.Count(s.t.Context(), &config.Destination{Name: "d"}, &s.cursor)
	if err != nil || got != want {
		s.t.Fatalf("%d tables are loading, want %d; error: %v", got, want, err)
	}
}

// order queues a snapshot for the sink.
func (s *scene) order(reason string, edits ...func(*snapshot.Request)) (id string) {
	s.requests++
	time.Sleep(time.Millisecond) // stamps may be a little ahead of the clock
	r := snapshot.Request{ID: fmt.Sprint(s.requests), Reason: reason, At: time.Now(), Clients: []string{client}, Published: map[string][]string{client: s.Sink.Tables}}
	for _, edit := range edits {
		edit(&r)
	}
	s.must(s.Saved.Snapshots.Order(s.t.Context(), r))
	return r.ID
}

func only(table string) func(*snapshot.Request) {
	return func(r *snapshot.Request) { r.Tables = []string{"db." + table} }
}

func (s *scene) finish(id string) {
	time.Sleep(time.Millisecond)
	s.must(s.Saved.Snapshots.Finish(s.t.Context(), id))
}

func (s *scene) cancel(id string) { s.must(s.Saved.Snapshots.Cancel(s.t.Context(), id)) }

// read adds a chunk of one row that ends at an ordinal, and finishes the tables up to one.
func (s *scene) read(id, table string, end int64) {
	s.must(s.Saved.Snapshots.Append(s.t.Context(), &snapshot.Chunk{
		Ordinal: end - 2, End: end, Snapshot: new(event.Snapshot), Table: new(event.Table), Parts: []snapshot.Part{{Rows: 1}},
		After: snapshot.Progress{Request: id, Upto: &snapshot.SavedName{Schema: "db", Table: table}},
	}))
}

func (s *scene) apply(in drift.Input) { s.must(s.Saved.Drifts.Apply(in).Err) }

func table(name string) drift.SinkTable { return drift.SinkTable{Sink: "k", Schema: "db", Table: name} }

// show lets the source and the mirror list some tables.
func (s *scene) show(names ...string) {
	s.names = names
	s.listed = time.Time{}
	in := drift.Listed{Sink: "k", Began: s.Saved.Drifts.Now(), Settings: state.DriftSettings(s.Sink)}
	for _, name := range names {
		in.Tables = append(in.Tables, drift.ListedTable{SinkTable: table(name), Topic: name})
	}
	s.apply(in)
}

func (s *scene) attempt(name string) drift.Attempt {
	now := s.Saved.Drifts.Now()
	return drift.Attempt{Table: table(name), Topic: name, Began: now, Started: now, Settings: state.DriftSettings(s.Sink)}
}

func (s *scene) scan(name string, left policy.Obstacle) {
	s.apply(drift.Compared{Attempt: s.attempt(name), Obstacle: left, Problem: string(left)})
}

func (s *scene) giveUp(name string) {
	for range drift.MaxFailures {
		s.apply(drift.Failed{Attempt: s.attempt(name), Problem: "broken"})
	}
}

func TestNamedTableWithoutAGrantCounts(t *testing.T) {
	s := newScene(t, false)
	id := s.order(snapshot.ReasonOrdered, only("hidden"))
	s.want(1)
	s.cancel(id)
	s.want(1)
	s.finish(s.order(snapshot.ReasonOrdered, only("hidden")))
	s.want(0)
}

func TestTablesCountUntilTheBrokerHasThem(t *testing.T) {
	s := newScene(t, false)
	s.want(0)
	if s.listings > 0 {
		t.Error("a sink without snapshots asked the source")
	}
	id := s.order(snapshot.ReasonStart)
	s.want(2)
	s.read(id, "a", 10)
	s.want(2)
	s.want(2)
	s.cursor.Ordinal = 10
	s.want(1)
	s.read(id, "b", 20)
	s.want(1)
	s.finish(id)
	s.want(1)
	s.cursor.Ordinal = 20
	s.want(0)
	if s.listings != 1 {
		t.Errorf("%d listings", s.listings)
	}
}

func TestAMirrorCountsDown(t *testing.T) {
	s := newScene(t, true)
	id := s.order(snapshot.ReasonStart)
	s.show("a", "b")
	s.want(2)
	s.read(id, "a", 10)
	s.cursor.Ordinal = 10
	s.want(1)
	s.read(id, "b", 20)
	s.cursor.Ordinal = 20
	s.want(1)
	s.cancel(id)
	s.want(2)
}

// The snapshot ends before the mirror has listed the table, and so leaves the decision to the fill.
func TestBlockedFillAfterASmallSnapshot(t *testing.T) {
	wholeSink := drift.SinkTable{Sink: "k"}
	for name, c := range map[string]struct {
		play func(*scene)
		want int
	}{
		"refused":       {func(s *scene) { s.apply(drift.Refused{Attempt: s.attempt("a"), Problem: "other"}) }, 0},
		"topic expires": {func(s *scene) { s.scan("a", policy.TopicExpires) }, 0},
		"given up":      {func(s *scene) { s.giveUp("a") }, 1},
		"sink refused": {func(s *scene) {
			attempt := s.attempt("a")
			attempt.Table = wholeSink
			s.apply(drift.Refused{Attempt: attempt, Problem: "no deletes"})
		}, 0},
		"unreadable topic": {func(s *scene) {
			s.apply(drift.TopicObserved{Topic: "a", Tables: []drift.SinkTable{table("a")}, Denied: drift.Denial{Problem: "no READ"}})
		}, 0},
		"renamed later": {func(s *scene) {
			s.apply(drift.Event{Table: table("a"), Cause: event.DriftRename, AutoRepair: true, FromExcluded: true})
			s.scan("a", policy.Exclusion)
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, true)
			s.finish(s.order(snapshot.ReasonStart))
			s.show("a")
			s.want(1)
			c.play(s)
			s.want(c.want)
		})
	}
}

func TestUpdatesThatStandInForRowsCount(t *testing.T) {
	s := newScene(t, false)
	id := s.order(snapshot.ReasonStart)
	s.must(s.Saved.Snapshots.Advance(t.Context(), snapshot.Progress{Request: id, Superseded: 7}))
	s.finish(id)
	s.want(2)
	s.cursor.Ordinal = 7
	s.want(0)
}

func TestUnknownTablesAreNotZero(t *testing.T) {
	s := newScene(t, false)
	s.order(snapshot.ReasonStart)
	s.err = errors.New("unreachable")
	if _, err := s.Count(t.Context(), new(config.Destination), &s.cursor); !errors.Is(err, s.err) {
		t.Errorf("got %v", err)
	}
	s.err = nil
	s.names = nil
	s.want(1)
}

func TestCanceledSnapshots(t *testing.T) {
	s := newScene(t, false)
	partial := func(r *snapshot.Request) { r.Where = map[string]string{"db.a": "id < 5", "db.b": "id < 5"} }
	s.cancel(s.order(snapshot.ReasonOrdered, partial))
	s.want(0)
	s.cancel(s.order(snapshot.ReasonOrdered))
	s.want(2)
	s.finish(s.order(snapshot.ReasonOrdered, partial))
	s.want(2)
	for range 100 { // more than the log's recent history
		s.finish(s.order(snapshot.ReasonOrdered, only("a")))
	}
	s.want(1)
	s.finish(s.order(snapshot.ReasonOrdered, only("b")))
	for range 100 {
		s.cancel(s.order(snapshot.ReasonOrdered))
	}
	s.want(0)
	if kept := len(s.Saved.Snapshots.Status().Ended); kept > 70 {
		t.Errorf("the log keeps %d requests", kept)
	}

	t.Log("these requests repeat nothing")
	s.cancel(s.order(snapshot.ReasonOrdered, only("a"), func(r *snapshot.Request) { r.ID = "missed-1" }))
	s.want(1)
	s.cancel(s.order(snapshot.ReasonStart))
	s.want(2)
}

func TestRequestsThatDoNotCount(t *testing.T) {
	s := newScene(t, false)
	forAll := func(r *snapshot.Request) {
		r.Clients = nil
		r.Published = nil
	}
	s.cancel(s.order(snapshot.ReasonOrdered, forAll))
	s.order(snapshot.ReasonRepair, func(r *snapshot.Request) { r.Repair = new(snapshot.Repair) })
	s.order(snapshot.ReasonStart, func(r *snapshot.Request) { r.Clients = []string{"other"} })
	s.order(snapshot.ReasonOrdered, forAll, only("unpublished*"))
	s.want(2)
	addedLater := bridge.NewState(time.Now().Add(time.Second))
	s.cursor.State = fmt.Appendf(nil, `{"v":%d,"epoch":%d,"offset":%d,"fingerprint":"x"}`, addedLater.Version, addedLater.Epoch, addedLater.Offset)
	s.want(0)
}

func TestSnapshotReplacesTheFill(t *testing.T) {
	s := newScene(t, true)
	s.Sink.Tables = []string{"db.*", "!db.added"}
	s.want(2)
	id := s.order(snapshot.ReasonStart)
	s.show("a", "b", "added")
	s.finish(id)
	s.want(0)

	s.Sink.Tables = []string{"db.*"}
	s.want(1)
	s.show("a", "b", "added", "granted")
	s.want(2)
	s.scan("added", "")
	s.scan("granted", "")
	s.want(0)

	s.apply(drift.Configured{Sink: "k", Mirror: true, Digest: "other topics"})
	s.want(4)
}

func TestOutcomesOfAFill(t *testing.T) {
	all := drift.Scope{Sinks: map[string]drift.Settings{"k": {AutoRepair: true, Mirror: true}}, Selects: func(drift.SinkTable) bool { return true }}
	renamed := drift.Event{Table: table("a"), Cause: event.DriftRename, AutoRepair: true}
	denied := drift.AccessObserved{Sink: "k", Denied: map[drift.SinkTable]drift.Denial{table("hidden"): {Problem: "no SELECT"}}}
	for name, c := range map[string]struct {
		play func(*scene)
		want int
	}{
		"equal":         {func(s *scene) { s.scan("a", "") }, 0},
		"deletes wait":  {func(s *scene) { s.scan("a", policy.DeleteLimit) }, 0},
		"rows withheld": {func(s *scene) { s.scan("a", policy.Exclusion) }, 1},
		"given up":      {func(s *scene) { s.giveUp("a") }, 1},
		"created":       {func(s *scene) { s.apply(drift.Created{Table: table("a"), IsNew: true}) }, 0},
		"renamed":       {func(s *scene) { s.apply(renamed) }, 1},
		"no key":        {func(s *scene) { s.apply(drift.Refused{Attempt: s.attempt("a"), Problem: drift.NoKeyProblem}) }, 0},
		"refused":       {func(s *scene) { s.apply(drift.Refused{Attempt: s.attempt("a"), Problem: "other"}) }, 1},
		"no grant":      {func(s *scene) { s.apply(denied) }, 2},
		"acknowledged": {func(s *scene) {
			s.apply(drift.Differs{Attempt: s.attempt("a")})
			s.apply(drift.Acknowledged{Scope: all})
		}, 1},
		"a later repair fails": {func(s *scene) {
			s.scan("a", "")
			s.apply(renamed)
			s.giveUp("a")
		}, 0},
		"no key, and a canceled snapshot": {func(s *scene) {
			s.cancel(s.order(snapshot.ReasonStart))
			s.apply(drift.Refused{Attempt: s.attempt("a"), Problem: drift.NoKeyProblem})
		}, 1},
		"after a canceled snapshot": {func(s *scene) {
			s.cancel(s.order(snapshot.ReasonStart))
			s.scan("a", "")
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, true)
			s.show("a")
			s.want(1)
			c.play(s)
			s.want(c.want)
		})
	}
}
