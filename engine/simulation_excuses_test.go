package engine_test

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/simulated"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// excuses says why one subscription may stop or repeat changes. Nothing else may make it (I12, I14).
// No excuse covers a loss or a snapshot row; see mayLose and chunks.
// An excuse ends when an operator has recovered from its cause, or the subscription has caught up.
//
//   - A large row or an unreadable transaction excuses a stop at that transaction or snapshot chunk,
//     for those that have yet to pass it. After a failover with GTIDs, it also excuses the others.
//   - A purge or restore excuses a stop of those that lost their position. With
//     on_lost_position: earliest, it reconciles unacknowledged messages, or
//     repeats them if the cursor is before the very first GTID.
//   - A failover excuses the same, for a cursor whose last transaction the new server cannot find,
//     and for new subscriptions that copy it.
//   - A corrupt cursor or lost state excuses STATE_CORRUPT or SINK_STATE_LOST. A corrupt cursor has
//     no position that could keep the reader running, so it also shares the reader's stops for others.
//   - Unacknowledged messages excuse a stop for an impossible replay, after a change of settings or
//     without GTIDs.
//   - A rewind or a choice of recover excuses what it has announced. The choice reconcile repeats
//     only the keys whose gaps it fills, or has tried to fill before a skip.
type excuses struct {
	incidents incident
	passed    int64   // transactions up to this version cannot stop it
	skipped   []int64 // nor can these
	mayRepeat int64   // versions up to this one, after a rewind or reset

	// The changes before its own cursor, as last seen during a rewind. A failover may hide that cursor.
	rewinding []simulated.Change

	// A reconciliation up to this version repeats only the keys for which it has filled a gap.
	reconciles int64
	refilled   []simulated.RowID
}

// incident is a set of things that have happened to a subscription.
type incident uint

const (
	purged        incident = 1 << iota // the source may have deleted its position
	restored                           // the source has another history
	corrupted                          // its cursor is corrupt
	wiped                              // its cursor is gone, but its broker has its marker
	interrupted                        // its broker may hold unacknowledged messages
	stopped                            // a check has found it stopped
	absent                             // it was paused, added or removed
	failedOver                         // the source server has changed
	tablesChanged                      // the captured tables have changed
	outputChanged                      // so have its output settings
	skippedChunk                       // snapshots wait for it while it is stopped
)

// has reports whether any of the incidents has happened.
func (e *excuses) has(incidents incident) bool { return e.incidents&incidents != 0 }

// moveBack notes that the subscription may meet old transactions again.
func (e *excuses) moveBack() { e.passed, e.skipped = 0, nil }

// noteRewind remembers what cancel-rewind would skip.
func (w *world) noteRewind(c *consumer, ownCursor event.Position) {
	if changes := w.db.Before(ownCursor); len(changes) > 0 {
		c.rewinding = changes
	}
}

// excusesRepeat reports whether a change that has just arrived may be a duplicate or out of order.
// A snapshot row fills a gap too, because a reconciliation cannot recognize it.
func (c *consumer) excusesRepeat(m simulated.Change, snapshot bool) bool {
	key := m.RowID
	if m.Op == simulated.Alter {
		key.Table = "" // the statements of a database have one key
	}
	if m.Version <= c.reconciles && (snapshot || !c.published[m.Version] || m.Version <= c.mayRepeat) {
		c.refilled = append(c.refilled, key)
	}
	return m.Version <= c.mayRepeat || m.Version <= c.reconciles && slices.Contains(c.refilled, key)
}

// expose notes an incident that concerns all subscriptions.
func (w *world) expose(what incident) {
	for _, c := range w.consumers {
		c.incidents |= what
	}
}

// caughtUp ends the excuses of a sink that has every change.
func (w *world) caughtUp(c *consumer) {
	c.current = true
	c.excuses = excuses{passed: w.newest()}
	if w.standbyEdited {
		c.incidents = outputChanged
	}
}

// pending returns the changes of a transaction or snapshot chunk that c has neither passed nor skipped.
func (w *world) pending(c *consumer, at string) []simulated.Change {
	return slices.DeleteFunc(slices.Clone(w.db.Contents(at)), func(m simulated.Change) bool {
		return m.Transaction != 0 && (m.Version <= c.passed || slices.Contains(c.skipped, m.Transaction))
	})
}

// mayStop reports whether c may stop with that code, at that transaction or snapshot chunk.
func (w *world) mayStop(c *consumer, code errcode.Code, at string) (excused bool) {
	pending := w.pending(c, at)
	// on_lost_position applies to a stopped sink only when it is tried again, and never to a rewind.
	keepsPosition := w.onLost == "stop" || c.has(stopped) || c.rewinds(w.store.Open(nil, false))
	unconfirmed := w.unconfirmed(c)
	switch code {
	case errcode.BinlogStatementFormat:
		for _, other := range w.consumers {
			// A failover with GTIDs returns the reader to the position that all have passed.
			returned := w.gtids && other.has(failedOver)
			if (returned || c.has(corrupted)) && w.hasCursor(other) {
				pending = append(pending, w.pending(other, at)...)
			}
		}
		// A stop lasts until it is tried again. After a restore, its offset may name another transaction.
		if !w.gtids && c.has(restored) {
			for _, m := range w.db.Changes() {
				if m.Version > c.passed && m.Version <= w.gone {
					pending = append(pending, m)
				}
			}
		}
		excused = slices.ContainsFunc(pending, func(m simulated.Change) bool { return m.Unreadable })
	case errcode.SinkMessageTooLarge, errcode.KafkaMessageTooLarge:
		excused = c != w.client() && slices.ContainsFunc(pending, func(m simulated.Change) bool {
			visible := !c.masked || c.has(outputChanged)
			captured := slices.Contains(w.tables, m.Table) || c.has(tablesChanged)
			return m.Large && visible && captured
		})
	case errcode.SinkReplayConflict:
		excused = c.has(outputChanged) && slices.ContainsFunc(pending, func(m simulated.Change) bool { return m.Large })
	case errcode.SourceBinlogPurged:
		excused = keepsPosition && (c.has(purged) || c.has(restored) && w.gtids) // a dump counts as purged
	case errcode.SourcePositionLost, errcode.SourceUnloggedTransactions:
		unfindable := !w.gtids && c.has(purged) && c.has(failedOver) // its last transaction is gone
		excused = keepsPosition && (c.has(restored) || unfindable)
		if c.has(corrupted) { // it has no position that could keep the destination running
			excused = excused || slices.ContainsFunc(w.consumers, func(o *consumer) bool { return o.has(restored) })
		}
	case errcode.StateCorrupt:
		excused = c.has(corrupted)
	case errcode.SinkStateLost, errcode.SinkNameTaken: // the latter if its tables changed before its first message
		// No cursor is created while the whole state is missing.
		excused = c.has(wiped) || !slices.ContainsFunc(w.consumers, w.hasCursor) && slices.ContainsFunc(w.sinks(), func(o *consumer) bool { return o.has(wiped) })
	case errcode.EngineReplayImpossible:
		excused = unconfirmed && (c.has(outputChanged|tablesChanged) || !w.gtids)
	case errcode.EngineCaptureChanged:
		excused = c.has(tablesChanged) && (unconfirmed || c.has(failedOver))
	}
	if excused {
		w.counts.add(string(code), 1)
	}
	return excused
}

// unconfirmed reports whether c may have stopped with unacknowledged messages.
func (w *world) unconfirmed(c *consumer) bool {
	died := slices.ContainsFunc(w.nodes, func(n *node) bool { return n.engine != nil && n.process.Dead() })
	reconciling := w.gtids && (c.reconciles > 0 || c.passed == 0 && c.has(absent)) // so is a sink that starts late
	return died || reconciling || c.has(interrupted) || w.meetsLargeRow(c)
}

// meetsLargeRow reports whether c has yet to pass a large row, in the binlog or in a snapshot.
func (w *world) meetsLargeRow(c *consumer) bool {
	return slices.ContainsFunc(w.db.Changes(), func(m simulated.Change) bool {
		return m.Large && (m.Version > c.passed || len(c.snapshots.awaited) > 0)
	})
}

// transactionOf names the transaction of a stop with its GTID, because servers reuse offsets.
func transactionOf(stop admin.Stop) string {
	for _, choice := range stop.Choices {
		if choice.Name == "skip" && len(choice.Effects) > 0 {
			return strings.TrimPrefix(choice.Effects[0].Skips, skipsTransaction)
		}
	}
	return stop.Transaction
}

// losePositions notes a purge or restore.
func (w *world) losePositions(cause incident) {
	w.gone = w.newest()
	w.db.ReplicateErrant() // the GTIDs of a moved cursor count as published
	for _, c := range w.consumers {
		if c.current && cause == purged {
			continue
		}
		c.incidents |= cause
		if w.onLost == "earliest" && w.gtids && w.unconfirmed(c) {
			c.reconciles = w.newest()
			if w.beforeFirstGTID(c) {
				c.mayRepeat = w.newest()
			}
		}
	}
}

// beforeFirstGTID reports whether the cursor of c is too early to name a transaction.
func (w *world) beforeFirstGTID(c *consumer) bool {
	record, err := w.store.Open(nil, false).Load(w.t.Context(), c.id)
	return err == nil && record.Cursor.Position.GTIDs.IsEmpty()
}

// changeServer notes a failover. What only an offset names is not found on the new server:
// a skipped transaction, or a cursor whose last transaction is unknown or purged.
func (w *world) changeServer(c *consumer) {
	c.incidents |= failedOver
	if !w.gtids {
		c.skipped = nil
	}
	// A new subscription starts at the cursor of another.
	inheritsLoss := !w.hasCursor(c) && slices.ContainsFunc(w.consumers, w.leftBehind)
	if !w.leftBehind(c) && !inheritsLoss {
		return
	}
	c.incidents |= restored | stopped
	w.db.ReplicateErrant()                  // the GTIDs of a moved cursor count as published
	if w.onLost == "earliest" && !w.gtids { // nothing shows which transactions it has published
		c.mayRepeat = w.newest()
		c.moveBack()
	}
}

// leftBehind reports whether the current server cannot find a cursor of c.
func (w *world) leftBehind(c *consumer) bool {
	store := w.store.Open(nil, false)
	return slices.ContainsFunc([]meta.Store{store, state.NewRewind(store, c.id)}, func(cursors meta.Store) bool {
		record, err := cursors.Load(w.t.Context(), c.id)
		return err == nil && !w.db.Finds(record.Cursor.Position)
	})
}

// movesBack reports whether a choice resumes at the start of the binlog.
func movesBack(choice admin.Choice) bool {
	return strings.HasPrefix(choice.Summary, "resume at the start of the binlog")
}

// accept allows what a choice has announced, and nothing else.
func (w *world) accept(stop admin.Stop, choice admin.Choice, effect admin.Effect) {
	c := w.named(effect.Sink)
	if stop.Code == string(errcode.SinkStateLost) { // the choice takes the place of start: snapshot
		clear(c.snapshots.awaited)
	}
	w.acceptLoss(c, effect)
	switch {
	case choice.Name == "snapshot", choice.Name == "latest", choice.Name == "forget":
		return
	case choice.Name == "skip":
		for _, m := range w.db.Contents(transactionOf(stop)) {
			if m.Transaction == 0 {
				c.snapshots.forget(func(row simulated.RowID) bool { return row.Table == m.Table })
				c.incidents |= skippedChunk
			} else if m.Version <= c.reconciles { // a gap is saved before the broker can refuse its message
				c.refilled = append(c.refilled, m.RowID)
			}
		}
	case movesBack(choice):
		c.moveBack()
	}
	if choice.Name == "reconcile" {
		c.reconciles = w.newest()
		if strings.Contains(effect.Repeats, "other tables") {
			c.mayRepeat = max(c.mayRepeat, w.tablesSince)
		}
		if w.tombstonesVary { // they shift the sub-indexes of a key change
			c.mayRepeat = w.newest()
		}
	} else if effect.Repeats != "" && effect.Repeats != recovery.RepeatedSnapshotRows {
		c.mayRepeat = w.newest()
	}
}

// recovered ends the excuses that an applied choice has dealt with.
func (w *world) recovered(c *consumer, stop admin.Stop, choice admin.Choice) {
	const positionLost = purged | restored | corrupted | wiped
	switch {
	case choice.Name == "skip":
		for _, m := range w.db.Contents(transactionOf(stop)) {
			c.skipped = append(c.skipped, m.Transaction)
		}
	case choice.Name == "snapshot", choice.Name == "latest":
		c.incidents &^= positionLost
		c.passed = w.newest()
	case movesBack(choice):
		c.incidents &^= positionLost
	case choice.Name == "forget":
		c.moveBack()
	}
	if choice.Name == "snapshot" && c != w.client() {
		c.snapshots.expect(w.db.Rows(w.tables), c.seen)
	}
}
