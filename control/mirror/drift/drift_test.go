package drift

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
)

var (
	orders = SinkTable{"k", "db", "orders"}
	items  = SinkTable{"k", "db", "items"}
)

// fixture is a ledger with a clock that advances a second for each timestamp.
type fixture struct {
	*Ledger
	t    *testing.T
	last time.Time
	room int // of the document
}

func newFixture(t *testing.T) *fixture {
	return &fixture{Ledger: new(Ledger), t: t, room: MaxDocumentBytes, last: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
}

func (f *fixture) now() time.Time {
	f.last = f.last.Add(time.Second)
	return f.last
}

func (f *fixture) apply(in Input) Effect { return Apply(f.Ledger, in, f.now()) }

func (f *fixture) attempt(table SinkTable) Attempt {
	return Attempt{Table: table, Topic: table.Table, Began: f.now(), Started: f.last, Settings: mirror}
}

func (f *fixture) prove(table SinkTable) {
	f.apply(Compared{Attempt: f.attempt(table), HasTopic: true})
}

func (f *fixture) withhold(table SinkTable, keys int64) {
	f.apply(Compared{Attempt: f.attempt(table), DeletesWaiting: keys, Problem: "extra", Obstacle: policy.DeleteLimit, Blocked: keys})
}

func (f *fixture) choose(in Input) error { return f.apply(in).Err }

// scope selects some tables of the mirror, or all if there are none.
func scope(tables ...SinkTable) Scope {
	return Scope{Sinks: map[string]Settings{"k": mirror}, Selects: func(t SinkTable) bool { return len(tables) == 0 || slices.Contains(tables, t) }}
}

func (f *fixture) decide(table SinkTable) Decision { return Decide(f.Of(table, table.Table), mirror) }

func (f *fixture) expect(table SinkTable, state string, work Work) {
	f.t.Helper()
	if d := f.decide(table); d.State != state || d.Work != work {
		f.t.Errorf("%s: %+v, want %s and work %d", table.Table, d, state, work)
	}
}

func (f *fixture) load(data []byte) {
	f.t.Helper()
	var d Document
	err := json.Unmarshal(data, &d)
	if err == nil {
		f.last = later(f.last, d.Newest())
		f.Ledger, err = Decode(&d, f.now())
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) restart() (size int) {
	f.t.Helper()
	data, err := Encode(f.Ledger, f.now(), f.room)
	if err != nil {
		f.t.Fatal(err)
	}
	f.load(data)
	return len(data)
}

func TestRepeatedEventsCostNoWrite(t *testing.T) {
	f := newFixture(t)
	f.prove(orders)
	keyed := Event{Table: orders, Cause: event.DriftCascade, AutoRepair: true, HasKeys: true}
	keyless := Event{Table: orders, Cause: event.DriftCascade, AutoRepair: true}
	for i, step := range []struct {
		in   Event
		want Urgency
	}{{keyed, SaveNow}, {keyed, Unchanged}, {keyless, SaveNow}, {keyless, Unchanged}, {keyed, SaveNow}, {keyless, Unchanged}, {keyed, Unchanged}} {
		if got := f.apply(step.in).Save; got != step.want {
			t.Errorf("event %d: urgency %d, want %d", i, got, step.want)
		}
	}
	if len(f.Records("k")) != 1 {
		t.Errorf("records: %+v", f.Records("k"))
	}
}

func TestSinkWithoutAutoRepairKeepsOnlyRecords(t *testing.T) {
	f := newFixture(t)
	if f.apply(Configured{Sink: "k"}).Save != Unchanged {
		t.Error("its start needs a write")
	}
	for _, cause := range []event.DriftCause{event.DriftCascade, event.DriftCascade, event.DriftDrop, event.DriftRename, event.DriftTruncate} {
		f.apply(Event{Table: orders, Cause: cause})
	}
	f.apply(Acknowledged{Sinks: map[string]Settings{"k": {HasTopics: true}}, Selects: scope().Selects})
	if data, _ := Encode(f.Ledger, f.now(), f.room); data != nil {
		t.Errorf("the document remains: %s", data)
	}
}

func TestDeletesCountForADay(t *testing.T) {
	f := newFixture(t)
	for _, keys := range []int64{500, 7, 1} {
		f.apply(Published{Table: orders, Charged: keys})
		f.last = f.last.Add(11 * time.Hour)
	}
	if got := f.Of(orders, "").RecentDeletes(f.now()); got != 8 {
		t.Errorf("%d recent deletes", got)
	}
}

func TestApprovalCoversWhatWasShown(t *testing.T) {
	drop := func(table SinkTable) Event {
		return Event{Table: table, Cause: event.DriftDrop, Definition: "{}", AutoRepair: true}
	}
	approve := func(f *fixture, keys int64) {
		if err := f.choose(Approved{Scope: scope(), Shown: map[[2]string]int64{{"k", "db.orders"}: keys}}); err != nil {
			f.t.Fatal(err)
		}
	}
	t.Run("another table", func(t *testing.T) {
		f := newFixture(t)
		f.withhold(orders, 500)
		f.apply(drop(items))
		if approve(f, 500); !f.Of(orders, "").Approved() || f.Of(items, "").Approved() {
			t.Errorf("%+v", f.Records("k"))
		}
	})
	t.Run("more keys", func(t *testing.T) {
		f := newFixture(t)
		f.withhold(orders, 9000)
		if approve(f, 500); f.Of(orders, "").Waiting() != 500 {
			t.Errorf("%+v", f.Records("k"))
		}
	})
	t.Run("during a comparison", func(t *testing.T) {
		for found, stays := range map[int64]bool{500: true, 501: false} {
			f := newFixture(t)
			f.withhold(orders, 500)
			running := f.attempt(orders)
			approve(f, 500)
			f.apply(Compared{Attempt: running, DeletesWaiting: found, Problem: "extra", Obstacle: policy.DeleteLimit})
			if table := f.Of(orders, ""); table.Approved() != stays {
				t.Errorf("500 deletes were approved, and %d found: %+v", found, table)
			}
		}
	})
	t.Run("before the count", func(t *testing.T) {
		f := newFixture(t)
		f.apply(Event{Table: orders, Cause: event.DriftCascade, AutoRepair: true})
		f.apply(drop(orders))
		counting := f.attempt(orders)
		approve(f, 0)
		f.apply(Compared{Attempt: counting, Dropped: true, DeletesWaiting: 9000, Problem: "extra", Obstacle: policy.DroppedTable})
		if table := f.Of(orders, ""); !table.Approved() || f.decide(orders).Work != Scan {
			t.Errorf("%+v", table)
		}
	})
	t.Run("without a list", func(t *testing.T) {
		f := newFixture(t)
		f.withhold(orders, 500)
		f.apply(drop(items))
		if err := f.choose(Approved{Scope: scope()}); err != nil || !f.Of(orders, "").Approved() || !f.Of(items, "").Approved() {
			t.Errorf("%v: %+v", err, f.Records("k"))
		}
	})
}

func TestAcknowledgmentCoversWhatWasShown(t *testing.T) {
	f := newFixture(t)
	f.prove(items)
	f.withhold(orders, 500)
	shown := f.Records("k")[0].Last
	f.withhold(items, 700)
	if err := f.choose(Acknowledged{Scope: scope(), UpTo: shown}); err != nil {
		t.Fatal(err)
	}
	f.expect(orders, admin.TableUnchecked, Nothing)
	f.expect(items, admin.TableNeedsApproval, Nothing)
}

func TestAdoptionCoversWhatWasShown(t *testing.T) {
	for name, c := range map[string]struct {
		age    time.Duration // of the count that was shown
		active []string
		want   string // in the error
	}{
		"after a new count":       {time.Second, nil, "has changed"},
		"active in another topic": {0, []string{"7"}, "cannot adopt"},
		"silent":                  {0, []string{"8"}, ""},
	} {
		f := newFixture(t)
		count := f.attempt(orders)
		f.apply(Compared{Attempt: count, ActiveProducers: c.active, Problem: "extra", Obstacle: policy.SilentProducer,
			Others: OtherKeys{Keys: 2, Adoptable: 2, Producers: []string{"7"}, Ends: [][2]int64{{0, 5}}}})
		err := f.choose(Adopted{Scope: scope(), Counted: count.Began.Add(-c.age)})
		f.restart()
		if o := f.Of(orders, "").Others; (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) || o.IsAdopted(0, 0, 4) != (c.want == "") || o.IsAdopted(0, 0, 5) || o.IsAdopted(1, 0, 0) {
			t.Errorf("%s: %v, %+v", name, err, o)
		}
	}
}

func TestObstacleOutlastsCascadesAndRestarts(t *testing.T) {
	f := newFixture(t)
	f.apply(Compared{Attempt: f.attempt(orders), Problem: "missing", Obstacle: policy.Oversized})
	f.apply(Event{Table: orders, Cause: event.DriftCascade, AutoRepair: true, HasKeys: true})
	f.restart()
	f.expect(orders, admin.TableCannotConverge, Keys)
	f.apply(KeysRepaired{orders, f.now()})
	f.restart()
	f.expect(orders, admin.TableCannotConverge, Nothing)
}

func TestUnreadableTableIsNotGone(t *testing.T) {
	f := newFixture(t)
	f.prove(orders)
	f.apply(Event{Table: orders, Cause: event.DriftTruncate, AutoRepair: true})
	f.apply(AccessObserved{Sink: "k", Denied: map[SinkTable]Denial{orders: {Problem: "unreadable", Fix: "GRANT"}}})
	f.apply(Gone{Attempt: f.attempt(orders), HasTopic: true})
	f.apply(AccessObserved{Sink: "k"})
	f.expect(orders, admin.TableRepairing, Scan)
}

// newUnlistedFixture has a mirror whose equal table has left the source without an event.
func newUnlistedFixture(t *testing.T) *fixture {
	f := newFixture(t)
	f.apply(TopicObserved{Topic: "orders", Tables: []SinkTable{orders}, Settings: mirror, Exists: true})
	f.prove(orders)
	f.last = f.last.Add(48 * time.Hour)
	f.list()
	f.restart()
	f.list()
	if tables := f.Tables("k"); len(tables) != 1 {
		t.Fatalf("tables: %+v", tables)
	}
	f.expect(orders, admin.TableUnchecked, Scan)
	return f
}

func (f *fixture) list(tables ...ListedTable) {
	f.apply(Listed{Sink: "k", Began: f.now(), Tables: tables, Settings: mirror})
}

// miss reports a scan that does not find the table, after a pause.
func (f *fixture) miss(pause time.Duration) {
	f.last = f.last.Add(pause)
	f.apply(Gone{Attempt: f.attempt(orders), HasTopic: true})
}

func TestTableThatDisappearsWithoutADrop(t *testing.T) {
	drop := Event{Table: orders, Cause: event.DriftDrop, AutoRepair: true, Definition: "CREATE TABLE"}
	t.Run("is reported until it is acknowledged", func(t *testing.T) {
		f := newUnlistedFixture(t)
		f.miss(0)
		f.expect(orders, admin.TableUnchecked, Scan)
		f.miss(MaxLag)
		f.restart()
		f.list()
		f.expect(orders, admin.TableCannotConverge, Nothing)
		if err := f.choose(Acknowledged{Scope: scope()}); err != nil {
			t.Fatal(err)
		}
		if f.list(); len(f.Tables("k")) > 0 {
			t.Errorf("it remains: %+v", f.Tables("k")[0])
		}
	})
	t.Run("is an ordinary drop if the stream was only behind", func(t *testing.T) {
		for _, pause := range []time.Duration{0, MaxLag} {
			f := newUnlistedFixture(t)
			f.miss(pause)
			f.apply(drop)
			f.expect(orders, admin.TableRepairing, Scan)
			if records := f.Records("k"); len(records) != 1 || !records[0].approvable() {
				t.Errorf("records: %+v", records)
			}
		}
	})
	t.Run("is compared if it returns", func(t *testing.T) {
		f := newUnlistedFixture(t)
		f.list(ListedTable{SinkTable: orders, Topic: "orders"})
		f.expect(orders, admin.TableUnchecked, Scan)
		f.prove(orders)
		f.expect(orders, admin.TableEqual, Nothing)
	})
	t.Run("needs no record beside that of its database", func(t *testing.T) {
		f := newUnlistedFixture(t)
		f.apply(Event{Table: SinkTable{Sink: "k", Schema: "db"}, Cause: event.DriftDrop, AutoRepair: true})
		f.miss(MaxLag)
		if records := f.Records("k"); len(records) != 1 || f.Of(orders, "").Obstacle != "" {
			t.Errorf("records: %+v", records)
		}
	})
}

func TestUnreadableParentEndsEqualButNotRepairs(t *testing.T) {
	f := newFixture(t)
	f.prove(orders)
	f.apply(AccessObserved{Sink: "k", Denied: map[SinkTable]Denial{orders: {Problem: "parent", Fix: "GRANT", Parent: true}}})
	f.apply(Event{Table: orders, Cause: event.DriftAlter, AutoRepair: true})
	f.expect(orders, admin.TableCannotConverge, Scan)
	f.prove(orders)
	f.restart()
	f.expect(orders, admin.TableCannotConverge, Nothing)
	f.apply(AccessObserved{Sink: "k"})
	f.expect(orders, admin.TableUnchecked, Scan)
}

func TestExpiringTopicIsScannedLessAndLess(t *testing.T) {
	f := newFixture(t)
	observe := func(start int64, command string) Decision {
		f.apply(TopicObserved{Topic: "orders", Tables: []SinkTable{orders}, Settings: mirror, Exists: true, Start: start, CompactCommand: command})
		return f.decide(orders)
	}
	f.prove(orders)
	if d := observe(40, "compact"); d.State != admin.TableEqual || d.Fix.Change != "compact" {
		t.Fatalf("before a loss: %+v", d)
	}
	var pauses []time.Duration
	for start := range int64(15) {
		d := observe(41+start, "compact")
		if d.State != admin.TableUnchecked || d.Work != Scan || d.Fix.Change != "compact" {
			t.Fatalf("after a loss: %+v", d)
		}
		pauses = append(pauses, d.At.Sub(f.Of(orders, "").Checked))
		f.prove(orders)
	}
	if pauses[0] != 0 || pauses[2] != 2*time.Minute || pauses[14] != 24*time.Hour {
		t.Errorf("pauses: %v", pauses)
	}
	observe(99, "compact")
	if d := observe(99, ""); d.Work != Scan || d.At.After(f.now()) {
		t.Errorf("once it is compacted: %+v", d)
	}
}

// The records of this document are in the form of release 0.4.
const document04 = `{"version":1,
"records":[{"sink":"k","schema":"db","table":"items","cause":"audit","since":"2026-01-01T00:00:00Z","compared":true,"waiting":150},
 {"sink":"k","schema":"db","table":"approved","cause":"drop","since":"2026-01-01T00:00:00Z","definition":"{}","waiting":7,"approved":true},
 {"sink":"k","schema":"db","table":"child","cause":"cascade","since":"2026-01-01T00:00:00Z"}],
"tables":[{"sink":"k","schema":"db","table":"orders","topic":"orders","checked":"2026-01-01T00:00:00Z","equal":"2026-01-01T00:00:00Z","has_topic":true},
 {"sink":"k","schema":"db","table":"items","topic":"items","checked":"2026-01-01T00:00:00Z","problem":"150 extra","obstacle":"delete_limit","blocked":150},
 {"sink":"k","schema":"db","table":"keyless","checked":"2026-01-01T00:00:00Z","problem":"no key","uncovered":true,"obstacle":"not_comparable"}],
"audits":{"k":{"started":"2026-01-01T00:00:00Z","output":{"hash":"old","since":"2025-12-31T00:00:00Z"}}}}`

func TestUpgradeComparesOnlyWhatHasChanged(t *testing.T) {
	for name, c := range map[string]struct {
		in    Configured
		state string
		work  Work
	}{
		"same settings":      {Configured{Digest: "d", LegacyHash: "old", LegacyDigest: "d"}, admin.TableEqual, Nothing},
		"another secret":     {Configured{Digest: "d", LegacyHash: "old", LegacyDigest: "e"}, admin.TableUnchecked, Scan},
		"another fill scope": {Configured{Digest: "d", LegacyHash: "new", LegacyDigest: "d"}, admin.TableUnchecked, Scan},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.load([]byte(document04))
			c.in.Sink, c.in.Mirror = "k", true
			f.apply(c.in)
			f.apply(TopicObserved{Topic: "orders", Tables: []SinkTable{orders}, Settings: mirror, Exists: true, Start: 900})
			f.restart()
			f.apply(Configured{Sink: "k", Digest: "d", Mirror: true})
			f.expect(orders, c.state, c.work)
			f.expect(items, admin.TableNeedsApproval, c.work)
			f.expect(SinkTable{"k", "db", "keyless"}, admin.TableCannotConverge, c.work)
			f.expect(SinkTable{"k", "db", "child"}, admin.TableRepairing, Scan)
			if table := f.Of(SinkTable{"k", "db", "approved"}, ""); !table.Approved() || table.Waiting() != 7 {
				t.Errorf("the approval: %+v", table)
			}
		})
	}
}

func TestProofsEndWithAutoRepair(t *testing.T) {
	f := newFixture(t)
	f.apply(Configured{Sink: "k", Digest: "d"})
	f.prove(orders)
	f.apply(Configured{Sink: "k"})
	f.prove(orders) // as a repair that an operator has requested does
	f.apply(Configured{Sink: "k", Digest: "d"})
	f.expect(orders, admin.TableUnchecked, Scan)
}

func TestRecordHasAFixThatWorks(t *testing.T) {
	for obstacle, want := range map[policy.Obstacle]string{
		"":                    "verify --destination d --sink k --tables db.orders --repair --delete-extra --strict",
		policy.ColumnsChanged: "set auto_repair.after_alter: true, and reload",
		NotComparable:         "--choice acknowledge",
	} {
		f := newFixture(t)
		f.apply(Event{Table: orders, Cause: event.DriftAlter, AutoRepair: true})
		if obstacle != "" {
			f.apply(Compared{Attempt: f.attempt(orders), Problem: "differs", Obstacle: obstacle})
		}
		got := Describer{Destination: "d", Settings: mirror}.Record(f.Ledger, &f.Records("k")[0])
		if !strings.HasSuffix(got.Fix, want) || got.Automatic != (obstacle == "") {
			t.Errorf("%q: %+v", obstacle, got)
		}
	}
}

// A table's oldest record holds its waiting deletes, whatever its cause.
func TestShownRecordCanBeApproved(t *testing.T) {
	for _, cause := range []event.DriftCause{event.DriftCascade, event.DriftAssumed, event.DriftUnkept, event.DriftRepeated} {
		t.Run(string(cause), func(t *testing.T) {
			f := newFixture(t)
			f.apply(Event{Table: orders, Cause: cause, AutoRepair: true})
			f.apply(Event{Table: orders, Cause: event.DriftKeyChange, AutoRepair: true})
			f.withhold(orders, 18)
			shown := Describer{Destination: "d", Settings: mirror}.Record(f.Ledger, &f.Records("k")[0])
			if !strings.HasSuffix(shown.Fix, "--choice delete") || shown.DeletesWaiting != 18 || shown.Pattern != "db.orders" {
				t.Errorf("shown as %+v", shown)
			}
			if err := f.choose(Approved{Scope: scope(), Shown: map[[2]string]int64{{"k", shown.Table}: shown.DeletesWaiting}}); err != nil {
				t.Fatal(err)
			}
			f.expect(orders, admin.TableRepairing, Scan)
		})
	}
}

func TestQueuedRepairOfADropDoesNotAdviseKeepingTheKeys(t *testing.T) {
	for want, settings := range map[string]Settings{"binlogmq recover": mirror, "--choice acknowledge": {HasTopics: true}} {
		f := newFixture(t)
		f.apply(Event{Table: orders, Cause: event.DriftDrop, AutoRepair: settings.AutoRepair})
		if got := (Describer{Destination: "d", Settings: settings}).Record(f.Ledger, &f.Records("k")[0]); !strings.HasSuffix(got.Fix, want) {
			t.Errorf("%+v, want the fix %s", got, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(document04))
	f.Fuzz(func(t *testing.T, data []byte) {
		var d Document
		if json.Unmarshal(data, &d) != nil {
			return
		}
		now := d.Newest().Add(time.Second)
		l, err := Decode(&d, now)
		if err != nil {
			return
		}
		for _, table := range l.Tables("k") {
			if state := (Describer{Settings: mirror}).Table(table); state.State == admin.TableEqual && len(table.Records) > 0 {
				t.Errorf("equal despite its records: %+v", table)
			}
		}
	})
}

func TestDifferencesCountBeforeTheTablesAreListed(t *testing.T) {
	f := newFixture(t)
	f.prove(orders)
	f.restart()
	if err := f.choose(Refuted{Scope: scope(orders)}); err != nil {
		t.Fatal(err)
	}
	f.expect(orders, admin.TableUnchecked, Nothing)
}
