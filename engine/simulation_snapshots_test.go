package engine_test

import (
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/simulated"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// snapshots tracks the snapshot rows that one sink must get, and those that it may get.
type snapshots struct {
	awaited map[simulated.RowID]int // each row must follow that many messages

	initial  bool                               // requests includes that of start: snapshot
	requests map[string]int                     // by table
	received map[simulated.RowID]map[string]int // by request ID
}

// allow notes one more request for some tables.
func (s *snapshots) allow(tables []string) {
	for _, table := range tables {
		s.requests[table]++
	}
}

// expect requires a snapshot message for each row, after that many messages.
func (s *snapshots) expect(rows []simulated.RowID, after int) {
	if s.awaited == nil {
		s.awaited = map[simulated.RowID]int{}
	}
	for _, row := range rows {
		s.awaited[row] = after
	}
}

// forget stops waiting for the rows that match.
func (s *snapshots) forget(match func(simulated.RowID) bool) {
	maps.DeleteFunc(s.awaited, func(row simulated.RowID, _ int) bool { return match(row) })
}

// expectInitialSnapshots implements start: snapshot for the sinks that have yet to start.
func (w *world) expectInitialSnapshots() {
	for _, c := range w.sinks() {
		if w.start != "snapshot" || w.hasCursor(c) || c.has(wiped) {
			continue
		}
		c.snapshots.expect(w.db.Rows(w.tables), c.seen)
		if !c.snapshots.initial {
			c.snapshots.initial = true
			c.snapshots.allow(allTables)
		}
	}
}

// allowFirstSnapshotAgain is for a crash during a choice that replaces lost cursors. A sink that
// is left without one looks new beside the others, until its broker shows the marker.
func (w *world) allowFirstSnapshotAgain(c *consumer) {
	if w.start == "snapshot" && c.has(wiped) {
		c.snapshots.allow(allTables)
	}
}

// allowAddedTables lets start: snapshot load the tables that the file gains.
func (w *world) allowAddedTables(tables []string) {
	added := slices.DeleteFunc(slices.Clone(tables), func(table string) bool { return slices.Contains(w.tables, table) })
	for _, c := range w.sinks() {
		if w.start == "snapshot" {
			c.snapshots.allow(added)
		}
	}
}

// allowAddedTablesAgain is for any stop. A table counts as added until the sink has saved its
// new settings, so the next start may request the rows of a pending chunk once more.
func (w *world) allowAddedTablesAgain() {
	for _, c := range w.sinks() {
		c.snapshots.allow(slices.DeleteFunc(w.chunks.pendingAddedTables(c.id), func(table string) bool { return w.hasSavedTable(c, table) }))
	}
}

// hasSavedTable reports whether the saved settings of a sink select a table.
func (w *world) hasSavedTable(c *consumer, table string) bool {
	saved, err := state.LoadSinkState(w.t.Context(), w.store.Open(nil, false), c.id)
	w.must(err)
	recipe := state.LastRecipe(saved)
	return recipe != nil && factory.SavedSelection(recipe, nil).Matches(tablename.Ref{Schema: simulated.Schema, Table: table})
}

// allowSnapshotRows allows the snapshot rows that a choice has announced.
func (w *world) allowSnapshotRows(choice admin.Choice) {
	for _, effect := range choice.Effects {
		switch c := w.named(effect.Sink); {
		case choice.Name == "snapshot":
			c.snapshots.allow(allTables)
		case effect.Repeats != "":
			w.chunks.interrupt(c.id)
		}
	}
}

// consumeSnapshotRow checks that each request yields a row once, unless its chunk was pending.
func (w *world) consumeSnapshotRow(c *consumer, m simulated.Message, row simulated.RowID) {
	s := &c.snapshots
	if c.seen > s.awaited[row] {
		delete(s.awaited, row)
	}
	chunk, err := event.ParseSnapshot(m.Header("snapshot"))
	w.must(err)
	if s.received[row] == nil {
		s.received[row] = map[string]int{}
	}
	received := s.received[row]
	received[chunk.ID]++
	if n := received[chunk.ID]; n > 1 {
		w.counts.add("a snapshot row of a pending chunk", 1)
		repeats := w.chunks.repeats(c.id, chunk.ID, row.Table)
		w.require(snapshotRowsOnce, n <= 1+repeats, "sink %s has %v of %s %d times, and its chunk was pending at %d moves", c.name, row, chunk.ID, n, repeats)
		return
	}
	requests := w.ownRequests(c, received, chunk.ID)
	w.require(snapshotRowsOnce, requests <= s.requests[row.Table], "sink %s has %v from %v for %d requests", c.name, row, received, s.requests[row.Table])
}

// ownRequests counts those of a row's requests that need an allowance. A new sink also gets the rest
// of a request for all that it finds, and a returning sink gets each one that it has missed under another ID.
func (w *world) ownRequests(c *consumer, received map[string]int, newest string) int {
	var own, missed, replacements int
	for _, r := range w.chunks.requestsOf(c.id) {
		delivered := received[r.id] > 0
		if delivered && !r.inherited {
			own++
		}
		if delivered && strings.HasPrefix(r.id, "missed-") {
			replacements++
		}
		if r.missed && (delivered || r.inherited) && r.id != newest {
			missed++
		}
	}
	return own - min(missed, replacements)
}

// checkSnapshots requires that a healthy sink has every row.
func (w *world) checkSnapshots(c *consumer) {
	if s := &c.snapshots; s.awaited != nil {
		w.require(snapshotsArrive, len(s.awaited) == 0, "sink %s lacks %v", c.name, slices.Collect(maps.Keys(s.awaited)))
	}
	c.snapshots.awaited = nil
}
