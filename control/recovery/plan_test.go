package recovery_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

// acknowledged returns the whole and the partly acknowledged transactions.
func acknowledged(c event.Cursor) (whole event.GTIDSet, parts []event.Part) {
	if whole = c.Position.GTIDs; c.Done != nil {
		whole, parts = whole.Union(c.Done.GTIDs), c.Done.Parts
	}
	if c.Progress > 0 {
		parts = append(parts, event.Part{GTID: c.Open, Ordinals: c.Progress})
	}
	return whole, parts
}

// I7: Crashes while the source switches back and forth change nothing that any cursor
// has acknowledged.
func TestFailoversSurviveCrashes(t *testing.T) {
	for seed := range uint64(100) {
		r, f := rand.New(rand.NewPCG(seed, 1)), newFixture(t, "")
		gtid := func(n int) event.GTID {
			if seed%2 == 0 {
				return event.GTID{SID: [16]byte{1}, Seq: uint64(n)}
			}
			return event.GTID{Domain: 1, Server: 1 + uint32(n/7%2), Seq: uint64(n)}
		}
		before := map[string]event.Cursor{}
		for _, client := range []string{"sink-a", "sink-b", "1001", "1002"} {
			n := 1 + r.IntN(40)
			c := event.Cursor{Position: at(t, "A", ""), Ordinal: int64(10 * n)}
			for i := range n {
				c.Position.GTIDs.Add(gtid(i + 1))
			}
			if r.IntN(2) == 0 {
				c.Progress, c.Open = 1+r.Int64N(5), gtid(n+1)
			}
			before[client] = c
			f.save(client, c)
		}
		for round := range 6 {
			if f.end.ServerUUID, f.store.left = string(rune('A'+r.IntN(2))), r.IntN(5); round == 5 {
				f.end.ServerUUID, f.store.left = "C", -1
			}
			if err := f.start(recovery.Facts{}); err != nil && !errors.Is(err, meta.ErrFenced) {
				t.Fatal(err)
			}
			for client, was := range before {
				wantWhole, wantParts := acknowledged(was)
				now := f.cursor(client)
				whole, parts := acknowledged(now)
				for n := range 45 {
					if g := gtid(n + 1); whole.Contains(g) != wantWhole.Contains(g) || !slices.Equal(parts, wantParts) || now.Ordinal < was.Ordinal {
						t.Fatalf("seed %d: %s changed from %+v to %+v", seed, client, was, now)
					}
				}
			}
		}
		a, b := f.load().Find("sink-a"), f.load().Find("sink-b")
		if order, same := recovery.Reached(a.Record.Cursor.Position, b.Record.Cursor.Position); !order || !same || !a.Attached || !b.Attached ||
			a.Ordinal() != b.Ordinal() || a.Record.Cursor.Position.ServerUUID != "C" {
			t.Fatalf("seed %d: the sinks are not at one position: %+v, %+v", seed, a.Record, b.Record)
		}
	}
}

func TestWhoTakesPartInAFailover(t *testing.T) {
	for name, c := range map[string]struct {
		purged, server, position string
		detached, realigned      bool
	}{
		"same server":                  {"", "B", sidA + ":1-5", false, false},
		"unknown server":               {"", "", sidA + ":1-5", false, false},
		"other server":                 {"", "A", sidA + ":1-5", false, true},
		"without GTIDs":                {"", "A", "", true, false},
		"purged and read":              {sidA + ":1-5", "A", sidA + ":1-5", false, true},
		"purged":                       {sidA + ":1-5", "A", sidA + ":1-4", true, false},
		"purged from another origin":   {sidA + ":1-5," + sidB + ":1", "A", sidA + ":1-9", true, false},
		"MariaDB":                      {"0-1-5", "A", "0-2-7", false, true},
		"MariaDB, purged":              {"0-2-7", "A", "0-1-5", true, false},
		"MariaDB, with another domain": {"0-1-5,1-1-3", "A", "0-1-5", false, true},
	} {
		f := newFixture(t, "")
		f.first.GTIDs, f.cfg.Destinations[0].Sinks = gtids(t, c.purged), nil
		f.save("1001", event.Cursor{Position: at(t, c.server, c.position), Ordinal: 7})
		must(t, f.start(recovery.Facts{}))
		if s := f.load().Find("1001"); s.Attached == c.detached || (s.Record.Numbering.ID == 1) != c.realigned {
			t.Errorf("%s: %+v", name, s.Record)
		}
	}
}

// I14: A sink that cannot follow a failover stops alone.
func TestSinkThatCannotFollowAFailover(t *testing.T) {
	open := event.GTID{SID: [16]byte{1}, Seq: 6}
	for want, c := range map[errcode.Code]event.Cursor{
		errcode.SinkStateUnreadable:     {State: []byte("{")},
		errcode.EngineFailoverAmbiguous: {Progress: 3, State: sinkState(t, true, "shop.*")},
		errcode.EngineCaptureChanged:    {Progress: 3, Open: open, State: sinkState(t, false, "other.*")},
	} {
		f := newFixture(t, "")
		c.Position, c.Ordinal = at(t, "A", sidA+":1-5"), 7
		f.save("sink-a", c)
		f.save("sink-b", event.Cursor{Position: at(t, "A", sidA+":1-6"), Ordinal: 9, State: sinkState(t, true, "shop.*")})
		must(t, f.start(recovery.Facts{}))
		if _, err := f.next("sink-a"); errcode.Of(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
		if step, err := f.next("sink-b"); step != nil || err != nil || f.cursor("sink-b").Position.ServerUUID != "B" {
			t.Errorf("%s: the other sink: %v, %v", want, step, err)
		}
	}
}

// I12: A sink that must finish a transaction with its former tables omits errant transactions like any other.
func TestFailoverInsideATransactionOfOtherTables(t *testing.T) {
	f := newFixture(t, "")
	f.cfg.Destinations[0].Sinks = f.cfg.Destinations[0].Sinks[:1]
	open, err := event.ParseGTID(sidA + ":6")
	must(t, err)
	from := at(t, "A", sidA+":1-5,"+sidB+":1")
	from.Fingerprint.Errant = &event.Errant{Unread: gtids(t, sidB+":1")}
	f.save("sink-a", event.Cursor{Position: from, Ordinal: 7, Progress: 3, Open: open, State: sinkState(t, true, "other.*")})
	must(t, f.start(recovery.Facts{}))
	step, err := f.executor().Run(t.Context(), &executor.Task{Client: "sink-a"})
	if _, replays := step.(recovery.Replay); !replays {
		t.Fatalf("got %+v, %v", step, err)
	}
	if got := f.cursor("sink-a").Position; got.ServerUUID != "B" || !got.GTIDs.Equal(gtids(t, sidA+":1-5")) {
		t.Errorf("the replay starts at %s on server %s", got.GTIDs, got.ServerUUID)
	}
}

// I14: The choices for a purge spare other sinks, also if one of its sinks has a second problem.
func TestPurgeOutlastsAnotherLoss(t *testing.T) {
	purge, loss := errcode.SourceBinlogPurged.Wrap(event.ErrPurged), errcode.SourcePositionLost.Wrap(event.ErrNoPosition)
	for _, positions := range []map[string]error{{"sink-a": purge, "sink-b": loss}, {"sink-a": loss, "sink-b": purge}} {
		f := newFixture(t, "")
		f.save("sink-a", event.Cursor{Position: at(t, "B", sidA+":1-5"), Ordinal: 7})
		f.save("sink-b", event.Cursor{Position: at(t, "B", sidA+":1-5"), Ordinal: 7})
		editor := recovery.Edit(f.load(), f.executor().Settings(), &recovery.Facts{End: &f.end, Earliest: &f.first, Positions: positions})
		if got := editor.Update(recovery.NewFailure("", purge, time.Now())); got.Code != errcode.SourceBinlogPurged {
			t.Errorf("%v: the failure became %s", positions, got.Code)
		}
	}
}

// After a crash, a transactional sink asks its broker first, and so follows a failover by other steps.
func TestFailoverIsLoggedOnce(t *testing.T) {
	for _, clean := range []bool{true, false} {
		f := newFixture(t, "")
		f.cfg.Destinations[0].Sinks = f.cfg.Destinations[0].Sinks[:1]
		f.cfg.Destinations[0].Sinks[0].Kafka.Delivery = "transactional"
		f.save("sink-a", event.Cursor{Position: at(t, "A", sidA+":1-5"), Ordinal: 7, State: sinkState(t, clean, "shop.*")})
		must(t, f.start(recovery.Facts{}))
		_, err := f.executor().Run(t.Context(), &executor.Task{Client: "sink-a"})
		must(t, err)
		if log := f.log.String(); strings.Count(log, `level=WARN msg="source server changed`) != 1 || f.cursor("sink-a").Position.ServerUUID != "B" {
			t.Errorf("clean %v: the cursor is at %v, and the log is:\n%s", clean, f.cursor("sink-a").Position, log)
		}
	}
}

// I5: A partly acknowledged chunk is no transaction of the new server.
func TestFailoverInsideAChunkReadsItAgain(t *testing.T) {
	for saves := range 4 {
		f := newFixture(t, "")
		f.save("sink-a", event.Cursor{Position: at(t, "A", sidA+":1-5"), Ordinal: 10, Progress: 1})
		f.save("sink-b", event.Cursor{Position: at(t, "A", sidA+":1-5"), Ordinal: 10})
		f.appendChunk(10)
		f.store.left = saves
		_ = f.start(recovery.Facts{})
		f.store.left = -1
		must(t, f.start(recovery.Facts{}))
		saved, c := f.load(), f.cursor("sink-a")
		if c.Progress != 0 || c.Done != nil || c.Ordinal <= 12 || saved.LastChunk != 0 || len(saved.Snapshots) != 1 {
			t.Errorf("crash after %d saves: %+v, %+v", saves, c, saved)
		}
	}
}

// I4: The acknowledged rows of a chunk come again, so a reconciliation must look for them too.
func TestReconciliationInsideAChunkStartsBeforeIt(t *testing.T) {
	f := newFixture(t, "")
	f.save("sink-a", event.Cursor{Position: at(t, "A", sidA+":1-5"), Ordinal: 10, Progress: 1, State: sinkState(t, false, "shop.*")})
	f.appendChunk(10)
	must(t, f.start(recovery.Facts{}))
	st := f.load().Find("sink-a").State
	if st.Reconciling == nil || st.Reconciling.After != 1<<40+10 {
		t.Errorf("it reconciles with %+v", st.Reconciling)
	}
}

// I3: By default, a sink that returns after a purge stops, and its cursor waits for the operator's choice.
func TestPurgeStopsByDefault(t *testing.T) {
	const behind = sidA + ":1-5"
	f := newFixture(t, "")
	f.first.GTIDs = gtids(t, sidA+":1-10")
	f.save("sink-a", event.Cursor{Position: at(t, "B", sidA+":1-12"), Ordinal: 9})
	detached := &meta.Record{Cursor: event.Cursor{Position: at(t, "B", behind), Ordinal: 7}, Numbering: meta.Numbering{Detached: true}}
	must(t, f.store.Save(t.Context(), meta.Identity{Destination: "shop", Client: "sink-b"}, detached))
	must(t, f.start(recovery.Facts{}))
	if step, err := f.next("sink-b"); errcode.Of(err) != errcode.SourceBinlogPurged {
		t.Errorf("b continues: %+v, %v", step, err)
	}
	if got := f.cursor("sink-b").Position.GTIDs; !got.Equal(gtids(t, behind)) {
		t.Errorf("b has moved to %s", got)
	}
}

func TestOnLostPosition(t *testing.T) {
	all := []string{}
	for name, c := range map[string]struct {
		policy     string
		why        error
		a, b       string   // positions
		wantA      string   // afterwards
		recipients []string // of the snapshot; nil for none
	}{
		"nobody has lost":   {"snapshot", event.ErrPurged, sidA + ":1-12", sidA + ":1-10", sidA + ":1-12", nil},
		"the other has":     {"snapshot", event.ErrPurged, sidA + ":1-12", sidA + ":1-5", sidA + ":1-12", []string{"sink-b"}},
		"both have":         {"snapshot", event.ErrPurged, sidA + ":1-7", sidA + ":1-5", sidA + ":1-99", all},
		"earliest":          {"earliest", event.ErrPurged, sidA + ":1-7", sidA + ":1-5", sidA + ":1-10", nil},
		"another history":   {"snapshot", event.ErrNoPosition, sidB + ":1-7", sidB + ":1-7", sidA + ":1-99", all},
		"reset binlog":      {"earliest", event.ErrNoPosition, sidA + ":1-120", sidA + ":1-120", sidA + ":1-10", nil},
		"without any GTIDs": {"latest", event.ErrPurged, "", "", sidA + ":1-99", nil},
	} {
		f := newFixture(t, "on_lost_position: "+c.policy+",")
		f.first.GTIDs = gtids(t, sidA+":1-10")
		f.save("sink-a", event.Cursor{Position: at(t, "B", c.a), Ordinal: 9})
		f.save("sink-b", event.Cursor{Position: at(t, "B", c.b), Ordinal: 7})
		f.store.left = 0 // a crash after the request must not duplicate it
		_ = f.start(recovery.Facts{Lost: c.why})
		f.store.left = -1
		must(t, f.start(recovery.Facts{Lost: c.why}))
		queue := f.load().Snapshots
		if got := f.cursor("sink-a").Position.GTIDs; !got.Equal(gtids(t, c.wantA)) {
			t.Errorf("%s: a is at %s", name, got)
		}
		if (c.recipients == nil) != (len(queue) == 0) || len(queue) > 1 || len(queue) == 1 && !slices.Equal(queue[0].Clients, c.recipients) {
			t.Errorf("%s: requests: %+v", name, queue)
		}
	}
}

// I7: After a failover, on_lost_position moves only the cursors that the new server lacks.
func TestLostPositionAfterAFailover(t *testing.T) {
	for name, c := range map[string]struct {
		startedOn, from, want string
	}{
		"the new server has the cursor":   {"A", sidA + ":1-5", sidA + ":1-5"},
		"the new server lacks the cursor": {"A", "", sidA + ":1-99"},
		"the reader started on it":        {"B", sidA + ":1-5", sidA + ":1-99"},
	} {
		f := newFixture(t, "on_lost_position: latest,")
		f.save("sink-a", event.Cursor{Position: at(t, "A", c.from), Ordinal: 7})
		must(t, f.start(recovery.Facts{Lost: event.ErrNoPosition, StartedOn: c.startedOn}))
		if got := f.cursor("sink-a").Position.GTIDs; !got.Equal(gtids(t, c.want)) {
			t.Errorf("%s: the cursor is at %s, want %s", name, got, c.want)
		}
	}
}

// I7: A cursor from before the current numbering says nothing about the cursors in it.
func TestLossOfADetachedCursor(t *testing.T) {
	const kept, end = sidA + ":1-50", sidA + ":1-99"
	lostBy := func(client string) recovery.Facts {
		return recovery.Facts{Lost: event.ErrNoPosition, Returning: recovery.Restart{Client: client}}
	}
	for name, c := range map[string]struct {
		facts        recovery.Facts
		server       string // of b's cursor
		paused, want string // want is the position of a
	}{
		"its own reader fails":      {facts: lostBy("sink-b"), server: "B", want: kept},
		"the new server lacks it":   {server: "A", paused: "a", want: kept},
		"the attached reader fails": {facts: lostBy("sink-a"), server: "B", want: end},
		"the reader that all share": {facts: lostBy(""), server: "B", want: end},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "on_lost_position: latest,")
			f.save("sink-a", event.Cursor{Position: at(t, "B", kept), Ordinal: 9})
			detached := &meta.Record{Cursor: event.Cursor{Position: at(t, c.server, ""), Ordinal: 7}, Numbering: meta.Numbering{Detached: true}}
			detached.Cursor.Position.Offset = resetOffset
			must(t, f.store.Save(t.Context(), meta.Identity{Destination: "shop", Client: "sink-b"}, detached))
			if c.paused != "" {
				must(t, f.executor().Pauses.Set(t.Context(), true, c.paused))
			}
			must(t, f.start(c.facts))
			if got := f.cursor("sink-a").Position.GTIDs; !got.Equal(gtids(t, c.want)) {
				t.Errorf("a is at %s, want %s", got, c.want)
			}
			if got := f.cursor("sink-b").Position.GTIDs; !got.Equal(gtids(t, end)) {
				t.Errorf("b is at %s, want %s", got, end)
			}
		})
	}
}

// I1: A paused sink keeps a cursor that the new server has, although the running one has lost its own.
func TestPausedSinkAfterAFailoverWithoutGTIDs(t *testing.T) {
	f := newFixture(t, "on_lost_position: latest,")
	paused := at(t, "A", "")
	paused.Offset = foundOffset
	f.save("sink-a", event.Cursor{Position: at(t, "A", ""), Ordinal: 7})
	f.save("sink-b", event.Cursor{Position: paused, Ordinal: 9})
	must(t, f.executor().Pauses.Set(t.Context(), true, "b"))
	must(t, f.start(recovery.Facts{}))
	if got := f.cursor("sink-a").Position; !got.GTIDs.Equal(f.end.GTIDs) {
		t.Errorf("a is at %+v, want the end", got)
	}
	if got := f.cursor("sink-b").Position; got.Offset != foundOffset || got.ServerUUID != "A" {
		t.Errorf("b has moved to %+v", got)
	}
}

// Without GTIDs in common, the position must still name an offset in the binlog.
func TestLostPositionOnAnUnrelatedServer(t *testing.T) {
	f := newFixture(t, "on_lost_position: earliest,")
	f.end.GTIDs = gtids(t, sidB+":1-9")
	f.save("sink-a", event.Cursor{Position: at(t, "A", sidA+":1-5"), Ordinal: 7})
	must(t, f.start(recovery.Facts{Lost: event.ErrNoPosition}))
	if c := f.cursor("sink-a"); c.Position.File == "" || c.Position.ServerUUID != "B" || c.Done != nil || c.Ordinal < 7 {
		t.Errorf("%+v", c)
	}
}

// I5: Only the sink whose cursor was restored by hand stops.
func TestCursorBeforeDeletedChunks(t *testing.T) {
	f := newFixture(t, "")
	f.save("sink-a", event.Cursor{Position: at(t, "B", ""), Ordinal: 5})
	f.save("sink-b", event.Cursor{Position: at(t, "B", ""), Ordinal: 12})
	f.appendChunk(10)
	data, err := f.store.LoadDocument(t.Context(), "shop", "snapshot")
	must(t, err)
	data = bytes.Replace(data, []byte(`"from":1,"first":1`), []byte(`"from":2,"first":2,"passed":12`), 1)
	must(t, f.store.SaveDocument(t.Context(), "shop", "snapshot", data))
	must(t, f.start(recovery.Facts{}))
	_, errA := f.next("sink-a")
	if _, errB := f.next("sink-b"); errcode.Of(errA) != errcode.StateInconsistent || errB != nil {
		t.Errorf("a: %v; b: %v", errA, errB)
	}
}

// Release 0.2 saved no numbering, so a removed sink may have missed any change of it.
func TestCursorsOfEarlierReleases(t *testing.T) {
	f := newFixture(t, "")
	f.save("sink-a", event.Cursor{Position: at(t, "B", sidA+":1-9"), Ordinal: 40, State: sinkState(t, false, "shop.*")})
	f.save("sink-b", event.Cursor{Position: at(t, "B", sidA+":1-3"), Ordinal: 50, State: sinkState(t, true, "shop.old")})
	f.save("sink-gone", event.Cursor{Position: at(t, "B", sidA+":1-3"), Ordinal: 9, State: sinkState(t, true, "shop.*")})
	before := f.cursor("sink-a")
	must(t, f.start(recovery.Facts{}))
	saved := f.load()
	if a := saved.Find("sink-a"); !a.Attached || a.Record.Numbering.Capture == "" || !reflect.DeepEqual(a.Record.Cursor, before) {
		t.Errorf("the running sink has changed: %+v", a.Record)
	}
	if saved.Find("sink-gone").Attached {
		t.Error("the removed sink is attached")
	}
	if step, err := f.next("sink-b"); err != nil || !step.(recovery.Count).Backward {
		t.Errorf("the sink with other tables: %+v, %v", step, err)
	}
}

type remoteStore struct {
	meta.Memory
	failures int
}

func (s *remoteStore) Health() error { return nil }

func (s *remoteStore) Save(ctx context.Context, id meta.Identity, r *meta.Record) error {
	if s.failures--; s.failures >= 0 {
		return errors.New("unreachable")
	}
	return s.Memory.Save(ctx, id, r)
}

func TestRemoteSavesAreRetriedWhileTheLeaseLasts(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		store, id := &remoteStore{failures: 5}, meta.Identity{Destination: "shop", Client: "1001"}
		d := &state.Destination{Store: store, Lease: meta.NewSole(), Log: slog.New(slog.DiscardHandler)}
		must(t, d.SaveCursor(t.Context(), id, new(meta.Record)))
		store.failures = 1 << 30
		time.AfterFunc(time.Hour, func() { _ = d.Lease.Release(t.Context()) })
		if err := d.SaveCursor(t.Context(), id, new(meta.Record)); !errors.Is(err, meta.ErrFenced) {
			t.Error(err)
		}
	})
}
