// Package wire is a producer for Apache Pulsar's binary protocol
// (https://pulsar.apache.org/docs/developing-binary-protocol/). It provides what
// pulsar-client-go lacks: control over the batches that are resent,
// ExclusiveWithFencing, and the codes of send errors. It can also read
// the end of a topic; see [Client.Scan] and [Client.Tail].
//
// # Deduplication
//
// The broker stores or drops a whole entry based on its lowest ID. After every
// reconnect, a [Producer] therefore skips the messages up to last_sequence_id, so
// that no batch spans that boundary.
//
// last_sequence_id includes entries that are not yet persisted. Receipts arrive
// in ledger order, so the next receipt confirms the skipped messages. If there is
// nothing else to send, the producer resends the last skipped message to get one.
// With batching, the first entry after the boundary is a single message, in case
// an entry from the old connection is still in flight.
//
// A batch that is larger than any accepted so far is sent alone, and halved if it is
// rejected. This discovers the topic's size limit.
//
// # Goroutines and memory
//
// A [Client] has one connection per broker, which all producers share. Each has a
// reader and a writer goroutine. The writer has no linger timer: it sends whatever
// accumulated during the previous write. A Producer has a goroutine only while it
// reconnects. Close waits for all of them.
//
// A producer does not copy the messages that it queues. The writer encodes them straight
// into its buffer, and again for a resend.
//
// Callers must bound the messages that they queue. Broker responses are limited
// in size and treated as untrusted. Errors and logs never contain message content.
package wire
