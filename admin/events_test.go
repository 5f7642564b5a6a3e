package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func streaming() Destination {
	return Destination{
		Name: "shop", State: "reading", Phase: "running", Connected: true, Source: "db-1:3306", Owner: true, OwnerNode: "cdc-1",
		Sinks: []Sink{{Name: "out", Kind: "kafka", State: "running"}}, Snapshot: &Snapshot{Ended: []SnapshotResult{{ID: "old"}}},
	}
}

// outline returns "kind[ sink][ code][ xCOUNT]" for each event, oldest first.
func outline(newestFirst []event) string {
	var lines []string
	for _, e := range slices.Backward(newestFirst) {
		line := strings.Join(strings.Fields(e.Kind+" "+e.Sink+" "+e.Code), " ")
		if e.Count > 1 {
			line += fmt.Sprint(" x", e.Count)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, ", ")
}

func TestEventsFromReports(t *testing.T) {
	type step = func(*Destination) // changes a streaming destination
	healthy := func(*Destination) {}
	sink := func(state, err string) step {
		return func(d *Destination) { d.Sinks[0].State, d.Sinks[0].Error = state, err }
	}
	down := func(phase, err string) step {
		return func(d *Destination) {
			d.Phase, d.Error, d.Connected, d.Sinks[0].State, d.Snapshot = phase, err, false, "idle", new(Snapshot)
		}
	}
	standby := func(owner string) step {
		return func(d *Destination) {
			*d = Destination{Name: "shop", State: Standby, Phase: "standby", OwnerNode: owner}
		}
	}
	queued := func(err string) step {
		return func(d *Destination) { d.Snapshot.Queue, d.Snapshot.Error = []SnapshotOrder{{ID: "s1"}}, err }
	}
	ended := func(canceled bool) step {
		return func(d *Destination) {
			d.Snapshot.Ended = append(d.Snapshot.Ended, SnapshotResult{ID: "s1", Canceled: canceled, Acknowledged: !canceled})
		}
	}
	read := func(d *Destination) { d.Snapshot.Ended = []SnapshotResult{{ID: "s1"}} }
	purged := func(d *Destination) { d.Retention = &Retention{NeededBy: "out", Purged: true} }
	for name, c := range map[string]struct {
		steps []step
		want  string
	}{
		"no change":      {[]step{healthy, healthy}, ""},
		"sink recovers":  {[]step{sink("retrying", "[A] x"), sink("stopped", "[A] x"), healthy}, "failing out A, failed out A, recovered out"},
		"text changes":   {[]step{sink("retrying", "[A] port 1"), sink("retrying", "[A] port 2")}, "failing out A"},
		"cause changes":  {[]step{sink("retrying", "[A] x"), sink("retrying", "[B] x")}, "failing out A, failing out B"},
		"retry fails":    {[]step{sink("stopped", "[A] x"), sink("idle", ""), sink("stopped", "[A] x")}, "failed out A x2"},
		"pause":          {[]step{sink(Paused, ""), healthy, sink(Paused, "")}, "paused out, resumed out, paused out"},
		"paused restart": {[]step{sink(Paused, ""), down("starting", ""), sink(Paused, "")}, "paused out, source_disconnected, started, source_connected"},
		"rewind":         {[]step{sink(Rewinding, ""), sink(Paused, ""), sink(Rewinding, ""), healthy}, "rewind_started out, paused out, resumed out, rewind_ended out"},
		"destination recovers": {[]step{down("failed", "[A] x"), down("starting", ""), healthy},
			"source_disconnected, failed A, started, source_connected, recovered"},
		"destination hides a sink's error": {[]step{sink("stopped", "[A] x"), func(d *Destination) { d.Error = "[B] x" }}, "failed out A, failing B"},
		"quick reconnect":                  {[]step{func(d *Destination) { d.Reconnects = 1 }}, "source_connected"},
		"failover":                         {[]step{func(d *Destination) { d.Source = "db-2:3306" }}, "source_changed"},
		"takeover":                         {[]step{standby(""), standby("cdc-2")}, "owner_changed, source_disconnected, owner_changed"},
		"lost position":                    {[]step{func(d *Destination) { d.Lost = 1 }, func(d *Destination) { d.Lost = 1 }}, "position_lost"},
		"purge":                            {[]step{purged, healthy, purged}, "binlog_purged out"},
		"client": {[]step{func(d *Destination) { d.Sinks = append(d.Sinks, Sink{Name: "1001", Kind: "canal", State: "connected"}) }, healthy},
			"added 1001, removed 1001"},
		"rename":              {[]step{func(d *Destination) { d.Name = "store" }}, "started, source_connected, removed"},
		"snapshot":            {[]step{queued(""), queued("[A] x"), queued(""), ended(false), ended(false)}, "snapshot_queued, snapshot_failing A, snapshot_recovered, snapshot_finished"},
		"canceled snapshot":   {[]step{queued("[A] x"), ended(true)}, "snapshot_queued, snapshot_failing A, snapshot_canceled"},
		"unpublished rows":    {[]step{queued(""), read, read}, "snapshot_queued"},
		"published later":     {[]step{read, ended(false), read, ended(false)}, "snapshot_finished"},
		"resume in an outage": {[]step{sink("retrying", "[KAFKA_UNREACHABLE] x"), sink("idle", "[KAFKA_UNREACHABLE] x")}, "failing out KAFKA_UNREACHABLE"},
		"short snapshot":      {[]step{ended(false)}, "snapshot_finished"},
		"snapshot restart":    {[]step{queued(""), down("starting", ""), queued("")}, "snapshot_queued, source_disconnected, started, source_connected"},
		"another owner's snapshot": {[]step{standby("cdc-2"), down("starting", ""), ended(false)},
			"owner_changed, source_disconnected, owner_changed, started, source_connected"},
	} {
		t.Run(name, func(t *testing.T) {
			d := streaming()
			w := &watcher{report: func() Report { return Report{Destinations: []Destination{d}} }}
			if w.observe(); outline(w.log.list()) != "started, source_connected" {
				t.Fatalf("at the start: %s", outline(w.log.list()))
			}
			w.log.events = nil
			for _, change := range c.steps {
				d = streaming()
				change(&d)
				w.observe()
			}
			if got := outline(w.log.list()); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestEventsFromRequests(t *testing.T) {
	const rewind = "POST /api/destinations/shop/sinks/out/rewind"
	skip := Choice{Name: "skip", Effects: []Effect{{Sink: "out", Skips: "one transaction"}}}
	for name, c := range map[string]struct {
		request    string
		engine     controller
		want, text string
	}{
		"reload": {"POST /api/reload", controller{reload: ReloadResult{Changes: []Change{{Key: "log.level", Old: "private", New: "private"}}}},
			"reload_applied", "changed log.level"},
		"reload with a failure": {"POST /api/reload", controller{reload: ReloadResult{Errors: []string{"[A] x"}}}, "reload_applied A", `"level": "error"`},
		"refused reload":        {"POST /api/reload", controller{err: errors.New("[A] bad key")}, "reload_refused A", "bad key"},
		"dry reload":            {`POST /api/reload {"dry_run": true}`, controller{}, "", ""},
		"refused dry reload":    {`POST /api/reload {"dry_run": true}`, controller{err: errors.New("[A] bad key")}, "reload_refused A", "bad key"},
		"rewind":                {rewind, controller{}, "rewind_requested out", "binlog.000001:4 to binlog.000002:900"},
		"canceled rewind":       {rewind + ` {"cancel": true}`, controller{}, "rewind_canceled out", ""},
		"dry rewind":            {rewind + ` {"dry_run": true}`, controller{}, "", ""},
		"refused rewind":        {rewind, controller{err: ErrConflict}, "", ""},
		"retry":                 {"POST /api/destinations/shop/sinks/broken/resume", controller{}, "retried broken", ""},
		"resume without effect": {"POST /api/destinations/shop/sinks/out/resume", controller{}, "", ""},
		"list choices":          {"GET " + recoverPath, controller{err: ErrConflict}, "", ""},
		"choice": {"POST " + recoverPath + ` {"choice": "skip"}`, controller{stops: []Stop{{Sink: "out", Applied: "skip", Choices: []Choice{skip}}, {Sink: "broken"}}},
			"choice_applied out", "out skips one transaction"},
		"refused choice":      {"POST " + recoverPath + ` {"choice": "skip"}`, controller{err: ErrConflict}, "choice_refused", ""},
		"unknown destination": {"POST " + recoverPath + ` {"choice": "skip"}`, controller{err: ErrUnknown}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			d := streaming()
			d.Sinks = append(d.Sinks, Sink{Name: "broken", State: "stopped", Error: "[B] x"})
			s := serve(t, Options{Controller: &c.engine, Report: func() Report { return Report{Destinations: []Destination{d}} }})
			call(s, c.request)
			var events []event
			body := call(s, "GET /api/events").Body.String()
			if err := json.Unmarshal([]byte(body), &events); err != nil {
				t.Fatal(err)
			}
			want := strings.TrimSuffix("started, source_connected, failed broken B, "+c.want, ", ")
			if outline(events) != want || !strings.Contains(body, c.text) || strings.Contains(body, "private") {
				t.Errorf("want %s with %q, got %s", want, c.text, body)
			}
		})
	}
}

func TestARequestIsListedBeforeItsEffects(t *testing.T) {
	var log eventLog
	now := time.Now()
	log.add(event{Time: now, Kind: "failed", Destination: "shop"})
	log.add(event{Time: now.Add(2 * time.Second), Kind: "recovered", Destination: "shop"})
	log.add(event{Time: now.Add(time.Second), Kind: "choice_applied", Destination: "shop", requested: true})
	log.add(event{Time: now.Add(3 * time.Second), Kind: "failed", Destination: "shop"})
	if got := outline(log.list()); got != "failed, choice_applied, recovered, failed" {
		t.Error(got)
	}
}

func TestFlappingKeepsOtherEvents(t *testing.T) {
	for name, c := range map[string]struct {
		gap    time.Duration
		codes  int
		length int
	}{
		"fast":            {time.Second, 1, 3},
		"slow":            {2 * repeatWindow, 1, keptEvents},
		"changing causes": {time.Second, 1000, keptEvents},
	} {
		t.Run(name, func(t *testing.T) {
			var log eventLog
			now := time.Now()
			log.add(event{Time: now, Kind: "position_lost", Destination: "shop"})
			for i := range 3 * keptEvents {
				now = now.Add(c.gap)
				log.add(event{Time: now, Kind: "failing", Destination: "shop", Error: fmt.Sprintf("[E%d] attempt %d", i%c.codes, i)})
				log.add(event{Time: now, Kind: "recovered", Destination: "shop"})
			}
			events := log.list()
			if len(events) != c.length || events[len(events)-1].Kind != "position_lost" || !strings.HasSuffix(events[1].Error, "attempt 599") {
				t.Errorf("%d events: %s", len(events), outline(events))
			}
		})
	}
}

func TestEventsAreBounded(t *testing.T) {
	var log eventLog
	for i := range 2 * keptEvents {
		log.add(event{Kind: "added", Sink: fmt.Sprint(i), Error: strings.Repeat("語", maxEventText)})
	}
	events := log.list()
	if oldest := events[len(events)-1]; len(events) != keptEvents || oldest.Sink != fmt.Sprint(keptEvents) {
		t.Errorf("%d events, starting with %s", len(events), oldest.Sink)
	}
	if text := events[0].Error; len(text) > maxEventText+len("…") || !utf8.ValidString(text) {
		t.Errorf("the error has %d bytes, or is cut within a character", len(text))
	}
}

func TestRepairsAreEvents(t *testing.T) {
	snapshot := &Snapshot{Ended: []SnapshotResult{{ID: "start-1"}}}
	w := &watcher{report: func() Report { return Report{Destinations: []Destination{{Name: "shop", Snapshot: snapshot}}} }}
	w.observe()
	snapshot.Queue = []SnapshotOrder{
		{ID: "repair-1", Reason: "repair", Sinks: []string{"out"}, Tables: []string{"shop.a"}},
		{ID: "ordered-1", Reason: "ordered", Tables: []string{"shop.a"}},
	}
	w.observe()
	snapshot.Queue = nil
	snapshot.Ended = []SnapshotResult{
		{ID: "repair-1", Rows: 2, Tables: 1, Acknowledged: true, Repairs: "shop.a"},
		{ID: "ordered-1", Acknowledged: true, Patterns: []string{"shop.a"}},
		{ID: "repair-2", Canceled: true, Repairs: "shop.b"},
	}
	w.observe()
	var got []string
	for _, e := range w.log.events {
		got = append(got, e.Kind+"|"+e.Repairs+"|"+e.Message)
	}
	want := []string{
		"snapshot_queued|shop.a|Snapshot repair-1 queued for out, to repair rows",
		"snapshot_queued||Snapshot ordered-1 queued for all sinks and clients, on request",
		"snapshot_finished|shop.a|Snapshot repair-1 finished: 2 rows in 1 table",
		"snapshot_finished||Snapshot ordered-1 of shop.a finished: 0 rows in 0 tables",
		"snapshot_canceled|shop.b|Snapshot repair-2 canceled after 0 rows",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}

func TestRepairsAreEvictedFirst(t *testing.T) {
	const others = keptEvents - 2
	var log eventLog
	for i := range others {
		log.add(event{Kind: "snapshot_finished", Message: fmt.Sprint("requested ", i)})
		log.add(event{Kind: "snapshot_finished", Message: fmt.Sprint("repair ", i), Repairs: "shop.a"})
	}
	repairs := slices.DeleteFunc(log.list(), func(e event) bool { return e.Repairs == "" })
	if len(log.events) != keptEvents || len(repairs) != 2 || repairs[1].Message != fmt.Sprint("repair ", others-2) {
		t.Errorf("%d events, with the repairs %v", len(log.events), repairs)
	}
}

func TestClusterDropsRepairsFirst(t *testing.T) {
	all := []event{{Kind: "failed"}}
	for i := range 2 * keptEvents {
		all = append(all, event{Time: time.Unix(int64(i), 0), Repairs: "shop.a"})
	}
	kept := newestEvents(all)
	if len(kept) != keptEvents || kept[0].Time.Unix() != 2*keptEvents-1 || kept[keptEvents-1].Kind != "failed" {
		t.Errorf("%d events, from %v to %v", len(kept), kept[0], kept[len(kept)-1])
	}
}
