package bridge

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func optionalN(o *Options) {
	o.Rules.Filters = []transform.FilterRule{{Table: "shop.*", Where: "N > 0", IfExists: true}}
}

// columnHistory has one transaction for each step: "+t" and "-t" are rows of t with and
// without the column n, and "t: SQL" is a statement before which t had it.
func columnHistory(t *testing.T, steps ...string) *history {
	h := &history{offset: 4}
	for _, step := range steps {
		h.begin()
		if name, sql, isDDL := strings.Cut(step, ": "); isDDL {
			h.ddl(sql, "")
			before := &event.Definition{Columns: []event.DefinedColumn{{Name: "n"}}}
			h.events[len(h.events)-1].Stmt.Defined = []event.Defined{{Schema: "shop", Table: name, Before: before}}
		} else {
			table := testTable(t, step[1:], true)
			if step[0] == '-' {
				table.Columns[2].Name = "m"
			}
			h.rows(table, change{nil, &testRow{1, "x", 1}})
		}
		h.end()
	}
	return h
}

// planFrom plans events in a new process. It returns the state as saved, and the event at which it stopped.
func planFrom(t *testing.T, st *State, options func(*Options), events []*event.Event) (_ *State, stopped *event.Event, err error) {
	b := testBridge(t, options)
	b.saved.state = *st.clone()
	built(b.saved.State()) // fills the encoder's caches
	s := built(b.encoder.NewEncoding(t.Context(), b.topics, encode.Start{}))
	for _, e := range events {
		if _, _, err = s.Plan(t.Context(), e, e.Ordinal); err != nil {
			stopped = e
			break
		}
	}
	return built(ParseState(built(b.saved.State()))), stopped, err
}

// I5: Only the last row stops the sink, wherever a replay or a rewind begins.
func TestLostColumnStopsEveryReplayAtTheSameRow(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	for _, steps := range [][]string{
		{"-a", "+a", "-b", "-a"},
		{"-b", "a: ALTER TABLE a DROP n", "-a"},
		{"+a", "-b", "c: RENAME TABLE a TO old, b TO a", "-a"},
		{"-b", "a: ALTER TABLE a DROP n", "c: RENAME TABLE a TO tmp, tmp TO d", "-d"},
	} {
		events := columnHistory(t, steps...).events
		last := len(events) - 2
		for crash := range last + 1 {
			saved, _, err := planFrom(t, NewState(time.Time{}), optionalN, events[:crash])
			must(t, err)
			for range 2 {
				for cursor := range crash + 1 {
					_, stopped, err := planFrom(t, saved, optionalN, events[cursor:])
					if stopped != events[last] || errcode.Of(err) != errcode.SinkRuleInvalid {
						t.Fatalf("%q, events %d to %d again in epoch %d: event %d: %v", steps, cursor, crash, saved.Epoch, slices.Index(events, stopped), err)
					}
				}
				saved.Epoch++
				saved.forget(PartitionPolicy{})
			}
		}
	}
}

func TestLostColumnOfANewerFilterStopsTheReplay(t *testing.T) {
	replaying := func(o *Options) { o.Successor = testBridge(t, optionalN).Recipe() }
	_, _, err := planFrom(t, NewState(time.Time{}), replaying, columnHistory(t, "+a", "-a").events)
	if errcode.Of(err) != errcode.SinkReplayConflict {
		t.Error(err)
	}
}

func TestUnusedFilterKeysChangeNothingStored(t *testing.T) {
	filters := []transform.FilterRule{{Table: "shop.a", Skip: []string{"update", "delete"}, Where: "n > 0"}, {Where: "id > 0"}}
	if got := fmt.Sprint(transform.IdentifyFilters(filters)); got != "[{shop.a [update delete] n > 0 false} { [] id > 0 false}]" {
		t.Errorf("a claim hashes %s", got)
	}
	saved, _, err := planFrom(t, NewState(time.Time{}), func(o *Options) { o.Rules.Filters = filters }, columnHistory(t, "+a", "a: ALTER TABLE a DROP n").events)
	if err != nil || saved.FilterColumns != nil {
		t.Error(saved.FilterColumns, err)
	}
}
