// Package recovery decides what must happen before a destination or one of its
// subscriptions can run, and what an operator can choose if it cannot.
//
// It has no I/O and no clock. [Plan] turns the saved state, the settings and facts
// into the next step; package executor performs it and plans again. Every step
// leaves a state from which Plan continues, so a crash needs no other handling.
//
// # Starting a destination
//
// A start, a takeover and a restart after a failover all follow this plan:
//
//  1. Stop if this node's settings are outdated.
//  2. If there are no cursors, stop if a broker has an identity marker, the store has a
//     [Predecessor], or an output file is not empty.
//  3. Apply on_lost_position, find cursors without GTIDs on a new server, and finish an
//     interrupted skip.
//  4. Request the initial snapshot, and create the cursors of new sinks.
//  5. Begin a new numbering if the tables or the server changed.
//  6. Attach the detached sinks that need neither their broker nor a count.
//
// Each subscription then continues on its own, until its cursor is current. Only then can
// it subscribe. In any state, the plan can end in a [Stop].
//
// # Numberings
//
// Ordinals count the captured changes of one server's binlog, with snapshot chunks
// between them. A change of the tables or of the server begins a new numbering,
// with the subscriptions that are ready. All others are detached: they keep their
// position, and hold nobody up (I14). When one returns, it first finishes what it
// had begun in its old numbering. It then joins the current one by counting the
// changes between its position and an attached cursor.
//
// # States of a cursor
//
// A broker recognizes a repeated message only by its sequence, which derives from
// its ordinal. So a sink cannot simply take new ordinals while the broker may hold
// messages after its cursor. The planner uses these terms:
//
//   - current: attached, with the configured tables, on the current server.
//   - anchor: current, and not purged. Other cursors count from it.
//   - outdated: not yet marked as detached, but no longer current.
//   - unclean: the broker may hold messages after the cursor.
//   - unfinished: unclean, and the sink delivered exactly once.
//   - repeatable: the old ordinals can be reproduced, because the server is the
//     same and no snapshot chunks were pending when the unclean cursor was detached.
//
// The main transitions are:
//
//	From      When                                 Step         To
//	new       always                               Write        a copy of the oldest cursor
//	current   unfinished, and its output changed   Replay       current, clean
//	current   not running, and blocks a snapshot   Write        detached
//	outdated  it begins the next numbering         Renumber     current
//	outdated  otherwise                            Write        detached
//	detached  unfinished and repeatable            Replay       detached, clean
//	detached  not repeatable                       Write        detached, needs no replay
//	detached  an anchor exists                     Count, Join  current
//	detached  no anchor exists                     Renumber     current
//
// If the destination is already reading, a [Restart] precedes a [Renumber]. A sink
// whose position is before the start of the numbering joins at an anchor, and a
// rewind publishes the changes in between. If it must reconcile, it begins a numbering instead.
//
// # Leaving a numbering
//
// finishOldNumbering applies the first rule that matches:
//
//  1. A client, or a sink that never ran or was reset, has nothing to finish.
//     However, the tables must not change before a pending reconciliation.
//  2. A repeatable sink replays with its saved settings if it is unfinished, or if
//     the tables changed while it was inside a transaction.
//  3. Any other sink inside a transaction stops if its progress cannot be carried
//     over to the new tables or server.
//  4. An unfinished sink stops if its published messages cannot be recognized.
//  5. An unclean transactional sink that is not repeatable continues only if Kafka
//     has committed nothing after its cursor.
//
// # Failover
//
// The ready cursors move to the intersection of their GTID sets, or on MariaDB to the
// earliest position in each domain. Each records what it has acknowledged after that
// position. Any mix of old and new cursors gives the same result, so a crash in between
// is safe. Without GTIDs, each cursor is translated on its own. If the new server has no
// transaction boundary at the GTID set of a returning sink, the destination restarts and
// aligns its cursors again.
//
// Before that, each cursor omits the errant transactions that the new server lacks, and takes back
// those that it has; see event.Errant. The choice continue adds all that the server lacks to them.
//
// A published transaction that reaches the new server only after on_lost_position was
// applied is published again.
//
// # Lost positions
//
// on_lost_position is a standing answer to lost positions. lost.go decides whose position is
// lost, and resume.go plans the choice for the setting and for an operator alike.
// The setting answers no other stop, and no stop of a rewind. On another MySQL server, the setting
// earliest also omits a sink's acknowledged GTIDs.
//
// # Proofs
//
// A table stays equal only while its sink continues an unbroken stream. A [Write] breaks it
// unless continuity.go lists its action. So do another source server, state that went back and
// another broker cluster, whatever the plan was. Each becomes a drift.Broken.
//
// # Skips
//
// An unreadable transaction takes ordinals for its readable part and its end. If a
// subscription has already passed it, those before it are detached and join again.
//
// # Why it is correct
//
// The other cursors are saved as detached before a numbering begins, so no crash
// leaves an old ordinal that looks current. A joining cursor gets its ordinal from
// an anchor and the binlog between them, so all attached cursors agree. Its offset
// is raised as needed, so that its sequences never fall. Before that, an unfinished
// sink has replayed or is set to reconcile; otherwise it stops. A position is used
// on another server only once that server is shown to share its history (I15).
package recovery
