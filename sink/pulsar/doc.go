// Package pulsar provides a sink that publishes to Apache Pulsar exactly once,
// using the broker's deduplication. It needs Pulsar 2.11 or later, which can
// fence a previous producer.
//
// # Terms
//
//   - Limiter: the limit on the messages and bytes in flight.
//   - Hold manager: the code that manages the sink's own subscription on each partition; see
//     hold.go.
//
// # Deduplication
//
// Each partition has one lane (a send queue) and one Exclusive producer, named
// deployment/destination/sink. A message's sequence ID is Sequence<<10 | SubIndex.
// A replay yields the same IDs, so the broker drops messages that it already has.
//
// The broker remembers only the highest ID. If it rejects a message and stores a
// later one, it treats the rejected message as a duplicate from then on. The sink
// therefore validates messages first, sends a message alone if it is the largest
// so far, and verifies reported duplicates by reading the end of the topic.
//
// Known rejections are saved, and a duplicate receipt for one always needs that proof. A
// broker ID that is more than 2^24 ahead stops the sink, even if the topic is unreadable.
//
// # Recovery
//
// The state saved with the cursor has each partition's highest confirmed ID.
// Messages up to that ID are never sent again.
//
// The broker forgets a producer after six hours of inactivity by default, when
// the topic is deleted, or when deduplication is turned off. The sink then resumes
// after its last message in the topic. If that is gone too, the sink continues
// only if nothing can have been in flight: the partition was saved as idle, the
// last shutdown was graceful, or the change was committed after the crash.
// Otherwise it stops with a [DeliveryError]. An idle mark is durably withdrawn
// before the next message is sent.
//
// # Producers and partitions
//
// The built-in producer (package wire) and pulsar-client-go use the same names
// and IDs, so a sink can switch between them. Unused producers are closed and
// reopened on demand. Package engine/pulsarclient has the calls to that library; see [Library].
//
// The caller chooses partitions. A non-partitioned topic counts as one partition,
// numbered 0 or -1. Partition counts are fixed until the next Restore.
//
// Another cluster's replicator is a Shared producer, which blocks an Exclusive one. The
// lease holder fences it if the topic's statistics show no other producer. Its cluster
// then builds a replication backlog, of which Check warns.
//
// # Buffers
//
// The built-in producer does not copy a message until it writes it to the connection. A
// message is therefore done only after its receipt, or after its producer has stopped.
//
// # Holding messages
//
// A durable subscription keeps messages for later consumers (hold.go). The broker may expire
// it, so the sink visits it regularly, and restores it if it is gone (hold_visit.go).
//
// A visit is due every five minutes, or hourly while the partition is idle, and sooner if the namespace's
// expiry needs that. A sink that cannot read the expiry visits more often after each loss. After a stop,
// a lost subscription counts as having held messages if the sink has published within hold.time.
// A topic that is no longer used keeps its empty subscription if another sink has published there
// since, or if this sink could not create the topic again.
//
// # Tables without a key
//
// Compaction keeps one message per key, so the topic of such a table gets an unlimited
// retention instead. A property of the topic names the policies that were changed for that.
// It lets a later run undo exactly those, and shows a role without admin rights that an
// administrator has made the change.
//
// # Goroutines
//
// A session owns a client, a watchdog, probes for outages and throttling, the loops of the
// hold manager and its search for unused topics, the topic subscriber, the compactor and the
// postponed checks of policies, the hold manager's concurrent releases, and one goroutine for each
// lane that is opening or waiting. The first error ends the session, and Reset starts a new one.
// Close waits for all goroutines. Errors and logs never contain message keys or values.
package pulsar
