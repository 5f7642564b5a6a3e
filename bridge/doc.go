// Package bridge connects a subscription of the embedded server to a sink. It
// prefetches batches of events, has an encoder turn them into messages, and
// publishes those. It acknowledges the batches in order as the sink confirms them.
//
// A [Bridge] serves one subscription and one sink. Completion propagates
// through layers, each of which knows only the previous one:
//
//	message -> slab -> task -> batch -> contiguous prefix of batches -> Ack
//
// # Terms
//
//   - Batch: the events that a subscription gets in one call, and acknowledges together.
//   - Window: the limit on a sink's unacknowledged data.
//   - Session: the state of a bridge or a sink between two resets. A failure ends the session, and
//     the next one resends the unacknowledged messages.
//   - Mark: a sink's count of the messages that it has accepted. The bridge notes it for each
//     batch, so that the saved state matches the cursor.
//   - Sub-index: the number that distinguishes the messages of one change.
//   - Task: consecutive events of one batch, which one goroutine encodes.
//   - Slab: messages of one task that are published in one call; see sink.Slab.
//   - Batch tracker: the list of unacknowledged batches, which counts the unfinished tasks of each.
//   - Change ID: the change that a published message's headers identify.
//
// # Goroutines
//
// Run owns all goroutines of a Bridge and waits for them: one fetches, several
// encode, one publishes and one acknowledges. They last for one session, which
// ends at the first failure. The bridge then resets the sink, waits for
// in-flight messages, rolls the server back to the last acknowledgement, and
// resends the same messages with the same sequence numbers.
//
// # Invariants
//
//   - I1: A batch is acknowledged only after the broker has confirmed all
//     messages in it and in earlier batches.
//   - I3: The bridge never gives up silently.
//   - I4: Messages in a lane (one partition's send queue) stay in order.
//   - I5: A message's content, routing and sequence never depend on a clock,
//     randomness or the number of workers.
//
// # Epochs
//
// Brokers drop a message whose sequence they have seen. Reusing a sequence for another
// message therefore loses data, and resending a message under a new one duplicates it.
// Within an epoch, the offset and routing are fixed, so a replay does neither. A new
// epoch raises the offset by 2^32, above every sequence that can be in flight.
//
// At startup, [PlanEpoch] decides from the saved [State]. Clean means that nothing was sent
// after the cursor. Two fingerprints match no settings: "moved" marks a reset or a moved cursor,
// and "another server" a failover of an exactly-once sink that cannot reconcile.
//
//	Fingerprint  Clean  Action
//	no state            start above earlier sequences, by the clock; see NewState
//	same         yes    continue; start a new epoch to use added partitions; see PartitionPolicy
//	same         no     replay in the same epoch
//	"moved"             start a new epoch; reconcile if State.Reconciling is set
//	any other    yes    start a new epoch
//	any other    no     start a new epoch, unless an exactly-once sink would duplicate
//
// Unedited rules with older semantics count as the same if [State.upgradesTo] allows it.
//
// In the last case, the bridge or the sink refuses with an error. The engine avoids
// that by first replaying with the saved settings until the state is clean.
// A renamed deployment also starts a new epoch, and is refused unless the state is clean.
//
// Reconciliation replaces a replay that cannot be exact. It reads the topics, and skips
// the changes that their headers identify. It ends at the binlog end recorded at its
// start, because no earlier run can have published a later change. An exactly-once sink
// without state also reconciles if it can, because its cursor may have been lost.
//
// # Why it is correct
//
// The epoch is saved, and Clean is cleared, before anything is sent. Clean is set only
// at shutdown, outside a reconciliation, if the cursor is past everything that this run
// and earlier runs may have sent. replayBounds tracks both limits.
//
// Whatever else shapes a message is saved before use, and stays fixed during a replay:
//
//   - Partitions and Limits: each topic's partition count and size limit.
//   - Withheld: the rows that a replay left out because newer settings exclude them.
//   - EarlierBefore: the ordinal below which an earlier release's format applies.
//   - Safeguards: the ordinal from which those that an earlier run lacked apply.
//   - Origins: whether messages identify transactions that have no GTID.
//
// # Lock order
//
// Take savedState.ackMu first, and then the lock of at most one other part.
package bridge
