package engine_test

import (
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/engine/internal/simulated"
)

// snapshots tracks the snapshot rows that one sink must get, and those that it may get.
type snapshots struct {
	awaited map[simulated.RowID]int // each row must follow that many messages

	// These cover the time since the sink last had all its snapshots.
	requests  int
	received  map[simulated.RowID]int
	mayRepeat bool // cursors have moved, or the sink may have been detached
}

// detaching are the incidents after which a sink may get snapshot rows again. A crash,
// a takeover, a broker outage and new output settings are not among them.
const detaching = ^(interrupted | outputChanged)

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
		if w.start == "snapshot" && !w.hasCursor(c) && !c.has(wiped) {
			c.snapshots.expect(w.db.Rows(w.tables), c.seen)
			c.snapshots.requests = max(1, c.snapshots.requests)
		}
	}
}

// moveCursors notes a new numbering, after which unfinished snapshots are partly read again.
func (w *world) moveCursors() {
	w.db.ReplicateErrant() // the GTIDs of a moved cursor count as published
	for _, c := range w.sinks() {
		c.snapshots.mayRepeat = true
	}
}

// excuseDetached lets a sink that may have been detached get the snapshots that it missed.
func (w *world) excuseDetached(c *consumer) {
	if c.has(detaching) || w.meetsLargeRow(c) {
		c.snapshots.mayRepeat = true
	}
}

// consumeSnapshotRow checks that each request yields a row at most once.
func (w *world) consumeSnapshotRow(c *consumer, row simulated.RowID) {
	s := &c.snapshots
	if c.seen > s.awaited[row] {
		delete(s.awaited, row)
	}
	if s.received == nil {
		s.received = map[simulated.RowID]int{}
	}
	if s.received[row]++; s.mayRepeat {
		w.counts.add("a snapshot row that may repeat", 1)
		return
	}
	w.require(snapshotRowsOnce, s.received[row] <= s.requests, "sink %s has %v %d times for %d requests", c.name, row, s.received[row], s.requests)
}

// checkSnapshots requires that a healthy sink has every row. Once no request is left, its excuses end.
func (w *world) checkSnapshots(c *consumer, queued int) {
	if s := &c.snapshots; s.awaited != nil {
		w.require(snapshotsArrive, len(s.awaited) == 0, "sink %s lacks %v", c.name, slices.Collect(maps.Keys(s.awaited)))
	}
	if c.snapshots.awaited = nil; queued == 0 && !slices.ContainsFunc(w.consumers, w.bringsSnapshotForAll) {
		c.snapshots = snapshots{}
	}
}

// bringsSnapshotForAll reports whether c still has a cursor from before a restore, which a crash
// has kept on_lost_position from moving. When c resumes, the binlog again looks replaced.
func (w *world) bringsSnapshotForAll(c *consumer) bool {
	return w.onLost == "snapshot" && w.crashes > 0 && c.has(restored) && w.leftBehind(c)
}
