package recovery_test

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// former is a cursor that the fixture's file does not configure.
type former struct {
	id       meta.Identity
	position event.Position
	recipe   bridge.Recipe
	crashed  bool
}

// precede saves the cursor that sink a would have had in the destination "old", after an edit.
func (f *fixture) precede(edit func(*former)) {
	d := &f.cfg.Destinations[0]
	c := former{id: state.SinkID("old", "a"), position: at(f.t, "B", sidA+":1-5"), recipe: bridge.Recipe{
		Version: 1, Rule: "2", Delivery: "kafka sequenced", CodecID: "canal-json", Destination: "old", Tables: d.Tables, Topic: d.Sinks[0].Topic,
		DeclaredPeriods: d.Versioned == config.VersionedCurrent,
	}}
	edit(&c)
	record := &meta.Record{Cursor: event.Cursor{Position: c.position}}
	if strings.HasPrefix(c.id.Client, state.SinkPrefix) {
		recipe, err := json.Marshal(c.recipe)
		must(f.t, err)
		record.Cursor.State, err = (&bridge.State{Version: 7, Epoch: 1, Fingerprint: "f", Clean: !c.crashed, Recipe: recipe}).Encode()
		must(f.t, err)
	} else {
		record.Numbering.Capture = state.Capture(c.recipe.Tables, d.Versioned)
	}
	must(f.t, f.store.Save(f.t.Context(), c.id, record))
}

// decide applies a choice to the stop at a predecessor, and starts.
func (f *fixture) decide(choice string) {
	must(f.t, f.executor().Resolve(f.t.Context(), state.Failure{Code: errcode.StatePredecessor}, admin.RecoverRequest{Choice: choice}))
	must(f.t, f.start(recovery.Facts{}))
}

func TestWhatIsAPredecessor(t *testing.T) {
	for name, c := range map[string]struct {
		edit  func(*former)
		stops bool
	}{
		"renamed":               {func(*former) {}, true},
		"also the sink":         {func(c *former) { c.id.Client = "sink-x" }, true},
		"another codec":         {func(c *former) { c.recipe.CodecID = "maxwell" }, true},
		"before a failover":     {func(c *former) { c.position.ServerUUID = "A" }, true},
		"a client":              {func(c *former) { c.id.Client = "1001" }, true},
		"moved from a sibling":  {func(c *former) { c.id.Destination = "sibling" }, true},
		"a sibling's sink":      {func(c *former) { c.id = state.SinkID("sibling", "own") }, false},
		"a sibling's client":    {func(c *former) { c.id = meta.Identity{Destination: "sibling", Client: "1001"} }, false},
		"another server":        {func(c *former) { c.position = at(t, "C", sidB+":1-5") }, false},
		"other tables":          {func(c *former) { c.recipe.Tables = []string{"crm.*"} }, false},
		"more tables":           {func(c *former) { c.recipe.Tables = []string{"shop.*", "crm.*"} }, true},
		"fewer tables in sinks": {func(c *former) { c.recipe.Filter = "shop.orders" }, true},
		"other tables in sinks": {func(c *former) { c.recipe.Tables, c.recipe.Filter = nil, "crm.*" }, false},
		"other topics":          {func(c *former) { c.recipe.Topic = "{destination}.{table}" }, false},
		"another broker":        {func(c *former) { c.recipe.Delivery = "pulsar" }, false},
	} {
		f := newFixture(t, "")
		f.cfg.Destinations = append(f.cfg.Destinations, config.Destination{Name: "sibling", Sinks: []config.Sink{{Name: "own"}}})
		f.precede(c.edit)
		err := f.start(recovery.Facts{})
		if c.stops && errcode.Of(err) != errcode.StatePredecessor || !c.stops && err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if f.load().NeverRan() != c.stops {
			t.Errorf("%s: a cursor must be saved only without a stop", name)
		}
	}
}

func TestChoicesAtAPredecessor(t *testing.T) {
	for choice, want := range map[string]string{recovery.TakeOver: sidA + ":1-5", recovery.StartNew: sidA + ":1-99"} {
		f := newFixture(t, "")
		f.precede(func(*former) {})
		f.decide(choice)
		if got := f.cursor("sink-a").Position.GTIDs.String(); got != want {
			t.Errorf("%s: the sink is at %s", choice, got)
		}
	}
}

func TestTakeoverAnnouncesRepeats(t *testing.T) {
	f := newFixture(t, "")
	f.cfg.Destinations[0].Sinks = f.cfg.Destinations[0].Sinks[:1]
	f.cfg.Destinations[0].Sinks[0].Kafka.Delivery = "at_least_once"
	f.precede(func(c *former) { c.crashed = true })
	must(t, state.NewSnapshotLog(&f.store, "old").Order(t.Context(), snapshot.Request{ID: "one"}))
	stops, err := f.executor().Stops(t.Context(), nil, "")
	must(t, err)
	repeats := stops[0].Choice(recovery.TakeOver).Effects[0].Repeats
	if !strings.Contains(repeats, "published after its saved position") || !strings.Contains(repeats, "every current row") {
		t.Errorf("it repeats: %s", repeats)
	}
	f.decide(recovery.TakeOver)
	if queue := f.load().Snapshots; len(queue) != 1 || !slices.Equal(queue[0].Clients, []string{"sink-a"}) {
		t.Errorf("the unfinished snapshot has become %+v", queue)
	}
}

func TestSavedStartOfTheFirstClient(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fixture)
		want   string
	}{
		"kept":          {func(*fixture) {}, ":1-99"},
		"purged":        {func(f *fixture) { f.first.GTIDs = gtids(t, sidA+":1-150") }, ":1-200"},
		"another start": {func(f *fixture) { f.cfg.Destinations[0].Start = "earliest" }, ":1-200"},
	} {
		f := newFixture(t, "")
		f.cfg.Destinations[0].Sinks = nil
		must(t, errors.Join(f.start(recovery.Facts{}), f.executor().FixStart(t.Context())))
		f.end = at(t, "B", sidA+":1-200")
		c.change(f)
		_, err := f.next("1001")
		must(t, err)
		if got := f.cursor("1001").Position.GTIDs.String(); got != sidA+c.want {
			t.Errorf("%s: the client is at %s", name, got)
		}
	}
}
