// Package kafka publishes messages to Apache Kafka.
// Most programs use package engine instead.
//
// # Terms
//
//   - Producer identity: the Kafka producer ID and producer epoch that survive restarts.
//   - Pipe: one connection to a broker, with its requests in flight.
//   - Kafka sequence: Kafka's own count of a producer's messages in a partition. It is not the
//     sequence that binlogmq gives a change, which a messageSeq has with the sub-index.
//   - Series: the cursor records whose sequences are comparable. Its number is stored as
//     generation.
//
// # Delivery modes
//
// [AtLeastOnce] is an idempotent producer with a new producer ID per session.
// Its state has only the confirmed end of each partition.
//
// [Sequenced] saves its producer ID and per-partition message counts with the
// cursor, so a replayed message gets the same Kafka sequence. After a crash, it
// reads the partitions that had messages in flight to see which were stored. If
// those records are unreadable and no other producer is known, it counts offsets
// and logs a warning. Otherwise it stops with a [DeliveryError].
//
// [Transactional] commits a cursor record with each Kafka transaction.
//
// In every mode, the sink reports confirmed messages that a broker has lost to Options.OnLost,
// and continues. See losses.go and renewal.go.
//
// # Transactional delivery
//
// A commit with an unknown outcome is repeated. After an abort, the sink takes a new
// producer epoch, or a delayed request could enter the next transaction. A fenced sink
// reads the cursor record, and stops if that names another owner. A shutdown discards a
// partial source transaction; only an unpublishable row commits the rows before it.
//
// # Structure
//
// A [Sink] has one session at a time. A session has a lane (a send queue) for
// each partition in use, a goroutine that tracks leaders, and a sender and a
// reader goroutine for each leader. All of them end before Reset or Close
// returns. A sender encodes queued messages directly into the next Produce
// request. It has no timer, because the binlog reader forms the batches.
//
// The protocol itself is in internal/wire. All clients share one list of brokers (known_brokers.go).
//
// A lane is never reordered, and a message succeeds only after all in-sync
// replicas have it.
//
// # Sequenced delivery
//
// After a crash, the bridge replays every message after the saved cursor. A broker
// remembers only a producer's last five batches, and a replay may batch differently.
// So each lane must find out how many of its messages the partition already holds.
//
// A partitionState numbers the messages of a producer identity from 0. Those below
// acked are covered by the cursor, and those below stored are in the partition. This
// run has sent none from sent on. The other terms are:
//
//   - lag: a lower bound of a message's offset minus its number. It grows when other
//     producers write, and shows where a search can start. It is not consumer lag.
//   - span: an increase of lag that is saved once acked reaches its first message.
//   - idle: a saved promise that nothing from acked on was sent. It is withdrawn in
//     the saved state before the next send.
//   - recovering: a crashed run may have stored any number of messages.
//
// A lane cycles through these states:
//
//	State         Meaning                          Ends
//	unknown       it may not send                  when it has messages, none in flight
//	running       a search reads the partition     with a verdict
//	synchronized  it sends from message stored on  on an error, a reconnect or idleness
//
// If confirmed messages stay missing (truncated), the session renews its producer identity. A search stops
// the sink if a newer producer epoch has written (superseded), or the evidence is gone (unknowable).
// Otherwise it yields a count, and the basis of that count:
//
//	basisRead     the sequence of this producer's last batch proves it
//	basisNotSent  nothing more was sent, so unread records are another producer's
//	basisResend   the batches in doubt are recent, so the broker deduplicates them
//	basisAssumed  unreadable records count as ours, as no other producer is known
//
// # Why it is correct
//
// A replay gives a partition the same messages in the same order (I5), so a message
// always has the same Kafka sequence. The broker accepts only consecutive sequences.
// The partition therefore holds a prefix of the messages, and one count describes it.
// A search reads only below the high watermark, so it counts only replicated batches.
// If the count is too low, the broker rejects or deduplicates the next batch, and the
// lane waits for the unreplicated ones, however long that takes (stalled.go). The seq
// and sub headers of the last message found, if it has them, must match its replay.
//
// Only basisAssumed can count too many, so the lane reports it to Options.OnAssumed before
// it uses the count. If that count covers a message committed after the crash, the lane
// retracts it: it lowers stored to that message, and synchronizes again.
//
// The session's mutex guards lanes. The tracker's guards partition states, which
// outlive sessions, and is locked second. A search holds neither while it reads.
// topicCache.mu is locked before topicAdmin.mu.
package kafka
