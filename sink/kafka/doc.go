// Package kafka publishes messages to Apache Kafka.
//
// # Delivery modes
//
// [AtLeastOnce] is an idempotent producer with a new producer ID per session.
//
// [Sequenced] saves its producer ID and per-partition message counts with the
// cursor, so a replayed message gets the same Kafka sequence. After a crash, it
// reads the partitions that had messages in flight to see which were stored. If
// those records are unreadable and no other producer is known, it counts offsets
// and logs a warning. Otherwise it stops with a [DeliveryError].
//
// [Transactional] commits a cursor record with each Kafka transaction.
//
// # Structure
//
// A [Sink] has one session at a time. A session has a lane (a send queue) for
// each partition in use, a goroutine that tracks leaders, and a sender and a
// reader goroutine for each leader. All of them end before Reset or Close
// returns. A sender encodes queued messages directly into the next Produce
// request; there is no linger timer.
//
// The protocol itself is in internal/wire.
//
// A lane is never reordered, and a message succeeds only after all in-sync
// replicas have it.
package kafka
