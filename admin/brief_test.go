package admin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestBriefAnswersAreSmallAndNameNoRow(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	const problem = `[SINK_FAILED] stopped at table shop.users, key {"email":"private"}: too large; fix: raise the limit`
	notes, snapshot := new(SinkNotes), &Snapshot{Queue: []SnapshotOrder{{ID: "s1"}}}
	for i := range 50_000 {
		name := fmt.Sprint("shop.t", i)
		notes.Tables = append(notes.Tables, TableState{Table: name, State: []string{TableEqual, TableNeedsApproval}[i%2]})
		notes.Drift = append(notes.Drift, Drift{Table: name})
		notes.Checked = append(notes.Checked, CheckedTable{Table: name})
		snapshot.TableProgress = append(snapshot.TableProgress, SnapshotTable{Table: name, State: "done"})
		snapshot.Queue[0].Tables = append(snapshot.Queue[0].Tables, name)
	}
	snapshot.TableProgress[40_000].State = "reading"
	report := Report{Destinations: []Destination{{Name: "shop", Snapshot: snapshot, Sinks: []Sink{{Name: "out", Error: problem, SinkNotes: notes}}}}}
	s := serve(t, Options{Controller: new(controller), Report: func() Report { return report }})
	body := call(s, "GET /api/status?brief=true").Body.String() + call(s, "GET /api/events?brief=true").Body.String()
	if len(body) > 16<<10 || strings.Contains(body, "private") {
		t.Fatalf("%d bytes: %.16000s", len(body), body)
	}
	for _, want := range []string{`"needs_approval": 25000`, `"more_drift": 24990`, "shop.t40000", "shop.users: too large; fix: raise the limit"} {
		if !strings.Contains(body, want) {
			t.Errorf("no %s in %s", want, body)
		}
	}
	if full := call(s, "GET /api/status").Body.String(); strings.Count(full, `"shop.t10"`) != 5 || !strings.Contains(full, "private") {
		t.Error("the full report has lost parts")
	}
}

func FuzzOmitRowKeys(f *testing.F) {
	for _, value := range []string{"", `"}: x`, `\`, `, key {"a":1}: `, "\n\xff"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		key := fmt.Sprintf(`, key {"a":-7,%q:%[1]q...,"c":(protected),"d":0xff,...}`, value)
		if got := omitRowKeys("one" + key + ": large; two" + key + ": large; cut" + key[:len(key)-1]); got != "one: large; two: large; cut" {
			t.Error(got)
		}
	})
}

func TestFiguresOutlastARestart(t *testing.T) {
	d := Destination{Name: "shop", Rows: 6, Retention: &Retention{SecondsLeft: 86400}}
	m := &monitor{report: func() Report { return Report{Destinations: []Destination{d}} }}
	m.sample(time.Now().Add(-time.Hour))
	d.Rows, d.Retention = 0, nil
	for range 2 {
		got := m.status().Destinations[0]
		if r := got.LastRetention; got.EarlierRows != 6 || r == nil || r.SecondsLeft == 0 || r.SecondsLeft > 86400-3600 {
			t.Errorf("%d rows, retention %+v", got.EarlierRows, r)
		}
		m.sample(time.Now())
	}
}

func TestBriefShowsEachTableOnce(t *testing.T) {
	notes := SinkNotes{
		Tables: []TableState{
			{Table: "shop.blocked", State: TableCannotConverge, Fix: "set after_alter"}, {Table: "shop.busy", State: TableRepairing},
			{Table: "shop.differs", State: TableUnchecked, Fix: "binlogmq verify --repair"}, {Table: "shop.new", State: TableUnchecked}, {Table: "shop.fine", State: TableEqual},
		},
		Drift:   []Drift{{Table: "shop.blocked"}, {Table: "shop.busy", Automatic: true}, {Table: "*.*", Automatic: true}},
		Checked: []CheckedTable{{Table: "shop.blocked"}},
	}
	got := notes.brief()
	if len(got.Drift)+len(got.Checked) > 0 || len(got.Tables) != 2 || got.Tables[0].Table != "shop.blocked" || got.Tables[1].Table != "shop.differs" {
		t.Errorf("%+v", got)
	}
}
