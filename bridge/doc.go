// Package bridge connects a subscription of the embedded server to a sink. It
// prefetches batches of events, has an encoder turn them into messages, and
// publishes those. It acknowledges the batches in order as the sink confirms them.
//
// A [Bridge] serves one subscription and one sink. Completion propagates
// through layers, each of which knows only the previous one:
//
//	message -> slab -> chunk -> batch -> contiguous prefix of batches -> Ack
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
package bridge
